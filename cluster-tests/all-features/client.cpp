#include "cluster-tests/all-features/client.hpp"

#include <algorithm>
#include <chrono>
#include <span>
#include <utility>

#include "cluster-tests/all-features/albums.hpp"
#include "cluster-tests/all-features/application.hpp"
#include "cluster-tests/all-features/atlases.hpp"
#include "cluster-tests/all-features/ballads.hpp"
#include "cluster-tests/all-features/chimes.hpp"
#include "cluster-tests/all-features/crawls.hpp"
#include "cluster-tests/all-features/films.hpp"
#include "cluster-tests/all-features/leaflets.hpp"
#include "cluster-tests/all-features/lookout.hpp"
#include "cluster-tests/all-features/lounges.hpp"
#include "cluster-tests/all-features/mishaps.hpp"
#include "cluster-tests/all-features/orders.hpp"
#include "cluster-tests/all-features/purses.hpp"
#include "cluster-tests/all-features/serials.hpp"
#include "cluster-tests/all-features/tabs.hpp"
#include "cluster-tests/all-features/visits.hpp"

namespace troupe::all_features {

namespace {

using namespace std::chrono_literals;
using actors::AskError;
using actors::Task;
using base::Outcome;

constexpr base::Duration ask_time = 8s;
constexpr Id beyond_all_bounds = 11'000;

struct News {
  Id id = 0;
  TROUPE_MESSAGE(News, id)
};

class Client final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Tick, News, actors::Missed>;
  static constexpr bool reentrant = true;

  Client(node::Node* node, History* history, ClientOptions options)
      : node_(*node), history_(*history), options_(options), next_id_(options.number << 32U) {}

  void on_start() override { every(100ms, Tick{}); }
  void on(const News& m) { history_.add({"heard", m.id, 1, label()}); }
  void on(const actors::Missed& m) {
    history_.add({"missed", 0, static_cast<Id>(m.count), label()});
  }

  Task<> on(Tick) {
    const Phase phase = history_.phase();
    if (!node_.is_ready()) {
      co_return;
    }
    if (++ticks_ == 1) {
      subscribe<News>("daily news");
      start<actors::Protocol<>>("firm");
      start<actors::Protocol<>>("mill");
      co_return;
    }
    if (ticks_ == 2) {
      history_.add({"listens", 0, 1, label()});
      // Each process opens one of its own, to which nobody writes again.
      (void)find<actors::Protocol<OpenLounge>>("lounge", options_.number).tell(OpenLounge{});
    }
    const bool is_new = std::exchange(phase_, phase) != phase;
    if (phase == Phase::load && !history_.is_in_long_outage) {
      co_await act();
    } else if (is_new && phase == Phase::probe) {
      co_await read(receivers, false);
    } else if (is_new && phase == Phase::read_receivers) {
      history_.add({"stayed", 0, 1, label()});
      if (is_auditor()) {
        co_await show<ShowArchive>("archive/1");
        co_await show<ShowErrands>("broker/1");
        co_await show<ShowErrands>("principal/1");
        co_await show<ShowTabs>("barkeeper/1");
        co_await show<ShowFilms>("director/1");
        co_await show<ShowFilms>("director/2");
        co_await show<ShowAtlas>("atlas/1");
        co_await show<ShowAtlas>("atlas/2");
        for (const char* name : keepers_of_deeds) {
          co_await show<ShowDeeds>(name);
        }
        co_await show_chimes();
      }
      co_await read(receivers, is_auditor());
    } else if (is_new && phase == Phase::read_senders) {
      co_await read(senders, is_auditor());
    }
  }

