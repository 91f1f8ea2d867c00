#include "cli/store/export_reader.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <istream>
#include <map>
#include <set>
#include <stdexcept>
#include <utility>

#include "base/text/characters.hpp"
#include "base/text/time_text.hpp"
#include "cli/payload/exact_json.hpp"
#include "cli/payload/line_reader.hpp"
#include "registry/messages.hpp"

namespace troupe::cli {

using base::Result;

namespace {

class BadLine : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

/// The members of one line. Each can be taken once. Functions throw BadLine.
class ExportLine {
 public:
  /// Leaves room for all later epochs.
  static constexpr std::uint64_t number_max = registry::epoch_max / 2;

  explicit ExportLine(std::string_view json) {
    auto parsed = from_exact_json(json);
    if (!parsed) {
      throw BadLine{parsed.error().context};
    }
    bytes_ = std::move(parsed).value();
    base::WireReader in{bytes_, nullptr, exact_limits};
    std::uint32_t count = 0;
    if (in.enter_map(count)) {
      for (std::string_view key; count > 0 && in.text(key); --count) {
        members_[key] = take_value(in, bytes_);
      }
    }
    if (in.failed()) {
      throw BadLine{"expected one JSON object in each line"};
    }
  }

  [[nodiscard]] bool has(std::string_view key) const { return members_.contains(key); }
  void ignore(std::string_view key) { members_.erase(key); }

  base::ByteView value(std::string_view key) {
    const auto member = members_.extract(key);
    if (member.empty()) {
      throw BadLine{fmt::format(R"("{}" is missing)", key)};
    }
    return member.mapped();
  }

  std::string text(std::string_view key) {
    base::WireReader in{value(key)};
    if (base::ByteView bytes; in.peek() == base::WireReader::Kind::binary && in.binary(bytes)) {
      return std::string{base::as_text(bytes)};
    }
    if (std::string_view read; in.text(read)) {
      return std::string{read};
    }
    throw BadLine{fmt::format(R"("{}" must be a text)", key)};
  }

  std::uint64_t number_or(std::string_view key, std::uint64_t number) {
    if (has(key) && !base::WireReader{value(key)}.unsigned_integer(number, number_max)) {
      throw BadLine{fmt::format(R"("{}" must be a whole number from 0 to {})", key, number_max)};
    }
    return number;
  }

  /// The MessagePack of this member, or the bytes of "raw".
  base::Bytes content(std::string_view key) {
    const bool is_raw = has("raw");
    const std::string raw = is_raw ? text("raw") : "";
    const base::ByteView bytes = is_raw ? base::as_bytes(raw) : value(key);
    return {bytes.begin(), bytes.end()};
  }

  void require_all_taken() const {
    if (!members_.empty()) {
      throw BadLine{fmt::format(R"("{}" does not belong in this line)", members_.begin()->first)};
    }
  }

 private:
  base::Bytes bytes_;
  std::map<std::string_view, base::ByteView> members_;
};

/// The latest due time that serves a reminder.
base::WallTime time_of_reminder(base::ByteView reminder) {
  base::WireReader in{reminder};
  std::uint32_t count = 0;
  base::WallTime time;
  return in.enter_array(count) && base::wire_decode(in, time)
             ? std::max(time, base::StateStore::due_at_once + base::Duration{1})
             : base::StateStore::never_due;
}

/// Refuses what no node could have stored, and none could address or save again.
void check_limits(const store::CopiedState& copied) {
  constexpr std::size_t own_bytes_max = std::size_t{1} << 20U;
  if (copied.name.size() > registry::name_bytes_max) {
    throw BadLine{fmt::format("the name has {} bytes, and may have {}; shorten it",
                              copied.name.size(), registry::name_bytes_max)};
  }
  const base::Bytes& fields = copied.state.fields;
  std::size_t own_bytes = fields.size();
  base::WireReader in{fields, nullptr, exact_limits};
  if (std::uint32_t count = 0; own_bytes > own_bytes_max && in.enter_map(count)) {
    // The runtime's fields come on top of the limit, and each export of a node must open.
    own_bytes = 0;
    for (std::string_view name; count > 0 && in.text(name); --count) {
      const std::size_t bytes = take_value(in, fields).size();
      own_bytes += name.starts_with('$') ? 0 : bytes;
    }
  }
  if (own_bytes > own_bytes_max) {
    throw BadLine{fmt::format(
        "the fields of '{}' take {} bytes, and may take 1 MiB; keep large data in a StoredMap",
        copied.name, own_bytes)};
  }
}

/// What the log of a new store begins with. The holders of all names have ended, and each later
/// epoch is above `epoch`.
base::Bytes first_snapshot(const std::vector<registry::Record>& records, std::uint64_t epoch) {
  registry::StoreState state;
  state.reboot(epoch);
  registry::StoreRequest request;
  request.number = 1;
  // The store must know these incarnations to end them. Else a new node could be taken for one.
  for (const registry::Record& record : records) {
    state.apply(record.holder, request);
    state.apply(record.claim.requester, request);
  }
  for (const registry::Record& record : records) {
    request.puts.push_back({record});
  }
  state.apply({"an import", 1}, request);  // no node has a blank in its name
  state.reboot(epoch);
  return state.snapshot();
}

class ExportReader {
 public:
  ExportReader(store::StoreBuilder& builder, ProgressBar& progress, std::string cluster)
      : builder_(builder), progress_(progress), cluster_(std::move(cluster)) {}

