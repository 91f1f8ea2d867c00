#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <unordered_map>
#include <utility>
#include <vector>

#include "actors/actor_ref.hpp"

namespace troupe::actors::detail {

/// A map from activations to values that keeps the order of insertion. It searches a few actors one by
/// one, and builds an index for many: an actor may watch a hundred thousand.
///
/// Not thread-safe. A result of find() is valid until the next add() or erase().
template <class Value>
class ByActor {
 public:
  static constexpr std::size_t few_max = 32;

  [[nodiscard]] Value* find(const AnyRef& actor) {
    const std::size_t place = place_of(actor);
    return place == entries_.size() ? nullptr : &entries_[place].value;
  }
  void add(const AnyRef& actor, Value value = {}) {
    if (find(actor) != nullptr) {
      return;
    }
    entries_.push_back({actor, std::move(value)});
    if (places_) {
      places_->emplace(actor, entries_.size() - 1);
    } else if (entries_.size() > few_max) {
      index();
    }
  }
  void erase(const AnyRef& actor) {
    const std::size_t place = place_of(actor);
    if (place == entries_.size()) {
      return;
    }
    entries_[place].is_erased = true;
    if (places_) {
      places_->erase(actor);
    }
    if (!places_ || 2 * places_->size() < entries_.size()) {
      std::erase_if(entries_, [](const Entry& entry) { return entry.is_erased; });
      places_.reset();
      if (entries_.size() > few_max) {
        index();
      }
    }
  }
  [[nodiscard]] bool is_empty() const { return entries_.empty(); }
  /// Calls `function(actor, value)`, which must not change the map.
  template <class Function>
  void for_each(Function&& function) const {
    for (const Entry& entry : entries_) {
      if (!entry.is_erased) {
        function(entry.actor, entry.value);
      }
    }
  }

 private:
  struct Entry {
    AnyRef actor;
    Value value;
    bool is_erased = false;
  };
  struct Hash {
    std::size_t operator()(const AnyRef& actor) const {
      return std::hash<std::uint64_t>{}(actor.id().value) ^ std::hash<void*>{}(actor.sink());
    }
  };
  struct Same {
    bool operator()(const AnyRef& one, const AnyRef& other) const { return same_activation(one, other); }
  };
  using Places = std::unordered_map<AnyRef, std::size_t, Hash, Same>;

  [[nodiscard]] std::size_t place_of(const AnyRef& actor) const {
    if (places_) {
      const auto found = places_->find(actor);
      return found == places_->end() ? entries_.size() : found->second;
    }
    const auto is_it = [&](const Entry& entry) { return same_activation(entry.actor, actor); };
    return static_cast<std::size_t>(std::ranges::find_if(entries_, is_it) - entries_.begin());
  }
  void index() {
    places_ = std::make_unique<Places>();
    for (std::size_t place = 0; place < entries_.size(); ++place) {
      places_->emplace(entries_[place].actor, place);
    }
  }

  std::vector<Entry> entries_;
  /// Only with many actors.
  std::unique_ptr<Places> places_;
};

}  // namespace troupe::actors::detail
