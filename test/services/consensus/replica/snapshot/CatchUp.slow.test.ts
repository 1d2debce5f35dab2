/** A member whose disk was lost receives a large state page by page, while the others serve clients. */
import { assert, describe, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import * as FaultInjection from "synod/network/FaultInjection"
import * as Grudge from "synod/network/Grudge"
import * as Network from "synod/network/Network"
import * as KeyValue from "synod/services/KeyValue"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Raft from "synod/services/Raft"
import * as DiskFaults from "synod/storage/DiskFaults"
import * as MemoryDisk from "synod/storage/MemoryDisk"
import * as Storage from "synod/storage/Storage"
import { isSoak } from "../../../../scale.js"
import type { Algorithm } from "../../../support.js"
import { going, id, quiet } from "../../../support.js"

const abc = ["a", "b", "c"]

/** Three members with a disk each. `wipe` stops one and starts it with a blank disk, `reboot` with its own. */
const cluster = (algorithm: Algorithm, diskMillis = 0) =>
  Effect.gen(function*() {
    const network = yield* Layer.build(
      Layer.provide(
        FaultInjection.layer({ faults: { delay: { _tag: "Constant", millis: 10 } } }),
        Network.layerMemory({ serialise: true })
      )
    )
    const faults = Context.get(network, FaultInjection.FaultInjection)
    const disks = new Map<string, MemoryDisk.MemoryDisk>()
    const scopes = new Map<string, Scope.Closeable>()
    const heals: Array<Effect.Effect<void>> = []
    let seed = 0
    const start = (node: string) =>
      Effect.gen(function*() {
        const disk = disks.get(node) ?? MemoryDisk.make()
        disks.set(node, disk)
        const slow = DiskFaults.make(disk.storage, { faults: { delay: { min: diskMillis, max: diskMillis } } })
        heals.push(slow.control.heal)
        const scope = yield* Scope.make()
        scopes.set(node, scope)
        const built = yield* Layer.buildWithScope(
          KeyValue.KeyValue.layer.pipe(
            Layer.provide(
              algorithm({ node, nodes: abc, seed: ++seed, snapshotEvery: 4, pagedImageBytes: 16_384 })
            ),
            Layer.provide(Layer.succeed(Storage.Storage, slow.decorated)),
            Layer.provide(Layer.succeedContext(network))
          ),
          scope
        )
        return Context.get(built, KeyValue.KeyValue)
      })
    const stop = (node: string) => Scope.close(scopes.get(node)!, Exit.void)
    const reboot = (node: string) => Effect.andThen(stop(node), start(node))
    const wipe = (node: string) =>
      Effect.suspend(() => {
        disks.delete(node)
        return reboot(node)
      })
    yield* Effect.addFinalizer(() => Effect.forEach(scopes.values(), (scope) => Scope.close(scope, Exit.void)))
    const [a, b] = yield* Effect.forEach(abc, start)
    return { a: a!, b: b!, faults, healDisks: Effect.suspend(() => Effect.all(heals)), reboot, wipe }
  })

const value = (i: number) => `value ${i} `.repeat(1_500)
const keys = 60

const fill = (store: KeyValue.KeyValueService) =>
  Effect.forEach(Array.from({ length: keys }, (_, i) => i), (i) => store.put(`key ${i}`, value(i)), {
    concurrency: 4,
    discard: true
  }).pipe(Effect.andThen(Effect.sleep(500))) // snapshots are made

/** Waits until a node receives pages, and returns its progress. */
const receiving = (store: KeyValue.KeyValueService) =>
  Effect.gen(function*() {
    for (;;) {
      const { catchUp } = yield* store.replica.status
      if (catchUp !== undefined) return catchUp
      yield* Effect.sleep(1)
    }
  })

const caughtUp = (store: KeyValue.KeyValueService, with_: KeyValue.KeyValueService) =>
  Effect.gen(function*() {
    const { applied } = yield* with_.replica.status
    while ((yield* store.replica.status).applied < applied) yield* Effect.sleep(20)
    for (const i of [0, 7, keys - 1]) {
      assert.deepStrictEqual(yield* store.get(`key ${i}`, { level: "stale" }), Option.some(value(i)))
    }
    assert.isUndefined((yield* store.replica.status).catchUp)
  })

describe.each([["Raft", Raft.layer], ["Multi-Paxos", MultiPaxos.layer]] as const)(
  "a member that lost a large state: %s",
  (name, algorithm) => {
    it.effect("receives it in pages while the others serve, and the status shows the progress", () =>
      quiet(going(Effect.gen(function*() {
        const { a, wipe } = yield* cluster(algorithm)
        yield* fill(a)
        const writing = yield* Effect.forkChild(
          Effect.forever(Effect.andThen(a.put("clock", "tick"), Effect.sleep(20)))
        )
        const c = yield* wipe("c")
        const { from, totalBytes } = yield* receiving(c)
        assert.include(["a", "b"], from)
        assert.isAbove(totalBytes, 400_000)
        yield* Fiber.interrupt(writing)
        yield* caughtUp(c, a)
      }))))

    // all algorithms share the transfer of pages, so one of them is enough for its faults
    if (!isSoak && name !== "Raft") return

    it.effect("continues after it was cut off, and after a crash", () =>
      quiet(going(Effect.gen(function*() {
        const { a, faults, reboot, wipe } = yield* cluster(algorithm)
        yield* fill(a)
        const first = yield* wipe("c")
        yield* receiving(first)
        yield* faults.partition(Grudge.components([id("a"), id("b")], [id("c")]))
        yield* Effect.sleep("3 seconds")
        yield* a.put("meanwhile", "yes")
        yield* faults.heal
        yield* receiving(first)
        const c = yield* reboot("c")
        yield* caughtUp(c, a)
      }))))

    it.effect("continues after the sender of the snapshot has restarted", () =>
      quiet(going(Effect.gen(function*() {
        const { a, b, reboot, wipe } = yield* cluster(algorithm)
        yield* fill(a)
        const c = yield* wipe("c")
        const { from } = yield* receiving(c)
        const again = yield* reboot(from)
        yield* caughtUp(c, from === "a" ? b : a)
        yield* again.put("after", "all")
      }))))
  }
)
