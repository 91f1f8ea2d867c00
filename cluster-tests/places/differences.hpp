#pragma once

#include <array>
#include <string_view>

namespace troupe::places {

/// A difference between places, or from Akka and Erlang, that has to stay.
struct Difference {
  std::string_view rule;  ///< as docs/differences.md has it, in bold
  std::string_view reason;
};

namespace differs {

inline constexpr Difference self_ends_with_stop{
    "`self()` ends when its actor stops.",
    "a message to a member that has left would start it again"};
inline constexpr Difference child_name_is_label{"The name of a child is only a label.",
                                                "a name in the cluster costs a write to the store"};
inline constexpr Difference watch_wakes_nobody{"A watch does not wake an actor.",
                                               "a watch would keep each idle actor awake"};
inline constexpr Difference stop_cuts_coroutine{
    "`stop()` ends a coroutine at its next `co_await`.",
    "a coroutine that loops would never let its actor stop"};
inline constexpr Difference stop_passes_mail{"A stop does not wait for earlier messages.",
                                             "an actor with a backlog could not be stopped"};
inline constexpr Difference name_outlives_actor{"A hosted name outlives its actor.",
                                                "that is what hosting is for"};
inline constexpr Difference worker_is_not_pool{"A worker's end is not its pool's end.",
                                               "that is what a pool is for"};
inline constexpr Difference worker_takes_one{
    "A worker gets its next message only when it has answered the last one.",
    "the number of workers limits the open requests"};
inline constexpr Difference abandoned_ask{"An ask that nobody awaits may be dropped.",
                                          "G7 and G11 promise it"};
inline constexpr Difference reply_waits_for_store{
    "A stored actor's reply is undone with its handler.", "G15 promises it"};
inline constexpr Difference delivery_waits_for_stash{
    "A stashed delivery holds back the sender's next one.", "G15 promises their order"};
inline constexpr Difference deliver_needs_name{"`deliver` needs a receiver with a name.",
                                               "the message has to outlive its node"};
inline constexpr Difference refusal_keeps_timers{
    "A refused handler keeps its timers, its watches and its `become`.",
    "they belong to the members that no undo restores"};

// Those of trees.test.cpp.
inline constexpr Difference parent_restarts_alone{
    "By default a parent restarts alone.", "one exception would restart thousands of entities"};
inline constexpr Difference children_start_at_once{
    "The children of `one_for_one` start all at once.",
    "an order would slow large trees, and a child without a host would hold up the later ones"};
inline constexpr Difference started_child_returns{
    "A started child that calls `stop()` begins again.", "a started name runs until stop(name)"};
inline constexpr Difference hanging_child_stays{"A child that hangs is not killed.",
                                                "a handler cannot be interrupted"};

inline constexpr std::array all{
    self_ends_with_stop,  child_name_is_label,    watch_wakes_nobody,    stop_cuts_coroutine,
    stop_passes_mail,     name_outlives_actor,    worker_is_not_pool,    worker_takes_one,
    abandoned_ask,        reply_waits_for_store,  deliver_needs_name,    delivery_waits_for_stash,
    refusal_keeps_timers, children_start_at_once, parent_restarts_alone, started_child_returns,
    hanging_child_stays};

}  // namespace differs

}  // namespace troupe::places
