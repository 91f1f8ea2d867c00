#pragma once

#include <array>
#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/mutex.hpp"
#include "transport/lane/outbox.hpp"
#include "transport/transport.hpp"

namespace troupe::transport {

class PeerLink;

struct ConnectCommand {
  std::string address;
};
struct RosterCommand {
  Roster roster;
};
struct KeysCommand {
  Keys keys;
};
struct RejoinCommand {
  std::uint64_t incarnation;
  std::string address{};  ///< empty: as before
};
struct DisconnectCommand {
  base::NodeId peer;
  std::string reason;
};
/// A link has records to write.
struct FlushCommand {
  std::shared_ptr<PeerLink> link;
  Lane lane;
};
struct DismissCommand {
  base::NodeId client;
};
using Command = std::variant<ConnectCommand, DisconnectCommand, RosterCommand, KeysCommand,
                             RejoinCommand, FlushCommand, DismissCommand>;

/// The commands for a transport, from any thread.
///
/// Thread-safe; take() and arm() are for the thread that carries them out. Bounded: a link posts one
/// command at a time, and other commands come one for each call.
class Doorbell {
 public:
  /// Both are called from any thread, without a lock. `ring` tells that there is a command, unless
  /// a thread is just carrying them out; `is_first`: there was none before. `write` writes the full
  /// frames of a link at once, if that is possible.
  explicit Doorbell(std::function<void(bool is_first)> ring,
                    std::function<void(const FlushCommand&)> write = nullptr)
      : ring_(std::move(ring)), write_(std::move(write)) {}

  void post(Command command) TROUPE_EXCLUDES(mutex_);
  /// Replaces the contents of `into`, whose memory is used for the next commands. No post() rings
  /// from now on, until this thread calls arm().
  void take(std::vector<Command>& into) TROUPE_EXCLUDES(mutex_);
  /// Returns false if there are commands: take them. Otherwise the next post() rings.
  [[nodiscard]] bool arm() TROUPE_EXCLUDES(mutex_);
  [[nodiscard]] bool has_commands() const TROUPE_EXCLUDES(mutex_);
  /// Does nothing while a thread carries out commands: it also writes these frames.
  void write(const FlushCommand& full) const TROUPE_EXCLUDES(mutex_);
  /// Ignores all later commands.
  void close() TROUPE_EXCLUDES(mutex_);

 private:
  const std::function<void(bool is_first)> ring_;
  const std::function<void(const FlushCommand&)> write_;
  mutable base::Mutex mutex_;
  std::vector<Command> commands_ TROUPE_GUARDED_BY(mutex_);
  bool armed_ TROUPE_GUARDED_BY(mutex_) = true;
  bool closed_ TROUPE_GUARDED_BY(mutex_) = false;
};

/// The Link of every transport, with an outbox for each lane. Thread-safe. Outlives its transport.
class PeerLink final : public Link, public std::enable_shared_from_this<PeerLink> {
 public:
  PeerLink(PeerInfo info, std::shared_ptr<Doorbell> doorbell, OutboxOptions options,
           std::shared_ptr<OutboxTotal> total)
      : info_(std::move(info)),
        doorbell_(std::move(doorbell)),
        control_(options),
        data_(options, std::move(total)) {}

  [[nodiscard]] const PeerInfo& peer() const override { return info_; }
  base::Outcome put(const Outgoing& message) override {
    return flush(Lane::data, data_.put(message));
  }
  void hear(const base::Credit& credit) override { (void)flush(Lane::data, data_.hear(credit)); }
  base::Outcome send(Lane lane, base::ByteView records) override {
    return flush(lane, outbox(lane).push(records));
  }
  base::Outcome send_notice(base::ByteView record) override {
    return flush(Lane::data, data_.push(record, Room::of_notices));
  }
  [[nodiscard]] std::vector<base::Bytes> take_unsent() override;
  [[nodiscard]] LinkProgress progress() const override {
    LinkProgress all = data_.progress();
    all.heard_frames = heard_frames_.load(std::memory_order_relaxed);
    return all;
  }
  void dismiss() override { doorbell_->post(DismissCommand{info_.id}); }

  void count_heard_frame() { heard_frames_.fetch_add(1, std::memory_order_relaxed); }
  [[nodiscard]] Outbox& outbox(Lane lane) { return lane == Lane::control ? control_ : data_; }

 private:
  base::Outcome flush(Lane lane, const Outbox::Pushed& pushed) {
    if (pushed.ring) {
      doorbell_->post(FlushCommand{shared_from_this(), lane});
    }
    if (pushed.is_frame_full) {
      doorbell_->write({shared_from_this(), lane});
    }
    return pushed.outcome;
  }

  const PeerInfo info_;
  const std::shared_ptr<Doorbell> doorbell_;
  Outbox control_;
  Outbox data_;
  std::atomic<std::uint64_t> heard_frames_{0};
};

}  // namespace troupe::transport
