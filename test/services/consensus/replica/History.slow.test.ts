/** Tests nodes whose data belong to another cluster of the same name, or are an older copy. */
import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import * as Choice from "synod/core/Choice"
import * as Prng from "synod/core/Prng"
import * as FaultInjection from "synod/network/FaultInjection"
import * as Network from "synod/network/Network"
import { raftAtRest } from "synod/services/consensus/internal/replica/algorithms/storedData"
import { found } from "synod/services/consensus/internal/replica/bootstrap"
import * as KeyValue from "synod/services/KeyValue"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Raft from "synod/services/Raft"
import * as Storage from "synod/storage/Storage"
import { inSoak } from "../../../scale.js"
import { going, id } from "../../support.js"

const abc = ["a", "b", "c"]
const disk = Layer.build(Storage.layerMemory)
type Disk = Context.Context<Storage.Storage>

/** A network without declarations, on which nodes do not compare their disks. */
const undeclared = (network: Network.NetworkService): Network.NetworkService => ({
  ...network,
  join: (options) => Effect.map(network.join(options), (endpoint) => ({ ...endpoint, peer: undefined }))
})

/** Like `undeclared`, but each peer declares no history, as a process does that has not read its data yet. */
const restarted = (network: Network.NetworkService): Network.NetworkService => ({
  ...network,
  join: (options) =>
    Effect.map(network.join(options), (endpoint) => ({
      ...endpoint,
      peer: options.channel === "synod/histories" ? () => ({ protocol: 0, declaration: "[]" }) : undefined
    }))
})

/** One network. `start` gives a node a blank disk, unless it gets one. */
const world = (algorithm: typeof Raft.layer | typeof MultiPaxos.layer, seed = 0, comparesDisks = true) =>
  Effect.gen(function*() {
    const network = yield* Layer.build(
      Layer.provide(FaultInjection.layer({ choice: Choice.random(seed) }), Network.layerMemory({ serialise: true }))
    )
    const whole = Context.get(network, Network.Network)
    const links = comparesDisks ? whole : undeclared(whole)
    const logs: Array<string> = []
    const logger = Logger.layer([Logger.make(({ message }) => logs.push(String(message)))])
    const start = (node: string, nodes: ReadonlyArray<string>, given?: Disk, view = links) =>
      Effect.gen(function*() {
        const data = given ?? (yield* disk)
        const scope = yield* Scope.make()
        yield* Effect.addFinalizer(() => Scope.close(scope, Exit.void))
        const built = yield* Layer.buildWithScope(
          KeyValue.KeyValue.layer.pipe(
            Layer.provide(algorithm({ node, nodes, joins: !nodes.includes(node), seed: ++seed })),
            Layer.provide([
              Layer.succeedContext(data),
              Layer.succeed(Network.Network, view)
            ]),
            Layer.provide(logger)
          ),
          scope
        )
        return { ...Context.get(built, KeyValue.KeyValue), data, stop: Scope.close(scope, Exit.void) }
      })
    const all = (nodes: ReadonlyArray<string>) => Effect.forEach(nodes, (node) => start(node, nodes))
    return { all, links, logs, start, faults: Context.get(network, FaultInjection.FaultInjection) }
  })

type Store = KeyValue.KeyValueService

const add = ({ replica }: Store, node: string) =>
  replica.changeMembership([{ _tag: "AddLearner", id: id(node), promote: true }])

/** Fails if the condition does not hold within 20 seconds. */
const until = ({ replica }: Store, holds: (status: Effect.Success<Store["replica"]["status"]>) => boolean) =>
  Effect.repeat(Effect.delay(replica.status, 100), { until: holds }).pipe(Effect.timeout("20 seconds"))

const stopped = (store: Store) => until(store, ({ role }) => role === "stopped")

const hasVoters = (store: Store, count: number) =>
  until(store, ({ members }) => members.filter(({ role }) => role === "voter").length === count)

