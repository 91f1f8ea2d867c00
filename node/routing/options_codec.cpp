#include "node/routing/options_codec.hpp"

#include <cstdint>
#include <type_traits>
#include <utility>

#include "base/wire/message.hpp"

namespace troupe::node {

namespace {

/// Calls `visit` with every option that travels, in the order of the wire. The policy has
/// all its values.
template <class Options, class Visit>
void visit_options(Options& options, Visit visit) {
  visit(options.mailbox_messages_max);
  visit(options.mailbox_bytes_max);
  visit(options.overflow);
  visit(options.mailbox_by_priority);
  visit(options.restart.restart);
  visit(*options.restart.restarts_max);
  visit(options.restart.window);
  visit(*options.restart.backoff_min);
  visit(*options.restart.backoff_max);
  visit(options.restart.jitter);
  visit(options.restart.stable_after);
  visit(options.keep_mailbox);
  visit(options.tasks_max);
  visit(options.stop_timeout);
  visit(options.own_thread);
}

base::Bytes encode_all(actors::SpawnOptions options) {
  options.restart = actors::with_defaults(options.restart);
  base::WireWriter writer;
  visit_options(std::as_const(options), [&](const auto& option) {
    if constexpr (std::is_same_v<decltype(option), const base::Duration&>) {
      base::wire_encode(writer, std::int64_t{option.count()});
    } else {
      base::wire_encode(writer, option);
    }
  });
  return writer.take();
}

}  // namespace

base::Bytes encode_options(const actors::SpawnOptions& options) {
  base::Bytes bytes = encode_all(options);
  return bytes == encode_all({}) ? base::Bytes{} : bytes;
}

base::Result<actors::SpawnOptions> decode_options(base::ByteView bytes) {
  actors::SpawnOptions options;
  if (bytes.empty()) {
    return options;
  }
  options.restart = actors::with_defaults({});
  base::WireReader reader{bytes};
  visit_options(options, [&](auto& option) {
    if constexpr (std::is_same_v<decltype(option), base::Duration&>) {
      std::int64_t count = 0;
      (void)base::wire_decode(reader, count);  // a reader keeps its first failure
      option = base::Duration{count};
    } else {
      (void)base::wire_decode(reader, option);
    }
  });
  if (reader.failed() || !reader.at_end()) {
    return base::Error{base::Errc::malformed, "the options of an actor"};
  }
  return options;
}

}  // namespace troupe::node
