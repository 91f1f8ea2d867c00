#pragma once

#include <cstddef>
#include <initializer_list>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "actors/state/stored_value.hpp"

namespace troupe::actors {

/// A StoredMap as the runtime sees it. Keys are encoded.
class AnyStoredMap {
 public:
  static constexpr std::size_t items_max = 1'000'000;
  static constexpr std::size_t key_bytes_max = 1'024;

  virtual ~AnyStoredMap() = default;

 protected:
  void touch_encoded(const base::Bytes& key) { touched_.emplace(base::as_text(key)); }
  void note_replaced() { is_replaced_ = true; }
  static constexpr std::size_t text_header_bytes = 3;
  static void check_key(std::size_t encoded_bytes);
  /// Throws unless the count of a time has come back from its bytes as `read`.
  static void check_time_key(long double count, long double read);

 private:
  friend class MapEntries;

  [[nodiscard]] virtual std::size_t item_count() const = 0;
  virtual void touch_all() = 0;
  virtual void erase_all() = 0;
  /// Whether another build may write a key with other bytes.
  [[nodiscard]] virtual bool has_forms_of_keys() const = 0;
  /// Reads a key, and returns the bytes that this build gives it. Empty if it does not fit.
  [[nodiscard]] virtual base::Bytes own_form_of_key(base::WireReader& key) const = 0;
  /// Empty if the map lacks the key.
  [[nodiscard]] virtual base::Bytes encode_item(std::string_view key) const = 0;
  /// Whether it has the item that reading `value` would give. The bytes may differ even so.
  [[nodiscard]] virtual bool has_item(std::string_view key, base::WireReader& value) const = 0;
  /// An empty value erases the item.
  [[nodiscard]] virtual bool decode_item(std::string_view key, base::WireReader& value) = 0;
  /// Reads what a std::map has stored.
  [[nodiscard]] virtual bool decode_whole(base::WireReader& in) = 0;
  [[nodiscard]] virtual bool read_on_trial(base::WireReader& value) const = 0;

  std::set<std::string> touched_;  ///< the keys whose values may have changed
  bool is_replaced_ = false;       ///< all may have
};

/// An ordered map for TROUPE_STATE that saves only the items that a handler has changed:
///
///   troupe::StoredMap<std::string, std::int64_t> stock_;
///   TROUPE_STATE(stock_)
///
/// It has the interface of std::map, but its iterators only read. Change a value through
/// operator[], at() or insert_or_assign(). Do not keep the reference beyond the handler or a
/// co_await.
///
/// - Keys are texts of up to 1,024 bytes, integers, enums, durations or times. A time that is NaN,
///   or that a double cannot hold, fails the handler.
/// - It holds up to 1,000,000 items, each value of up to 1 MiB. Beyond a limit the handler fails.
/// - All items are in memory while the actor is awake.
/// - It must be named in TROUPE_STATE itself. It cannot be part of a struct or a message.
/// - A field that was a std::map is read into it.
template <class K, class V>
class StoredMap final : public AnyStoredMap {
  static_assert(base::detail::MapKey<K> || detail::IsTime<K>::value,
                "the key of a StoredMap is a std::string, an integer, an enum or a time");
  using Items = std::map<K, V>;

 public:
  // NOLINTBEGIN(readability-identifier-naming): the names of the standard library
  using key_type = K;
  using mapped_type = V;
  using value_type = typename Items::value_type;
  using size_type = std::size_t;
  using const_iterator = typename Items::const_iterator;
  using iterator = const_iterator;
  // NOLINTEND(readability-identifier-naming)

  StoredMap() = default;
  StoredMap(std::initializer_list<value_type> items) : items_(items) {}
  StoredMap(Items items) : items_(std::move(items)) {}  // NOLINT(google-explicit-constructor)
  StoredMap(const StoredMap& other) : StoredMap(other.items_) {}
  StoredMap(StoredMap&& other) noexcept { swap(other); }
  ~StoredMap() override = default;
  StoredMap& operator=(StoredMap other) noexcept {
    swap(other);
    return *this;
  }

