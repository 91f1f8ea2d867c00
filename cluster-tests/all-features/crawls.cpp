#include "cluster-tests/all-features/crawls.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster-tests/all-features/application.hpp"
#include "protocol/batch_protocol.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::all_features {

namespace {

using namespace std::chrono_literals;

constexpr base::Duration crawl_timeout = 8s;
constexpr Id crawl_pages = 6;  ///< in each batch
constexpr std::uint32_t fetch_attempts = 10;
constexpr int fetches_a_second = 10;

struct FetchPage {
  using Reply = Id;
  static constexpr bool idempotent = true;
  Id id = 0;
  Id host = 0;
  base::Duration time{};
  static constexpr auto key = &FetchPage::host;
  TROUPE_MESSAGE(FetchPage, id, host, time)
};

class Fetcher final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<FetchPage>;
  explicit Fetcher(History& history) : history_(history) {}

  actors::Task<Id> on(FetchPage m) {
    const std::string time_ms = std::to_string(history_.true_time().time_since_epoch() / 1ms);
    history_.add({"fetches", m.id, 1, "-", time_ms});
    co_await delay(m.time);
    history_.add({"fetched", m.id});
    co_return m.id;
  }

 private:
  History& history_;
};

class Crawler final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Tick>;
  static constexpr bool reentrant = true;

  Crawler(node::Node* node, History* history, ClientOptions options)
      : node_(*node),
        history_(*history),
        is_simulated_(options.has_agency),
        next_id_((options.number << 32U) + (Id{7} << 29U)) {}

  void on_start() override { every(500ms, Tick{}); }
  actors::Task<> on(Tick /*unused*/) {
    const Phase phase = history_.phase();
    if (!node_.is_ready()) {
      co_return;
    }
    if (phase == Phase::load && !history_.is_in_long_outage && random().chance(0.03)) {
      co_await crawl();
    } else if (phase == Phase::read_receivers && node_.id().name == "n1" &&
               !std::exchange(has_judged_, true)) {
      co_await judge_all();
    }
  }

 private:
  using Batch = actors::Protocol<node::control::SubmitBatch, node::control::ShowBatch,
                                 node::control::SteerJob, node::control::ReadBatchInOrder>;
  using Facts = std::map<std::string, std::multiset<Id>>;

  static std::string prefix_of(Id first) {
    return "system/batch/crawl/" + std::to_string(first) + "/";
  }
  actors::ActorRef<Batch> batch_of(Id first, Id part) {
    return find<Batch>(prefix_of(first) + std::to_string(part));
  }
  void expect(bool holds, Id id, const char* promise) {
    if (!holds) {
      history_.add({"wrong", id, 1, "-", std::string{"it is not so that "} + promise});
    }
  }

  /// Its pages are of one host, which other crawls visit too. The first one is slow.
  actors::Task<bool> submit(Id first, Id part) {
    node::control::SubmitBatch batch{.to = "fetchers",
                                     .message = "FetchPage",
                                     .attempts = fetch_attempts,
                                     .backoff = 100ms,
                                     .retention = std::chrono::years{9}};
    const Id host = static_cast<Id>(random().below(4));
    for (Id index = 0; index < crawl_pages; ++index) {
      const FetchPage page{first + part * crawl_pages + index, host, index == 0 ? 700ms : 1ms};
      batch.messages.push_back(base::to_wire_by_name(page));
    }
    auto submitting = batch_of(first, part).ask(batch, crawl_timeout);
    const auto submitted = co_await std::move(submitting);
    co_return submitted.ok();
  }

  actors::Task<> crawl() {
    const Id first = std::exchange(next_id_, next_id_ + 2 * crawl_pages);
    for (Id part = 0; part < 2; ++part) {
      const bool is_submitted = co_await submit(first, part);
      if (!is_submitted) {
        co_return;
      }
    }
    history_.add({"crawl", first});
    // An ask takes its turn among the jobs of its key.
    const FetchPage robots{0, static_cast<Id>(random().below(4)), 1ms};
    auto asking = find<Fetcher>("fetchers").ask(robots, crawl_timeout);
    if (random().chance(0.4)) {
      co_await cancel_prefix(first);
    }
    for (Id index = 0; index < crawl_pages; ++index) {
      if (random().chance(0.3)) {
        co_await cancel_page(first, index);
      }
    }
    (void)co_await std::move(asking);
  }

  actors::Task<> cancel_page(Id first, Id index) {
    history_.add({"page_cancel", first + index});
    const node::control::SteerJob order{.index = static_cast<std::uint64_t>(index),
                                        .cancels = true};
    auto steering = batch_of(first, 0).ask(order, crawl_timeout);
    const auto steered = co_await std::move(steering);
    if (steered.ok() && steered->is_changed && steered->job.state == "waiting") {
      history_.add({"page_dropped", first + index});
    }
  }

  actors::Task<> cancel_prefix(Id first) {
    history_.add({"crawl_cancel", first});
    const node::control::CancelWork order{
        .filter = {.sender = prefix_of(first)}, .all = true, .wait_ms = 6'000};
    const actors::ActorRef<actors::Protocol<node::control::CancelWork>> service{node_.control()};
    auto cancelling = service.ask(order, crawl_timeout);
    const auto cancelled = co_await std::move(cancelling);
    if (!cancelled.ok() || !cancelled->unanswered.empty() || !cancelled->unknown.empty()) {
      co_return;
    }
    history_.add({"crawl_dropped", first});
    for (Id part = 0; part < 2; ++part) {
      const node::control::ShowBatch question{};
      auto showing = batch_of(first, part).ask(question, crawl_timeout);
      const auto shown = co_await std::move(showing);
      expect(!shown.ok() || shown->is_over(), first, "a cancel by prefix ends all its batches");
    }
  }

  actors::Task<> judge(Facts& facts, Id first, Id part) {
    const node::control::ReadBatchInOrder request{};
    auto reading = batch_of(first, part).ask(request, crawl_timeout);
    const auto page = co_await std::move(reading);
    expect(page.ok() && page->is_over && std::ssize(page->results) == crawl_pages, first,
           "no job waits for its key for ever");
    for (std::size_t at = 0; page.ok() && at < page->results.size(); ++at) {
      const node::control::BatchResult& result = page->results[at];
      const Id id = first + part * crawl_pages + static_cast<Id>(at);
      const bool is_cancelled = result.reason == "cancelled";
      expect(is_cancelled || result.reply == base::to_wire(id), id, "a keyed job replies");
      expect(!is_cancelled || facts["page_cancel"].contains(id) ||
                 facts["crawl_cancel"].contains(first),
             id, "a cancel ends only the jobs that it names");
      expect(
          !facts["page_dropped"].contains(id) || (is_cancelled && !facts["fetches"].contains(id)),
          id, "a job that was cancelled while it waited never begins");
    }
  }

  actors::Task<> judge_calm_crawl() {
    const Id first = next_id_;
    const bool is_submitted = co_await submit(first, 0);
    expect(is_submitted, first, "a calm cluster takes a batch");
    co_await delay(4s);
    std::vector<Id> steps;
    std::vector<Id> starts_ms;
    for (const Event& event : history_.events()) {
      if (event.id >= first && event.id < first + crawl_pages && event.what.starts_with("fetche")) {
        steps.push_back(event.id);
        if (event.what == "fetches") {
          starts_ms.push_back(std::stoll(event.text));
        }
      }
    }
    expect(std::ssize(steps) == 2 * crawl_pages && std::ranges::is_sorted(steps), first,
           "the jobs of a key run one by one, and in their order");
    // Four intervals lie between the five quick ones. The permit of the first may have been late.
    expect(std::ssize(starts_ms) != crawl_pages ||
               starts_ms.back() - starts_ms[1] >= 2'000 / fetches_a_second,
           first, "jobs that have waited for their key keep the rate");
  }

  actors::Task<> judge_all() {
    Facts facts;
    for (const Event& event : history_.events()) {
      if (event.what.starts_with("crawl") || event.what.starts_with("page_") ||
          event.what == "fetches") {
        facts[event.what].insert(event.id);
      }
    }
    for (const Id first : facts["crawl"]) {
      co_await judge(facts, first, 0);
      co_await judge(facts, first, 1);
    }
    if (is_simulated_) {
      co_await judge_calm_crawl();
    }
    history_.add({"crawls_judged"});
  }

  node::Node& node_;
  History& history_;
  bool is_simulated_;
  bool has_judged_ = false;
  Id next_id_;
};

}  // namespace

void host_crawls(node::Node& node, History& history) {
  node.host<Fetcher>(
      "fetchers",
      {.workers = 2, .routing = actors::Routing::by_key, .jobs_per_second = fetches_a_second},
      std::ref(history));
}

void spawn_crawler(node::Node& node, History& history, ClientOptions options) {
  (void)node.system().spawn<Crawler>({}, &node, &history, options).value();
}

}  // namespace troupe::all_features
