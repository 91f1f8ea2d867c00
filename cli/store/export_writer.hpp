#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "cli/store/copied_names.hpp"
#include "cli/store/progress_bar.hpp"
#include "store/copy/store_copy.hpp"

namespace troupe::cli {

inline constexpr std::uint64_t export_format = 1;

struct ExportCounts {
  std::uint64_t states = 0;
  std::uint64_t entries = 0;
  std::uint64_t records = 0;  ///< of names
};

/// Writes a store as the JSON lines that docs/store-format.md describes. Not thread-safe. What
/// `write` and `on_damage` throw ends the export.
class ExportWriter final : public store::StoreVisitor {
 public:
  struct Options {
    std::string cluster;
    base::WallTime time;
    std::function<void(const std::string& line)> write;  ///< empty: it counts and checks
    std::function<void(const std::string& damage)> on_damage;
  };

  ExportWriter(Options options, ProgressBar& progress)
      : options_(std::move(options)), progress_(progress) {}

  void on_begin(std::uint64_t states) override;
  void on_state(const store::CopiedState& copied) override;
  void on_entry(const std::string& key, base::ByteView value) override;
  void on_damage(const std::string& damage) override { options_.on_damage(damage); }
  /// Writes the last line, without which no import takes the others.
  ExportCounts finish();

  [[nodiscard]] CopiedNames& names() { return names_; }

 private:
  void check_batch(const store::CopiedState& copied);
  void write(const std::function<std::string()>& line) const;

  const Options options_;
  ProgressBar& progress_;
  CopiedNames names_;
  ExportCounts counts_;
  std::string name_;  ///< of the last state, as JSON
};

}  // namespace troupe::cli
