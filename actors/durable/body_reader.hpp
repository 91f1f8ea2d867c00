#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <string>

#include "actors/durable/entry_reader.hpp"

namespace troupe::actors {

/// Reads the large bodies of an outbox from the store, one at a time, and only while few of them
/// are on their way. So a sender needs little memory, however many wait.
///
/// Belongs to the actor's turn.
class BodyReader {
 public:
  static constexpr std::size_t travelling_bytes_max = std::size_t{32} << 20U;

  struct Read {
    std::uint64_t place = 0;  ///< of a stored entry
    /// Asked before the read, and after it. If it says no, `take` is not called.
    std::function<bool()> is_wanted;
    /// Runs like a handler. The body is empty if the store lacks it.
    std::function<void(base::Bytes)> take;
  };

  explicit BodyReader(const WorkContext& context) : context_(context), reader_(context) {}

  /// The key of the body among the DeferredValues.
  [[nodiscard]] static std::string key_of(std::uint64_t place) {
    return "to/" + std::to_string(place);
  }

  void read(Read read);
  /// Counts a body as on its way, until any thread calls the result.
  [[nodiscard]] std::function<void()> note_travelling(std::size_t bytes);

 private:
  void read_next();

  const WorkContext& context_;
  EntryReader reader_;
  std::list<Read> waiting_;
  std::size_t travelling_bytes_ = 0;
  bool is_reading_ = false;
};

}  // namespace troupe::actors
