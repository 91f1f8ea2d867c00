#include "node/name_pages.hpp"

#include <iterator>
#include <optional>
#include <utility>

namespace troupe::node {

namespace {

constexpr std::size_t skipped_in_page_max = 4'096;

/// `row_for` gives nothing for an entry that is not listed.
template <class Map, class RowFor>
control::ListReply page_of(const Map& map, const control::List& request, const RowFor& row_for) {
  control::ListReply page;
  std::size_t skipped = 0;
  for (auto at = request.after < request.prefix ? map.lower_bound(request.prefix)
                                                : map.upper_bound(request.after);
       at != map.end() && at->first.starts_with(request.prefix); ++at) {
    std::optional<control::NameRow> row = row_for(at->first, at->second);
    const bool is_full = row ? page.names.size() == request.limit : ++skipped > skipped_in_page_max;
    if (request.limit > 0 && is_full) {
      page.next = std::prev(at)->first;
      return page;
    }
    if (row) {
      page.names.push_back(std::move(*row));
    }
  }
  page.total = request.after.empty() ? std::ssize(page.names) : -1;
  return page;
}

/// -1 if the prefix selects only some names of a pattern.
std::int64_t count_actors(const Catalog& catalog, const std::string& prefix) {
  if (catalog.singles() > skipped_in_page_max) {
    return -1;
  }
  std::int64_t count = 0;
  for (const auto& [name, slot] : catalog.slots()) {
    if (slot.is_single) {
      continue;
    }
    const std::string_view stem = std::string_view{slot.kind}.substr(0, slot.kind.size() - 1);
    if (stem.starts_with(prefix)) {
      count += slot.actors;
    } else if (prefix.starts_with(stem)) {
      return -1;
    }
  }
  return count;
}

}  // namespace

control::ListReply page_of_singles(const registry::Cluster& cluster, const control::List& request) {
  return page_of(cluster.records(), request,
                 [](const std::string& name, const registry::Record& record) {
                   return is_single(name) ? std::optional{row_of(record)} : std::nullopt;
                 });
}

control::ListReply page_of_actors(const Catalog& catalog, const base::NodeId& node,
                                  const control::List& request) {
  const auto row_for =
      [&](const std::string& name,
          const Catalog::Activation& activation) -> std::optional<control::NameRow> {
    const Catalog::Slot& slot = catalog.slots().at(*activation.slot);
    if (!activation.actor || slot.is_single) {
      return std::nullopt;
    }
    return control::NameRow{name,     slot.kind, node.name, slot.epoch, activation.actor.value,
                            "running"};
  };
  control::ListReply page = page_of(catalog.activations(), request, row_for);
  if (request.after.empty() && page.total < 0) {
    page.total = count_actors(catalog, request.prefix);
  }
  return page;
}

}  // namespace troupe::node
