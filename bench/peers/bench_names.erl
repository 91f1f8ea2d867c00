%% 256 processes of one node call registered gen_servers on three nodes, without epmd:
%%   erl -noshell -pa DIR -run bench_names main PORT NAMES SECONDS
%% prints the calls, the seconds, the processor time of all nodes, and p99 in ms.
-module(bench_names).
-export([main/1, serve/0, ask/1, init/1, handle_call/3, handle_cast/2]).
-behaviour(gen_server).

-define(NODES, ['n@127.0.0.1', 'n@127.0.0.2', 'n@127.0.0.3']).

init([]) -> {ok, none}.
handle_call({next, After}, _, State) -> {reply, After + 1, State}.
handle_cast(_, State) -> {noreply, State}.

main([Port | Sizes]) ->
    Servers = [start(Host, Port, ["serve"]) || Host <- ["2", "3"]],
    [receive {Server, {data, {eol, "ready"}}} -> ok end || Server <- Servers],
    Asker = start("1", Port, ["ask" | Sizes]),
    receive {Asker, {data, {eol, Figure}}} -> io:format("~s~n", [Figure]) end,
    halt(0).

start(Host, Port, Words) ->
    open_port({spawn_executable, os:find_executable("erl")},
              [{args, ["-noshell", "-start_epmd", "false", "-erl_epmd_port", Port,
                       "-name", "n@127.0.0." ++ Host, "-setcookie", "bench" ++ Port,
                       "-kernel", "inet_dist_use_interface", "{127,0,0," ++ Host ++ "}",
                       "-pa", filename:dirname(code:which(?MODULE)), "-run", "bench_names" | Words]},
               {line, 200}]).

serve() ->
    io:format("ready~n"),
    _ = io:get_line(""),  % eof, or an error if its reader has ended first
    halt(0).

ask([Count, Seconds]) ->
    Names = list_to_tuple([register_server(Key) || Key <- lists:seq(1, list_to_integer(Count))]),
    persistent_term:put(names, Names),
    Main = self(),
    Before = used_seconds(),
    End = microseconds() + 1000000 * list_to_integer(Seconds),
    Askers = [spawn_link(fun() -> Main ! {self(), call(microseconds(), End, [])} end)
              || _ <- lists:seq(1, 256)],
    Lists = [receive {Asker, List} -> List end || Asker <- Askers],
    Used = used_seconds() - Before,
    Times = lists:sort(lists:append(Lists)),
    P99 = lists:nth(length(Times) * 99 div 100 + 1, Times) / 1000,
    io:format("~b ~s ~f ~f~n", [length(Times), Seconds, Used, P99]),
    halt(0).

register_server(Key) ->
    Name = list_to_atom("plain/" ++ integer_to_list(Key)),
    Node = lists:nth(Key rem 3 + 1, ?NODES),
    {ok, _} = rpc:call(Node, gen_server, start, [{local, Name}, ?MODULE, [], []]),
    {Name, Node}.

call(Now, End, Times) when Now >= End -> Times;
call(Began, End, Times) ->
    Names = persistent_term:get(names),
    Key = rand:uniform(tuple_size(Names)),
    Next = Key + 1,
    Next = gen_server:call(element(Key, Names), {next, Key}),
    Now = microseconds(),
    call(Now, End, [Now - Began | Times]).

microseconds() -> erlang:monotonic_time(microsecond).

%% User and system time, from /proc/self/stat.
used_seconds() ->
    lists:sum([begin
                   {ok, Stat} = rpc:call(Node, file, read_file, ["/proc/self/stat"]),
                   Ticks = lists:sublist(string:lexemes(Stat, " "), 14, 2),
                   lists:sum([binary_to_integer(Each) || Each <- Ticks]) / 100
               end || Node <- ?NODES]).