  Result<ExportCounts> run(std::istream& lines, const base::Clock& clock) {
    try {
      LineReader reader{lines};
      while (const auto line = reader.next(LineReader::Wait::yes)) {
        ++line_number_;
        if (line->is_endless) {
          throw BadLine{"a line has at most 128 MiB; check whether this file is an export"};
        }
        TROUPE_RETURN_IF_ERROR(read_text(line->text));
      }
      if (lines.bad() || !has_begun_) {
        ++line_number_;
        throw BadLine{lines.bad() ? "the file cannot be read" : "the file is empty"};
      }
      if (!has_ended_) {
        throw BadLine{R"(the file is cut off here: its last line must have "end")"};
      }
    } catch (const BadLine& error) {
      return base::Error{base::Errc::malformed,
                         fmt::format("line {}: {}", line_number_, error.what())};
    }
    // The original may have gone on after the export. Its epochs have not overtaken the clock.
    const auto now = clock.wall_now().time_since_epoch() / std::chrono::microseconds{1};
    const base::Bytes names =
        first_snapshot(records_, std::max(epoch_, static_cast<std::uint64_t>(now)));
    TROUPE_RETURN_IF_ERROR(builder_.finish(names));
    return counts_;
  }

 private:
  Result<void> read_text(std::string_view text) {
    if (text.starts_with("\xFF\xFE") || text.starts_with("\xFE\xFF")) {
      throw BadLine{"the file is in UTF-16; save it as UTF-8"};
    }
    if (text.starts_with("\x1F\x8B")) {
      throw BadLine{"the file is compressed; pass it through zcat"};
    }
    text = base::without_bom(text);
    if (text.find_first_not_of(" \t\r") == std::string_view::npos) {
      return {};
    }
    ExportLine line{text};
    Result<void> read = read_line(line);
    line.require_all_taken();
    return read;
  }

  Result<void> read_line(ExportLine& line) {
    if (has_ended_) {
      throw BadLine{R"(nothing may follow the line with "end")"};
    }
    if (!has_begun_) {
      read_head(line);
    } else if (line.has("state")) {
      return read_state(line);
    } else if (line.has("entry")) {
      return read_entry(line);
    } else if (line.has("record")) {
      read_record(line);
    } else if (line.has("end")) {
      read_end(line);
    } else {
      throw BadLine{R"(expected "state", "entry", "record" or "end")"};
    }
    return {};
  }

  void read_head(ExportLine& line) {
    if (!line.has("troupe_export")) {
      throw BadLine{R"(this is no export of Troupe: its first line must have "troupe_export")"};
    }
    if (const std::uint64_t format = line.number_or("troupe_export", 0); format != export_format) {
      throw BadLine{fmt::format("the export has format {}, and this program reads format {}",
                                format, export_format)};
    }
    if (const std::string of = line.has("cluster") ? line.text("cluster") : cluster_;
        !cluster_.empty() && of != cluster_) {
      throw BadLine{fmt::format(
          "the export is of the cluster '{0}', whose nodes would not find a store of '{1}'; add "
          "--cluster {0}, or --cluster {1} to copy it there",
          of, cluster_)};
    }
    line.ignore("cluster");
    line.ignore("time");
    epoch_ = line.number_or("epoch", 0);
    progress_.expect(line.number_or("about_states", 0));
    has_begun_ = true;
  }

