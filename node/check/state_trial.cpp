#include "node/check/state_trial.hpp"

#include <exception>
#include <map>
#include <tuple>
#include <utility>
#include <vector>

#include "actors/activation.hpp"
#include "actors/scheduler/step_scheduler.hpp"
#include "actors/state/field_values.hpp"
#include "actors/state/work_entries.hpp"
#include "registry/slots.hpp"

namespace troupe::node {

namespace {

/// What the objects leave behind, such as timers and children, ends only with their sandbox. But
/// each ended sandbox keeps some kilobytes too; see sink_memory.hpp.
constexpr std::size_t sandbox_bytes_max = std::size_t{8} << 20U;
constexpr std::size_t bytes_per_trial = 1'024;

/// Takes the place of the tried object in its cell, so that on_start() and on_stop() do not run.
class TrialStandIn : public actors::Actor {
 public:
  using Protocol = actors::Protocol<>;

  /// The cell may still have functions that refer to the object.
  explicit TrialStandIn(std::unique_ptr<Actor> tried) : tried_(std::move(tried)) { stop(); }

 private:
  std::unique_ptr<Actor> tried_;
  TROUPE_STATE()
};

/// Keeps the address of a reference, and discards its messages.
class DiscardingSink final : public actors::MessageSink {
 public:
  DiscardingSink(actors::SystemCore& core, actors::ActorAddress address)
      : MessageSink(core), address_(std::move(address)) {}

  base::Outcome deliver(actors::Envelope&& envelope) override {
    const actors::Envelope discarded = std::move(envelope);
    return base::Outcome::accepted;
  }
  [[nodiscard]] actors::ActorAddress address_of(base::ActorId actor) const override {
    return {address_.node, actor, address_.name};
  }

 private:
  actors::ActorAddress address_;
};

}  // namespace

/// An actor system whose scheduler never runs, in a cluster without other actors.
class StateTrial::Sandbox final : public actors::Names, public actors::RefResolver {
 public:
  explicit Sandbox(const Kinds& kinds) : kinds_(kinds) {
    system_.set_names(this);
    system_.set_resolver(this);
  }
  ~Sandbox() override { system_.abandon(); }
  Sandbox(const Sandbox&) = delete;
  Sandbox& operator=(const Sandbox&) = delete;

  /// Calls `make` where the constructor of an actor with this name would run.
  void construct(const Kind& kind, const std::string& name, const actors::ActorFactory& make) {
    const auto spawned = system_.spawn_any(
        type_for(kind), [&make] { return std::make_unique<TrialStandIn>(make()); }, {.name = name},
        nullptr);
    (void)actors::Activation::behind(spawned.value().sink()).runnable().run({});
  }

  actors::MessageSink* sink_for(const actors::ActorAddress& address) override {
    auto& sink = sinks_[{address.node.name, address.node.incarnation, address.name}];
    if (!sink) {
      sink = std::make_unique<DiscardingSink>(system_.core(), address);
    }
    return sink.get();
  }
  actors::AnyRef find_any(const std::string& name) override { return ref_for({{}, {}, name}); }
  [[nodiscard]] std::string key_of(const std::string& name) const override {
    const auto kind = kinds_.host_of(name);
    return kind ? std::string{registry::key_of(name, kind->name)} : std::string{};
  }
  [[nodiscard]] std::vector<actors::Member> members() const override { return {}; }
  void start_any(const std::string& /*name*/) override {}
  void stop(const std::string& /*name*/) override {}
  void subscribe_any(const std::string& /*topic*/, actors::Subscription /*wanted*/) override {}
  base::Outcome publish_any(const std::string& topic, actors::Envelope&& message) override {
    return sink_for({{}, {}, topic})->deliver(std::move(message));
  }

 private:
  /// A constructor may call what its own class allows, such as watch() or deliver().
  const actors::ActorType& type_for(const Kind& kind) {
    const auto [known, is_new] = types_.try_emplace(kind.type, *kind.type);
    if (actors::ActorType& type = known->second; is_new) {
      type.state = actors::actor_type<TrialStandIn>().state;
      type.dispatch = actors::actor_type<TrialStandIn>().dispatch;
      silence(type.terminated);
      silence(type.undelivered);
      silence(type.unhandled);
    }
    return known->second;
  }
  template <class... Arguments>
  static void silence(void (*&handler)(Arguments...)) {
    if (handler != nullptr) {
      handler = [](Arguments...) {};
    }
  }

  using SinkKey = std::tuple<std::string, std::uint64_t, std::string>;

  const Kinds& kinds_;
  std::map<const actors::ActorType*, actors::ActorType> types_;
  std::map<SinkKey, std::unique_ptr<DiscardingSink>> sinks_;
  base::SteadyClock clock_;
  actors::StepScheduler scheduler_{base::Random{1}};
  actors::ActorSystem system_{{.own_threads = false}, clock_, scheduler_};
};

StateTrial::StateTrial(const Kinds& kinds) : kinds_(kinds) {}

StateTrial::~StateTrial() = default;

StateTrial::Sandbox& StateTrial::sandbox_for(std::size_t bytes) {
  if (!sandbox_ || sandbox_bytes_ > sandbox_bytes_max) {
    sandbox_bytes_ = 0;
    sandbox_.reset();
    sandbox_ = std::make_unique<Sandbox>(kinds_);
  }
  sandbox_bytes_ += bytes;
  return *sandbox_;
}

base::Result<void> StateTrial::read(const actors::detail::Decoder& decoder,
                                    base::ByteView body) try {
  if (decoder.make == nullptr) {
    return {};  // a reply without a default constructor is never decoded
  }
  const actors::RefResolver* const references = &sandbox_for(body.size());
  return decoder.with_value([&](void* value) -> base::Result<void> {
    base::WireReader reader{body, references};
    reader.is_guarded = true;
    if (!decoder.read(reader, value)) {
      return reader.error();
    }
    return {};
  });
} catch (const std::exception& error) {  // a field's own codec
  return base::Error{base::Errc::malformed, error.what()};
}

StateTrial::Verdict StateTrial::run(const Kind& kind, const std::string& name,
                                    base::StateStore::State state) {
  Verdict verdict{.refusal = "its object was not made"};
  sandbox_for(bytes_per_trial + state.fields.size()).construct(kind, name, [&] {
    std::unique_ptr<actors::Actor> object;
    try {
      actors::FieldValues values{*kind.type->state, actors::Activation::current().decode_context()};
      for (const auto& [key, entry] : std::exchange(state.entries, {})) {
        sandbox_bytes_ += key.size() + entry.size();
        values.load_entry(key, entry);
      }
      values.load(actors::without_stored_work(std::move(state.fields)));
      object = kind.prepare({}).value()();
      if (object) {
        actors::StateChanges changes = values.restore(*object, name);
        // A start ends with this too, and fails if a converted map cannot be stored.
        (void)values.note_changes(*object, false);
        verdict = {.changes = std::move(changes)};
      }
    } catch (const std::exception& error) {
      verdict.refusal = error.what();
    } catch (...) {
      verdict.refusal = "its constructor or on_upgrade() has thrown";
    }
    return object;
  });
  return verdict;
}

}  // namespace troupe::node
