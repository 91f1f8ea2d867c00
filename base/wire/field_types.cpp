#include "base/wire/field_types.hpp"

#include <cxxabi.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <memory>

#include "base/wire/read_notes.hpp"
#include "base/wire/wire.hpp"

namespace troupe::base::detail {

namespace {

/// Stored variants have these names, so the list must not change.
constexpr std::pair<std::string_view, std::string_view> spellings[] = {
    {"(anonymous namespace)::", ""},
    {"[abi:cxx11]", ""},
    {"__cxx11::", ""},
    {"__1::", ""},
    {"_V2::", ""},
    {", ", ","},
    {" >", ">"},
    {"basic_string<char,std::char_traits<char>,std::allocator<char>>", "string"}};

/// nlohmann-json has its version and its options in an inline namespace. Since 3.11.3, basic_json
/// also has one more argument, which is void.
std::string without_json_version(std::string name) {
  constexpr std::string_view scope = "nlohmann::";
  for (std::size_t at = 0; (at = name.find(scope, at)) != std::string::npos;) {
    at += scope.size();
    const std::string_view rest = std::string_view{name}.substr(at);
    if (const std::size_t end = rest.find("::");
        end != std::string::npos && (rest.starts_with("json_abi") || rest.starts_with("json_v3"))) {
      name.erase(at, end + 2);
    }
    constexpr std::string_view document = "basic_json<";
    constexpr std::string_view added = ",void>";
    if (!std::string_view{name}.substr(at).starts_with(document)) {
      continue;
    }
    std::size_t end = at + document.size();
    for (int depth = 1; depth > 0 && end < name.size(); ++end) {
      depth += name[end] == '<' ? 1 : name[end] == '>' ? -1 : 0;
    }
    if (std::string_view{name}.substr(0, end).ends_with(added)) {
      name.erase(end - added.size(), added.size() - 1);
    }
  }
  return name;
}

/// Whether the tag is the name, or the name without its first namespaces.
bool is_end_of_name(std::string_view tag, std::string_view name) {
  return name.ends_with(tag) &&
         (name == tag || name.substr(0, name.size() - tag.size()).ends_with("::"));
}

/// The length of the namespaces with which both names begin.
std::size_t shared_scope(std::string_view a, std::string_view b) {
  const auto equal = static_cast<std::size_t>(std::ranges::mismatch(a, b).in1 - a.begin());
  const std::size_t last = a.substr(0, std::min(equal, a.find('<'))).rfind("::");
  return last == std::string_view::npos ? 0 : last + 2;
}

}  // namespace

std::string qualified_name(const std::type_info& type) {
  const std::unique_ptr<char, void (*)(void*)> readable{
      abi::__cxa_demangle(type.name(), nullptr, nullptr, nullptr), std::free};
  std::string name = readable ? readable.get() : type.name();
  for (const auto& [from, to] : spellings) {
    for (std::size_t at = 0; (at = name.find(from, at)) != std::string::npos;) {
      name = name.substr(0, at).append(to).append(name, at + from.size());
    }
  }
  return name;
}

VariantTags::VariantTags(std::initializer_list<Alternative> alternatives) {
  for (const Alternative& one : alternatives) {
    all_.push_back({std::string{one.name}, std::string{"::"} += qualified_name(*one.type), {}});
  }
  for (Names& one : all_) {
    if (std::ranges::count(all_, one.bare, &Names::bare) == 1) {
      one.tag = one.bare;
      continue;
    }
    std::size_t scope = one.qualified.size();
    for (const Names& other : all_) {
      if (other.bare == one.bare) {
        scope = std::min(scope, shared_scope(one.qualified, other.qualified));
      }
    }
    // A bare name keeps the meaning that it has for a writer without namesakes.
    scope -= std::ranges::count(all_, one.qualified.substr(scope), &Names::bare) > 0 ? 2 : 0;
    std::string tag = one.qualified.substr(scope);
    for (int number = 2; std::ranges::count(all_, tag, &Names::tag) > 0; ++number) {
      tag = fmt::format("{}#{}", one.qualified.substr(scope), number);  // one type, twice
    }
    one.tag = std::move(tag);
  }
}

std::vector<std::size_t> VariantTags::find(std::string_view tag) const {
  std::vector<std::size_t> found;
  for (std::size_t i = 0; i < all_.size(); ++i) {
    if (all_[i].tag == tag) {
      return {i};
    }
    if (all_[i].bare == tag || is_end_of_name(tag, all_[i].qualified)) {
      found.push_back(i);
    }
  }
  // Writers keep the version in the tag, because nodes up to 0.5.0 know no other one.
  constexpr std::size_t tag_bytes_max = 16'384;  // bounds the work for a tag from the network
  if (!found.empty() || tag.size() > tag_bytes_max ||
      tag.find("basic_json<") == std::string::npos) {
    return found;
  }
  // If json and ordered_json are the alternatives, their tags lack the namespaces.
  const auto plain = [](std::string_view name) {
    return without_json_version(
        std::string{name.starts_with("basic_json<") ? "nlohmann::" : ""}.append(name));
  };
  const std::string wanted = plain(tag);
  for (std::size_t i = 0; i < all_.size(); ++i) {
    if (plain(all_[i].tag) == wanted) {
      return {i};
    }
    if (is_end_of_name(wanted, plain(all_[i].qualified))) {
      found.push_back(i);
    }
  }
  return found;
}

std::size_t VariantTags::choose(std::string_view tag, const WireReader& in, void* scratch,
                                Decode decode) const {
  std::vector<std::size_t> found = find(tag);
  if (found.empty() && tag == "int") {
    found = find("float");  // an integer may become a float, as in a field
  }
  if (found.size() > 1) {
    // The writer had no namesakes, or could not tell them apart. The fields must leave no doubt.
    std::vector<std::size_t> exact;
    std::erase_if(found, [&](std::size_t index) {
      ReadNotes notes;
      WireReader trial = in;
      trial.notes = &notes;
      trial.has_unknown_fields = false;
      const bool fits = decode(trial, scratch, index) && !trial.has_unknown_fields;
      if (fits && notes.all.empty()) {
        exact.push_back(index);
      }
      return !fits;
    });
    if (exact.size() == 1) {
      found = exact;
    }
  }
  if (found.size() != 1) {
    return std::variant_npos;
  }
  if (const std::string& present = all_[found.front()].tag; in.notes != nullptr && present != tag) {
    in.note(WireReader::Note::renamed_tag, in.position(), present);
  }
  return found.front();
}

std::string VariantTags::text() const {
  std::string text;
  for (const Names& one : all_) {
    text.append(text.empty() ? "" : "|").append(one.tag);
  }
  return text;
}

bool is_tuple_name(std::string_view name) {
  return name.substr(0, name.find('#')) == tuple_name;
}

std::string TupleFieldNames::operator[](std::size_t position) const {
  return std::to_string(position);
}

bool read_tuple(WireReader& in, std::initializer_list<TupleElement> elements) {
  // The command line and the gateway of 0.3.0 write each struct of a schema as a map.
  const bool is_map = in.peek() == WireReader::Kind::map;
  std::uint32_t count = 0;
  if (!(is_map ? in.enter_map(count) : in.enter_array(count))) {
    return false;
  }
  // Elements have no names, so a reader could not tell which one was added or dropped.
  if (count != elements.size()) {
    return in.fail(std::to_string(elements.size()) + " elements, got " + std::to_string(count));
  }
  std::vector<bool> were_read(is_map ? count : 0);
  for (std::size_t i = 0; i < count; ++i) {
    std::size_t position = i;
    if (is_map) {
      std::string_view key;
      std::string digits;
      if (!in.key(key, digits) || !read_key(key, position) || position >= count ||
          were_read[position]) {
        return in.fail("a list, or each of the keys 0 to " + std::to_string(count - 1));
      }
      were_read[position] = true;
    }
    const TupleElement& element = elements.begin()[position];
    if (!element.read(in, element.value)) {
      return in.fail_inside(std::to_string(position));
    }
  }
  in.leave();
  return true;
}

}  // namespace troupe::base::detail
