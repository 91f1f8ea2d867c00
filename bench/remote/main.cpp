// bench-remote: measures one work between two nodes over loopback TCP.

#include <cstdio>
#include <cstdlib>
#include <string_view>

#include "bench/remote/two_nodes.hpp"
#include "bench/remote/works.hpp"

int main(int argc, char** argv) {
  const std::string_view name = argc > 1 ? argv[1] : "";
  if (name == "receive") {
    return troupe::bench::receive(argc > 2 ? argv[2] : "");
  }
  if (name == "fan-out") {
    return troupe::bench::fan_out({argv + 2, argv + argc});
  }
  const std::uint64_t count = argc == 3 ? std::strtoull(argv[2], nullptr, 10) : 0;
  for (const troupe::bench::RemoteWork& work : troupe::bench::remote_works) {
    if (work.name == name && count != 0) {
      work.run(count);
      return 0;
    }
  }
  std::fprintf(stderr, "usage: bench-remote WORK COUNT\nworks:");
  for (const troupe::bench::RemoteWork& work : troupe::bench::remote_works) {
    std::fprintf(stderr, " %s", work.name.data());
  }
  std::fprintf(stderr, "\n");
  return 64;
}
