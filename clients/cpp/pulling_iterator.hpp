#pragma once

#include <cstddef>
#include <iterator>
#include <optional>
#include <stdexcept>

namespace troupe::clients {

/// An input iterator that takes its values from `source.pull()`, until that is empty.
template <class Source, class Value>
class PullingIterator {
 public:
  using value_type = Value;
  using difference_type = std::ptrdiff_t;

  explicit PullingIterator(Source& source) : source_(&source), value_(source.pull()) {}

  /// The value may be moved from.
  Value& operator*() const {
    if (!value_) {
      throw std::out_of_range{"the range has no further element"};
    }
    return *value_;
  }
  Value* operator->() const { return &**this; }
  PullingIterator& operator++() {
    value_.reset();  // so that two large values are not held together
    value_ = source_->pull();
    return *this;
  }
  void operator++(int) { ++*this; }
  bool operator==(std::default_sentinel_t /*end*/) const { return !value_; }

 private:
  Source* source_;
  mutable std::optional<Value> value_;
};

}  // namespace troupe::clients
