/** An `Effect.retry` inside one attempt of some work never lets a call take effect twice. Other loops may repeat an equal call. */
import { Effect, Schedule, Schema } from "effect"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import * as RateLimiter from "effect/persistence/RateLimiter"
import { Workflow } from "effect/workflow"
import { DurableActor } from "synod"
import * as ActorQueues from "synod/durable/ActorQueues"
import * as ActorRateLimits from "synod/durable/ActorRateLimits"
import { describe, expect } from "vitest"
import { probe } from "../tasks/world.js"
import { body, start, stateOf, story } from "../workflows/office.js"
import { call, deadLetters, notes, post, puppet, range, request, together } from "./stage.js"

const queue = PersistedQueue.make({ name: "credits", schema: Schema.String })
const causes = Effect.map(deadLetters, (letters) => letters.map(({ cause }) => cause).join())
const remedy = "Give the call a `key`, or move it out of Effect.retry"

/** Each place runs the work once, and says how to start it and where a refusal shows. */
const places = {
  "a task": (work) => {
    const p = probe({}, () => work)
    return { actors: p.types, begin: p.add("it"), trouble: causes }
  },
  "an activity": (work, step) => ({
    layers: body(function*() {
      return yield* step("pay", Effect.orDie(work))
    }),
    begin: start(),
    trouble: Effect.map(stateOf(), (state) => state.status === "blocked" ? JSON.stringify(state) : "")
  }),
  "a compensation": (work) => ({
    layers: body(function*() {
      yield* Workflow.withCompensation(Effect.void, () => Effect.orDie(work))
      return yield* Effect.fail("declined")
    }),
    begin: start(),
    trouble: Effect.map(stateOf(), (state) => state.status === "blocked" ? JSON.stringify(state) : "")
  }),
  "an item": (work) => {
    let trouble = ""
    const take = (one) => one.take(() => Effect.catch(work, (error) => Effect.sync(() => trouble = error.detail)))
    return {
      actors: [ActorQueues.store()],
      begin: Effect.flatMap(queue, (one) => Effect.andThen(one.offer("x"), take(one))),
      trouble: Effect.sync(() => trouble)
    }
  }
}

/** Returns an effect that fails in the runs with these numbers. */
const failingIn = (...runs) => {
  let count = 0
  return Effect.suspend(() => runs.includes(++count) ? Effect.fail("down") : Effect.void)
}

const retry = (effect) => Effect.retry(effect, Schedule.max([Schedule.spaced(10), Schedule.recurs(3)]))
const thrice = (effect) => Effect.repeat(effect, Schedule.recurs(2))
const consume = Effect.flatMap(RateLimiter.RateLimiter, (one) => one.consume({ key: "k", limit: 9, window: 60_000 }))
const Bank = puppet("Bank")
const debit = post(Bank, "x", "note debit")

/** The work, the number of debits, and whether a further one is refused. */
const cases = {
  "a call before a failure is refused": [() => retry(Effect.andThen(debit, failingIn(1))), 1, true],
  "so is a transaction": [
    () =>
      retry(
        Effect.andThen(DurableActor.transaction([DurableActor.part(Bank, "x", request("note debit"))]), failingIn(1))
      ),
    1,
    true
  ],
  "so is a call in an inner retry": [() => retry(retry(Effect.andThen(debit, failingIn(1)))), 1, true],
  "so is a call in a repeat inside the retry": [() => retry(Effect.andThen(thrice(debit), failingIn(1))), 3, true],
  "so is a call on another fiber": [() => retry(Effect.andThen(Effect.timeout(debit, 5_000), failingIn(1))), 1, true],
  "so is a call that an earlier round has not reached": [
    () => retry(Effect.all([failingIn(1), debit, failingIn(1)])),
    1,
    true
  ],
  "a call with a key takes effect once": [
    () => retry(Effect.andThen(post(Bank, "x", "note debit", { key: "k" }), failingIn(1))),
    1,
    false
  ],
  "a read is repeated": [() => retry(Effect.all([call(Bank, "x", "pass"), failingIn(1), debit])), 1, false],
  "a rate limit is asked again": [() => retry(Effect.all([consume, failingIn(1), debit])), 1, false],
  "a repeat calls in each round": [() => thrice(debit), 3, false],
  "a repeat of a retry calls in each round": [() => thrice(retry(Effect.andThen(failingIn(2, 4), debit))), 3, false],
  "the retry of each element calls once": [
    () => retry(Effect.forEach(range(3), (i) => retry(Effect.andThen(failingIn(i), debit)))),
    3,
    false
  ],
  "so do concurrent retries": [() => together(range(3), (i) => retry(Effect.andThen(failingIn(i), debit))), 3, false]
}

for (const [place, make] of Object.entries(places)) {
  describe(`in ${place}`, () => {
    for (const [name, [work, count, isRefused]] of Object.entries(cases)) {
      story(name, function*({ host, step }) {
        const { actors = [], begin, layers = [], trouble } = make(work(), step)
        const a = yield* host("a", layers, { actors: [Bank, ActorRateLimits.store(), ...actors] })
        yield* a.run(Effect.andThen(begin, Effect.sleep(5_000)))
        expect(yield* a.run(notes(Bank, "x"))).toHaveLength(count)
        expect(yield* a.run(trouble)).toEqual(isRefused ? expect.stringContaining(remedy) : "")
      })
    }
  })
}
