#include <algorithm>
#include <cstring>
#include <map>
#include <span>
#include <vector>

#include "base/wire/former_fields.hpp"
#include "base/wire/read_notes.hpp"
#include "base/wire/wire.hpp"

namespace troupe::base::detail {

namespace {

// MessagePack adds the length of a short map, list or text to one of these first bytes.
constexpr std::size_t short_map = 0x80;
constexpr std::size_t short_list = 0x90;
constexpr std::size_t short_text = 0xA0;
constexpr std::size_t short_count_max = 15;

/// A name of up to this length is copied or compared as two pieces, which may overlap. That costs
/// less than a call of memcpy() or memcmp().
constexpr std::size_t short_name_max = 16;

template <std::size_t piece>
void copy_ends(std::byte* to, std::string_view name) {
  std::memcpy(to, name.data(), piece);
  std::memcpy(to + name.size() - piece, name.data() + name.size() - piece, piece);
}

template <std::size_t piece>
[[gnu::always_inline]] inline bool have_equal_ends(const char* a, const char* b, std::size_t size) {
  return std::memcmp(a, b, piece) == 0 &&
         std::memcmp(a + size - piece, b + size - piece, piece) == 0;
}

[[gnu::always_inline]] inline bool are_equal_names(std::string_view a, std::string_view b) {
  const std::size_t size = a.size();
  if (size != b.size()) {
    return false;
  }
  if (size < 4) {
    return size >= 2 ? have_equal_ends<2>(&a.front(), &b.front(), size) : size == 0 || a[0] == b[0];
  }
  if (size <= 8) {
    return have_equal_ends<4>(&a.front(), &b.front(), size);
  }
  return size <= short_name_max ? have_equal_ends<8>(&a.front(), &b.front(), size) : a == b;
}

/// The index of the field, or table.count. The search begins at `first`, and wraps around.
[[gnu::always_inline]] inline std::size_t find_listed_field(const ReadTable& table,
                                                            std::string_view key,
                                                            std::size_t first) {
  for (std::size_t i = first; i < table.count; ++i) {
    if (are_equal_names(key, table.names[i])) {
      return i;
    }
  }
  for (std::size_t i = 0; i < first; ++i) {
    if (are_equal_names(key, table.names[i])) {
      return i;
    }
  }
  return table.count;
}

[[gnu::always_inline]] inline bool read_first_fields(WireReader& in, const ReadTable& table,
                                                     void* const* fields, std::size_t count) {
  const ReadValue* const readers = table.readers;
  for (std::size_t i = 0; i < count; ++i) {
    if (!readers[i](in, fields[i])) [[unlikely]] {
      in.leave();
      return in.fail_inside(table.names[i]);
    }
  }
  return true;
}

/// Reads a list that was entered, and has one element for each field.
[[gnu::noinline]] bool read_exact_list(WireReader& in, const ReadTable& table,
                                       void* const* fields) {
  if (!read_first_fields(in, table, fields, table.count)) {
    return false;
  }
  in.leave();
  return true;
}

/// The list may come from an older version of the struct with fewer fields, or a newer one.
[[gnu::noinline]] bool read_list_of_any_length(WireReader& in, const ReadTable& table,
                                               void* const* fields) {
  std::uint32_t count = 0;
  if (!in.enter_array(count)) {
    return false;
  }
  // A state has its structs by name, so this was a pair or a list, whose order means nothing here.
  if (in.notes != nullptr) {
    in.note(WireReader::Note::list_as_struct, in.position());
  }
  // So has a message by name, unless a script has given a tuple.
  if (in.unmatched != nullptr && count > table.count) {
    in.leave();
    return in.fail("a struct, got a list with more elements");
  }
  if (!read_first_fields(in, table, fields, std::min<std::size_t>(count, table.count))) {
    return false;
  }
  for (std::size_t i = table.count; i < count; ++i) {
    if (!in.skip()) {
      return false;
    }
  }
  in.leave();
  return true;
}

}  // namespace

/// Writes and reads short headers and names in place, which pays for the calls through a table. All
/// other forms, and all errors, are left to the writer and the reader.
struct StructCodec::ShortForms {
  [[gnu::always_inline]] static bool write_header(WireWriter& out, std::size_t form,
                                                  std::size_t count) {
    if (count > short_count_max || out.at_ == out.end_) [[unlikely]] {
      return false;
    }
    *out.at_++ = static_cast<std::byte>(form + count);
    return true;
  }

