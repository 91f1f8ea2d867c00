// The library's side of the check of layouts in base/check.hpp.
#include "base/check.hpp"

#ifdef TROUPE_UNUSUAL_LAYOUT

#include <cstdio>
#include <cstdlib>

extern "C" {
// Each file of such a library refers to this, so each program links the function below.
extern const char TROUPE_UNUSUAL_LAYOUT = 0;
[[gnu::weak]] extern const char troupe_a_file_has_the_usual_layout;
}

namespace {

// It runs before the program's constructors, which may already pass a container to the library.
[[gnu::constructor(101)]] void refuse_files_with_the_usual_layout() {
  if (&troupe_a_file_has_the_usual_layout != nullptr) {
    (void)std::fputs("Troupe was compiled with " TROUPE_UNUSUAL_FLAG
                     ", and a file of this program without it, so their containers differ. "
                     "Compile both with the same flags.\n",
                     stderr);
    std::_Exit(EXIT_FAILURE);
  }
}

}  // namespace

#endif
