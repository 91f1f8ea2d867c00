#include "node/control/overload.hpp"

#include <fmt/format.h>

namespace troupe::node {

void Overload::note(const Signs& signs, base::TimePoint now) {
  for (std::size_t cause = 0; cause < shed_.size(); ++cause) {
    if (signs.shed.at(cause) != shed_.at(cause)) {
      sheds_until_.at(cause) = now + shedding_kept;
    }
  }
  shed_ = signs.shed;
  const auto sheds = [&](actors::LoadShedder::Cause cause) {
    return now < sheds_until_.at(static_cast<std::size_t>(cause));
  };
  texts_["handlers"] = sheds(actors::LoadShedder::Cause::handlers)
                           ? "asks to " + signs.shed_kind + " wait so long that some are not run"
                           : "";
  texts_["store"] = sheds(actors::LoadShedder::Cause::store)
                        ? "the store gets more than it can save, so some asks are not run"
                        : "";
  texts_["memory"] =
      signs.memory_refusal.empty() ? "" : "no actor starts, because " + signs.memory_refusal;
  texts_["workers"] = signs.overloaded_seconds >= overloaded_seconds_min
                          ? fmt::format("each has {:.1f} actors that run or wait", signs.load)
                          : "";
}

std::string Overload::text() const {
  std::string all;
  for (const auto& [cause, text] : texts_) {
    if (!text.empty()) {
      all +=
          fmt::format("{} {}: {}", all.empty() ? "it is overloaded by" : "; and by", cause, text);
    }
  }
  return all;
}

std::map<std::string, bool> Overload::by_cause() const {
  std::map<std::string, bool> all;
  for (const auto& [cause, text] : texts_) {
    all.emplace(cause, !text.empty());
  }
  return all;
}

}  // namespace troupe::node
