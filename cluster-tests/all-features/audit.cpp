#include "cluster-tests/all-features/audit.hpp"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <sstream>
#include <unordered_map>
#include <utility>

#include "cluster-tests/all-features/albums.hpp"
#include "cluster-tests/all-features/application.hpp"
#include "cluster-tests/all-features/films.hpp"
#include "cluster-tests/all-features/mills.hpp"
#include "cluster-tests/all-features/mishaps.hpp"
#include "cluster-tests/all-features/orders.hpp"
#include "cluster-tests/all-features/purses.hpp"

namespace troupe::all_features {

namespace {

class Audit {
 public:
  Audit(const std::vector<Event>& events, AuditOptions options) : options_(options) {
    for (const Event& event : events) {
      by_kind_[event.what].push_back(&event);
      auto& by_id = by_id_[event.what];
      for (Id i = 0; i < std::max<Id>(event.count, 1); ++i) {
        by_id[event.id + i].push_back(&event);
      }
    }
  }

  std::vector<std::string> run() {
    for (const Event* event : all("wrong")) {
      expect(false, "ready nodes give right answers", *event);
    }
    expect(all("read").size() == senders.size() + receivers.size(), "all books are read", {});
    expect(!all("credited").empty(), "the run makes payments", {});
    check_payments();
    check_order_of_credits();
    check_orders();
    check_errands();
    check_tabs();
    check_deeds();
    check_atlases();
    check_visits();
    check_verses();
    check_chimes();
    check_films();
    check_lost_freelancers();
    check_albums();
    check_leaflets();
    check_stories();
    check_pauses();
    check_canvases();
    check_limit_of(studio);
    for (const Event* limited : all("limited")) {
      check_limit_of(limited->actor);
    }
    for (const Event* crowded : all("crowded")) {
      expect(false, "a node has never more runs than workers", *crowded);
    }
    check_notes();
    check_crates();
    check_mill();
    check_lounges();
    check_handlers();
    check_started_names();
    check_epochs();
    check_topic();
    std::vector<std::string> problems;
    problems.reserve(broken_.size());
    for (const auto& [promise, example] : broken_) {
      problems.push_back(example.first + " (" + std::to_string(example.second) + " times)");
    }
    return problems;
  }

 private:
  using Events = std::vector<const Event*>;

  void check_crates() {
    for (const Event* crate : all("shipped")) {
      const std::size_t times = count("landed", crate->id);
      expect(options_.is_gentle ? times == 1 : times <= 1,
             "a drain over slow links loses and doubles no accepted message", *crate);
    }
    Id last = 0;
    for (const Event* crate : all("landed")) {
      expect(!options_.is_gentle || crate->id > last, "a drain over slow links keeps the order",
             *crate);
      last = crate->id;
    }
  }

  void check_leaflets() {
    for (const Event* job : all("leaflet_due")) {
      expect(count("leaflet_printed", job->id) > 0, "no job expires before it has run", *job);
    }
    for (const Event* job : all("leaflet_early")) {
      expect(options_.had_wrong_calendar, "no batch expires early, also after a retry", *job);
    }
  }

  void check_lounges() {
    for (const Event* lounge : all("furnished")) {
      const auto is_its = [&](const Event* event) { return event->actor == lounge->actor; };
      expect(std::ranges::any_of(all("lively"), is_its),
             "an actor that fails over runs in the end, and hears its topic", *lounge);
    }
  }

  void check_mill() {
    for (const std::string gear : gears) {
      const auto is_of_gear = [&](const Event* event) { return event->actor == gear; };
      expect(std::ranges::any_of(all("turns"), is_of_gear), "a subtree runs whole in the end",
             {"turns", 0, 1, gear});
      for (const Event* jam : all("jammed")) {
        // The events lie in one array, in the order of time.
        const auto is_later = [&](const Event* start) { return is_of_gear(start) && start > jam; };
        const bool builds_on_it =
            gear.starts_with(jam->actor) || (jam->actor == "mill/a" && gear.starts_with("mill/b"));
        expect(!builds_on_it || std::ranges::any_of(all("geared"), is_later),
               "a supervisor restarts with its subtree", *jam);
      }
    }
  }

