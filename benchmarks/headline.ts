/**
 * The rows of the headline table. Each is what a user gets through the documented interface with default options, or
 * its text names the condition. The sizes keep a run below ten minutes on two cores.
 */
import type { Row } from "./harness/Headline.js"

const erlang = "Erlang/OTP"
const restate = "Restate, one node"
const grpc = "etcd over gRPC"
const searches = (model: string, label: string) => ({ group: `${model}, a process for each search`, label })

export const headline: ReadonlyArray<Row> = [
  {
    text: "durable actors on one node behind `node:http`, 1 or 64 in flight: requests a second",
    brief: "durable actors, one node, 1 or 64 in flight: requests/s",
    suite: "durable",
    cases: [
      { group: "one at a time", label: "1 in flight" },
      { group: "1,000 ids, 64 in flight", label: "64 in flight", shares: { [restate]: 0.5 } }
    ],
    ours: "DurableActor over Raft",
    others: [restate, "Durable Objects in workerd"]
  },
  {
    text: "the same on three nodes, 64 in flight",
    brief: "durable actors, three nodes, 64 in flight: requests/s",
    suite: "durable",
    cases: [{ group: "three nodes, 1,000 ids, 64 in flight", shares: { [restate]: 0.5 } }],
    ours: "DurableActor over Raft, three nodes",
    others: [restate]
  },
  {
    text: "actors with plain handlers, `unsafeTell` and unbounded mailboxes: " +
      "messages or round trips a CPU second, six workloads",
    suite: "actor",
    cases: [
      { group: "ping-pong", shares: { [erlang]: 0.1 } },
      { group: "counting, flood", label: "flood" },
      { group: "counting, bursts", label: "bursts" },
      { group: "ring", shares: { [erlang]: 0.2 } },
      { group: "fork-join" },
      { group: "big", label: "all to all" }
    ],
    ours: "new state",
    others: [erlang, "xstate"]
  },
  {
    text: "the same with handlers that return an Effect and use `tell`, five workloads",
    brief: "in-memory actors with Effects: operations/CPU s",
    suite: "actor",
    cases: [
      { group: "effectful ping-pong", label: "ping-pong", size: 2 },
      { group: "effectful counting, bursts", label: "bursts", size: 5 },
      { group: "effectful ring", label: "ring", size: 4 },
      { group: "effectful fork-join", label: "fork-join", size: 10 },
      { group: "effectful big", label: "all to all", size: 3 }
    ],
    ours: "effectful handlers",
    others: [erlang]
  },
  {
    text: "asks of an actor in another process, 1 or 256 in flight: asks a CPU second",
    suite: "actor",
    cases: [
      { group: "remote asks, one at a time", label: "1 in flight", size: 0.3 },
      { group: "remote asks, 256 in flight", label: "256 in flight", size: 0.2, shares: { [erlang]: 0.25 } }
    ],
    ours: "ActorRef.ask",
    others: [erlang]
  },
  {
    text: "three `synod node`, `synod/client`, 256 in flight: puts a second",
    suite: "replicated",
    cases: [{ group: "put by fibers", shares: { [grpc]: 0.25 } }],
    ours: "synod/client",
    others: [grpc]
  },
  {
    text: "the same: linearizable gets a second",
    suite: "replicated",
    cases: [{ group: "get by fibers", shares: { [grpc]: 0.25 } }],
    ours: "synod/client",
    others: [grpc]
  },
  {
    text: "three `synod node`, an HTTP request for each put, 256 in flight: puts a second",
    brief: "key-value store, three nodes, 256 in flight: small puts/s",
    suite: "replicated",
    cases: [{ group: "put over HTTP", size: 0.125 }],
    ours: "synod node",
    others: ["etcd, JSON gateway"]
  },
  {
    text: "`withLock` in a loop at a follower of three nodes, without contention: locks a second",
    brief: "`withLock`, three nodes, one caller: locks/s",
    suite: "lock",
    cases: [{ group: "uncontended", size: 0.4, shares: { "etcd v3lock": 0.25 } }],
    ours: "withLock in a follower",
    others: ["etcd v3lock", "npm redlock, three Redis"]
  },
  {
    text: "16 contenders for one lock, through a binary server of the benchmark: locks a second",
    suite: "lock",
    cases: [{ group: "one name, 16 contenders", shares: { "npm redlock, three Redis": 0.5 } }],
    ours: "DistributedLock over Raft",
    others: ["etcd v3lock", "npm redlock, three Redis"]
  },
  {
    text: "`TwoPhaseCommit` over two PostgreSQL servers, 16 in flight: transactions a second",
    suite: "commit",
    cases: [{ group: "two PostgreSQL servers, 16 in flight" }],
    ours: "TwoPhaseCommit",
    others: ["by hand"]
  },
  {
    text: "`synod check` with its start, four models: states a CPU second",
    suite: "checker",
    cases: [
      searches("two-phase commit, 7 managers", "7 managers"),
      searches("two-phase commit, 8 managers", "8 managers"),
      searches("Paxos, 3 servers and 3 clients", "Paxos"),
      searches("ABD register, 3 servers and 2 clients, ordered", "register")
    ],
    ours: "synod check",
    others: ["Stateright"]
  },
  {
    text: "the same for the two models of two-phase commit",
    suite: "checker",
    cases: [
      searches("two-phase commit, 7 managers", "7 managers"),
      searches("two-phase commit, 8 managers", "8 managers")
    ],
    ours: "synod check",
    others: ["SPIN"]
  },
  {
    text: "`DistributedGraph` on one node, breadth-first search of 3.8 M edges: edges a CPU second",
    suite: "graph",
    cases: [{ group: "search, scale 18" }],
    ours: "DistributedGraph, one node",
    others: ["plain queue on typed arrays"]
  }
]
