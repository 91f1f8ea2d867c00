// A plugin for the tests.
//
// Kind `witness` counts in an actor without a name, one a process. So a later witness on the same
// node tells whether that actor has lived on.
//
// Kind `diligent` writes its epoch and the time into a file, again and again: see acts.hpp.
//
// Kind `tickets` remembers.

#include <chrono>
#include <fstream>
#include <optional>
#include <string>
#include <troupe/troupe.hpp>

struct Count {
  using Reply = std::int64_t;
  TROUPE_MESSAGE(Count)
};

class Unnamed : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Count>;
  std::int64_t on(const Count&) { return ++count_; }

 private:
  std::int64_t count_ = 0;
};

class Witness : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Count>;

  void on(const Count& message, troupe::ReplyTo<std::int64_t> reply) {
    // Never destroyed: the program's end is too late for a reference to an actor.
    static const auto* unnamed = new troupe::ActorRef<Unnamed>{system().spawn<Unnamed>({}).value()};
    (void)reply.forward(*unnamed, message);
  }
};

struct WriteLine {
  TROUPE_MESSAGE(WriteLine)
};
struct DiligentArgs {
  std::string file;
  TROUPE_MESSAGE(DiligentArgs, file)
};

class Diligent : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Count, WriteLine>;

  explicit Diligent(const DiligentArgs& args) : file_(args.file, std::ios::app) {}
  void on_start() override { every(std::chrono::milliseconds{1}, WriteLine{}); }
  void on(const WriteLine&) {
    const auto now = troupe::base::SteadyClock{}.now().time_since_epoch().count();
    file_ << std::to_string(epoch()) + ' ' + std::to_string(now) + '\n' << std::flush;
  }
  std::int64_t on(const Count&) {
    on(WriteLine{});
    return ++count_;
  }

 private:
  std::ofstream file_;
  std::int64_t count_ = 0;
};

struct Next {
  using Reply = std::int64_t;
  std::optional<std::string> id;
  static constexpr auto once = &Next::id;
  TROUPE_MESSAGE(Next, id)
};

/// Gives each number once, whatever happens to its node.
class Tickets : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Next>;
  std::int64_t on(const Next&) { return ++last_; }

 private:
  std::int64_t last_ = 0;
  TROUPE_STATE(last_)
};

TROUPE_PLUGIN(kinds) {
  kinds.add<Diligent, DiligentArgs>("diligent").value();
  kinds.add<Tickets>("tickets").value();
  kinds.add<Witness>("witness").value();
}
