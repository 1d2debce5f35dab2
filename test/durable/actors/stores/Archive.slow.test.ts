import { describe, expect, it } from "@effect/vitest"
import { Effect, Fiber, Latch, Stream } from "effect"
import * as NodeId from "synod/core/NodeId"
import * as Prng from "synod/core/Prng"
import { makeMemory, type MemorySettings } from "synod/durable/actors/internal/stores/memory"
import * as Network from "synod/network/Network"
import { isImporter } from "synod/protocols/durable-actors/Imports"
import { seedsTo } from "../../../scale.js"
import { going } from "../../../virtualTime.js"
import { contentOf, exported, exportOf, fill, imported, type Store } from "./archives.js"
import { batch, claim, put } from "./conformance.js"

const memory = (settings: Partial<MemorySettings> = {}) =>
  Effect.flatMap(
    Network.Network,
    (network) => makeMemory({ node: NodeId.make("a"), network, partitions: 3, ...settings })
  )
    .pipe(Effect.provide(Network.layerMemory()))

const filled = (seed = 1, rows = 12) => Effect.tap(memory(), (store) => fill(store, seed, rows))
const reason = (effect: Effect.Effect<unknown, unknown>) =>
  Effect.map(Effect.flip(effect), (error) => (error as { readonly reason: string }).reason)
const ownersOf = (store: Store) => Effect.map(store.coordinate([], []), ({ partitions }) => partitions)

