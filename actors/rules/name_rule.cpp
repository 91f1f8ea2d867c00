#include "actors/rules/name_rule.hpp"

#include "base/wire/record.hpp"

namespace troupe::actors {

std::string broken_key_rule(std::string_view name) {
  if (name.size() > base::record_name_bytes_max) {
    return "a name with its key has at most " + std::to_string(base::record_name_bytes_max) +
           " bytes, not " + std::to_string(name.size()) + "; shorten or hash the key";
  }
  if (name.ends_with('/')) {
    return "the key of '" + std::string{name} + "' is empty; a key has at least one byte";
  }
  if (name.starts_with("system/batch/")) {
    return "no node keeps batches: start the nodes with --store";
  }
  return {};
}

std::string broken_topic_rule(std::string_view topic) {
  const std::size_t bytes_max = base::record_name_bytes_max - std::string_view{topic_prefix}.size();
  if (topic.empty() || topic.size() > bytes_max) {
    return "the name of a topic has 1 to " + std::to_string(bytes_max) + " bytes, not " +
           std::to_string(topic.size());
  }
  return {};
}

}  // namespace troupe::actors
