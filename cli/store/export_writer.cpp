#include "cli/store/export_writer.hpp"

#include <fmt/format.h>

#include "actors/state/unknown_fields.hpp"
#include "base/expiry_list.hpp"
#include "base/text/time_text.hpp"
#include "base/waiting_list.hpp"
#include "cli/payload/exact_json.hpp"
#include "jobs/batch/batch_fields.hpp"

namespace troupe::cli {

namespace {

std::string raw_member(base::ByteView bytes) {
  return R"("raw":)" + exact_bytes(bytes);
}

std::string value_member(const char* key, base::ByteView value) {
  const auto json = to_exact_json(value);
  return json ? fmt::format(R"("{}":{})", key, *json) : raw_member(value);
}

std::string fields_member(base::ByteView fields) {
  if (fields.empty()) {
    return R"("fields":null)";
  }
  const bool is_map = base::WireReader{fields}.peek() == base::WireReader::Kind::map;
  return is_map ? value_member("fields", fields) : raw_member(fields);
}

std::string due_member(base::WallTime due) {
  // An export has no waiting lists, so that people and every release can read it.
  if (base::WaitingList::holds(due)) {
    due = base::StateStore::due_at_once;
  }
  due = base::ExpiryList::time_of(due);
  return due == base::StateStore::never_due ? ""
                                            : fmt::format(R"("due":"{}",)", base::exact_text(due));
}

}  // namespace

void ExportWriter::on_begin(std::uint64_t states) {
  progress_.expect(states);
  if (const std::uint64_t count = names_.unreadable_entries(); count > 0) {
    on_damage(fmt::format("{} entries of the log of names cannot be read", count));
  }
  write([&] {
    return fmt::format(
        R"({{"troupe_export":{},"cluster":{},"time":"{}","epoch":{},"about_states":{}}})",
        export_format, exact_string(options_.cluster), base::exact_text(options_.time),
        names_.state().revision(), states);
  });
  for (const auto& named : names_.state().records()) {
    if (named.second.state != registry::NameState::released) {
      ++counts_.records;
      write(
          [&] { return "{" + value_member("record", base::to_wire_by_name(named.second)) + "}"; });
    }
  }
}

void ExportWriter::on_state(const store::CopiedState& copied) {
  progress_.show(++counts_.states);
  write([&] {
    name_ = exact_string(copied.name);
    return fmt::format(R"({{"state":{},"epoch":{},"version":{},{}{}}})", name_, copied.epoch,
                       copied.state.version, due_member(copied.state.due),
                       fields_member(copied.state.fields));
  });
  // A batch with too many results can be copied as it is, and must not prevent a backup.
  if (!options_.write) {
    check_batch(copied);
  }
}

/// A batch with more results than jobs has matching checksums, so the store itself cannot tell.
void ExportWriter::check_batch(const store::CopiedState& copied) {
  if (!copied.name.starts_with(node::control::batch_prefix)) {
    return;
  }
  base::Bytes fields = copied.state.fields;
  const auto status =
      base::from_wire<node::BatchFields::Status>(actors::take_field(fields, "status"));
  if (status.ok() && status->replied + status->failed > status->size) {
    on_damage(fmt::format(
        "the batch '{}' has {} results for {} jobs: an earlier release has recorded the end of a "
        "job twice. Check its results, then let it expire, or run 'troupe state rm {}'",
        status->id, status->replied + status->failed, status->size, copied.name));
  }
}

void ExportWriter::on_entry(const std::string& key, base::ByteView value) {
  ++counts_.entries;
  write([&] {
    return fmt::format(R"({{"entry":{},"of":{},{}}})", exact_string(key), name_,
                       value_member("value", value));
  });
}

ExportCounts ExportWriter::finish() {
  write([&] {
    return fmt::format(R"({{"end":true,"states":{},"entries":{},"records":{}}})", counts_.states,
                       counts_.entries, counts_.records);
  });
  return counts_;
}

void ExportWriter::write(const std::function<std::string()>& line) const {
  if (options_.write) {
    options_.write(line() + "\n");
  }
}

}  // namespace troupe::cli
