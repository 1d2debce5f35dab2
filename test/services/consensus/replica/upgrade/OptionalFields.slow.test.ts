/** Rolling upgrades after which the replicas may differ in more than their code. */
import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as HashMap from "effect/HashMap"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import { PersistentMap } from "synod/core/PersistentMap"
import * as Prng from "synod/core/Prng"
import * as Codec from "synod/network/Codec"
import * as Network from "synod/network/Network"
import {
  digestOf,
  hasOptionalFields,
  lenientDigestOf
} from "synod/services/consensus/internal/replica/divergence/digest"
import * as Raft from "synod/services/Raft"
import type { Machine, Replica } from "synod/services/ReplicatedStateMachine"
import { Consensus, machine } from "synod/services/ReplicatedStateMachine"
import * as Storage from "synod/storage/Storage"
import { inSoak, sized } from "../../../../scale.js"
import { going, quiet } from "../../../support.js"

interface Item {
  readonly id: number
  readonly note?: string | undefined
}

const Before: Schema.Codec<Item> = Schema.Struct({ id: Schema.Int })
const After = Schema.Struct({ id: Schema.Int, note: Schema.optional(Schema.String) })
class Instance extends Schema.Class<Instance>("Instance")(After.fields) {}

const mapOf = (items: ReadonlyArray<Item>) =>
  items.reduce((map, item) => map.set(String(item.id), item), PersistentMap.empty<Item>())

const holder = <A>(codec: Codec.Codec<A>, make: (items: ReadonlyArray<Item>) => A) => ({
  hasOptional: hasOptionalFields(codec),
  digest: (by: typeof digestOf, items: ReadonlyArray<Item>): string => {
    const steps = by(codec, make(items))
    for (;;) {
      const step = steps.next()
      if (step.done === true) return step.value.toString()
    }
  }
})

const map = Codec.persistentMap(Codec.fromSchema(After))
const isMap = (value: unknown): value is PersistentMap<Item> => value instanceof PersistentMap

const holders = {
  "an array": holder(Codec.fromSchema(Schema.Array(After)), (items) => items),
  "options": holder(Codec.fromSchema(Schema.Array(Schema.Option(After))), (items) => items.map(Option.some)),
  "classes": holder(Codec.fromSchema(Schema.Array(Instance)), (items) => items.map((item) => new Instance(item))),
  "a HashMap": holder(
    Codec.fromSchema(Schema.HashMap(Schema.Int, After)),
    (items) => HashMap.fromIterable(items.map((item) => [item.id, item]))
  ),
  "a PersistentMap": holder(map, mapOf),
  "cached values": holder(Codec.persistentMap(Codec.cached(Codec.fromSchema(After))), mapOf),
  "a combination": holder(Codec.combine([map], (all: PersistentMap<Item>) => [all], (all) => all), mapOf),
  "a declaration": holder(Codec.fromSchema(Schema.declare(isMap, { [Codec.AnnotationId]: map })), mapOf)
}

describe("a lenient digest", () => {
  it.each(Object.entries(holders))("law: %s: it ignores only whether a field is absent or undefined", (_, one) => {
    const random = Prng.make(1)
    expect(one.hasOptional).toBe(true)
    for (const length of [1, 5, 40, sized(200, 900)]) {
      const absent = Array.from({ length }, (_, id): Item => id % 3 === 2 ? { id, note: "x".repeat(90) } : { id })
      const mixed = absent.map((item, i) => i === 0 || random.below(2) === 0 ? { note: undefined, ...item } : item)
      const at = random.below(length)
      const other = mixed.map((item, i) => i === at ? { ...item, note: "" } : item)
      expect(one.digest(digestOf, mixed)).not.toBe(one.digest(digestOf, absent))
      expect(one.digest(lenientDigestOf, mixed)).toBe(one.digest(lenientDigestOf, absent))
      expect(one.digest(lenientDigestOf, other)).not.toBe(one.digest(lenientDigestOf, absent))
    }
  })
})

const nodes = ["a", "b", "c"]

