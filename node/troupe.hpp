#pragma once

// The public headers of Troupe. Installed as <troupe/troupe.hpp>.

#include "actors/api/actor.hpp"
#include "actors/coroutine/channel.hpp"
#include "actors/patterns/ask_future.hpp"
#include "actors/patterns/pipeline.hpp"
#include "actors/system/system_events.hpp"
#include "node/config/config.hpp"
#include "node/node.hpp"
#include "node/process/plugin.hpp"

namespace troupe {

using actors::ActorFailed;
using actors::ActorGivenUp;
using actors::Channel;
using actors::DeadLetter;
using actors::LedgerSnapshot;
using actors::MessageLost;
using actors::pipeline_from;
using actors::PipelineEnd;
using actors::PipelineRun;
using actors::StageOptions;
using actors::Strategy;
using node::Config;
using node::Node;

}  // namespace troupe
