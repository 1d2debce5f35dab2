/** States on disk behave like states in memory, also through crashes and lost disks. */
import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as fs from "node:fs"
import * as os from "node:os"
import * as path from "node:path"
import * as Choice from "synod/core/Choice"
import * as Grudge from "synod/network/Grudge"
import * as Network from "synod/network/Network"
import { EntryStore } from "synod/protocols/key-value/Entries"
import { LockQueue } from "synod/server/routes/lockQueue"
import * as DiskMap from "synod/services/consensus/DiskMap"
import type { CatchUp } from "synod/services/consensus/ReplicaStatus"
import * as DiskKeyValue from "synod/services/DiskKeyValue"
import * as DiskState from "synod/services/DiskState"
import * as KeyValue from "synod/services/KeyValue"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Pbft from "synod/services/Pbft"
import * as Raft from "synod/services/Raft"
import * as Storage from "synod/storage/Storage"
import { inSoak, sized } from "../../../../scale.js"
import { cluster, id, memoryGrounds, names, quiet } from "../../../support.js"

const folder = Effect.acquireRelease(
  Effect.sync(() => fs.mkdtempSync(path.join(os.tmpdir(), "synod-disk-"))),
  (directory) => Effect.sync(() => fs.rmSync(directory, { recursive: true, force: true }))
)

const filesIn = (directory: string) => Storage.layerFile({ directory: (node) => path.join(directory, node) })

/** A busy machine is slow. */
const timeout = "1 minute"

const range = (count: number) => Array.from({ length: count }, (_, i) => i)

/** One node, which changes the store by itself. */
const alone = (
  directory: string,
  store = DiskKeyValue.layer,
  algorithm = Raft.layer({ node: "a", nodes: ["a"], timeout })
) =>
  Effect.map(
    Layer.build(store.pipe(
      Layer.provide(algorithm),
      Layer.provide(Layer.merge(filesIn(directory), Network.layerMemory()))
    )),
    (context) => Context.get(context, KeyValue.KeyValue)
  )