describe.each([["Raft", Raft.layer] as const, ...inSoak(["Multi-Paxos", MultiPaxos.layer] as const)])(
  "histories: %s",
  (_, algorithm) => {
    it.effect("a node that has run alone is not added with its data, and is added without them", () =>
      going(Effect.gen(function*() {
        const { start } = yield* world(algorithm)
        const [a, b] = [yield* start("a", ["a"]), yield* start("b", ["b"])]
        yield* Effect.all([a.put("x", "of a"), b.put("x", "of b")])
        expect(yield* Effect.flip(add(a, "b"))).toMatchObject({ reason: "ForeignData", foreign: ["b"] })
        yield* b.stop
        const blank = yield* start("b", ["a"])
        yield* add(a, "b")
        expect(yield* blank.get("x")).toEqual(Option.some("of a"))
      })))

    it.effect("a founder that lost its disk stops when it meets its cluster, keeps its data, and can join", () =>
      going(Effect.gen(function*() {
        const { logs, start } = yield* world(algorithm)
        const [a, b, c] = [yield* start("a", ["a"]), yield* start("b", ["a"]), yield* start("c", ["a"])]
        yield* a.put("x", "first")
        for (const [i, node] of ["b", "c"].entries()) yield* Effect.andThen(add(a, node), hasVoters(a, i + 2))
        yield* Effect.all([hasVoters(b, 3), hasVoters(c, 3), Effect.sleep(1_000)])
        expect(logs.join()).toContain("the cluster has grown")
        yield* Effect.all([a.stop, b.stop, c.stop])
        const second = yield* start("a", ["a"])
        yield* second.put("x", "second")
        const others = [yield* start("b", ["a"], b.data), yield* start("c", ["a"], c.data)]
        expect((yield* stopped(second)).problem).toMatch(/began a cluster of its own.*--join/)
        expect(yield* others[0]!.get("x")).toEqual(Option.some("first"))
        yield* second.stop
        const joined = yield* start("a", ["b", "c"])
        expect(yield* joined.get("x")).toEqual(Option.some("first"))
        yield* Effect.all([joined, ...others].map(({ stop }) => stop))
        expect(yield* (yield* start("a", ["a"], second.data)).get("x")).toEqual(Option.some("second"))
      })))

    it.effect("a node follows no message whose sender has restarted, because its history is unknown", () =>
      going(Effect.gen(function*() {
        const { all, links, start } = yield* world(algorithm, 0, false)
        const twins = yield* all(abc)
        yield* twins[0]!.put("x", "of the twin")
        yield* Effect.all(twins.map(({ stop }) => stop))
        const [a, , c] = yield* all(abc)
        yield* Effect.andThen(a!.put("x", "right"), c!.stop)
        const stranger = yield* start("c", abc, twins[2]!.data, restarted(links))
        yield* Effect.sleep("10 seconds")
        expect((yield* a!.replica.status).leader).toBeDefined()
        expect((yield* stranger.replica.status).leader).toBeUndefined()
      })))

    it.effect.each([1, ...inSoak(2)])(
      "a member with the folder of a twin cluster stops, and the others serve: seed %i",
      (seed) =>
        going(Effect.gen(function*() {
          const random = Prng.make(seed, "twins")
          const { all, faults, start } = yield* world(algorithm, 100 * seed)
          const twins = yield* all(abc)
          for (let i = random.below(6); i >= 0; i--) yield* twins[0]!.put("x", "of the twin")
          yield* Effect.all(twins.map(({ stop }) => stop))
          const stores = yield* all(abc)
          for (let i = random.below(6); i >= 0; i--) yield* stores[0]!.put("x", "right")
          const slip = random.below(3)
          yield* stores[slip]!.stop
          yield* faults.setFaults({ loss: 0.1, duplication: 0.1, delay: { _tag: "Uniform", min: 0, max: 30 } })
          const wrong = yield* start(abc[slip]!, abc, twins[slip]!.data)
          expect((yield* stopped(wrong)).problem).toContain("belong to another cluster of the same name")
          const right = stores[(slip + 1) % 3]!
          expect(yield* right.get("x", { timeout: "20 seconds" })).toEqual(Option.some("right"))
          expect((yield* right.replica.status).members.filter(({ isForeign }) => isForeign)).toMatchObject([
            { node: abc[slip] }
          ])
          yield* wrong.stop
          const blank = yield* start(abc[slip]!, abc)
          expect(yield* blank.get("x", { timeout: "20 seconds" })).toEqual(Option.some("right"))
        }))
    )
  }
)

it.effect.each([["Raft", Raft.layer], ["Multi-Paxos", MultiPaxos.layer]] as const)(
  "%s admits a blank member when too few of the first members remain to tell that its disk is new",
  ([, algorithm]) =>
    going(Effect.gen(function*() {
      const nodes = [...abc, "d", "e", "f", "g"]
      const { all, start } = yield* world(algorithm)
      const [a, b, c, ...leaving] = yield* all(nodes)
      yield* a!.put("x", "1", { timeout: "20 seconds" })
      yield* a!.replica.changeMembership(nodes.slice(3).map((node) => ({ _tag: "Remove", id: id(node) })))
      yield* b!.put("x", "2", { timeout: "20 seconds" })
      for (const { stop } of [...leaving, c!]) yield* stop
      const blank = yield* start("c", nodes)
      expect(yield* blank.get("x", { timeout: "20 seconds" })).toEqual(Option.some("2"))
    }))
)

