/**
 * The rows of the overview and of the README's chart. They show results of the tables in `questions.ts`. Each is what a
 * user gets through the documented interface with default options, or its text names the condition.
 */
import type { Row } from "./harness/page/speed.js"

const erlang = "Erlang/OTP"
const restate = "Restate, one node"
const workerd = "Durable Objects in workerd"
const graphile = ["graphile-worker", "graphile-worker with batching"]
const durable = (group: string) => ({ suite: "durable", cases: [{ group }], ours: "DurableActor over Raft" })

export const headline: ReadonlyArray<Row> = [
  {
    text: "durable counters on one node behind `node:http`, 64 in flight: requests a second",
    brief: "durable counters, 64 in flight",
    sentence: (rate) =>
      `One node serves about ${rate} requests a second to durable counters, behind plain \`node:http\` with 64 requests in flight.`,
    ...durable("1,000 ids, 64 in flight"),
    others: [restate, workerd]
  },
  {
    text: "the same, one at a time",
    brief: "durable counters, one at a time",
    ...durable("one at a time"),
    others: [restate, workerd]
  },
  {
    text: "the same on three nodes, 64 in flight",
    brief: "durable counters on three nodes",
    ...durable("three nodes, 1,000 ids, 64 in flight"),
    ours: "DurableActor over Raft, three nodes",
    others: [restate]
  },
  {
    text: "the same on one node, at half of Restate's capacity: ms at the 99th percentile",
    brief: "their 99th percentile on one node",
    ...durable("latency at half of Restate's capacity"),
    others: [restate]
  },
  {
    text: "durable counters with idempotency keys through the gateway's listener, 64 in flight: requests a second",
    sentence: (rate) => `Calls with idempotency keys through the gateway's listener reach about ${rate} a second.`,
    suite: "gateway",
    cases: [{ group: "keyed asks over HTTP" }],
    ours: "ActorGateway",
    others: [restate]
  },
  {
    text: "keyed transfers between durable actors, 64 in flight: transfers a second",
    brief: "keyed transfers",
    ...durable("a keyed transfer over HTTP"),
    others: [restate]
  },
  {
    text: "the same on PostgreSQL without HTTP, with spread accounts or one hot account",
    brief: "keyed transfers on PostgreSQL",
    suite: "durable",
    cases: ["spread accounts", "one hot account"].map((label) => ({ group: `PostgreSQL, ${label}`, label })),
    ours: "DurableActor",
    others: ["by hand: a SQL transaction", "by hand: a function in PL/pgSQL"]
  },
  {
    text: "transactions of three actors on PostgreSQL, one of them a fee wallet: purchases a second",
    brief: "transactions on PostgreSQL",
    ...durable("purchases with a fee wallet in PostgreSQL"),
    ours: "DurableActor.transaction",
    others: ["by hand: a SQL transaction", "by hand: a function in PL/pgSQL"]
  },
  {
    text: "workflows of ten activities on PostgreSQL, 64 in flight: activities a second",
    brief: "workflows on PostgreSQL",
    sentence: (rate) => `With PostgreSQL on the same cores, workflows run about ${rate} activities a second.`,
    ...durable("workflows in PostgreSQL"),
    ours: "ActorWorkflows",
    others: ["Effect Cluster", "DBOS"]
  },
  {
    text: "the same with the database 2 ms away",
    brief: "workflows, database 2 ms away",
    ...durable("workflows in PostgreSQL 2 ms away"),
    ours: "ActorWorkflows",
    others: ["DBOS"]
  },
  {
    text: "the same on disk, over HTTP",
    brief: "workflows on disk",
    ...durable("workflows on disk"),
    ours: "ActorWorkflows",
    others: [restate]
  },
  {
    text: "one `PersistedQueue` on PostgreSQL, with 64 producers and 64 workers: items a second",
    brief: "a queue on PostgreSQL",
    sentence: (rate) => `One queue on PostgreSQL moves about ${rate} items a second.`,
    ...durable("queue items in PostgreSQL"),
    ours: "PersistedQueue",
    others: graphile
  },
  {
    text: "the same with the database 2 ms away",
    brief: "a queue, database 2 ms away",
    ...durable("queue items in PostgreSQL 2 ms away"),
    ours: "PersistedQueue",
    others: graphile
  },
  {
    text: "a `Task` on PostgreSQL, added by a call, with 64 producers and 64 workers: tasks a second",
    brief: "tasks on PostgreSQL",
    ...durable("tasks by call in PostgreSQL"),
    ours: "Task",
    others: graphile
  },
  {
    text: "the same, added by an `INSERT`",
    brief: "tasks, added in SQL",
    ...durable("tasks by INSERT in PostgreSQL"),
    ours: "Task",
    others: graphile
  },
  {
    text: "the same, 100 in each `INSERT`",
    ...durable("tasks by addTasks in PostgreSQL"),
    ours: "Task",
    others: graphile
  },
  {
    text: "actors in memory with plain handlers, `unsafeTell` and unbounded mailboxes: operations a CPU second",
    suite: "actor",
    cases: [
      { group: "ping-pong" },
      { group: "counting, flood", label: "flood" },
      { group: "fork-join" },
      { group: "big", label: "all to all" }
    ],
    ours: "new state",
    others: [erlang, "xstate"]
  },
  {
    text: "the same with handlers that return `tell`",
    brief: "plain actors with `tell`",
    suite: "actor",
    cases: [
      { group: "effectful ping-pong", label: "ping-pong" },
      { group: "effectful counting, bursts", label: "bursts" },
      { group: "effectful ring", label: "ring" },
      { group: "effectful fork-join", label: "fork-join" },
      { group: "effectful big", label: "all to all" }
    ],
    ours: "effectful handlers",
    others: [erlang]
  },
  {
    text: "the same with generator methods and a service",
    brief: "plain actors with generator methods",
    suite: "actor",
    cases: [
      { group: "generator ping-pong", label: "ping-pong" },
      { group: "generator ring", label: "ring" },
      { group: "generator big", label: "all to all" }
    ],
    ours: "a generator and a service",
    others: [erlang]
  },
  {
    text: "the same with `Effect.gen` and a service",
    brief: "plain actors with `Effect.gen`",
    suite: "actor",
    cases: [
      { group: "Effect.gen ping-pong", label: "ping-pong" },
      { group: "Effect.gen ring", label: "ring" },
      { group: "Effect.gen big", label: "all to all" }
    ],
    ours: "Effect.gen and a service",
    others: ["Effect Queue loop", erlang]
  },
  {
    text: "asks of an actor in another process, 1 or 256 in flight: asks a CPU second",
    brief: "plain actors in two processes",
    suite: "actor",
    cases: [
      { group: "remote asks, one at a time", label: "1 in flight" },
      { group: "remote asks, 256 in flight", label: "256 in flight" }
    ],
    ours: "ActorRef.ask",
    others: [erlang]
  },
  {
    text: "three `synod node` with `synod/client`, 256 in flight: small puts or linearizable gets a second",
    suite: "replicated",
    cases: [{ group: "put by fibers", label: "puts" }, { group: "get by fibers", label: "gets" }],
    ours: "synod/client",
    others: ["etcd over gRPC"]
  },
  {
    text: "the same with an HTTP request for each put",
    brief: "consensus: puts on three Raft nodes",
    suite: "replicated",
    cases: [{ group: "put over HTTP" }],
    ours: "synod node",
    others: ["etcd, JSON gateway"]
  },
  {
    text: "the same beside 200 watchers of other keys",
    suite: "replicated",
    cases: [{ group: "put over HTTP beside 200 idle watchers" }],
    ours: "synod node",
    others: ["etcd, JSON gateway"]
  },
  {
    text: "`withLock` in a loop at a follower of three nodes, without contention: locks a second",
    brief: "`withLock`, one caller",
    suite: "lock",
    cases: [{ group: "uncontended" }],
    ours: "withLock in a follower",
    others: ["etcd v3lock", "npm redlock, three Redis"]
  },
  {
    text: "16 contenders for one lock, through a binary server of the benchmark: locks a second",
    suite: "lock",
    cases: [{ group: "one name, 16 contenders" }],
    ours: "DistributedLock over Raft",
    others: ["etcd v3lock", "npm redlock, three Redis"]
  },
  {
    text: "`TwoPhaseCommit` over two PostgreSQL servers, 16 in flight: transactions a second",
    brief: "two-phase commit, two databases",
    suite: "commit",
    cases: [{ group: "two PostgreSQL servers, 16 in flight" }],
    ours: "TwoPhaseCommit",
    others: ["by hand"]
  },
  {
    text: "`synod check` with its start, two-phase commit with 7 or 8 managers: states a CPU second",
    suite: "checker",
    cases: ["7 managers", "8 managers"].map((label) => ({
      group: `two-phase commit, ${label}, a process for each search`,
      label
    })),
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
