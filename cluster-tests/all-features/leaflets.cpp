#include "cluster-tests/all-features/leaflets.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <string>
#include <utility>

#include "cluster-tests/all-features/application.hpp"
#include "protocol/batch_protocol.hpp"

namespace troupe::all_features {

namespace {

using namespace std::chrono_literals;

constexpr base::Duration leaflet_timeout = 8s;

struct PrintLeaflet {
  static constexpr bool idempotent = true;
  Id id = 0;
  bool fails = false;
  TROUPE_MESSAGE(PrintLeaflet, id, fails)
};

class LeafletPress final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<PrintLeaflet>;
  explicit LeafletPress(History& history) : history_(history) {}

  void on(const PrintLeaflet& m) {
    history_.add({"leaflet_printed", m.id});
    if (m.fails) {
      throw actors::Refusal{"out of paper"};
    }
  }

 private:
  History& history_;
};

class Leafleter final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Tick>;
  static constexpr bool reentrant = true;

  Leafleter(node::Node* node, History* history, ClientOptions options)
      : node_(*node), history_(*history), next_id_((options.number << 32U) + (Id{15} << 28U)) {}

  void on_start() override { every(1s, Tick{}); }
  actors::Task<> on(Tick /*unused*/) {
    if (!node_.is_ready() || !has_load() || !random().chance(0.15)) {
      co_return;
    }
    const std::string batch = "system/batch/leaflet/" + std::to_string(next_id_);
    history_.add({"leaflet", next_id_, 1, batch});
    for (bool is_free = true; is_free && has_load();) {
      auto living = live(batch, next_id_++);
      const bool has_expired = co_await std::move(living);
      is_free = has_expired && random().chance(0.5);
    }
  }

 private:
  using Batch = actors::Protocol<node::control::SubmitBatch, node::control::ShowBatch,
                                 node::control::RetryBatch>;

  [[nodiscard]] bool has_load() const {
    return history_.phase() == Phase::load && !history_.is_in_long_outage;
  }

  /// Returns whether it has seen the batch expire. It gives up when a request gets no answer.
  actors::Task<bool> live(std::string batch, Id id) {
    const base::Duration retention = random().chance(0.5) ? 1s : 3s;
    const PrintLeaflet leaflet{id, random().chance(0.5)};
    node::control::SubmitBatch job{
        .to = "presses", .message = "PrintLeaflet", .retention = retention};
    job.messages.push_back(base::to_wire_by_name(leaflet));
    base::WallTime kept_until = history_.true_time() + retention;
    auto submitting = find<Batch>(batch).ask(job, leaflet_timeout);
    const auto submitted = co_await std::move(submitting);
    if (!submitted.ok()) {
      co_return false;
    }
    history_.add({"leaflet_due", id});
    const node::control::RetryBatch retry{};
    const node::control::ShowBatch show{};
    for (bool retries = leaflet.fails; has_load(); retries = false) {
      co_await delay(retention - 500ms + static_cast<int>(random().below(2'000)) * 1ms);
      const base::WallTime asked_at = history_.true_time();
      auto asking = retries ? find<Batch>(batch).ask(retry, leaflet_timeout)
                            : find<Batch>(batch).ask(show, leaflet_timeout);
      const auto status = co_await std::move(asking);
      if (!status.ok()) {
        const bool is_gone = status.error().kind == actors::AskError::Kind::refusal &&
                             status.error().code == base::Errc::not_found;
        if (is_gone && history_.true_time() < kept_until) {
          history_.add({"leaflet_early", id});
        }
        co_return is_gone;
      }
      kept_until = std::max(kept_until, status->expires.value_or(asked_at + retention));
    }
    co_return false;
  }

  node::Node& node_;
  History& history_;
  Id next_id_;
};

}  // namespace

void host_leaflets(node::Node& node, History& history) {
  node.host<LeafletPress>("presses", {.workers = 1}, std::ref(history));
}

void spawn_leafleter(node::Node& node, History& history, ClientOptions options) {
  (void)node.system().spawn<Leafleter>({}, &node, &history, options).value();
}

}  // namespace troupe::all_features