  [[gnu::always_inline]] static void write_name(WireWriter& out, std::string_view name) {
    std::byte* const at = out.at_;
    if (name.size() > short_name_max || static_cast<std::size_t>(out.end_ - at) <= name.size())
        [[unlikely]] {
      return out.text(name);
    }
    out.at_ = at + 1 + name.size();
    *at = static_cast<std::byte>(short_text + name.size());
    if (name.size() >= 4) {
      name.size() >= 8 ? copy_ends<8>(at + 1, name) : copy_ends<4>(at + 1, name);
    } else if (name.size() >= 2) {
      copy_ends<2>(at + 1, name);
    } else if (!name.empty()) {
      at[1] = static_cast<std::byte>(name[0]);
    }
  }

  [[gnu::noinline]] static void write_entries(WireWriter& out, const WriteTable& table,
                                              const void* const* fields) {
    for (std::size_t i = 0; i < table.count; ++i) {
      write_name(out, table.names[i]);
      table.writers[i](out, fields[i]);
    }
  }

  [[gnu::noinline]] static void write_elements(WireWriter& out, const WriteTable& table,
                                               const void* const* fields) {
    for (const WriteValue write_field : std::span{table.writers, table.count}) {
      write_field(out, *fields++);
    }
  }

  static void write_fields(WireWriter& out, const WriteTable& table, const void* const* fields) {
    out.by_name ? write_entries(out, table, fields) : write_elements(out, table, fields);
  }

  [[gnu::noinline]] static void write_with_any_header(WireWriter& out, const WriteTable& table,
                                                      const void* const* fields) {
    out.by_name ? out.map(table.count) : out.array(table.count);
    write_fields(out, table, fields);
  }

  /// The present names come first. A reader that knows of the rename then skips the former ones.
  [[gnu::cold, gnu::noinline]] static void write_with_former_names(WireWriter& out,
                                                                   const WriteTable& table,
                                                                   const void* const* fields) {
    std::vector<FormerField> formers;
    table.list_former_fields(formers);
    const std::span names{table.names, table.count};
    std::map<std::string_view, std::size_t> fields_by_former_name;
    std::vector<std::string_view> dropped;
    for (const FormerField& former : formers) {
      // A derived class may have taken the former name of its base for a field of its own.
      if (std::ranges::find(names, former.name) != names.end()) {
        continue;
      }
      if (former.now.empty()) {
        dropped.push_back(former.name);
      } else if (const auto now = std::ranges::find(names, former.now); now != names.end()) {
        fields_by_former_name.emplace(former.name, now - names.begin());
      }
    }
    const std::size_t added = fields_by_former_name.size() + (dropped.empty() ? 0 : 1);
    *out.former_names += added;
    out.map(table.count + added);
    write_entries(out, table, fields);
    for (const auto& [name, field] : fields_by_former_name) {
      out.text(name);
      table.writers[field](out, fields[field]);
    }
    if (!dropped.empty()) {
      out.text(dropped_fields_key);
      out.array(dropped.size());
      for (const std::string_view name : dropped) {
        out.text(name);
      }
    }
  }

  /// Enters a list or map of exactly `count` entries. Otherwise it reads nothing. It keeps the
  /// WireLimits as WireReader::enter() does.
  [[gnu::always_inline]] static bool enter(WireReader& in, std::size_t form, std::size_t count) {
    if (count > short_count_max || in.remaining_bytes() <= (form == short_map ? 2 : 1) * count ||
        static_cast<std::size_t>(*in.at_) != form + count || in.depth_ >= in.limits_.depth_max ||
        in.elements_ + count > in.limits_.elements_max) {
      return false;
    }
    ++in.at_;
    ++in.depth_;
    if (form == short_map || !in.is_at_uncounted_number()) {
      in.elements_ += count;
    }
    return true;
  }

  [[gnu::always_inline]] static bool read_name(WireReader& in, std::string_view& name) {
    if (!in.at_end()) [[likely]] {
      const std::size_t size = static_cast<std::size_t>(*in.at_) - short_text;
      if (size < 0x20 && size < in.remaining_bytes()) [[likely]] {
        name = as_text(ByteView{in.at_ + 1, size});
        in.at_ += 1 + size;
        return true;
      }
    }
    std::string_view other;  // so that `name` can stay in registers
    const bool ok = in.text(other);
    name = other;
    return ok;
  }

  /// The part of a map that is still to be read.
  struct Rest {
    const std::byte* header;  ///< its end
    std::size_t entries;
    std::uint64_t given;  ///< a bit for each field that was read
  };

