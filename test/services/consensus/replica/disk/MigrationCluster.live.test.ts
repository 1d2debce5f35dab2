/** A migration of a state on disk on three nodes, together with repairs and a new member. */
import { assert, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as fs from "node:fs"
import * as Network from "synod/network/Network"
import * as DiskMap from "synod/services/consensus/DiskMap"
import * as DiskState from "synod/services/DiskState"
import * as Raft from "synod/services/Raft"
import { Consensus } from "synod/services/ReplicatedStateMachine"
import * as Storage from "synod/storage/Storage"
import { temporary } from "../../../../storage/support.js"
import { id, quiet } from "../../../support.js"

const abc = ["a", "b", "c"]

const adding = (factor: number) => ({
  engine: DiskMap.engine,
  command: Schema.Int,
  result: Schema.Void,
  apply: (map: DiskMap.DiskMap, by: number) => map.set("the sum", String(Number(map.get("the sum") ?? 0) + factor * by))
})

const state = (map: DiskMap.DiskMap) => map.set("the sum", String(100 * Number(map.get("the sum"))))

type Release = DiskState.Definition<DiskMap.DiskMap, number, void, number, void, number, void, number, void>

const euros: Release = adding(1)
const migrating: Release = { ...adding(100), version: 2, migration: { from: adding(1), state } }
const cents: Release = { ...adding(100), version: 2, minVersion: 2 }

it.live(
  "each member converts its data once, also one that is damaged before, at or after the migration",
  () =>
    quiet(Effect.gen(function*() {
      const [folder, scope] = [yield* temporary, yield* Effect.scope]
      const network = yield* Layer.build(Network.layerMemory({ serialise: true }))
      const scopes = new Map<string, Scope.Closeable>()
      const stop = (node: string) => scopes.has(node) ? Scope.close(scopes.get(node)!, Exit.void) : Effect.void
      const damage = (node: string) => {
        const names = fs.readdirSync(`${folder}/${node}`, { recursive: true }).map(String)
        for (const name of names.filter((one) => one.endsWith("data.mdb") && !one.includes("damaged"))) {
          const file = `${folder}/${node}/${name}`
          fs.writeFileSync(file, fs.readFileSync(file, "latin1").replaceAll("the sum", "the sun"), "latin1")
        }
      }
      const start = (node: string, release: Release, isDamaged = false) =>
        Effect.gen(function*() {
          yield* stop(node)
          if (isDamaged) damage(node)
          const own = yield* Scope.fork(scope, "sequential")
          scopes.set(node, own)
          const layer = Raft.layer({ node, nodes: abc, joins: node === "d", timeout: "1 minute" }).pipe(Layer.provide([
            Storage.layerFile({ directory: `${folder}/${node}`, segmentBytes: 65_536 }),
            Layer.succeedContext(network)
          ]))
          return yield* Layer.build(layer).pipe(
            Effect.flatMap((built) => DiskState.replicate(Context.get(built, Consensus), "account", release)),
            Scope.provide(own)
          )
        })
      const replicas = yield* Effect.forEach(abc, (node) => start(node, euros))
      const expectSum = (sum: string) =>
        Effect.forEach(
          replicas,
          (one) => Effect.map(one.read((map) => map.get("the sum")), (it) => assert.equal(it, sum))
        )
      const repaired = (i: number) =>
        Effect.repeat(Effect.delay(replicas[i]!.status, 20), { until: ({ repair }) => repair?.isComplete === true })

      yield* replicas[0]!.propose(7)
      yield* expectSum("7")
      for (const [i, node] of abc.entries()) {
        replicas[i] = yield* start(node, migrating, node !== "b")
        if (node !== "b") yield* repaired(i)
        yield* replicas[i].propose(1)
      }
      yield* expectSum("1000")
      for (const [i, node] of abc.entries()) {
        replicas[i] = yield* start(node, cents, node === "b")
        if (node === "b") yield* repaired(i)
        yield* replicas[i].propose(1)
      }
      replicas.push(yield* start("d", cents))
      yield* replicas[0]!.changeMembership([{ _tag: "AddLearner", id: id("d") }])
      yield* expectSum("1300")
    })),
  120_000
)

it.live("a blank member without the migration joins a leader that has just run it", () =>
  quiet(Effect.gen(function*() {
    const folder = yield* temporary
    const network = yield* Layer.build(Network.layerMemory({ serialise: true }))
    const start = (node: string, release: Release) =>
      Raft.layer({ node, nodes: ["a"], joins: node !== "a", timeout: "1 minute" }).pipe(
        Layer.provide([
          Storage.layerFile({ directory: `${folder}/${node}`, segmentBytes: 65_536 }),
          Layer.succeedContext(network)
        ]),
        Layer.build,
        Effect.flatMap((built) => DiskState.replicate(Context.get(built, Consensus), "account", release))
      )
    yield* Effect.scoped(Effect.flatMap(start("a", euros), (replica) => replica.propose(7)))
    const a = yield* start("a", migrating)
    assert.equal(yield* a.read((map) => map.get("the sum")), "700")
    const d = yield* start("d", cents)
    yield* a.changeMembership([{ _tag: "AddLearner", id: id("d") }])
    assert.equal(yield* Effect.catch(d.read((map) => map.get("the sum")), Effect.succeed), "700")
  })))
