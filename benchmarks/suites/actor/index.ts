/**
 * Messages between actors in one process, per CPU second of the process, including garbage collection and compilation.
 */
import process from "node:process"
import { versionOf } from "../../harness/Checkout.js"
import type { Group, Implementation, Role, Started, Suite } from "../../harness/Suite.js"
import { erlang } from "./erlang.js"
import { compute } from "./job.js"
import { kept, renewed, type Style } from "./state.js"
import type { Toolkit } from "./Toolkit.js"
import {
  big,
  burst,
  bursts,
  crowd,
  flood,
  forkJoin,
  joiners,
  pingPong,
  ring,
  ringSize,
  type Workload
} from "./workloads.js"

const effect = versionOf("effect")

/** Each worker loads only the toolkit that it measures. */
const toolkit = {
  synod: () => import("./toolkits/synod.js").then((all) => all.plain()),
  raw: () => import("./toolkits/raw.js").then((all) => all.raw()),
  queue: () => import("./toolkits/effect.js").then((all) => all.queuePlain()),
  batches: () => import("./toolkits/effect.js").then((all) => all.batchesPlain()),
  xstate: () => import("./toolkits/xstate.js").then((all) => all.xstate()),
  nact: () => import("./toolkits/nact.js").then((all) => all.nact()),
  synodEffectful: () => import("./toolkits/synod.js").then((all) => all.effectful()),
  queueEffectful: () => import("./toolkits/effect.js").then((all) => all.queueEffectful()),
  batchesEffectful: () => import("./toolkits/effect.js").then((all) => all.batchesEffectful()),
  synodGenerators: () => import("./toolkits/synod.js").then((all) => all.generators()),
  synodMethods: () => import("./toolkits/synod.js").then((all) => all.methods()),
  queueGenerators: () => import("./toolkits/effect.js").then((all) => all.queueGenerators())
}

const row = (
  name: string,
  role: Role,
  peer: string | undefined,
  version: string,
  start: () => Promise<Started>,
  share = 1
): Implementation => ({ name, role, version, share, start, ...(peer === undefined ? {} : { peer }) })

const started = <Ref, Told>(workload: Workload, load: () => Promise<Toolkit<Ref, Told>>, style: Style) => async () =>
  workload.start(await load(), style)

/** `part`: how much of the work the others do, which are slower by an order of magnitude. */
const plain = (workload: Workload, erlangName: string, part: number): ReadonlyArray<Implementation> => [
  row("new state", "ours", undefined, effect, started(workload, toolkit.synod, renewed)),
  row("state kept", "ours", undefined, effect, started(workload, toolkit.synod, kept)),
  row("raw loop", "floor", undefined, process.version, started(workload, toolkit.raw, renewed)),
  row("raw loop, state kept", "floor", undefined, process.version, started(workload, toolkit.raw, kept)),
  row("Effect Queue loop", "peer", "queue", effect, started(workload, toolkit.queue, renewed), 0.1 * part),
  row("Effect Queue, takeAll", "peer", "queue", effect, started(workload, toolkit.batches, renewed), 0.1 * part),
  row("xstate", "peer", "xstate", versionOf("xstate"), started(workload, toolkit.xstate, renewed), 0.5 * part),
  row("nact", "peer", "nact", versionOf("nact"), started(workload, toolkit.nact, renewed), 0.05 * part),
  erlang(erlangName)
]

const effectful = (workload: Workload, erlangName: string): ReadonlyArray<Implementation> => [
  row("effectful handlers", "ours", undefined, effect, started(workload, toolkit.synodEffectful, renewed)),
  row("Effect Queue loop", "peer", "queue", effect, started(workload, toolkit.queueEffectful, renewed), 0.1),
  row("Effect Queue, takeAll", "peer", "queue", effect, started(workload, toolkit.batchesEffectful, renewed), 0.1),
  erlang(erlangName)
]

const generators = (workload: Workload, erlangName: string): ReadonlyArray<Implementation> => [
  row("Effect.gen and a service", "ours", undefined, effect, started(workload, toolkit.synodGenerators, renewed)),
  row("Effect Queue loop", "peer", "queue", effect, started(workload, toolkit.queueGenerators, renewed), 0.5),
  erlang(erlangName)
]

const methods = (workload: Workload, erlangName: string): ReadonlyArray<Implementation> => [
  row("a generator and a service", "ours", undefined, effect, started(workload, toolkit.synodMethods, renewed)),
  erlang(erlangName)
]

const dispatcher = { batch: 512, slice: 4_096, mailbox: "unbounded" }

