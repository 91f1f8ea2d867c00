#include "gateway/api/openapi.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/job_state.hpp"
#include "base/json/json.hpp"
#include "base/json/json_payload.hpp"
#include "base/version.hpp"
#include "gateway/api/answer_json.hpp"
#include "gateway/api/identifiers.hpp"
#include "gateway/api/json_schemas.hpp"
#include "gateway/api/message_body.hpp"
#include "gateway/api/request_json.hpp"
#include "gateway/api/route.hpp"

namespace troupe::node::gateway {

namespace json = base::json;
using json::Value;

namespace {

using Object = Value::Object;
using List = Value::List;
using Way = JsonSchemas::Way;

/// The components that no struct describes. The prefix keeps the gateway's own schemas apart from
/// structs such as BatchStatus, also without its dot.
constexpr std::string_view fixed_components = R"({
"securitySchemes": {"token": {"type": "http", "scheme": "bearer",
                              "description": "From 'troupe keys token NAME'"}},
"parameters": {
  "timeout": {"name": "timeout", "in": "query", "schema": {"type": "string", "default": "5s"}},
  "prefix": {"name": "prefix", "in": "query", "schema": {"type": "string"}},
  "after": {"name": "after", "in": "query", "schema": {"type": "string"},
            "description": "The `next` of the last answer"},
  "from": {"name": "from", "in": "query", "schema": {"$ref": "#/components/schemas/troupe.Count"}},
  "limit": {"name": "limit", "in": "query", "schema": {"$ref": "#/components/schemas/troupe.Count"}},
  "wait": {"name": "wait", "in": "query", "schema": {"type": "boolean"},
           "description": "Waits up to a second: for a result, or in readReplies for the end of the batch"},
  "job": {"name": "job", "in": "query", "schema": {"type": "string"},
          "description": "The id of the job that reads, if a job does. So a deadlock is found"},
  "pool": {"name": "pool", "in": "query", "schema": {"type": "string"}},
  "failure": {"name": "failure", "in": "query", "schema": {"type": "string"},
              "description": "A part of the text of a failed attempt"},
  "since": {"name": "since", "in": "query", "schema": {"type": "string", "format": "date-time"}},
  "until": {"name": "until", "in": "query", "schema": {"type": "string", "format": "date-time"}},
  "lastEvent": {"name": "Last-Event-ID", "in": "header", "description": "The last id that was read",
                "schema": {"$ref": "#/components/schemas/troupe.Count"}},
  "onceNumber": {"name": "Idempotency-Key", "in": "header",
                 "schema": {"type": "string", "pattern": "^\"?-?0*[1-9][0-9]*\"?$"},
                 "description": "An integer. Requests with the same key have the effect of one"},
  "once": {"name": "Idempotency-Key", "in": "header",
           "schema": {"type": "string", "minLength": 1, "maxLength": 255},
           "description": "Requests with the same key have the effect of one. Another body under a key gets 422"}},
"responses": {
  "Handled": {"description": "It is handled, and its changes are stored"},
  "Accepted": {"description": "The mailbox or the topic has the message. It is not stored yet",
               "content": {"application/json": {"schema": {
                 "type": "object", "required": ["outcome"],
                 "properties": {"outcome": {"type": "string", "enum": ["accepted"]}}}}}},
  "Events": {"description": "Server-sent events",
             "content": {"text/event-stream": {"schema": {"type": "string"}}}},
  "Problem": {"description": "Why there is no reply", "content": {"application/problem+json": {
    "schema": {
      "type": "object", "required": ["title", "status", "detail", "outcome", "code"],
      "properties": {
        "title": {"type": "string"}, "status": {"type": "integer", "format": "int32"},
        "detail": {"type": "string"},
        "outcome": {"type": "string", "enum": ["not_run", "may_have_run", "refusal"]},
        "code": {"type": "string"}}}}}}},
"schemas": {
  "troupe.AnyFields": {"type": "object", "additionalProperties": true},
  "troupe.NoFields": {"type": "object", "additionalProperties": false},
  "troupe.Count": {"type": "integer", "format": "int64", "minimum": 0},
  "troupe.Time": {"anyOf": [
    {"type": "string", "format": "date-time"},
    {"type": "string", "pattern": "^[0-9]{4}-[0-9]{2}-[0-9]{2}([Tt ][0-9:.,]+([Zz]|[+-][0-9:]+))?$",
     "description": "A date alone means its midnight in UTC"}]},
  "troupe.NewBatch": {"unevaluatedProperties": false, "allOf": [
    {"$ref": "#/components/schemas/troupe.BatchJobs"}, {"$ref": "#/components/schemas/troupe.BatchOptions"}]},
  "troupe.NewSchedule": {"unevaluatedProperties": false, "allOf": [
    {"$ref": "#/components/schemas/troupe.BatchJobs"}, {"$ref": "#/components/schemas/troupe.ScheduleOptions"}]}}
})";

Value component(const std::string& path) {
  return Object{{"$ref", "#/components/" + path}};
}

