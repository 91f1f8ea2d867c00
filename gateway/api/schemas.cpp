#include "gateway/api/schemas.hpp"

#include <chrono>

namespace troupe::node::gateway {

namespace {

/// Between these ages an entry is used while it is renewed.
constexpr base::Duration schema_fresh = std::chrono::seconds{1};
constexpr base::Duration schema_kept = std::chrono::seconds{5};
constexpr base::Duration describe_timeout = std::chrono::seconds{5};
constexpr std::size_t schemas_max = 1024;

}  // namespace

Schemas::Cache::Entry Schemas::Cache::find(const std::string& key) const {
  const base::MutexLock lock{mutex_};
  const auto found = entries_.find(key);
  return found == entries_.end() ? Entry{} : found->second;
}

void Schemas::Cache::put(const std::string& key, Entry entry) {
  const base::MutexLock lock{mutex_};
  if (entries_.size() >= schemas_max) {
    entries_.clear();
  }
  entries_[key] = std::move(entry);
}

std::string Schemas::key_of(const std::string& name) const {
  std::string kind = kind_of_(name);
  return kind.empty() ? name : kind;
}

Schemas::Schema Schemas::recall(const std::string& name) {
  Cache::Entry entry = known_.find(key_of(name));
  const base::Duration age = entry.schema == nullptr ? schema_kept : calls_.now() - entry.time;
  if (age >= schema_kept) {
    return nullptr;
  }
  if (age >= schema_fresh) {
    describe(name, nullptr);
  }
  return std::move(entry.schema);
}

void Schemas::describe(const std::string& name, Found found) {
  const auto [found_at, is_first] = waiting_.try_emplace(key_of(name));
  if (found) {
    found_at->second.push_back(std::move(found));
  }
  if (!is_first) {
    return;
  }
  const auto take = [this, name,
                     key = found_at->first](const Checked<control::DescribeReply>& reply) {
    const auto waiting = waiting_.extract(key);
    Checked<Schema> result = Problem{};
    if (reply.ok() && reply->kind.kind.empty() && reply->kind.messages.empty() &&
        !kind_of_(name).empty()) {
      result = Problem{503, "unavailable", "no node that hosts " + key + " answers"};
    } else if (reply.ok()) {
      result = std::make_shared<const control::KindRow>(reply->kind);
      if (key == name || key == reply->kind.kind) {
        known_.put(key, {*result, calls_.now()});
      }
    } else {
      // The message itself was not sent, however this request has ended.
      const Problem& problem = reply.error();
      result = Problem{problem.status >= 500 ? 503 : problem.status, problem.code, problem.detail};
    }
    for (const Found& one : waiting.mapped()) {
      one(result);
    }
  };
  calls_.ask_control(control::Describe{name}, describe_timeout, take);
}

void Schemas::describe_pool(const std::string& name, bool allows_unhosted, Found found) {
  describe(name, [allows_unhosted, found = std::move(found)](const Checked<Schema>& pool) {
    if (pool.ok() || pool.error().status != 404) {
      found(pool);
    } else if (allows_unhosted) {
      found(std::make_shared<const control::KindRow>());
    } else {
      Problem problem = pool.error();
      problem.detail += R"( (if its workers start later, add "allow_unhosted": true))";
      found(problem);
    }
  });
}

void Schemas::list(std::function<void(const Checked<control::TypesReply>&)> listed) {
  if (types_.ok() && calls_.now() - types_time_ < schema_fresh) {
    listed(types_);
    return;
  }
  calls_.ask_control(control::Types{}, describe_timeout,
                     [this, listed = std::move(listed)](const Checked<control::TypesReply>& types) {
                       types_ = types;
                       types_time_ = calls_.now();
                       listed(types_);
                     });
}

}  // namespace troupe::node::gateway
