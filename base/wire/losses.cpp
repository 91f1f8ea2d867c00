#include "base/wire/losses.hpp"

#include <stdexcept>
#include <string>

#include "base/wire/field_types.hpp"

namespace troupe::base::detail {

void refuse_hidden_field(const std::type_info& type, std::string_view field) {
  throw std::invalid_argument{qualified_name(type) + " has two fields with the name '" +
                              std::string{field} +
                              "', so that of a base class would be lost. Rename one of them"};
}

void refuse_empty_in_optional(const std::type_info& type) {
  throw std::invalid_argument{
      qualified_name(type) +
      " holds an empty value, such as an empty reference or a null, and would be read as an empty "
      "optional. Reset the optional, use the inner type alone, or put that into a struct"};
}

void refuse_wide_count() {
  throw std::invalid_argument{
      "a time or duration cannot be stored or sent, because its count needs more than 64 bits. "
      "Round it, or count it in a double or an integer"};
}

}  // namespace troupe::base::detail