const cluster = <S>(first: Machine<S, number, void>, pagedImageBytes?: number) =>
  Effect.gen(function*() {
    const network = yield* Layer.build(Network.layerMemory({ serialise: true }))
    const disks = yield* Effect.forEach(nodes, () => Layer.build(Layer.fresh(Storage.layerMemory)))
    const scopes: Array<Scope.Closeable> = []
    const replicas: Array<Replica<S, number, void>> = []
    const stop = (i: number) => scopes[i] === undefined ? Effect.void : Scope.close(scopes[i], Exit.void)
    yield* Effect.addFinalizer(() => Effect.forEach(nodes, (_, i) => stop(i)))
    const start = (i: number, code: Machine<S, number, void>) =>
      Effect.gen(function*() {
        yield* stop(i)
        const scope = scopes[i] = yield* Scope.make()
        const layer = Raft.layer({ node: nodes[i]!, nodes, seed: i + 1, ...pagedImageBytes && { pagedImageBytes } })
        replicas[i] = yield* Layer.build(Layer.provide(layer, Layer.succeedContext(Context.merge(network, disks[i]!))))
          .pipe(Effect.flatMap((built) => Context.get(built, Consensus).replicate(code)), Scope.provide(scope))
      })
    for (const i of nodes.keys()) yield* start(i, first)
    /** The nodes that report a difference after the next comparisons. */
    const alarmed = Effect.sleep("15 seconds").pipe(
      Effect.andThen(Effect.forEach(nodes, (_, i) => Effect.suspend(() => replicas[i]!.status))),
      Effect.map((all) => all.filter((one) => one.role === "stopped" || one.divergence).map(({ node }) => node))
    )
    return { alarmed, replicas, start }
  })

type Code<S> = (item: Schema.Codec<Item>, make: (id: number) => Item) => Machine<S, number, void>

const common = { command: Schema.Int, result: Schema.Void }

const whole: Code<ReadonlyArray<Item>> = (item, make) =>
  machine("items", {
    ...common,
    state: Schema.Array(item),
    initial: [],
    apply: (all, id) => [[...all, make(id)], undefined]
  })

const paged: Code<PersistentMap<Item>> = (item, make) =>
  machine("items", {
    ...common,
    state: Codec.persistentMap(Codec.fromSchema(item)),
    initial: PersistentMap.empty<Item>(),
    apply: (all, id) => [all.set(String(id), make(id)), undefined]
  })

const upgrade = <S>(code: Code<S>, steps: number) =>
  quiet(going(
    Effect.gen(function*() {
      const { alarmed, replicas, start } = yield* cluster(code(Before, (id) => ({ id })), 1_000)
      const ids = Array.from({ length: 1_000 }, (_, i) => 100 + i)
      yield* Effect.forEach(ids, (id) => replicas[0]!.propose(id), { concurrency: "unbounded" })
      for (const i of nodes.keys()) {
        // the code of the last node has a bug
        yield* start(i, code(After, (id) => ({ id, note: id === 13 && i === 2 ? "wrong" : undefined })))
        if (i < steps) yield* replicas[i]!.propose(i)
        yield* Effect.sleep("1 second")
      }
      yield* replicas[0]!.propose(3)
      expect(yield* alarmed).toEqual([])
      yield* replicas[0]!.propose(13)
      expect(yield* alarmed).toEqual(["c"])
    }),
    50
  ))

describe("a rolling upgrade", () => {
  it.effect.each([1, ...inSoak(2)])(
    "adds an optional field, with commands at %i steps",
    (steps) => upgrade(whole, steps)
  )

  it.effect.each([...inSoak(1), 2])("adds one in pages, with commands at %i steps", (steps) => upgrade(paged, steps))

  it.effect("widens a type with a new version, and a failed command fails at every replica", () =>
    quiet(going(
      Effect.gen(function*() {
        type All = ReadonlyArray<number | null>
        const code = (state: Schema.Codec<All>, version: number) =>
          machine("items", {
            ...common,
            state,
            version,
            initial: [],
            apply: (all, id, inForce) => {
              if (id < 0 && inForce < version) throw new RangeError("negative")
              return [[...all, id < 0 ? null : id], undefined]
            }
          })
        const { replicas, start } = yield* cluster(code(Schema.Array(Schema.Int) as never, 1))
        yield* replicas[0]!.propose(1)
        for (const i of nodes.keys()) {
          yield* Effect.sleep("1 second")
          expect(Exit.isFailure(yield* Effect.exit(replicas[2]!.propose(-1)))).toBe(true)
          yield* start(i, code(Schema.Array(Schema.NullOr(Schema.Int)), 2))
        }
        yield* Effect.sleep("5 seconds")
        yield* replicas[2]!.propose(-1)
        for (const replica of replicas) expect(yield* replica.read((all) => all)).toEqual([1, null])
      }),
      50
    )))
})
