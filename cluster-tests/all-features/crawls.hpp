#pragma once

#include "cluster-tests/all-features/client.hpp"

/// A pool with Routing::by_key and a rate. A crawler on each node submits two batches under one
/// prefix, and may cancel single jobs or the prefix. In the end, the crawler of n1 checks their
/// results. In a simulation it also checks the order and the rate with one more crawl, because a
/// fault may repeat a job, or delay its start.
namespace troupe::all_features {

void host_crawls(node::Node& node, History& history);
void spawn_crawler(node::Node& node, History& history, ClientOptions options);

}  // namespace troupe::all_features
