#include "actors/message/readable_types.hpp"

#include <algorithm>
#include <atomic>

namespace troupe::actors {

namespace {

constinit std::atomic<const ReadableType*> latest{nullptr};

}  // namespace

ReadableType::ReadableType(const MessageType& type, WriteByName write_by_name)
    : type_(type), write_by_name_(write_by_name), next_(latest.load()) {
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
      return one->write_by_name_(message.body(), out, context);
    }
  }
  return false;
}

}  // namespace troupe::actors