  void check_payments() {
    for (const char* kind : {"pay", "pay_even"}) {
      for_each_id(kind, [this](const Event& pay, Id id) {
        const std::size_t paid = count("paid", id);
        const bool is_refused = pay.what == "pay_even" && id % 2 != 0;
        expect(paid <= 1, "a request with `once` is handled once", pay);
        check_outcome(pay, paid);
        expect(count("credited", id) == (is_refused ? 0 : paid),
               "a delivery takes effect exactly once, and a refused one never", pay);
        expect(count("returned", id) == (is_refused ? paid : 0),
               "a delivery comes back exactly if it is refused", pay);
      });
    }
    for (const Event* pay : all("pay_as_guest")) {
      expect(count("credited", pay->id) <= 1, "an erased sender's delivery arrives once", *pay);
      check_outcome(*pay, count("credited", pay->id));
    }
  }

  void check_orders() {
    for (const Event* place : all("place")) {
      const auto end = static_cast<JobEnd>(std::stoi(place->text));
      const std::size_t runs = count("ran", place->id);
      // An erased actor keeps an answer of `once` until a date. If the calendar leaps over that, a
      // repeated request is a new order.
      const std::size_t lives =
          options_.had_wrong_calendar ? std::max<std::size_t>(count("placed", place->id), 1) : 1;
      expect(count("filed", place->id) <= lives, "a reminder takes effect once", *place);
      expect(runs <= lives * job_attempts, "a job begins at most as often as its sender says",
             *place);
      const Event* filed = first("filed", place->id);
      if (filed == nullptr) {
        expect(runs + count("replied", place->id) == 0, "a saga ends with nobody asking", *place);
        continue;
      }
      check_outcome(*place, 1);
      const bool is_made = filed->text == "made";
      expect(is_made ? end == JobEnd::replies && runs > 0 : filed->text == "failed",
             "a job has one true result, and no reminder is early", *filed);
      expect(!options_.is_gentle || lives > 1 ||
                 (is_made == (end == JobEnd::replies) &&
                  runs == (end == JobEnd::throws ? job_attempts : 1)),
             "a move neither repeats a job nor costs it an attempt", *place);
    }
  }

  void check_errands() {
    for (const Event* errand : all("errand")) {
      const auto way = static_cast<Way>(std::stoi(errand->actor));
      const std::size_t tries = count("tried", errand->id);
      if (way == Way::ask) {
        expect(tries <= 1, "a passed-on error is no reason to repeat an ask", *errand);
        expect(count("replied", errand->id) == 0, "a passed-on error is no reply", *errand);
        check_outcome(*errand, tries);
        // Without `once`, a handler that forwards or drops its ReplyTo ends well, and is committed.
        const auto mishap = static_cast<Mishap>(std::stoi(first("mishap", errand->id)->text));
        expect(count("took_effect", errand->id) == 0 ||
                   mishap == Mishap::forwards_to_missing_name || mishap == Mishap::drops_its_reply,
               "a passed-on error undoes the handler of an ask", *errand);
        continue;
      }
      const std::size_t engaged = count("engaged", errand->id);
      const bool always_fails = errand->text == "always";
      expect(engaged <= 1, "a request with `once` is handled once", *errand);
      check_outcome(*errand, engaged);
      expect(count("took_effect", errand->id) == (always_fails || way == Way::job ? 0 : engaged),
             "a passed-on error undoes its handler, and the work takes effect once", *errand);
      if (way != Way::reminder) {
        check_notice(*errand, engaged);
      } else if (always_fails && engaged > 0) {
        check_pauses(*errand);
      }
    }
  }

