/** Snapshots of large states, which are written into pages. */
import { assert, describe, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Choice from "synod/core/Choice"
import * as NodeId from "synod/core/NodeId"
import { PersistentMap } from "synod/core/PersistentMap"
import * as Codec from "synod/network/Codec"
import * as Network from "synod/network/Network"
import { schemasIn, versionIn, withReports } from "synod/services/consensus/internal/replica/divergence/messages"
import type { ReplicaOptions } from "synod/services/consensus/ReplicaOptions"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Pbft from "synod/services/Pbft"
import * as Raft from "synod/services/Raft"
import * as ReplicatedStateMachine from "synod/services/ReplicatedStateMachine"
import * as MemoryDisk from "synod/storage/MemoryDisk"
import type { Pages } from "synod/storage/Pages"
import * as Storage from "synod/storage/Storage"
import { StorageFailed } from "synod/storage/StorageError"
import { isSoak, scaled } from "../../../../scale.js"
import type { Algorithm } from "../../../support.js"
import { going, quiet } from "../../../support.js"

const { privateKey, publicKey } = Pbft.generateKeys()

const algorithms: ReadonlyArray<readonly [string, Algorithm]> = [
  ["Raft", Raft.layer],
  ["Multi-Paxos", MultiPaxos.layer],
  [
    "PBFT",
    (options) =>
      Pbft.layer({ ...options, authentication: { _tag: "Ed25519", privateKey, publicKeys: { a: publicKey } } })
  ]
]

const put = Schema.Struct({ key: Schema.Int, value: Schema.String })

/** A state that is divided into pages. */
const map = ReplicatedStateMachine.machine("map", {
  command: put,
  result: Schema.Void,
  state: Codec.persistentMap(Codec.fromSchema(Schema.String)),
  initial: PersistentMap.empty<string>(),
  apply: (map, { key, value }) => [map.set(String(key), value), undefined]
})

/** A state that is written whole. */
const list = ReplicatedStateMachine.machine("list", {
  command: put,
  result: Schema.Void,
  state: Schema.Array(Schema.String),
  initial: Array.from({ length: 300 }, () => ""),
  apply: (list, { key, value }) => [list.with(key, value), undefined]
})

/** Its state has the number of fields that its Schema has. */
const notes = <A extends { readonly texts: ReadonlyArray<string> }>(state: Schema.Codec<A>) =>
  ReplicatedStateMachine.machine("notes", {
    command: put,
    result: Schema.Void,
    state,
    initial: { texts: [] as ReadonlyArray<string> } as A,
    apply: (notes, { key, value }) => [
      {
        ...notes,
        texts: Array.from(
          { length: Math.max(key + 1, notes.texts.length) },
          (_, i) => i === key ? value : notes.texts[i] ?? ""
        )
      },
      undefined
    ]
  })

const own = NodeId.make("a")

/** A node on a disk that can crash. The pages of its last lifetime can be looked at. */
const host = (algorithm: Algorithm, options: Partial<ReplicaOptions> = {}) =>
  Effect.gen(function*() {
    const disk = MemoryDisk.make()
    const network = yield* Layer.build(Network.layerMemory({ serialise: true }))
    const outer = yield* Effect.scope
    const last: { scope: Scope.Closeable | undefined; pages: Pages | undefined; reads: number; isPaged: boolean } = {
      scope: undefined,
      pages: undefined,
      reads: 0,
      isPaged: false
    }
    /** Counts the pages that a state reads, and notes whether the latest snapshot is in pages. */
    const counted = (pages: Pages): Pages => ({
      ...pages,
      hold: () => {
        last.isPaged = true
        return pages.hold()
      },
      retain: (roots) => {
        last.isPaged = roots.length > 0
        return pages.retain(roots)
      },
      readerOf: (root) => {
        last.isPaged = true
        const reader = pages.readerOf(root)
        return {
          read: (name) => {
            last.reads++
            return reader.read(name)
          }
        }
      }
    })
    /** Whether the process is dead: it must not open the disk again. */
    let isOff = false
    const off = new StorageFailed({ operation: "the opening", file: "memory", code: "EIO", cause: undefined })
    let seed = 0
    const storage: Storage.StorageService = {
      ...disk.storage,
      open: (of) =>
        isOff ? Effect.fail(off) : Effect.map(disk.storage.open(of), (journal) => ({
          ...journal,
          pages: Effect.map(journal.pages!, (pages) => {
            last.isPaged = false
            return last.pages = counted(pages)
          })
        }))
    }
    const start = <S, C, R>(machine: ReplicatedStateMachine.Machine<S, C, R>) =>
      Effect.gen(function*() {
        const scope = last.scope = yield* Scope.fork(outer, "sequential")
        const layer = algorithm({
          node: own,
          nodes: [own],
          seed: ++seed,
          snapshotEvery: 8,
          checkpointBytes: 20_000,
          pagedImageBytes: 4_096,
          ...options
        }).pipe(Layer.provide(Layer.succeed(Storage.Storage, storage)), Layer.provide(Layer.succeedContext(network)))
        return yield* Layer.build(layer).pipe(
          Effect.flatMap((built) => Context.get(built, ReplicatedStateMachine.Consensus).replicate(machine)),
          Scope.provide(scope)
        )
      })
    const crash = (choice: Choice.Choice) =>
      Effect.suspend(() => {
        isOff = true
        disk.crash(own, choice.below(2, "frames"), () => Choice.chance(choice, "page"))
        return Effect.map(Scope.close(last.scope!, Exit.void), () => {
          isOff = false
        })
      })
    return { crash, disk, last, start }
  })

/** The time advances in long steps, because most of it is spent in elections. */
const goingOn = <A, E, R>(story: Effect.Effect<A, E, R>) => going(story, 50)

describe.each(algorithms.filter(([name]) => isSoak || name !== "Multi-Paxos"))(
  "large images over %s",
  (name, algorithm) => {
    it.effect.each([
      ["divided into pages", map, (state: PersistentMap<string>, key: number) => state.get(String(key)) ?? ""] as const,
      ["written whole", list, (state: ReadonlyArray<string>, key: number) => state[key]!] as const
    ])(
      "law: after any crash, a state that is %s has every acknowledged command",
      ([, machine, get]) =>
        quiet(goingOn(Effect.gen(function*() {
          let paged = 0
          for (let seed = 1; seed <= scaled(1, 2); seed++) {
            const choice = Choice.random(seed)
            const { crash, last, start } = yield* host(algorithm)
            const model = Array.from({ length: 300 }, () => "")
            for (let life = 0; life < 5; life++) {
              const replica = yield* start(machine as ReplicatedStateMachine.Machine<unknown, typeof put.Type, void>)
              const found = yield* replica.read((state) => model.map((_, key) => get(state as never, key)))
              assert.deepStrictEqual(found, model, `seed ${seed}, start ${life}`)
              for (let left = choice.below(120, "commands"); left > 0; left--) {
                const key = choice.below(300, "key")
                const value = `${life} ${left} `.repeat(choice.below(30, "length"))
                yield* replica.propose({ key, value })
                model[key] = value
                if (choice.below(8, "pause") === 7) yield* Effect.sleep(30)
              }
              if (last.isPaged) paged++
              yield* crash(choice)
            }
          }
          assert.isAbove(paged, 3)
        })))
    )

    // all algorithms share the code of the remaining tests
    if (!isSoak && name !== "Raft") return

    it.effect("only the pages of the newest image remain, and the status shows the size of the state", () =>
      quiet(goingOn(Effect.gen(function*() {
        // PBFT makes an image at every checkpoint, and the others when enough has changed
        const { last, start } = yield* host(algorithm, name === "PBFT" ? { snapshotEvery: 50 } : {})
        const replica = yield* start(map)
        for (let i = 0; i < 400; i++) {
          yield* replica.propose({ key: i % 50, value: `${i} `.repeat(100) })
          if (i % 20 === 0) yield* Effect.sleep(30)
        }
        yield* Effect.sleep(1_000)
        const { pages, writtenBytes } = last.pages!.stats()
        const { state } = (yield* replica.status).sizes!
        assert.isAbove(writtenBytes, 60_000)
        assert.isBelow(pages, 50)
        assert.closeTo(state.bytes, 20_000, 1_500)
      }))))

    it.effect("parts of a state that were removed from memory are read again when they are needed", () =>
      quiet(goingOn(Effect.gen(function*() {
        const { last, start } = yield* host(algorithm, { loadedStateBytes: 0 })
        const replica = yield* start(map)
        const valueOf = (key: number) => `${key} `.repeat(100)
        for (let key = 0; key < 400; key++) yield* replica.propose({ key, value: valueOf(key) })
        // the last image is made after all keys were written
        for (let i = 0; i < 20; i++) {
          yield* Effect.sleep(100)
          yield* replica.propose({ key: 7, value: `${i} `.repeat(5_000) })
        }
        yield* Effect.sleep(1_000)
        last.reads = 0
        yield* replica.propose({ key: 7, value: "changed" })
        assert.isAtMost(last.reads, 2) // if the last image has the last write, the pages of this key were unloaded too
        const found = yield* replica.read((state) => Array.from({ length: 400 }, (_, key) => state.get(String(key))))
        assert.deepStrictEqual(found, Array.from({ length: 400 }, (_, key) => key === 7 ? "changed" : valueOf(key)))
        assert.isAbove(last.reads, 20)
      }))))

    // replicas of PBFT sign the layout of their states, which therefore cannot change
    if (name !== "PBFT") {
      it.effect(
        "an image that was written with another Schema is read, and so is a small one after it",
        () =>
          quiet(goingOn(Effect.gen(function*() {
            const { last, start } = yield* host(algorithm)
            const before = yield* start(notes(Schema.Struct({ texts: Schema.Array(Schema.String) })))
            for (let i = 0; i < 40; i++) yield* before.propose({ key: i, value: "x".repeat(1_000) })
            yield* Effect.sleep(1_000)
            assert.isTrue(last.isPaged)
            yield* Scope.close(last.scope!, Exit.void)
            const count = Schema.optional(Schema.Int)
            const after = yield* start(notes(Schema.Struct({ count, texts: Schema.Array(Schema.String) })))
            assert.strictEqual(yield* after.read(({ texts }) => texts.join("").length), 40_000)
            for (let i = 0; i < 80; i++) yield* after.propose({ key: i % 40, value: "x".repeat(i < 40 ? 900 : 1) })
            for (let i = 0; last.isPaged; i++) {
              yield* after.propose({ key: i % 40, value: "x" })
              yield* Effect.sleep(10)
            }
            yield* Effect.sleep(1_000)
            assert.isBelow(last.pages!.stats().pages, 2) // parts read at the start stay until memory is needed
            yield* Scope.close(last.scope!, Exit.void)
            const again = yield* start(notes(Schema.Struct({ count, texts: Schema.Array(Schema.String) })))
            assert.strictEqual(yield* again.read(({ texts }) => texts.join("").length), 40)
          })))
      )
    }

    it.effect("a node whose pages are lost does not start, and says which", () =>
      quiet(goingOn(Effect.gen(function*() {
        const { disk, last, start } = yield* host(algorithm)
        const replica = yield* start(map)
        for (let i = 0; i < 40; i++) yield* replica.propose({ key: i, value: "x".repeat(1_000) })
        yield* Effect.sleep(1_000)
        yield* Scope.close(last.scope!, Exit.void)
        yield* disk.storage.open({ node: own, cluster: "synod/map", journal: "map" }).pipe(
          Effect.flatMap((journal) => Effect.flatMap(journal.pages!, (pages) => pages.retain([]))),
          Effect.scoped
        )
        const error = yield* Effect.flip(start(map))
        assert.strictEqual(error._tag, "RecoveryFailed")
        assert.match(error.message, /page \w{32} is lost/)
      }))))
  }
)

it.each([1, 12])("a declaration has the Schemas and the version %i", (version) => {
  const { declaration } = withReports({ ...Codec.bytes, declaration: `{"command":null}` }, version)
  assert.strictEqual(versionIn(declaration!), version)
  assert.strictEqual(schemasIn(declaration!), `{"command":null}`)
})