Value json_content(Value schema) {
  return Object{{"application/json", Object{{"schema", std::move(schema)}}}};
}

Value own_schema(std::string_view name) {
  return component("schemas/troupe." + std::string{name});
}

Value path_parameter(std::string_view name) {
  const Object text{
      {"type", "string"}, {"minLength", 1}, {"not", Object{{"enum", List{".", ".."}}}}};
  return Object{{"name", std::string{name}},
                {"in", "path"},
                {"required", true},
                {"schema", name == "index" ? own_schema("Count") : Value{text}}};
}

List parameters_of(const RouteForm& form) {
  List all{component("parameters/timeout")};
  for (const auto part : std::views::split(form.path, '/')) {
    if (const std::string_view name{part}; name.starts_with('{')) {
      all.push_back(path_parameter(name.substr(1, name.size() - 2)));
    }
  }
  for (const auto name : std::views::split(form.parameters, ' ')) {
    all.push_back(component("parameters/" + std::string{std::string_view{name}}));
  }
  if (form.key == KeyUse::applies) {
    all.push_back(component("parameters/once"));
  }
  if (form.what == Route::What::follow_batch) {
    all.push_back(component("parameters/lastEvent"));
  }
  return all;
}

Object successes_of(const RouteForm& form) {
  if (form.answer == "Accepted" || form.answer == "Events") {
    return {{form.answer == "Events" ? "200" : "202",
             component("responses/" + std::string{form.answer})}};
  }
  const Value schema = form.answer.empty() ? Value{Object{}} : own_schema(form.answer);
  Object reply{{"description", "The reply"}, {"content", json_content(schema)}};
  if (form.what == Route::What::ask) {
    return {{"200", std::move(reply)}, {"204", component("responses/Handled")}};
  }
  if (form.what != Route::What::submit_batch) {
    return {{"200", std::move(reply)}};
  }
  const Object location{{"description", "The path of the batch"},
                        {"schema", Object{{"type", "string"}}}};
  reply.push_back({"headers", Object{{"Location", location}}});
  return {{"202", std::move(reply)}};
}

/// A route of the table.
void add_route(const RouteForm& form, Object& paths) {
  Object responses = successes_of(form);
  responses.push_back({"default", component("responses/Problem")});
  Object operation{{"operationId", std::string{form.operation}},
                   {"summary", std::string{form.summary}},
                   {"parameters", parameters_of(form)},
                   {"responses", std::move(responses)}};
  if (const Route route{form.what}; form.what >= Route::What::submit_batch) {
    const char* const tag = route.is_for_pools() ? "pools" : "schedules";
    operation.push_back({"tags", List{route.is_for_batches() ? "batches" : tag}});
  }
  if (!form.body.empty()) {
    operation.push_back({"requestBody", Object{{"required", true},
                                               {"content", json_content(own_schema(form.body))}}});
  }
  if (paths.empty() || paths.back().name != form.path) {  // the rows of a path are neighbours
    paths.push_back({std::string{form.path}, Object{}});
  }
  std::get<Object>(paths.back().value.data)
      .push_back({form.method == "GET" ? "get" : "post", std::move(operation)});
}

/// One route of a kind.
struct PathItem {
  std::string verb;
  const control::KindRow* kind;
  const control::MessageRow* message;
  std::string id{};

  [[nodiscard]] bool is_pattern() const { return kind->kind.ends_with("/*"); }
  [[nodiscard]] std::string stem() const {
    return kind->kind.substr(0, kind->kind.size() - (is_pattern() ? 2 : 0));
  }
  [[nodiscard]] std::string identifier(const std::string& infix) const {
    return identifier_of(verb + "/" + stem() + infix + message->name);
  }
};

std::vector<PathItem> operations_of(const std::vector<control::KindRow>& kinds) {
  std::vector<PathItem> all;
  for (const control::KindRow& kind : kinds) {
    for (const control::MessageRow& message : kind.messages) {
      all.push_back({"ask", &kind, &message});
      if (kind.kind != control::actor_name) {
        all.push_back({"send", &kind, &message});
      }
    }
  }
  // Generated clients rely on the plain ids. So only those that collide get another one, and only
  // after all plain ones are given out. `counter` goes before `counter/*`.
  Identifiers ids;
  for (const bool is_pattern : {false, true}) {
    for (PathItem& one : all) {
      if (one.is_pattern() == is_pattern && ids.take(one.identifier("/"))) {
        one.id = one.identifier("/");
      }
    }
  }
  for (PathItem& one : all) {
    if (one.id.empty()) {
      one.id = ids.take_fresh(one.identifier(one.is_pattern() ? "/by_key/" : "/"));
    }
  }
  return all;
}

Value::Field success_of(const PathItem& operation, const JsonSchemas& schemas) {
  const std::string& reply = operation.message->reply;
  if (operation.verb == "send") {
    return {"202", component("responses/Accepted")};
  }
  if (reply.empty()) {
    return {"204", component("responses/Handled")};
  }
  if (json::is_stream(operation.kind->structs, reply)) {
    return {"200", component("responses/Events")};
  }
  return {"200", Object{{"description", "The reply"},
                        {"content", json_content(schemas.of(*operation.kind, reply, Way::reply))}}};
}

