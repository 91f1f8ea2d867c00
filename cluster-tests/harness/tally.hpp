#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "actors/actor.hpp"
#include "base/wire/message.hpp"
#include "node/testing/journal.hpp"
#include "node/hosting/name_options.hpp"
#include "node/node.hpp"

namespace troupe::harness {

struct PutReply {
  std::string name;
  std::string node;
  std::uint64_t number = 0;
  TROUPE_MESSAGE(PutReply, name, node, number)
};
/// The next number of a client. The journal reports numbers that do not grow.
struct Put {
  using Reply = PutReply;
  std::uint64_t client = 0;
  std::uint64_t number = 0;
  TROUPE_MESSAGE(Put, client, number)
};
struct TallyArgs {
  std::string name;
  TROUPE_MESSAGE(TallyArgs, name)
};

/// Kind `tally`: a named actor that records its messages in the journal.
class Tally : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Put>;
  Tally(Journal& journal, std::string name, base::NodeId node);
  ~Tally() override;
  PutReply on(const Put& message);

 private:
  Journal& journal_;
  const std::string name_;
  const base::NodeId node_;
  std::map<std::uint64_t, std::uint64_t> last_;  // by client
};

/// Registers the kind `tally` at a node.
void register_tally(node::Node& node, Journal& journal);
/// How a tally is started under a name.
[[nodiscard]] node::NameOptions tally_options(const std::string& name,
                                              const std::string& placement = "any");

}  // namespace troupe::harness
