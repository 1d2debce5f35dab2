/** The code of 0.3.0, as `scripts/release-actors.mjs` has packed it, in one cluster with the present code. */
import * as effect from "effect"
import { readFileSync } from "node:fs"
import { createRequire } from "node:module"
import { compileFunction } from "node:vm"
import { brotliDecompressSync } from "node:zlib"
import * as present from "synod"
import { Nodes } from "synod/testing"
import { expect } from "vitest"
import { inSoak } from "../scale.js"
import { it } from "../simulated.js"
import { database } from "./bank.js"
import { keysOf, logInto, range, together } from "./stage.js"

const { Effect, Fiber, Layer, Schema } = effect

const released = { exports: {} }
compileFunction(brotliDecompressSync(readFileSync(new URL("6cd13a3.cjs.br", import.meta.url))).toString(), [
  "module",
  "require"
])(
  released,
  (name) => name.startsWith("effect/") ? Reflect.get(effect, name.slice(7)) : createRequire(import.meta.url)(name)
)

/** One program for both versions. Each `Pay` adds 1 to its account, and 1 each by a send, a reminder and a job. */
const programOf = ({ Actor, ActorStore, DurableActor, DurableActors }) => {
  class Pay extends Actor.Request("Pay", {
    payload: { name: Schema.String, to: Schema.String, after: Schema.Int },
    success: Schema.Int
  }) {}
  class Add extends Actor.Message("Add") {}
  class Work extends Actor.Message("Work", { to: Schema.String }) {}
  class Repeat extends Actor.Message("Repeat") {}
  class Balance extends Actor.Request("Balance", { success: Schema.Int }) {}
  const call = (how, id, message, options?) =>
    Effect.flatMap(DurableActor.ref(Account, id), (ref) => DurableActor[how](ref, message, options))
  const Account = DurableActor.make("Account", {
    messages: [Pay, Add, Repeat, Balance],
    jobs: [Work],
    state: Schema.Int,
    initial: () => 0
  }).on((self) => ({
    Pay: (sum, { after, name, to }) => {
      self.send(Account, to, new Add())
      self.remind(name, { after }, new Add())
      self.run(new Work({ to }))
      return Actor.reply(sum + 1, sum + 1)
    },
    Add: (sum) => sum + 1,
    Repeat: (sum) => (self.remind("repeated", { every: 160_000 }, new Add()), sum),
    Balance: (sum) => Actor.reply(sum, sum)
  }), { Work: ({ to }) => Effect.delay(call("tell", to, new Add()), 700) })
  const on = (node, layer) => Layer.provideMerge(layer, ActorStore.layerRemote({ node, replicas: ["store"] }))
  return {
    host: (node, options) => on(node, DurableActors.layer([Account], options)),
    caller: (node) => on(node, DurableActors.layerCaller([Account])),
    pay: (n, after = 1_500) =>
      call("ask", `${n % 8}`, new Pay({ name: `${n}`, to: `${(3 * n + 1) % 8}`, after }), { key: `${n}` }),
    repeat: (id) => call("tell", id, new Repeat()),
    balance: (id) => call("ask", id, new Balance())
  }
}

const [old, later] = [programOf(released.exports), programOf(present)]

const callers = ["old-caller", "later-caller"]

const begin = (options = {}, allowsDefect?) =>
  Effect.gen(function*() {
    const cluster = yield* Nodes.make({ allowsDefect })
    const log = []
    const storeNode = yield* cluster.start("store", database())
    const inStore = (f) => storeNode.run(Effect.flatMap(present.ActorStore.ActorStore, f))
    const nodes = new Map()
    /** Starts a node, or ends its process and starts it with this program. */
    const deploy = (name, program, { end = "stop", role = "host" } = {}) =>
      Effect.gen(function*() {
        const layer = Layer.provide(program[role](name, options), logInto(log))
        const before = nodes.get(name)?.node
        if (before !== undefined) yield* before[end]
        const node = yield* before === undefined ? cluster.start(name, layer) : before.restart({ layer })
        nodes.set(name, { node, program })
      })
    const at = (name, action, ...args) =>
      Effect.suspend(() => nodes.get(name).node.run(nodes.get(name).program[action](...args)))
    const isOpen = yield* Effect.makeLatch(true)
    return {
      at,
      deploy,
      isOpen,
      /** Lets time pass without payments. The callers pause, because their rounds would be most of the run. */
      rest: (millis) => {
        const each = (action) => Effect.forEach(callers, (name) => nodes.get(name).node[action])
        return Effect.all([
          isOpen.close,
          Effect.delay(each("pause"), 5_000),
          Effect.delay(each("resume"), millis),
          isOpen.open
        ])
      },
      log,
      stop: (name) => nodes.get(name).node.stop,
      sum: (name) =>
        Effect.map(together(range(8), (id) => at(name, "balance", `${id}`)), (all) => all.reduce((a, b) => a + b)),
      keys: (table) => inStore((store) => keysOf(store, table)),
      owners: Effect.map(
        inStore((store) => store.coordinate([], [])),
        ({ partitions }) => [...new Set(partitions.map(({ owner }) => owner.split(":")[1]))].sort()
      )
    }
  })

