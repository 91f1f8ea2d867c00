#include "node/process/witness_link.hpp"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstddef>

namespace troupe::node {
namespace {

TEST(WitnessLink, SendsEachChangeOnceAndNeverWaits) {
  const int witness = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  auto* const any = reinterpret_cast<sockaddr*>(&address);
  socklen_t size = sizeof address;
  ASSERT_EQ(::bind(witness, any, sizeof address.sun_family), 0);
  ASSERT_EQ(::getsockname(witness, any, &size), 0);
  const auto received = [witness] {
    std::vector<std::uint64_t> lives;
    base::Bytes bytes(1'024);
    for (ssize_t got = 0; (got = ::recv(witness, bytes.data(), bytes.size(), 0)) > 0;) {
      const auto note = base::ByteView{bytes}.first(static_cast<std::size_t>(got));
      lives.push_back(base::from_wire<control::WitnessNote>(note).value().life.incarnation);
    }
    return lives;
  };

  WitnessLink link{{&address.sun_path[1], size - offsetof(sockaddr_un, sun_path) - 1}};
  for (const std::uint64_t life : {1U, 1U, 2U}) {
    link.tell({.life = {"n1", life}});
  }
  EXPECT_EQ(received(), (std::vector<std::uint64_t>{1, 2}));
  for (std::uint64_t life = 3; life <= 2'000; ++life) {
    link.tell({.life = {"n1", life}});
  }
  EXPECT_LT(received().size(), 1'998U);
  link.tell({.life = {"n1", 2'000}});
  EXPECT_EQ(received(), std::vector<std::uint64_t>{2'000})
      << "a note that found no room is repeated";
  ::close(witness);
}

}  // namespace
}  // namespace troupe::node