describe("an archive of durable actors", () => {
  it.effect("is refused for a store that no node has used", () =>
    Effect.gen(function*() {
      expect(yield* reason(exported(yield* memory()))).toBe("Unused")
    }))

  it.effect("is refused for an exclusive store whose host is idle", () =>
    Effect.gen(function*() {
      const store = { ...yield* filled(), isExclusive: true }
      yield* store.coordinate([put("members", "a", "1")], [])
      expect(yield* going(reason(exported(store)), 250)).toBe("InUse")
    }))

  it.effect.each(seedsTo(4))(
    "law: has all rows, in pieces of any size, and no epoch goes back (seed %i)",
    (seed) =>
      Effect.gen(function*() {
        const source = yield* filled(seed, seed === 1 ? 4_000 : 40)
        yield* source.coordinate([put("members", "crashed", "1")], [])
        const bytes = yield* going(exported(source), 250)
        const random = Prng.make(seed)
        const pieces: Array<Uint8Array> = []
        for (let at = 0; at < bytes.length; at += pieces.at(-1)!.length) {
          pieces.push(bytes.subarray(at, at + random.below(seed === 1 ? 9_000 : 50)))
        }
        const target = yield* memory({ maxCommitBytes: 2_000 })
        yield* target.coordinate([put("schemas", "of the target", "1")], [])
        yield* imported(target, ...pieces)
        expect(yield* contentOf(target)).toEqual(yield* contentOf(source))
        const [before, after] = [yield* ownersOf(source), yield* target.coordinate([], [])]
        expect(after.members.map(([key]) => key)).toEqual([expect.stringMatching(/^#copied/), "#store"])
        expect(after.partitions.filter(({ epoch, owner }, i) => owner !== "" || epoch < before[i]!.epoch)).toEqual([])
      })
  )

  it.effect.each(seedsTo(1, 3))(
    "law: a cut or changed one is never taken for whole (seed %i)",
    (seed) =>
      Effect.gen(function*() {
        const [source, other] = [yield* filled(seed), yield* exported(yield* filled(seed + 100))]
        const bytes = yield* exported(source)
        const random = Prng.make(seed)
        const flipped = (at: number) => bytes.map((byte, i) => i === at ? byte ^ 1 << random.below(8) : byte)
        const places = [
          0,
          bytes.length - 1,
          bytes.length - 40,
          ...Array.from({ length: 8 }, () => random.below(bytes.length))
        ]
        const broken = places.flatMap((at) => [bytes.subarray(0, at), flipped(at)])
        for (const one of [...broken, Buffer.concat([bytes, bytes]), other.subarray(0, -1)]) {
          const target = yield* memory()
          expect(yield* reason(imported(target, one.subarray(0, 300), one.subarray(300)))).toMatch(/Damaged|Version/)
          const isMarked = (yield* ownersOf(target)).every(({ owner }) => isImporter(owner))
          if (isMarked) expect(yield* reason(exported(target))).toBe("Incomplete")
          else expect(yield* contentOf(target)).toEqual([])
          yield* imported(target, bytes)
          expect(yield* contentOf(target)).toEqual(yield* contentOf(source))
        }
      })
  )

  it.effect("is refused while a host runs, which it does not disturb", () =>
    Effect.gen(function*() {
      const [source, target] = [yield* filled(), yield* memory()]
      const [bytes, before] = [yield* exported(source), yield* ownersOf(source)]
      let beat = 0
      const heartbeat = Effect.forEach(
        [source, target],
        (one) => one.coordinate([put("members", "a", `${beat++}`)], [])
      )
      yield* heartbeat
      yield* Effect.forkChild(Effect.forever(Effect.delay(heartbeat, "1 second")))
      expect(yield* going(Effect.all([reason(exported(source)), reason(imported(target, bytes))]), 250))
        .toEqual(["InUse", "InUse"])
      expect(yield* ownersOf(source)).toEqual(before)
    }))

  it.effect("fences a paused host, and fails if a host claims a partition before the end", () =>
    Effect.gen(function*() {
      const source = yield* filled()
      const { epoch } = (yield* ownersOf(source))[0]!
      const awake = Effect.gen(function*() {
        expect(yield* source.commit([batch(0, epoch, 999, put("actors", "late", "1"))])).toEqual(["Fenced"])
        yield* source.coordinate([], [claim(0, epoch + 1)])
      })
      expect(yield* reason(Stream.runForEach(exportOf(source), () => awake))).toBe("InUse")
    }))

  it.effect("refuses a target with data, with other partitions or without room, and a later format", () =>
    Effect.gen(function*() {
      const source = yield* filled(1, 100)
      yield* source.coordinate([put("schemas", "large", "x".repeat(300))], [])
      const bytes = yield* exported(source)
      const used = yield* filled(2)
      const before = [yield* contentOf(used), yield* ownersOf(used)]
      expect(yield* reason(imported(used, bytes))).toBe("NotEmpty")
      expect([yield* contentOf(used), yield* ownersOf(used)]).toEqual(before)
      expect(yield* reason(imported(yield* memory({ partitions: 4 }), bytes))).toBe("Partitions")
      expect(yield* reason(imported(yield* memory({ maxBytes: 500 }), bytes))).toBe("NoRoom")
      expect(yield* reason(imported(yield* memory({ maxCommitBytes: 300 }), bytes))).toBe("NoRoom")
      expect(yield* reason(imported(yield* memory(), bytes.map((byte, i) => i === 13 ? 3 : byte)))).toBe("Version")
    }))

  it.effect("of two imports at once, the later one wins", () =>
    Effect.gen(function*() {
      const [first, second, target] = [yield* filled(1), yield* filled(2), yield* memory()]
      const [reached, resumed] = [yield* Latch.make(), yield* Latch.make()]
      const commit: Store["commit"] = (batches) =>
        Effect.tap(target.commit(batches), () => Effect.andThen(reached.open, resumed.await))
      const slow = yield* Effect.forkChild(reason(imported({ ...target, commit }, yield* exported(first))))
      yield* reached.await
      yield* imported(target, yield* exported(second))
      yield* resumed.open
      expect(yield* Fiber.join(slow)).toBe("InUse")
      expect(yield* contentOf(target)).toEqual(yield* contentOf(second))
    }))

  it.effect("outlasts calls whose answer is lost", () =>
    Effect.gen(function*() {
      const [source, target] = [yield* filled(1, 4), yield* memory()]
      let calls = 0
      const lossy = <A, E>(call: Effect.Effect<A, E>) => Effect.filterOrFail(call, () => calls++ % 2 === 1)
      const unreliable = (store: Store) =>
        ({
          ...store,
          coordinate: (writes, claims) => lossy(store.coordinate(writes, claims)),
          commit: (batches) => lossy(store.commit(batches)),
          scan: (ranges) => lossy(store.scan(ranges))
        }) as Store
      yield* going(Effect.flatMap(exported(unreliable(source)), (bytes) => imported(unreliable(target), bytes)), 1_000)
      expect(yield* contentOf(target)).toEqual(yield* contentOf(source))
    }))
})
