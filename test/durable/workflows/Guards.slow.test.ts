/** What a guard stores about an execution outlasts a restore, and ends with that execution. */
import { Effect } from "effect"
import { Activity } from "effect/workflow"
import { DurableActor, DurableActors } from "synod"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { actorIdOf } from "synod/durable/workflows/internal/execution/data"
import { Execution } from "synod/durable/workflows/internal/execution/declaration"
import { expect } from "vitest"
import { deadLetters } from "../actors/stage.js"
import { finish, Job, signal, sleep, start, stateOf, story } from "./office.js"

const executionId = Job.executionId({ id: "a" })
const force = Effect.flatMap(executionId, (id) => ActorWorkflows.resume(Job, id, { force: true }))
const purge = Effect.flatMap(
  Effect.flatMap(executionId, (id) => DurableActor.ref(Execution, actorIdOf("Job", id))),
  DurableActors.purge
)
const key = Activity.idempotencyKey("pay")

/** Each body is restored during this sleep, and makes its mistake afterwards. */
const rest = sleep("rest", "2 minutes")

const guards = {
  "a compensation inside an activity": {
    cause: /the activity trip has run with Workflow.withCompensation/,
    flow: ({ step, undoable }) => Effect.andThen(rest, step("trip", undoable("hotel")))
  },
  "a shared key": {
    cause: /"ann" and "bob" both derive/,
    flow: ({ step }) => Effect.all([step("ann", key), rest, step("bob", key)])
  }
}

const ends = {
  "a purge": { engine: {}, end: purge },
  "its retention": { engine: { retention: "1 minute" }, end: Effect.sleep("2 minutes") }
}

for (const [guard, { cause, flow }] of Object.entries(guards)) {
  for (const [name, { end, engine }] of Object.entries(ends)) {
    story(`the guard against ${guard} holds after a restore, and anew after ${name}`, function*(office) {
      const layer = Job.toLayer(() => Effect.as(flow(office), "done"))
      const a = yield* office.host("a", layer, { engine })
      yield* a.run(Effect.all([start(), signal("stray")]))
      yield* Effect.andThen(Effect.delay(a.stop, 5_000), office.restorePaused)

      const b = yield* office.host("b", layer, { engine })
      const settled = b.run(Effect.delay(stateOf(), "3 minutes"))
      const blocked = { status: "blocked", detail: expect.stringMatching(cause) }
      expect(yield* settled).toMatchObject({ status: "waiting" })
      yield* b.run(DurableActors.resume("store"))
      expect(yield* settled).toMatchObject(blocked)
      expect(yield* b.run(Effect.andThen(force, finish()))).toBe("done")
      expect(yield* b.run(deadLetters)).toMatchObject([{ cause: expect.stringMatching(/never read "stray"/) }])

      yield* b.run(Effect.andThen(end, start()))
      expect(yield* settled).toMatchObject(blocked)
      expect(yield* b.run(Effect.andThen(force, finish()))).toBe("done")
      // only a purge takes the dead letter along, and the new execution has no unread signal
      expect(yield* b.run(deadLetters)).toHaveLength(end === purge ? 0 : 1)
    }, { crashes: true })
  }
}
