#pragma once

namespace app {

/// `bench-app backlog ROLE …`: the nodes, the client and the proxy of backlog.py. `argv` begins
/// with the role.
int run_backlog(int argc, char** argv);

}  // namespace app
