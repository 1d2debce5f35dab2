/** A signal and a stored sleep race by the commit of one and the deadline of the other, whenever a host learns of them. */
import { Clock, Effect, Exit } from "effect"
import { DurableDeferred, Workflow } from "effect/workflow"
import { signalBody } from "synod/durable/inbox/internal/workflows"
import { expect } from "vitest"
import { deadLetters } from "../actors/stage.js"
import { relayOf } from "../inbox/relay.js"
import { makeTable } from "../inbox/table.js"
import { finish, Job, race, signalOf, sleep, start, statusAfter, story, wait } from "./office.js"

const expiry = Effect.as(sleep("expiry", "2 minutes"), "expired")
const bodies = {
  "a race": () => race("end", [wait("paid"), expiry]),
  "a timeout": () => Effect.catch(Effect.timeout(wait("paid"), "2 minutes"), () => Effect.succeed("expired")),
  "a race of two signals in a row": () => race("end", [Effect.andThen(wait("packed"), wait("paid")), expiry]),
  "a race inside an activity": (step) => step("pay", Effect.raceFirst(wait("paid"), expiry))
}

const commit = (database, name) =>
  Effect.gen(function*() {
    const token = yield* DurableDeferred.tokenFromPayload(signalOf(name), { workflow: Job, payload: { id: "a" } })
    database.add(yield* signalBody(signalOf(name), token, Exit.succeed(name)))
  })

for (const [name, flow] of Object.entries(bodies)) {
  for (const [when, millis, result] of [["before", 100_000, "paid"], ["after", 130_000, "expired"]] as const) {
    story(`a signal that commits ${when} the deadline of ${name}, while no host runs`, function*({ host, step }) {
      const clock = yield* Clock.Clock
      // a slow table lets the timer fire first
      const database = makeTable(when === "before" ? 500 : 3, () => clock.currentTimeMillisUnsafe())
      const serve = (node) => host(node, Job.toLayer(() => flow(step)), { actors: [relayOf(database)] })
      const a = yield* serve("a")
      yield* Effect.andThen(a.run(start()), Effect.delay(a.stop, 5_000))
      if (name.includes("two signals")) yield* commit(database, "packed")
      yield* Effect.delay(commit(database, "paid"), millis)
      const b = yield* Effect.delay(serve("b"), 60_000)
      expect(yield* b.run(finish())).toBe(result)
      expect(yield* b.run(Effect.delay(deadLetters, 1_000))).toHaveLength(result === "paid" ? 0 : 1)
    }, { seeds: 3 })
  }
}

story("a deadline wins its race after another branch has suspended the execution", function*({ host, log, step }) {
  const Fragile = Job.annotate(Workflow.SuspendOnFailure, true)
  const a = yield* host("a", Fragile.toLayer(() => race("end", [step("pay", Effect.fail("down")), expiry])))
  yield* a.run(start())
  expect([yield* statusAfter(a, 5_000), yield* statusAfter(a, 120_000), log]).toEqual(["suspended", "succeeded", [
    "pay"
  ]])
})
