import { assert, describe, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Choice from "../../src/core/Choice.js"
import type { NodeId } from "../../src/core/NodeId.js"
import * as FaultInjection from "../../src/network/FaultInjection.js"
import * as Grudge from "../../src/network/Grudge.js"
import * as Network from "../../src/network/Network.js"
import * as MemoryLog from "../../src/services/consensus/MemoryLog.js"
import * as DiskFaults from "../../src/storage/DiskFaults.js"
import * as Storage from "../../src/storage/Storage.js"
import { a, b, c, text } from "../network/support.js"
import { adjust, going, settle } from "../virtualTime.js"

const wired = (layer: ReturnType<typeof FaultInjection.layer>) =>
  Effect.gen(function*() {
    const context = yield* Layer.build(Layer.provide(layer, Network.layerMemory()))
    const arrived: Array<string> = []
    const join = (node: NodeId) =>
      Context.get(context, Network.Network).join({ node, codec: text, receive: (_, one) => void arrived.push(one) })
    const [{ send }] = yield* Effect.forEach([a, b, c], join)
    return { control: Context.get(context, FaultInjection.FaultInjection), send, arrived }
  })

const forty = Array.from({ length: 40 }, (_, i) => String(i))

type Source = Pick<FaultInjection.Plan, "seed" | "choice">

/** Each returns an effect that builds from the same options, and tells which of forty operations succeeded. */
const subjects: Record<string, (source: Source) => Effect.Effect<ReadonlyArray<string>>> = {
  FaultInjection: (source) =>
    Effect.scoped(Effect.flatMap(
      Effect.orDie(wired(FaultInjection.layer({ ...source, faults: { loss: 0.5 } }))),
      ({ arrived, send }) => {
        for (const message of forty) send(b, message)
        return Effect.as(settle, arrived)
      }
    )),
  DiskFaults: (source) => {
    const layer = DiskFaults.layer({ ...source, faults: { failure: { code: "EIO", probability: 0.5 } } })
    const open = Effect.scoped(Effect.flatMap(Storage.Storage, (storage) => storage.open({ node: a, cluster: "c" })))
    return Effect.provide(Effect.filter(forty, () => Effect.isSuccess(open)), Layer.provide(layer, Storage.layerMemory))
  },
  MemoryLog: (source) =>
    Effect.suspend(() => {
      const { open } = MemoryLog.make({ ...source, faults: { loss: 0.5 } }).connect("a")
      return going(Effect.filter(forty, () => Effect.isSuccess(Effect.scoped(open("log")))), 1_000)
    })
}

describe("a seed gives the same faults at each build", () => {
  for (const [name, subject] of Object.entries(subjects)) {
    it.effect(name, () =>
      Effect.gen(function*() {
        const [chosen, seeded] = [subject({ choice: Choice.random(1) }), subject({ seed: 1 })]
        const first = yield* chosen
        assert.isTrue(first.length > 5 && first.length < 35)
        for (const again of [chosen, seeded, seeded]) assert.deepStrictEqual(yield* again, first)
        assert.notDeepEqual(yield* subject({ seed: 2 }), first)
      }))
  }
})

describe("a partition loses the delayed messages of its links, even if it heals before they are due", () => {
  const cuts: Record<string, (control: FaultInjection.FaultControl) => Effect.Effect<void>> = {
    isolate: (control) => control.isolate(b),
    partition: (control) => control.partition(Grudge.oneWay([b], [a]))
  }
  for (const [name, cut] of Object.entries(cuts)) {
    it.effect(name, () =>
      Effect.gen(function*() {
        const slow = FaultInjection.layer({ faults: { delay: { _tag: "Constant", millis: 3_000 } } })
        const { arrived, control, send } = yield* wired(slow)
        send(b, "cut")
        send(c, "on another link")
        yield* Effect.all([cut(control), control.heal, control.setFaults({})])
        send(b, "not behind the lost one")
        yield* settle
        assert.deepStrictEqual(arrived, ["not behind the lost one"])
        yield* Effect.andThen(adjust(3_000), settle)
        assert.deepStrictEqual(arrived, ["not behind the lost one", "on another link"])
        assert.include(yield* control.stats, { cut: 1, passed: 2 })
      }))
  }
})

const refusalOf = (effect: Effect.Effect<unknown>) =>
  Effect.map(Effect.exit(effect), (exit) => Exit.isFailure(exit) ? String(Cause.squash(exit.cause)) : "accepted")

describe("an invalid or unknown setting of faults is refused with its remedy", () => {
  const links: ReadonlyArray<readonly [unknown, string]> = [
    [{ loss: 20 }, "faults.loss is 20, and must be a probability from 0 to 1: for 20 percent, write 0.2"],
    [{ loss: -0.1 }, "faults.loss is -0.1"],
    [{ duplication: NaN }, "faults.duplication is NaN"],
    [{ loss: "0.1" }, `faults.loss is "0.1"`],
    [{ los: 0.1 }, "takes loss, duplication, reordering, corruption, delay"],
    [{ reordering: 0.1 }, "must be an object with the fields probability, within"],
    [{ reordering: { probability: 0.1, within: 0.5 } }, "within is 0.5, and must be a whole number"],
    [{ corruption: { probability: 0.1 } }, `mode is missing, and must be one of "checked", "unchecked"`],
    [{ delay: 20 }, `must be an object such as { _tag: "Constant", millis: 20 }`],
    [{ delay: { _tag: "uniform", min: 1, max: 2 } }, `must be one of "Constant", "Uniform"`],
    [{ delay: { _tag: "Constant", millis: "1 second" } }, "must be a finite number of milliseconds"],
    [{ delay: { _tag: "Uniform", min: 20, max: 1 } }, "has min 20, max 1, and must have min <= max"]
  ]
  it.effect("by FaultInjection, which keeps its faults", () =>
    Effect.gen(function*() {
      const { arrived, control, send } = yield* wired(FaultInjection.layer())
      for (const [faults, remedy] of links as ReadonlyArray<readonly [FaultInjection.LinkFaults, string]>) {
        assert.throws(() => FaultInjection.layer({ faults }), RangeError, remedy)
        assert.include(yield* refusalOf(control.setFaults(faults)), remedy)
        assert.include(yield* refusalOf(control.setLink(a, b, faults)), remedy)
      }
      assert.include(yield* refusalOf(control.partition([[a], [b]] as never)), "must be a Grudge")
      assert.throws(() => FaultInjection.layer({ loss: 0.1 } as never), "plan takes seed, choice, faults")
      assert.throws(() => FaultInjection.layer({ choice: 1 } as never), "give a number as `seed`")
      assert.throws(() => FaultInjection.layer({ seed: 1, choice: Choice.benign }), "remove one of them")
      assert.throws(() => FaultInjection.layer({ maxInFlight: -1 }), "an integer of at least 0")
      send(b, "passes")
      yield* settle
      assert.deepStrictEqual(arrived, ["passes"])
    }))

  it.effect("by DiskFaults", () =>
    Effect.gen(function*() {
      const control = yield* DiskFaults.DiskFaults
      const disks: ReadonlyArray<readonly [unknown, string]> = [
        [{ failure: { code: "EIO", probability: 5 } }, "for 5 percent, write 0.05"],
        [{ failure: { code: "full" } }, `must be one of "ENOSPC"`],
        [{ delay: 5 }, "must be an object with the fields min, max"],
        [{ failures: {} }, "takes failure, delay"]
      ]
      for (const [faults, remedy] of disks as ReadonlyArray<readonly [DiskFaults.Faults, string]>) {
        assert.throws(() => DiskFaults.layer({ faults }), RangeError, remedy)
        assert.include(yield* refusalOf(control.setFaults(faults)), remedy)
        assert.include(yield* refusalOf(control.setNode(a, faults)), remedy)
      }
    }).pipe(Effect.provide(Layer.provide(DiskFaults.layer(), Storage.layerMemory))))

  it.effect("by MemoryLog", () =>
    Effect.gen(function*() {
      assert.throws(() => MemoryLog.make({ faults: { loss: 20 } }), RangeError, "write 0.2")
      assert.include(yield* refusalOf(MemoryLog.make().setFaults({ dealy: 1 } as never)), "faults takes loss, delay")
    }))
})