  void check_chimes() {
    for (const Event* chime : all("chime")) {
      const Event* wound = first("wound", chime->id);
      const Events& strikes = of("struck", chime->id);
      check_outcome(*chime, count("wound", chime->id));
      expect(chime->text != "once" || strikes.size() <= 1, "a cancelled schedule ends", *chime);
      if (wound == nullptr || options_.had_wrong_calendar) {
        continue;
      }
      Id minute = std::stoll(wound->text) / 60;
      for (const Event* strike : strikes) {
        expect(std::stoll(strike->text) / 60 >= ++minute,
               "an occurrence is never early, and takes effect once", *strike);
      }
      // The last minute that began before the calm has been struck by its end. A chime that was
      // wound in the last second of a minute may have set its schedule in the next.
      const Id due_minute = all("calm").front()->id / 60;
      const bool is_struck = std::ranges::any_of(strikes, [&](const Event* strike) {
        const Id time = std::stoll(strike->text);
        return (chime->text == "once" || time / 60 >= due_minute) && time <= all("calm").back()->id;
      });
      expect(is_struck || due_minute <= (std::stoll(wound->text) + 1) / 60,
             "a schedule goes on with nobody asking", *chime);
    }
  }

  void check_notice(const Event& errand, std::size_t engaged) {
    const std::size_t given_up = errand.text == "always" ? engaged : 0;
    const std::size_t tries = count("tried", errand.id);
    expect(count("given_up", errand.id) == given_up &&
               count("succeeded", errand.id) == engaged - given_up,
           "failing work ends with one true notice", errand);
    expect(
        given_up == 0 || (options_.is_gentle ? tries == errand_attempts : tries <= errand_attempts),
        "a passed-on error uses one attempt", errand);
  }

  /// Of a reminder that fails for ever.
  void check_pauses(const Event& errand) {
    const Events& tries = of("tried", errand.id);
    const auto is_in_calm_time = [&, &calm = all("calm")](const Event* tried) {
      return calm.at(0) < tried && tried < calm.at(1);
    };
    expect(std::ranges::any_of(tries, is_in_calm_time),
           "no pause is longer than its policy allows, whatever the calendar did", errand);
    if (!options_.is_gentle || options_.had_wrong_calendar) {
      return;
    }
    constexpr Id pause_ms_min = 500;
    for (std::size_t i = 1; i < tries.size(); ++i) {
      expect(std::stoll(tries[i]->text) - std::stoll(tries[i - 1]->text) >= pause_ms_min,
             "failing work waits its turn", *tries[i]);
    }
  }

  void check_atlases() {
    for (const Event* revision : all("revise")) {
      const std::size_t times = count("revised", revision->id);
      expect(times <= 1, "a request with `once` is handled once", *revision);
      check_outcome(*revision, times);
    }
  }

  void check_deeds() {
    expect(!all("late_step").empty(), "the run has deeds", {});
    expect(all("purse_count").size() == 3, "all purses are read", {});
    for (const Event* purse : all("purse_count")) {
      expect(purse->id == std::stoll(purse->text),
             "a coroutine loses no update of a notice, and fields are undone with maps", *purse);
    }
    for (const Event* saga : all("saga_open")) {
      expect(false, "each StoredReplyTo is answered", *saga);
    }
    for (const Event* forgery : all("forgery")) {
      expect(count("forged", forgery->id) == 0 && forgery->text != "replied" &&
                 forgery->text != "refused",
             "a used id with other contents is rejected", *forgery);
    }
    for (const Event* event : all("deed")) {
      const Deed deed = Deed::of(*event);
      check_steps(deed, *event);
      check_answers(deed, *event);
      if (deed.way == Deed::Way::delivery || deed.way == Deed::Way::reminder) {
        check_entrusted(deed, *event);
      }
    }
  }

  void check_steps(const Deed& deed, const Event& event) {
    const std::size_t early = count("early_step", deed.id);
    const std::size_t late = count("late_step", deed.id);
    const bool refuses = deed.end == Deed::End::refuses;
    expect(early <= 1 && late <= 1, "no step of a handler takes effect twice", event);
    expect(count("early_received", deed.id) == early && count("late_received", deed.id) == late &&
               count("step_confirmed", deed.id) == early + late,
           "a delivery is stored and undone with the changes of its step", event);
    if (deed.shape == Deed::Shape::saga) {
      expect(late == early && count("pledged", deed.id) == (refuses ? 0 : early),
             "a saga that has begun ends, with nobody asking", event);
    } else if (deed.stores_a_part()) {
      // A drain awaits a kept ReplyTo only until its asker's deadline, and loses its timer (G12).
      const bool has_no_asker =
          deed.shape == Deed::Shape::kept &&
          std::ranges::any_of(all("deed_may_have_run"), [&](const Event* end) {
            return end->id == deed.id && end->text.contains("(expired)");
          });
      expect(late == early || (late < early && (!options_.is_gentle || has_no_asker ||
                                                deed.end == Deed::End::throws_at_times)),
             "only a death or an exception cuts off a handler that has stored a part", event);
    } else {
      expect(!deed.is_one_transaction() || late == early,
             "a handler is one transaction across its waits", event);
      expect(!refuses || late == 0, "a refusal undoes its handler", event);
    }
  }

