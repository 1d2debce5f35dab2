/** The code of a filter on the keys of a record differs between releases, so it must not decide whether a command fails. */
import { Context, Effect, Exit, HashMap, Layer, Schema } from "effect"
import { Codec, LogConsensus, MemoryLog, Network, ReplicatedStateMachine, SharedLog } from "synod"
import { Batch } from "synod/services/internal/replica/batch"
import { batched } from "synod/services/internal/replica/batchMachine"
import { modeAt, sequenceAfter } from "synod/services/internal/replica/values/check"
import { expect } from "vitest"
import { logInto } from "../../../durable-actors/stage.js"
import { it } from "../../../simulated.js"
import { cluster, memory, names } from "./upgrades.js"

const recordOf = (limit: number) =>
  Schema.Record({
    key: Schema.String.pipe(Schema.pattern(/^[a-z]/), Schema.filter((key) => key.length < limit)),
    value: Schema.Int
  })

const machineOf = (state, initial, add) =>
  ReplicatedStateMachine.machine("keys", {
    command: Schema.String,
    result: Schema.Int,
    state,
    initial,
    apply: (before, key) => [add(before, key), 1]
  })

const release = (limit: number, fields = {}) =>
  machineOf(
    Schema.Struct({ ...fields, all: recordOf(limit) }),
    { all: {} },
    ({ all }, key) => ({ all: { ...all, [key]: 1 } })
  )
const [wide, narrow] = [release(9), release(3)]
const keysAt = (replica) => replica.read(({ all }) => Object.keys(all))

it.sim(
  "replicas with a narrower filter keep the key, also while a member is away",
  { seeds: 1 },
  Effect.scoped(Effect.gen(function*() {
    const log = []
    const { ground, newNetwork } = yield* memory
    const nodes = yield* cluster("Raft", ground)
    for (const name of names) yield* Effect.provide(nodes.start(name, name === "a" ? wide : narrow), logInto(log))
    yield* nodes.at("a").propose("long")
    for (const name of names) expect(yield* keysAt(nodes.at(name))).toEqual(["long"])
    yield* Effect.sleep(11_000)
    expect(log.join()).toMatch(/all.long.*breaks a filter/)
    for (const name of names) yield* nodes.stop(name)
    yield* newNetwork
    yield* nodes.start("a", wide)
    yield* nodes.start("b", narrow)
    yield* nodes.at("b").propose("longer")
    yield* nodes.start("c", narrow)
    for (const name of names) expect(yield* keysAt(nodes.at(name))).toEqual(["long", "longer"])
  }))
)

it.sim(
  "a key outlasts the snapshots of narrower releases on a shared log",
  { seeds: 1 },
  Effect.gen(function*() {
    const log = MemoryLog.make()
    const under = (machine, key) =>
      Effect.gen(function*() {
        const replica = yield* (yield* ReplicatedStateMachine.Consensus).replicate(machine)
        for (let i = 0; i < 10; i++) yield* replica.propose(key)
        return yield* keysAt(replica)
      }).pipe(
        Effect.scoped,
        Effect.provide(LogConsensus.layer({ node: key, cluster: "keys", snapshotEvery: 4 })),
        Effect.provideService(SharedLog.SharedLog, log.connect(key))
      )
    yield* under(wide, "long")
    yield* under(narrow, "b")
    yield* under(release(3, { note: Schema.optional(Schema.String) }), "c")
    expect(yield* under(wide, "d")).toEqual(["long", "b", "c", "d"])
  })
)

for (const speech of [{ protocol: 6 }, undefined]) {
  it.sim(
    `such a key fails its command while a member ${speech ? "runs" : "may run"} 0.4.0`,
    { seeds: 1 },
    Effect.scoped(Effect.gen(function*() {
      const { ground } = yield* memory
      const nodes = yield* cluster("Raft", () =>
        Layer.map(ground(), (context) => {
          const network = Context.get(context, Network.Network)
          const join = (options) =>
            Effect.map(network.join(options), (endpoint) => ({
              ...endpoint,
              peer: (node) => node === "c" ? speech && { ...endpoint.peer(node), ...speech } : endpoint.peer(node)
            }))
          return Context.add(context, Network.Network, { stats: network.stats, join })
        }))
      for (const name of names) yield* nodes.start(name, narrow)
      yield* Effect.sleep(11_000)
      expect(Exit.isFailure(yield* Effect.exit(nodes.at("a").propose("long")))).toBe(true)
      expect(yield* keysAt(nodes.at("b"))).toEqual([])
    }))
  )
}

/** The first sequence that 0.4.0 gives to a checked batch. */
const released = 2 ** 46

it.each([
  ["a state", recordOf(3), (all) => all, (all) => all],
  [
    "a HashMap",
    Schema.HashMap({ key: Schema.Int, value: recordOf(3) }),
    (all) => HashMap.make([1, all]),
    (map) => [...map][0][1]
  ],
  [
    "a part that is checked whole",
    Schema.Struct({ all: recordOf(3), [Symbol.for("odd")]: Schema.optional(Schema.Int) }),
    (all) => ({ all }),
    ({ all }) => all
  ]
])("the log says whether a record in %s keeps the key", (_, state, wrap, unwrap) => {
  const machine = machineOf(state, wrap({}), (before, key) => wrap({ ...unwrap(before), [key]: 1 }))
  const { apply, decode, encode, initial } = batched(machine)
  const keysAfter = (sequence) => {
    const batch = new Batch(["a", "long", "9"], new Uint8Array(), () => [])
    const image = encode({ state: apply(initial, batch, 1, {}, sequence).state, sessions: [] })
    return Object.keys(unwrap(decode(image).state.state))
  }
  expect(keysAfter(released)).toEqual(["a"])
  expect(keysAfter(sequenceAfter(0, "keepsKeys"))).toEqual(["a", "long"])
})

it("a codec that stores no state still leaves such a key out", () => {
  const codec = Codec.fromSchema(recordOf(3))
  expect(Codec.decodeSync(codec, Codec.encodeSync(codec, { a: 1, long: 1 }))).toEqual({ a: 1 })
})

it("sequences rise through all changes of the mode, and end in the one that 0.4.0 has", () => {
  const modes = ["checked", "keepsKeys", "checked", "unchecked", "keepsKeys", "unchecked"]
  let last = 0
  for (let i = 0; i < 300; i++) {
    const next = sequenceAfter(last, modes[i % 6])
    expect(next > last && Number.isSafeInteger(next)).toBe(true)
    if (i < 100 || i > 200) expect(modeAt(next)).toBe(i < 100 ? modes[i % 6] : "checked")
    expect(Math.floor(next / released) % 2 === 0).toBe(modeAt(next) === "unchecked")
    last = next
  }
})
