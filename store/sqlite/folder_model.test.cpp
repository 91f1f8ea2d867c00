#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <bitset>
#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/name_hash.hpp"
#include "base/packed_entries.hpp"
#include "base/random.hpp"
#include "store/copy/store_copy.hpp"
#include "store/sqlite/sqlite_table.hpp"
#include "store/sqlite/sqlite_upgrade.hpp"
#include "store/testing/books.hpp"
#include "store/testing/simulated_table.hpp"
#include "store/testing/test_folder.hpp"

namespace troupe::store {
namespace {

namespace fs = std::filesystem;

base::Bytes bytes_of_text(const std::string& text) {
  return {base::as_bytes(text).begin(), base::as_bytes(text).end()};
}

std::string text_of_state(const State& state) {
  std::string text = std::to_string(state.version) + " " +
                     std::to_string(state.due.time_since_epoch().count()) + " " +
                     std::string{base::as_text(state.fields)};
  StateStore::Entries entries = state.entries;
  base::visit_packed(state.packed, [&](std::string_view key, base::ByteView value) {
    entries[std::string{key}].assign(value.begin(), value.end());
  });
  for (const auto& [key, value] : entries) {
    text += " " + key + "=" + std::string{base::as_text(value)};
  }
  return text;
}

/// All that a table tells without changing anything.
std::string contents_of(StateTable& table) {
  std::string text;
  const auto rows = table.list("");
  for (const StateStore::Row& row : rows.value()) {
    text += row.name + " " + std::to_string(row.bytes) + " " +
            text_of_state(table.read_entries({.name = row.name}).value().state) + "\n";
  }
  return text;
}

/// In pages of three.
std::string dues_of(StateTable& table, const std::bitset<256>& slots) {
  std::string text;
  StateStore::DueQuery query{
      .slots = slots, .until = base::WallTime{base::Duration{2}}, .count_max = 3};
  for (auto page = table.list_due(query).value(); !page.empty();
       page = table.list_due(query).value()) {
    for (const StateStore::Due& due : page) {
      text += due.name + "@" + std::to_string(due.time.time_since_epoch().count()) + " ";
    }
    query.after = page.back();
  }
  return text;
}

class ExportedStates final : public StoreVisitor {
 public:
  void on_begin(std::uint64_t /*states*/) override {}
  void on_state(const CopiedState& copied) override {
    last_ = &all[copied.name];
    *last_ = copied.state;
  }
  void on_entry(const std::string& key, base::ByteView value) override {
    last_->entries[key].assign(value.begin(), value.end());
  }
  void on_damage(const std::string& text) override { ADD_FAILURE() << text; }

  std::map<std::string, State> all;

 private:
  State* last_ = nullptr;
};

/// Three processes do everything in turn, and a database in memory does the same.
class FolderRandomly : public ::testing::TestWithParam<std::uint64_t> {
 protected:
  void SetUp() override {
    fs::create_directory(path_);
    upgrade_store_folder(path_, "troupe").value();
    std::ranges::generate(tables_, [this] { return start(); });
  }

  [[nodiscard]] std::unique_ptr<StateTable> start() const {
    return open_sqlite_table(path_ + "/states").value();
  }

  /// The store goes on in a copy of its files as they are now. Start the tables again.
  void kill_all() {
    const std::string before = std::exchange(path_, path_ + "+");
    fs::copy(before, path_, fs::copy_options::recursive);
  }

  [[nodiscard]] ExportedStates exported() const {
    testing::Books books;
    ExportedStates states;
    export_folder(path_, books, states).value();
    return states;
  }

  struct Holder {
    std::size_t process = 0;
    std::uint64_t epoch = 0;
    std::uint64_t version = 0;
    bool is_open = false;
  };

  void step() {
    const std::size_t process = random_.below(tables_.size());
    StateTable& table = *tables_.at(process);
    const std::string name = "n" + std::to_string(random_.below(20));
    const std::uint64_t what = random_.below(100);
    if (what < 45) {
      save_some(process);
    } else if (what < 70) {
      open(process, name);
    } else if (what < 85) {
      table.tidy();
    } else if (what < 88) {
      ASSERT_EQ(table.erase(name).ok(), model_->erase(name).ok());
    } else if (what < 91) {
      table.set_fields(name, bytes_of_text("set")).value();
      model_->set_fields(name, bytes_of_text("set")).value();
    } else if (what < 93) {
      restart(process, random_.chance(0.5));
    } else {
      ASSERT_EQ(contents_of(table), contents_of(*model_));
      const auto one_slot = std::bitset<256>{}.set(base::slot_of_name(name));
      ASSERT_EQ(dues_of(table, one_slot), dues_of(*model_, one_slot));
      ASSERT_EQ(dues_of(table, ~one_slot), dues_of(*model_, ~one_slot));
    }
  }

