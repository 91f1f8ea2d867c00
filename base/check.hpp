#pragma once

#include <string_view>

namespace troupe::base {

/// Prints the failed condition with its place to standard error and aborts.
[[noreturn]] void check_failed(const char* condition, const char* file, int line,
                               std::string_view message);

}  // namespace troupe::base

/// Aborts with the message if the condition is false, in all builds. Use it for bugs only.
#define TROUPE_CHECK(condition, message)                                           \
  do {                                                                             \
    if (!(condition)) [[unlikely]] {                                               \
      ::troupe::base::check_failed(#condition, __FILE__, __LINE__, (message));     \
    }                                                                              \
  } while (false)

// A program and the library pass structs and containers to each other, so both must lay them out
// alike. Every file that uses Troupe passes the following checks.
namespace troupe::base::detail {

struct PaddedPointer {
  char before;
  void* pointer;
};
static_assert(sizeof(PaddedPointer) == 2 * sizeof(void*),
              "Troupe's structs cannot be packed: remove -fpack-struct, or end the #pragma pack "
              "before you include Troupe's headers");

#if defined(_LIBCPP_VERSION)
#define TROUPE_UNUSUAL_FLAG "-stdlib=libc++"
#define TROUPE_UNUSUAL_LAYOUT troupe_needs_the_same_stdlib_libcxx_as_this_file
#elif defined(_GLIBCXX_DEBUG) && !_GLIBCXX_USE_CXX11_ABI
#define TROUPE_UNUSUAL_FLAG "-D_GLIBCXX_DEBUG -D_GLIBCXX_USE_CXX11_ABI=0"
#define TROUPE_UNUSUAL_LAYOUT troupe_needs_the_same_GLIBCXX_DEBUG_and_USE_CXX11_ABI_as_this_file
#elif defined(_GLIBCXX_DEBUG)
#define TROUPE_UNUSUAL_FLAG "-D_GLIBCXX_DEBUG"
#define TROUPE_UNUSUAL_LAYOUT troupe_needs_the_same_GLIBCXX_DEBUG_as_this_file
#elif !_GLIBCXX_USE_CXX11_ABI
#define TROUPE_UNUSUAL_FLAG "-D_GLIBCXX_USE_CXX11_ABI=0"
#define TROUPE_UNUSUAL_LAYOUT troupe_needs_the_same_GLIBCXX_USE_CXX11_ABI_as_this_file
#endif

#ifdef TROUPE_UNUSUAL_LAYOUT
// Only a library with the same flag defines this symbol, so its name is the linker's error. Nothing
// else knows the flags that a project has given to Troupe's targets.
extern "C" [[gnu::visibility("default")]] const char TROUPE_UNUSUAL_LAYOUT;
[[gnu::constructor]] static void demand_the_same_layout() {
  [[maybe_unused]] const char* volatile const kept = &TROUPE_UNUSUAL_LAYOUT;
}
#else
// An ordinary file may use a header without linking Troupe, so it only leaves a mark for check.cpp.
extern "C" [[gnu::used, gnu::visibility("hidden")]]
inline const char troupe_a_file_has_the_usual_layout = 0;
#endif

}  // namespace troupe::base::detail
