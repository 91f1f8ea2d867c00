#include "clients/cpp/signal_mask.hpp"

#include <gtest/gtest.h>

#include <csignal>
#include <stdexcept>

#include "clients/cpp/client_thread.hpp"

namespace troupe::clients {
namespace {

bool blocks(int number) {
  sigset_t blocked{};
  pthread_sigmask(SIG_BLOCK, nullptr, &blocked);
  return sigismember(&blocked, number) == 1;
}

TEST(SignalMask, HoldsOnAThreadOfTheClientOnlyDuringAFunction) {
  sigset_t own{};
  sigemptyset(&own);
  sigaddset(&own, SIGUSR1);
  sigset_t before{};
  pthread_sigmask(SIG_SETMASK, &own, &before);
  const SignalMask mask = SignalMask::of_this_thread();
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  const ClientThread thread{[&] {
    mask.apply_during([] { EXPECT_TRUE(blocks(SIGUSR1) && !blocks(SIGTERM)); });
    EXPECT_TRUE(blocks(SIGTERM));
    EXPECT_THROW(mask.apply_during([] { throw std::runtime_error{"a bug"}; }), std::runtime_error);
    EXPECT_TRUE(blocks(SIGTERM));
  }};
}

}  // namespace
}  // namespace troupe::clients
