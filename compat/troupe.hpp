#pragma once

// What <troupe/troupe.hpp> leads to: today's names, and the deprecated ones.

#include "compat/link.hpp"
#include "compat/node.hpp"
#include "compat/pool.hpp"
#include "compat/retry.hpp"
#include "compat/supervisor.hpp"
#include "compat/topic.hpp"
#include "node/troupe.hpp"

namespace troupe {

using compat::ask_with_retry;
using compat::AutoShutdown;
using compat::child_spec;
using compat::ChildInfo;
using compat::ChildList;
using compat::ChildSpec;
using compat::EventStream;
using compat::GetSubscribers;
using compat::PoolOptions;
using compat::PoolRef;
using compat::PoolScaling;
using compat::PoolStatus;
using compat::RemoveChild;
using compat::RestartChild;
using compat::RetryPolicy;
using compat::spawn_event_stream;
using compat::spawn_pool;
using compat::spawn_topic;
using compat::SubscriberStatus;
using compat::Supervisor;
using compat::SupervisorOptions;
using compat::Topic;
using compat::TopicOptions;
using compat::WhichChildren;
using node::NameOptions;

// The enumeration and the class with its functions cannot both have this name.
#ifdef TROUPE_ROUTING_FUNCTIONS
using compat::Routing;
#endif

}  // namespace troupe
