#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <troupe/headers_hash.hpp>

#include "base/errors.hpp"
#include "base/version.hpp"
#include "node/hosting/kinds.hpp"

namespace troupe::node {

/// What a plugin was built for. A node finds it in the file before any code of the plugin runs, so
/// its own layout never changes.
struct PluginStamp {
  using Text = std::array<char, 24>;
  Text mark{};
  Text release{};
  Text headers{};  ///< the hash of the public headers
  /// The hash of some sizes, which the same headers give only with the same standard library.
  std::uint64_t sizes = 0;
  std::uint64_t sizes_inverted = 0;  ///< tells a stamp from a lone mark

  template <class... Types>
  static constexpr PluginStamp of() {
    PluginStamp stamp{text("Troupe plugin stamp"), text(base::version), text(TROUPE_HEADERS_HASH)};
    ((stamp.sizes = stamp.sizes * 1'000'003 + sizeof(Types)), ...);
    stamp.sizes_inverted = ~stamp.sizes;
    return stamp;
  }
  static constexpr Text text(std::string_view letters) {
    Text all{};
    for (std::size_t i = 0; i < letters.size(); ++i) {
      all.at(i) = letters[i];
    }
    return all;
  }
};
inline constexpr PluginStamp plugin_stamp =
    PluginStamp::of<Kind, Kinds, actors::Actor,
                    std::array<std::byte, actors::ActorSystem::actor_bytes>, actors::ActorSystem,
                    actors::MessageBlock, std::string, base::Bytes>();

/// Loads a shared library, which registers its kinds. Never unloads it. Fails with not_found (no
/// such file), malformed (not a plugin) or version_mismatch (built for another layout).
[[nodiscard]] base::Result<void> load_plugin(const std::string& path, Kinds& kinds);

}  // namespace troupe::node

/// Makes a shared library a plugin: TROUPE_PLUGIN(kinds) { kinds.add<Mine>("mine").value(); }
#define TROUPE_PLUGIN(kinds)                                                             \
  extern "C" __attribute__((visibility("default"))) const ::troupe::node::PluginStamp    \
      troupe_plugin_stamp = ::troupe::node::plugin_stamp;                                \
  extern "C" __attribute__((visibility("default"))) void troupe_plugin_register(         \
      ::troupe::node::Kinds& kinds)
