#include "base/state_store.hpp"

#include "base/queue_mark.hpp"

namespace troupe::base {

void StateStore::sum_marks(const Callback<MarkSums>& done) {
  done(MarkSums{});
}

void StateStore::list_marks(const MarkQuery& /*query*/, const Callback<MarkPage>& done) {
  done(MarkPage{});
}

}  // namespace troupe::base
