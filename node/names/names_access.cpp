#include "node/names/names_access.hpp"

#include <chrono>
#include <utility>

#include "actors/actor_ref.hpp"

namespace troupe::node {

namespace {

/// The registry repeats its request after about this time.
constexpr base::Duration answer_wait_max = std::chrono::seconds{1};

}  // namespace

void NamesAccess::look(const registry::StoreId& store, const base::NodeId& life,
                       registry::StoreRequest request, const NamesStore::Answered& done) {
  if (looker_ == nullptr) {
    looked_at_ = store;
    looker_ = parts_.open(store, life);
  }
  if (looker_ == nullptr) {
    problem_ = store.folder + "/id cannot be read, or is that of another store";
    return;
  }
  looker_->ask(life, std::move(request), [this, done](registry::StoreAnswer answer) {
    parts_.loop.post_first([done, answer = std::move(answer)] { done(answer); });
  });
}

bool NamesAccess::enter(registry::StoreId store, base::NodeId life) {
  store_ = std::move(store);
  life_ = std::move(life);
  if (looker_ != nullptr && looked_at_ != store_) {
    leave();
  }
  own_ = looker_ != nullptr ? std::move(looker_) : parts_.open(store_, life_);
  is_syncing_ = false;  // the store of the last life may never call back
  return own_ != nullptr;
}

void NamesAccess::leave() {
  if (own_ != nullptr) {
    closing_.push_back(std::move(own_));
  }
  if (looker_ != nullptr) {
    closing_.push_back(std::move(looker_));
  }
  std::erase_if(closing_, [](const auto& store) { return store->close(); });
}

void NamesAccess::ask(registry::StoreRequest request) {
  if (own_ == nullptr) {
    ask_member(request, parts_.members().size());
    return;
  }
  own_->ask(life_, std::move(request), [this](registry::StoreAnswer answer) {
    parts_.loop.post_first([this, answer = std::move(answer)] { on_answer(answer); });
  });
}

void NamesAccess::on_answer(const registry::StoreAnswer& answer) {
  if (answer.life == life_ && answer.ended == 0) {
    boot_ = answer.boot;
  }
  parts_.answered(answer);
  begin_sync();  // repeats one that has failed
}

void NamesAccess::when_synced(std::function<void(bool is_kept)> done) {
  sync_waits_.push_back({++last_wait_, boot_, std::move(done)});
  if (sync_waits_.size() == 1) {
    parts_.loop.post([this] { begin_sync(); });  // one answer may end many orders
  }
}

void NamesAccess::begin_sync() {
  if (sync_waits_.empty() || is_syncing_) {
    return;
  }
  const NamesStore::Synced done =
      parts_.loop.posting(std::bind_front(&NamesAccess::on_synced, this, last_wait_));
  if (own_ != nullptr) {
    is_syncing_ = true;
    own_->sync(done);
    return;
  }
  const std::vector<actors::AnyRef> members = parts_.members();
  if (members.empty()) {
    return;
  }
  is_syncing_ = true;
  const actors::ActorRef<actors::Protocol<SyncNames>> member{members[member_ % members.size()]};
  member.ask(SyncNames{}).then([done](actors::AskResult<std::uint64_t> boot) {
    if (boot.ok()) {
      done(boot.value());
    } else {
      done(base::Error{base::Errc::unavailable, boot.error().text()});
    }
  });
}

void NamesAccess::on_synced(std::uint64_t last_wait, const base::Result<std::uint64_t>& boot) {
  is_syncing_ = false;
  if (!boot) {
    return;  // the next answer of the store leads to another attempt
  }
  while (!sync_waits_.empty() && sync_waits_.front().number <= last_wait) {
    const SyncWait wait = std::move(sync_waits_.front());
    sync_waits_.pop_front();
    // A sync after a power cut says nothing of what was answered before the cut.
    wait.done(wait.boot == boot.value());
  }
  begin_sync();
}

/// Tries the next member if one refuses, because it cannot reach the store either.
void NamesAccess::ask_member(const registry::StoreRequest& request, std::size_t tries) {
  const std::vector<actors::AnyRef> members = parts_.members();
  if (tries == 0 || members.empty()) {
    problem_ = "no member answers that can reach the store";
    return;
  }
  const actors::ActorRef<actors::Protocol<AskNames>> member{members[member_ % members.size()]};
  member.ask(AskNames{life_, request}, answer_wait_max)
      .then([this, life = life_, request, tries](actors::AskResult<registry::StoreAnswer> result) {
        parts_.loop.post_first([=, this] {
          if (life != life_) {
            return;
          }
          if (result.ok()) {
            problem_.clear();
            on_answer(result.value());
            return;
          }
          ++member_;
          problem_ = result.error().text();
          if (result.error().kind == actors::AskError::Kind::refusal) {
            ask_member(request, tries - 1);
          }
        });
      });
}

std::string NamesAccess::place() const {
  if (store_ == registry::StoreId{}) {
    return {};
  }
  return store_.folder + (store_.machine.empty() ? "" : " on " + store_.machine) +
         (own_ != nullptr ? "" : ", reached through other nodes");
}

std::string NamesAccess::problem() const {
  const NamesStore* const store = own_ != nullptr ? own_.get() : looker_.get();
  return store != nullptr ? store->problem() : problem_;
}

}  // namespace troupe::node
