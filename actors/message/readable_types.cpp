#include "actors/message/readable_types.hpp"

#include <algorithm>
#include <atomic>
#include <unordered_map>

#include "base/mutex.hpp"
#include "base/wire/read_notes.hpp"

namespace troupe::actors {

namespace {

constinit std::atomic<const ReadableType*> latest{nullptr};

constinit thread_local bool are_namesakes_gone = false;
/// What a thread has looked up since the last plugin was loaded.
struct NamesakeCache {
  const ReadableType* newest = nullptr;
  std::unordered_map<std::uint32_t, std::vector<const ReadableType*>> by_id;
  ~NamesakeCache() { are_namesakes_gone = true; }
};

struct StoredNames {
  base::Mutex mutex;
  std::unordered_map<std::uint32_t, std::string> by_id TROUPE_GUARDED_BY(mutex);
};
/// Never destroyed, because the destructor of a static object may send.
StoredNames& stored_names() {
  static auto* const names = new StoredNames;
  return *names;
}

/// The members of a map with their keys, in order. Empty for any other value.
std::vector<std::pair<std::string_view, base::ByteView>> members_of(base::ByteView map) {
  std::vector<std::pair<std::string_view, base::ByteView>> members;
  base::WireReader in{map};
  std::uint32_t count = 0;
  for (bool ok = in.enter_map(count); ok && count > 0; --count) {
    const std::byte* const begin = in.position();
    std::string_view key;
    ok = in.text(key) && in.skip();
    members.emplace_back(key, base::ByteView{begin, in.position()});
  }
  return in.failed() ? decltype(members){} : members;
}

/// The members of `original` that `map` lacks come first, because the gateway's "$body" must.
base::Bytes with_other_members(const base::Bytes& map, base::ByteView original) {
  const auto known = members_of(map);
  auto members = members_of(original);
  std::erase_if(members, [&](const auto& member) {
    return std::ranges::any_of(known, [&](const auto& one) { return one.first == member.first; });
  });
  if (members.empty() || known.empty()) {
    return map;
  }
  members.insert(members.end(), known.begin(), known.end());
  base::WireWriter out;
  out.map(members.size());
  for (const auto& [key, member] : members) {
    out.raw(member);
  }
  return out.take();
}

}  // namespace

ReadableType::ReadableType(const MessageType& type, const detail::Decoder& decoder)
    : type_(type), decoder_(decoder), next_(latest.load()) {
  while (!latest.compare_exchange_weak(next_, this)) {
  }
}

std::vector<std::uint64_t> readable_types() {
  std::vector<std::uint64_t> types;
  for (const ReadableType* one = latest.load(); one != nullptr; one = one->next_) {
    types.push_back(std::uint64_t{one->type_.id} << 32U | one->type_.shape());
  }
  std::sort(types.begin(), types.end());
  types.erase(std::unique(types.begin(), types.end()), types.end());
  return types;
}

bool ReadableType::reads(base::ByteView body, const void* context) const {
  bool is_read = false;
  bool is_in_doubt = false;
  // A copy of the list, because decoding may look too.
  for (const ReadableType* one : std::vector{readable_namesakes(type_)}) {
    base::WireReader reader{body, context};
    reader.is_guarded = true;
    const detail::Decoder& decoder = one->decoder_;
    const bool ok = decoder.make != nullptr && decoder.with_value([&](void* value) {
      return decoder.read(reader, value) && reader.at_end();
    });
    is_read = is_read || (ok && one == this);
    // It may be an older version of that one, unless the two have nothing in common.
    is_in_doubt = is_in_doubt || (reader.has_renamed_field &&
                                  reader.error().context.find("and no known one") == std::string::npos);
  }
  return is_read && !is_in_doubt;
}

base::Bytes ReadableType::add_former_names(base::ByteView body, const void* context) const {
  if (decoder_.make == nullptr) {
    return {};
  }
  base::Bytes both = decoder_.with_value([&](void* value) {
    using Note = base::WireReader::Note;
    base::ReadNotes notes;
    base::WireReader reader{body, context};
    reader.notes = &notes;
    // Its receiver must see what is doubtful in it, and not the defaults that would replace that.
    base::WireReader guarded{body, context};
    guarded.is_guarded = true;
    const bool needs_them = decoder_.read(guarded, value) && decoder_.read(reader, value) &&
                            reader.at_end() && !notes.has(Note::renamed_field) &&
                            !notes.has(Note::superseded_field);
    return needs_them ? encode_with_former_names(*decoder_.type, value) : base::Bytes{};
  });
  return both.empty() ? both : with_other_members(both, body);
}

bool lists_other_version(const std::vector<std::uint64_t>& types, std::uint32_t id,
                         std::uint32_t shape) {
  const std::uint64_t first = std::uint64_t{id} << 32U;
  const auto found = std::ranges::lower_bound(types, first);
  return found != types.end() && *found >> 32U == id &&
         !std::binary_search(found, types.end(), first | shape);
}

std::uint32_t former_id_in(const std::vector<std::uint64_t>& types, const MessageType& type) {
  const auto has = [&](std::uint32_t id) {
    return std::ranges::binary_search(types, id, {}, [](std::uint64_t one) { return one >> 32U; });
  };
  const auto former = std::ranges::find_if(type.former_names, has, base::fnv1a);
  return former == type.former_names.end() || has(type.id) ? 0 : base::fnv1a(*former);
}

base::Bytes encode_with_former_names(const MessageType& type, const void* value) {
  std::size_t count = 0;
  base::WireWriter writer;
  writer.by_name = true;
  writer.former_names = &count;
  type.encode(writer, value);
  return count > 0 ? writer.take() : base::Bytes{};
}

const std::vector<const ReadableType*>& readable_namesakes(const MessageType& type) {
  if (are_namesakes_gone) {  // the destructor of a static object sends
    static const auto* const none = new std::vector<const ReadableType*>;
    return *none;
  }
  thread_local NamesakeCache cache;
  if (const ReadableType* newest = latest.load(); std::exchange(cache.newest, newest) != newest) {
    cache.by_id.clear();
  }
  const auto [found, is_new] = cache.by_id.try_emplace(type.id);
  for (const ReadableType* one = cache.newest; is_new && one != nullptr; one = one->next_) {
    if (one->type_.id == type.id) {
      found->second.push_back(one);
    }
  }
  return found->second;
}

std::string message_name(std::uint32_t type_id) {
  for (const ReadableType* one = latest.load(); one != nullptr; one = one->next_) {
    if (one->type_.id == type_id) {
      return std::string{one->type_.name};
    }
  }
  for (const ReadableType* one = latest.load(); one != nullptr; one = one->next_) {
    if (one->type_.had_id(type_id)) {
      return std::string{one->type_.name};
    }
  }
  StoredNames& stored = stored_names();
  const base::MutexLock lock{stored.mutex};
  const auto found = stored.by_id.find(type_id);
  return found != stored.by_id.end() ? found->second : "#" + std::to_string(type_id);
}

void note_message_name(std::string_view name) {
  constexpr std::size_t names_max = 1'000;
  StoredNames& stored = stored_names();
  const base::MutexLock lock{stored.mutex};
  if (stored.by_id.size() < names_max) {
    stored.by_id.try_emplace(base::fnv1a(name), name);
  }
}

std::string advice_for_missing_message(std::string_view name) {
  return name.empty() ? "If it was renamed, list its old name in former_names of the new struct"
                      : "If it was renamed, give the new struct `static constexpr std::string_view "
                        "former_names[] = {\"" + std::string{name} + "\"};`";
}

void name_missing_message(std::string& reason) {
  constexpr std::string_view lack = "the actor's protocol has no message '";
  std::uint32_t id = 0;
  if (reason.starts_with(lack) && reason.ends_with('\'') && reason[lack.size()] == '#' &&
      base::detail::read_key(reason.substr(lack.size() + 1, reason.size() - lack.size() - 2), id)) {
    if (const std::string name = message_name(id); !name.starts_with('#')) {
      reason = std::string{lack} + name + "'. " + advice_for_missing_message(name);
    }
  }
}

base::Bytes encode_for_other_version(const MessageBlock& message) {
  base::Bytes body = encode_with_former_names(*message.type, message.value());
  if (body.empty()) {
    encode_body(message, body, true);
  }
  return body;
}

bool encode_by_name(const MessageBlock& message, base::Bytes& out, const void* context) {
  if (message.type != nullptr || message.shape() == 0 ||
      base::WireReader{message.body()}.peek() == base::WireReader::Kind::map) {
    encode_body(message, out, true);
    return true;
  }
  for (const ReadableType* one = latest.load(); one != nullptr; one = one->next_) {
    // A reply does not tell its type, but equal shapes have equal fields.
    if ((message.type_id == 0 || one->type_.id == message.type_id) &&
        one->type_.shape() == message.shape()) {
      const detail::Decoder& decoder = one->decoder_;
      return decoder.make != nullptr && decoder.with_value([&](void* value) {
        base::WireReader reader{message.body(), context};
        if (!decoder.read(reader, value) || !reader.at_end()) {
          return false;
        }
        base::WireWriter writer;
        writer.by_name = true;
        decoder.type->encode(writer, value);
        base::append(out, writer.take());
        return true;
      });
    }
  }
  return false;
}

}  // namespace troupe::actors
