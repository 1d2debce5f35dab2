/** The kinds of code that Synod may run again. Each place runs a program until it succeeds. */
import { Effect, Layer, Schedule, Schema } from "effect"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import { Activity, Workflow } from "effect/workflow"
import * as ActorQueues from "synod/durable/ActorQueues"
import { probe } from "../tasks/world.js"
import { body, start } from "../workflows/office.js"
import { message, post, puppet, work as jobOf } from "./stage.js"

export const queueOf = (name) => PersistedQueue.make({ name, schema: Schema.String })

/** Each returns the actors and the layers of a host, and the effect that begins the work. */
export const places = {
  "a task": (program) => {
    const { add, types } = probe({}, () => program)
    return { actors: types, begin: add("it") }
  },
  "a job": (program) => {
    const Owner = puppet("Owner", { start: (self) => self.run(jobOf("run")), run: () => Effect.asVoid(program) })
    return { actors: [Owner], begin: post(Owner, "it", "start") }
  },
  "a handler": (program) => {
    const Owner = puppet("Owner", {
      start: (self) => self.send(Owner, "other", message("run")),
      run: () => Effect.asVoid(Effect.orDie(program))
    })
    return { actors: [Owner], begin: post(Owner, "it", "start") }
  },
  "an activity": (program) => ({
    layers: body(function*() {
      const execute = Effect.mapError(Effect.asVoid(program), String)
      yield* Effect.retry(Activity.make({ name: "it", error: Schema.String, execute }), Schedule.spaced(100))
      return ""
    }),
    begin: start()
  }),
  "a compensation": (program) => ({
    layers: body(function*() {
      yield* Workflow.withCompensation(Effect.void, () => Effect.orDie(Effect.retry(program, Schedule.spaced(100))))
      return yield* Effect.fail("declined")
    }),
    begin: start()
  }),
  "a worker": (program) => {
    const work = Effect.flatMap(queueOf("work"), (queue) => Effect.forever(Effect.ignore(queue.take(() => program))))
    return {
      layers: Layer.effectDiscard(Effect.forkScoped(work)),
      begin: Effect.flatMap(queueOf("work"), (queue) => queue.offer("it"))
    }
  }
}

export const queues = ActorQueues.store({ lease: "3 seconds" })
