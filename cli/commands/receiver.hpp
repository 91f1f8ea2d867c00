#pragma once

#include <string>

#include "cli/context.hpp"
#include "cli/payload/input_form.hpp"

namespace troupe::cli {

/// What the cluster tells about the receiver. It cannot describe hidden system actors, nor names
/// whose messages go to workers that are no actors. Nor can it describe a kind that only one node
/// knows if that node does not answer.
struct Receiver {
  bool is_described = false;
  Structs structs;
  control::MessageRow message{};
  bool is_pattern = false;  ///< names with another key have the same kind
  std::string fits = "write it as a JSON object";
  bool may_be_pool = true;
};

/// It has no messages if the cluster cannot describe it. Fails with unknown if nothing has the
/// name.
[[nodiscard]] Checked<control::KindRow> find_kind(const std::string& actor, const Context& context);
/// Fails with unknown if the kind does not take the message.
[[nodiscard]] Checked<Receiver> receiver_in(const control::KindRow& kind, const std::string& actor,
                                            const std::string& message);
/// Checks the payload if the receiver is described. `todo` is the advice for one that does not fit.
[[nodiscard]] Checked<base::CompactValue> encode_for(const Receiver& receiver, const Value& payload,
                                                     const char* todo);

/// Fails with usage if the options contradict each other.
[[nodiscard]] Checked<void> check_input_options(const InputOptions& options);
/// For reading the payloads of --each-line from `source`, which is JSON, @FILE or -.
[[nodiscard]] InputTerms input_terms(const Receiver& receiver, const std::string& source,
                                     Output& output);

/// Whether the message has fields. If those are unknown: whether an input waits that may be meant
/// for them.
[[nodiscard]] bool needs_payload(const Structs& structs, const std::string& message,
                                 const Context& context);

}  // namespace troupe::cli
