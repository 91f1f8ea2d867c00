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

inline constexpr Difference self_is_not_find{
    "`self()` does not equal `find(name())`, or the `self()` of another activation.",
    "programs tell a new session from the last one by its reference"};
inline constexpr Difference self_ends_with_stop{
    "`self()` ends when its actor stops.",
    "a message to a member that has left would start it again; nodes reach a singleton by number"};
inline constexpr Difference child_name_is_label{"The name of a child is only a label.",
                                                "programs give many children the same name"};
inline constexpr Difference watch_wakes_nobody{"A watch does not wake an actor.",
                                               "programs watch a name to learn whether it runs"};
inline constexpr Difference notice_of_old_children{
    "After a restart, the new object hears of the children of the old one.",
    "programs clean up a stored list of children"};
inline constexpr Difference cancel_keeps_tick{
    "`cancel` does not take a timer's message out of the mailbox.", "the header promises it"};
inline constexpr Difference tick_needs_room{"A timer's message needs room in the mailbox.",
                                            "the header promises it"};
inline constexpr Difference stop_cuts_coroutine{"`stop()` ends a coroutine at its next `co_await`.",
                                                "programs leave a loop that way"};
inline constexpr Difference stop_passes_mail{"A stop does not wait for earlier messages.",
                                             "programs stop an actor that has a backlog"};
inline constexpr Difference stop_is_local{"`stop(ref)` stops only an actor of this process.",
                                          "the header says so"};
inline constexpr Difference name_outlives_actor{"A hosted name outlives its actor.",
                                                "that is what hosting is for"};
inline constexpr Difference permanent_stops_first{
    "An actor that restarts after `stop()` runs `on_stop` before its children do.",
    "programs tell their children a last message there"};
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
    "A refused delivery keeps its timers, its watches and its `become`.",
    "programs set a timer when they refuse"};
inline constexpr Difference private_reentrant{"A private `reentrant` has no effect.",
                                              "handlers that run one by one today would overlap"};

// Those of trees.test.cpp and values.test.cpp.
inline constexpr Difference parent_restarts_alone{"By default a parent restarts alone.",
                                                  "programs count on children that outlive it"};
inline constexpr Difference children_start_at_once{
    "The children of `one_for_one` start all at once.",
    "an order would slow large trees, and a child without a host would hold up the later ones"};
inline constexpr Difference group_stays_whole{"A group restarts a `temporary` child too.",
                                              "programs count on a group that stays whole"};
inline constexpr Difference started_child_returns{
    "A started child that calls `stop()` begins again.", "a started name runs until stop(name)"};
inline constexpr Difference strategy_needs_names{"A strategy does not cover spawned children.",
                                                 "programs count on siblings that go on"};
inline constexpr Difference hanging_child_stays{"A child that hangs is not killed.",
                                                "a handler cannot be interrupted"};
inline constexpr Difference some_types_lose_data{
    "A few values travel only within their node.",
    "within a node, a message is moved and not encoded"};
inline constexpr Difference json_needs_utf8{"JSON replaces the bytes of a text that are no UTF-8.",
                                            "JSON cannot hold them"};

inline constexpr std::array all{
    self_is_not_find,         self_ends_with_stop,    child_name_is_label,  watch_wakes_nobody,
    notice_of_old_children,   cancel_keeps_tick,      tick_needs_room,      stop_cuts_coroutine,
    stop_passes_mail,         stop_is_local,          name_outlives_actor,  permanent_stops_first,
    worker_is_not_pool,       worker_takes_one,       abandoned_ask,        reply_waits_for_store,
    delivery_waits_for_stash, deliver_needs_name,     refusal_keeps_timers, private_reentrant,
    parent_restarts_alone,    children_start_at_once, group_stays_whole,    started_child_returns,
    strategy_needs_names,     hanging_child_stays,    some_types_lose_data, json_needs_utf8};

}  // namespace differs

}  // namespace troupe::places
