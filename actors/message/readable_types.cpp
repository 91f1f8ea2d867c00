#include "actors/message/readable_types.hpp"

#include <algorithm>
#include <atomic>
#include <unordered_map>

#include "base/wire/same_value.hpp"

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

bool ReadableType::write_by_name(base::ByteView body, base::Bytes& out, const void* context) const {
  return decoder_.make != nullptr && decoder_.with_value([&](void* value) {
    base::WireReader reader{body, context};
    if (!decoder_.read(reader, value) || !reader.at_end()) {
      return false;
    }
    base::WireWriter writer;
    writer.by_name = true;
    decoder_.type->encode(writer, value);
    base::append(out, writer.take());
    return true;
  });
}

bool ReadableType::could_write(base::ByteView body, const void* context) const try {
  base::Bytes again;
  return write_by_name(body, again, context) && base::are_same_values(again, body);
} catch (...) {  // a field's own codec
  return false;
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
  return "#" + std::to_string(type_id);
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
      return one->write_by_name(message.body(), out, context);
    }
  }
  return false;
}

}  // namespace troupe::actors
