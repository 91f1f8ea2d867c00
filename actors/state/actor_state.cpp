#include "actors/state/actor_state.hpp"

#include <stdexcept>
#include <string>

namespace troupe::actors {

void ActorState::load(base::StateStore::State stored) {
  version_ = stored.version;
  stored_ = stored.version;
  good_ = std::move(stored.fields);
  is_loaded_ = true;
}

void ActorState::restore(Actor& actor, const void* context) {
  decode(actor, good_, context);
  good_.clear();
  encode(actor, good_);
}

void ActorState::decode(Actor& actor, base::ByteView all, const void* context) {
  is_unchanged_ = false;
  unknown_.clear();
  unknown_count_ = 0;
  if (!all.empty()) {
    base::WireReader in{all, context};
    std::uint32_t count = 0;
    bool ok = in.enter_map(count);
    for (std::uint32_t i = 0; ok && i < count; ++i) {
      const std::size_t begin = all.size() - in.remaining_bytes();
      std::string_view name;
      ok = in.text(name);
      const StateFields::Read read =
          ok ? fields_.decode(actor, name, in) : StateFields::Read::failed;
      if (read == StateFields::Read::unknown) {
        ok = in.skip();
        const std::size_t end = all.size() - in.remaining_bytes();
        base::append(unknown_, all.subspan(begin, end - begin));
        ++unknown_count_;
      } else if (read == StateFields::Read::failed) {
        ok = in.fail_inside(name);
      }
    }
    if (!ok) {
      throw std::runtime_error{"its stored state does not fit its class: " + in.error().context};
    }
  }
}

void ActorState::roll_back(Actor& actor, base::Bytes fields, const void* context) {
  next_.clear();
  encode(actor, next_);
  if (next_ != fields) {
    decode(actor, fields, context);
  }
}

void ActorState::encode(const Actor& actor, base::Bytes& out) const {
  base::WireWriter writer{std::move(out)};
  writer.by_name = true;
  writer.map(fields_.count + unknown_count_);
  fields_.encode(actor, writer);
  writer.raw(unknown_);
  out = writer.take();
}

bool ActorState::note_changes(const Actor& actor) {
  if (std::exchange(is_unchanged_, false)) {
    return false;
  }
  next_.clear();
  encode(actor, next_);
  if (next_ == good_) {
    return false;
  }
  if (next_.size() > bytes_max) {
    throw std::length_error{"its state would take " + std::to_string(next_.size()) +
                            " bytes, and may take " + std::to_string(bytes_max)};
  }
  good_.swap(next_);
  ++version_;
  return true;
}

void ActorState::settle() {
  for (Output& output : fresh_) {
    held_.push_back({version_, std::move(output)});
  }
  fresh_.clear();
}

std::optional<ActorState::Output> ActorState::take_stored() {
  if (held_.empty() || held_.front().version > stored_) {
    return std::nullopt;
  }
  Output output = std::move(held_.front().output);
  held_.pop_front();
  return output;
}

std::vector<ActorState::Output> ActorState::take_all() {
  settle();
  std::vector<Output> all;
  for (Held& held : std::exchange(held_, {})) {
    all.push_back(std::move(held.output));
  }
  stored_ = version_;
  return all;
}

}  // namespace troupe::actors
