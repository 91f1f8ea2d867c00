#include "cli/payload/table_columns.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <utility>

#include "base/text/characters.hpp"
#include "base/text/suggest.hpp"

namespace troupe::cli {

namespace {

const base::FieldSchema* field_of_column(const std::string& name,
                                         const std::vector<base::FieldSchema>& fields) {
  const base::FieldSchema* similar = nullptr;
  std::size_t count = 0;
  for (const base::FieldSchema& field : fields) {
    if (field.name == name) {
      return &field;
    }
    if (folded_name(field.name) == folded_name(name)) {
      similar = &field;
      ++count;
    }
  }
  return count == 1 ? similar : nullptr;
}

Problem unknown_column(const std::string& name, const std::vector<base::FieldSchema>& fields) {
  std::vector<std::string> names(fields.size());
  std::ranges::transform(fields, names.begin(), &base::FieldSchema::name);
  const std::string shown = base::abridged(name, 40);
  const std::string hint = base::did_you_mean(folded_name(shown), names);
  return {ExitCode::payload, "the column '" + shown + "' is no field of the message",
          "its fields are: " + (names.empty() ? "none" : fmt::to_string(fmt::join(names, ", "))),
          hint + (hint.empty() ? "rename" : " Rename") + " the column, or remove it"};
}

}  // namespace

ColumnTitle::ColumnTitle(std::string_view cell) : name(without_blanks(cell)) {
  const std::size_t colon = name.rfind(':');
  if (colon == std::string::npos) {
    return;
  }
  auto parsed = parse_type(without_blanks(std::string_view{name}.substr(colon + 1)));
  if (parsed.ok() && parsed->kind != TypeText::Kind::structure) {
    type = std::move(*parsed);
    name = std::string{without_blanks(std::string_view{name}.substr(0, colon))};
  }
}

Checked<TableColumns> TableColumns::bind(const Cells& header, const KnownFields& fields,
                                         const std::string& key) {
  const TypeText text{.kind = TypeText::Kind::text};
  TableColumns table;
  std::set<std::string> taken;
  std::optional<Problem> unknown;
  for (const std::string& cell : header) {
    const ColumnTitle title{cell};
    Column& column = table.columns_.emplace_back(Column{title.name, title.type.value_or(text)});
    if (title.name.empty()) {
      // pandas and R write the numbers or names of the rows first, under no name.
      table.index_columns_ += table.columns_.size() == table.index_columns_ + 1 ? 1 : 0;
      continue;
    }
    if (const auto* field = fields ? field_of_column(title.name, *fields) : nullptr) {
      column = {field->name, parse_type(field->type).value_or(text), field->enum_at(0) != nullptr};
    } else if (!key.empty() && folded_name(title.name) == folded_name(key)) {
      column.field = key;
    } else if (fields) {
      unknown = unknown ? unknown : unknown_column(title.name, *fields);
      column.is_unused = true;
      table.unused_names_ += (table.unused_names_.empty() ? "" : ", ") + title.name;
      continue;
    } else if (!title.type) {
      table.untyped_names_ += (table.untyped_names_.empty() ? "" : ", ") + title.name;
    }
    if (!taken.insert(column.field).second) {
      return Problem{ExitCode::payload,
                     "two columns are named '" + base::abridged(column.field, 40) + "'",
                     "a field has one value", "remove or rename one of them"};
    }
  }
  const auto has_column = [&](const base::FieldSchema& field) {
    return taken.contains(field.name);
  };
  if (unknown && fields && !std::all_of(fields->begin(), fields->end(), has_column)) {
    return std::move(*unknown);
  }
  while (!table.columns_.empty() && table.columns_.back().field.empty()) {
    table.columns_.pop_back();
  }
  return table;
}

Checked<Value> TableColumns::payload_of(const Cells& row, CellParser& parser) const {
  if (row.size() < columns_.size()) {
    return Problem{ExitCode::payload,
                   fmt::format("the row has {} of {} cells", row.size(), columns_.size()),
                   "it may be cut off, or have another separator than the header",
                   "give it a cell for each column, also an empty one, or remove it"};
  }
  Value::Object payload;
  payload.reserve(columns_.size());
  for (std::size_t at = index_columns_; at < row.size(); ++at) {
    const bool is_empty = without_blanks(row[at]).empty();
    if (at >= columns_.size() || columns_[at].field.empty()) {
      if (is_empty) {
        continue;
      }
      return Problem{
          ExitCode::payload,
          fmt::format("cell {}, '{}', has no column", at + 1, base::abridged(row[at], 40)),
          "the header has no name at this place",
          "put a cell that contains the separator between quotes, name or remove the column, or "
          "pass a title with --skip-lines"};
    }
    const Column& column = columns_[at];
    if (column.is_unused || (is_empty && column.type.kind != TypeText::Kind::text)) {
      continue;
    }
    // A pool without a schema has no check but this one.
    const TypeText& scalar = column.type.inner.empty() ? column.type : column.type.inner.front();
    if (scalar.kind == TypeText::Kind::duration && lacks_unit(without_blanks(row[at]))) {
      return Problem{
          ExitCode::payload,
          column.field + ": the duration " + base::abridged(row[at], 40) + " has no unit",
          {},
          "write it like 90s or 1500ms"};
    }
    auto value = parser.parse(row[at], column.type);
    if (const std::string_view name = without_blanks(row[at]);
        !value.ok() && column.is_enum && name.find_first_of("[{") != 0) {
      value = Value{std::string{name}};  // encode_compact() knows the names
    }
    if (!value.ok()) {
      return at_place(column.field, value.error());
    }
    payload.emplace_back(column.field, std::move(*value));
  }
  return Value{std::move(payload)};
}

}  // namespace troupe::cli
