# libstdc++ 16 waits for a std::latch or an atomic inside its shared library. ThreadSanitizer does
# not see the load that ends such a wait, and would report a race on all that the wait has ordered.
# So each test program tells it of that load.
set(wait _ZNSt8__detail11__wait_implEPKvRNS_16__wait_args_baseE)
file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/tsan_waits.cpp @ONLY CONTENT [[
#include <atomic>
using namespace std::__detail;
extern "C" void __tsan_acquire(const void* address);
__wait_result_type real_wait(const void* address, __wait_args_base& args) asm("__real_@wait@");
__wait_result_type seen_wait(const void* address, __wait_args_base& args) asm("__wrap_@wait@");
__wait_result_type seen_wait(const void* address, __wait_args_base& args) {
  const __wait_result_type result = real_wait(address, args);
  if (args._M_order != __ATOMIC_RELAXED) {
    __tsan_acquire(address);
  }
  return result;
}
]])
add_library(troupe_tsan_waits OBJECT ${PROJECT_BINARY_DIR}/tsan_waits.cpp)
target_compile_features(troupe_tsan_waits PRIVATE cxx_std_23)
target_link_options(troupe_tsan_waits INTERFACE LINKER:--wrap=${wait})