  /// The answers that an asker has got, or the notices of a delivery.
  void check_answers(const Deed& deed, const Event& event) {
    const std::size_t late = count("late_step", deed.id);
    const bool refuses = deed.end == Deed::End::refuses;
    expect(count("deed_replied", deed.id) == 0 || (late == 1 && !refuses),
           "a reply means that the whole handler has taken effect", event);
    expect(count("deed_not_run", deed.id) + count("deed_attempts_used", deed.id) == 0 ||
               count("early_step", deed.id) + late == 0,
           "not_run and attempts_used mean no effect", event);
    expect(count("deed_refused", deed.id) == 0 ||
               (refuses &&
                (!deed.stores_a_part() || (late == 1 && deed.shape != Deed::Shape::reentrant))),
           "a refusal hides no part that a wait has stored", event);
  }

  void check_entrusted(const Deed& deed, const Event& event) {
    const std::size_t entrusted = count("entrusted", deed.id);
    const std::size_t given_up = count("deed_attempts_used", deed.id);
    expect(entrusted <= 1 && count("entrust_replied", deed.id) <= entrusted &&
               count("entrust_not_run", deed.id) + entrusted <= 1,
           "a request with `once` is handled once", event);
    const bool is_undone = deed.end == Deed::End::refuses && deed.shape != Deed::Shape::saga;
    expect(count("late_step", deed.id) + given_up == entrusted || is_undone,
           "a delivery or a reminder takes effect exactly once, whatever its handler's shape",
           event);
    if (deed.way == Deed::Way::delivery) {
      expect(
          count("deed_replied", deed.id) + count("deed_refused", deed.id) + given_up == entrusted,
          "a delivery to a handler of any shape ends with one notice", event);
      expect(given_up == 0 || (deed.attempts > 0 &&
                               (!options_.is_gentle || deed.end == Deed::End::throws_at_times)),
             "neither a wait nor a move costs a delivery its attempt", event);
    }
  }

  void check_tabs() {
    for (const Event* notice : all("erases_while_waiting")) {
      expect(false, "a notice waits for a coroutine", *notice);
    }
    for (const Event* tab : all("tab")) {
      const std::size_t opened = count("opened", tab->id);
      const std::size_t taken = tab->text == "refused" ? 0 : opened;
      expect(opened <= 1, "a request with `once` is handled once", *tab);
      check_outcome(*tab, opened);
      expect(count("closed", tab->id) == opened && count("still_open", tab->id) == 0,
             "an erasure is stored with the notice that asked for it", *tab);
      expect(count("charge_taken", tab->id) == taken &&
                 count("charge_returned", tab->id) == opened - taken,
             "a delivery beside an erasure ends with one true notice", *tab);
      expect(count("charged", tab->id) == taken, "an erasure wipes no later delivery", *tab);
    }
  }

  /// A death may lose a verse before its topic has numbered it.
  void check_verses() {
    for (const Event* gap : all("silent_gap")) {
      expect(!options_.is_gentle, "a subscriber that lags hears of each gap", *gap);
    }
  }

  void check_visits() {
    for (const Event* visit : all("visit")) {
      const std::size_t ends = count("visitor_left", visit->id);
      const int notices = std::stoi(visit->text);
      expect(ends == 1 || !options_.is_gentle, "self() outlasts a sleep and a move", *visit);
      expect(notices == 1 || (notices == 0 && ends == 0), "a watch gives one notice", *visit);
    }
  }