  void open(std::size_t process, const std::string& name) {
    Holder& holder = holders_[name];
    if (holder.epoch == 0 || holder.process != process || random_.chance(0.3)) {
      holder = {process, ++last_epoch_};
    }
    std::vector<StateTable::Open> got{{name, holder.epoch, {}}};
    std::vector<StateTable::Open> right = got;
    tables_.at(process)->open(got).value();
    model_->open(right).value();
    ASSERT_FALSE(got[0].is_refused);
    ASSERT_EQ(text_of_state(got[0].state), text_of_state(right[0].state));
    holder.version = got[0].state.version;
    holder.is_open = true;
  }

  State next_state(Holder& holder) {
    const std::string text = std::to_string(random_.next());
    State state{++holder.version,
                bytes_of_text(random_.chance(0.05) ? std::string(3'000, 'l') : text)};
    state.due = random_.chance(0.3) ? StateStore::never_due
                                    : base::WallTime{base::Duration{random_.below(4)}};
    state.is_gone = random_.chance(0.02);
    for (std::uint64_t i = random_.below(3); i > 0; --i) {
      state.entries["k" + std::to_string(random_.below(5))] =
          bytes_of_text(random_.chance(0.4) ? "" : text);
    }
    if (random_.chance(0.3)) {
      state.entries["~value/" + std::to_string(random_.below(3))] =
          bytes_of_text(random_.chance(0.3) ? "" : text);
    }
    if (random_.chance(0.5)) {
      base::WireWriter packed;
      packed.binary(base::as_bytes("k2p"));
      packed.binary(base::as_bytes("packed" + text));
      state.packed = packed.take();
    }
    return state;
  }

  void save_some(std::size_t process) {
    std::vector<StateTable::Save> got;
    for (auto& [name, holder] : holders_) {
      if (holder.is_open && holder.process == process && random_.chance(0.8)) {
        got.push_back({name, holder.epoch, next_state(holder)});
      }
    }
    std::vector<StateTable::Save> right = got;
    tables_.at(process)->save(got).value();
    model_->save(right).value();
    for (std::size_t i = 0; i < got.size(); ++i) {
      ASSERT_EQ(got[i].is_refused, right[i].is_refused) << got[i].name;
      holders_[got[i].name].is_open = !got[i].is_refused && !got[i].state.is_gone;
    }
  }

  void restart(std::size_t process, bool kills_all) {
    if (kills_all) {
      kill_all();
      const ExportedStates states = exported();
      ASSERT_EQ(states.all.size(), model_->list("").value().size());
      for (const auto& [name, state] : states.all) {
        ASSERT_EQ(text_of_state(state), text_of_state(model_->read_entries({name}).value().state));
      }
    }
    for (std::size_t i = 0; i < tables_.size(); ++i) {
      if (kills_all || i == process) {
        tables_.at(i).reset();
        tables_.at(i) = start();
        std::erase_if(holders_, [i](const auto& each) { return each.second.process == i; });
      }
    }
  }

  testing::TestFolder folder_{testing::fast_folder()};
  std::string path_ = folder_.path() + "/store";
  base::Random random_{GetParam()};
  testing::SimulatedDatabase database_{base::Random{0}};
  std::unique_ptr<StateTable> model_ = database_.connect();
  std::array<std::unique_ptr<StateTable>, 3> tables_;
  std::map<std::string, Holder> holders_;
  std::uint64_t last_epoch_ = 0;
};

TEST_P(FolderRandomly, AnswersLikeOneDatabase) {
  for (int i = 0; i < 1'000; ++i) {
    ASSERT_NO_FATAL_FAILURE(step()) << "step " << i;
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, FolderRandomly, ::testing::Range<std::uint64_t>(1, 7));

}  // namespace
}  // namespace troupe::store
