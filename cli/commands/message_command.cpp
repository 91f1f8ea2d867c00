#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <cstring>
#include <fstream>
#include <map>
#include <sstream>

#include "base/wire/message.hpp"
#include "base/wire/record.hpp"
#include "cli/commands/commands.hpp"
#include "cli/commands/line_tally.hpp"
#include "cli/commands/ordered_sender.hpp"
#include "cli/commands/parting_note.hpp"
#include "cli/commands/receiver.hpp"
#include "cli/payload/duration.hpp"
#include "cli/payload/json.hpp"
#include "cli/payload/payload_reader.hpp"
#include "cli/payload/payload_source.hpp"
#include "protocol/stream_protocol.hpp"

namespace troupe::cli {

namespace {

constexpr std::size_t batch_bytes_max = std::size_t{1} << 20U;
constexpr std::size_t receivers_max = 1024;
constexpr std::size_t lines_in_flight_default = 1024;

/// One payload, ready to be sent.
struct Letter {
  Posting posting;
  bool has_reply = true;
  bool is_stream = false;
  bool holds_next_line = false;  ///< until this one is answered
};

/// Checks payloads, and finds their receivers.
class LetterWriter {
 public:
  LetterWriter(const MessageCommand& command, const Context& context)
      : command_(command), context_(context) {}

  /// Valid until the next call.
  Checked<const Receiver*> receiver_of(const std::string& actor) {
    const std::string pattern = actor.substr(0, actor.rfind('/') + 1) + "*";
    for (const std::string* key : {&pattern, &actor}) {
      if (const auto known = receivers_.find(*key); known != receivers_.end()) {
        return &known->second;
      }
    }
    const auto kind = find_kind(actor, context_);
    auto found = kind.ok() ? receiver_in(*kind, actor, command_.message) : kind.error();
    if (!found.ok()) {
      return found.error();
    }
    if (receivers_.size() >= receivers_max) {
      receivers_.clear();
    }
    return &(receivers_[found->is_pattern ? pattern : actor] = *found);
  }

  /// What the reader of --each-line needs to know. It calls this writer.
  InputTerms terms_of_lines() {
    const std::string source = command_.payload.value_or("-");
    InputTerms terms = input_terms(known_receiver(), source, context_.output);
    terms.options = command_.input;
    terms.key = command_.name_from;
    terms.takes_any_json = terms.key.empty() && !known_receiver().is_described;
    terms.fields_for = [this](const std::string& key) -> Checked<KnownFields> {
      const auto actor = name_in(Value::Object{{command_.name_from, key}});
      const Checked<const Receiver*> found = actor.ok() ? receiver_of(*actor) : actor.error();
      if (!found.ok()) {
        return found.error();
      }
      return input_terms(**found, {}, context_.output).fields;
    };
    return terms;
  }

  /// Undescribed unless all messages so far have had one receiver.
  [[nodiscard]] const Receiver& known_receiver() const {
    static const Receiver unknown;
    return receivers_.size() == 1 ? receivers_.begin()->second : unknown;
  }

  Checked<Letter> write(Checked<Value> payload) {
    const Checked<std::string> actor = payload.ok() ? name_in(*payload) : payload.error();
    const Checked<const Receiver*> found = actor.ok() ? receiver_of(*actor) : actor.error();
    if (!found.ok()) {
      return found.error();
    }
    const Receiver& receiver = **found;
    const Structs& structs = receiver.structs;
    if (!command_.name_from.empty() && receiver.is_described &&
        field_type(structs, command_.message, command_.name_from).empty()) {
      std::erase_if(std::get<Value::Object>(payload->data),
                    [&](const Value::Field& field) { return field.name == command_.name_from; });
    }
    auto body = encode_for(receiver, *payload, not_sent());
    if (!body.ok()) {
      return body.error();
    }
    if (receiver.is_described) {
      body->leave_types_to_receiver();
    }
    const control::MessageRow& message = receiver.message;
    // Workers would run several lines at once. Scripts rely on each ask ending before the next.
    const bool is_serial = receiver.may_be_pool && command_.wants_reply && command_.in_flight == 0;
    return Letter{{.request = {.target = *actor,
                               .type = base::fnv1a(command_.message),
                               .body = std::move(*body).full(),
                               .wants_receipt = !command_.wants_reply,
                               .timeout = context_.settings.timeout},
                   .may_repeat = message.is_idempotent ||
                                 has_request_id(*payload, message.once, structs, message.name)},
                  !receiver.is_described || !message.reply.empty(),
                  is_stream(structs, message.reply),
                  is_serial};
  }

