#include "node/gateway/openapi.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/json/json.hpp"
#include "base/json/json_payload.hpp"
#include "base/json/type_text.hpp"
#include "base/version.hpp"
#include "node/gateway/message_body.hpp"
#include "node/gateway/route.hpp"

namespace troupe::node::gateway {

namespace json = base::json;
using json::Value;

namespace {

using Object = Value::Object;
using List = Value::List;

/// What does not depend on the kinds.
constexpr std::string_view fixed_parts = R"({
"paths": {
  "/v1/topics/{topic}": {"get": {
    "operationId": "listen", "summary": "The messages of a topic, from now on",
    "parameters": [{"$ref": "#/components/parameters/topic"}],
    "responses": {"200": {"$ref": "#/components/responses/Events"},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/topics/{topic}/{message}": {"post": {
    "operationId": "publish", "summary": "Publish a message",
    "parameters": [{"$ref": "#/components/parameters/topic"},
                   {"name": "message", "in": "path", "required": true, "schema": {"type": "string"}}],
    "requestBody": {"required": true, "content": {"application/json": {
      "schema": {"type": "object", "additionalProperties": true}}}},
    "responses": {"202": {"description": "The topic has the message"},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/events": {"get": {
    "operationId": "events", "summary": "Failures, dead letters and other events of the cluster",
    "responses": {"200": {"$ref": "#/components/responses/Events"},
                  "default": {"$ref": "#/components/responses/Problem"}}}}},
"components": {
  "securitySchemes": {"token": {"type": "http", "scheme": "bearer",
                                "description": "From 'troupe keys token NAME'"}},
  "parameters": {
    "key": {"name": "key", "in": "path", "required": true, "schema": {"type": "string"}},
    "topic": {"name": "topic", "in": "path", "required": true, "schema": {"type": "string"}},
    "timeout": {"name": "timeout", "in": "query", "schema": {"type": "string", "default": "5s"}},
    "once": {"name": "Idempotency-Key", "in": "header", "schema": {"type": "string"},
             "description": "Requests with the same key have the effect of one. Another body under a key gets 422"}},
  "responses": {
    "Events": {"description": "Server-sent events",
               "content": {"text/event-stream": {"schema": {"type": "string"}}}},
    "Problem": {"description": "Why there is no reply", "content": {"application/problem+json": {
      "schema": {
        "type": "object", "required": ["title", "status", "detail", "outcome", "code"],
        "properties": {
          "title": {"type": "string"}, "status": {"type": "integer"}, "detail": {"type": "string"},
          "outcome": {"type": "string", "enum": ["not_run", "may_have_run", "refusal"]},
          "code": {"type": "string"}}}}}}}}
})";

/// No struct has a dot in its name. add_batches() defines the two schemas that depend on the kinds.
constexpr std::string_view batch_parts = R"({
"paths": {
  "/v1/batches": {
    "post": {
      "operationId": "submitBatch", "summary": "Give jobs to a pool", "tags": ["batches"],
      "parameters": [{"$ref": "#/components/parameters/timeout"},
                     {"name": "Idempotency-Key", "in": "header", "schema": {"type": "string"},
                      "description": "The id of the batch"}],
      "requestBody": {"required": true, "content": {"application/json": {"schema": {"allOf": [
        {"$ref": "#/components/schemas/batch.Jobs"}, {"$ref": "#/components/schemas/batch.Options"}]}}}},
      "responses": {
        "202": {"description": "The jobs are stored",
          "headers": {"Location": {"description": "The path of the batch", "schema": {"type": "string"}}},
          "content": {"application/json": {"schema": {
            "type": "object", "required": ["next", "status"], "properties": {
              "next": {"type": "string", "description": "`after` for the next part"},
              "status": {"$ref": "#/components/schemas/batch.Status"}}}}}},
        "default": {"$ref": "#/components/responses/Problem"}}},
    "get": {
      "operationId": "listBatches", "summary": "A page of the batches, by id", "tags": ["batches"],
      "parameters": [{"name": "prefix", "in": "query", "schema": {"type": "string"}},
                     {"name": "after", "in": "query", "schema": {"type": "string"}},
                     {"$ref": "#/components/parameters/limit"}, {"$ref": "#/components/parameters/timeout"}],
      "responses": {
        "200": {"description": "The page", "content": {"application/json": {"schema": {
          "type": "object", "required": ["batches", "next"], "properties": {
            "batches": {"type": "array", "items": {"$ref": "#/components/schemas/batch.Status"}},
            "next": {"type": "string", "description": "`after` for the next page; empty at the end"}}}}}},
        "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/batches/{id}": {"get": {
    "operationId": "showBatch", "summary": "The progress of a batch", "tags": ["batches"],
    "parameters": [{"$ref": "#/components/parameters/batch"}, {"$ref": "#/components/parameters/timeout"}],
    "responses": {"200": {"$ref": "#/components/responses/Batch"},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/batches/{id}/results": {"get": {
    "operationId": "readBatch", "summary": "A page of results, as their jobs have ended", "tags": ["batches"],
    "parameters": [{"$ref": "#/components/parameters/batch"}, {"$ref": "#/components/parameters/from"},
                   {"$ref": "#/components/parameters/limit"}, {"$ref": "#/components/parameters/timeout"},
                   {"name": "wait", "in": "query", "schema": {"type": "boolean"},
                    "description": "Waits up to a second for a result"}],
    "responses": {
      "200": {"description": "The page", "content": {"application/json": {"schema": {
        "type": "object", "required": ["results", "next", "is_over", "status"], "properties": {
          "results": {"type": "array", "items": {"$ref": "#/components/schemas/batch.Result"}},
          "next": {"type": "integer", "description": "`from` for the next page"},
          "is_over": {"type": "boolean", "description": "No result follows"},
          "status": {"$ref": "#/components/schemas/batch.Status"}}}}}},
      "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/batches/{id}/events": {"get": {
    "operationId": "followBatch", "summary": "The events result and status, and then end", "tags": ["batches"],
    "parameters": [{"$ref": "#/components/parameters/batch"}, {"$ref": "#/components/parameters/from"},
                   {"name": "Last-Event-ID", "in": "header", "schema": {"type": "integer"},
                    "description": "The position of the last result that was read"}],
    "responses": {"200": {"$ref": "#/components/responses/Events"},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/batches/{id}/cancel": {"post": {
    "operationId": "cancelBatch", "summary": "Cancel the jobs that have not ended", "tags": ["batches"],
    "parameters": [{"$ref": "#/components/parameters/batch"}, {"$ref": "#/components/parameters/timeout"}],
    "requestBody": {"required": true, "content": {"application/json": {"schema": {"type": "object"}}}},
    "responses": {"200": {"$ref": "#/components/responses/Batch"},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/batches/{id}/retry": {"post": {
    "operationId": "retryBatch", "summary": "Give failed and cancelled jobs new attempts", "tags": ["batches"],
    "parameters": [{"$ref": "#/components/parameters/batch"}, {"$ref": "#/components/parameters/timeout"}],
    "requestBody": {"required": true, "content": {"application/json": {"schema": {"type": "object"}}}},
    "responses": {"200": {"$ref": "#/components/responses/Batch"},
                  "default": {"$ref": "#/components/responses/Problem"}}}}},
"parameters": {
  "batch": {"name": "id", "in": "path", "required": true, "schema": {"type": "string"}},
  "from": {"name": "from", "in": "query", "schema": {"type": "integer", "minimum": 0}},
  "limit": {"name": "limit", "in": "query", "schema": {"type": "integer", "minimum": 0}}},
"responses": {
  "Batch": {"description": "The batch", "content": {"application/json": {
    "schema": {"$ref": "#/components/schemas/batch.Status"}}}}},
"schemas": {
  "batch.Options": {"type": "object", "properties": {
    "id": {"type": "string", "description": "With an id, the request may be repeated"},
    "is_last": {"type": "boolean", "description": "False if another part follows"},
    "after": {"type": "string", "description": "`next` of the part before"},
    "attempts": {"type": "integer", "minimum": 0},
    "backoff": {"type": "string", "examples": ["1s"]},
    "timeout": {"type": "string", "examples": ["10m"], "description": "For each attempt"},
    "priority": {"type": "integer", "minimum": -128, "maximum": 127},
    "key": {"type": "string"},
    "retention": {"type": "string", "examples": ["24h"]}}},
  "batch.Status": {"type": "object",
    "required": ["id", "pool", "message", "size", "replied", "failed", "running", "is_closed",
                 "is_cancelled", "is_over", "failure", "created", "expires"],
    "properties": {
      "id": {"type": "string"}, "pool": {"type": "string"}, "message": {"type": "string"},
      "size": {"type": "integer"}, "replied": {"type": "integer"}, "failed": {"type": "integer"},
      "running": {"type": "integer"}, "is_closed": {"type": "boolean"},
      "is_cancelled": {"type": "boolean"}, "is_over": {"type": "boolean"},
      "failure": {"type": "string"}, "created": {"type": "string", "format": "date-time"},
      "expires": {"type": ["string", "null"], "format": "date-time"}}},
  "batch.Result": {"type": "object", "required": ["position", "index"], "properties": {
    "position": {"type": "integer"}, "index": {"type": "integer"},
    "reply": {"$ref": "#/components/schemas/batch.Reply"},
    "reason": {"type": "string", "description": "Only a failure has it, and has no reply"},
    "why": {"type": "string"}, "code": {"type": "string", "description": "Of a refusal"}}}}
})";

Value component(const std::string& path) {
  return Object{{"$ref", "#/components/" + path}};
}

Value json_content(Value schema) {
  return Object{{"application/json", Object{{"schema", std::move(schema)}}}};
}

/// An identifier for the text that is not `taken` yet.
std::string fresh_identifier(std::string text, std::set<std::string>& taken) {
  std::erase(text, '*');
  std::ranges::replace(text, '|', '/');
  text = url_encoded(text);
  std::ranges::replace_if(text, [](char c) { return c == '/' || c == '%'; }, '_');
  while (text.empty() || !taken.insert(text).second) {
    text += '_';
  }
  return text;
}

const base::StructSchema* struct_in(const control::KindRow& kind, std::string_view type) {
  type = type.substr(type.rfind('<') + 1);
  const auto found =
      std::ranges::find(kind.structs, type.substr(0, type.find('>')), &base::StructSchema::name);
  return found == kind.structs.end() ? nullptr : &*found;
}

/// Equal for structs that have the same fields, down to the innermost one.
base::Bytes deep_shape(const control::KindRow& kind, const base::StructSchema& outer) {
  std::vector<const base::StructSchema*> reached{&outer};
  base::Bytes shape;
  for (std::size_t i = 0; i < reached.size(); ++i) {
    base::append(shape, base::to_wire(*reached[i]));
    for (const base::FieldSchema& field : reached[i]->fields) {
      const base::StructSchema* inner = struct_in(kind, field.type);
      if (inner != nullptr && std::ranges::find(reached, inner) == reached.end()) {
        reached.push_back(inner);
      }
    }
  }
  return shape;
}

/// Writes types as JSON Schema, and collects the structs that they use.
class SchemaWriter {
 public:
  Value write(const control::KindRow& kind, const std::string& type) {
    const auto parsed = json::parse_type(type);
    return parsed.ok() ? write(kind, *parsed) : Value{Object{}};
  }
  Object take_structs() { return std::move(structs_); }

 private:
  Value write(const control::KindRow& kind, const json::TypeText& type) {
    using Is = json::TypeText::Kind;
    switch (type.kind) {
      case Is::boolean: return Object{{"type", "boolean"}};
      case Is::integer:
        if (type.max >= json::TypeText{}.max) {
          return Object{{"type", "integer"}, {"format", type.min < 0 ? "int64" : "uint64"}};
        }
        return Object{{"type", "integer"}, {"minimum", type.min}, {"maximum", type.max}};
      case Is::floating: return Object{{"type", "number"}, {"format", "double"}};
      case Is::text: return Object{{"type", "string"}};
      case Is::bytes: return Object{{"type", "string"}, {"contentEncoding", "base64"}};
      case Is::duration: return Object{{"type", "string"}, {"examples", List{"1500ms"}}};
      case Is::time: return Object{{"type", "string"}, {"format", "date-time"}};
      case Is::ref: return Object{{"description", "An actor"}, {"readOnly", true}};
      case Is::list: return Object{{"type", "array"}, {"items", write(kind, type.inner.at(0))}};
      case Is::map:
        return Object{{"type", "object"}, {"additionalProperties", write(kind, type.inner.at(0))}};
      case Is::optional:
        return Object{{"anyOf", List{write(kind, type.inner.at(0)), Object{{"type", "null"}}}}};
      case Is::structure: break;
    }
    const base::StructSchema* schema = struct_in(kind, type.name);
    return schema == nullptr ? Value{Object{}} : component("schemas/" + name_of(kind, *schema));
  }

  std::string name_of(const control::KindRow& kind, const base::StructSchema& schema) {
    std::string& name = names_[std::string{base::as_text(deep_shape(kind, schema))}];
    if (name.empty()) {
      name =
          fresh_identifier((taken_.contains(schema.name) ? kind.kind : "") + schema.name, taken_);
      Value definition = define(kind, schema);
      structs_.push_back({name, std::move(definition)});
    }
    return name;
  }

  Value define(const control::KindRow& kind, const base::StructSchema& schema) {
    Object properties;
    for (const base::FieldSchema& field : schema.fields) {
      properties.push_back({field.name, write(kind, field.type)});
    }
    if (!schema.is_variant) {
      return Object{{"type", "object"}, {"properties", std::move(properties)}};
    }
    List choices;
    for (const Value::Field& property : properties) {
      choices.emplace_back(Object{
          {"type", "object"}, {"properties", Object{property}}, {"required", List{property.name}}});
    }
    return Object{{"oneOf", std::move(choices)}};
  }

  std::map<std::string, std::string> names_;  ///< by deep_shape()
  std::set<std::string> taken_;
  Object structs_;
};

Value::Field success_of_ask(SchemaWriter& writer, const control::KindRow& kind,
                            const std::string& reply) {
  if (reply.empty()) {
    return {"204", Object{{"description", "It is handled, and its changes are stored"}}};
  }
  if (json::is_stream(kind.structs, reply)) {
    return {"200", component("responses/Events")};
  }
  return {"200", Object{{"description", "The reply"},
                        {"content", json_content(writer.write(kind, reply))}}};
}

void add_paths(const control::KindRow& kind, const control::MessageRow& message,
               SchemaWriter& writer, std::set<std::string>& operations, Object& paths) {
  const bool is_pattern = kind.kind.ends_with("/*");
  const std::string stem = kind.kind.substr(0, kind.kind.size() - (is_pattern ? 2 : 0));
  List parameters{component("parameters/timeout")};
  if (is_pattern) {
    parameters.push_back(component("parameters/key"));
  }
  if (message.is_idempotent || !message.once.empty()) {
    parameters.push_back(component("parameters/once"));
  }
  const Object body{{"required", true},
                    {"content", json_content(writer.write(kind, message.name))}};
  const auto add = [&](const std::string& verb, const Value::Field& success) {
    const Object operation{
        {"operationId", fresh_identifier(verb + "/" + stem + "/" + message.name, operations)},
        {"tags", List{kind.kind}},
        {"parameters", parameters},
        {"requestBody", body},
        {"responses", Object{success, {"default", component("responses/Problem")}}}};
    paths.push_back({"/v1/" + verb + "/" + url_encoded(stem) + (is_pattern ? "/{key}/" : "/") +
                         url_encoded(message.name),
                     Object{{"post", operation}}});
  };
  add("ask", success_of_ask(writer, kind, message.reply));
  if (kind.kind != control::actor_name) {
    add("send", {"202", Object{{"description", "It is in the mailbox, but not stored yet"}}});
  }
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
void add_batches(const std::vector<control::KindRow>& kinds, SchemaWriter& writer, Object& paths,
                 Object& components) {
  List jobs;
  List replies;
  for (const control::KindRow& kind : kinds) {
    for (const control::MessageRow& message : kind.messages) {
      if (kind.kind == control::actor_name || kind.kind.ends_with("/*") ||
          !may_be_job(kind, message)) {
        continue;
      }
      jobs.push_back(schema_of_jobs(Object{{"const", kind.kind}}, Object{{"const", message.name}},
                                    writer.write(kind, message.name)));
      Value reply = message.reply.empty() ? Value{Object{{"type", "null"}}}
                                          : writer.write(kind, message.reply);
      if (std::ranges::find(replies, reply) == replies.end()) {
        replies.push_back(std::move(reply));
      }
    }
  }
  if (jobs.empty()) {  // workers in other languages take any message
    const Object text{{"type", "string"}};
    jobs.push_back(
        schema_of_jobs(text, text, Object{{"type", "object"}, {"additionalProperties", true}}));
    replies.emplace_back(Object{});
  }
  Object schemas = writer.take_structs();
  schemas.push_back({"batch.Jobs", Object{{"oneOf", std::move(jobs)}}});
  schemas.push_back({"batch.Reply", Object{{"anyOf", std::move(replies)}}});
  components.push_back({"schemas", std::move(schemas)});

  static const Value fixed = json::parse_json(batch_parts).value();
  const auto extend = [](Object& fields, const std::string& name) {
    if (const Value* more = fixed.find(name)) {
      fields.insert(fields.end(), more->object()->begin(), more->object()->end());
    }
  };
  extend(paths, "paths");
  for (Value::Field& group : components) {
    extend(std::get<Object>(group.value.data), group.name);
  }
}

}  // namespace

std::string openapi_document(const std::string& cluster, const std::vector<control::KindRow>& kinds,
                             bool has_keys) {
  static const Value fixed = json::parse_json(fixed_parts).value();
  Object paths = *fixed.find("paths")->object();
  Object components = *fixed.find("components")->object();
  SchemaWriter writer;
  std::set<std::string> operations;
  for (const control::KindRow& kind : kinds) {
    for (const control::MessageRow& message : kind.messages) {
      add_paths(kind, message, writer, operations, paths);
    }
  }
  add_batches(kinds, writer, paths, components);
  const Object document{{"openapi", "3.1.0"},
                        {"info", Object{{"title", cluster}, {"version", base::version}}},
                        {"security", List(has_keys ? 1 : 0, Object{{"token", List{}}})},
                        {"paths", std::move(paths)},
                        {"components", std::move(components)}};
  return json::to_json(document, json::JsonStyle::indented);
}

}  // namespace troupe::node::gateway
