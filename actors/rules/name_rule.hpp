#pragma once

#include <string>
#include <string_view>

namespace troupe::actors {

/// The actor of a topic has the topic's name behind this.
inline constexpr const char* topic_prefix = "system/topic/";

/// For a name that nothing hosts: the rule that its key breaks, as a sentence, or empty. A key may
/// have any bytes.
[[nodiscard]] std::string broken_key_rule(std::string_view name);
/// Why no topic can have this name, as a sentence. Empty if one can.
[[nodiscard]] std::string broken_topic_rule(std::string_view topic);

}  // namespace troupe::actors
