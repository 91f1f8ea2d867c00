#include "cluster-tests/all-features/atlases.hpp"

#include <cstddef>
#include <functional>
#include <stdexcept>
#include <string>

namespace troupe::all_features {

namespace {

class Atlas final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Revise, ShowAtlas>;
  explicit Atlas(History& history) : history_(history) {}

  void on_start() override {
    bool is_whole = sheets_.size() == (revisions_.empty() ? 0 : sheet_count) && legend_ == legend();
    for (const auto& [number, drawing] : sheets_) {
      is_whole = is_whole && drawing == sheet(number);
    }
    if (!is_whole) {
      history_.add({"wrong", 0, 1, name(), "its pages and its fields are not of one version"});
    }
  }
  void on(const Revise& m) {
    revisions_[static_cast<Id>(revisions_.size())] = m.id;
    legend_ = legend();
    for (std::size_t number = 0; number < sheet_count; ++number) {
      sheets_[number] = sheet(number);
    }
    if (history_.phase() == Phase::load && random().chance(0.05)) {
      throw std::runtime_error{"a bug"};
    }
  }
  void on(const ShowAtlas& /*unused*/) const {
    for (const auto& [number, id] : revisions_) {
      history_.add({"revised", id, 1, name()});
    }
  }

 private:
  /// An open brings five sheets, and two pages bring the others.
  static constexpr std::size_t sheet_count = 32;

  /// Every fourth one is drawn anew in each revision.
  [[nodiscard]] std::string sheet(std::size_t number) const {
    return std::to_string((revisions_.size() + number) / 4) + std::string(12'000, '.');
  }
  [[nodiscard]] std::string legend() const {
    return revisions_.empty() ? ""
                              : std::to_string(revisions_.size() / 3) + std::string(3'000, '.');
  }

  History& history_;
  std::string legend_;
  actors::StoredMap<Id, Id> revisions_;
  actors::StoredMap<std::size_t, std::string> sheets_;
  TROUPE_STATE(legend_, revisions_, sheets_)
};

}  // namespace

void host_atlases(node::Node& node, History& history, const actors::SpawnOptions& options) {
  node.host<Atlas>("atlas/*", options, std::ref(history));
}

}  // namespace troupe::all_features
