#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/payload/cell_parser.hpp"
#include "cli/payload/row_splitter.hpp"

namespace troupe::cli {

/// The fields of a message. Empty if the cluster cannot tell them.
using KnownFields = std::optional<std::vector<base::FieldSchema>>;

/// A cell of a header: "width", or "width:int" with a type.
struct ColumnTitle {
  explicit ColumnTitle(std::string_view cell);
  std::string name;
  std::optional<TypeText> type;
};

/// Says which field each column of a table fills, and makes payloads of rows. Not thread-safe.
class TableColumns {
 public:
  /// Fails for a doubled column, and for an unknown one while a field has none: that may be a typo.
  /// `key` is a column that need not be a field.
  /// Without `fields`, a column is text unless its title has a type: no guess may turn 007 into 7.
  [[nodiscard]] static Checked<TableColumns> bind(const Cells& header, const KnownFields& fields,
                                                  const std::string& key);

  /// An empty cell is an empty text for a string. Any other field is left out for it.
  [[nodiscard]] Checked<Value> payload_of(const Cells& row, CellParser& parser) const;
  /// The columns that are text only because nothing tells their type, with commas between them.
  [[nodiscard]] const std::string& untyped_names() const { return untyped_names_; }
  /// The columns that are left out because they are no field, in the same form.
  [[nodiscard]] const std::string& unused_names() const { return unused_names_; }

 private:
  struct Column {
    std::string field;  ///< empty if the column has no title
    TypeText type;
    bool is_enum = false;
    bool is_unused = false;
  };

  std::vector<Column> columns_;  ///< up to the last one with a title
  std::string untyped_names_;
  std::string unused_names_;
  std::size_t index_columns_ = 0;  ///< before the first name; they are left out
};

}  // namespace troupe::cli
