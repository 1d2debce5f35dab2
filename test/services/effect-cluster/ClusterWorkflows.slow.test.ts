/** Workflows and entities on a `ClusterStorage` that is far too small for them. */
import { describe, expect, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as ClusterCron from "effect/cluster/ClusterCron"
import { Persisted, Uninterruptible, WithTransaction } from "effect/cluster/ClusterSchema"
import * as Entity from "effect/cluster/Entity"
import type { MessageStorage } from "effect/cluster/MessageStorage"
import type { Sharding } from "effect/cluster/Sharding"
import * as Cron from "effect/Cron"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as Rpc from "effect/rpc/Rpc"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as Activity from "effect/workflow/Activity"
import * as DurableClock from "effect/workflow/DurableClock"
import * as DurableDeferred from "effect/workflow/DurableDeferred"
import * as Workflow from "effect/workflow/Workflow"
import type { WorkflowEngine, WorkflowInstance } from "effect/workflow/WorkflowEngine"
import { encodeSync } from "synod/network/Codec"
import * as ClusterStorage from "synod/services/ClusterStorage"
import type { ConsensusService } from "synod/services/ReplicatedStateMachine"
import { Consensus, Unavailable } from "synod/services/ReplicatedStateMachine"
import { inSoak } from "../../scale.js"
import { soleConsensus } from "../soleConsensus.js"
import { going, quiet } from "../support.js"
import { execute, generate, nodeOf } from "./clusterWorkload.js"
import { promptDigests } from "./promptDigests.js"

promptDigests()

/** A consensus that refuses commands above 1 MiB and a state above its limit, as the real ones do. */
const limitedConsensus = ({ isAvailable = (): boolean => true, stateBytes = Infinity } = {}): ConsensusService => {
  const shared = soleConsensus()
  return {
    ...shared,
    replicate: (machine) =>
      Effect.map(shared.replicate(machine), (replica) => ({
        ...replica,
        status: Effect.map(replica.status, (status) => ({
          ...status,
          sizes: { state: { bytes: 0, limit: stateBytes }, command: { bytes: 0, limit: 1_048_576 } }
        })),
        read: (f) => Effect.suspend(() => isAvailable() ? replica.read(f) : new Unavailable({ reason: "NoLeader" })),
        propose: (command) =>
          Effect.suspend(() => {
            if (!isAvailable()) return new Unavailable({ reason: "NoLeader" })
            const isTooLarge = Buffer.byteLength(JSON.stringify(command)) > 1_048_576
            if (isTooLarge) return new Unavailable({ reason: "TooLarge" })
            if (stateBytes === Infinity) return replica.propose(command)
            const isFull = replica.read((state) => {
              const growth = machine.growth!(state, command)
              return growth > 0 && encodeSync(machine.state, state).length + growth > stateBytes
            })
            return Effect.flatMap(isFull, (is) => is ? new Unavailable({ reason: "Full" }) : replica.propose(command))
          })
      }))
  }
}

const storageOf = (maxBytes: number, consensus = limitedConsensus()) =>
  Layer.provide(ClusterStorage.layerMessages({ maxBytes }), Layer.succeed(Consensus, consensus))

type Services = Sharding | WorkflowEngine | MessageStorage

/** A story at a client, with the application at another node. */
const story = (
  says: string,
  setUp: () => readonly [
    Layer.Layer<never, never, Services>,
    Effect.Effect<unknown, unknown, Services>,
    ConsensusService?
  ]
) =>
  it.effect(says, () =>
    quiet(going(
      Effect.scoped(Effect.gen(function*() {
        const [application, tell, consensus] = setUp()
        const storage = storageOf(12_000, consensus)
        yield* Layer.build(Layer.provide(Layer.merge(application, NotesLive), nodeOf(storage, 1, 2_000)))
        yield* Effect.provide(Effect.timeout(tell, "3 minutes"), yield* Layer.build(nodeOf(storage, undefined, 2_000)))
      })),
      2_000
    )))

const workflow = (name: string) =>
  Workflow.make(name, { payload: { id: Schema.String }, success: Schema.String, idempotencyKey: ({ id }) => id })
const [Order, Pay, Shipped] = [workflow("Order"), workflow("Pay"), DurableDeferred.make("Shipped")]
const ship = (id: string) =>
  Effect.flatMap(
    DurableDeferred.tokenFromPayload(Shipped, { workflow: Order, payload: { id } }),
    (token) => DurableDeferred.succeed(Shipped, { token, value: undefined })
  )

const Notes = Entity.make("Notes", [Rpc.make("Add", { payload: { text: Schema.String } }).annotate(Persisted, true)])
const NotesLive = Notes.toLayer({ Add: () => Effect.void })
const note = Effect.flatMap(Notes.client, (notes) => notes("one").Add({ text: "x".repeat(4_000) }))
/** Other requests replace all that can be evicted, also in a small reserve. */
const churn = Effect.repeat(note, { times: 6 })
const smallReserve = () => limitedConsensus({ stateBytes: 24_000 })

/** Starts orders until one is refused, and returns those that were accepted. */
const fill = Effect.gen(function*() {
  const ids: Array<string> = []
  const next = () => Effect.exit(Order.execute({ id: String(ids.length) }, { discard: true }))
  while (Exit.isSuccess(yield* next())) ids.push(String(ids.length))
  expect(ids.length).toBeGreaterThan(5)
  return ids
})

const errorOf = (exit: Exit.Exit<unknown, unknown>) => Exit.isFailure(exit) ? Cause.pretty(exit.cause) : "no error"

describe("ClusterStorage", () => {
  story("keeps the result of a child workflow while any of its parents is suspended", () => {
    let charges = 0
    const charge = Activity.make({ name: "charge", success: Schema.String, execute: Effect.sync(() => `${++charges}`) })
    const order = Order.toLayer(() => Effect.tap(Pay.execute({ id: "both" }), DurableDeferred.await(Shipped)))
    const tell = Effect.gen(function*() {
      for (const id of ["1", "2"]) {
        yield* Effect.andThen(Order.execute({ id }, { discard: true }), Effect.sleep("10 seconds"))
      }
      for (const id of ["1", "2"]) {
        yield* ship(id)
        expect(yield* Order.execute({ id })).toBe("1")
        if (id === "1") yield* churn
      }
    })
    return [Layer.merge(Pay.toLayer(() => charge), order), tell, smallReserve()]
  })

  story("keeps the result of a workflow between two polls of its caller, whatever passes through", () => {
    let charges = 0
    const charge = Activity.make({ name: "charge", success: Schema.String, execute: Effect.sync(() => `${++charges}`) })
    const Patient = Workflow.make("Order", {
      payload: { id: Schema.String },
      success: Schema.String,
      idempotencyKey: ({ id }) => id,
      suspendedRetrySchedule: Schedule.spaced("59 seconds")
    })
    const tell = Effect.gen(function*() {
      const caller = yield* Effect.forkChild(Patient.execute({ id: "1" }))
      yield* Effect.all([Effect.sleep("10 seconds"), ship("1"), Effect.sleep("6 seconds"), churn])
      expect(yield* Fiber.join(caller)).toBe("1")
    })
    return [Order.toLayer(() => Effect.tap(charge, DurableDeferred.await(Shipped))), tell, smallReserve()]
  })

  for (const [count, size] of [[3, 9_000] as const, ...inSoak([7, 2_500] as const, [7, 1_200] as const)]) {
    story(`law: accepted workflows end well at maxStateBytes (${count} with results of ${size} bytes)`, () => {
      let runs = 0
      const execute = Effect.sync(() => (runs++, "x".repeat(size)))
      const step = (name: string) => Activity.make({ name, success: Schema.String, execute })
      const last = Activity.make({ name: "last", success: Schema.String, execute: Effect.succeed("done") })
      const accepted = Latch.makeUnsafe()
      const order = Effect.all([accepted.await, step("pack"), DurableDeferred.await(Shipped)])
      const ids = Array.from({ length: count }, (_, id) => String(id))
      const tell = Effect.gen(function*() {
        yield* Effect.forEach(ids, (id) => Order.execute({ id }, { discard: true }))
        const results = yield* Effect.forkChild(
          Effect.forEach(ids, (id) => Order.execute({ id }), { concurrency: count })
        )
        yield* Effect.all([accepted.open, Effect.sleep("10 seconds"), Effect.forEach(ids, ship)])
        expect([yield* Fiber.join(results), runs]).toEqual([ids.map(() => "done"), count])
      })
      return [Order.toLayer(() => Effect.andThen(order, last)), tell, smallReserve()]
    })
  }

  story("refuses a reply that maxStateBytes can never hold", () => [
    Order.toLayer(() => Effect.succeed("x".repeat(30_000))),
    Effect.map(
      Effect.exit(Order.execute({ id: "1" })),
      (exit) => expect(errorOf(exit)).toMatch(/the message has \d+ bytes.* half of maxStateBytes/)
    ),
    smallReserve()
  ])

  story("law: a workflow that was evicted does not run again, and its caller learns why", () => {
    let runs = 0
    const tell = Effect.gen(function*() {
      yield* Effect.all([Order.execute({ id: "1" }), churn])
      yield* Order.execute({ id: "1" }, { discard: true })
      expect(errorOf(yield* Effect.exit(Order.execute({ id: "1" })))).toMatch(/has finished, and does not run again/)
      expect(runs).toBe(1)
    })
    return [Order.toLayer(() => Effect.sync(() => `${++runs}`.repeat(3_000))), tell, smallReserve()]
  })

  story("law: an early signal is refused, or reaches its workflow", () => [
    Order.toLayer(() => Effect.as(DurableDeferred.await(Shipped), "shipped")),
    Effect.gen(function*() {
      const ids = Array.from({ length: 12 }, (_, id) => String(id))
      const exits = yield* Effect.forEach(ids, (id) => Effect.delay(Effect.exit(ship(id)), 2_000))
      expect(errorOf(exits.at(-1)!)).toMatch(/PersistenceError/)
      yield* churn
      for (const id of ids) if (Exit.isSuccess(exits[Number(id)]!)) expect(yield* Order.execute({ id })).toBe("shipped")
      yield* ship("later")
    }),
    smallReserve()
  ])

  story("keeps a signal that comes before its workflow", () => [
    Order.toLayer(() => Effect.as(DurableDeferred.await(Shipped), "shipped")),
    Effect.gen(function*() {
      yield* ship("1")
      yield* churn
      expect(yield* Order.execute({ id: "1" })).toBe("shipped")
    }),
    smallReserve()
  ])

  story("accepts the signals, interruptions and activities that drain it, and then new work", () => {
    const pack = Activity.make({ name: "pack", success: Schema.String, execute: Effect.succeed("x".repeat(2_000)) })
    const tell = Effect.gen(function*() {
      const [first, ...others] = yield* fill
      yield* Order.interrupt(yield* Order.executionId({ id: first! }))
      yield* Effect.forEach(others, ship)
      for (const id of others) expect(yield* Order.execute({ id })).toHaveLength(2_000)
      yield* note
    })
    return [Order.toLayer(() => Effect.andThen(DurableDeferred.await(Shipped), pack)), tell]
  })

  story("does not fill up with the timeouts of workflows that have ended", () => {
    const timeout = DurableClock.sleep({ name: "timeout", duration: "30 days" })
    const effects = [timeout, Effect.delay(DurableDeferred.await(Shipped), 500)] as const
    const race = DurableDeferred.raceAll({ name: "race", success: Schema.Void, error: Schema.Never, effects })
    const once = (id: string) => Effect.andThen(ship(id), Order.execute({ id }))
    const ids = Array.from({ length: 20 }, (_, id) => String(id))
    return [Order.toLayer(() => Effect.as(race, "done")), Effect.forEach(ids, once)]
  })

  story("delivers a request and a reply above the size of a command, and names its limit", () => {
    const render = (id: string) =>
      Activity.make({ name: "render", success: Schema.String, execute: Effect.sync(() => "x".repeat(Number(id))) })
    const tell = Effect.gen(function*() {
      expect(yield* Order.execute({ id: "1200000" })).toHaveLength(1_200_000)
      expect(errorOf(yield* Effect.exit(Order.execute({ id: "17000000" })))).toMatch(
        /cannot store the reply to activity of Workflow\/Order: the message has \d+ bytes, and the limit .* 16777216/
      )
    })
    return [Order.toLayer(({ id }) => render(id)), tell]
  })

  story("ends a stream whose chunk cannot be stored, and its entity continues", () => {
    const stream = { success: Schema.Int, stream: true } as const
    const Counter = Entity.make("Counter", [
      Rpc.make("Endless", stream),
      Rpc.make("Guarded", stream).annotate(Uninterruptible, true),
      Rpc.make("Ping", { success: Schema.Int })
    ]).annotateRpcs(Persisted, true)
    const halves = Stream.rechunk(Stream.make(1, 1.5, 2), 1)
    const tell = Effect.gen(function*() {
      const counter = (yield* Counter.client)("one")
      for (const numbers of [counter.Endless(), counter.Guarded()]) {
        expect(errorOf(yield* Effect.exit(Stream.runDrain(numbers)))).toMatch(
          /cannot store the reply[^]*Expected an integer/
        )
        expect(yield* counter.Ping()).toBe(1)
      }
    })
    const handlers = { Endless: () => Stream.forever(halves), Guarded: () => halves, Ping: () => Effect.succeed(1) }
    return [Counter.toLayer(handlers), tell]
  })

  const steps: Record<string, Effect.Effect<unknown, never, WorkflowEngine | WorkflowInstance>> = {
    "its reply": Effect.void,
    "an activity": Activity.make({ name: "pack", execute: Effect.void }),
    "a signal": DurableDeferred.await(Shipped)
  }
  for (const [name, step] of Object.entries(steps)) {
    story(`lets a workflow outlast an outage of the consensus before ${name}`, () => {
      let isAvailable = true
      const outage = Effect.suspend(() => {
        isAvailable = false
        return Effect.forkDetach(Effect.delay(Effect.sync(() => isAvailable = true), "45 seconds"))
      })
      return [
        Order.toLayer(() => Effect.as(Effect.andThen(outage, step), "done")),
        Effect.map(Effect.andThen(ship("1"), Order.execute({ id: "1" })), (result) => expect(result).toBe("done")),
        limitedConsensus({ isAvailable: () => isAvailable })
      ]
    })
  }

  story("runs a cron job once each time, also if its earlier runs were evicted", () => {
    const times: Array<number> = []
    const execute = Effect.map(ClusterCron.CurrentScheduledTime, (time) => void times.push(time.epochMilliseconds))
    const cron = Cron.parseUnsafe("*/20 * * * * *")
    const tell = Effect.gen(function*() {
      yield* Effect.all([Effect.sleep("30 seconds"), churn, Effect.sleep("40 seconds")])
      expect(times.slice(0, 3)).toEqual([20_000, 40_000, 60_000])
    })
    return [
      ClusterCron.make({ name: "Report", cron, execute, calculateNextRunFromPrevious: true }),
      tell,
      smallReserve()
    ]
  })

  story("refuses a request that needs a transaction, with the remedy", () => {
    const Bank = Entity.make("Bank", [Rpc.make("Pay").annotate(Persisted, true).annotate(WithTransaction, true)])
    const tell = Effect.gen(function*() {
      const exit = yield* Effect.exit((yield* Bank.client)("one").Pay())
      expect(errorOf(exit)).toMatch(/no transactions.*Pay of Bank. Remove the annotation WithTransaction/)
    })
    return [Bank.toLayer({ Pay: () => Effect.void }), tell]
  })

  for (const seed of [3, ...inSoak(4)]) {
    it.effect(`law: gives the same results and effects with any maxBytes (seed ${seed})`, () =>
      quiet(going(
        Effect.gen(function*() {
          const plan = generate(seed, [0, 100, 3_000, 20_000])
          const on = (storage: ReturnType<typeof storageOf>) =>
            Effect.timeout(execute(plan, () => storage), "5 minutes")
          const [found, expected] = yield* Effect.all([on(storageOf(2_000)), on(storageOf(1e9))], { concurrency: 2 })
          expect(found).toEqual(expected)
          expect(new Set(Object.values(found.effects))).toEqual(new Set([1]))
        }),
        100
      )))
  }
})