/** An old and a later caller make each payment, while the hosts change. Both get one answer, and the sum is exact. */
const payThrough = ({ at, deploy, isOpen, sum }, changes) =>
  Effect.gen(function*() {
    yield* deploy("old-caller", old, { role: "caller" })
    yield* deploy("later-caller", later, { role: "caller" })
    const answers = []
    const changing = yield* Effect.fork(Effect.forEach(changes, (change) => Effect.delay(change, 3_000)))
    for (let left = 10; left > 0; left -= changing.unsafePoll() === null ? 0 : 1) {
      const [first, second] = yield* together(callers, (name) => at(name, "pay", answers.length))
      expect(second).toBe(first)
      answers.push(first)
      yield* Effect.zipRight(Effect.sleep(300), isOpen.await)
    }
    yield* Effect.zipRight(Fiber.join(changing), Effect.sleep(5_000))
    for (const name of callers) {
      expect(yield* together(answers, (_, n) => at(name, "pay", n))).toEqual(answers)
      expect(yield* sum(name)).toBe(4 * answers.length)
    }
  })

for (const end of ["stop", ...inSoak("kill")]) {
  it.sim(
    `a cluster of 0.3.0 is upgraded with a ${end} of one host after the other, and each payment counts once`,
    { seeds: 1 },
    Effect.gen(function*() {
      const cluster = yield* begin(end === "stop" ? { lostAfter: 10_000 } : {})
      for (const name of "abc") yield* cluster.deploy(name, old)
      const changes = [..."abc"].map((name) => cluster.deploy(name, later, { end }))
      // the payments continue through the change of the format
      yield* payThrough(cluster, [...changes, ...end === "stop" ? [cluster.rest(587_000), Effect.sleep(5_000)] : []])
      expect((yield* cluster.keys("members")).includes("#format")).toBe(end === "stop")
      expect(yield* cluster.keys("dead_letters")).toEqual([])
    })
  )
}

for (const end of [...inSoak("stop"), "kill"]) {
  it.sim(
    `a cluster that still has a host of 0.3.0 can go back with a ${end} of the others`,
    { seeds: 1 },
    Effect.gen(function*() {
      const cluster = yield* begin()
      for (const name of "abc") yield* cluster.deploy(name, old)
      const changes = [later, old].flatMap((program) => [..."ab"].map((name) => cluster.deploy(name, program, { end })))
      yield* payThrough(cluster, changes)
      expect(yield* cluster.keys("members")).not.toContain("#format")
      expect(yield* cluster.keys("dead_letters")).toEqual([])
    })
  )
}

it.sim(
  "a cluster can go back in the first minutes after its last host was upgraded",
  { seeds: 1 },
  Effect.gen(function*() {
    const cluster = yield* begin()
    for (const name of "ab") yield* cluster.deploy(name, old)
    yield* payThrough(
      cluster,
      [later, old].flatMap((program) => [..."ab"].map((name) => cluster.deploy(name, program)))
    )
  })
)

it.sim(
  "the keys and reminders of 0.3.0 work after the upgrade, and its keys expire",
  { seeds: 1 },
  Effect.gen(function*() {
    const { at, deploy, keys, sum } = yield* begin({ keyLifetime: 700_000, lostAfter: 20_000 })
    yield* deploy("a", old)
    const answers = yield* Effect.forEach(range(8), (n) => at("a", "pay", n, 650_000))
    yield* Effect.zipRight(at("a", "repeat", "clock"), Effect.sleep(2_000))
    yield* deploy("a", later)
    yield* Effect.sleep(620_000)
    expect(yield* keys("members")).toContain("#format")
    expect(yield* sum("a")).toBe(24)
    yield* Effect.sleep(100_000)
    expect(yield* Effect.forEach(range(8), (n) => at("a", "pay", n, 650_000))).toEqual(answers)
    expect([yield* sum("a"), yield* at("a", "balance", "clock")]).toEqual([32, 4])
    yield* Effect.sleep(600_000)
    expect([yield* keys("keys"), yield* keys("expiry")]).toEqual([[], []])
    expect(yield* keys("reminders")).toHaveLength(1)
  })
)

it.sim(
  "a host of 0.3.0 that returns to an upgraded cluster gets no actors, is named in the log, and can still call",
  { seeds: 1 },
  Effect.gen(function*() {
    const { at, deploy, log, owners, sum } = yield* begin()
    yield* deploy("a", later)
    yield* together(range(8), (n) => at("a", "pay", n))
    yield* deploy("b", old)
    for (const n of range(16)) {
      yield* Effect.delay(at("b", "pay", n), 500)
      expect(yield* owners).toEqual(["a"])
    }
    yield* Effect.sleep(3_000)
    expect(yield* sum("b")).toBe(64)
    expect(log).toContainEqual(expect.stringMatching(/b runs Synod 0\.3\.0.*upgrade it/))
  })
)

