#include "cluster-tests/all-features/albums.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "cluster-tests/all-features/application.hpp"
#include "cluster-tests/all-features/chronicle.hpp"
#include "jobs/batch/batch_actor.hpp"

namespace troupe::all_features {

namespace {

using namespace std::chrono_literals;

constexpr base::Duration album_timeout = 8s;

/// A tenth are large, some of them in two parts. The others fill a page of results soon.
base::Bytes ink_of(Id id, bool is_brief = false) {
  const std::size_t bytes = is_brief ? 1 : id % 50 == 1 ? 600'000 : id % 10 == 1 ? 70'000 : 1'500;
  base::Bytes ink(bytes, static_cast<std::byte>(id));
  return ink;
}

bool is_ink_of(Id id, const base::Bytes& ink) {
  return base::as_text(ink) == base::as_text(ink_of(id, ink.size() == 1));
}

struct Print {
  using Reply = base::Bytes;
  static constexpr bool idempotent = true;
  Id id = 0;
  base::Bytes ink{};
  TROUPE_MESSAGE(Print, id, ink)
};
struct Commission {
  Id id = 0;
  static constexpr auto once = &Commission::id;
  TROUPE_MESSAGE(Commission, id)
};
struct ShowGallery {
  TROUPE_MESSAGE(ShowGallery)
};

class Printer final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Print>;
  explicit Printer(History& history) : history_(history) {}

  actors::Task<base::Bytes> on(Print m) {
    history_.add({"printed", m.id, 1, system().node().name});
    if (m.ink.size() > 1) {  // short ones, so that the next are permitted early, and long ones
      co_await delay(random().chance(0.8) ? 10ms : 600ms);
    }
    if (is_misprint(m.id)) {
      throw std::runtime_error{"a paper jam"};
    }
    co_return std::move(m.ink);
  }

 private:
  History& history_;
};

/// "gallery/1" delivers to "gallery/2".
class Gallery final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Commission, Print, ShowGallery>;
  explicit Gallery(History& history) : history_(history) {}

  void on(const Commission& m) {
    deliver(find<Gallery>("gallery/2"), Print{m.id, ink_of(m.id)});
    note("commissioned", m.id, true);
  }
  base::Bytes on(const Print& m) {
    note("hung", m.id, is_ink_of(m.id, m.ink));
    return {};
  }
  void on(const actors::Replied<Print>& r) {
    note("unveiled", r.message.id, is_ink_of(r.message.id, r.message.ink));
  }
  void on(const actors::Undelivered& u) { history_.add({"wrong", 0, 1, name(), u.why}); }
  void on(const ShowGallery& /*unused*/) {
    for (const auto& [id, facts] : facts_) {
      for (const std::string& fact : facts) {
        history_.add({fact, id, 1, name(), "a large message"});
      }
    }
  }

 private:
  void note(const char* what, Id id, bool is_whole) {
    facts_[id].emplace_back(is_whole ? what : "wrong");
  }

  History& history_;
  actors::StoredMap<Id, std::vector<std::string>> facts_;
  TROUPE_STATE(facts_)
};

