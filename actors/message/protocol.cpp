#include "actors/message/protocol.hpp"

namespace troupe::actors {

void detail::add_drafts(ProtocolInfo& info, base::SchemaBuilder& builder,
                        std::vector<MessageInfo> drafts) {
  // A message's name gives its number, so it keeps the bare name before any namesake inside.
  for (MessageInfo& message : drafts) {
    const std::string name = builder.name_of(message.name);
    message.name = name.substr(0, name.find('#'));
  }
  for (MessageInfo& message : drafts) {
    message.reply = builder.name_of(message.reply);
    info.messages.push_back(std::move(message));
  }
  info.structs = builder.structs();
}

}  // namespace troupe::actors
