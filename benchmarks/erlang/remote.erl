%% The remote cases of benchmarks/suites/actor in Erlang: a gen_server on a second node, which has one scheduler too.
%% The nodes use no epmd. The second one listens on loopback, at the port of `-erl_epmd_port`.
-module(remote).
-behaviour(gen_server).
-export([asks/1, tells/0, init/1, handle_call/3, handle_cast/2]).

%% Each of Width processes makes one call after another.
asks(Width) ->
    Server = server(),
    fun(N) ->
        Self = self(),
        [spawn(fun() -> Self ! {total, calls(Server, First, Width, N, 0)} end) || First <- lists:seq(0, Width - 1)],
        bench:collect(Width, 0)
    end.

tells() ->
    Server = server(),
    fun(N) ->
        casts(Server, 0, N),
        gen_server:call(Server, report, infinity)
    end.

calls(_, I, _, N, Sum) when I >= N -> Sum;
calls(Server, I, Step, N, Sum) -> calls(Server, I + Step, Step, N, bench:int32(Sum + gen_server:call(Server, {mix, I}))).

casts(_, N, N) -> ok;
casts(Server, I, N) ->
    gen_server:cast(Server, {note, I}),
    casts(Server, I + 1, N).

server() ->
    {ok, [[Port]]} = init:get_argument(erl_epmd_port),
    Args = ["+S", "1:1", "-start_epmd", "false", "-erl_epmd_port", Port,
            "-kernel", "inet_dist_use_interface", "{127,0,0,1}",
            "-setcookie", atom_to_list(erlang:get_cookie()), "-pa", filename:dirname(code:which(?MODULE))],
    {ok, _, Node} = peer:start_link(#{name => server, host => "127.0.0.1", longnames => true,
                                      connection => standard_io, args => Args}),
    {ok, Server} = erpc:call(Node, gen_server, start, [?MODULE, 0, []]),
    Server.

init(Hash) -> {ok, Hash}.

handle_call({mix, N}, _, Hash) -> {reply, bench:fold(1, N), Hash};
handle_call(report, _, Hash) -> {reply, Hash, 0}.

handle_cast({note, N}, Hash) -> {noreply, bench:fold(Hash, N)}.