  void read_record(ExportLine& line) {
    auto record = base::from_wire<registry::Record>(line.value("record"));
    if (!record) {
      throw BadLine{"the record cannot be read: " + record.error().context};
    }
    if (record->name.empty() || record->state > registry::NameState::noted ||
        (registry::is_held(record->state) && !registry::is_valid(record->holder)) ||
        record->epoch > ExportLine::number_max) {
      throw BadLine{"no node can have written this record"};
    }
    if (!record_names_.insert(record->name).second) {
      throw BadLine{"the record of '" + record->name + "' is given twice"};
    }
    ++counts_.records;
    epoch_ = std::max(epoch_, record->epoch);
    records_.push_back(std::move(record).value());
  }

  Result<void> read_state(ExportLine& line) {
    name_ = line.text("state");
    const bool is_raw = line.has("raw");
    store::CopiedState copied{
        name_, line.number_or("epoch", 0), {line.number_or("version", 1), line.content("fields")}};
    if (name_.empty() || copied.state.version == 0) {
      throw BadLine{name_.empty() ? "the name is empty" : R"("version" must be 1 or more)"};
    }
    const auto kind = base::WireReader{copied.state.fields}.peek();
    if (!is_raw && kind == base::WireReader::Kind::nil) {
      copied.state.fields.clear();
    } else if (!is_raw && kind != base::WireReader::Kind::map) {
      throw BadLine{R"("fields" must be an object)"};
    }
    check_limits(copied);
    if (line.has("due")) {
      const auto due = base::parse_time(line.text("due"));
      if (!due) {
        throw BadLine{R"("due" must be a time such as "2030-01-31T12:00:00Z")"};
      }
      copied.state.due = std::max(*due, base::StateStore::due_at_once);
    }
    due_ = copied.state.due;
    check_due(time_of_reminder(find_field(copied.state.fields, "$reminder")));
    epoch_ = std::max(epoch_, copied.epoch);
    progress_.show(++counts_.states);
    return builder_.add_state(std::move(copied), line_number_);
  }

  Result<void> read_entry(ExportLine& line) {
    if (const std::string owner = line.text("of"); owner != name_ || owner.empty()) {
      throw BadLine{"an entry of '" + owner + "' must follow the line of that state"};
    }
    base::Bytes value = line.content("value");
    if (value.empty()) {
      throw BadLine{"the entry is empty"};
    }
    // The largest one is a message of 16 MiB. Room is left for what its node has put around it.
    if (value.size() > (std::size_t{17} << 20U)) {
      throw BadLine{fmt::format("the entry takes {} bytes, and may take 16 MiB", value.size())};
    }
    std::string key = line.text("entry");
    if (key.starts_with("to/") || key.starts_with("order/")) {
      check_due(base::StateStore::due_at_once);
    } else if (key.starts_with("remind/")) {
      check_due(time_of_reminder(value));
    }
    ++counts_.entries;
    return builder_.add_entry(std::move(key), std::move(value), line_number_);
  }

  /// Otherwise nothing would wake the actor for its work.
  void check_due(base::WallTime needed) const {
    if (due_ > needed) {
      throw BadLine{fmt::format(R"('{}' has waiting work, so its state needs "due":"{}")", name_,
                                base::exact_text(needed))};
    }
  }

  void read_end(ExportLine& line) {
    line.ignore("end");
    for (const auto& [key, count] : {std::pair{"states", counts_.states},
                                     {"entries", counts_.entries},
                                     {"records", counts_.records}}) {
      if (const std::uint64_t told = line.number_or(key, count); told != count) {
        throw BadLine{fmt::format(
            "the export had {} {}, and this file has {}; if you have edited it, correct this line",
            told, key, count)};
      }
    }
    has_ended_ = true;
  }

  store::StoreBuilder& builder_;
  ProgressBar& progress_;
  const std::string cluster_;
  std::uint64_t line_number_ = 0;
  bool has_begun_ = false;
  bool has_ended_ = false;
  ExportCounts counts_;
  std::uint64_t epoch_ = 0;  ///< the highest
  base::WallTime due_{};
  std::string name_;  ///< of the last state
  std::vector<registry::Record> records_;
  std::set<std::string> record_names_;
};

}  // namespace

Result<ExportCounts> read_export(std::istream& lines, store::StoreBuilder& builder,
                                 ProgressBar& progress, const base::Clock& clock,
                                 const std::string& cluster) {
  return ExportReader{builder, progress, cluster}.run(lines, clock);
}

}  // namespace troupe::cli