interface Shape {
  readonly name: string
  readonly unit: string
  readonly workload: Workload
  readonly erlang: string
  readonly operations: number
  /** The part of `operations` that the peers run, if all would take too long. Defaults to 1. */
  readonly part?: number
  /** The number of operations must be a multiple of it, in every share. */
  readonly multiple: number
  readonly settings?: { readonly [name: string]: string | number }
}

const shapes: ReadonlyArray<Shape> = [
  {
    name: "ping-pong",
    unit: "round trips per CPU second",
    workload: pingPong,
    erlang: "pingpong",
    operations: 8_000_000,
    part: 0.25,
    multiple: 1
  },
  {
    name: "counting, flood",
    unit: "messages per CPU second",
    workload: flood,
    erlang: "flood",
    operations: 2_000_000,
    multiple: 1
  },
  {
    name: "counting, bursts",
    unit: "messages per CPU second",
    workload: bursts,
    erlang: "bursts",
    operations: 4_000_000,
    multiple: 1,
    settings: { burst }
  },
  {
    name: "ring",
    unit: "hops per CPU second",
    workload: ring,
    erlang: "ring",
    operations: 8_000_000,
    part: 0.25,
    multiple: ringSize,
    settings: { actors: ringSize }
  },
  {
    name: "fork-join",
    unit: "messages per CPU second",
    workload: forkJoin,
    erlang: "forkjoin",
    operations: 2_000_000,
    multiple: 1,
    settings: { actors: joiners }
  },
  {
    name: "big",
    unit: "messages per CPU second",
    workload: big,
    erlang: "big",
    operations: 4_096_000,
    multiple: 2 * crowd,
    settings: { actors: crowd }
  }
]

const messaging = shapes.map(({ erlang, name, operations, part = 1, settings, unit, workload }): Group => ({
  name,
  unit,
  basis: "cpu",
  operations,
  quickOperations: operations / 10,
  expected: workload.expected,
  settings: { ...settings, ...dispatcher },
  implementations: plain(workload, erlang, part)
}))

const withEffects =
  (style: string, rows: typeof effectful, divisor: number) =>
  (
    { erlang, name, operations, part = 1, settings, unit, workload }: Shape
  ): Group => ({
    name: `${style} ${name}`,
    unit,
    basis: "cpu",
    operations: operations * part / divisor,
    quickOperations: operations * part / divisor / 10,
    expected: workload.expected,
    settings: { ...settings, ...dispatcher },
    implementations: rows(workload, erlang)
  })

const messagingEffectful = [
  ...shapes.filter(({ workload }) => workload !== flood).map(withEffects("effectful", effectful, 2)),
  ...[withEffects("generator", methods, 4), withEffects("Effect.gen", generators, 20)].flatMap((groupOf) =>
    shapes.filter(({ workload }) => [pingPong, ring, big].includes(workload)).map(groupOf)
  )
]

type Asks = typeof import("./ask.js")
const ask = (pick: (all: Asks) => () => Promise<Started>) => (): Promise<Started> =>
  import("./ask.js").then((all) => pick(all)())
type Creations = typeof import("./creation.js")
const creation = (pick: (all: Creations) => () => Promise<Started>) => (): Promise<Started> =>
  import("./creation.js").then((all) => pick(all)())

const folded = (n: number): string => {
  let hash = 0
  for (let i = 0; i < n; i++) hash = (Math.imul(hash, 31) + i) | 0
  return String(hash)
}

const each = (n: number): string => {
  let sum = 0
  for (let i = 0; i < n; i++) sum = (sum + 31 + i) | 0
  return String(sum)
}

const remote = (pick: (all: typeof import("./remote.js")) => Promise<Started>) => (): Promise<Started> =>
  import("./remote.js").then(pick)

const remoteAsks = (name: string, width: number, operations: number, erlangName: string): Group => ({
  name,
  unit: "asks per CPU second of both processes",
  basis: "cpu",
  operations,
  quickOperations: operations / 10,
  expected: each,
  settings: { "under way": width },
  implementations: [
    row("ActorRef.ask", "ours", undefined, effect, remote((all) => all.asks(width))),
    erlang(erlangName)
  ]
})

const remoteGroups: ReadonlyArray<Group> = [
  remoteAsks("remote asks, 256 in flight", 256, 400_000, "remote_asks"),
  remoteAsks("remote asks, one at a time", 1, 30_000, "remote_ask"),
  {
    name: "remote tells",
    unit: "tells per CPU second of both processes",
    basis: "cpu",
    operations: 1_000_000,
    quickOperations: 100_000,
    expected: folded,
    settings: { mailbox: 1_024 },
    implementations: [
      row("ActorRef.tell", "ours", undefined, effect, remote((all) => all.tells())),
      erlang("remote_tells")
    ]
  }
]

