#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace troupe::actors {

/// The actor of a topic has the topic's name behind this.
inline constexpr const char* topic_prefix = "system/topic/";

/// For a name that nothing hosts: the rule that its key breaks, as a sentence, or empty. A key may
/// have any bytes.
[[nodiscard]] std::string broken_key_rule(std::string_view name);
/// Why no topic can have this name, as a sentence. Empty if one can.
[[nodiscard]] std::string broken_topic_rule(std::string_view topic);
/// The likely cause that no actor has a name, with its cure. `hosted` has all names and patterns.
[[nodiscard]] std::string explain_unknown_name(const std::string& name,
                                               const std::vector<std::string>& hosted);

}  // namespace troupe::actors
