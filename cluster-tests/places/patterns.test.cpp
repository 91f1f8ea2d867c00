#include <gtest/gtest.h>

#include "actors/patterns/pipeline.hpp"
#include "cluster-tests/places/stage.hpp"

namespace troupe::places {
namespace {

using namespace std::chrono_literals;

/// Notes up to `wanted` items of a stream of the other actor, and how it ends.
void read_stream(Stage& s, CountUp request, int wanted) {
  s.tell(s.observer, s.awaiting([&s, request, wanted](Puppet& p) -> actors::Task<> {
    const auto opened = co_await s.other.ask(request);
    actors::StreamReader<int> reader{opened.value(), {.window = 2}};
    for (int i = 0; i < wanted; ++i) {
      const auto item = co_await reader.next();
      const int number = item.value_or({}).value_or(0);
      if (number == 0) {
        p.note(item.ok() ? "end" : Stage::text_of(item.error()));
        break;
      }
      p.note(std::to_string(number));
    }
  }));
}

TEST(PatternsAnywhere, AStreamKeepsItsOrder) {
  check({"1 2 3 4 5 end", anywhere | crowd}, [](Stage& s) { read_stream(s, {.last = 5}, 10); });
}

TEST(PatternsAnywhere, AStreamReportsAnException) {
  check({"may_have_run", anywhere | crowd}, [](Stage& s) {
    read_stream(s, {.last = 5, .throws = true}, 10);
    s.run(500ms);
    s.seen.erase(0, s.seen.rfind(' ') + 1);
  });
}

TEST(PatternsAnywhere, AStreamEndsWithItsReader) {
  check({"1 2 unread", anywhere | crowd}, [](Stage& s) { read_stream(s, {.last = 100}, 2); });
}

TEST(PatternsAnywhere, OneSubscriberTakesTwoTypes) {
  check({"one two", anywhere | crowd}, [](Stage& s) {
    s.in(s.other, [](Puppet& p) {
      p.subscribe<Say>("news");
      p.subscribe<Shout>("news");
    });
    s.run(500ms);
    s.in(s.observer, [](Puppet& p) {
      (void)p.publish("news", Say{"one"});
      (void)p.publish("news", Shout{"two"});
    });
  });
}

TEST(PatternsAnywhere, ASubscriptionLastsUntilTheEnd) {
  const Row row{"restarted", anywhere, {{pool, "restarted stopped", differs::worker_is_not_pool}}};
  check(row, [](Stage& s) {
    s.in(s.other, [](Puppet& p) { p.subscribe<Say>("news"); });
    s.tell(s.other, s.step(crash));
    s.run(500ms);
    s.in(s.observer, [](Puppet& p) { (void)p.publish("news", Say{"restarted"}); });
    s.run();
    s.in(s.other, quit);
    s.run();
    s.in(s.observer, [](Puppet& p) { (void)p.publish("news", Say{"stopped"}); });
  });
}

TEST(PatternsAnywhere, ATopicKeepsAPublishersOrder) {
  check({"1 2 3", anywhere | crowd}, [](Stage& s) {
    s.in(s.observer, [](Puppet& p) { p.subscribe<Say>("news"); });
    s.in(s.observer, nothing);
    s.in(s.other, [](Puppet& p) {
      ++p.count;
      for (const char* word : {"1", "2", "3"}) {
        (void)p.publish("news", Say{word});
      }
    });
  });
}

TEST(PatternsAnywhere, EachOfManyMessagesIsHandledOnce) {
  check({"200", anywhere | crowd}, [](Stage& s) {
    const Do count = s.step([&s](Puppet&) { ++s.number; });
    for (int i = 0; i < 200; ++i) {
      s.tell(s.other, count);
    }
    s.run(1s);
    s.note(std::to_string(s.number));
  });
}

TEST(PatternsAnywhere, APoolGoesOnAfterItsWorkersHaveStopped) {
  check({"ok", pool | crowd}, [](Stage& s) {
    for (int i = 0; i < 3; ++i) {
      s.in(s.other, quit);
    }
    s.note_end(s.other.ask(s.step(nothing)));
  });
}

TEST(PatternsAnywhere, APipelineThatAsksKeepsItsOrder) {
  check({"1 2 3 4 yes", anywhere | crowd}, [](Stage& s) {
    const auto count = [&s] { return ++s.number <= 4 ? std::optional{s.number} : std::nullopt; };
    const auto ask = [&s](int number) -> actors::Task<int> {
      const DoAwaiting nap = s.nap((5 - number) * 10ms);
      const auto done = co_await s.other.ask(nap);
      co_return done.ok() ? number : 0;
    };
    s.tell(s.observer, s.awaiting([&s, count, ask](Puppet& p) -> actors::Task<> {
      auto run = actors::pipeline_from(p, count).then(ask, {.workers = 3}).into([&s](int number) {
        s.note(std::to_string(number));
      });
      const auto end = co_await run.value().end();
      s.note_if(end && end->ok());
    }));
  });
}

}  // namespace
}  // namespace troupe::places