Value::Field path_of(const PathItem& operation, const JsonSchemas& schemas) {
  const control::KindRow& kind = *operation.kind;
  const control::MessageRow& message = *operation.message;
  List parameters{component("parameters/timeout")};
  if (operation.is_pattern()) {
    parameters.push_back(path_parameter("key"));
  }
  if (!message.once.empty() && !json::has_text_id(kind.structs, message.name, message.once)) {
    parameters.push_back(component("parameters/onceNumber"));
  } else if (message.is_idempotent || !message.once.empty()) {
    parameters.push_back(component("parameters/once"));
  }
  const Object body{{"required", true},
                    {"content", json_content(schemas.of(kind, message.name, Way::request))}};
  const Object post{
      {"operationId", operation.id},
      {"summary", operation.verb == "ask" ? "Ask " + kind.kind + " with " + message.name
                                          : "Send " + message.name + " to " + kind.kind},
      {"tags", List{kind.kind}},
      {"parameters", std::move(parameters)},
      {"requestBody", body},
      {"responses",
       Object{success_of(operation, schemas), {"default", component("responses/Problem")}}}};
  return {"/v1/" + operation.verb + "/" + url_encoded(operation.stem()) +
              (operation.is_pattern() ? "/{key}/" : "/") + url_encoded(message.name),
          Object{{"post", post}}};
}

Value schema_of_jobs(Value pool, Value message, Value fields) {
  const Object messages{{"type", "array"}, {"items", std::move(fields)}};
  return Object{
      {"type", "object"},
      {"required", List{"pool", "message", "messages"}},
      {"properties",
       Object{{"pool", std::move(pool)}, {"message", std::move(message)}, {"messages", messages}}}};
}

/// A description does not tell a pool from an actor, so each name with a fitting message counts.
Object job_schemas(const std::vector<control::KindRow>& kinds, const JsonSchemas& types) {
  List jobs;
  List replies;
  List described;
  for (const control::KindRow& kind : kinds) {
    for (const control::MessageRow& message : kind.messages) {
      if (kind.kind == control::actor_name || kind.kind.ends_with("/*") ||
          !may_be_job(kind, message)) {
        continue;
      }
      jobs.push_back(schema_of_jobs(Object{{"const", kind.kind}}, Object{{"const", message.name}},
                                    types.of(kind, message.name, Way::request)));
      if (std::ranges::count(described, Value{kind.kind}) == 0) {
        described.emplace_back(kind.kind);
      }
      Value reply = message.reply.empty() ? Value{Object{{"type", "null"}}}
                                          : types.of(kind, message.reply, Way::reply);
      if (std::ranges::find(replies, reply) == replies.end()) {
        replies.push_back(std::move(reply));
      }
    }
  }
  // Any other name may be a pool of a pattern, of workers in other languages, or of a later day.
  const Object text{{"type", "string"}};
  Object other = text;
  if (!described.empty()) {
    other.push_back({"not", Object{{"enum", std::move(described)}}});
  }
  jobs.push_back(
      schema_of_jobs(other, text, Object{{"type", "object"}, {"additionalProperties", true}}));
  replies.emplace_back(Object{});
  List states;
  for (const base::JobState state : base::shown_job_states) {
    states.emplace_back(std::string{base::to_string(state)});
  }
  return {{"troupe.BatchJobs", Object{{"oneOf", std::move(jobs)}}},
          {"troupe.BatchReply", Object{{"anyOf", std::move(replies)}}},
          {"troupe.JobState", Object{{"type", "string"}, {"enum", std::move(states)}}}};
}

}  // namespace

std::string openapi_document(const std::string& cluster, const std::vector<control::KindRow>& kinds,
                             bool has_keys) {
  const JsonSchemas types{kinds};
  Object paths;
  for (const RouteForm& form : route_forms()) {
    if (!form.operation.empty()) {
      add_route(form, paths);
    }
  }
  for (const PathItem& operation : operations_of(kinds)) {
    paths.push_back(path_of(operation, types));
  }
  Object components = *json::parse_json(fixed_components).value().object();
  auto& schemas = std::get<Object>(components.back().value.data);
  for (const Object& more :
       {types.components(), job_schemas(kinds, types), request_schemas(), answer_schemas()}) {
    schemas.insert(schemas.end(), more.begin(), more.end());
  }
  const Object document{{"openapi", "3.1.0"},
                        {"info", Object{{"title", cluster}, {"version", base::version}}},
                        // Beside the document, wherever a proxy has put that.
                        {"servers", List(1, Object{{"url", "."}})},
                        {"security", List(has_keys ? 1 : 0, Object{{"token", List{}}})},
                        {"paths", std::move(paths)},
                        {"components", std::move(components)}};
  return json::to_json(document, json::JsonStyle::indented);
}

}  // namespace troupe::node::gateway