  /// Reads known fields in any order. At the first unusual thing, read_rest() takes over.
  [[gnu::noinline]] static bool read_map(WireReader& in, const ReadTable& table,
                                         void* const* fields) {
    std::size_t entries = static_cast<std::size_t>(*in.at_) - short_map;
    if (!enter(in, short_map, entries)) {
      std::uint32_t count = 0;
      if (!in.enter_map(count)) {
        return false;
      }
      entries = count;
    }
    const std::byte* const header = in.at_;
    if (table.follows_each_key || table.count >= 64) [[unlikely]] {
      return read_rest(in, table, fields, {header, entries, 0});
    }
    std::uint64_t given = 0;
    // Most writers keep the order of the fields, so each search begins behind the last field.
    for (std::size_t at = 0; entries > 0; --entries, ++at) {
      const std::byte* const entry = in.at_;
      std::string_view key;
      if (!read_name(in, key)) {
        return false;
      }
      at = find_listed_field(table, key, at);
      if (at == table.count) [[unlikely]] {
        in.at_ = entry;
        return read_rest(in, table, fields, {header, entries, given});
      }
      given |= std::uint64_t{1} << at;
      if (!table.readers[at](in, fields[at])) [[unlikely]] {
        return in.fail_inside(table.names[at]);
      }
    }
    if ((in.notes != nullptr || in.is_guarded) && given + 1 != std::uint64_t{1} << table.count) {
      return read_rest(in, table, fields, {header, 0, given});
    }
    in.leave();
    return true;
  }

  /// Also handles former, unknown and missing fields.
  [[gnu::noinline]] static bool read_rest(WireReader& in, const ReadTable& table,
                                          void* const* fields, Rest rest) {
    // The program's own struct gives this size, never the bytes.
    auto* const were_given = static_cast<bool*>(__builtin_alloca(table.count + 1));
    for (std::size_t i = 0; i < table.count; ++i, rest.given >>= 1U) {
      were_given[i] = (rest.given & 1U) != 0;
    }
    std::vector<UnknownField> unknown;
    bool has_former = false;
    for (std::size_t next = 0; rest.entries > 0; --rest.entries) {
      std::string_view key;
      if (!read_name(in, key)) {
        return false;
      }
      const bool is_former = table.follow != nullptr && table.follow(in, key, were_given);
      has_former |= is_former;
      const std::size_t at = find_listed_field(table, key, next);
      if (at != table.count) {
        were_given[at] = true;
        next = at + 1;
        if (!table.readers[at](in, fields[at])) {
          return in.fail_inside(key);
        }
        continue;
      }
      in.has_unknown_fields = true;
      if (in.notes != nullptr) {
        in.notes->all.push_back({.kind = WireReader::Note::unknown_field,
                                 .at = in.position(),
                                 .struct_name = table.struct_name,
                                 .is_dropped = is_former});
      }
      if (in.is_guarded && !is_former) {
        unknown.push_back({key, in});
      }
      if (!in.skip()) {
        return false;
      }
    }
    in.leave();
    for (std::size_t i = 0; in.notes != nullptr && i < table.count; ++i) {
      if (!were_given[i]) {
        in.notes->all.push_back({WireReader::Note::missing_field, rest.header,
                                 std::string{table.names[i]}, table.struct_name, table.kinds[i]});
      }
    }
    return !in.is_guarded ||
           ((!has_former || check_former_values(in, {rest.header, in.at_}, in.limits_, table)) &&
            check_unmatched_fields(in, std::move(unknown), table, were_given));
  }

  [[gnu::noinline]] static bool read_outermost_map(WireReader& in, const ReadTable& table,
                                                   void* const* fields) {
    UnmatchedNames unmatched;
    in.unmatched = &unmatched;
    const bool ok = read_map(in, table, fields);
    in.unmatched = nullptr;
    return ok;
  }
};

void StructCodec::write(WireWriter& out, const WriteTable& table, const void* const* fields) {
  if (out.by_name && table.list_former_fields != nullptr && out.former_names != nullptr) {
    ShortForms::write_with_former_names(out, table, fields);
  } else if (!ShortForms::write_header(out, out.by_name ? short_map : short_list, table.count)) {
    ShortForms::write_with_any_header(out, table, fields);
  } else if (table.count > 0) {
    ShortForms::write_fields(out, table, fields);
  }
}

bool StructCodec::read(WireReader& in, const ReadTable& table, void* const* fields) {
  if (in.peek() == WireReader::Kind::map) {
    return in.is_guarded && in.unmatched == nullptr
               ? ShortForms::read_outermost_map(in, table, fields)
               : ShortForms::read_map(in, table, fields);
  }
  return in.notes == nullptr && ShortForms::enter(in, short_list, table.count)
             ? read_exact_list(in, table, fields)
             : read_list_of_any_length(in, table, fields);
}

}  // namespace troupe::base::detail