  void check_albums() {
    expect(all("albums_shown").size() == 1, "all batches are read", {});
    expect(all("serials_judged").size() == 1, "all planned batches are judged", {});
    expect(all("crawls_judged").size() == 1, "all crawls are judged", {});
    for_each_id("album", [this](const Event& album, Id id) {
      const std::size_t results = count("collected", id);
      const std::size_t runs = count("printed", id);
      expect(results == 1 || (results + runs + count("submitted", id) == 0),
             "a job of a batch has exactly one result", album);
      const std::size_t rounds = 1 + (album.text == "retry" ? 1 : 0) + count("retried_alone", id);
      expect(runs <= rounds * std::size_t{print_attempts},
             "a job of a batch begins at most as often as its attempts allow", album);
      const Event* result = first("collected", id);
      if (result == nullptr) {
        return;
      }
      const Event* seen = first("seen", id);
      expect(seen == nullptr || (album.text == "retry" && seen->text != "replied") ||
                 (seen->actor == result->actor && seen->text == result->text),
             "a result that a reader has seen keeps its position", album);
      const bool is_true =
          result->text == "replied" ? runs > 0 && !is_misprint(id)
          : result->text == "cancelled"
              ? album.text == "cancel"
              : result->text == "attempts_used" && (is_misprint(id) || !options_.is_gentle);
      expect(is_true, "a result of a batch has its true reason", *result);
      expect(!options_.is_gentle || result->text != "replied" || runs == 1,
             "a move repeats no job of a batch", *result);
    });
  }

  void check_stories() {
    expect(all("chronicle_read").size() == 1, "the history is read", {});
    for (const Event* none : all("no_story")) {
      expect(count("collected", none->id) == 0, "each job of a batch can be looked up", *none);
    }
    for (const Event* story : all("story")) {
      const Event* result = first("collected", story->id);
      const std::string end = result == nullptr ? "none" : result->text;
      expect(story->text == (end == "replied"     ? "succeeded"
                             : end == "cancelled" ? end
                                                  : "failed"),
             "a job's state is that of its result", *story);
      expect(story->text == "succeeded" || story->actor == "input",
             "a failed job keeps its message", *story);
      const Events& runs = of("printed", story->id);
      const Events& remembered = of("remembered", story->id);
      for (const Event* run : runs) {
        // A job remembers five attempts.
        expect(remembered.size() >= 5 ||
                   count_of(run->actor, remembered) >= count_of(run->actor, runs),
               "each run is in its job's history, with its node", *run);
      }
      for (const Event* attempt : remembered) {
        const bool has_run = attempt->text == "succeeded" || attempt->text == "jam";
        expect(!has_run || (count_of(attempt->actor, runs) > 0 &&
                            (attempt->text == "jam") == is_misprint(story->id)),
               "each attempt in a history has run, and ended so", *attempt);
      }
      expect((story->text == "succeeded") ==
                 (!remembered.empty() && remembered.back()->text == "succeeded"),
             "only the last attempt of a job that has succeeded has", *story);
    }
    // A calendar that leaps lets the history expire.
    for (const Event* place : options_.had_wrong_calendar ? Events{} : all("place")) {
      const Event* filed = first("filed", place->id);
      const bool has_failed =
          filed != nullptr && filed->text == "failed" && place->actor != "factory/1";
      expect(count("listed_as_failed", place->id) == (has_failed ? 1U : 0U),
             "the history of a pool has each job that came back, once", *place);
    }
  }

