/** An execution that has begun under version 1 of the rules keeps the names of its uses, or is blocked. It repeats no effect. */
import { Effect } from "effect"
import { DurableActors } from "synod"
import { Client } from "synod/durable/workflows/internal/client"
import { actorIdOf } from "synod/durable/workflows/internal/execution/data"
import { Amend, Read } from "synod/durable/workflows/internal/execution/declaration"
import { expect } from "vitest"
import { Job, signal, start, stateOf, statusAfter, story, wait } from "./office.js"

/** Marks the history of a blocked execution as one of version 1. */
const backdate = Effect.gen(function*() {
  const client = new Client(yield* DurableActors.DurableActors, actorIdOf("Job", yield* Job.executionId({ id: "a" })))
  const { entries: [payload], length } = yield* client.ask(new Read({ from: 0 }))
  const replaced = [{ position: 0, entry: { ...payload, number: 1 } }]
  const rest = { needsAttention: false, freedBytes: 0, added: [], unsettled: [], timers: [], children: [] }
  expect(yield* client.ask(new Amend({ startedAt: (yield* stateOf()).startedAt, length, replaced, ...rest }))).toBe(
    true
  )
})

const retried = (pay) => Effect.retry(pay, { times: 1 })
const byHand = (pay) => Effect.catch(pay, () => pay)
const twice = (pay) => Effect.andThen(Effect.ignore(pay), pay)
const timed = (flow) => (pay) => flow(Effect.mapError(Effect.timeout(pay, 1_000), String))

/** The first code writes the history that version 1 would have written with the second. */
const cases = {
  "a retry by hand": [retried, byHand, Effect.fail("lost"), "blocked"],
  "a retry by hand after a timeout": [timed(retried), timed(byHand), Effect.never, "blocked", "succeeded"],
  "a retry that was taken for a new use": [twice, retried, Effect.fail("lost"), "blocked"],
  "a retry": [retried, retried, Effect.fail("lost"), "succeeded"],
  "a new use after a failure": [twice, twice, Effect.fail("lost"), "succeeded"]
}

for (const [name, [before, after, trouble, inBody, inActivity = inBody]] of Object.entries(cases)) {
  for (const [place, status] of [["the body", inBody], ["an activity", inActivity]]) {
    story(`${name} in ${place} is ${status}`, function*({ host, log, step }) {
      const payments = () => log.filter((one) => one === "pay").length
      const pay = step("pay", Effect.suspend(() => payments() === 1 ? trouble : Effect.void))
      const layerOf = (flow) => {
        const whole = Effect.andThen(flow(pay), wait("go"))
        return Job.toLayer(() => place === "the body" ? whole : step("all", whole))
      }
      const a = yield* host("a", layerOf(before))
      yield* Effect.andThen(a.run(start()), Effect.delay(a.stop, 10_000))
      const b = yield* host("b", [])
      yield* b.run(Effect.andThen(signal("go"), Effect.delay(backdate, 70_000)))
      yield* b.stop
      const c = yield* host("c", layerOf(after))
      expect([yield* statusAfter(c, 20_000), payments()]).toEqual([status, 2])
    })
  }
}
