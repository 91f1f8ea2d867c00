#include "base/state_store.hpp"

#include "base/queue_mark.hpp"

namespace troupe::base {

void StateStore::State::apply(State save) {
  version = save.version;
  fields = std::move(save.fields);
  has_same_fields = has_same_fields && save.has_same_fields;  // the first may have changed them
  packed = std::move(save.packed);
  due = save.due;
  is_gone = save.is_gone;
  entries.merge(save.entries);  // leaves those whose keys are taken
  for (auto& [key, value] : save.entries) {
    entries[key] = std::move(value);
  }
}

void StateStore::read_entries(EntryQuery query, Callback<EntryPage> done) {
  read(std::move(query.name), [done = std::move(done)](Result<State> state) {
    done(state ? Result<EntryPage>{EntryPage{std::move(state).value()}} : state.error());
  });
}

void StateStore::sum_marks(const Callback<MarkSums>& done) {
  done(MarkSums{});
}

void StateStore::list_marks(const MarkQuery& /*query*/, const Callback<MarkPage>& done) {
  done(MarkPage{});
}

}  // namespace troupe::base
