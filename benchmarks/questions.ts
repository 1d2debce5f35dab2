/**
 * The tables of benchmarks/README.md, by the names in their marks. `synod bench pages`
 * measures exactly these cases. A round of a durable headline lasts several seconds, because shorter ones vary by a third.
 */
import type { Question } from "./harness/page/tables.js"

const erlang = "Erlang/OTP"
const restate = "Restate, one node"
const workerd = "Durable Objects in workerd"
const grpc = "etcd over gRPC"
const json = "etcd, JSON gateway"
const redlock = "npm redlock, three Redis"
const bySql = {
  operations: 8_000,
  shares: { "by hand: a SQL transaction": 0.75, "by hand: a function in PL/pgSQL": 1 }
}
const generators = { operations: 200_000, shares: { "Effect Queue loop": 0.25, [erlang]: 2 } }
const once = { isOnce: true } as const

export const questions: { readonly [name: string]: Question } = {
  "durable-http": {
    suite: "durable",
    cases: {
      "1,000 ids, 64 in flight": { operations: 28_000, shares: { [restate]: 0.1 } },
      "one at a time": { operations: 5_000, shares: { [restate]: 0.15, [workerd]: 1 } },
      "three nodes, 1,000 ids, 64 in flight": { operations: 18_000, shares: { [restate]: 0.15 } },
      "a keyed transfer over HTTP": {}
    }
  },
  "durable-latency": {
    suite: "durable",
    cases: { "latency at half of Restate's capacity": {} },
    figures: ["ms at the median", "arrivals a second"]
  },
  "postgres": {
    suite: "durable",
    cases: { "PostgreSQL, spread accounts": bySql, "PostgreSQL, one hot account": bySql }
  },
  "postgres-costs": {
    suite: "durable",
    cases: { "PostgreSQL, during a dump": { operations: 4_000 }, "PostgreSQL, a keyed ask of a sleeping actor": {} }
  },
  "transactions": {
    suite: "durable",
    cases: {
      "purchases on disk": {},
      "purchases with a fee wallet in PostgreSQL": {},
      "purchases in PostgreSQL on three hosts": {}
    },
    layout: "list"
  },
  "fee-wallet": { suite: "durable", cases: { "purchases with a fee wallet on disk": {} }, layout: "ratios" },
  "workflows": {
    suite: "durable",
    cases: { "workflows in PostgreSQL": {}, "workflows in PostgreSQL 2 ms away": {}, "workflows on disk": {} },
    layout: "list"
  },
  "queues": {
    suite: "durable",
    cases: { "queue items in PostgreSQL": {}, "queue items in PostgreSQL 2 ms away": { operations: 2_000 } }
  },
  "tasks": {
    suite: "durable",
    cases: {
      "tasks by call in PostgreSQL": {},
      "tasks by INSERT in PostgreSQL": {},
      "tasks by addTasks in PostgreSQL": {}
    }
  },
  "durable-idle": {
    suite: "durable",
    cases: { "an idle node of three": {} },
    figures: ["file writes a second", "kB a second"]
  },
  "durable-million": {
    suite: "durable",
    cases: { "a million actors on disk, without HTTP": { operations: 10_000 } },
    figures: ["MB"]
  },
  "durable-failover": { suite: "durable", cases: { "failover after SIGKILL": once } },
  "rows-http": { suite: "durable", cases: { "change one of 200,000 rows over HTTP": { operations: 2_500 } } },
  "rows-change": {
    suite: "durable",
    cases: { "change one of 200,000 rows on disk": { operations: 4_000 } },
    layout: "figures"
  },
  "rows-find": {
    suite: "durable",
    cases: { "find 50 of 50,000 actors on disk": {}, "find 50 of 50,000 actors in PostgreSQL": { operations: 20 } }
  },
  "gateway": {
    suite: "gateway",
    cases: { "keyed asks over HTTP": { operations: 4_000 }, "one event to 2,000 sockets": { operations: 20_000 } },
    layout: "list"
  },
  "gateway-idle": {
    suite: "gateway",
    cases: { "10,000 idle watchers of 1,000 actors": {} },
    only: ["a socket each"],
    figures: ["MB before the watchers", "MB of live heap", "reads of the store"]
  },
  "tokens": {
    suite: "gateway",
    cases: { "tokens of 10 answers": {}, "tokens of 100 answers": {} },
    figures: ["% of a core", "tokens a second", "ms of delay at the median", "at the 99th percentile"]
  },
  "plain-handlers": {
    suite: "actor",
    cases: {
      "ping-pong": { operations: 4_000_000, shares: { [erlang]: 0.1 } },
      "counting, flood": {},
      "fork-join": {},
      "big": { shares: { [erlang]: 0.25, xstate: 0.125 } }
    },
    only: ["new state", erlang, "xstate"]
  },
  "effect-handlers": {
    suite: "actor",
    cases: {
      "effectful ping-pong": { operations: 1_000_000, shares: { [erlang]: 0.5 } },
      "effectful counting, bursts": { operations: 1_600_000 },
      "effectful ring": { operations: 1_600_000, shares: { [erlang]: 0.5 } },
      "effectful fork-join": { operations: 2_000_000 },
      "effectful big": { operations: 1_228_800 }
    },
    only: ["effectful handlers", erlang]
  },
  "generators": {
    suite: "actor",
    cases: {
      "generator ping-pong": { operations: 1_000_000, shares: { [erlang]: 0.5 } },
      "generator ring": { operations: 1_600_000, shares: { [erlang]: 0.5 } },
      "generator big": { operations: 1_228_800 },
      "Effect.gen ping-pong": generators,
      "Effect.gen ring": generators,
      "Effect.gen big": { ...generators, operations: 204_800 }
    }
  },
  "actor-costs": {
    suite: "actor",
    cases: {
      "ask from a fiber": {},
      "remote asks, 256 in flight": { operations: 80_000, shares: { [erlang]: 0.25 } },
      "remote asks, one at a time": { operations: 9_000 },
      "creation": {},
      "idle memory": once
    },
    only: ["ActorRef.ask", "spawn, one message, stop", "the same with an Effect", "actor", erlang, "xstate"]
  },
  "store": {
    suite: "replicated",
    cases: {
      "put over HTTP": { operations: 20_000, shares: { [json]: 0.3 } },
      "put over HTTP beside 200 idle watchers": { operations: 20_000, shares: { [json]: 0.3 } },
      "put by fibers": { operations: 50_000, shares: { [grpc]: 0.15 } },
      "get by fibers": { shares: { [grpc]: 0.1 } }
    },
    only: ["synod node", "synod/client", json, grpc],
    layout: "list"
  },
  "state": {
    suite: "state",
    cases: { "500 k keys": {}, "2 k values of 100 KB": {} },
    only: ["synod node", json],
    layout: "figures",
    figures: [
      "longest put, ms",
      "longest get meanwhile, ms",
      "memory of the largest member, MB",
      "killed member serves again, s",
      "member with a blank disk votes again, s"
    ]
  },
  "byzantine": {
    suite: "byzantine",
    cases: { "put among liars, 256 in flight": { operations: 20_000 } },
    only: ["PBFT, Ed25519", "Raft, where nobody lies"]
  },
  "shared-log": { suite: "shared-log", cases: { "put, 1 in flight": { operations: 1_000 } } },
  "lock": {
    suite: "lock",
    cases: {
      "uncontended": { operations: 1_000, shares: { "etcd v3lock": 0.25 } },
      "one name, 16 contenders": { operations: 1_200, shares: { "etcd v3lock": 0.125, [redlock]: 0.25 } }
    },
    only: ["DistributedLock over Raft", "withLock in a follower", "etcd v3lock", redlock]
  },
  "commit": { suite: "commit", cases: { "two PostgreSQL servers, 16 in flight": { operations: 800 } } },
  "detector": {
    suite: "detector",
    cases: { "WAN, 10 % loss": once, "GC pauses": once },
    only: ["adaptive", "phi-accrual", "SWIM", "simple timeout, 1.5 s, threshold 3"],
    isSimulated: true,
    layout: "implementations",
    figures: ["detection, s", "messages per node and second"]
  },
  "checker": {
    suite: "checker",
    cases: {
      "two-phase commit, 7 managers, a process for each search": {},
      "two-phase commit, 8 managers, a process for each search": {}
    },
    only: ["synod check", "SPIN"]
  },
  "graph": {
    suite: "graph",
    cases: { "search, scale 18": { operations: 76_126_000 } },
    only: ["DistributedGraph, one node", "plain queue on typed arrays"]
  },
  "sort": {
    suite: "sort",
    cases: { "10 million doubles, one thread": {} },
    only: ["Radix.sort", "Float64Array.sort"]
  },
  "sort-csv": { suite: "sort", cases: { "CSV file against GNU sort": {} } },
  "scaling-nodes": {
    suite: "scaling",
    cases: { "asks by replicas": {}, "asks by hosts": {} },
    only: [
      "1 replica",
      "3 replicas",
      "5 replicas",
      "3 replicas and 6 further hosts",
      "3 replicas and 24 further hosts"
    ],
    isSimulated: true,
    figures: ["bytes", "syncs", "commits", "ms", "idle: messages a second", "idle: bytes a second"]
  }
}
