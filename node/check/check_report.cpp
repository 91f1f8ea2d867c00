#include "node/check/check_report.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace troupe::node {

namespace {

/// A key may have any bytes, and must not break a line of the report.
std::string as_report_line(std::string text) {
  std::ranges::replace_if(text, [](unsigned char letter) { return letter < ' '; }, '?');
  return text + '\n';
}

/// A name without its key, so that all names of one pattern share a line.
std::string without_key(const std::string& name) {
  const std::size_t slash = name.find('/');
  return name.substr(0, slash) + (slash == std::string::npos ? "" : "/...");
}

}  // namespace

void CheckReport::Findings::add(const std::string& finding, const std::string& name) {
  ++total_;
  if (lines_.size() < lines_max_ || lines_.contains(finding)) {
    if (Line& line = lines_[finding]; line.count++ == 0) {
      line.example = name;
    }
  }
}

std::string CheckReport::Findings::text(const std::string& label) const {
  std::string all;
  std::uint64_t others = total_;
  for (const auto& [finding, line] : lines_) {
    all += as_report_line(fmt::format("{} ({}{}{}): {}", label, line.count,
                                      line.example.empty() ? "" : ", such as ", line.example,
                                      finding));
    others -= line.count;
  }
  return others == 0 ? all : fmt::format("{}{} ({} more)\n", all, label, others);
}

void CheckReport::add(const std::string& pattern, const std::string& name,
                      const StateTrial::Verdict& verdict) {
  Pattern& own = patterns_[pattern];
  own.has_states = true;
  ++checked_;
  if (verdict.refusal) {
    ++refused_;
    own.refusals.add(*verdict.refusal, name);
    return;
  }
  ++(verdict.changes.is_converted() ? own.converted : own.unchanged);
  for (const actors::FieldChange& change : verdict.changes.all()) {
    (change.is_risky() ? own.risks : own.notes).add(change.text(), name);
  }
  at_risk_ += std::ranges::any_of(verdict.changes.all(), &actors::FieldChange::is_risky) ? 1 : 0;
}

void CheckReport::add_unhosted(const std::string& name) {
  unhosted_.add("this program hosts no class with TROUPE_STATE for " + without_key(name), name);
}

void CheckReport::add_work(const std::string& pattern, const std::string& name, WorkVerdict verdict,
                           const std::string& why) {
  ++work_checked_;
  if (verdict == WorkVerdict::refused) {
    ++work_refused_;
    patterns_[pattern].refused_work.add(why, name);
  } else if (verdict == WorkVerdict::at_risk) {
    ++work_at_risk_;
    patterns_[pattern].risky_work.add(why, name);
  }
}

void CheckReport::add_unhosted_receiver(const std::string& name) {
  unhosted_.add("work waits for " + without_key(name) + ", which this program does not host", name);
}

void CheckReport::add_damage(const std::string& damage) {
  damages_.add(damage, {});
}

std::string CheckReport::text() const {
  std::string all;
  for (const auto& [name, own] : patterns_) {
    const std::string states =
        fmt::format("{} would start, {} would be converted, {} would be refused{}", own.unchanged,
                    own.converted, own.refusals.total(),
                    own.skipped == 0 ? "" : fmt::format("; {} not in the sample", own.skipped));
    all += fmt::format("{}: {}\n", name, own.has_states ? states : "it has no states");
    all += own.refusals.text("  refused") + own.refused_work.text("  refused work") +
           own.risks.text("  risk") + own.risky_work.text("  risk") + own.notes.text("  note");
  }
  all += unhosted_.text("not checked") + damages_.text("damage") +
         fmt::format("{} checked, {} refused, {} at risk\n", checked_, refused_, at_risk_);
  if (work_checked_ > 0) {
    all += fmt::format("stored work: {} checked, {} refused, {} at risk\n", work_checked_,
                       work_refused_, work_at_risk_);
  }
  return all;
}

int CheckReport::exit_code() const {
  if (refused_ > 0 || work_refused_ > 0 || damages_.total() > 0) {
    return 1;
  }
  return at_risk_ > 0 || work_at_risk_ > 0 ? 2 : 0;
}

}  // namespace troupe::node