 private:
  Task<> act() {
    if (random().chance(0.1)) {
      place_order();
    }
    if (random().chance(0.08)) {
      give_errand();
    }
    if (random().chance(0.03)) {
      run_tab();
    }
    if (random().chance(0.03)) {
      wind_chime();
    }
    if (random().chance(0.04)) {
      const Id id = begin("revise", 1).id;
      follow(id, find<actors::Protocol<Revise>>("atlas", up_to(2)).ask(Revise{id}, ask_time));
    }
    if (random().chance(0.1)) {
      make_film();
    }
    if (random().chance(0.3)) {
      rush("stall/" + std::to_string(up_to(stalls)), 1);
    } else if (random().chance(0.01)) {
      rush(any_account(), 60);
    }
    const std::uint64_t choice = random().below(100);
    if (options_.has_bursts && random().chance(0.01)) {
      burst();
    } else if (choice < 40) {
      pay_at_random();
    } else if (choice < 60) {
      tell_notes(up_to(10));
    } else if (choice < 64) {
      spread(random().chance(0.2) ? 300 : up_to(10));
    } else if (choice < 74) {
      publish_news(up_to(3));
    } else if (choice < 86) {
      give_work();
    } else if (choice < 88) {
      const std::string to = any_account();
      const Id id = begin("stumble", 1, to).id;
      follow(id, find<Accounts>(to).ask(Stumble{id}, ask_time));
    } else if (choice < 92) {
      const Id id = begin("wind", 1).id;
      follow(id, find<actors::Protocol<WindUp>>("alarm", id).ask(WindUp{}, ask_time));
    } else if (choice < 95) {
      if (const std::string name = any_account(); !name.starts_with("firm/")) {
        stop(name);
      }
    } else if (choice < 98) {
      co_await switch_lamp();
    } else {
      co_await pay_and_erase();
    }
  }