  void check_pauses() {
    const auto next_after = [](const Events& events, const Event* event) {
      const auto next = std::ranges::upper_bound(events, event);
      return next == events.end() ? nullptr : *next;
    };
    for (const Event* run : all("printed")) {
      const auto later = std::ranges::upper_bound(all("pool_paused"), run);
      if (later != all("pool_paused").begin()) {
        const Event* pause = *std::prev(later);
        const Event* end = next_after(all("pool_resumes"), pause);
        // It also holds for the later lives of these nodes.
        const bool was_told = pause->text.find("," + run->actor + ",") != std::string::npos;
        expect(!was_told || (end != nullptr && end < run), "no job begins in a paused pool", *run);
      }
    }
    for (const Event* pause : all("album_paused")) {
      const Event* end = first("album_resumes", pause->id);
      std::ptrdiff_t begun = 0;
      for (Id id = pause->id; id < pause->id + pause->count; ++id) {
        begun += std::ranges::count_if(of("printed", id), [&](const Event* run) {
          return run > pause && (end == nullptr || run < end);
        });
      }
      expect(begun <= std::stoi(pause->text),
             "only jobs that count as running go on in a paused batch", *pause);
    }
  }

  void check_canvases() {
    for (const Event* commission : all("commission")) {
      expect(commission->text != "stored" || count("commissioned", commission->id) == 1,
             "a request with `once` is handled once", *commission);
    }
    for (const char* fact : {"commissioned", "hung", "unveiled"}) {
      for (const Event* each : all(fact)) {
        const std::size_t sent = count("commissioned", each->id);
        expect(count("hung", each->id) == sent && count("unveiled", each->id) == sent,
               "a large message takes effect exactly once, and has one notice", *each);
      }
    }
  }

  void check_films() {
    for (const Event* film : all("film")) {
      const auto plot = static_cast<Plot>(std::stoi(film->text));
      const std::size_t filmed = count("filmed", film->id);
      const std::size_t shots = count("shot", film->id);
      check_outcome(*film, filmed);
      expect(count("take_ended", film->id) == filmed, "a steered job ends with one notice", *film);
      expect(plot == Plot::lingers ||
                 shots <= (plot == Plot::cut_at_once ? 0 : filmed * take_attempts),
             "a job begins at most as often as its sender says, and not once it is cancelled",
             *film);
      expect((count("developed", film->id) > 0) == (filmed > 0), "a bad node fails no job", *film);
      check_cut(*film);
      check_attempts(*film);
      const Event* end = first("take_ended", film->id);
      if (end == nullptr) {
        continue;
      }
      const std::string expected = plot == Plot::hangs ? "timed_out"
                                   : plot == Plot::cut_at_once || plot == Plot::cut_later
                                       ? "cancelled"
                                       : "replied";
      // A frozen process, or a loaded machine, may keep any handler beyond its limit.
      const bool has_timed_out = end->text == "timed_out";
      expect(!has_timed_out || has_run_for(film->id, time_limit_of(plot)),
             "a job has timed out only if it ran so long", *end);
      expect(end->text == expected || has_timed_out ||
                 (end->text == "attempts_used" && !options_.is_gentle),
             "a job's notice has its true reason, and a late result is dropped", *end);
    }
  }

  /// A queue that has just moved does not know all runs yet. So this looks only at those that begin
  /// well after the faults.
  void check_lost_freelancers() {
    Events steps = all("hired");
    steps.insert(steps.end(), all("dismissed").begin(), all("dismissed").end());
    steps.insert(steps.end(), all("fault").begin(), all("fault").end());
    std::ranges::sort(steps, std::less{});
    const Id calm_ms = all("calm").empty() ? 0 : all("calm").front()->id * 1'000 - 12'000;
    std::map<std::string, std::set<Id>> running;  // by process
    std::set<Id> lost;
    for (const Event* step : steps) {
      std::set<Id>& own = running[step->actor];
      if (step->what == "dismissed") {
        own.erase(step->id);
      } else if (step->what == "hired") {
        const bool was_lost = lost.erase(step->id) > 0;
        expect(!was_lost || own.empty() || std::stoll(step->text) < calm_ms,
               "a job whose worker was lost begins alone", *step);
        own.insert(step->id);
      } else if (step->text == "kill a worker") {
        // The time limit of a job that hangs may have ended its attempt before.
        std::ranges::copy_if(own, std::inserter(lost, lost.end()), [this](Id id) {
          return static_cast<Plot>(std::stoi(first("film", id)->text)) != Plot::hangs;
        });
      }
    }
  }

