#include "actors/observe/own_metrics.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "base/log.hpp"
#include "base/text/characters.hpp"

namespace troupe::actors {

namespace {

constexpr std::size_t label_bytes_max = 255;

void check_metric_word(const std::string& word) {
  const auto is_letter = [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); };
  const auto fits = [&](char c) { return is_letter(c) || (c >= '0' && c <= '9') || c == '_'; };
  if (word.empty() || !is_letter(word.front()) || !std::ranges::all_of(word, fits)) {
    throw std::invalid_argument{"'" + word +
                                "' is no name for a metric or a label: begin with a letter, and "
                                "use only letters, digits and _"};
  }
}

}  // namespace

void OwnMetrics::add(const std::string& name, double amount, Labels labels) {
  check_metric_word(name);
  if (!name.ends_with("_total") || name.starts_with("troupe_") || name.starts_with("process_")) {
    throw std::invalid_argument{"the name of the metric '" + name +
                                "' must end in _total, and not begin with troupe_ or process_"};
  }
  if (!__builtin_isfinite(amount) || amount < 0) {
    throw std::invalid_argument{"the metric '" + name + "' only grows: add 0 or more"};
  }
  for (auto& [label, value] : labels) {
    check_metric_word(label);
    if (label == "le" || label == "quantile") {
      throw std::invalid_argument{"Prometheus reserves the label '" + label +
                                  "' for histograms and summaries: give it another name"};
    }
    value = base::escaped(std::string_view{value}.substr(0, label_bytes_max));
  }
  // For Prometheus an empty label is none.
  std::erase_if(labels, [](const auto& label) { return label.second.empty(); });
  const base::MutexLock lock{mutex_};
  if (all_.size() >= names_max && !all_.contains(name)) {
    throw std::invalid_argument{"no room for the metric '" + name + "': a program may have " +
                                std::to_string(names_max) + "; put what varies into a label"};
  }
  auto& series = all_[name];
  if (series.size() >= series_max && !series.contains(labels)) {
    labels = {{"overflow", "true"}};
  }
  series[std::move(labels)] += amount;
}

OwnMetrics::All OwnMetrics::all() const {
  const base::MutexLock lock{mutex_};
  return all_;
}

}  // namespace troupe::actors
