#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "clients/cpp/client_options.hpp"
#include "protocol/control_protocol.hpp"

namespace troupe::clients {

/// Reads the encoded states of a pattern, a page at a time.
///
/// Not thread-safe. Its functions throw ClientError.
class StatePages {
 public:
  /// `pattern` ends in its only `*`. The first row is the one behind the name `after`.
  StatePages(Session session, std::string_view pattern, std::string after);

  /// Blocks. Empty at the end.
  [[nodiscard]] std::optional<node::control::StateRow> next();
  /// Logs that a row has a problem, for the first one only.
  void report(const std::string& name, const std::string& problem);
  /// Gives the fields of a row to `decode`. Returns why the result may be wrong, if it may be.
  /// `encode` writes that result.
  [[nodiscard]] static std::string read(const node::control::StateRow& row,
                                        const std::function<bool(base::WireReader&)>& decode,
                                        const std::function<void(base::WireWriter&)>& encode);
  /// The state_version with which it was stored.
  [[nodiscard]] static int version_of(const node::control::StateRow& row);

  [[nodiscard]] const std::string& prefix() const { return prefix_; }

 private:
  Session session_;
  std::string failure_;
  std::string prefix_;
  node::control::StatesReply page_;
  std::size_t taken_ = 0;
  bool is_last_ = false;
  bool has_reported_ = false;
};

}  // namespace troupe::clients