  [[nodiscard]] bool empty() const { return items_.empty(); }
  [[nodiscard]] size_type size() const { return items_.size(); }
  [[nodiscard]] static size_type max_size() { return items_max; }
  [[nodiscard]] iterator begin() const { return items_.begin(); }
  [[nodiscard]] iterator end() const { return items_.end(); }
  [[nodiscard]] iterator cbegin() const { return items_.begin(); }
  [[nodiscard]] iterator cend() const { return items_.end(); }
  [[nodiscard]] auto rbegin() const { return items_.rbegin(); }
  [[nodiscard]] auto rend() const { return items_.rend(); }
  [[nodiscard]] iterator find(const K& key) const { return items_.find(key); }
  [[nodiscard]] bool contains(const K& key) const { return items_.contains(key); }
  [[nodiscard]] size_type count(const K& key) const { return items_.count(key); }
  [[nodiscard]] iterator lower_bound(const K& key) const { return items_.lower_bound(key); }
  [[nodiscard]] iterator upper_bound(const K& key) const { return items_.upper_bound(key); }
  [[nodiscard]] auto equal_range(const K& key) const { return items_.equal_range(key); }
  [[nodiscard]] const V& at(const K& key) const { return items_.at(key); }
  bool operator==(const StoredMap& other) const { return items_ == other.items_; }
  /// For a reply or a function that takes a std::map.
  operator const Items&() const { return items_; }  // NOLINT(google-explicit-constructor)

  V& at(const K& key) {
    V& value = items_.at(key);
    touch(key);
    return value;
  }
  V& operator[](const K& key) {
    admit(key);
    return items_[key];
  }
  template <class... Args>
  std::pair<iterator, bool> try_emplace(const K& key, Args&&... args) {
    admit(key);
    return items_.try_emplace(key, std::forward<Args>(args)...);
  }
  template <class... Args>
  std::pair<iterator, bool> emplace(Args&&... args) {
    return insert(value_type(std::forward<Args>(args)...));
  }
  std::pair<iterator, bool> insert(const value_type& item) {
    return try_emplace(item.first, item.second);
  }
  std::pair<iterator, bool> insert(value_type&& item) {
    return try_emplace(item.first, std::move(item.second));
  }
  template <std::input_iterator Iterator>
  void insert(Iterator first, Iterator last) {
    for (; first != last; ++first) {
      insert(*first);
    }
  }
  std::pair<iterator, bool> insert_or_assign(const K& key, V value) {
    admit(key);
    return items_.insert_or_assign(key, std::move(value));
  }
  size_type erase(const K& key) {
    touch(key);
    return items_.erase(key);
  }
  iterator erase(iterator item) {
    touch(item->first);
    return items_.erase(item);
  }
  iterator erase(iterator first, iterator last) {
    while (first != last) {
      first = erase(first);
    }
    return last;
  }
  template <class Predicate>
  friend size_type erase_if(StoredMap& map, Predicate fits) {
    const size_type before = map.size();
    for (auto at = map.begin(); at != map.end();) {
      at = fits(*at) ? map.erase(at) : std::next(at);
    }
    return before - map.size();
  }
  void clear() {
    items_.clear();
    note_replaced();
  }
  void swap(StoredMap& other) noexcept {
    items_.swap(other.items_);
    note_replaced();
    other.note_replaced();
  }