it.sim(
  "a host of 0.3.0 that is alone with an upgraded store executes nothing twice, and gives way to a later one",
  { seeds: 1 },
  Effect.gen(function*() {
    const { at, deploy, owners, stop, sum } = yield* begin({}, (defect) => defect._tag === "CodecError")
    yield* deploy("a", later)
    const answers = yield* together(range(8), (n) => at("a", "pay", n))
    yield* Effect.zipRight(stop("a"), deploy("b", old))
    expect(yield* together(range(8), (n) => Effect.isFailure(at("b", "pay", n)))).toEqual(Array(8).fill(true))
    yield* Effect.zipRight(deploy("a", later), Effect.sleep(8_000))
    expect(yield* owners).toEqual(["a"])
    expect(yield* together(range(8), (n) => at("a", "pay", n))).toEqual(answers)
    expect(yield* sum("a")).toBe(32)
  })
)

it.sim(
  "a program that has dropped a field under 0.3.0 serves its actors after the upgrade, and after going back",
  { seeds: 1 },
  Effect.gen(function*() {
    const { deploy, at } = yield* begin()
    const counter = ({ Actor, ActorStore, DurableActor, DurableActors }, fields) => {
      class Add extends Actor.Request("Add", { success: Schema.Int }) {}
      const Counter = DurableActor.make("Counter", {
        messages: [Add],
        state: Schema.Struct({ n: Schema.Int, ...fields }),
        initial: () => ({ n: 0, ..."legacy" in fields && { legacy: 7 } })
      }).on({ Add: (state) => Actor.reply(state.n + 1, { ...state, n: state.n + 1 }) })
      return {
        host: (node) =>
          Layer.provide(DurableActors.layer([Counter]), ActorStore.layerRemote({ node, replicas: ["store"] })),
        add: () => Effect.flatMap(DurableActor.ref(Counter, "x"), DurableActor.ask(new Add()))
      }
    }
    const addUnder = (program) => Effect.zipRight(deploy("a", program), at("a", "add"))
    expect(yield* addUnder(counter(released.exports, { legacy: Schema.Int }))).toBe(1)
    yield* deploy("a", counter(released.exports, {}))
    yield* Effect.sleep(1_000)
    expect(yield* addUnder(counter(present, {}))).toBe(2)
    expect(yield* addUnder(counter(released.exports, {}))).toBe(3)
  })
)

it.sim(
  "rows and indexes wait while a host of 0.3.0 runs, and then include its actors",
  { seeds: 1 },
  Effect.gen(function*() {
    const { at, deploy, keys, stop } = yield* begin()
    const counter = ({ Actor, ActorStore, DurableActor, DurableActors }, options) => {
      class Add extends Actor.Request("Add", { success: Schema.Int }) {}
      class Note extends Actor.Request("Note", { success: Schema.Int }) {}
      const Counter = DurableActor.make("Counter", {
        messages: [Add, Note],
        state: Schema.Int,
        initial: () => 0,
        ...options
      })
        .on((self) => ({
          Add: (n) => Actor.reply(n + 1, n + 1),
          Note: (n) => (self.collections?.notes.set(n, n), Actor.reply(self.collections ? 1 : 0, n))
        }))
      const askAll = (message) =>
        together(range(8), (id) => Effect.flatMap(DurableActor.ref(Counter, `${id}`), DurableActor.ask(message)))
      return {
        host: (node) =>
          Layer.provide(DurableActors.layer([Counter]), ActorStore.layerRemote({ node, replicas: ["store"] })),
        add: () => askAll(new Add()),
        note: () => askAll(new Note()),
        find: () => effect.Stream.runCount(DurableActors.find(Counter, "n", { equals: 2 }))
      }
    }
    const collections = { notes: present.DurableActor.map(Schema.Int, Schema.Int) }
    const newRows = Effect.map(keys("actors"), (all) => all.filter((key) => key.startsWith("%")))
    yield* deploy("a", counter(released.exports, {}))
    yield* at("a", "add")
    yield* deploy("b", counter(present, { collections, indexes: { n: (n) => n } }))
    expect(yield* Effect.delay(at("b", "add"), 3_000)).toEqual(Array(8).fill(2))
    const noting = yield* Effect.fork(at("b", "note"))
    expect((yield* Effect.flip(at("b", "find"))).reason).toBe("Building")
    expect([noting.unsafePoll(), yield* newRows]).toEqual([null, []])
    yield* stop("a")
    const written = (yield* Fiber.join(noting)).reduce((a, b) => a + b)
    expect(yield* Effect.delay(at("b", "find"), 2_000)).toBe(8)
    expect(yield* newRows).toHaveLength(8 + written)
    expect(yield* keys("members")).toContain("#format")
  })
)
