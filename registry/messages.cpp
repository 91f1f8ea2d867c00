#include "registry/messages.hpp"

#include <algorithm>

namespace troupe::registry {

namespace {

constexpr std::size_t node_name_bytes_max = 64;
constexpr std::size_t address_bytes_max = 1024;
constexpr std::size_t text_bytes_max = 64 * 1024;

bool valid_name(const std::string& name) {
  return !name.empty() && name.size() <= name_bytes_max;
}

template <class T>
bool are_valid(const std::vector<T>& all) {
  return std::ranges::all_of(all, [](const T& each) { return registry::is_valid(each); });
}

}  // namespace

bool is_valid(const base::NodeId& id) {
  return !id.name.empty() && id.name.size() <= node_name_bytes_max && id.incarnation <= epoch_max;
}

bool is_valid(const Member& member) {
  return is_valid(member.id) && member.address.size() <= address_bytes_max &&
         static_cast<std::uint8_t>(member.state) < member_state_count &&
         member.refutation <= epoch_max &&
         std::all_of(member.hosts.begin(), member.hosts.end(), valid_name);
}

bool is_valid(const std::vector<Member>& members) {
  return are_valid(members);
}

bool is_valid(const Record& record) {
  // Nobody claims a tree, and its record has "/**" behind the name of its root.
  const bool is_of_tree = record.state == NameState::noted && record.name.ends_with("/**");
  return valid_name(record.name.substr(0, record.name.size() - (is_of_tree ? 3 : 0))) &&
         record.epoch <= epoch_max &&
         static_cast<std::uint8_t>(record.state) < name_state_count &&
         (!is_held(record.state) || is_valid(record.holder)) &&
         (is_of_tree || is_valid(record.claim.requester)) &&
         record.claim.number <= epoch_max && record.kind.size() <= name_bytes_max &&
         record.placement.size() <= address_bytes_max && record.text.size() <= text_bytes_max;
}

bool is_valid(const State& m) {
  return is_valid(m.sender) && is_valid(m.members);
}
bool is_valid(const PingRequest& m) {
  return is_valid(m.target) && is_valid(m.news);
}
bool is_valid(const Unseen&) {
  return true;
}
bool is_valid(const Nudge& m) {
  return m.revision <= epoch_max;
}

bool is_valid(const StoreRequest& m) {
  return m.number > 0 && m.number <= epoch_max && m.epoch_min <= epoch_max / 2 &&
         m.presence.address.size() <= address_bytes_max && m.presence.callbacks.empty() &&
         (!m.presence.unreached || are_valid(*m.presence.unreached)) && are_valid(m.silent) &&
         std::ranges::all_of(m.puts, [](const Put& put) { return is_valid(put.record); }) &&
         std::ranges::all_of(m.endings, [](const Ending& ending) {
           return is_valid(ending.life) && ending.how <= Ending::How::if_unrenewed;
         });
}

}  // namespace troupe::registry
