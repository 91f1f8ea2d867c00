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

std::size_t CommitRequests::index_of(const StateTable::Save& save, std::size_t fresh) {
  std::uint64_t key = std::hash<std::string>{}(save.name);
  for (; const std::size_t* at = save_index.find(key); ++key) {
    if (saves[*at].epoch == save.epoch && saves[*at].name == save.name) {
      return *at;
    }
  }
  return save_index[key] = fresh;
}

void CommitRequests::add(StateTable::Save&& save) {
  const std::size_t at = index_of(save, saves.size());
  if (at == saves.size()) {
    saves.push_back(std::move(save));
  } else {
    saves[at].ahead.clear();  // the later save may change or delete these entries
    saves[at].state.apply(std::move(save.state));
    saves[at].joined.push_back(std::move(save.done));
    move_to_end(saves[at].joined, std::move(save.joined));
  }
}

void CommitRequests::append(CommitRequests later) {
  for (StateTable::Save& save : later.saves) {
    add(std::move(save));
  }
  move_to_end(opens, std::move(later.opens));
  move_to_end(queries, std::move(later.queries));
}

}  // namespace troupe::store