 private:
  [[nodiscard]] const char* not_sent() const {
    return command_.each_line ? "this line was not sent; correct it, and send only it again"
                              : "nothing was sent";
  }

  [[nodiscard]] Checked<std::string> name_in(const Value& payload) const {
    std::string name = command_.actor;
    if (command_.name_from.empty()) {
      return name;
    }
    const Value* field = payload.find(command_.name_from);
    const bool is_text = field != nullptr && field->text() != nullptr;
    std::string key = is_text ? *field->text() : field != nullptr ? to_json(*field) : "";
    // 3.0 names the same actor as 3. Floats that have lost digits are printed with an exponent.
    key.resize(key.size() - (!is_text && key.ends_with(".0") ? 2 : 0));
    key = !is_text && key == "-0" ? "0" : key;
    name.resize(name.size() - (name.ends_with('*') ? 1 : 0));
    name += (name.empty() || name.ends_with('/') ? "" : "/") + key;
    if (key.empty()) {
      return Problem{ExitCode::payload,
                     "the field '" + command_.name_from + "' is " + (is_text ? "empty" : "missing"),
                     "--name-from completes the actor's name with it", not_sent()};
    }
    if ((!is_text && !parse_integer(key)) || name.size() > base::record_name_bytes_max) {
      return Problem{ExitCode::payload, "the field '" + command_.name_from + "' names no actor",
                     "it must be a text or an integer, and a name has at most 255 bytes",
                     not_sent()};
    }
    return name;
  }

  const MessageCommand& command_;
  const Context& context_;
  std::map<std::string, Receiver> receivers_;  ///< by name, or by pattern
};

Problem unreadable_reply(const std::string& actor, const base::Error& error) {
  return {ExitCode::internal, "the reply of '" + actor + "' cannot be read", error.context,
          "report this with the actor's kind"};
}

Done print_reply(base::ByteView body, const std::string& actor, Output& output) {
  const auto reply = decode_reply(body);
  if (!reply.ok()) {
    return unreadable_reply(actor, reply.error());
  }
  output.reply(*reply);
  return ExitCode::done;
}

/// Prints items until the stream ends, or until none has come within a given --timeout.
Done print_stream(const base::Bytes& stream, const std::string& actor, Context& context) {
  const Settings& settings = context.settings;
  control::ReadStream next{.stream = stream};
  base::TimePoint last = context.clock.now();
  while (!settings.timeout_given || context.clock.now() - last < settings.timeout) {
    auto answer = context.cluster.request(
        clients::request_of(control::actor_name, next, settings.timeout + std::chrono::seconds{2},
                            clients::Repeat::never));
    // The stream's handler has begun, whatever became of this request (G7).
    if (answer.error && answer.error->kind == FailureKind::not_run) {
      answer.error->kind = FailureKind::may_have_run;
    }
    const auto body = body_of(std::move(answer), actor, context.asking().servers);
    if (!body.ok()) {
      return body.error();
    }
    const auto read = base::from_wire<control::StreamItems>(*body);
    if (!read.ok()) {
      return unreadable_reply(actor, read.error());
    }
    for (const base::Bytes& item : read->items) {
      if (const Done printed = print_reply(item, actor, context.output); !printed.ok()) {
        return printed;
      }
    }
    context.output.flush();
    if (read->is_over) {
      return ExitCode::done;
    }
    last = read->items.empty() ? last : context.clock.now();
    next = {.reader = read->reader};
  }
  return Problem{ExitCode::try_again, "the stream of '" + actor + "' has not ended",
                 "no item came in " + duration_text(settings.timeout), "leave out --timeout"};
}

Done print_answer(const Letter& letter, Context& context) {
  const Request& request = letter.posting.request;
  const auto body = body_of(letter.posting.answer, request.target, context.asking().servers);
  if (!body.ok()) {
    Problem problem = body.error();
    if (problem.may_have_run && letter.posting.may_repeat) {
      problem.todo = "send the same request again, which is safe for this message";
    }
    return problem;
  }
  // As a text in base64, bytes would look like a command's other outputs.
  if (base::ByteView bytes;
      request.type == base::fnv1a("Run") && base::WireReader{*body}.binary(bytes)) {
    context.output.reply(Value::Object{{"reply_base64", to_base64(bytes)}});
    return ExitCode::done;
  }
  if (!request.wants_receipt && letter.has_reply) {
    return letter.is_stream ? print_stream(*body, request.target, context)
                            : print_reply(*body, request.target, context.output);
  }
  if (context.output.options().is_structured()) {
    context.output.reply(Value::Object{{"outcome", request.wants_receipt ? "accepted" : "handled"}});
  }
  return ExitCode::done;
}

using LineFate = LineTally::Fate;

LineFate fate_of(const Checked<Letter>& letter) {
  if (!letter.ok()) {
    return letter.error().code == ExitCode::unreachable ? LineFate::not_sent : LineFate::failed;
  }
  const clients::Answer& answer = letter->posting.answer;
  if (answer.unsent) {
    return LineFate::not_sent;
  }
  if (const auto& failure = answer.error) {
    if (failure->kind == FailureKind::may_have_run) {
      return LineFate::in_doubt;
    }
    const bool is_unsent =
        failure->kind == FailureKind::not_run && failure->outcome == base::Outcome::node_lost;
    return is_unsent ? LineFate::not_sent : LineFate::failed;
  }
  return !answer.receipt || answer.receipt == base::Outcome::accepted ? LineFate::done
                                                                      : LineFate::failed;
}

/// Prints the answer.
Done finish_letter(const Checked<Letter>& letter, Context& context) {
  if (!letter.ok()) {
    return letter.error();
  }
  Done done = print_answer(*letter, context);
  const LineFate fate = fate_of(letter);
  // The handler of a stream has run, also if the stream breaks.
  if (!done.ok() && !letter->posting.may_repeat &&
      (fate == LineFate::in_doubt || fate == LineFate::done)) {
    return unsafe_to_repeat(done.error());
  }
  return done;
}

struct PlacedLetter {
  std::string place;
  std::size_t number = 0;  ///< see PayloadReader::number()
  std::size_t more_lines = 0;
  Checked<Letter> letter;

