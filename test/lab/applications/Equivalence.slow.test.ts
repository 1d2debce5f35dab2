/** A search that merges the equivalent states of workflows shows its claims all that the search of every state shows them. */
import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Activity, Workflow } from "effect/workflow"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { ActorCheck } from "synod/lab"
import { applicationOf } from "../../../src/lab/applications/internal/Application.js"
import { explore } from "../../../src/lab/applications/internal/explore.js"
import { prepare } from "../../../src/lab/applications/internal/variables/prepare.js"
import { body, interrupt, Job, race, signal, start, wait } from "../../durable/workflows/office.js"
import { refund, Wallet } from "../../durable/workflows/payouts.js"

const log = ActorCheck.table<string>("log")
const note = (text) => Effect.as(log.update("", (all = "") => all + text), text)
const step = (name, execute = note(name)) => Activity.make({ name, success: Schema.String, execute })

const searchOf = (work, others, maxFaults, mergesExecutions) =>
  Effect.runPromise(Effect.scoped(Effect.gen(function*() {
    const seen = new Set<string>()
    const see = (kind) => ({ entriesOf, executionsOf, stateOf }) =>
      seen.add(JSON.stringify([kind, entriesOf(log), executionsOf(Job), stateOf(Wallet, "ann")])).size > 0
    const options = {
      actors: [Wallet, ActorWorkflows.engine()],
      services: body(function*() {
        return yield* work
      }),
      clients: { shop: Effect.andThen(start(), others) },
      always: { always: see("always") },
      atEnd: { atEnd: see("end") },
      timeout: "10 minutes",
      maxFaults
    }
    const application = { ...applicationOf(options), followsPromises: true, mergesExecutions }
    const prepared = yield* prepare(application)
    const { counterexample, search, worlds } = yield* Effect.promise(() =>
      new Promise((resolve) => setImmediate(() => resolve(explore(application, prepared))))
    )
    expect([counterexample?.violations, search.limit, ...worlds.runner.findings.unexplored]).toEqual([
      undefined,
      undefined
    ])
    return { seen: [...seen].sort(), states: search.states }
  })))

const both = Effect.all([signal("x"), signal("y")], { concurrency: 2 })

it.each([
  [
    "requests and calls that a fault repeats",
    Effect.andThen(step("a", Effect.tap(note("a"), refund)), step("b")),
    note("c"),
    1
  ],
  [
    "an interruption and a fault",
    Effect.andThen(Workflow.withCompensation(step("a"), () => step("u")), wait("x")),
    interrupt(),
    1
  ],
  ["a race of signals", Effect.andThen(step("a"), race("r", [wait("x"), wait("y")])), both, 0],
  [
    "a race of a signal and an activity",
    Effect.tap(race("r", [wait("x"), step("a", Effect.succeed("a"))]), step("b")),
    signal("x"),
    0
  ],
  [
    "a race with a name that was used before",
    step("a").pipe(Effect.andThen(wait("x")), Effect.andThen(Effect.race(step("a"), wait("y")))),
    Effect.andThen(signal("x"), signal("y")),
    0
  ]
])("%s", async (_, work, others, faults) => {
  const [merged, all] = [await searchOf(work, others, faults, true), await searchOf(work, others, faults, false)]
  expect(merged.seen).toEqual(all.seen)
  expect(merged.states).toBeLessThan(all.states)
})
