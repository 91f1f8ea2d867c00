#include "gateway/api/gateway.hpp"

#include <algorithm>
#include <utility>

#include "actors/system/observer.hpp"
#include "actors/system/system_core.hpp"
#include "base/text/suggest.hpp"
#include "gateway/api/event_text.hpp"
#include "gateway/api/openapi.hpp"
#include "gateway/api/pages.hpp"
#include "gateway/api/route_operation.hpp"
#include "gateway/api/route_table.hpp"
#include "protocol/permissions.hpp"
#include "protocol/watch_protocol.hpp"

namespace troupe::node::gateway {

namespace {

using What = Route::What;

Checked<HttpResponse> json_response(const Checked<std::string>& text) {
  if (!text.ok()) {
    return text.error();
  }
  return HttpResponse{.body = *text + "\n", .type = "application/json"};
}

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

Gateway::Gateway(Parts parts, Shared& shared, RunAfter run_after, base::Random random)
    : parts_(std::move(parts)),
      run_after_(std::move(run_after)),
      access_(parts_.allowed),
      calls_(parts_.system, parts_.names, run_after_),
      schemas_(calls_, shared.schemas, parts_.kind_of),
      room_(parts_.system.budget(), shared.answers, run_after_),
      reads_(calls_, room_, shared.polls, run_after_),
      converter_(shared.json, run_after_),
      batches_({run_after_, calls_, schemas_, room_, reads_, converter_}, random),
      jobs_(calls_, room_, converter_),
      schedules_(calls_, schemas_, room_, converter_) {}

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
  Request request{http};
  if (const auto admitted = admit(request); !admitted.ok()) {
    const Problem& problem = admitted.error();
    if (problem.status == 403 && is_unlisted_control_message(request.route)) {
      schemas_.describe(control::actor_name, [this, request, problem](const auto& service) {
        answer(request, service.ok() ? unknown_or(problem, **service, request.route) : problem);
      });
    } else {
      answer(request, problem);
    }
    return;
  }
  const auto with_types = [&](auto step) {
    schemas_.list([this, request, step](const Checked<control::TypesReply>& types) {
      if (types.ok()) {
        (this->*step)(request, *types);
      } else {
        answer(request, Problem{503, "unavailable", types.error().detail});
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
    case What::file: answer(request, serve_file(request.route.name, parts_.options.pages)); break;
    default: check_body_and_manage(request);
  }
}

/// A field such as "dry_run" must not lead to a real change, nor a filter to a longer list.
void Gateway::check_body_and_manage(const Request& request) {
  const std::string_view wanted = form_of(request.route.what).body;
  const std::string_view body = wanted.empty() || wanted == no_fields ? request.http->body() : "";
  if (body.empty()) {
    manage(request);
    return;
  }
  converter_.run(
      body.size(), request.http, [body] { return check_no_fields(body); },
      [this, request](const Checked<void>& checked) {
        if (checked.ok()) {
          manage(request);
        } else {
          answer(request, checked.error());
        }
      });
}

void Gateway::manage(const Request& request) {
  if (request.route.is_for_schedules()) {
    schedules_.handle(batch_request(request));
  } else if (request.route.what >= What::pause_batch) {
    jobs_.handle(batch_request(request));
  } else {
    batches_.handle(batch_request(request));
  }
}

Checked<void> Gateway::admit(Request& request) {
  auto parsed = parse_route(request.http->method(), request.http->target());
  if (!parsed.ok()) {
    return parsed.error();
  }
  const Route& route = request.route = std::move(*parsed);
  request.deadline = calls_.now() + route.timeout;
  if (route.what == What::file) {
    return {};
  }
  for (const auto& checked : {check_key(request.http->header("Authorization"), route),
                              check_browser_rules(*request.http)}) {
    if (!checked.ok()) {
      return logged(checked, *request.http, route);
    }
  }
  if (form_of(route.what).key == KeyUse::refuses && request.http->has_header("Idempotency-Key")) {
    return Problem{400, "invalid_argument",
                   "Idempotency-Key: this route cannot recognise a repeat, and would act twice; "
                   "send the request without that header"};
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
  if (!client.ok()) {
    return client.error();
  }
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
  if (!client.ok()) {
    return client.error();
  }
  const auto refusal = refusal_for(**client, control::batch_prefix,
                                   base::fnv1a(control::ReadBatch::troupe_message_name()),
                                   base::to_wire(control::ReadBatch{pool, message}));
  return refusal ? Problem{403, "refused", *refusal} : Checked<void>{};
}

Checked<void> Gateway::check_message(const Request& request, Call& message) {
  const auto client = access_.identify(request.http->header("Authorization"));
  if (!client.ok()) {
    return client.error();
  }
  message.key = (*client)->key_name;
  const Verdict verdict =
      verdict_for(**client, message.name, message.type, message.body, !message.wants_receipt);
  if (verdict.limited) {
    message.type = actors::message_type<LimitedRequest>.id;
    message.body = base::to_wire_by_name(*verdict.limited);
  }
  return verdict.refusal ? Problem{403, "refused", *verdict.refusal} : Checked<void>{};
}

Checked<void> Gateway::logged(Checked<void> checked, const HttpExchange& http, const Route& route) {
  if (!checked.ok() && (checked.error().status == 401 || checked.error().status == 403)) {
    const std::string key = access_.key_name(http.header("Authorization"));
    parts_.audit->note_refused(
        {key, http_client}, [&] { return operation_of_route(route, http); },
        checked.error().detail);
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
  request.schema = schemas_.recall(request.route.name);
  if (request.schema != nullptr) {
    encode(std::move(request), false);
  } else {
    describe_and_encode(request);
  }
}

void Gateway::describe_and_encode(const Request& request) {
  schemas_.describe(request.route.name, [this, described = request](const auto& schema) mutable {
    described.schema = schema.value_or(nullptr);
    if (schema.ok()) {
      encode(std::move(described), true);
    } else {
      answer(described, schema.error());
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
      answer(request, body.error());
    } else {
      // A remembered schema refuses nothing, because a new version of the kind may run by now.
      describe_and_encode(request);
    }
  };
  converter_.run(http->body().size(), http, std::move(work), std::move(then));
}

void Gateway::call(Request&& request, MessageBody body) {
  const bool is_ask = request.route.what == What::ask;
  if (is_ask && request.route.name == control::actor_name && request.route.message == "States" &&
      request.booking == nullptr) {
    room_.book(control::actor_name, [this, request = std::move(request),
                                     body = std::move(body)](AnswerRoom::Booking booking) mutable {
      request.booking = std::move(booking);
      request.deadline = calls_.now() + request.route.timeout;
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
  if (message.name == control::actor_name || is_batch_or_schedule(message.name)) {
    const auto allowed = logged(check_message(request, message), *request.http, request.route);
    if (!allowed.ok()) {
      answer(request, allowed.error());
      return;
    }
  }
  const bool asks_batch = is_ask && message.name.starts_with(control::batch_prefix);
  if (asks_batch && request.route.message == control::ReadBatch::troupe_message_name()) {
    read_batch<control::ReadBatch>(request, std::move(message));
    return;
  }
  if (asks_batch && request.route.message == control::ReadBatchInOrder::troupe_message_name()) {
    read_batch<control::ReadBatchInOrder>(request, std::move(message));
    return;
  }
  auto answered = [this, request = std::move(request), has_reply = body.has_reply,
                   is_stream = body.is_stream](Checked<base::Bytes> reply) mutable {
    if (!reply.ok()) {
      answer(request, reply.error());
    } else if (request.route.what == What::send) {
      answer(request, accepted_response());
    } else if (!has_reply) {
      answer(request, HttpResponse{.status = 204});
    } else if (is_stream) {
      std::make_shared<Feed>(run_after_, room_, stream_source(calls_, converter_, *reply),
                             Feed::Pace::wait)
          ->add(reader_of(request));
    } else {
      answer_reply(std::move(request), std::move(*reply));
    }
  };
  calls_.start(std::move(message), std::move(answered));
}

template <class Read>
void Gateway::read_batch(const Request& request, Call message) {
  auto read = base::from_wire<Read>(std::exchange(message.body, {}));
  if (!read.ok()) {
    answer(request, Problem{400, "invalid_argument", read.error().context});
    return;
  }
  reads_.read(std::move(message), std::move(*read), 0,
              [this, reader = request](Checked<BatchReads::Page> page) mutable {
                if (page.ok()) {
                  reader.booking = std::move(page->booking);
                  answer_reply(std::move(reader), base::to_wire_by_name(page->results));
                } else {
                  answer(reader, page.error());
                }
              });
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
  converter_.run(
      bytes, nullptr,
      [reply = std::move(reply), has_states] {
        return json_response(reply_json(reply, has_states));
      },
      [this, request = std::move(request)](Checked<HttpResponse> response) mutable {
        // So a page can leave out what its key may not do, without trying it.
        if (response.ok() && request.route.name == control::actor_name) {
          if (const auto client = access_.identify(request.http->header("Authorization"));
              client.ok()) {
            response->headers.emplace_back("Troupe-Role", transport::to_string((*client)->role));
          }
        }
        room_.hold(request.http, response.ok() ? response->body.size() : 0,
                   std::move(request.booking));
        answer(request, response);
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
          return Checked<MessageBody>{Problem{400, "invalid_argument",
                                              "several messages of this name read these fields "
                                              "differently: give each enumerator by its number"}};
        }
      }
    }
    return body;
  };
  auto then = [this, request](Checked<MessageBody> body) {
    if (!body.ok()) {
      answer(request, body.error());
      return;
    }
    const Route& route = request.route;
    calls_.ask_control(control::Publish{route.name, route.message, std::move(body->bytes)},
                       route.timeout, [this, request](const auto& done) {
                         answer(request,
                                done.ok() ? accepted_response() : response_of(done.error()));
                       });
  };
  converter_.run(request.http->body().size(), request.http, std::move(work), std::move(then));
}

void Gateway::follow(const Request& request) {
  const std::string& topic = request.route.name;
  std::shared_ptr<Feed> feed = feeds_[topic].lock();
  if (feed == nullptr || feed->is_over()) {
    std::erase_if(feeds_, [](const auto& entry) { return entry.second.expired(); });
    feed = std::make_shared<Feed>(
        run_after_, room_, topic.empty() ? problem_source(calls_) : topic_source(calls_, topic),
        Feed::Pace::skip);
    feeds_[topic] = feed;
  }
  Feed::Reader reader = reader_of(request);
  reader.missed = request.http->header("Last-Event-ID").empty() ? 0 : -1;
  feed->add(std::move(reader));
  if (topic.empty() && feed->is_open()) {  // it has given the earlier groups to others
    const std::shared_ptr<EventSource> earlier = problem_source(calls_);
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

RelayedRoutes::Request Gateway::batch_request(const Request& request) {
  const std::string_view header = request.http->header("Authorization");
  auto check = [this, authorization = std::string{header}, http = request.http,
                route = request.route](const std::string& pool, const std::string& message) {
    const Checked<void> allowed = check_batch_key(authorization, pool, message);
    if (allowed.ok()) {
      return check_member();
    }
    // That route refuses nothing: it leaves the messages out.
    return route.what == What::show_schedule ? allowed : logged(allowed, *http, route);
  };
  return {request.http, request.route, std::move(check),
          [this](int status) { count(nullptr, status); }, access_.key_name(header)};
}

void Gateway::describe_routes(const Request& request, const control::TypesReply& types) {
  schemas_.describe(control::actor_name, [this, request, all = types.kinds](const auto& service) {
    if (!service.ok()) {
      answer(request, service.error());
      return;
    }
    std::vector<control::KindRow> kinds = all;
    kinds.push_back(public_part(**service));
    const Options& options = parts_.options;
    answer(request, json_response(openapi_document(options.cluster, kinds, options.has_keys)));
  });
}

void Gateway::answer(const Request& request, const Checked<HttpResponse>& response) {
  count(request.schema, response.ok() ? response->status : response.error().status);
  if (response.ok()) {
    request.http->respond(*response);
  } else {
    request.http->respond(response_for(*request.http, response.error()));
  }
}

void Gateway::count(const Schemas::Schema& schema, int status) {
  parts_.system.observer().note_http_request(
      schema == nullptr ? actors::other_kind : actors::kind_of_name(schema->kind), status);
}

}  // namespace troupe::node::gateway
