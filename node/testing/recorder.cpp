#include "node/testing/recorder.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <typeinfo>
#include <utility>

#include "actors/activation.hpp"
#include "actors/actor.hpp"
#include "actors/message/kind_table.hpp"
#include "actors/observe/event_ring.hpp"
#include "actors/system/observer.hpp"
#include "actors/system/system_core.hpp"
#include "base/log.hpp"
#include "base/text/characters.hpp"

namespace troupe::harness {

namespace {

constexpr std::size_t recorded_bytes_max = 200;

/// Pools, topics and batches are actors too, of classes in Troupe's own namespaces.
bool is_users(actors::Activation actor) {
  if (actor.object() == nullptr) {
    return true;  // its constructor has thrown
  }
  const actors::Actor& object = *actor.object();
  const std::string_view mangled = typeid(object).name();
  constexpr std::array own{"N6troupe6actors", "N6troupe4node", "N6troupe4jobs"};
  return std::ranges::none_of(own, [&](const char* each) { return mangled.starts_with(each); });
}

HandlerRun run_of(actors::Activation actor, std::string_view message) {
  return {actor.system().node().name, actor.shown_name(), actors::kind_name(actor.identity().kind),
          std::string{message}};
}

/// One line, whatever a user's text contains.
std::string as_line(std::string_view text) {
  if (text.size() <= recorded_bytes_max) {
    return base::escaped(text);
  }
  return base::escaped(text.substr(0, recorded_bytes_max)) + "…";
}

}  // namespace

std::string HandlerRun::text() const {
  return fmt::format("{} on {}", actor, message.empty() ? "start" : message);
}

Recorder::Listening::Listening(Recorder& recorder)
    : handlers_before_(actors::HandlerScope::set_tap(&recorder)),
      log_before_(base::LogTap::set(&recorder)) {}

Recorder::Listening::~Listening() {
  (void)actors::HandlerScope::set_tap(handlers_before_);
  (void)base::LogTap::set(log_before_);
}

void Recorder::Section::add(base::TimePoint time, const std::string& node, std::string_view text,
                            std::string pattern) {
  ++count_;
  std::uint64_t times = 1;
  if (const auto same = std::ranges::find(lines_, pattern, &Line::pattern);
      !pattern.empty() && same != lines_.end()) {
    times += same->times;
    lines_.erase(same);
  }
  lines_.push_back({time, node, as_line(text), std::move(pattern), times});
  if (lines_.size() > lines_max_) {
    lines_.pop_front();
  }
}

std::string Recorder::Section::text() const {
  std::string all;
  std::uint64_t shown = 0;
  for (const Line& line : lines_) {
    shown += line.times;
    const std::chrono::duration<double> seconds = line.time.time_since_epoch();
    all += fmt::format("  {:9.4f} {:<4} {}{}\n", seconds.count(), line.node, line.text,
                       line.times > 1 ? fmt::format(" ({} times)", line.times) : "");
  }
  if (all.empty()) {
    return all;
  }
  return shown == count_ ? fmt::format("{}:\n{}", title_, all)
                         : fmt::format("{}, the last of {}:\n{}", title_, count_, all);
}

void Recorder::note_fault(const std::string& node, std::string_view text) {
  faults_.add(world_.now(), node, text);
  base::log(base::LogLevel::debug, "test", "{} {}", node, text);
}

void Recorder::note_jump() {
  ignores_nodes_until_ = world_.now() + std::chrono::seconds{1};
}

void Recorder::on_handled(actors::Activation actor, std::string_view message) {
  last_actor_ = actor;
  last_message_ = message;
  if (!is_users(actor)) {
    return;
  }
  const HandlerRun run = run_of(actor, message);
  const std::string text = run.text();
  handlers_.add(world_.now(), run.node, text);
  base::log(base::LogLevel::debug, "test", "{}", text);
  if (on_handler) {
    on_handler(run);
  }
}

std::optional<HandlerRun> Recorder::thrower(actors::Activation actor) const {
  if (!is_users(actor)) {
    return std::nullopt;
  }
  return run_of(actor, actor == last_actor_ ? last_message_ : "");
}

void Recorder::on_exception(actors::Activation actor, std::string_view text) {
  if (const std::optional<HandlerRun> run = thrower(actor)) {
    const std::string line = fmt::format("{} threw: {}", run->text(), text);
    exceptions_.add(world_.now(), run->node, line, actors::failure_pattern(line));
  }
}

void Recorder::on_log(base::LogLevel level, std::string_view part, std::string_view text) {
  if (part != "program" && (level < base::LogLevel::warn || part == "transport")) {
    return;
  }
  if (part == "program") {
    own_log_.add(world_.now(), world_.acting_node(), text);
  } else if (part != "node") {
    warnings_.add(world_.now(), world_.acting_node(), text, actors::failure_pattern(text));
  } else if (world_.now() >= ignores_nodes_until_) {
    // Apart, because each fault makes the nodes warn. That must not hide a warning about the
    // program.
    node_log_.add(world_.now(), world_.acting_node(), text, actors::failure_pattern(text));
  }
}

std::string Recorder::report() const {
  std::string all = fmt::format(
      "The cluster with the seed {}, in simulated seconds. TROUPE_LOG=1 prints all of this.\n",
      world_.seed());
  for (const Section* section :
       {&faults_, &handlers_, &exceptions_, &own_log_, &warnings_, &node_log_}) {
    all += section->text();
  }
  // After an abort, the handler has not ended.
  if (const auto actor = actors::Activation::current()) {
    const actors::MessageType* const message = actors::HandlerScope::current().type;
    const HandlerRun run = run_of(actor, message != nullptr ? message->name : "");
    all += fmt::format("running now, on {}: {}\n", run.node, as_line(run.text()));
  }
  return all;
}

}  // namespace troupe::harness