  /// A killed process tells no end of its run. A handler notes its start a moment after its runner.
  bool has_run_for(Id id, std::chrono::milliseconds limit) {
    const auto is_long = [limit](const Event* wrapped) {
      return std::stoll(wrapped->text) >= limit.count() * 2 / 3;
    };
    return limit.count() > 0 && (count("wrapped", id) < count("shot", id) ||
                                 std::ranges::any_of(of("wrapped", id), is_long));
  }

  /// A death may take an attempt along that had not begun. So only gentle faults skip no number.
  void check_attempts(const Event& film) {
    std::set<std::size_t> numbers;
    for (const Event* attempt : of("attempt", film.id)) {
      const std::size_t number = std::stoul(attempt->text);
      expect(numbers.insert(number).second, "no two runs have the same attempt", *attempt);
      expect(number == numbers.size() || !options_.is_gentle, "no attempt is skipped", *attempt);
    }
  }

  /// A permit that was given before the cancel may be on its way: for a moment, or for as long as a
  /// freeze or a cut lasts.
  void check_cut(const Event& film) {
    const Event* cut = first("cut", film.id);
    if (cut != nullptr) {
      const auto late = std::ranges::count_if(of("shot", film.id), [cut](const Event* shot) {
        return std::stoll(shot->text) > std::stoll(cut->text) + 2'000;
      });
      expect(late <= (options_.is_gentle ? 0 : 1), "a cancelled job that waits never begins", film);
    }
  }

  void check_limit_of(const std::string& pool) {
    Events steps = all("shot");
    steps.insert(steps.end(), all("wrapped").begin(), all("wrapped").end());
    std::erase_if(steps, [&pool](const Event* step) { return step->actor != pool; });
    std::ranges::sort(steps, std::less{});  // as in the history
    std::uint32_t running = 0;
    for (const Event* step : steps) {
      running = step->what == "shot" ? running + 1 : running - 1;
      expect(running <= studio_jobs_max || !options_.is_gentle,
             "a pool's limit of running jobs holds in the whole cluster", *step);
    }
    expect(running == 0 || !options_.is_gentle, "no stopped job keeps its worker", {});
  }

  void check_outcome(const Event& request, std::size_t effects) {
    expect(effects > 0 || count("replied", request.id) == 0, "a reply means an effect", request);
    expect(effects == 0 || count("not_run", request.id) == 0, "not_run means no effect", request);
  }

  void check_order_of_credits() {
    std::map<std::pair<std::string, std::string>, std::pair<const Event*, Id>> last;
    for_each_id("credited", [&](const Event& credit, Id id) {
      if (const Event* paid = first("paid", id)) {
        const std::pair place{paid, id};
        expect(std::exchange(last[{paid->actor, credit.actor}], place) < place,
               "deliveries keep their order", credit);
      }
    });
  }

  void check_notes() {
    for_each_id("note", [this](const Event& note, Id id) {
      const std::size_t noted = count("noted", id);
      expect(noted <= 1, "a tell arrives at most once", note);
      if (is_accepted(id)) {
        expect(noted == 1 || !options_.is_gentle, "an accepted tell arrives", note);
      } else if (count("accepted", note.id) > 0) {
        expect(noted == 0, "a tell that was not accepted does not arrive", note);
      }
    });
    std::map<std::pair<std::string, std::string>, Id> last;
    for_each_id("noted", [&](const Event& noted, Id id) {
      const Event& note = *first("note", id);
      expect(std::exchange(last[{note.actor, noted.actor}], id) < id || !options_.is_gentle,
             "one sender's tells keep their order", note);
    });
  }

  void check_handlers() {
    for (const Event* work : all("work")) {
      const std::size_t began = count("began", work->id);
      expect(began <= 1, "a request that is not idempotent begins at most once", *work);
      check_outcome(*work, began);
      expect(count("finished", work->id) == began || !options_.is_gentle,
             "a handler that waits is not cut off", *work);
    }
    for (const Event* rush : all("rush")) {
      expect(count("began", rush->id) <= 1, "an overload repeats no request", *rush);
      check_outcome(*rush, count("began", rush->id));
    }
    for (const Event* stumble : all("stumble")) {
      const std::size_t began = count("began", stumble->id);
      expect(began <= 1 || !options_.is_gentle, "an exception is no reason to repeat", *stumble);
      expect(count("credited", stumble->id) == 0, "an exception undoes its handler", *stumble);
      check_outcome(*stumble, began);
    }
  }

