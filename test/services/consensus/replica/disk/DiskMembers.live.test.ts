/** Members with states on disk: what a start keeps, who can join, and how their data are compared. */
import { assert, describe, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as fs from "node:fs"
import * as path from "node:path"
import { Reader, Writer } from "synod/network/Codec"
import * as Network from "synod/network/Network"
import * as DiskMap from "synod/services/consensus/DiskMap"
import type { ReplicaOptions } from "synod/services/consensus/ReplicaOptions"
import * as DiskState from "synod/services/DiskState"
import * as KeyValue from "synod/services/KeyValue"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Raft from "synod/services/Raft"
import { Consensus } from "synod/services/ReplicatedStateMachine"
import * as Storage from "synod/storage/Storage"
import * as Clocks from "synod/time/Clocks"
import { inSoak } from "../../../../scale.js"
import { temporary } from "../../../../storage/support.js"
import type { Algorithm } from "../../../support.js"
import { id, limited, quiet } from "../../../support.js"

interface Member extends Partial<ReplicaOptions> {
  readonly algorithm?: Algorithm
  readonly joins?: boolean
  readonly engine?: typeof DiskMap.engine
  readonly network?: Context.Context<Network.Network>
  /** What the member writes before each value. */
  readonly marker?: string
}

const consensusOf = (directory: string, { algorithm = Raft.layer, network, ...options }: Member) =>
  algorithm({ node: "a", nodes: ["a"], timeout: "2 minutes", ...options }).pipe(
    Layer.provide([
      Storage.layerFile({ directory, segmentBytes: 65_536 }),
      network === undefined ? Network.layerMemory() : Layer.succeedContext(network)
    ])
  )

const start = (directory: string, member: Member = {}) =>
  Effect.flatMap(
    Layer.build(consensusOf(directory, member)),
    (context) =>
      DiskState.replicate(Context.get(context, Consensus), "texts", {
        engine: member.engine ?? DiskMap.engine,
        command: Schema.Tuple([Schema.String, Schema.Int]),
        result: Schema.Void,
        apply: (map, [key, length]) => map.set(key, `${member.marker ?? ""}text of ${key}`.padEnd(length))
      })
  )

const write = (directory: string, key: string, member?: Member) =>
  Effect.scoped(Effect.flatMap(start(directory, member), (replica) => replica.propose([key, 0])))

const filesIn = (directory: string): ReadonlyArray<string> =>
  fs.readdirSync(directory, { recursive: true }).map((name) => path.join(directory, String(name)))
    .filter((file) => fs.statSync(file).isFile())

const has = (directory: string, text: string) => filesIn(directory).some((file) => fs.readFileSync(file).includes(text))

const until = <E>(holds: Effect.Effect<boolean, E>) =>
  Effect.repeat(Effect.delay(holds, 20), { until: (isTrue) => isTrue })

describe("law: no start deletes a state, or uses it with another journal than its own", () => {
  const journals: Record<string, (other: string) => Effect.Effect<unknown, unknown>> = {
    "is missing": (other) => Effect.sync(() => fs.rmSync(`${other}/journal-texts/HEADER`)),
    "is older": () => Effect.void,
    "is a new one": (other) =>
      Effect.andThen(Effect.sync(() => fs.rmSync(other, { recursive: true })), write(other, "other")),
    "belongs to another cluster": (other) =>
      Effect.andThen(Effect.sync(() => fs.rmSync(other, { recursive: true })), write(other, "other", { cluster: "x" }))
  }

  it.live.each(Object.keys(journals))("the journal %s", (kind) =>
    quiet(Effect.gen(function*() {
      const [own, other] = [yield* temporary, yield* temporary]
      yield* write(own, "first")
      fs.cpSync(own, other, { recursive: true })
      yield* write(own, "second")
      yield* journals[kind]!(other)
      if (kind === "is missing") { for (const file of filesIn(other)) fs.rmSync(file) }
      fs.rmSync(`${other}/journal-texts/state`, { recursive: true })
      fs.cpSync(`${own}/journal-texts/state`, `${other}/journal-texts/state`, { recursive: true })
      for (let attempt = 0; attempt < 3; attempt++) {
        const refusal = yield* write(other, "third", kind.endsWith("cluster") ? { cluster: "x" } : {}).pipe(
          Effect.match({ onFailure: ({ message }) => message, onSuccess: () => "the start was not refused" })
        )
        assert.match(refusal, /is missing, but state|older than the state|to another/)
        assert.isTrue(has(other, "text of second"))
      }
    })))

  it.live("nor the pages of a state in memory whose journal is missing", () =>
    quiet(Effect.gen(function*() {
      const directory = yield* temporary
      const store = Layer.provide(KeyValue.layer, consensusOf(directory, { pagedImageBytes: 1_024 }))
      yield* Effect.provide(KeyValue.put("key", "the value".padEnd(5_000)), store)
      for (const file of filesIn(directory)) if (!file.endsWith(".pack")) fs.rmSync(file)
      const refusal = yield* Effect.flip(Effect.provide(KeyValue.put("other", ""), store))
      assert.match(refusal.message, /it is missing, but pages-\d+\.pack exists/)
      assert.isTrue(has(directory, "the value"))
    })))
})

describe("a new member of a cluster of one", () => {
  const join = (first: Member, second: Member, maxMessageBytes: number) =>
    Effect.gen(function*() {
      const [directory, network] = [yield* temporary, yield* Layer.build(limited(maxMessageBytes))]
      const starting = start(`${directory}/a`, { ...first, network, snapshotEvery: 2 })
      // a stop takes a snapshot
      yield* Effect.scoped(
        Effect.flatMap(
          starting,
          (a) =>
            Effect.forEach([10, 700_000, 3_000, 300_000, 10, 10, 10, 10], (length, i) => a.propose([`k${i}`, length]))
        )
      )
      const a = yield* starting
      yield* a.propose(["later", 10])
      const b = yield* start(`${directory}/b`, { ...second, network, node: "b", joins: true })
      yield* a.changeMembership([{ _tag: "AddLearner", id: id("b") }])
      return { a, b }
    })

  const all = (map: DiskMap.DiskMap) => [...map.entries()].map(([key, value]) => [key, value.length])

  it.live.each([["Raft", Raft.layer] as const, ...inSoak(["Multi-Paxos", MultiPaxos.layer] as const)])(
    "receives rows that are longer than a message, over %s",
    ([, algorithm]) =>
      quiet(Effect.gen(function*() {
        const { a, b } = yield* join({ algorithm }, { algorithm }, 100_000)
        assert.deepEqual(yield* b.read(all), yield* a.read(all))
      }))
  )

  it.live("refuses a copy that lacks a piece, says why, and takes the next one", () =>
    quiet(Effect.gen(function*() {
      let isLosing = true
      const engine: typeof DiskMap.engine = {
        open: (folder) =>
          Effect.map(DiskMap.engine.open(folder), (state) => ({
            ...state,
            add: (piece) => isLosing && piece.length > 700_000 ? Effect.void : state.add(piece)
          }))
      }
      const { a, b } = yield* join({}, { engine }, 2_000_000)
      yield* until(Effect.map(b.status, ({ catchUp }) => catchUp?.problem?.includes("has other data") === true))
      isLosing = false
      assert.deepEqual(yield* b.read(all), yield* a.read(all))
    })))
})

/** A clock that runs faster, because the members compare their data only every ten seconds. */
const faster = (factor: number): Clock.Clock => {
  const real = Clock.Clock.defaultValue()
  return Clocks.make(
    () => real.currentTimeMillisUnsafe() * factor,
    () => real.monotonicTimeNanosUnsafe() * BigInt(factor),
    (duration) => real.sleep(Duration.divideUnsafe(duration, factor))
  )
}

it.live("a member whose data differ from those of the majority stops, while commands continue", () =>
  quiet(Effect.gen(function*() {
    const [directory, network] = [yield* temporary, yield* Layer.build(Network.layerMemory())]
    const nodes = ["a", "b", "c"]
    const options = { nodes, network, electionTimeout: 4_000, heartbeatInterval: 500, timeout: "10 minutes" } as const
    const [a, b, c] = yield* Effect.forEach(
      nodes,
      (node) => start(`${directory}/${node}`, { ...options, node, marker: node === "c" ? "other " : "" })
    )
    let count = 0
    yield* until(Effect.andThen(
      Effect.suspend(() => a!.propose([`k${count++}`, 0])),
      Effect.map(c!.status, ({ problem }) => problem?.startsWith("its state differs") === true)
    ))
    assert.strictEqual(yield* b!.read((map) => map.size), count)
  })).pipe(Effect.provideService(Clock.Clock, faster(10))))

describe("a copy of rows that had no checksums", () => {
  /** Like release 0.2.0, it has no digest and writes no stamp after the position. */
  const earlier: typeof DiskMap.engine = {
    open: (folder) =>
      Effect.map(DiskMap.engine.open(folder), (state) => ({
        ...state,
        digest: undefined,
        setNote: (name, value) => {
          const writer = new Writer()
          if (name === "position") writer.varint(new Reader(value!).varint())
          state.setNote(name, name === "position" ? writer.finish() : value)
        }
      }))
  }

  /** The log is kept, so a member that falls behind needs no copy of a state. */
  const withoutCopies = { snapshotEvery: 1_000_000 }

  /** Member a becomes a copy of b, and then all members are upgraded. `marker` damages a row of b. */
  const upgrade = (marker: string, copier: Member) =>
    Effect.gen(function*() {
      const [directory, network] = [yield* temporary, yield* Layer.build(Network.layerMemory())]
      const times = { electionTimeout: 4_000, heartbeatInterval: 500, timeout: "10 minutes" } as const
      const scopes = new Map<string, Scope.Closeable>()
      const stop = (node: string) => Effect.suspend(() => Scope.close(scopes.get(node)!, Exit.void))
      const run = (node: string, member: Member) =>
        Effect.gen(function*() {
          if (scopes.has(node)) yield* stop(node)
          const scope = yield* Effect.acquireRelease(Scope.make(), (scope) => Scope.close(scope, Exit.void))
          scopes.set(node, scope)
          const options = { ...times, nodes: ["a", "b", "c"], network, snapshotEvery: 2, node, ...member }
          return yield* Scope.provide(start(`${directory}/${node}`, options), scope)
        })
      yield* run("a", { engine: earlier })
      yield* run("c", { engine: earlier })
      yield* (yield* run("b", { engine: earlier, marker })).propose(["first", 0])
      const old = yield* run("b", { engine: earlier })
      yield* Effect.eventually(old.transferLeadership({ to: id("b") }))
      yield* stop("a")
      for (let i = 0; i < 12; i++) yield* old.propose([`k${i}`, 0])
      fs.rmSync(`${directory}/a`, { recursive: true })
      const copy = yield* run("a", copier)
      yield* until(
        Effect.map(old.status, ({ members }) => members.some(({ role }) => role === "learner")).pipe(
          Effect.zipWith(copy.status, (isLearner, { applied }) => !isLearner && applied > 12)
        )
      )
      yield* copy.propose(["last", 0])
      for (const node of scopes.keys()) yield* stop(node)
      const [a, b, c] = yield* Effect.forEach(["a", "b", "c"], (node) => run(node, withoutCopies))
      // On a busy machine, any member may have led, or have fallen behind and become a copy. That is another story.
      const rows = yield* Effect.forEach([a, b, c], (member) => member.read((map) => map.get("first")))
      if (rows.every((row, i) => row === `${i < 2 ? marker : ""}text of first`)) return { a, c, run }
      for (const node of scopes.keys()) yield* stop(node)
      return yield* upgrade(marker, copier)
    })

  it.live.each([["an upgraded member", {}], ["a member of 0.2.0", { engine: earlier }]] as const)(
    "does not outvote the correct member, if %s has made it",
    ([, copier]) =>
      quiet(Effect.gen(function*() {
        const { a, c } = yield* upgrade("damaged ", copier)
        yield* until(Effect.andThen(
          a.propose(["later", 0]),
          Effect.map(
            c.status,
            ({ divergence, role }) => divergence?.includes("not reported") === false || role === "stopped"
          )
        ))
        const { divergence = "", role } = yield* c.status
        assert.notStrictEqual(role, "stopped")
        assert.match(divergence, /no majority agrees.* a \w+ \(version 1, an unverified copy\)/)
      })).pipe(Effect.provideService(Clock.Clock, faster(10)))
  )

  it.live("votes after a comparison has confirmed it", () =>
    quiet(Effect.gen(function*() {
      const { a, run } = yield* upgrade("", {})
      // a comparison follows a command, and one that a busy machine delays needs another chance
      for (let i = 0; i < 6; i++) yield* Effect.andThen(a.propose(["equal", 0]), Effect.sleep("11 seconds"))
      const c = yield* run("c", { ...withoutCopies, marker: "other " })
      yield* until(Effect.andThen(
        a.propose(["different", 0]),
        Effect.map(c.status, ({ problem }) => problem?.startsWith("its state differs") === true)
      ))
      assert.isUndefined((yield* a.status).divergence)
    })).pipe(Effect.provideService(Clock.Clock, faster(10))))
})
