#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>

#include "actors/message/message_sink.hpp"
#include "actors/scheduler/atomics.hpp"
#include "actors/scheduler/thread_number.hpp"
#include "base/ids.hpp"

namespace troupe::node {

class RemoteSink;

/// The sink in references to the actors of one incarnation of another node. It passes each call to
/// a RemoteSink. Without one, every send ends as node_lost.
///
/// Thread-safe. References are not counted, so it lives as long as the node. It holds only the
/// peer's id: the RemoteSink, with the link and all tables, is freed after the peer was lost.
///
/// 1. A thread uses the RemoteSink only through a Pin, or through a shared_ptr of its own.
/// 2. A Pin announces itself before it reads the pointer. The owner clears the pointer before it
///    looks for pins. So either the Pin reads null, or is_pinned() finds it.
class PeerSink final : public actors::MessageSink {
 public:
  /// Keeps the RemoteSink alive during a call. It is a hazard pointer: the first Pin of a thread
  /// writes only to that thread's cache line, and needs no fence of the processor.
  class Pin {
   public:
    explicit Pin(PeerSink& sink) : sink_(sink) {
      const std::uint32_t thread = actors::thread_number();
      std::atomic<PeerSink*>& hazard = hazards[thread].sink;
      if (thread != 0 && sink.has_heavy_fence_ && hazard.load(std::memory_order_relaxed) == nullptr)
          [[likely]] {
        hazard_ = &hazard;
        hazard.store(&sink, std::memory_order_release);
        actors::StdAtomics::light_fence();  // pairs with the heavy fence in is_pinned()
      } else {
        sink.counted_pins_.fetch_add(1);
      }
      remote_ = sink.remote_.load();
    }
    ~Pin() {
      if (hazard_ != nullptr) [[likely]] {
        hazard_->store(nullptr, std::memory_order_release);  // pairs with the load in is_pinned()
      } else {
        sink_.counted_pins_.fetch_sub(1);
      }
    }
    Pin(const Pin&) = delete;
    Pin& operator=(const Pin&) = delete;

    explicit operator bool() const { return remote_ != nullptr; }
    RemoteSink* operator->() const { return remote_; }

   private:
    PeerSink& sink_;
    std::atomic<PeerSink*>* hazard_ = nullptr;
    RemoteSink* remote_ = nullptr;
  };

  PeerSink(actors::SystemCore& system, base::NodeId peer);

  base::Outcome deliver(actors::Envelope&& envelope) override;
  [[nodiscard]] base::Outcome prospect(base::ActorId target) override;
  bool deliver_value(const actors::MessageType& type, const void* value, base::ActorId target,
                     base::ActorId sender) override;
  bool call_when_room(base::ActorId actor, std::function<bool()> retry) override;
  [[nodiscard]] actors::ActorAddress address_of(base::ActorId actor) const override;
  [[nodiscard]] base::ActorId number_of_sender(base::ActorId theirs) const override;

  void attach(RemoteSink& remote) { remote_.store(&remote); }
  /// The RemoteSink may be freed once is_pinned() has returned false after this call.
  void detach();

  [[nodiscard]] const base::NodeId& peer() const { return peer_; }
  [[nodiscard]] bool is_connected();
  /// Whether it was detached from a lost peer. It is never attached again.
  [[nodiscard]] bool has_ended() const { return has_ended_.load(); }
  /// Makes a system call.
  [[nodiscard]] bool is_pinned() const;

 private:
  struct alignas(64) Hazard {
    std::atomic<PeerSink*> sink;
  };
  /// By actors::thread_number().
  static std::array<Hazard, actors::thread_numbers_max + 1> hazards;

  std::atomic<RemoteSink*> remote_{nullptr};
  std::atomic<std::uint32_t> counted_pins_{0};  ///< those without a Hazard
  const bool has_heavy_fence_ = actors::StdAtomics::has_heavy_fence();
  std::atomic<bool> has_ended_{false};
  const base::NodeId peer_;
};

}  // namespace troupe::node
