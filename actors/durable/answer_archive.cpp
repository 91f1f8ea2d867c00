#include "actors/durable/answer_archive.hpp"

#include <algorithm>
#include <memory>
#include <utility>

namespace troupe::actors {

namespace {

constexpr std::string_view runs_key = "answers";
/// A repeated id costs the read of a segment. This many bytes of answers end one.
constexpr std::size_t segment_bytes = std::size_t{32} << 10U;

std::string segment_key(std::uint64_t segment) {
  return std::string{AnswerArchive::segment_prefix} + std::to_string(segment);
}

base::Error missing_part(const std::string& key) {
  return {base::Errc::malformed, "its older answers lack an entry '" + key + "'"};
}

}  // namespace

bool AnswerArchive::has_key(std::string_view key) {
  return key == runs_key || key.starts_with(AnswerIndex::open_prefix);
}

base::Result<void> AnswerArchive::load(std::string_view key, const base::Bytes& entry) {
  if (key != runs_key) {
    return index_.load(key, entry);
  }
  auto runs = read_entry<std::vector<Run>>(entry, "the list of its older answers");
  TROUPE_RETURN_IF_ERROR(runs);
  runs_ = std::move(runs).value();
  // This key comes before those of the index.
  if (runs_.size() > (has_open_run() ? 1U : 0U)) {
    index_ = {};
  }
  return {};
}

base::Result<void> AnswerArchive::check_loaded() const {
  if (index_.open_pages() != (has_open_run() ? runs_.back().size / batch_size : 0)) {
    return missing_part(std::string{AnswerIndex::open_prefix});
  }
  return {};
}

std::size_t AnswerArchive::size() const {
  return runs_.empty() ? 0 : (runs_.size() - 1) * run_size + runs_.back().size;
}

std::int64_t AnswerArchive::expires_ms() const {
  return runs_.empty() ? 0 : std::ranges::max(runs_, {}, &Run::expires_ms).expires_ms;
}

// Looking up.

AnswerArchive::Found AnswerArchive::find(const std::string& id) {
  if (is_reading_) {
    return {.has_to_wait = true};
  }
  if (std::exchange(sought_, {}) == id) {
    return {.answer = std::exchange(found_, {})};
  }
  found_.reset();
  if (runs_.empty()) {
    return {};
  }
  const std::uint64_t hash = AnswerIndex::hash_of(id);
  if (!index_.has_bucket(hash)) {
    read_bucket(hash);
  } else if (auto segment_ids = index_.find(hash, runs_.back().first_segment);
             !segment_ids.empty()) {
    sought_ = id;
    read_segments(std::move(segment_ids));
  }
  return {.has_to_wait = is_reading_};
}

void AnswerArchive::read(EntryReader::Read read) {
  is_reading_ = true;
  // A read may overtake a save that the store has to repeat, and would miss its answers.
  if (stored_version_ < changed_version_) {
    postponed_ = std::move(read);
  } else {
    reader_.read(std::move(read));
  }
}

void AnswerArchive::on_stored(std::uint64_t version) {
  stored_version_ = version;
  if (postponed_ && version >= changed_version_) {
    reader_.read(std::move(*postponed_));
    postponed_.reset();
  }
}

void AnswerArchive::read_bucket(std::uint64_t hash) {
  read({.prefix = AnswerIndex::bucket_prefix(hash),
        .take = std::bind_front(&AnswerIndex::load, &index_),
        .then = [this, hash]() -> base::Result<void> {
          if (index_.note_bucket(hash) != runs_.size() - (has_open_run() ? 1 : 0)) {
            return missing_part(AnswerIndex::bucket_prefix(hash));
          }
          is_reading_ = false;
          return {};
        }});
}

/// Two ids may have one hash, and an id that has expired may have come again.
void AnswerArchive::read_segments(std::vector<AnswerIndex::SegmentId> segment_ids) {
  const std::string key = segment_key(segment_ids.front().run + segment_ids.front().segment);
  segment_ids.erase(segment_ids.begin());
  const auto is_there = std::make_shared<bool>(false);
  const auto take = [this, is_there](const auto& /*key*/,
                                     const base::Bytes& entry) -> base::Result<void> {
    auto answers = read_entry<std::vector<StoredAnswer>>(entry, "its older answers");
    TROUPE_RETURN_IF_ERROR(answers);
    *is_there = true;
    for (StoredAnswer& answer : answers.value()) {
      if (answer.key.text == sought_ && answer.expires_ms() > now_ms()) {
        found_ = std::move(answer);
      }
    }
    return {};
  };
  const auto then = [this, is_there, key, segment_ids]() -> base::Result<void> {
    if (!*is_there) {
      return missing_part(key);
    }
    is_reading_ = false;
    if (!found_ && !segment_ids.empty()) {
      read_segments(segment_ids);
    }
    return {};
  };
  read({.prefix = key, .take = take, .then = then, .is_one_key = true});
}

// Changing.

void AnswerArchive::add(std::vector<StoredAnswer> batch, base::StateStore::State& save) {
  if (!has_open_run()) {
    runs_.push_back({runs_.empty() ? 0 : runs_.back().first_segment + runs_.back().segments});
  }
  Run& run = runs_.back();
  AnswerIndex::Page page;
  page.reserve(batch.size());
  std::vector<StoredAnswer> segment;
  std::size_t bytes = 0;
  for (StoredAnswer& answer : batch) {
    page.push_back(AnswerIndex::item_of(AnswerIndex::hash_of(answer.key.text),
                                        static_cast<std::uint16_t>(run.segments)));
    run.expires_ms = std::max(run.expires_ms, answer.expires_ms());
    bytes += answer.key.text.size() + answer.body.size();
    segment.push_back(std::move(answer));
    if (bytes >= segment_bytes || page.size() == batch.size()) {
      save.entries[segment_key(run.first_segment + run.segments++)] = base::to_wire(segment);
      segment.clear();
      bytes = 0;
    }
  }
  run.size += static_cast<std::uint32_t>(batch.size());
  index_.add_page(std::move(page), save.entries);
  if (!has_open_run()) {
    index_.close_run(run.first_segment, save.entries);
  }
  note_change(save);
}

bool AnswerArchive::trim(std::size_t count_min, base::StateStore::State& save) {
  if (runs_.empty()) {
    return false;
  }
  const std::size_t runs_before = runs_.size();
  std::erase_if(runs_, [&, now = now_ms()](const Run& run) {
    return run.expires_ms <= now && (drop(run, save.entries), true);
  });
  const std::size_t unexpired = runs_.size();
  while (!runs_.empty() && size() - runs_.front().size >= count_min) {
    drop(runs_.front(), save.entries);
    runs_.erase(runs_.begin());
  }
  if (runs_.size() < runs_before) {
    note_change(save);
  }
  return runs_.size() < unexpired;
}

void AnswerArchive::clear(base::StateStore::State& save) {
  reader_.cancel();
  postponed_.reset();
  is_reading_ = false;
  if (runs_.empty()) {
    return;
  }
  for (const Run& run : std::exchange(runs_, {})) {
    drop(run, save.entries);
  }
  note_change(save);
}

void AnswerArchive::drop(const Run& run, Entries& save) {
  for (std::uint32_t i = 0; i < run.segments; ++i) {
    save[segment_key(run.first_segment + i)] = {};
  }
  if (run.size < run_size) {
    index_.drop_open_run(save);
  } else {
    index_.drop_closed_run(run.first_segment, save);
  }
}

void AnswerArchive::note_change(base::StateStore::State& save) {
  save.entries[std::string{runs_key}] = runs_.empty() ? base::Bytes{} : base::to_wire(runs_);
  changed_version_ = save.version;
  sought_.clear();
}

}  // namespace troupe::actors
