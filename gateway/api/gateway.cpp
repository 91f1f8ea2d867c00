#include "gateway/api/gateway.hpp"

#include <algorithm>
#include <utility>

#include "actors/system/observer.hpp"
#include "actors/system/system_core.hpp"
#include "base/text/suggest.hpp"
#include "gateway/api/event_text.hpp"
#include "gateway/api/openapi.hpp"
#include "gateway/api/pages.hpp"
#include "gateway/api/request.hpp"
#include "gateway/api/request_json.hpp"
#include "gateway/api/route.hpp"
#include "protocol/permissions.hpp"
#include "protocol/watch_protocol.hpp"

namespace troupe::node::gateway {

namespace {

using What = Route::What;

HttpResponse accepted_response() {
  return {.status = 202, .body = "{\"outcome\":\"accepted\"}\n", .type = "application/json"};
}

/// Workers and readers of streams need a connection that lasts.
bool is_for_connections(std::string_view control_message) {
  return control_message == "Work" || control_message == "ReadStream";
}

/// The control service as clients of the gateway see it.
control::KindRow public_part(control::KindRow service) {
  service.kind = control::actor_name;
  std::erase_if(service.messages, [](const control::MessageRow& message) {
    return is_for_connections(message.name) ||
           refusal_for({}, control::actor_name, base::fnv1a(message.name));
  });
  for (base::StructSchema& schema : service.structs) {
    for (base::FieldSchema& field : schema.fields) {
      if ((schema.name == "StateReply" || schema.name == "StateRow") && field.name == "fields") {
        field.type = "any";  // see reply_json()
      }
    }
  }
  return service;
}

/// No client may send it: it is for nodes, or it does not exist.
bool is_unlisted_control_message(const Route& route) {
  return (route.what == What::ask || route.what == What::send) &&
         route.name == control::actor_name &&
         std::ranges::none_of(control_permissions(),
                              [&](const Permission& one) { return one.message == route.message; });
}

Problem unknown_or(const Problem& refusal, const control::KindRow& service, const Route& route) {
  if (std::ranges::count(service.messages, route.message, &control::MessageRow::name) > 0) {
    return refusal;
  }
  std::vector<std::string> names;
  for (const Permission& one : control_permissions()) {
    names.emplace_back(one.message);
  }
  const std::string hint = base::did_you_mean(route.message, names);
  return {404, "not_found",
          "the control service has no such message; " +
              (hint.empty() ? "/openapi.json lists them" : hint)};
}

}  // namespace

Gateway::Gateway(Parts parts, Shared& shared, RunAfter thread, base::Random own_random)
    : run_after(std::move(thread)),
      calls(parts.system, parts.names, run_after),
      schemas(calls, shared.schemas, parts.kind_of),
      room(parts.system.budget(), shared.answers, run_after),
      reads(calls, room, shared.polls, run_after),
      converter(shared.json, run_after),
      random(own_random),
      parts_(std::move(parts)),
      access_(parts_.allowed) {}

HttpServer::Callbacks Gateway::callbacks() {
  HttpServer::Callbacks all = parts_.probes;
  all.request = [this](const std::shared_ptr<HttpExchange>& http) { handle(http); };
  all.refusal = [this](const HttpExchange& http, int status, const base::Error& why) {
    count(nullptr, status);
    const char* const advice =
        "; a key that may submit can give a job of 16 MiB to POST "
        "/v1/batches. For more, pass a path or URL";
    return response_for(
        http, {status, base::to_string(why.code), why.context + (status == 413 ? advice : "")});
  };
  all.body_limit = [this](const HttpExchange& http) { return body_limit(http); };
  // A node may have left before a Feed has checked its readers again.
  all.last_event = error_event({503, "unavailable", "ask another node: it has left the cluster"});
  all.is_public = parts_.options.is_public;
  return all;
}

void Gateway::handle(const std::shared_ptr<HttpExchange>& http) {
  Request request{*this, http};
  if (const auto admitted = admit(request); !admitted.ok()) {
    const Problem& problem = admitted.error();
    if (problem.status == 403 && is_unlisted_control_message(request.route)) {
      schemas.describe(control::actor_name, [request, problem](const auto& service) {
        request.answer(service.ok() ? unknown_or(problem, **service, request.route) : problem);
      });
    } else {
      request.answer(problem);
    }
    return;
  }
  const auto with_types = [&](auto step) {
    schemas.list([this, request, step](const Checked<control::TypesReply>& types) {
      if (types.ok()) {
        (this->*step)(request, *types);
      } else {
        request.answer(Problem{503, "unavailable", types.error().detail});
      }
    });
  };
  switch (request.route.what) {
    case What::ask:
    case What::send: send_message(std::move(request)); break;
    case What::publish: with_types(&Gateway::publish); break;
    case What::listen:
    case What::events: follow(request); break;
    case What::openapi: with_types(&Gateway::describe_routes); break;
    case What::file: request.answer(serve_file(request.route.name, parts_.options.pages)); break;
    default: check_body_and_manage(std::move(request));
  }
}

/// A field such as "dry_run" must not lead to a real change, nor a filter to a longer list.
void Gateway::check_body_and_manage(Request&& request) {
  const std::string_view wanted = form_of(request.route.what).body;
  const std::string_view body = wanted.empty() || wanted == no_fields ? request.http->body() : "";
  if (body.empty()) {
    manage(std::move(request));
    return;
  }
  converter.run(
      body.size(), request.http, [body] { return check_no_fields(body); },
      [this, request](const Checked<void>& checked) mutable {
        if (checked.ok()) {
          manage(std::move(request));
        } else {
          request.answer(checked.error());
        }
      });
}

void Gateway::manage(Request&& request) {
  request.authorization = request.http->header("Authorization");
  request.key = access_.key_name(request.authorization);
  if (request.route.is_for_schedules()) {
    serve_schedules(request);
  } else if (request.route.is_for_pools()) {
    serve_pools(request);
  } else {
    serve_batches(std::move(request));
  }
}

Checked<void> Gateway::admit(Request& request) {
  auto parsed = parse_route(request.http->method(), request.http->target());
  TROUPE_RETURN_IF_ERROR(parsed);
  const Route& route = request.route = std::move(*parsed);
  request.deadline = calls.now() + route.timeout;
  if (route.what == What::file) {
    return {};
  }
  for (const auto& checked : {check_key(request.http->header("Authorization"), route),
                              check_browser_rules(*request.http)}) {
    if (!checked.ok()) {
      return logged(checked, request);
    }
  }
  if (form_of(route.what).key == KeyUse::refuses && request.http->has_header("Idempotency-Key")) {
    return bad_request(
        "Idempotency-Key: this route cannot recognise a repeat, and would act twice; "
        "send the request without that header");
  }
  if (route.name != control::actor_name || route.is_for_batches() || route.is_for_schedules()) {
    return check_member();
  }
  if (is_for_connections(route.message)) {
    return Problem{404, "not_found", route.message + " is for clients of the wire protocol"};
  }
  return {};
}

Checked<void> Gateway::check_key(std::string_view authorization, const Route& route) {
  const auto client = access_.identify(authorization);
  TROUPE_RETURN_IF_ERROR(client);
  const auto refusal_of = [&]<class Message>(const Message& message) {
    return refusal_for(**client, control::actor_name, base::fnv1a(Message::troupe_message_name()),
                       base::to_wire(message));
  };
  const std::optional<std::string> refusal = [&] {
    switch (route.what) {
      case What::publish: return refusal_of(control::Publish{route.name});
      case What::listen: return refusal_of(control::Listen{route.name});
      case What::events: return refusal_of(control::Events{});
      case What::openapi: return refusal_of(control::Types{});
      case What::list_batches: return refusal_of(control::ListBatches{});
      case What::cancel_batches: return refusal_of(control::CancelWork{});
      case What::list_pools:
      case What::show_pool: return refusal_of(control::WorkLoad{});
      case What::list_failed_jobs: return refusal_of(control::ListEndedJobs{});
      case What::retry_pool:
      case What::accept_pool: return refusal_of(control::SteerFailedJobs{route.name});
      case What::list_schedules: return refusal_of(control::ListSchedules{});
      default: break;
    }
    if (route.is_for_pools()) {
      return refusal_of(control::SteerPool{route.name});
    }
    // For a batch only the role is checked here. check_batch_key() follows once its pool is known.
    if (route.is_for_batches()) {
      return refusal_for(**client, control::batch_prefix,
                         base::fnv1a(control::ShowBatch::troupe_message_name()));
    }
    if (route.is_for_schedules()) {
      return refusal_for(**client, control::schedule_prefix,
                         base::fnv1a(control::ShowSchedule::troupe_message_name()));
    }
    // check_message() follows once the body is known.
    return refusal_before_body(**client, route.name, base::fnv1a(route.message));
  }();
  return refusal ? Problem{403, "refused", *refusal} : Checked<void>{};
}

Checked<void> Gateway::check_batch_key(std::string_view authorization, const std::string& pool,
                                       const std::string& message) {
  const auto client = access_.identify(authorization);
  TROUPE_RETURN_IF_ERROR(client);
  const auto refusal = refusal_for(**client, control::batch_prefix,
                                   base::fnv1a(control::ReadBatch::troupe_message_name()),
                                   base::to_wire(control::ReadBatch{pool, message}));
  return refusal ? Problem{403, "refused", *refusal} : Checked<void>{};
}

Checked<void> Gateway::check_message(const Request& request, Call& message) {
  const auto client = access_.identify(request.http->header("Authorization"));
  TROUPE_RETURN_IF_ERROR(client);
  message.key = (*client)->key_name;
  const Verdict verdict =
      verdict_for(**client, message.name, message.type, message.body, !message.wants_receipt);
  if (verdict.limited) {
    message.type = actors::message_type<LimitedRequest>.id;
    message.body = base::to_wire_by_name(*verdict.limited);
  }
  return verdict.refusal ? Problem{403, "refused", *verdict.refusal} : Checked<void>{};
}

Checked<void> Gateway::logged(Checked<void> checked, const Request& request) {
  if (!checked.ok() && (checked.error().status == 401 || checked.error().status == 403)) {
    const std::string key = access_.key_name(request.http->header("Authorization"));
    parts_.audit->note_refused(
        {key, http_client}, [&] { return request.operation(); }, checked.error().detail);
  }
  return checked;
}

/// A stranger cannot make the node hold a large body.
std::size_t Gateway::body_limit(const HttpExchange& http) {
  const auto route = parse_route(http.method(), http.target());
  const bool may_submit = route.ok() && route->what == What::submit_batch &&
                          check_key(http.header("Authorization"), *route).ok() &&
                          check_browser_rules(http).ok();
  return may_submit ? batch_body_bytes_max : HttpServer::body_bytes_max;
}

Checked<void> Gateway::check_member() const {
  if (parts_.is_member()) {
    return {};
  }
  return Problem{503, "unavailable", "ask another node: " + parts_.probes.health().reason};
}

void Gateway::send_message(Request&& request) {
  request.schema = schemas.recall(request.route.name);
  if (request.schema != nullptr) {
    encode(std::move(request), false);
  } else {
    describe_and_encode(request);
  }
}

void Gateway::describe_and_encode(const Request& request) {
  schemas.describe(request.route.name, [this, described = request](const auto& schema) mutable {
    described.schema = schema.value_or(nullptr);
    if (schema.ok()) {
      encode(std::move(described), true);
    } else {
      described.answer(schema.error());
    }
  });
}

void Gateway::encode(Request&& request, bool is_schema_fresh) {
  const std::shared_ptr<HttpExchange> http = request.http;
  auto work = [&client = *http, schema = request.schema, message = request.route.message] {
    return encode_message(*schema, message_text(client, message));
  };
  auto then = [this, request = std::move(request),
               is_schema_fresh](Checked<MessageBody> body) mutable {
    if (body.ok()) {
      call(std::move(request), std::move(*body));
    } else if (is_schema_fresh) {
      request.answer(body.error());
    } else {
      // A remembered schema refuses nothing, because a new version of the kind may run by now.
      describe_and_encode(request);
    }
  };
  converter.run(http->body().size(), http, std::move(work), std::move(then));
}

void Gateway::call(Request&& request, MessageBody body) {
  const bool is_ask = request.route.what == What::ask;
  if (is_ask && request.route.name == control::actor_name && request.route.message == "States" &&
      request.booking == nullptr) {
    room.book(control::actor_name, [this, request = std::move(request),
                                    body = std::move(body)](AnswerRoom::Booking booking) mutable {
      request.booking = std::move(booking);
      request.deadline = calls.now() + request.route.timeout;
      call(std::move(request), std::move(body));
    });
    return;
  }
  Call message{.name = request.route.name,
               .type = base::fnv1a(request.route.message),
               .body = std::move(body.bytes),
               .deadline = request.deadline,
               .wants_receipt = request.route.what == What::send,
               .may_repeat = body.may_repeat,
               .traceparent = std::string{request.http->header("traceparent")},
               .client = request.http};
  if (message.name == control::actor_name || control::is_batch_or_schedule(message.name)) {
    const auto allowed = logged(check_message(request, message), request);
    if (!allowed.ok()) {
      request.answer(allowed.error());
      return;
    }
  }
  if (is_ask && message.name.starts_with(control::batch_prefix) &&
      (request.route.message == "ReadBatch" || request.route.message == "ReadBatchInOrder")) {
    read_batch(request, std::move(message));
    return;
  }
  auto answered = [this, has_reply = body.has_reply, is_stream = body.is_stream](
                      Request& asker, base::Bytes reply) {
    if (asker.route.what == What::send) {
      asker.answer(accepted_response());
    } else if (!has_reply) {
      asker.answer(HttpResponse{.status = 204});
    } else if (is_stream) {
      std::make_shared<Feed>(run_after, room, stream_source(calls, converter, std::move(reply)),
                             Feed::Pace::wait)
          ->add(reader_of(asker));
    } else {
      answer_reply(std::move(asker), std::move(reply));
    }
  };
  calls.start(std::move(message), unless_failed(std::move(request), answered));
}

void Gateway::read_batch(const Request& request, Call message) {
  // Both messages have the same fields.
  auto read = base::from_wire<control::ReadBatch>(std::exchange(message.body, {}));
  if (!read.ok()) {
    request.answer(bad_request(read.error().context));
    return;
  }
  reads.read(std::move(message), std::move(*read), request.route.message == "ReadBatchInOrder", 0,
             unless_failed(request, [this](Request& reader, BatchReads::Page page) {
               reader.booking = std::move(page.booking);
               answer_reply(std::move(reader), base::to_wire_by_name(page.results));
             }));
}

void Gateway::answer_reply(Request&& request, base::Bytes reply) {
  const Route& route = request.route;
  const bool has_states = route.name == control::actor_name &&
                          (route.message == "ReadState" || route.message == "States");
  // As a text in base64, bytes would look like a command's other outputs.
  if (route.message == "Run" && base::WireReader{reply}.peek() == base::WireReader::Kind::binary) {
    base::WireWriter marked;
    marked.map(1);
    marked.text("reply_base64");
    marked.raw(reply);
    reply = marked.take();
  }
  const std::size_t bytes = reply.size();
  converter.run(
      bytes, nullptr,
      [reply = std::move(reply), has_states] { return reply_json(reply, has_states); },
      [this, request = std::move(request)](Checked<std::string> json) {
        HttpHeaders headers;
        // So a page can leave out what its key may not do, without trying it.
        if (request.route.name == control::actor_name) {
          if (const auto client = access_.identify(request.http->header("Authorization"));
              client.ok()) {
            headers.emplace_back("Troupe-Role", transport::to_string((*client)->role));
          }
        }
        request.answer_in_json(std::move(json), std::move(headers));
      });
}

void Gateway::publish(const Request& request, const control::TypesReply& types) {
  auto work = [&client = *request.http, message = request.route.message, kinds = types.kinds] {
    MessageText text = message_text(client, message);
    text.is_published = true;
    // Any kind that takes this message may be the subscriber. So may an actor of no kind.
    auto body = encode_message({}, text);
    bool fits = false;
    for (const control::KindRow& kind : kinds) {
      if (std::ranges::count(kind.messages, text.message, &control::MessageRow::name) > 0) {
        auto own = encode_message(kind, text);
        if (!fits) {
          fits = own.ok();
          body = std::move(own);
        } else if (own.ok() && !kind.enums.empty() && own->bytes != body->bytes) {
          return Checked<MessageBody>{
              bad_request("several messages of this name read these fields "
                          "differently: give each enumerator by its number")};
        }
      }
    }
    return body;
  };
  auto then = [this](const Request& publisher, MessageBody body) {
    const Route& route = publisher.route;
    calls.ask_control(control::Publish{route.name, route.message, std::move(body.bytes)},
                      route.timeout,
                      unless_failed(publisher, [](const Request& asker, const auto&) {
                        asker.answer(accepted_response());
                      }));
  };
  converter.run(request.http->body().size(), request.http, std::move(work),
                unless_failed(request, then));
}

void Gateway::follow(const Request& request) {
  const std::string& topic = request.route.name;
  std::shared_ptr<Feed> feed = feeds_[topic].lock();
  if (feed == nullptr || feed->is_over()) {
    std::erase_if(feeds_, [](const auto& entry) { return entry.second.expired(); });
    feed = std::make_shared<Feed>(run_after, room, topic_source(calls, topic), Feed::Pace::skip);
    feeds_[topic] = feed;
  }
  Feed::Reader reader = reader_of(request);
  reader.missed = request.http->header("Last-Event-ID").empty() ? 0 : -1;
  feed->add(std::move(reader));
  if (topic.empty() && feed->is_open()) {  // it has given the earlier groups to others
    const std::shared_ptr<EventSource> earlier = topic_source(calls, topic);
    earlier->next([earlier, http = request.http](const Checked<EventBatch>& batch) {
      http->write_events(std::make_shared<const std::string>(
          batch.ok() ? batch->text : error_event(batch.error())));
    });
  }
}

Feed::Reader Gateway::reader_of(const Request& request) {
  auto check = [this, route = request.route,
                authorization = std::string{request.http->header("Authorization")}] {
    Checked<void> allowed = check_key(authorization, route);
    if (route.what != What::ask) {
      return allowed.ok() ? check_member() : allowed;
    }
    if (allowed.ok()) {
      return allowed;
    }
    Problem ended = allowed.error();
    ended.outcome = "may_have_run";  // the stream's handler has begun (G7)
    return Checked<void>{ended};
  };
  return {request.http, std::move(check),
          [this, schema = request.schema](int status) { count(schema, status); }};
}

void Gateway::describe_routes(const Request& request, const control::TypesReply& types) {
  auto then = [&options = parts_.options, kinds = types.kinds](
                  const Request& reader, const Schemas::Schema& service) mutable {
    kinds.push_back(public_part(*service));
    reader.answer_in_json(openapi_document(options.cluster, kinds, options.has_keys));
  };
  schemas.describe(control::actor_name, unless_failed(request, std::move(then)));
}

void Gateway::count(const Schemas::Schema& schema, int status) {
  parts_.system.observer().note_http_request(
      schema == nullptr ? actors::other_kind : actors::kind_of_name(schema->kind), status);
}

}  // namespace troupe::node::gateway
