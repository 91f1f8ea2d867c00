// A plugin for the tests: numbered messages from an actor of kind `writer` to one of kind `reader`.

#include <chrono>
#include <cstdint>
#include <string>
#include <troupe/troupe.hpp>

struct Numbered {
  std::uint64_t number = 0;
  std::string text;
  TROUPE_MESSAGE(Numbered, number, text)
};
struct Read {
  std::uint64_t received = 0;
  std::uint64_t wrong = 0;  ///< doubled, late, or behind a missing one
  TROUPE_MESSAGE(Read, received, wrong)
};
struct Look {
  using Reply = Read;
  TROUPE_MESSAGE(Look)
};
struct ReaderArgs {
  std::uint64_t pause_after = 0;  ///< so many messages; 0: never
  std::int64_t pause_ms = 1;
  TROUPE_MESSAGE(ReaderArgs, pause_after, pause_ms)
};

class Reader : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Numbered, Look>;
  explicit Reader(const ReaderArgs& args) : args_(args) {}

  troupe::Task<> on(Numbered m) {
    read_.wrong += m.number == next_ ? 0 : 1;
    next_ = m.number + 1;
    ++read_.received;
    if (args_.pause_after != 0 && read_.received % args_.pause_after == 0) {
      co_await delay(std::chrono::milliseconds{args_.pause_ms});
    }
  }
  Read on(const Look&) { return read_; }

 private:
  const ReaderArgs args_;
  std::uint64_t next_ = 0;
  Read read_;
};

struct Written {
  std::uint64_t accepted = 0;
  std::uint64_t received = 0;
  std::uint64_t wrong = 0;
  TROUPE_MESSAGE(Written, accepted, received, wrong)
};
struct Write {
  using Reply = Written;
  std::string to;
  std::uint64_t count = 0;
  std::uint64_t bytes = 0;
  std::uint64_t more_bytes = 0;  ///< each text has up to so many more
  TROUPE_MESSAGE(Write, to, count, bytes, more_bytes)
};

/// Tells while there is room, and waits for room otherwise.
class Writer : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Write>;

  troupe::Task<Written> on(Write m) {
    const auto reader = find<Reader>(m.to);
    Written written;
    for (std::uint64_t number = 0; number < m.count; ++number) {
      const std::string text(m.bytes + number * number / 7 % (m.more_bytes + 1), 'x');
      troupe::Outcome outcome = reader.tell(Numbered{number, text});
      if (outcome == troupe::Outcome::mailbox_full) {
        auto sending = reader.send(Numbered{number, text});
        outcome = co_await sending;
      }
      written.accepted += outcome == troupe::Outcome::accepted ? 1 : 0;
    }
    for (;;) {
      auto asking = reader.ask(Look{}, std::chrono::minutes{1});
      const auto read = co_await asking;
      if (read.ok()) {
        written.received = read->received;
        written.wrong = read->wrong;
      } else if (read.error().kind == troupe::AskError::Kind::not_run) {
        co_await delay(std::chrono::milliseconds{1});  // the mailbox of a slow reader is full
        continue;
      }
      co_return written;
    }
  }
};

TROUPE_PLUGIN(kinds) {
  kinds.add<Reader, ReaderArgs>("reader").value();
  kinds.add<Writer>("writer").value();
}