  /// After it was sent. Such a line is handled only once its last item has come.
  [[nodiscard]] bool has_open_stream() const {
    return fate_of(letter) == LineFate::done && letter->is_stream &&
           !letter->posting.request.wants_receipt;
  }
};

/// Waits for one line, and adds those that have arrived behind it.
std::vector<PlacedLetter> read_batch(PayloadReader& lines, LetterWriter& writer,
                                     std::size_t count_max) {
  std::vector<PlacedLetter> batch;
  for (std::size_t bytes = 0; batch.size() < count_max && bytes < batch_bytes_max;) {
    auto line = lines.next(batch.empty() ? PayloadReader::Wait::yes : PayloadReader::Wait::no);
    if (!line) {
      break;
    }
    batch.push_back(
        {lines.place(), lines.number(), lines.more_lines(), writer.write(std::move(*line))});
    const Checked<Letter>& letter = batch.back().letter;
    bytes += letter.ok() ? letter->posting.request.body.size() : 0;
    if (letter.ok() ? letter->is_stream || letter->holds_next_line
                    : letter.error().code == ExitCode::unreachable) {
      break;
    }
  }
  return batch;
}

/// Returns how many lines the next batch may have.
std::size_t send_batch(std::vector<PlacedLetter>& batch, OrderedSender& sender, std::size_t window,
                       const Context& context) {
  std::vector<Posting*> postings;
  for (PlacedLetter& line : batch) {
    if (line.letter.ok()) {
      postings.push_back(&line.letter->posting);
    }
  }
  const base::TimePoint start = context.clock.now();
  sender.send(postings);
  // No line may use up its time behind the others.
  const bool is_quick = context.clock.now() - start < context.settings.timeout / 16;
  return is_quick ? std::max(window, 2 * postings.size()) : window / 2;
}

/// Sends one message for each line. Continues after a line that failed, unless the connection is
/// lost. After any early end, it says what has become of each line.
Done deliver_lines(const MessageCommand& command, LetterWriter& writer, std::istream& input,
                   Context& context) {
  PayloadReader lines{input, writer.terms_of_lines()};
  OrderedSender sender{context, OrderedSender::WhenFull::wait};
  LineTally tally;
  const auto account = [&](std::size_t first_open, std::size_t last_open) {
    return tally.account(
        {lines.is_by_line() ? "line" : "element", command.wants_reply ? "handled" : "accepted"},
        first_open, last_open);
  };
  const PartingNote parting{PartingNote::ClosedPipe::parts};
  const auto prepare_parting = [&](std::size_t first_open, std::size_t last_open) {
    parting.renew(
        [&] { return fmt::format("\n{}\n", fmt::join(account(first_open, last_open), "\n")); });
  };
  prepare_parting(0, 0);
  const std::size_t window_max = command.in_flight > 0 ? command.in_flight : lines_in_flight_default;
  std::size_t delivered = 0;
  ExitCode failed = ExitCode::done;
  bool is_in_doubt = false;
  for (std::size_t window = 1; failed != ExitCode::unreachable;) {
    std::vector<PlacedLetter> batch = read_batch(lines, writer, window);
    if (batch.empty()) {
      break;
    }
    const PlacedLetter& last = batch.back();
    prepare_parting(batch.front().number, last.number + last.more_lines);
    window = std::clamp<std::size_t>(send_batch(batch, sender, window, context), 1, window_max);
    // Before the answers are printed, which may block, or end the program.
    for (const PlacedLetter& line : batch) {
      if (!line.has_open_stream()) {
        tally.add(line.number, fate_of(line.letter), line.more_lines);
      }
    }
    // Only the last line of a batch can have a stream.
    const bool is_open = last.has_open_stream();
    prepare_parting(is_open ? last.number : 0, is_open ? last.number + last.more_lines : 0);
    for (const PlacedLetter& line : batch) {
      const Done done = finish_letter(line.letter, context);
      if (line.has_open_stream()) {
        tally.add(line.number, done.ok() ? LineFate::done : LineFate::in_doubt, line.more_lines);
        prepare_parting(0, 0);
      }
      if (done.ok()) {
        ++delivered;
      } else {
        context.output.problem(at_place(line.place, done.error()));
        failed = done.error().code;
        is_in_doubt = is_in_doubt || failed == ExitCode::in_doubt;
      }
    }
    context.output.flush();
  }
  const int input_error = errno;
  if (failed == ExitCode::unreachable || input.bad() || lines.has_stopped()) {
    for (const std::string& line : account(0, 0)) {
      context.output.alert(line);
    }
  }
  if (input.bad()) {
    return Problem{
        ExitCode::input_file, "cannot read line " + std::to_string(lines.lines_read() + 1),
        std::strerror(input_error), "give a file or a pipe with one JSON object on each line"};
  }
  if (lines.is_empty()) {
    context.output.alert("warning: the input is empty, so nothing was sent");
  }
  if (failed != ExitCode::done && delivered > 0) {
    return ExitCode::partly_done;
  }
  return is_in_doubt ? ExitCode::in_doubt : failed;
}

}  // namespace

Done run_command(const MessageCommand& command, Context& context) {
  if (const auto checked = check_input_options(command.input); !checked.ok()) {
    return checked.error();
  }
  const std::string source = command.payload.value_or("-");
  std::ifstream file;
  if (command.each_line && source.starts_with('@')) {
    file.open(source.substr(1), std::ios::binary);
  }
  const bool streams = command.each_line && (source == "-" || file.is_open());
  auto text =
      streams ? Checked<std::string>{std::string{}} : read_payload(command.payload, context.input);
  if (!text.ok()) {
    return text.error();
  }
  LetterWriter writer{command, context};
  if (command.name_from.empty()) {
    if (const auto receiver = writer.receiver_of(command.actor); !receiver.ok()) {
      return receiver.error();
    }
  }
  if (command.each_line) {
    std::istringstream given{*text};
    return deliver_lines(command, writer, file.is_open() ? file : streams ? context.input : given,
                         context);
  }
  if (!command.payload && needs_payload(writer.known_receiver().structs, command.message, context)) {
    return problem_of_missing_payload(command.message);
  }
  auto letter = writer.write(parse_payload(*text, "the payload", writer.known_receiver().fits));
  if (!letter.ok()) {
    return letter.error();
  }
  base::TraceContext& trace = letter->posting.request.trace;
  trace = command.is_traced ? new_trace(context.clock) : trace;
  OrderedSender{context, OrderedSender::WhenFull::fail}.send({&letter->posting});
  Done done = finish_letter(letter, context);
  // The exit code stays that of the ask, which must not be repeated for its trace.
  if (command.is_traced) {
    print_trace(trace.trace_id(), context);
  }
  return done;
}

}  // namespace troupe::cli
