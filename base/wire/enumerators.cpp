#include "base/wire/enumerators.hpp"

#include <algorithm>

namespace troupe::base {

namespace {

/// The arguments in "print() [with auto ...values = {A, B}]" of GCC, and in "print() [values = <A,
/// B>]" of Clang. With -fno-pretty-templates, GCC writes "print<A, B>()".
std::vector<std::string_view> printed_arguments(std::string_view printed) {
  constexpr std::string_view usual = "values = ";
  const std::size_t list = printed.find(usual);
  std::size_t begin = (list != printed.npos ? list + usual.size() : printed.find('<')) + 1;
  std::vector<std::string_view> arguments;
  // The name of the enum may have commas and brackets, as in Box<int, '>'>::Side.
  for (std::size_t at = begin, depth = 1; at < printed.size() && depth > 0; ++at) {
    switch (printed[at]) {
      case '\'': at = std::min(printed.find('\'', at + 2), printed.size() - 1); break;
      case '(':
      case '<':
      case '{': ++depth; break;
      case ')':
      case '>':
      case '}': --depth; break;
      default: break;
    }
    if (depth == 0 || (depth == 1 && printed[at] == ',')) {
      arguments.push_back(printed.substr(begin, at - begin));
      begin = at + 2;
    }
  }
  return arguments;
}

}  // namespace

const Enumerator* find_enumerator(const Enumerators& all, std::string_view name) {
  const auto found = std::ranges::find(all, name, &Enumerator::name);
  return found == all.end() ? nullptr : &*found;
}

void add_enumerator(Enumerators& all, std::string_view name, std::int64_t number) {
  if (find_enumerator(all, name) == nullptr) {
    all.insert(std::ranges::upper_bound(all, number, {}, &Enumerator::number),
               {std::string{name}, number});
  }
}

std::string numbers_text(const Enumerators& all) {
  std::string text;
  for (const Enumerator& one : all) {
    text.append(text.empty() ? "" : ", ").append(one.name).append(" = ");
    text += std::to_string(one.number);
  }
  return text;
}

void detail::add_printed(Enumerators& all, std::string_view printed, std::int64_t first,
                         std::size_t count) {
  const std::vector<std::string_view> arguments = printed_arguments(printed);
  if (arguments.size() != count) {
    return;  // a name with a wrong number would be worse than no name
  }
  for (std::size_t i = 0; i < count; ++i) {
    const std::string_view argument = arguments[i];
    const std::string_view name = argument.substr(argument.find_last_of(":)") + 1);
    if (!name.empty() && name.find_first_of("-0123456789") != 0) {
      add_enumerator(all, name, first + static_cast<std::int64_t>(i));
    }
  }
}

}  // namespace troupe::base