const threads: Group = {
  name: "a job that only computes",
  unit: "jobs per second",
  basis: "wall",
  operations: 60,
  quickOperations: 6,
  expected: (n) => String(Array.from({ length: n }, (_, i) => compute(i)).reduce((a, b) => a ^ b, 0)),
  settings: {},
  implementations: [
    row("a pool of two threads", "ours", undefined, effect, async () => (await import("./pool.js")).actors(2)),
    row("a pool of one thread", "floor", undefined, effect, async () => (await import("./pool.js")).actors(1)),
    row("two plain workers", "floor", undefined, process.version, async () => (await import("./pool.js")).workers(2))
  ]
}

export const actor: Suite = {
  name: "actor",
  about: "messages between actors in memory",
  usesDisk: false,
  groups: [
    ...messaging,
    {
      name: "ask from a fiber",
      unit: "asks per CPU second",
      basis: "cpu",
      operations: 300_000,
      quickOperations: 30_000,
      expected: folded,
      settings: { "under way": 1 },
      implementations: [
        row("ActorRef.ask", "ours", undefined, effect, ask((all) => all.synod)),
        row("Effect Queue + Deferred", "peer", "queue", effect, ask((all) => all.queueDeferred)),
        row(
          "Entity of Effect Cluster",
          "peer",
          "entity",
          effect,
          () => import("./entity.js").then(({ entity }) => entity()),
          0.05
        ),
        row("nact query", "peer", "nact", versionOf("nact"), ask((all) => all.nact), 0.2),
        erlang("ask")
      ]
    },
    {
      name: "tell from a fiber",
      unit: "tells per CPU second",
      basis: "cpu",
      operations: 1_000_000,
      quickOperations: 100_000,
      expected: folded,
      settings: { mailbox: 1_024 },
      implementations: [
        row("ActorRef.tell", "ours", undefined, effect, ask((all) => all.synodTell)),
        row("Effect Queue.offer", "peer", "queue", effect, ask((all) => all.queueTell))
      ]
    },
    ...remoteGroups,
    threads,
    {
      name: "creation",
      unit: "actors per CPU second",
      basis: "cpu",
      operations: 100_000,
      quickOperations: 10_000,
      expected: each,
      settings: { alive: 100 },
      implementations: [
        row("spawn, one message, stop", "ours", undefined, effect, creation((all) => all.synod(false))),
        row("the same with an Effect", "ours", undefined, effect, creation((all) => all.synod(true))),
        row("fiber with a Queue", "peer", "queue", effect, creation((all) => all.fiber)),
        row("xstate", "peer", "xstate", versionOf("xstate"), creation((all) => all.xstate)),
        row("nact", "peer", "nact", versionOf("nact"), creation((all) => all.nact), 0.2),
        erlang("creation")
      ]
    },
    {
      name: "idle memory",
      unit: "bytes of heap an actor",
      basis: "value",
      operations: 100_000,
      quickOperations: 10_000,
      expected: each,
      settings: {},
      implementations: [
        row("actor", "ours", undefined, effect, creation((all) => all.weighSynod)),
        row("fiber with a Queue", "peer", "queue", effect, creation((all) => all.weighQueue)),
        row("xstate", "peer", "xstate", versionOf("xstate"), creation((all) => all.weighXstate)),
        erlang("memory")
      ]
    },
    {
      name: "a million alive",
      unit: "MB resident, all of them alive",
      basis: "value",
      operations: 1_000_000,
      quickOperations: 100_000,
      expected: each,
      settings: {},
      implementations: [row("actor", "ours", undefined, effect, creation((all) => all.crowdSynod))]
    },
    ...["plain", "effectful"].map((kind): Group => ({
      name: `turns of the event loop, ${kind}`,
      unit: "ms of processor time, the longest turn",
      basis: "value",
      operations: kind === "plain" ? 20_000_000 : 1_000_000,
      quickOperations: kind === "plain" ? 5_000_000 : 250_000,
      expected: String,
      settings: { actors: 1_000, "messages under way": 8_000 },
      implementations: [
        row(
          "actors at full load",
          "ours",
          undefined,
          effect,
          () => import("./turns.js").then((all) => all.synod(kind === "plain"))
        )
      ]
    })),
    {
      name: "turns of the event loop, closing",
      unit: "ms of processor time, the longest turn",
      basis: "value",
      operations: 10_000,
      quickOperations: 1_000,
      expected: String,
      settings: { "messages under way": "one an actor" },
      implementations: [
        row("actors at full load", "ours", undefined, effect, async () => (await import("./turns.js")).closing())
      ]
    },
    ...messagingEffectful
  ]
}
