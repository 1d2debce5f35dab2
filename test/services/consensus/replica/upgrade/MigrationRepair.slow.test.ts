/** Conversions of a state in pages, on disks that are damaged or slow. */
import { assert, describe, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import type { PageName } from "synod/core/Pages"
import { PersistentMap } from "synod/core/PersistentMap"
import * as Codec from "synod/network/Codec"
import * as Network from "synod/network/Network"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Raft from "synod/services/Raft"
import { Consensus, type Machine, machine } from "synod/services/ReplicatedStateMachine"
import * as MemoryDisk from "synod/storage/MemoryDisk"
import type { Pages } from "synod/storage/Pages"
import * as Storage from "synod/storage/Storage"
import { isSoak } from "../../../../scale.js"
import { type Algorithm, going, id, quiet } from "../../../support.js"

const abc = ["a", "b", "c"]
const keys = Array.from({ length: 200 }, (_, i) => `key ${i}`)

interface Item {
  readonly price: number
  readonly text: string
  readonly tax?: number
}
type Items = PersistentMap<Item>

/** A command raises every price. */
const pricing = (factor: number, more = {}) => ({
  command: Schema.Int,
  result: Schema.Void,
  state: Codec.persistentMap(
    Codec.fromSchema<Item, Item>(Schema.Struct({ price: Schema.Int, text: Schema.String, ...more }))
  ),
  initial: PersistentMap.empty<Item>(),
  apply: (all: Items, by: number) => {
    const raised = (key: string) => ({ price: (all.get(key)?.price ?? 0) + factor * by, text: key.repeat(40) })
    return [PersistentMap.from(keys.map((key) => [key, raised(key)])), undefined] as const
  }
})

const euros = machine("prices", pricing(1))
const state = (all: Items): Items =>
  PersistentMap.from([...all].map(([key, item]) => [key, { ...item, price: 100 * item.price }]))
const migrating = machine("prices", { ...pricing(100), version: 2, migration: { from: euros, state } })
const cents = machine("prices", { ...pricing(100), version: 2, minVersion: 2 })

const clusterOf = (algorithm: Algorithm, nodes: ReadonlyArray<string>) =>
  Effect.gen(function*() {
    const disk = MemoryDisk.make()
    const stores = new Map<string, Pages>()
    const names = new Set<PageName>()
    const delays = { flush: 0 }
    const storage: Storage.StorageService = {
      open: (options) =>
        Effect.map(disk.storage.open(options), (journal) => ({
          ...journal,
          pages: Effect.map(journal.pages!, (pages): Pages => {
            stores.set(options.node, pages)
            const write: Pages["write"] = (page) => {
              const name = pages.write(page)
              names.add(name)
              return name
            }
            const flush = Effect.suspend(() =>
              delays.flush === 0 ? pages.flush : Effect.delay(pages.flush, delays.flush)
            )
            return { ...pages, write, flush }
          })
        }))
    }
    const network = yield* Layer.build(Network.layerMemory({ serialise: true }))
    const scope = yield* Effect.scope
    const scopes = new Map<string, Scope.Closeable>()
    const stop = (node: string) =>
      Effect.suspend(() => scopes.has(node) ? Scope.close(scopes.get(node)!, Exit.void) : Effect.void)
    const start = (node: string, release: Machine<Items, number, void>) =>
      Effect.gen(function*() {
        yield* stop(node)
        const own = yield* Scope.fork(scope, "sequential")
        scopes.set(node, own)
        const options = { node, nodes, seed: scopes.size + names.size, pagedImageBytes: 1_000, loadedStateBytes: 0 }
        const layer = algorithm({ ...options, timeout: "1 minute" }).pipe(
          Layer.provide(Layer.succeedContext(Context.add(network, Storage.Storage, storage)))
        )
        return yield* Layer.build(layer).pipe(
          Effect.flatMap((built) => Context.get(built, Consensus).replicate(release)),
          Scope.provide(own)
        )
      })
    /** Flips a bit in a page of values. */
    const damage = (node: string) => {
      const pages = stores.get(node)!
      const all = [...names].filter(pages.has).map((name) => pages.readUnchecked(name).bytes)
      all.toSorted((a, b) => b.length - a.length)[0]![0]! ^= 4
    }
    const crash = (node: string) => Effect.andThen(Effect.sync(() => disk.crash(id(node))), stop(node))
    return { crash, damage, delays, start, stop }
  })

const pricesOf = (all: Items) => [all.size, ...new Set([...all].map(([, { price }]) => price))]

describe.each([["Raft", Raft.layer], ["Multi-Paxos", MultiPaxos.layer]] as const)("over %s", (_, algorithm) => {
  const moments = ["before the upgrade", "at the migration", "while it misses the migration", "afterwards"] as const

  const own = algorithm === Raft.layer ? [1] : [2]
  const roles = algorithm === Raft.layer ? ["leader", "follower"] : ["follower", "leader"]
  // outside a soak, each algorithm runs one of the two moments at which the migration meets the damage
  const cases = moments.flatMap((moment, i) =>
    (isSoak ? roles : own.includes(i) ? [roles[i % 2]!] : []).map((role) => ({ moment, role }))
  )
  it.effect.each(cases)(
    "a $role with a damaged page $moment has the migrated values in the end",
    ({ moment, role }) =>
      quiet(going(
        Effect.gen(function*() {
          const { crash, damage, start, stop } = yield* clusterOf(algorithm, abc)
          const replicas = yield* Effect.forEach(abc, (node) => start(node, euros))
          const restart = (i: number, release: typeof euros) =>
            Effect.map(start(abc[i]!, release), (replica) => replicas[i] = replica)
          yield* replicas[0]!.propose(7)
          // a stop writes the pages
          for (const i of [0, 1, 2]) yield* Effect.tap(restart(i, euros), (one) => one.read(() => 0))
          if (moment === "before the upgrade") damage("a")
          for (const i of [0, 1]) yield* Effect.tap(restart(i, migrating), () => Effect.sleep(500))
          const { leader } = yield* Effect.andThen(replicas[2]!.read(() => 0), replicas[2]!.status)
          const wanted = role === "leader" ? "a" : "b"
          if (leader !== wanted) yield* replicas[2]!.transferLeadership({ to: id(wanted) })
          if (moment === "while it misses the migration") yield* stop("a")
          if (moment === "at the migration" || moment === "while it misses the migration") damage("a")
          yield* restart(2, migrating)
          if (moment === "while it misses the migration") yield* Effect.delay(restart(0, migrating), "3 seconds")
          yield* Effect.sleep("8 seconds")
          if (moment === "afterwards") {
            yield* restart(0, cents)
            damage("a")
          }
          yield* replicas[1]!.propose(1)
          for (const replica of replicas) assert.deepStrictEqual(yield* replica.read(pricesOf), [200, 800])
          assert.strictEqual((yield* replicas[0]!.status).repair?.isComplete ?? moment === "before the upgrade", true)
          yield* Effect.sleep("1 second")
          for (const node of abc) yield* crash(node)
          for (const i of [0, 1, 2]) yield* restart(i, cents)
          for (const replica of replicas) assert.deepStrictEqual(yield* replica.read(pricesOf), [200, 800])
        }),
        50
      ))
  )
})

it.effect("a default that a caller has seen outlives a crash, however slow its snapshot is", () =>
  quiet(going(
    Effect.gen(function*() {
      const taxed = (tax: number) =>
        machine(
          "prices",
          pricing(1, {
            tax: Schema.Int.pipe(
              Schema.withDecodingDefaultType(Effect.sync(() => tax)),
              Schema.withConstructorDefault(Effect.sync(() => tax))
            )
          })
        )
      const taxOf = (all: Items) => all.get("key 1")?.tax
      const { crash, delays, start, stop } = yield* clusterOf(Raft.layer, ["a"])
      yield* (yield* start("a", euros)).propose(7)
      yield* stop("a")
      delays.flush = 5_000
      assert.strictEqual(yield* (yield* start("a", taxed(1))).read(taxOf), 1)
      yield* crash("a")
      assert.strictEqual(yield* (yield* start("a", taxed(2))).read(taxOf), 1)
    }),
    50
  )))
