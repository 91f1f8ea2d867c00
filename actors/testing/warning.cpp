#include "actors/testing/warning.hpp"

#include <cstdio>
#include <set>

#include "base/mutex.hpp"

namespace troupe::testing::detail {

namespace {

struct PrintedWarnings {
  base::Mutex mutex;
  std::set<std::string> texts TROUPE_GUARDED_BY(mutex);
};

PrintedWarnings& printed_warnings() {
  static auto* const printed = new PrintedWarnings;  // a static kit may end after it
  return *printed;
}

}  // namespace

void warn(const std::string& text) {
  PrintedWarnings& printed = printed_warnings();
  const base::MutexLock lock{printed.mutex};
  if (printed.texts.insert(text).second) {
    (void)std::fprintf(stderr, "warning of the test kit: %s\n", text.c_str());
  }
}

void forget_warnings() {
  PrintedWarnings& printed = printed_warnings();
  const base::MutexLock lock{printed.mutex};
  printed.texts.clear();
}

}  // namespace troupe::testing::detail
