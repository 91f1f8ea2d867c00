#pragma once

#include <string>
#include <string_view>

#include "cluster-tests/transactions/actors.hpp"
#include "cluster-tests/transactions/run.hpp"

namespace troupe::transactions {

/// How a run has ended.
struct End {
  Answer answer = Answer::none;  ///< the last one, if the request was repeated
  bool has_other_answers = false;
  std::string error{};  ///< of the answer
  std::string crash{};  ///< the account's last exception, unless that was the run's mishap
  int cents = 0;
  int booked = 0;

  [[nodiscard]] std::string text() const;
};

/// The rewrite that the error names if Troupe must reject this pair of shape and way. Empty if the
/// pair must succeed.
[[nodiscard]] std::string_view rewrite_for(const Run& run);

/// Returns why this end breaks a promise, or else nothing. `is_disturbed` says that a node or an
/// actor has ended during the run. Without that, each run has exactly one right end.
[[nodiscard]] std::string_view judge(const Run& run, const End& end, bool is_disturbed);

}  // namespace troupe::transactions