class Collector final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Tick>;
  static constexpr bool reentrant = true;

  Collector(node::Node* node, History* history, ClientOptions options)
      : node_(*node),
        history_(*history),
        has_burst_(options.has_bursts && options.number == 1),
        next_id_((options.number << 32U) + (Id{1} << 31U)) {}

  void on_start() override { every(500ms, Tick{}); }
  actors::Task<> on(Tick /*unused*/) {
    const Phase phase = history_.phase();
    if (!node_.is_ready()) {
      co_return;
    }
    if (phase == Phase::load && random().chance(0.1)) {
      co_await make_album();
    } else if (phase == Phase::load && random().chance(0.1)) {
      co_await commission();
    } else if (phase == Phase::read_receivers && node_.id().name == "n1" &&
               !std::exchange(has_shown_, true)) {
      co_await show_all();
    }
  }

 private:
  using Batch = actors::ActorRef<node::BatchActor>;

  Batch batch_of(Id album) { return find<node::BatchActor>("system/batch", album); }

  actors::Task<> commission() {
    next_id_ += 10 - next_id_ % 10;
    const Id id = next_id_ + 1;
    next_id_ += 2;
    auto asking = find<Gallery>("gallery/1").ask(Commission{id}, album_timeout);
    const auto answer = co_await std::move(asking);
    history_.add({"commission", id, 1, "-", answer.ok() ? "stored" : "-"});
  }

  actors::Task<> make_album() {
    const bool is_burst = std::exchange(has_burst_, false);
    const Id count =
        is_burst ? Id{node::BatchWindow::jobs_max} + 300 : 2 + static_cast<Id>(random().below(8));
    const Id album = std::exchange(next_id_, next_id_ + count);
    constexpr std::array plans{"-", "-", "-", "cancel", "retry", "pause"};
    const std::string plan = plans.at(random().below(plans.size()));
    history_.add({"album", album, count, "-", plan});
    // The first half comes twice, as after a break.
    for (const Id size : {count / 2, count}) {
      node::control::SubmitBatch part{.to = "printers",
                                      .message = "Print",
                                      .is_last = size == count,
                                      .attempts = print_attempts,
                                      .backoff = 100ms,
                                      .retention = std::chrono::years{9}};
      for (Id id = album; id < album + size; ++id) {
        part.messages.push_back(base::to_wire_by_name(Print{id, ink_of(id, is_burst)}));
      }
      auto submitting = batch_of(album).ask(part, album_timeout);
      const auto submitted = co_await std::move(submitting);
      if (submitted.ok()) {
        history_.add({"submitted", album, size});
      }
    }
    if (plan == "cancel") {
      actors::Ask<node::control::BatchStatus> cancelling =
          batch_of(album).ask(node::control::CancelBatch{}, album_timeout);
      (void)co_await std::move(cancelling);
    }
    if (plan == "pause" && history_.phase() == Phase::load) {
      co_await pause(album, count);
    }
    const bool is_over = co_await follow(album, "seen");
    if (!is_over || plan != "retry" || history_.phase() != Phase::load) {
      co_return;
    }
    // Some jobs one by one, and then all that have failed by that time.
    for (Id index = 0; index < std::min<Id>(count, 12) && random().chance(0.8); ++index) {
      const node::control::SteerJob order{.index = static_cast<std::uint64_t>(index)};
      auto steering = batch_of(album).ask(order, album_timeout);
      const auto steered = co_await std::move(steering);
      if (!steered.ok() || steered->is_changed) {
        history_.add({"retried_alone", album + index});
      }
    }
    if (history_.phase() == Phase::load) {
      actors::Ask<node::control::BatchStatus> retrying =
          batch_of(album).ask(node::control::RetryBatch{}, album_timeout);
      (void)co_await std::move(retrying);
    }
  }

  /// The chronicler resumes it if this node dies.
  actors::Task<> pause(Id album, Id count) {
    const node::control::PauseBatch order{};
    auto pausing = batch_of(album).ask(order, album_timeout);
    const auto paused = co_await std::move(pausing);
    if (paused.ok() && paused->is_paused) {
      history_.add({"album_paused", album, count, "-", std::to_string(paused->running)});
      co_await delay(random().chance(0.3) ? 6s : 1s);
    }
    history_.add({"album_resumes", album});
    const node::control::PauseBatch end{.resumes = true};
    for (bool is_open = true; is_open && history_.phase() <= Phase::quiet;) {
      auto resuming = batch_of(album).ask(end, album_timeout);
      const auto resumed = co_await std::move(resuming);
      is_open = !resumed.ok() && resumed.error().code != base::Errc::not_found;
      co_await delay(200ms);
    }
  }

  /// Writes each result into the history, with its position. Returns whether it has seen the end.
  actors::Task<bool> follow(Id album, const char* what) {
    const Phase phase = history_.phase();
    node::control::ReadBatch request{.waits = phase == Phase::load};
    for (bool is_over = false; !is_over;) {
      auto reading = batch_of(album).ask(request, album_timeout);
      const auto page = co_await std::move(reading);
      if (!page.ok() || (request.waits && history_.phase() != phase)) {
        co_return false;
      }
      for (const node::control::BatchResult& result : page->results) {
        const Id id = album + static_cast<Id>(result.index);
        const bool is_right = !result.reason.empty() ||
                              is_ink_of(id, base::from_wire<base::Bytes>(result.reply).value());
        history_.add({is_right ? what : "wrong", id, 1, std::to_string(result.position),
                      result.reason.empty() ? "replied" : result.reason});
      }
      is_over = page->is_over || (!request.waits && page->next == request.from);
      request.from = page->next;
    }
    co_return true;
  }

  actors::Task<> show_all() {
    const std::vector<Event> events = history_.events();
    std::vector<actors::Ask<node::control::BatchStatus>> asked;
    std::vector<Id> albums;
    for (const Event& event : events) {
      if (event.what == "album") {
        albums.push_back(event.id);
        asked.push_back(batch_of(event.id).ask(node::control::ShowBatch{}, album_timeout));
      }
    }
    for (std::size_t i = 0; i < albums.size(); ++i) {
      const auto status = co_await std::move(asked[i]);
      if (status.ok() ? status->ended() != status->size
                      : status.error().code != base::Errc::not_found) {
        history_.add({"wrong", albums[i], 1, "-", "a batch has not ended with nobody asking"});
      }
      co_await follow(albums[i], "collected");
    }
    for (const char* name : {"gallery/2", "gallery/1"}) {
      auto showing = find<Gallery>(name).ask(ShowGallery{}, album_timeout);
      (void)co_await std::move(showing);
    }
    history_.add({"albums_shown"});
  }

  node::Node& node_;
  History& history_;
  bool has_burst_;
  bool has_shown_ = false;
  Id next_id_;
};

}  // namespace

void host_albums(node::Node& node, History& history, const actors::SpawnOptions& options) {
  node.host<Printer>("printers", {.workers = 2}, std::ref(history));
  node.host<Gallery>("gallery/*", options, std::ref(history));
}

void spawn_collector(node::Node& node, History& history, ClientOptions options) {
  (void)node.system().spawn<Collector>({}, &node, &history, options).value();
  spawn_chronicler(node, history);
}

}  // namespace troupe::all_features
