#pragma once

#include <functional>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/expiry_store.hpp"
#include "base/queue_mark.hpp"
#include "base/state_store.hpp"

namespace troupe::store::testing {

/// A process with a store. Destroying it is the process's death.
class StoreProcess {
 public:
  virtual ~StoreProcess() = default;
  virtual StateStore& store() = 0;
  /// In a simulation: does everything until nothing is left to do.
  virtual void run() {}

  /// These wait for the answer.
  base::Result<State> open(const std::string& name, std::uint64_t epoch) {
    return wait<State>([&](auto done) { store().open(name, epoch, done); });
  }
  base::Result<void> save(const std::string& name, std::uint64_t epoch, State state) {
    return wait<void>([&](auto done) { store().save(name, epoch, std::move(state), done); });
  }
  base::Result<State> read(const std::string& name) {
    return wait<State>([&](auto done) { store().read(name, done); });
  }
  base::Result<void> erase(const std::string& name) {
    return wait<void>([&](auto done) { store().erase(name, done); });
  }
  base::Result<std::vector<StateStore::Row>> list(const std::string& prefix) {
    return wait<std::vector<StateStore::Row>>([&](auto done) { store().list(prefix, done); });
  }
  base::Result<std::vector<StateStore::Due>> list_due(const StateStore::DueQuery& query) {
    return wait<std::vector<StateStore::Due>>([&](auto done) { store().list_due(query, done); });
  }
  base::Result<std::vector<std::string>> keep_due_at_once(const std::vector<std::string>& names) {
    return wait<std::vector<std::string>>([&](auto done) { store().keep_due_at_once(names, done); });
  }
  base::Result<StateStore::Page> list_page(const StateStore::PageQuery& query) {
    return wait<StateStore::Page>([&](auto done) { store().list_page(query, done); });
  }
  base::Result<StateStore::EntryPage> read_entries(const StateStore::EntryQuery& query) {
    return wait<StateStore::EntryPage>([&](auto done) { store().read_entries(query, done); });
  }
  base::Result<void> set_fields(const std::string& name, const base::Bytes& fields) {
    return wait<void>([&](auto done) { store().set_fields(name, fields, done); });
  }
  base::Result<base::MarkSums> sum_marks() {
    return wait<base::MarkSums>([&](auto done) { store().sum_marks(done); });
  }
  base::Result<base::MarkPage> list_marks(const base::MarkQuery& query) {
    return wait<base::MarkPage>([&](auto done) { store().list_marks(query, done); });
  }
  base::ExpiryStore& expiry() { return dynamic_cast<base::ExpiryStore&>(store()); }
  base::Result<std::vector<base::ExpiredState>> list_expired(const StateStore::DueQuery& query) {
    return wait<std::vector<base::ExpiredState>>(
        [&](auto done) { expiry().list_expired(query, done); });
  }
  base::Result<std::size_t> remove_unchanged(const std::vector<base::StateRemoval>& removals) {
    return wait<std::size_t>([&](auto done) { expiry().remove_unchanged(removals, done); });
  }

 private:
  template <class T, class Call>
  base::Result<T> wait(Call call) {
    const auto answer = std::make_shared<std::promise<base::Result<T>>>();
    call([answer](const base::Result<T>& result) { answer->set_value(result); });
    run();
    return answer->get_future().get();
  }
};

/// Where the states of several processes lie: the subject of the conformance suite.
class StateMedium {
 public:
  virtual ~StateMedium() = default;
  [[nodiscard]] virtual std::unique_ptr<StoreProcess> start() = 0;
  /// The database is killed, where there is one besides the processes, and started again.
  virtual void stop_database() {}
  virtual void start_database() {}
};

/// Null if this machine lacks what the engine needs.
using MakeMedium = std::function<std::unique_ptr<StateMedium>()>;

}  // namespace troupe::store::testing
