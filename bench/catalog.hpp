#pragma once

#include <array>
#include <string_view>

namespace troupe::bench {

/// A work that troupe-bench hands to another program.
struct CatalogEntry {
  std::string_view name;
  /// A path below bench/. Empty for a work of bench-nodes.
  std::string_view script;
  /// bench-nodes reads its arguments by these words: a choice, STORE or URL, or else a number.
  std::string_view arguments;
  std::string_view summary;
};

inline constexpr auto catalog = std::to_array<CatalogEntry>({
    {"app", "app/app.py", "[--help]", "an application on three nodes, and other systems"},
    {"soak", "app/soak.py", "[--help]", "what grows over time, with a fault each minute"},
    {"load", "app/load.py", "[--help]", "too much work, many nodes, and a killed one"},
    {"saturation", "app/saturation.py", "[--help]", "what goes on while all threads are busy"},
    {"backlog", "app/backlog.py", "[--help]", "waiting work, large pools and values, slow links"},
    {"peers", "peers/durable/main.py", "[--help]", "beside durable runtimes and job queues"},
    {"records", "app/records.py", "[--help]", "YCSB's A, B and C, against PostgreSQL and Redis"},
    {"quiet", "app/quiet.py", "[--help]", "a trickle of requests, against plain PostgreSQL"},
    {"cores", "app/cores.py", "[--help]", "handlers that take time, and one remote ask"},
    {"door", "app/door.py", "[ASKS [WINDOW]] [--skip-later]",
     "stored asks by HTTP, asyncio and --each-line"},
    {"threads", "app/threads.py", "[--help]", "each thread's time for a request, and its ceiling"},
    {"celery", "app/jobs.py", "[JOBS] [--skip-later]",
     "stored jobs in C++ and Python, against Celery"},
    {"ray", "app/batches.py", "RAY [TASKS] [--skip-later]",
     "a stored batch in C++ and Python, against Ray"},
    {"isolation", "app/isolation.py", "[--help]",
     "own processes and commands, against Ray, xargs and GNU parallel"},
    {"history", "app/history.py", "[--help]",
     "views among many finished batches, and the bytes of a job's history"},
    {"plans", "app/plans.py", "[--help]", "chains, delayed batches, and checkpoints in a drain"},
    {"queue", "app/one_queue.py", "[--help]", "counts of a million single jobs, and their cost"},
    {"expiry", "app/expiry.py", "[--help]", "what the expiry of a single job costs"},
    {"backup", "app/backup.py", "STORE [STATES]", "time and memory of export and import"},
    {"in-turn", "app/in_turn.py", "OTHER [JOBS [ROUNDS]] [--help]",
     "the speed of the works, against another build"},
    {"count", "app/count.py", "[OTHER] [--help]",
     "instructions, messages and commits of one operation, against another build"},
    {"batches", "", "busy|growth|large|hot-key STORE JOBS [--skip-later]",
     "a client's batches on three nodes"},
    {"client", "", "STORE ASKS", "a client's asks against those of a member"},
    {"durable", "", "renew|map|sleeping|late|ids|jobs|python-jobs STORE COUNT [--skip-later]",
     "reminders, a StoredMap, ids of once, and jobs on one node"},
    {"growth", "", "[SUBJECT]",
     "one operation beside 1, 10 and 100 times as many actors, children, clients and more"},
    {"names", "", "look-up|by-name|by-reference|ask-by-name|ask-by-reference|wake COUNT",
     "what a name costs beside a reference"},
    {"saves", "", "URL [--skip-later]",
     "saves in PostgreSQL as a table grows, and a very large state"},
    {"stalls", "", "STORE ACTORS [--skip-later]",
     "the longest ask during ls, state ls and a drain"},
    {"steering", "", "throwing|urgent|waiting|absent|commands STORE JOBS [--skip-later]",
     "jobs that throw, wait or are urgent, on three nodes"},
});

}  // namespace troupe::bench