  void check_started_names() {
    for (const Event* on : all("on")) {
      expect(count("shines", on->id) > 0, "a confirmed start holds", *on);
    }
    for (const Event* off : all("off")) {
      expect(count("shines", off->id) == 0, "a confirmed stop holds", *off);
    }
    for (const Event* wind : all("wind")) {
      expect(count("rang", wind->id) >= count("replied", wind->id) || !options_.is_gentle,
             "an actor with a timer goes on after a drain", *wind);
    }
  }

  void check_epochs() {
    std::map<std::string, Id> newest;
    std::map<std::pair<std::string, Id>, int> late;
    for (const Event* acted : all("acted")) {
      Id& epoch = newest[acted->actor];
      epoch = std::max(epoch, acted->id);
      expect(acted->id == epoch || ++late[{acted->actor, acted->id}] <= options_.late_handlers_max,
             "only the holder acts", *acted);
    }
  }

  void check_topic() {
    std::map<std::pair<std::string, Id>, Id> last;
    for (const Event* heard : all("heard")) {
      expect(count_of(heard->actor, of("heard", heard->id)) == 1,
             "a subscriber gets a message once", *heard);
      const Id before = std::exchange(last[{heard->actor, heard->id >> 32U}], heard->id);
      expect(before < heard->id || !options_.is_gentle, "a topic keeps a publisher's order",
             *heard);
    }
    for (const Event* listens : all("listens")) {
      if (options_.is_gentle && count_of(listens->actor, all("stayed")) > 0) {
        check_subscriber(*listens);
      }
    }
  }

  void check_subscriber(const Event& listens) {
    // A new subscriber that cannot reach the topic goes on without it, and is told so.
    const auto is_own = [&](const Event* event) { return event->actor == listens.actor; };
    const auto heard = std::ranges::find_if(all("heard"), is_own);
    const auto missed = std::ranges::find_if(all("missed"), is_own);
    const Event* since = &listens;
    if (missed != all("missed").end() && (heard == all("heard").end() || *missed < *heard)) {
      since = *missed;
    }
    for_each_id("publish", [&](const Event& publish, Id id) {
      expect(&publish < since || !is_accepted(id) || count_of(listens.actor, of("heard", id)) == 1,
             "a subscriber with room misses nothing", publish);
    });
  }

  void expect(bool holds, const char* promise, const Event& about) {
    if (!holds && broken_[promise].second++ == 0) {
      std::ostringstream text;
      text << "broken: " << promise << ": " << about;
      broken_[promise].first = text.str();
    }
  }

  void for_each_id(const char* what, const std::function<void(const Event&, Id)>& visit) {
    for (const Event* event : all(what)) {
      for (Id i = 0; i < event->count; ++i) {
        visit(*event, event->id + i);
      }
    }
  }

  const Events& all(const char* what) { return by_kind_[what]; }
  const Events& of(const char* what, Id id) { return by_id_[what][id]; }
  std::size_t count(const char* what, Id id) { return of(what, id).size(); }
  const Event* first(const char* what, Id id) {
    return count(what, id) == 0 ? nullptr : of(what, id).front();
  }
  bool is_accepted(Id id) {
    const Event* accepted = first("accepted", id);
    return accepted != nullptr && accepted->count > 0;
  }
  static std::ptrdiff_t count_of(const std::string& actor, const Events& events) {
    return std::ranges::count(events, actor, &Event::actor);
  }

  const AuditOptions options_;
  // The events lie in one vector, so their addresses are in the order of time.
  std::map<std::string, Events> by_kind_;
  std::map<std::string, std::unordered_map<Id, Events>> by_id_;
  std::map<std::string, std::pair<std::string, int>> broken_;
};

}  // namespace

std::vector<std::string> audit(const std::vector<Event>& events, AuditOptions options) {
  return Audit{events, options}.run();
}

}  // namespace troupe::all_features