  void place_order() {
    const actors::TraceScope scope{some_trace()};
    const std::string maker = any_of(std::array{"makers", "makers", "maker/1", "factory/1"});
    const JobEnd end = random().chance(0.8) ? JobEnd::replies : static_cast<JobEnd>(up_to(2));
    const Id id = begin("place", 1, maker, std::to_string(static_cast<int>(end))).id;
    follow(id, find<actors::Protocol<Place>>("order", id)
                   .ask(Place{id, maker, up_to(3'000), end}, ask_time));
  }

  void give_errand() {
    const auto way = static_cast<Way>(random().below(way_count));
    const bool always_fails = way == Way::ask || random().chance(0.5);
    const Id id = begin("errand", 1, std::to_string(static_cast<int>(way)),
                        always_fails ? "always" : "at times")
                      .id;
    const Errand errand{id, static_cast<Mishap>(random().below(mishap_count)), always_fails};
    history_.add({"mishap", id, 1, "-", std::to_string(static_cast<int>(errand.mishap))});
    follow(id, send_errand(node_, way, errand, ask_time));
  }

  void run_tab() {
    const bool is_charge_refused = random().chance(0.3);
    const Id id = begin("tab", 1, "-", is_charge_refused ? "refused" : "-").id;
    const RunTab plan{id, random().chance(0.5), is_charge_refused, random().chance(0.3)};
    follow(id, find<actors::Protocol<RunTab>>("barkeeper/1").ask(plan, ask_time));
  }

  void make_film() {
    const actors::TraceScope scope{some_trace()};
    const auto plot = static_cast<Plot>(random().below(plot_count));
    const bool is_for_agency = options_.has_agency && plot != Plot::lingers && random().chance(0.5);
    const Id id =
        begin("film", 1, is_for_agency ? agency : "-", std::to_string(static_cast<int>(plot))).id;
    const Film film{id, plot, is_for_agency};
    follow(id, find<actors::Protocol<Film>>("director", up_to(2)).ask(film, ask_time));
  }

  void wind_chime() {
    const actors::TraceScope scope{some_trace()};
    const bool strikes_once = random().chance(0.3);
    const Id id = begin("chime", 1, "-", strikes_once ? "once" : "-").id;
    follow(id,
           find<actors::Protocol<WindChime>>("chime", id).ask(WindChime{strikes_once}, ask_time));
  }

  Task<> show_chimes() {
    const std::vector<Event> events = history_.events();
    for (const Event& event : events) {
      if (event.what == "chime") {
        const std::string name = "chime/" + std::to_string(event.id);
        co_await show<ShowChime>(name.c_str());
      }
    }
  }

  void burst() {
    options_.has_bursts = false;
    switch (random().below(5)) {
      case 0: tell_notes(beyond_all_bounds); break;
      case 1: spread(beyond_all_bounds); break;
      case 2: publish_news(beyond_all_bounds); break;
      case 3:  // both outboxes are full
        pay("account/x", "account/y", beyond_all_bounds, Twist::none);
        pay("account/y", "account/x", beyond_all_bounds, Twist::none);
        break;
      default:  // more answers of `once` than an actor keeps for good
        for (int i = 0; i < 1'500; ++i) {
          pay("treasury", "vault", 1, Twist::none);
        }
    }
  }

  void pay_at_random() {
    const actors::TraceScope scope{some_trace()};
    const Twist twist =
        random().chance(0.02) ? Twist::throws_at_times : static_cast<Twist>(random().below(3));
    const std::string from = any_account();
    const std::string to = any_of(receivers);
    pay(from, to, up_to(4), twist);
  }

  void pay(const std::string& from, const std::string& to, Id count, Twist twist) {
    const Span ids = begin(twist == Twist::refuses_odd_ids ? "pay_even" : "pay", count, from, to);
    follow(ids.id, find<Accounts>(from).ask(Pay{ids.id, ids, to, twist}, ask_time));
  }

  void tell_notes(Id count) {
    const actors::TraceScope scope{some_trace()};
    const std::string name = any_of(receivers);
    const auto to = find<Accounts>(name);
    send_while_accepted(begin("note", count, label(), name),
                        [&](Id id) { return to.tell(Note{id}); });
  }

  void publish_news(Id count) {
    send_while_accepted(begin("publish", count, label()),
                        [this](Id id) { return publish("daily news", News{id}); });
  }

  void send_while_accepted(Span ids, const std::function<Outcome(Id)>& send) {
    Id count = 0;
    while (count < ids.count && send(ids.id + count) == Outcome::accepted) {
      ++count;
    }
    history_.add({"accepted", ids.id, count});
  }

  void spread(Id count) {
    const std::string from = any_account();
    const std::string to = any_of(receivers);
    const Span ids = begin("note", count, from + " for " + std::to_string(next_id_), to);
    pipe(find<Accounts>(from).ask(Spread{ids, to}, ask_time),
         [this, ids](const actors::AskResult<Id>& accepted) {
           if (accepted.ok()) {
             history_.add({"accepted", ids.id, accepted.value()});
           }
         });
  }

  void give_work() {
    const actors::TraceScope scope{some_trace()};
    const std::string to = random().chance(0.5) ? "workers" : "clerk/" + std::to_string(up_to(3));
    const Id id = begin("work", 1, to).id;
    follow(id, find<actors::Protocol<Work>>(to).ask(Work{id, up_to(900)}, ask_time));
  }

  /// An account can answer 20 of these asks in time.
  void rush(const std::string& to, int count) {
    for (int i = 0; i < count; ++i) {
      const Id id = begin("rush", 1, to).id;
      follow(id, find<Accounts>(to).ask(Work{id, 25}, 500ms));
    }
  }

  Task<> switch_lamp() {
    const auto account = find<Accounts>(any_account());
    const Id id = begin("lamp", 1).id;
    auto switching_on = account.ask(Switch{id, true}, ask_time);
    const auto is_on = co_await std::move(switching_on);
    if (!is_on.ok()) {
      co_return;
    }
    if (random().chance(0.5)) {
      history_.add({"on", id});
      co_return;
    }
    auto switching_off = account.ask(Switch{id, false}, ask_time);
    const auto is_off = co_await std::move(switching_off);
    if (is_off.ok()) {
      history_.add({"off", id});
    }
  }

  /// An account pays, is stopped and erased, and pays again.
  Task<> pay_and_erase() {
    const std::string from = "account/guest " + std::to_string(next_id_);
    for (int life = 0; life < 2 && history_.phase() == Phase::load; ++life) {
      const Span ids = begin("pay_as_guest", 1, from, "vault");
      actors::Ask<Id> paying =
          find<Accounts>(from).ask(Pay{std::nullopt, ids, "vault", Twist::none}, ask_time);
      const auto payments = co_await std::move(paying);
      report(ids.id, payments);
      if (payments.ok() && payments.value() != 1) {
        history_.add({"wrong", ids.id, 1, from, "an erased state came back"});
      }
      const bool is_erased = co_await erase_after(ids.id, from);
      if (!is_erased) {
        co_return;
      }
    }
  }

  Task<bool> erase_after(Id credit, const std::string& name) {
    co_await delay(100ms);
    auto reading = find<Accounts>("vault").ask(Read{}, ask_time);
    const auto book = co_await std::move(reading);
    const auto has_it = [credit](Span ids) {
      return ids.id <= credit && credit < ids.id + ids.count;
    };
    if (!book.ok() || std::ranges::none_of(book->credited, has_it)) {
      co_return false;
    }
    stop(name);
    co_await delay(100ms);
    using Erase = node::control::EraseState;
    const actors::ActorRef<actors::Protocol<Erase>> control{node_.control()};
    actors::Ask<Erase::Reply> erasing = control.ask(Erase{name}, ask_time);
    const auto erased = co_await std::move(erasing);
    if (erased.ok()) {
      history_.add({"erased", credit, 1, name});
    }
    co_return erased.ok();
  }

  template <class Show>
  Task<> show(const char* name) {
    auto showing = find<actors::Protocol<Show>>(name).ask(Show{}, ask_time);
    const auto shown = co_await std::move(showing);
    if (!shown.ok()) {
      history_.add({"wrong", 0, 1, name, "it shows nothing: " + shown.error().text()});
    }
  }

  Task<> read(std::span<const char* const> names, bool writes_books) {
    for (const char* name : names) {
      auto reading = find<Accounts>(name).ask(Read{}, ask_time);
      const auto book = co_await std::move(reading);
      if (!book.ok()) {
        history_.add({"wrong", 0, 1, name, "no answer at " + label() + ": " + book.error().text()});
      } else if (writes_books) {
        write("paid", book->paid, name);
        write("credited", book->credited, name);
        write("returned", book->returned, name);
        write("noted", book->noted, name);
        history_.add({"read", 0, 1, name});
      }
    }
  }

  void write(const char* what, const std::vector<Span>& spans, const char* name) {
    for (const Span ids : spans) {
      history_.add({what, ids.id, ids.count, name});
    }
  }

  Span begin(const char* what, Id count, const std::string& actor = "-",
             const std::string& to = "-") {
    history_.add({what, next_id_, count, actor, to});
    return {std::exchange(next_id_, next_id_ + count), count};
  }

  template <class T>
  void follow(Id id, actors::Ask<T> ask) {
    pipe(std::move(ask), [this, id](const actors::AskResult<T>& result) { report(id, result); });
  }

  template <class Result>
  void report(Id id, const Result& result) {
    if (result.ok()) {
      history_.add({"replied", id});
    } else {
      const bool is_not_run = result.error().kind == AskError::Kind::not_run;
      history_.add({is_not_run ? "not_run" : "may_have_run", id, 1, "-", result.error().text()});
    }
  }

  /// Traced messages keep the same promises, also between others.
  [[nodiscard]] base::TraceContext some_trace() const {
    return {1, static_cast<std::uint64_t>(next_id_), ticks_ % 3 == 0 ? 1U : 0U};
  }
  [[nodiscard]] bool is_auditor() const { return node_.id().name == "n1"; }
  [[nodiscard]] std::string label() const { return "client " + std::to_string(options_.number); }
  Id up_to(std::uint64_t max) { return 1 + static_cast<Id>(random().below(max)); }
  std::string any_of(std::span<const char* const> names) {
    return names[random().below(names.size())];
  }
  std::string any_account() { return random().chance(0.7) ? any_of(senders) : any_of(receivers); }

  node::Node& node_;
  History& history_;
  ClientOptions options_;
  Id next_id_;
  Id ticks_ = 0;
  Phase phase_ = Phase::forming;
};

}  // namespace

void spawn_client(node::Node& node, History& history, ClientOptions options) {
  // As a subscriber it always has room.
  (void)node.system()
      .spawn<Client>({.mailbox_messages_max = 1'000'000}, &node, &history, options)
      .value();
  spawn_collector(node, history, options);
  spawn_producer(node, history, options);
  spawn_crawler(node, history, options);
  spawn_leafleter(node, history, options);
  spawn_minstrel(node, history, options.number);
  spawn_purser(node, history, options.number);
  spawn_usher(node, history);
  spawn_lookout(node, history);
}

}  // namespace troupe::all_features
