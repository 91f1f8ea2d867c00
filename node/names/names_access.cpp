#include "node/names/names_access.hpp"

#include <chrono>
#include <utility>

#include "actors/actor_ref.hpp"

namespace troupe::node {

namespace {

/// The registry repeats its request after about this time.
constexpr base::Duration answer_wait_max = std::chrono::seconds{1};

}  // namespace

bool NamesAccess::enter(registry::StoreId store, base::NodeId life) {
  store_ = std::move(store);
  life_ = std::move(life);
  own_ = parts_.open(store_, life_);
  return own_ != nullptr;
}

void NamesAccess::leave() {
  if (own_ != nullptr) {
    closing_.push_back(std::move(own_));
  }
  std::erase_if(closing_, [](const auto& store) { return store->close(); });
}

void NamesAccess::ask(registry::StoreRequest request) {
  if (own_ == nullptr) {
    ask_member(request, parts_.members().size());
    return;
  }
  own_->ask(life_, std::move(request), [this](registry::StoreAnswer answer) {
    parts_.loop.post([this, answer = std::move(answer)] { parts_.answered(answer); });
  });
}

bool NamesAccess::ask_for(const base::NodeId& life, registry::StoreRequest request,
                          NamesStore::Answered done) {
  if (own_ == nullptr) {
    return false;
  }
  own_->ask(life, std::move(request), std::move(done));
  return true;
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
        parts_.loop.post([=, this] {
          if (life != life_) {
            return;
          }
          if (result.ok()) {
            problem_.clear();
            parts_.answered(result.value());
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
  return own_ != nullptr ? own_->problem() : problem_;
}

}  // namespace troupe::node