it.effect.each([["Raft", Raft.layer], ["Multi-Paxos", MultiPaxos.layer]] as const)(
  "%s admits a first member that has missed the beginning, after the removal of nodes that it waits for",
  ([, algorithm]) =>
    going(Effect.gen(function*() {
      const nodes = [...abc, "d", "e"]
      const { start } = yield* world(algorithm)
      const [a, b, c] = yield* Effect.forEach(abc, (node) => start(node, nodes))
      yield* Effect.delay(c!.stop, "1 second")
      const leaving = yield* Effect.forEach(["d", "e"], (node) => start(node, nodes), { concurrency: 2 })
      for (const store of leaving) yield* store.put("x", "1", { timeout: "20 seconds" })
      yield* a!.replica.changeMembership(["d", "e"].map((node) => ({ _tag: "Remove", id: id(node) })))
      yield* b!.put("x", "2", { timeout: "20 seconds" })
      for (const { stop } of leaving) yield* stop
      const late = yield* start("c", nodes, c!.data)
      expect(yield* late.get("x", { timeout: "20 seconds" })).toEqual(Option.some("2"))
    }))
)

describe.each([false, true])("older data of Raft, with a comparison of disks: %s", (comparesDisks) => {
  const settings = (node: string) => ({ cluster: "synod", node: id(node), nodes: abc.map(id) })
  const { machine } = KeyValue.KeyValue
  const restored = (node: string) =>
    Effect.tap(disk, (data) =>
      Effect.provide(
        found(
          settings(node),
          machine,
          raftAtRest(machine, { pagedImageBytes: 4_194_304, snapshotEvery: 4_096 }),
          Effect.succeed({ state: machine.initial, revision: 0 })
        ),
        data
      ))
  const begin = Effect.gen(function*() {
    const made = yield* world(Raft.layer, 0, comparesDisks)
    const stores = yield* Effect.forEach(
      abc,
      (node) => Effect.flatMap(restored(node), (data) => made.start(node, abc, data))
    )
    yield* stores[0]!.put("x", "1")
    const first = abc.indexOf((yield* stores[0]!.replica.status).leader!)
    const [leader, one, other] = [0, 1, 2].map((i) => ({ ...stores[(first + i) % 3]!, name: abc[(first + i) % 3]! }))
    for (const store of stores) yield* store.get("x")
    return { ...made, leader: leader!, one: one!, other: other! }
  })

  it.effect("a follower that has forgotten entries says so, catches up under the same leader, and votes again", () =>
    going(Effect.gen(function*() {
      const { faults, leader, logs, one, start } = yield* begin
      yield* one.stop
      yield* faults.setFaults({ loss: 0.05, duplication: 0.1, delay: { _tag: "Uniform", min: 0, max: 20 } })
      const older = yield* start(one.name, abc, yield* restored(one.name))
      expect(yield* older.get("x", { timeout: "10 seconds" })).toEqual(Option.some("1"))
      expect(logs.join()).toContain("admitted it again")
      yield* hasVoters(older, 3)
      yield* leader.stop
      yield* older.put("x", "2", { timeout: "20 seconds" })
    })))

  it.effect("a member of a new cluster does not take a snapshot of the first entry for a backup", () =>
    going(Effect.gen(function*() {
      const { all, start } = yield* world(Raft.layer, 0, false) // a comparison would show that the disk is made up
      const stores = yield* all(abc)
      const first = abc.indexOf((yield* until(stores[0]!, ({ leader }) => leader !== undefined)).leader!)
      const [leader, one] = [0, 1].map((i) => ({ ...stores[(first + i) % 3]!, name: abc[(first + i) % 3]! }))
      yield* one!.stop
      yield* leader!.put("x", "1")
      yield* leader!.stop
      yield* Effect.sleep("5 seconds") // its successor steps down
      // the data of a member that has heard of the first leader only after its election
      const algorithm = raftAtRest(machine, { pagedImageBytes: 4_194_304, snapshotEvery: 4_096 })
      const founded: typeof algorithm.founded = (nodes, data) => ({
        ...algorithm.founded(nodes, data),
        disks: [[id(one!.name), 1]]
      })
      const data = yield* disk
      const fill = Effect.succeed({ state: machine.initial, revision: 0 })
      yield* Effect.provide(found(settings(one!.name), machine, { ...algorithm, founded }, fill), data)
      const again = yield* start(one!.name, abc, data)
      expect(yield* again.get("x", { timeout: "20 seconds" })).toEqual(Option.some("1"))
    })))

  it.effect("a member that was restored again elects nobody who lacks an acknowledged command", () =>
    going(Effect.gen(function*() {
      const { leader, one, other, start } = yield* begin
      yield* other.stop
      yield* leader.put("x", "2")
      yield* Effect.all([one.stop, leader.stop])
      const again = yield* start(one.name, abc, yield* restored(one.name))
      yield* start(other.name, abc, other.data)
      expect(yield* Effect.flip(again.get("x", { timeout: "2 seconds" }))).toMatchObject({ _tag: "Unavailable" })
      yield* start(leader.name, abc, leader.data)
      expect(yield* again.get("x")).toEqual(Option.some("2"))
    })))
})