 private:
  template <class T>
  static base::Bytes encoded(const T& value) {
    return detail::stored_bytes([&](base::WireWriter& out) {
      out.limit = &detail::written_limit;
      base::wire_encode(out, value);
    });
  }
  static constexpr bool has_float_keys =
      requires { requires std::is_floating_point_v<typename K::rep>; };
  static base::Bytes encoded_key(const K& key) {
    if constexpr (has_float_keys) {
      if (key == K{}) {
        return encoded(K{});  // -0.0 is the same item
      }
    }
    return encoded(key);
  }
  void touch(const K& key) {
    const base::Bytes bytes = encoded_key(key);
    if constexpr (has_float_keys) {
      // encode_item() would not find such an item, and the save would take it for erased.
      check_time_key((key - K{}).count(), (base::from_wire<K>(bytes).value_or(K{}) - K{}).count());
    }
    touch_encoded(bytes);
  }
  void admit(const K& key) {
    if constexpr (requires { key.size(); }) {
      check_key(key.size() + text_header_bytes);  // at the save it is too late for a refusal
    }
    if (size() >= items_max && !contains(key)) {
      throw base::LimitExceeded{"a StoredMap holds at most " + std::to_string(items_max) +
                                " items: erase some, or spread them over several actors"};
    }
    touch(key);
  }

  [[nodiscard]] std::size_t item_count() const override { return size(); }
  void touch_all() override {
    for (const value_type& item : items_) {
      touch(item.first);
    }
  }
  void erase_all() override { items_.clear(); }
  [[nodiscard]] bool has_forms_of_keys() const override {
    return has_float_keys || base::detail::EitherSign<base::detail::NumberOf<K>>;
  }
  [[nodiscard]] base::Bytes own_form_of_key(base::WireReader& key) const override {
    K read{};
    return base::wire_decode(key, read) && key.at_end() ? encoded_key(read) : base::Bytes{};
  }
  [[nodiscard]] base::Bytes encode_item(std::string_view key) const override {
    static_assert(!detail::holds_mutable<false>(base::detail::TypeList<V>{}),
                  "a StoredMap would not save a `mutable` field: remove that word, and use at()");
    const auto read = base::from_wire<K>(base::as_bytes(key));
    const auto item = read.ok() ? find(read.value()) : end();
    const bool is_there = item != end() && base::as_text(encoded_key(item->first)) == key;
    return is_there ? encoded(item->second) : base::Bytes{};
  }
  [[nodiscard]] bool has_item(std::string_view key, base::WireReader& value) const override {
    const auto canonical = [](const V& one) {
      return detail::stored_bytes([&](base::WireWriter& out) {
        out.is_canonical = true;
        base::wire_encode(out, one);
      });
    };
    const auto read = base::from_wire<K>(base::as_bytes(key));
    const auto item = read.ok() ? find(read.value()) : end();
    V other{};
    return item != end() && base::wire_decode(value, other) &&
           canonical(other) == canonical(item->second);
  }
  bool decode_item(std::string_view key, base::WireReader& value) override {
    const auto read = base::from_wire<K>(base::as_bytes(key));
    if (!read.ok() || base::as_text(encoded_key(read.value())) != key) {
      return value.fail("keys of another type");
    }
    // Stored items mostly come in the order of their keys, and then need no search.
    if (!value.at_end() && (empty() || rbegin()->first < read.value())) {
      return base::wire_decode(value, items_.try_emplace(items_.end(), read.value())->second);
    }
    items_.erase(read.value());
    return value.at_end() || base::wire_decode(value, items_[read.value()]);
  }
  bool decode_whole(base::WireReader& in) override {
    if constexpr (base::detail::MapKey<K>) {
      return base::wire_decode(in, items_);
    } else {
      std::map<std::string, V> by_text;
      items_.clear();
      const bool ok = base::wire_decode(in, by_text);
      for (auto& [text, value] : by_text) {
        const auto key = base::from_wire<K>(base::to_wire(text));
        if (!key.ok()) {
          return in.fail("a time as key");
        }
        items_.emplace(key.value(), std::move(value));
      }
      return ok;
    }
  }
  bool read_on_trial(base::WireReader& value) const override {
    return detail::is_always_readable<V>() || detail::read_on_trial<V>(value);
  }

  Items items_;
};

}  // namespace troupe::actors

/// Inside of a struct or a message, nobody would save its changes.
template <class K, class V>
struct troupe::base::IsSerialisable<troupe::actors::StoredMap<K, V>> : std::false_type {};
