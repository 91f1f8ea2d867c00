#include "transport/keys/keys.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "base/text/characters.hpp"
#include "transport/address.hpp"

namespace troupe::transport {

namespace {

using base::Errc;
using base::Error;

constexpr std::array<std::string_view, 5> role_names{"work", "observe", "operate", "admin",
                                                     "member"};
constexpr std::size_t key_letters = 40;

/// Takes the next word of a line.
std::string_view next_word(std::string_view& line) {
  constexpr std::string_view blanks = " \t\r";
  line.remove_prefix(std::min(line.find_first_not_of(blanks), line.size()));
  const std::string_view word = line.substr(0, line.find_first_of(blanks));
  line.remove_prefix(word.size());
  return word;
}

/// What is wrong with a line, or nothing.
std::string_view fault_of(std::string_view key, std::optional<Role> role, std::string_view name,
                          const std::vector<std::string>& patterns) {
  if (key.size() != key_letters) {
    return "a public key has 40 letters";
  }
  if (!role) {
    return "the role must be observe, operate, admin or member, or work";
  }
  if (name != any_name && !is_valid_name(name)) {
    return "a name has 1 to 64 letters, digits, '.', '_' or '-'; '*' stands for any";
  }
  if (role == Role::work) {
    return !patterns.empty() && std::all_of(patterns.begin(), patterns.end(), is_work_pattern)
               ? ""
               : "the role work needs the names to work for, such as renderers or resize/*";
  }
  if (!std::all_of(patterns.begin(), patterns.end(), is_key_pattern)) {
    return "nothing may follow the name but patterns such as account/*:Transfer";
  }
  const bool may_send = role == Role::operate || role == Role::admin;
  return patterns.empty() || may_send ? "" : "patterns need the role operate or admin";
}

std::string_view next_line(std::string_view& text) {
  const std::string_view line = text.substr(0, text.find_first_of("\r\n"));
  text.remove_prefix(line.size());
  text.remove_prefix(text.starts_with("\r\n") ? 2 : text.empty() ? 0 : 1);
  std::string_view rest = base::without_bom(line);
  // Only before the role work, so that no older comment turns into a key.
  const bool is_marked = next_word(rest) == work_line_mark;
  std::string_view words = rest;
  (void)next_word(words);
  return is_marked && parse_role(next_word(words)) == Role::work ? rest : base::without_bom(line);
}

/// The rights that both lines of a key give. Empty if there are none.
std::optional<AllowedKey> common_rights(AllowedKey old, const AllowedKey& edited) {
  if ((old.role == Role::work) != (edited.role == Role::work)) {
    return std::nullopt;
  }
  old.role = std::min(old.role, edited.role);
  if (old.patterns.empty()) {
    old.patterns = edited.patterns;
  } else if (!edited.patterns.empty()) {
    std::erase_if(old.patterns, [&](const std::string& pattern) {
      return std::ranges::count(edited.patterns, pattern) == 0;
    });
    // Without patterns, the key would have all rights of its role.
    if (old.patterns.empty()) {
      if (old.role == Role::work) {
        return std::nullopt;
      }
      old.role = Role::observe;
    }
  }
  if (old.role == Role::observe) {
    old.patterns.clear();
  }
  return old;
}

}  // namespace

std::string_view to_string(Role role) {
  return role_names[static_cast<std::size_t>(role)];
}

std::optional<Role> parse_role(std::string_view text) {
  const auto* const found = std::find(role_names.begin(), role_names.end(), text);
  return found == role_names.end() ? std::nullopt
                                   : std::optional{static_cast<Role>(found - role_names.begin())};
}

bool is_key_pattern(std::string_view text) {
  const std::size_t colon = text.rfind(':');
  if (colon == std::string_view::npos || colon == 0 ||
      text.find_first_of(" \t\r\n") != std::string_view::npos) {
    return false;
  }
  const std::string_view message = text.substr(colon + 1);
  return text.find('*') >= colon - 1 && (message == "*" || is_valid_name(message));
}

bool is_work_pattern(std::string_view text) {
  return !text.empty() && !text.starts_with('#') &&
         text.find_first_of(" \t\r\n") == std::string_view::npos &&
         text.find('*') >= text.size() - 1;
}

AllowList::AllowList(std::vector<AllowedKey> keys) : keys_(std::move(keys)) {
  std::ranges::stable_sort(keys_, {}, &AllowedKey::key);
}

base::Result<AllowList> AllowList::parse(std::string_view text) {
  std::vector<AllowedKey> keys;
  for (std::size_t number = 1; !text.empty(); ++number) {
    std::string_view line = next_line(text);
    const std::string_view key = next_word(line);
    const auto role = parse_role(next_word(line));
    // A key may begin with '#', too.
    if (key.empty() || (key.starts_with('#') && (key.size() != key_letters || !role))) {
      continue;
    }
    const std::string_view name = next_word(line);
    std::vector<std::string> patterns;
    for (auto word = next_word(line); !word.empty() && !word.starts_with('#');
         word = next_word(line)) {
      patterns.emplace_back(word);
    }
    const std::string_view fault = fault_of(key, role, name, patterns);
    if (!fault.empty()) {
      return Error{Errc::malformed, "line " + std::to_string(number) + ": " + std::string{fault}};
    }
    const bool has_lost_patterns =
        role != Role::work && std::erase(patterns, patterns_mark) > 0 && patterns.empty();
    keys.push_back({std::string{key}, has_lost_patterns ? Role::observe : *role, std::string{name},
                    std::move(patterns)});
  }
  return AllowList{std::move(keys)};
}

AllowList AllowList::confirmed_by(std::string_view text) const {
  std::set<std::string_view> standing;
  std::vector<AllowedKey> readable;
  bool has_mistake = false;
  for (std::string_view rest = text; !rest.empty();) {
    std::string_view line = next_line(rest);
    const auto parsed = parse(line);
    has_mistake = has_mistake || !parsed.ok();
    if (parsed.ok() && !parsed->keys().empty()) {
      readable.push_back(parsed->keys().front());
    }
    standing.insert(next_word(line));
  }
  const bool may_be_half_written = has_mistake || readable.empty();
  const AllowList edited{std::move(readable)};
  std::vector<AllowedKey> keys;
  for (const AllowedKey& one : keys_) {
    if (const AllowedKey* const line = edited.find(one.key)) {
      if (auto common = common_rights(one, *line)) {
        keys.push_back(*std::move(common));
      }
    } else if (standing.contains(one.key) || (one.role == Role::member && may_be_half_written &&
                                              text.find(one.key) == std::string_view::npos)) {
      keys.push_back(one);
    }
  }
  return AllowList{std::move(keys)};
}

const AllowedKey* AllowList::find(std::string_view key) const {
  const auto found = std::ranges::lower_bound(keys_, key, {}, &AllowedKey::key);
  return found == keys_.end() || found->key != key ? nullptr : &*found;
}

std::optional<Error> AllowList::check_node(std::string_view key, std::string_view name) const {
  const AllowedKey* allowed = find(key);
  if (allowed == nullptr) {
    return Error{Errc::refused, "the key of '" + std::string{name} + "' is not allowed here"};
  }
  if (allowed->role != Role::member) {
    return Error{Errc::refused, "a node needs a key with the role member; the key of '" +
                                    std::string{name} + "' has the role " +
                                    std::string{to_string(allowed->role)}};
  }
  if (allowed->name == any_name ? binds(name) : allowed->name != name) {
    return Error{Errc::refused, "the name '" + std::string{name} + "' belongs to another key"};
  }
  return std::nullopt;
}

bool AllowList::binds(std::string_view name) const {
  return std::any_of(keys_.begin(), keys_.end(), [&](const AllowedKey& allowed) {
    return allowed.role == Role::member && allowed.name == name;
  });
}

}  // namespace troupe::transport
