#include "store/commit_requests.hpp"

#include <iterator>
#include <utility>

namespace troupe::store {

namespace {

template <class T>
void move_to_end(std::vector<T>& to, std::vector<T>&& from) {
  to.insert(to.end(), std::move_iterator{from.begin()}, std::move_iterator{from.end()});
}

}  // namespace

void CommitRequests::SaveCallbacks::operator()(const base::Result<void>& result) const {
  first(result);
  for (const auto& done : later) {
    done(result);
  }
}

std::size_t CommitRequests::index_of(const StateTable::Save& save, std::size_t fresh) {
  std::uint64_t key = std::hash<std::string>{}(save.name);
  for (; const std::size_t* at = save_index.find(key); ++key) {
    if (saves[*at].epoch == save.epoch && saves[*at].name == save.name) {
      return *at;
    }
  }
  return save_index[key] = fresh;
}

void CommitRequests::add(StateTable::Save&& save, SaveCallbacks&& done) {
  const std::size_t at = index_of(save, saves.size());
  if (at == saves.size()) {
    saves.push_back(std::move(save));
    save_callbacks.push_back(std::move(done));
  } else {
    saves[at].ahead.clear();  // the later save may change or delete these entries
    saves[at].state.apply(std::move(save.state));
    save_callbacks[at].later.push_back(std::move(done.first));
    move_to_end(save_callbacks[at].later, std::move(done.later));
  }
}

void CommitRequests::append(CommitRequests later) {
  for (std::size_t i = 0; i < later.saves.size(); ++i) {
    add(std::move(later.saves[i]), std::move(later.save_callbacks[i]));
  }
  move_to_end(opens, std::move(later.opens));
  move_to_end(open_callbacks, std::move(later.open_callbacks));
  move_to_end(queries, std::move(later.queries));
}

}  // namespace troupe::store
