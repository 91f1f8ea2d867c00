#pragma once

#include <cstdint>

#include "actors/actor.hpp"
#include "actors/cell/maker.hpp"
#include "actors/message/protocol.hpp"
#include "actors/spawn_options.hpp"

namespace troupe::actors {

/// Changes the number of a pool's workers. Every pool understands it. A worker too many gets no new
/// messages, finishes those that it has, and ends:
///
///   find<troupe::Pool>("converter").tell<troupe::Resize>(16)
///
/// It waits for room in a full pool, like any message.
struct Resize {
  std::uint32_t workers = 0;  ///< on each node
  TROUPE_MESSAGE(Resize, workers)
};

/// What every pool understands besides the messages of its workers.
using Pool = Protocol<Resize>;

namespace detail {

// A pool is an actor that passes on messages to equal workers, its children. It understands what
// the workers do. SpawnOptions::workers makes one.
//
// - The worker answers the asker. The pool keeps the right to answer for the case that the worker
//   fails.
// - A worker that fails starts again. The message that it was handling is begun again, by any
//   worker, if its type is idempotent, PoolAsk::attempts_max times in all. Otherwise its asker
//   gets may_have_run. A pool over several nodes prefers another node for an ask without a key.
// - Messages for which no worker has room wait in the pool. If too many wait, the pool leaves its
//   mailbox alone, so that senders find it full.
// - The jobs of deliver() wait in a Dispatcher, and take turns with those messages. A worker whose
//   job was stopped, and whose handler does not return, is replaced.

/// The class of the pool, for a class of workers. Lives forever.
[[nodiscard]] const ActorType& pool_type(const ActorType& worker);
/// Makes the pool. `options` are those of each worker. Changes them into those of the pool.
[[nodiscard]] MakerPtr pool_maker(const ActorType& worker, MakerPtr maker, SpawnOptions& options);

}  // namespace detail

}  // namespace troupe::actors
