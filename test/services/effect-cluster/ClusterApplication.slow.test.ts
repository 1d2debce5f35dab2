/**
 * Applications of Effect Cluster on replicated storages: what happens when a runner leaves, and when it
 * crashes.
 */
import { describe, expect, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as ClusterCron from "effect/cluster/ClusterCron"
import { Persisted } from "effect/cluster/ClusterSchema"
import * as ClusterWorkflowEngine from "effect/cluster/ClusterWorkflowEngine"
import * as Entity from "effect/cluster/Entity"
import * as Singleton from "effect/cluster/Singleton"
import * as Cron from "effect/Cron"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Rpc from "effect/rpc/Rpc"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as Activity from "effect/workflow/Activity"
import * as DurableClock from "effect/workflow/DurableClock"
import * as Workflow from "effect/workflow/Workflow"
import { soleConsensus } from "../soleConsensus.js"
import { going, quiet } from "../support.js"
import type { Services } from "./clusterRunner.js"
import { lease, start } from "./clusterRunner.js"
import { promptDigests } from "./promptDigests.js"

promptDigests()

type Runner<A> = Effect.Success<ReturnType<typeof start<A, never>>>

/** Three runners of one application, which knows on which of them it runs. */
const story = <A>(
  says: string,
  on: (port: number) => Layer.Layer<A, never, Services>,
  tell: (...runners: readonly [Runner<A>, Runner<A>, Runner<A>]) => Effect.Effect<unknown, unknown, Scope.Scope>
) =>
  it.effect(says, () => {
    const shared = soleConsensus()
    const one = (port: number) => start(shared, port, on(port))
    const three = Effect.tap(Effect.all([one(1), one(2), one(3)]), Effect.sleep("8 seconds"))
    return quiet(going(Effect.flatMap(three, (runners) => tell(...runners)), 1_000))
  })

const Counter = Entity.make("Counter", [
  Rpc.make("Add", { payload: { by: Schema.Int }, success: Schema.Int }).annotate(Persisted, true)
])

describe("An application of Effect Cluster", () => {
  const handled: Array<{ readonly port: number; readonly id: string }> = []
  const counters = Array.from({ length: 12 }, (_, i) => `counter ${i}`)

  story(
    "keeps each entity at one runner, and moves it when that leaves or crashes",
    (port) =>
      Counter.toLayer(Effect.map(Entity.CurrentAddress, ({ entityId }) =>
        Counter.of({
          Add: ({ payload }) =>
            Effect.sync(() => {
              handled.push({ port, id: entityId })
              return payload.by
            })
        }))),
    (first, second, third) =>
      Effect.gen(function*() {
        /** Sends two messages to each counter, and returns the counters that answered, by port. */
        const places = Effect.gen(function*() {
          const client = yield* Counter.client
          for (const by of [1, 2]) {
            const answers = yield* Effect.forEach(counters, (id) => client(id).Add({ by }), { concurrency: 12 })
            expect(answers).toEqual(counters.map(() => by))
          }
          const found = new Map(handled.splice(0).map(({ id, port }) => [`${port} ${id}`, port]))
          expect(found.size).toBe(counters.length)
          return new Set(found.values())
        })
        expect(yield* first.run(places)).toEqual(new Set([1, 2, 3]))
        yield* third.leave
        expect(yield* first.run(places)).toEqual(new Set([1, 2]))
        yield* second.crash
        const crashedAt = yield* Clock.currentTimeMillis
        expect(yield* first.run(places)).toEqual(new Set([1]))
        expect(yield* Clock.currentTimeMillis).toBeGreaterThan(crashedAt + lease / 2)
      })
  )

  const attempts: Array<number> = []
  story(
    "handles a message again that a runner had when it crashed",
    (port) =>
      Counter.toLayer({
        Add: ({ payload }) =>
          Effect.suspend(() => attempts.push(port) === 1 ? Effect.never : Effect.succeed(payload.by))
      }),
    (...runners) =>
      Effect.gen(function*() {
        const ask = (runner: typeof runners[0]) =>
          runner.run(Effect.flatMap(Counter.client, (client) => client("one").Add({ by: 7 })))
        const answers = yield* Effect.forEach(runners, (runner) => Effect.forkChild(ask(runner)))
        yield* Effect.repeat(Effect.sleep(250), { until: () => attempts.length > 0 })
        yield* runners[attempts[0]! - 1]!.crash
        const others = answers.filter((_, at) => at !== attempts[0]! - 1)
        expect(yield* Fiber.joinAll(others)).toEqual([7, 7])
        // the message that the crashed runner had sent was not lost either
        expect(attempts.length).toBe(4)
        expect(new Set(attempts.slice(1))).not.toContain(attempts[0])
      })
  )

  const running = new Map<number, number>()
  story(
    "runs a singleton at one runner at a time",
    (port) =>
      Singleton.make(
        "Leader",
        Effect.acquireRelease(
          Effect.flatMap(Clock.currentTimeMillis, (now) => Effect.sync(() => void running.set(port, now))),
          () => Effect.sync(() => void running.delete(port))
        )
      ),
    (...runners) =>
      Effect.gen(function*() {
        const [port, ...others] = running.keys()
        expect(others).toEqual([])
        yield* runners[port! - 1]!.leave
        expect(running.size).toBe(0)
        yield* Effect.sleep("5 seconds")
        expect([...running.keys()]).toEqual([expect.not.toSatisfy((next: number) => next === port)])
      })
  )

  const fired: Array<string> = []
  story(
    "runs a cron job once each time, and continues after a crash",
    (port) =>
      ClusterCron.make({
        name: "Report",
        cron: Cron.parseUnsafe("*/20 * * * * *"),
        execute: Effect.map(Clock.currentTimeMillis, (now) => void fired.push(`${port} ${Math.floor(now / 20_000)}`))
      }),
    (...runners) =>
      Effect.gen(function*() {
        yield* Effect.sleep("35 seconds")
        const [port] = fired.at(-1)!.split(" ")
        yield* runners[Number(port) - 1]!.crash
        yield* Effect.sleep("55 seconds")
        const times = fired.map((one) => one.split(" ")[1])
        expect(times.slice(0, 2)).toEqual(["1", "2"])
        expect(times).toEqual([...new Set(times)])
        expect(fired.at(-1)).not.toMatch(new RegExp(`^${port} `))
      })
  )

  const steps: Array<string> = []
  const Order = Workflow.make("Order", {
    payload: { number: Schema.Int },
    success: Schema.String,
    idempotencyKey: ({ number }) => String(number)
  })
  const step = (port: number, name: string) =>
    Activity.make({
      name,
      success: Schema.String,
      execute: Effect.sync(() => (steps.push(`${name} at ${port}`), name))
    })
  story(
    "resumes a workflow after a crash, without repeating its finished steps",
    (port) =>
      Order.toLayer(() =>
        Effect.gen(function*() {
          const paid = yield* step(port, "pay")
          yield* DurableClock.sleep({ name: "packing", duration: "61 seconds" })
          return `${paid}, ${yield* step(port, "ship")}`
        })
      ).pipe(Layer.provideMerge(ClusterWorkflowEngine.layer)),
    (...runners) =>
      Effect.gen(function*() {
        const id = yield* runners[0].run(Order.execute({ number: 7 }, { discard: true }))
        yield* Effect.repeat(Effect.sleep(250), { until: () => steps.length > 0 })
        const port = Number(steps[0]!.at(-1))
        yield* runners[port - 1]!.crash
        const other = runners[port % 3]!
        const poll = Effect.andThen(Effect.sleep("1 second"), other.run(Order.poll(id)))
        const result = yield* Effect.repeat(poll, { until: Option.exists(({ _tag }) => _tag === "Complete") })
        expect(result).toMatchObject({ value: { exit: { value: "pay, ship" } } })
        expect(steps).toEqual([`pay at ${port}`, expect.stringMatching(/^ship at /)])
        expect(steps[1]).not.toBe(`ship at ${port}`)
      })
  )
})