describe("law: a store on disk gives the same answers as one in memory", () => {
  it.live("with any keys, and through pages, comparisons and deletions", () =>
    quiet(Effect.gen(function*() {
      const directory = yield* folder
      const choice = Choice.random(5)
      const disk = yield* alone(path.join(directory, "disk"))
      const memory = yield* alone(path.join(directory, "memory"), KeyValue.layer)
      const units = ["", "a", "b", "a/", "\u0000", "\u00e9", "\ud83d\ude00", "\uffee", "\ud800", "\u4e2d"]
      const key = () => units[choice.below(units.length, "unit")]! + units[choice.below(units.length, "unit")]!
      for (let i = 0; i < sized(120, 200); i++) {
        const [name, value, kind] = [key(), String(i), choice.below(8, "kind")]
        const answers = yield* Effect.forEach([disk, memory], (store): Effect.Effect<unknown, unknown> =>
          kind < 3
            ? store.put(name, value)
            : kind < 5
            ? store.compareAndSet(name, kind === 3 ? null : String(i - 1), value)
            : kind === 5
            ? store.delete(name)
            : kind === 6
            ? store.entry(name)
            : i % 2 === 0 || i < 100
            ? store.list(name, { limit: 3, after: `${name}a` })
            : store.transact({
              compare: [{ key: name, target: "version", is: "<", value: 2 }],
              success: [{ _tag: "Put", key: name, value, contentType: "text/plain" }, { _tag: "Get", key: name }],
              failure: [{ _tag: "Delete", key: name }, { _tag: "Get", key: "a" }]
            }))
        expect(answers[0], `command ${i}`).toEqual(answers[1])
      }
      const [own, others] = [yield* disk.list(""), yield* memory.list("")]
      expect(own).toEqual(others)
      const pages = yield* disk.list("", { limit: 2 })
      yield* disk.delete(others.entries[3]!.key)
      const rest = yield* disk.list("", { after: pages.entries[1]!.key, revision: pages.revision })
      expect(rest.entries).toEqual(others.entries.slice(2))
      expect(yield* disk.replica.read((store) => store.size)).toBe(others.count - 1)
      expect(yield* Effect.flip(disk.put("k".repeat(2_000), ""))).toMatchObject({ reason: "TooLarge" })
    })))

  it.live("with the keys of leases, and so with locks", () =>
    quiet(Effect.gen(function*() {
      const directory = yield* folder
      for (const layer of [DiskKeyValue.layer, KeyValue.layer]) {
        const store = yield* alone(path.join(directory, layer === KeyValue.layer ? "memory" : "disk"), layer)
        const { lease } = yield* store.leases.grant("1 minute")
        const locks = new LockQueue(store)
        const { token } = yield* locks.enter("a", lease, "me")
        const keys = store.replica.read((all) => all instanceof EntryStore ? [...all.keysOf(lease)] : undefined)
        expect(yield* keys).toEqual([[`a/${lease}`, true]])
        expect(yield* locks.look("a")).toEqual([{ lease, token, value: "me" }])
        yield* locks.enter(`a/${lease}`, lease, "") // a lock whose name is a claim
        const { lease: next } = yield* store.leases.grant("1 minute")
        yield* locks.enter("a", next, "next")
        yield* store.put(`a/0${lease}`, "no claim")
        expect((yield* locks.look("a")).map(({ value }) => value)).toEqual(["me", "next"])
        yield* store.leases.revoke(lease)
        expect(yield* keys).toEqual([])
        expect((yield* locks.look("a")).map(({ value }) => value)).toEqual(["next"])
      }
    })))

  it.live("if it cannot, it refuses to start with a reason", () =>
    quiet(Effect.gen(function*() {
      const directory = yield* folder
      const { privateKey, publicKey } = Pbft.generateKeys()
      const authentication = { _tag: "Ed25519", privateKey, publicKeys: { a: publicKey } } as const
      const pbft = yield* Effect.flip(
        alone(path.join(directory, "pbft"), DiskKeyValue.layer, Pbft.layer({ node: "a", nodes: ["a"], authentication }))
      )
      expect(pbft.message).toContain("pbft")
      const begun = (store: typeof KeyValue.layer) =>
        Effect.scoped(Effect.flatMap(alone(directory, store), (a) => a.put("x", "1")))
      yield* begun(KeyValue.layer)
      expect((yield* Effect.flip(begun(DiskKeyValue.layer))).message).toContain("in memory")
      const own = path.join(directory, "own")
      yield* Effect.scoped(Effect.gen(function*() {
        yield* Effect.flatMap(alone(own), (store) => store.put("x", "1"))
        expect(yield* Effect.flip(alone(own))).toMatchObject({ _tag: "StorageLocked" })
      }))
      const state = path.join(own, "a", "journal-key-value", "state")
      fs.writeFileSync(path.join(state, "0", "data.mdb"), Buffer.alloc(8_192, 7))
      expect(yield* Effect.flip(alone(own))).toMatchObject({ _tag: "StorageCorrupt" })
      fs.rmSync(state, { recursive: true })
      expect((yield* Effect.flip(alone(own))).message).toContain("restore a backup")
    })))
})

