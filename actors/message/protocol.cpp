#include "actors/message/protocol.hpp"

namespace troupe::actors {

ProtocolInfo detail::info_of_messages(std::initializer_list<DraftMessage> messages) {
  ProtocolInfo info;
  add_messages(info, messages);
  return info;
}

void detail::add_messages(ProtocolInfo& info, std::initializer_list<DraftMessage> messages) {
  base::SchemaBuilder builder{std::move(info.structs)};
  std::vector<MessageInfo> drafts;
  for (const DraftMessage& draft : messages) {
    MessageInfo& message = drafts.emplace_back();
    message.types = draft;
    message.name = (builder.*draft.message)();
    if (draft.reply != nullptr) {
      message.reply = (builder.*draft.reply)();
    }
  }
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
