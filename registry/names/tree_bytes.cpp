#include "registry/names/tree_bytes.hpp"

#include <cstring>
#include <limits>
#include <utility>

namespace troupe::registry {

namespace {

/// An encoded tree, with its names still as bytes.
struct EncodedTree {
  std::uint64_t orders = 0;
  std::uint32_t count = 0;
  base::ByteView names{};

  [[nodiscard]] base::Bytes bytes() const {
    base::WireWriter out;
    out.array(2);
    out.unsigned_integer(orders);
    out.array(count);
    base::Bytes all = out.take();
    all.insert(all.end(), names.begin(), names.end());
    return all;
  }
  [[nodiscard]] bool begins_with(const EncodedTree& other) const {
    return other.count > 0 && other.count <= count && other.names.size() <= names.size() &&
           std::memcmp(names.data(), other.names.data(), other.names.size()) == 0;
  }
};

/// Has no names if the bytes are not as to_wire() writes them.
EncodedTree split_tree(base::ByteView bytes) {
  base::WireReader in{bytes};
  EncodedTree tree;
  std::uint32_t fields = 0;
  if (!in.enter_array(fields) ||
      !in.unsigned_integer(tree.orders, std::numeric_limits<std::uint64_t>::max()) ||
      !in.enter_array(tree.count)) {
    return {};
  }
  const base::Bytes head = tree.bytes();
  if (head.size() > bytes.size() || std::memcmp(head.data(), bytes.data(), head.size()) != 0) {
    return {};
  }
  tree.names = bytes.subspan(head.size());
  return tree;
}

}  // namespace

base::Bytes encode_grown(const Tree& tree, base::ByteView before, std::size_t known) {
  const EncodedTree old = split_tree(before);
  if (old.count != known) {
    return base::to_wire(tree);
  }
  base::Bytes all =
      EncodedTree{tree.orders, static_cast<std::uint32_t>(tree.names.size()), old.names}.bytes();
  for (const TreeName& name : std::span{tree.names}.subspan(known)) {
    const base::Bytes more = base::to_wire(name);
    all.insert(all.end(), more.begin(), more.end());
  }
  return all;
}

std::optional<Tree> decode_growth(base::ByteView before, base::ByteView after) {
  const auto [old, now] = std::pair{split_tree(before), split_tree(after)};
  if (!now.begins_with(old)) {
    return std::nullopt;
  }
  const EncodedTree more{now.orders, now.count - old.count, now.names.subspan(old.names.size())};
  auto growth = base::from_wire<Tree>(more.bytes());
  return growth.ok() ? std::optional{std::move(growth).value()} : std::nullopt;
}

Put shortened_put(base::ByteView before, Record after) {
  Put put{std::move(after)};
  base::Bytes& args = put.record.args;
  if (const auto [old, now] = std::pair{split_tree(before), split_tree(args)};
      now.begins_with(old)) {
    put.kept = static_cast<std::uint32_t>(old.names.size());
    put.kept_at = static_cast<std::uint32_t>(args.size() - now.names.size());
    args.erase(args.begin() + put.kept_at, args.begin() + put.kept_at + put.kept);
  }
  return put;
}

}  // namespace troupe::registry