describe.each([["Raft", Raft.layer] as const, ...inSoak(["Multi-Paxos", MultiPaxos.layer] as const)])(
  "states on disk over %s",
  (_, algorithm) => {
    it.live("a node that lacks the log receives the state of another one, and continues from it after a restart", () =>
      quiet(Effect.gen(function*() {
        const directory = yield* folder
        const nodes = yield* cluster(
          { snapshotEvery: 16, timeout, seed: undefined },
          memoryGrounds({}, filesIn(directory), { serialise: true }),
          algorithm,
          DiskKeyValue.layer
        )
        const { stores } = nodes
        yield* Effect.forEach(range(300), (i) => stores.a.put(`k${i}`, `v${i}`), { concurrency: "unbounded" })
        yield* nodes.stop("c")
        yield* Effect.forEach(range(100), (i) => stores.a.put(`k${i}`, `w${i}`))
        const expected = yield* stores.a.list("")
        yield* nodes.restart("c")
        expect(yield* stores.c.list("")).toEqual(expected)
        yield* nodes.stop("c")
        yield* nodes.restart("c")
        expect(yield* stores.c.list("")).toEqual(expected)
        if (algorithm !== Raft.layer) return
        for (const name of names) yield* nodes.stop(name)
        fs.rmSync(path.join(directory, "c"), { recursive: true })
        for (const name of names) yield* nodes.restart(name)
        expect(yield* stores.c.list(""), "no command since the start of the others").toEqual(expected)
      })))
  }
)

/** Three nodes with their states on disk. */
const onDisk = (directory: string) =>
  cluster(
    { snapshotEvery: 16, timeout, seed: undefined },
    memoryGrounds({}, filesIn(directory), { serialise: true }),
    Raft.layer,
    DiskKeyValue.layer
  )

describe("a copy of a state on disk", () => {
  it.live.each(["the new member", ...inSoak("the connection")])(
    "starts again after an interruption: %s is lost",
    (lost) =>
      quiet(Effect.gen(function*() {
        const directory = yield* folder
        const { heal, partition, restart, setFaults, stop, stores } = yield* onDisk(directory)
        yield* stores.a.put("first", "")
        /** Waits until c receives the state. It needs it, because its disk is blank and the log does not begin at 1. */
        const copying: Effect.Effect<CatchUp, unknown> = Effect.gen(function*() {
          yield* setFaults({})
          yield* stop("c")
          fs.rmSync(`${directory}/c`, { recursive: true })
          for (const i of range(80)) yield* stores.a.put(`k${i}`, `${i}`.padEnd(50_000))
          const { commitIndex } = yield* stores.a.replica.status
          yield* setFaults({ delay: { _tag: "Constant", millis: 20 } })
          yield* restart("c")
          const { catchUp } = yield* Effect.repeat(Effect.delay(stores.c.replica.status, 1), {
            until: ({ applied, catchUp }) => applied >= commitIndex || (catchUp !== undefined && catchUp.pages > 1)
          })
          return catchUp ?? (yield* copying)
        })
        const { bytes, totalBytes } = yield* copying
        expect(bytes).toBeLessThan(totalBytes)
        if (lost === "the connection") {
          yield* partition(Grudge.components([id("a"), id("b")], [id("c")]))
          yield* Effect.repeat(Effect.delay(stores.c.replica.status, 10), {
            until: ({ catchUp }) => catchUp?.pages === 0 && catchUp.problem?.includes("does not answer") === true
          })
          yield* heal
        } else yield* stop("c")
        yield* setFaults({})
        yield* stores.a.put("k0", "newer")
        if (lost === "the new member") yield* restart("c")
        const expected = yield* stores.a.list("")
        expect(expected.count).toBe(81)
        expect(yield* stores.c.list("")).toEqual(expected)
        yield* Effect.repeat(
          Effect.andThen(
            stores.a.put("k1", "newer"),
            Effect.sync(() => fs.readdirSync(`${directory}/c/journal-key-value/state`))
          ),
          { until: (folders) => folders.length === 1 }
        )
      }))
  )
})

