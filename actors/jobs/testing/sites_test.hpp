#pragma once

#include <gtest/gtest.h>

#include <map>
#include <string>

#include "actors/jobs/blame.hpp"

namespace troupe::actors::testing {

/// A pool with the sites a, b and c, whose workers are busy.
class SitesTest : public ::testing::Test {
 protected:
  SitesTest() {
    clock.advance(std::chrono::hours{24});
    blame.set_listener([this](const Quarantine::BadSites& bad) {
      told.clear();
      for (const auto& [site, until] : bad) {
        told += (told.empty() ? "" : ", ") + site;
      }
    });
    for (const char* site : {"a", "b", "c"}) {
      add(site);
    }
  }
  void add(const std::string& site, Site::Traits traits = {}) {
    workers[site] = Site::Workers::busy;
    traits.workers = [this, site] { return workers.at(site); };
    blame.add_site(site, std::move(traits));
  }
  void remove(const std::string& site) {
    blame.remove_site(site);
    workers.erase(site);
  }
  /// It has three attempts.
  static JobOffer job(std::uint32_t attempt = 1, std::vector<std::string> failed_at = {}) {
    JobOffer offer;
    offer.job.attempts = 3;
    offer.attempt = attempt;
    offer.failed_at = std::move(failed_at);
    return offer;
  }
  std::shared_ptr<const SiteRun> begin(const std::string& site, JobOffer offer = job()) {
    return blame.note_start(site, offer, clock.now());
  }
  void fail(const std::string& site, int runs = 1, const JobOffer& offer = job()) {
    for (int i = 0; i < runs; ++i) {
      blame.note_end(site, *begin(site, offer), RunReport::State::failed);
    }
  }
  void succeed(const std::string& site) {
    blame.note_end(site, *begin(site), RunReport::State::replied);
  }
  void pass(base::Duration time) {
    clock.advance(time);
    blame.poll(clock.now());
  }
  /// The sites that may begin the job.
  [[nodiscard]] std::string takers(const JobOffer& offer, base::Duration waited = {}) const {
    std::string names;
    for (const auto& [site, state] : workers) {
      names += blame.admits(site, offer, clock.now() - waited, clock.now()) ? site : "";
    }
    return names;
  }

  base::ManualClock clock;
  std::map<std::string, Site::Workers> workers;
  std::string told;
  Blame blame{clock};
};

}  // namespace troupe::actors::testing
