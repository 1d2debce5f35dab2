/** A defect holds its execution and undoes nothing, unless the workflow captures defects. */
import { expect, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { Workflow } from "effect/workflow"
import { ActorNode } from "synod/durable"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import * as DurableActorTest from "synod/lab/testing/DurableActorTest"
import { body, capturing, finish, interrupt, Job, start, stateOf, statusAfter, story } from "./office.js"

const places = {
  "the body": () => Effect.die("bug"),
  "an activity": (step) => step("pay", Effect.die("bug")),
  "a result that cannot be stored": () => Effect.succeed("x".repeat(2 ** 21))
}

for (const [name, place] of Object.entries(places)) {
  for (const workflow of [Job, capturing(Job)]) {
    story(
      `a defect in ${name} ${workflow === Job ? "holds until an interruption" : "can be captured"}`,
      function*(office) {
        const { host, log, step, undoable } = office
        const a = yield* host(
          "a",
          body(function*() {
            yield* undoable("debit")
            return yield* place(step)
          }, workflow)
        )
        const { status, trouble } = yield* a.run(Effect.andThen(start(), Effect.delay(stateOf(), 1_000)))
        expect([status, trouble !== undefined, log.includes("undo debit")])
          .toEqual(workflow === Job ? ["running", true, false] : ["failed", false, true])
        yield* a.run(interrupt())
        expect([yield* statusAfter(a, 5_000), log.at(-1)]).toEqual([
          expect.stringMatching(/interrupted|failed/),
          "undo debit"
        ])
      },
      { crashes: true }
    )
  }
}

story("a defect in a compensation holds the earlier ones until an interruption", function*(office) {
  const { host, log, step, undoable } = office
  const a = yield* host(
    "a",
    body(function*() {
      yield* undoable("hold")
      yield* Workflow.withCompensation(step("debit"), () => Effect.orDie(step("refund", Effect.die("bug"))))
      return yield* Effect.fail("no")
    })
  )
  const { trouble } = yield* a.run(Effect.andThen(start(), Effect.delay(stateOf(), 1_000)))
  expect([trouble?.isInCompensation, log.includes("undo hold")]).toEqual([true, false])
  yield* a.run(interrupt())
  expect([yield* a.run(Effect.delay(stateOf(), 5_000)), log.at(-1)])
    .toMatchObject([{ status: "failed", needsAttention: true }, "undo hold"])
}, { crashes: true })

it.effect("a test that awaits a held execution gets its defect", () => {
  const app = Layer.provideMerge(Job.toLayer(() => Effect.die("no IBAN")), ActorNode.layer([ActorWorkflows.engine()]))
  return Effect.map(
    Effect.provide(finish(), DurableActorTest.layer(app)),
    (outcome) => expect(outcome).toMatch(/^died: .* is held: .*no IBAN/)
  )
})
