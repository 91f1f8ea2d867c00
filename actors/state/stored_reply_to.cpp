#include "actors/state/stored_reply_to.hpp"

namespace troupe::actors {

void detail::visit_kept_ids(base::ByteView stored,
                            const std::function<void(std::string_view id)>& take) {
  // Bytes, and not types, so that it also counts in a field that only another version has.
  constexpr std::string_view field = StoredReplyTo<void>::troupe_field_names().front();
  const std::string_view text = base::as_text(stored);
  for (auto at = text.find(field); at != std::string_view::npos; at = text.find(field, at + 1)) {
    base::WireReader in{stored.subspan(at + field.size())};
    if (std::string_view id; in.text(id)) {
      take(id);
    }
  }
}

}  // namespace troupe::actors
