#include "registry/record.hpp"

#include <ranges>

namespace troupe::registry {

namespace {

/// Reads encoded Settings in the order of their keys, and copies nothing. There may be thousands,
/// and a reader wants one or two of them.
class SettingsReader {
 public:
  explicit SettingsReader(base::ByteView bytes) : in_(bytes) {
    if (!in_.enter_map(count_)) {
      count_ = 0;
    }
    next();
  }

  [[nodiscard]] bool at_end() const { return at_end_; }
  [[nodiscard]] std::uint32_t count() const { return count_; }
  [[nodiscard]] std::string_view key() const { return key_; }
  [[nodiscard]] base::ByteView value() const { return value_; }
  /// The bytes of this setting, and of all after it.
  [[nodiscard]] base::ByteView rest() const { return rest_; }

  void next() {
    rest_ = in_.remaining();
    at_end_ = in_.at_end() || !in_.text(key_) || !in_.binary(value_);
  }
  void seek(std::string_view key) {
    while (!at_end_ && key_ < key) {
      next();
    }
  }

 private:
  base::WireReader in_;
  std::uint32_t count_ = 0;
  bool at_end_ = false;
  std::string_view key_;
  base::ByteView value_;
  base::ByteView rest_;
};

}  // namespace

Settings settings_in(const Record* record, std::string_view prefix) {
  Settings settings;
  SettingsReader in{record != nullptr ? record->args : base::ByteView{}};
  for (in.seek(prefix); !in.at_end() && in.key().starts_with(prefix); in.next()) {
    settings.emplace(in.key(), std::ranges::to<base::Bytes>(in.value()));
  }
  return settings;
}

std::size_t count_settings(const Record* record) {
  return record != nullptr ? SettingsReader{record->args}.count() : 0;
}

Settings settings_change(base::ByteView before, base::ByteView after) {
  Settings change;
  SettingsReader old{before};
  SettingsReader now{after};
  while (!old.at_end() || !now.at_end()) {
    if (now.at_end() || (!old.at_end() && old.key() < now.key())) {
      change.emplace(old.key(), base::Bytes{});
      old.next();
      continue;
    }
    const bool is_known = !old.at_end() && old.key() == now.key();
    if (!is_known || base::as_text(old.value()) != base::as_text(now.value())) {
      change.emplace(now.key(), std::ranges::to<base::Bytes>(now.value()));
    }
    if (is_known) {
      old.next();
    }
    now.next();
  }
  return change;
}

base::Bytes changed_settings(base::ByteView before, const Settings& change) {
  SettingsReader old{before};
  std::size_t count = old.count();
  base::WireWriter settings;
  for (const auto& [key, value] : change) {
    const base::ByteView passed = old.rest();
    old.seek(key);
    settings.raw(passed.first(passed.size() - old.rest().size()));
    if (!old.at_end() && old.key() == key) {
      old.next();
      --count;
    }
    if (!value.empty()) {
      settings.text(key);
      settings.binary(value);
      ++count;
    }
  }
  base::WireWriter all;
  all.map(count);
  all.raw(settings.written());
  all.raw(old.rest());
  return all.take();
}

}  // namespace troupe::registry
