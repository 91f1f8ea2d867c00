#pragma once

#include <algorithm>
#include <cerrno>
#include <initializer_list>
#include <string>
#include <system_error>

#include "base/errors.hpp"
#include "base/log_journal.hpp"

namespace troupe::node {

/// How a program ends whose node could not start.
struct StartFailure {
  /// 69: an address is in use. 75: another fault that can pass. 78: a setting is wrong. Only after
  /// 78 does the systemd unit not start the node again.
  int exit_code = 78;
  std::string text;  ///< three lines: what is wrong, why, and what to do

  /// The lines for standard error.
  [[nodiscard]] std::string report(const std::string& program) const {
    return base::with_journal_prefix(base::LogLevel::error,
                                     program + ": cannot start: " + text + "\n");
  }
};

/// Whether the same start may succeed later.
[[nodiscard]] inline bool may_pass(const base::Error& error) {
  // Errc does not tell a full disk from a forbidden folder, but the context has the system's words.
  const auto names_any = [&error](std::initializer_list<int> numbers) {
    return std::ranges::any_of(numbers, [&error](int number) {
      return error.context.find(std::generic_category().message(number)) != std::string::npos;
    });
  };
  return names_any({ENOSPC, EDQUOT, EIO, EMFILE, ENFILE, ENOMEM, EADDRNOTAVAIL}) ||
         (error.code == base::Errc::unavailable &&
          !names_any({EACCES, EPERM, EROFS, ENOENT, ENOTDIR, EISDIR, ELOOP, ENAMETOOLONG}));
}

[[nodiscard]] inline StartFailure failure_of_start(const base::Error& error) {
  const auto explained = [&error](const std::string& why, const std::string& todo) {
    const bool is_explained = error.context.find("\n  why: ") != std::string::npos;
    return error.context + (is_explained ? "" : "\n  why: " + why + "\n  try: " + todo);
  };
  if (error.code == base::Errc::address_in_use) {
    return {69, explained("one program at a time can listen on an address",
                          "stop the other one, or choose another --listen or --http address")};
  }
  if (may_pass(error)) {
    return {75, explained("the machine lacks something now that the node needs",
                          "start it again when the disk has room and the network is up; if they "
                          "are, correct the setting")};
  }
  if (error.context.find(std::generic_category().message(EACCES)) != std::string::npos) {
    return {78, explained("the user that runs the node lacks this permission",
                          "give it to that user, or correct the setting")};
  }
  return {78, explained("the node cannot run as it is set up, and a restart does not change that",
                        "correct the setting; `trouped --help` shows them all")};
}

}  // namespace troupe::node
