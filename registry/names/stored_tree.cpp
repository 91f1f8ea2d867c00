#include "registry/names/stored_tree.hpp"

#include <algorithm>
#include <cstring>
#include <iterator>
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

/// How many bytes at the front are equal.
std::size_t equal_front(base::ByteView one, base::ByteView other) {
  constexpr std::size_t step = 256;  // memcmp() is quick only for many bytes
  std::size_t equal = 0;
  while (equal + step <= std::min(one.size(), other.size()) &&
         std::memcmp(&one[equal], &other[equal], step) == 0) {
    equal += step;
  }
  return static_cast<std::size_t>(
      std::ranges::mismatch(one.subspan(equal), other.subspan(equal)).in1 - one.begin());
}

}  // namespace

TreeChanged StoredTree::read(base::ByteView stored, const Record& next) {
  const bool is_whole = sizes_.empty();
  if (is_whole) {
    tree_ = {};
    differing_.add(0, Span::end);
  }
  if (std::optional<TreeChanged> change = compare(stored, next)) {
    change->is_whole = is_whole;
    tree_.update(change->tree, change->removed);
    return std::move(*change);
  }
  sizes_.clear();
  differing_.add(0, Span::end);
  tree_ = base::from_wire<Tree>(next.args).value_or(Tree{});
  return {.record = next.name, .tree = tree_, .is_whole = true};
}

/// Also notes the sizes. Null if the next bytes cannot be read name by name.
std::optional<TreeChanged> StoredTree::compare(base::ByteView stored, const Record& next) {
  const EncodedTree now = split_tree(next.args);
  TreeChanged change{.record = next.name, .tree = {.orders = now.orders}};
  base::ByteView old_bytes = split_tree(stored).names;
  base::ByteView bytes = now.names;
  std::size_t old = 0;
  const auto pass_old = [&] { old_bytes = old_bytes.subspan(sizes_[old++]); };
  const auto remove_until = [&](const std::string* name) {
    for (; old < sizes_.size() && (name == nullptr || tree_.names[old].name != *name); pass_old()) {
      change.removed.push_back(tree_.names[old].name);
    }
  };
  std::vector<std::size_t> sizes(now.count);
  std::size_t equal = 0;  // at the front of both
  for (std::size_t index = 0; index < sizes.size(); ++index) {
    // An encoded value says where it ends, so equal first bytes are an equal name.
    std::size_t& size = sizes[index] = old < sizes_.size() ? sizes_[old] : 0;
    equal = equal < size ? equal_front(bytes, old_bytes) : equal;
    if (size != 0 && size <= equal) {
      equal -= size;
    } else {
      equal = 0;
      base::WireReader in{bytes};
      size = in.skip() ? bytes.size() - in.remaining_bytes() : 0;
      auto name = base::from_wire<TreeName>(bytes.first(size));
      if (!name.ok()) {
        return std::nullopt;
      }
      remove_until(&name->name);
      change.tree.names.push_back(std::move(name).value());
      differing_.add(index, old == index && old < sizes_.size() ? index + 1 : Span::end);
    }
    bytes = bytes.subspan(size);
    if (old < sizes_.size()) {
      pass_old();
    }
  }
  if (old < sizes_.size()) {
    differing_.add(sizes.size(), Span::end);
  }
  remove_until(nullptr);
  sizes_ = std::move(sizes);
  return sizes_.empty() ? std::nullopt : std::optional{std::move(change)};
}

base::Bytes StoredTree::encode(base::ByteView stored, const Tree& next) {
  base::Bytes all = EncodedTree{next.orders, static_cast<std::uint32_t>(next.names.size())}.bytes();
  all.reserve(stored.size() + stored.size() / 8);
  base::ByteView old_bytes = split_tree(stored).names;
  std::size_t old = 0;
  std::size_t equal_bytes = 0;  // at the front of old_bytes
  const auto copy_equal = [&] {
    base::append(all, old_bytes.first(equal_bytes));
    old_bytes = old_bytes.subspan(std::exchange(equal_bytes, 0));
  };
  Span differing;
  for (const TreeName& name : next.names) {
    if (old < sizes_.size() && (&next == &tree_ || name == tree_.names[old])) {
      equal_bytes += sizes_[old++];
      continue;
    }
    copy_equal();
    base::append(all, base::to_wire(name));
    for (bool is_passed = false; !is_passed && old < sizes_.size(); ++old) {
      is_passed = tree_.names[old].name == name.name;
      old_bytes = old_bytes.subspan(sizes_[old]);
    }
    const auto index = static_cast<std::size_t>(&name - next.names.data());
    differing.add(index, old == index + 1 ? old : Span::end);
  }
  copy_equal();
  if (next.names.size() != tree_.names.size()) {
    differing.add(std::min(next.names.size(), tree_.names.size()), Span::end);
  }
  differing_ = &next == &draft_ ? differing : differing_;
  return all;
}

Tree& StoredTree::draft() {
  // A plain assignment would also copy the index of the names.
  const auto [from, to] = std::exchange(differing_, {0, Span::end});
  std::size_t same = std::min(draft_.names.size(), tree_.names.size());
  for (std::size_t i = from; i < std::min(to, same); ++i) {
    if (draft_.names[i].name != tree_.names[i].name) {
      same = i;
    } else if (draft_.names[i] != tree_.names[i]) {
      draft_.names[i] = tree_.names[i];
    }
  }
  draft_.truncate(same);
  std::ranges::copy(std::span{tree_.names}.subspan(same), std::back_inserter(draft_.names));
  draft_.orders = tree_.orders;
  return draft_;
}

Put shortened_put(base::ByteView before, Record after) {
  Put put{std::move(after)};
  base::Bytes& args = put.record.args;
  if (const auto [old, now] = std::pair{split_tree(before), split_tree(args)};
      now.begins_with(old)) {
    put.kept = static_cast<std::uint32_t>(old.names.size());
    put.kept_at = static_cast<std::uint32_t>(args.size() - now.names.size());
  } else {
    constexpr std::uint32_t step = 64;  // memcmp() is quick only for many bytes
    while (put.kept + step <= std::min(before.size(), args.size()) &&
           std::memcmp(before.last(put.kept + step).data(),
                       std::span{args}.last(put.kept + step).data(), step) == 0) {
      put.kept += step;
    }
    put.kept_at = static_cast<std::uint32_t>(args.size() - put.kept);
  }
  args.erase(args.begin() + put.kept_at, args.begin() + put.kept_at + put.kept);
  return put;
}

}  // namespace troupe::registry
