#include "cli/payload/column_sums.hpp"

#include <algorithm>
#include <cmath>
#include <optional>
#include <string>
#include <string_view>

#include "cli/payload/cell_parser.hpp"

namespace troupe::cli {

namespace {

/// Also in "-$1,234.50" and "12 kg", because a column of text has a total too.
std::optional<double> amount_in(std::string_view cell) {
  double digits = 0;
  double scale = 0;
  std::size_t first = cell.size();
  for (std::size_t at = 0; at < cell.size(); ++at) {
    if (cell[at] >= '0' && cell[at] <= '9') {
      first = std::min(first, at);
      digits = digits * 10 + (cell[at] - '0');
      scale *= 10;
    } else if (cell[at] == '.' || cell[at] == ',') {
      scale = 1;
    } else if (first < at || at > 3 || (cell[at] >= 'A' && cell[at] <= 'z')) {
      break;
    }
  }
  const double amount = (cell.starts_with('-') ? -digits : digits) / std::max(scale, 1.0);
  return first < cell.size() ? std::optional{amount} : std::nullopt;
}

/// Such as "Sum:", "Grand Total" or "Total March (EUR)".
bool is_label_of_totals(const std::string& cell) {
  constexpr std::string_view labels =
      " total totals subtotal sum summe gesamt gesamtsumme gesamtergebnis somme suma summa soma "
      "totale totaal razem celkem toplam Итого ИТОГО итого Всего ВСЕГО Общо Összesen 合計 合计 "
      "总计 합계 ";
  const auto is_label = [&](std::string_view word) {
    return labels.contains(' ' + folded_name(word.substr(0, word.find(':'))) + ' ');
  };
  const std::string_view text = without_blanks(std::string_view{cell}.substr(0, cell.find('(')));
  const std::size_t gap = text.find(' ');
  return gap == text.rfind(' ') &&
         (is_label(text.substr(0, gap)) || is_label(text.substr(gap + 1)));
}

}  // namespace

ColumnSums::Sign ColumnSums::add(const Cells& row) {
  columns_.resize(std::max(columns_.size(), row.size()));
  bool has_gap = false;                                // in a column that had none
  bool is_near = false;                                // a total may be rounded or out of date
  bool is_exact = true;                                // in all its numbers
  bool is_below_units = rows_ == 1 && row.size() > 1;  // it has a number below each word
  std::size_t addends = 0;
  for (std::size_t at = 0; at < row.size(); ++at) {
    Column& column = columns_[at];
    const auto amount = amount_in(row[at]);
    is_below_units &= column.filled == 0 || (amount && row[at].back() <= '9' && !column.is_number);
    column.is_number = amount.has_value();
    has_gap = has_gap || (row[at].empty() && column.filled == rows_);
    column.filled += row[at].empty() ? 0 : 1;
    if (amount) {
      const double error = std::abs(*amount - column.sum) / std::max(std::abs(column.sum), 1e-3);
      is_near = is_near || (column.addends > 0 && error < (column.addends > 1 ? 0.25 : 1e-3));
      is_exact = is_exact && error < 1e-3;
      addends = std::max(addends, column.addends);
      column.sum += *amount;
      column.addends += *amount != 0 ? 1 : 0;
    }
  }
  const auto has_label = [&] { return std::ranges::any_of(row, is_label_of_totals); };
  are_labels_data_ = rows_++ == 0 ? has_label() : are_labels_data_;
  const bool has_totals = (has_gap && is_exact && addends >= (row.front().empty() ? 2U : 3U)) ||
                          ((has_gap || is_near) && !are_labels_data_ && has_label());
  return has_totals ? Sign::totals : is_below_units ? Sign::units_above : Sign::none;
}

}  // namespace troupe::cli