describe("leases of keys on disk", () => {
  it.live(
    "are kept by restarts and by copies to other members, and end with their keys",
    () =>
      quiet(Effect.gen(function*() {
        const directory = yield* folder
        const { restart, stop, stores } = yield* onDisk(directory)
        const leased = (key: string, ttl: string): Effect.Effect<number, unknown> =>
          Effect.gen(function*() {
            const { lease } = yield* stores.a.leases.grant(ttl as "1 second")
            yield* stores.a.transact({ success: [{ _tag: "Put", key, value: "here", lease }] })
            return lease
          }).pipe(Effect.catchTag("LeaseNotFound", () => leased(key, ttl))) // the machine was too slow
        const long = yield* leased("long", "1 hour")
        const short = yield* leased("short", "1 second")
        yield* stop("c")
        for (const i of range(40)) yield* stores.a.put(`k${i}`, "")
        for (const name of ["a", "b"] as const) yield* stop(name)
        fs.rmSync(path.join(directory, "c"), { recursive: true })
        yield* Effect.forEach(names, restart, { concurrency: "unbounded" })
        yield* Effect.repeat(Effect.delay(stores.a.get("short"), 50), { until: Option.isNone })
        expect(yield* Effect.flip(stores.a.leases.keepAlive(short))).toMatchObject({
          _tag: "LeaseNotFound",
          lease: short
        })
        for (const name of names) expect(yield* stores[name].entry("long")).toMatchObject({ value: { lease: long } })
        expect(yield* stores.c.leases.revoke(long)).toMatchObject({ ended: ["long"] })
        for (const name of names) expect(yield* stores[name].get("long")).toEqual(Option.none())
      }))
  )
})

/** A command that was executed twice changes the sum. */
class Sum extends DiskState.Tag<Sum>()("Sum", {
  engine: DiskMap.engine,
  command: Schema.Int,
  result: Schema.Int,
  apply: (map, by) => {
    const sum = Number(map.get("sum") ?? 0) + by
    map.set("sum", String(sum))
    if (by < 0) throw new Error("negative")
    return sum
  }
}) {}

describe("a state that is ahead of its journal", () => {
  it.live("law: entries that the state contains are not executed again, and failed entries had no effect", () =>
    quiet(Effect.gen(function*() {
      const directory = yield* folder
      const [grounds, scope] = [yield* memoryGrounds({}, filesIn(directory)), yield* Effect.scope]
      const start = (node: (typeof names)[number]) =>
        Effect.gen(function*() {
          const own = yield* Scope.fork(scope, "sequential")
          const layer = Sum.layer.pipe(
            Layer.provide(Raft.layer({ node, nodes: names, snapshotEvery: 40, timeout })),
            Layer.provide(Layer.succeedContext(grounds[node]))
          )
          const sum = Context.get(yield* Scope.provide(Layer.build(layer), own), Sum)
          return { sum, stop: Scope.close(own, Exit.void) }
        })
      const [a, b, before] = [yield* start("a"), yield* start("b"), yield* start("c")]
      for (const by of [1, 2, 3]) yield* a.sum.propose(by)
      yield* before.stop
      const journal = path.join(directory, "c", "journal-Sum")
      const during = yield* start("c")
      for (const by of range(30)) yield* a.sum.propose(by)
      expect(Exit.isFailure(yield* Effect.exit(a.sum.propose(-1)))).toBe(true)
      expect(yield* during.sum.read((map) => map.get("sum"))).toBe("441")
      // as a crash leaves it: the state has the commands, and no snapshot has them
      const isWritten = () => fs.readFileSync(`${journal}/state/0/data.mdb`).includes("sum441")
      yield* Effect.repeat(Effect.sleep(10), { until: isWritten })
      const crashed = `${directory}/crashed`
      fs.cpSync(`${journal}/state`, `${crashed}/state`, { recursive: true })
      fs.cpSync(journal, crashed, { recursive: true, filter: (file) => !/\/(state|LOCK[^/]*)$/.test(file) })
      for (const node of [during, a, b]) yield* node.stop
      fs.rmSync(journal, { recursive: true })
      fs.renameSync(crashed, journal)
      const all = [yield* start("a"), yield* start("b"), yield* start("c")]
      expect(yield* all[2]!.sum.propose(9)).toBe(450)
      for (const { sum } of all) expect(yield* sum.read((map) => map.get("sum"))).toBe("450")
    })))
})
