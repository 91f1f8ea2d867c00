#pragma once

#include <string>
#include <utility>
#include <vector>

#include "clients/cpp/client_options.hpp"
#include "protocol/batch_protocol.hpp"

namespace troupe::clients {

/// Sets and steers the stored schedule of one name.
///
/// Thread-safe. Its functions block, and throw ClientError.
class ScheduleLink {
 public:
  ScheduleLink(Session session, std::string name)
      : session_(std::move(session)), name_(std::move(name)) {}

  /// Those whose names begin with `prefix`, by name. The log names one that cannot be read.
  [[nodiscard]] static std::vector<node::control::ScheduleStatus> list(const Session& session,
                                                                       const std::string& prefix);

  [[nodiscard]] node::control::ScheduleChanged set(const node::control::SetSchedule& set) const;
  [[nodiscard]] node::control::ScheduleStatus show() const;
  [[nodiscard]] node::control::ScheduleStatus run() const;
  [[nodiscard]] node::control::ScheduleStatus pause(bool resumes) const;
  [[nodiscard]] node::control::ScheduleStatus remove() const;

 private:
  template <class M>
  [[nodiscard]] typename M::Reply ask(const M& message, const std::string& verb) const;
  template <class M>
  [[nodiscard]] node::control::ScheduleStatus steer(M command, const std::string& verb) const;

  Session session_;
  std::string name_;
};

}  // namespace troupe::clients
