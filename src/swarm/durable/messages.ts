/** The declarations of the well-behaved actors. */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as Actor from "../../actor/Actor.js"
import * as Supervision from "../../actor/Supervision.js"
import * as DurableActor from "../../durable/DurableActor.js"
import type { Cell } from "./Script.js"
import type { Setting } from "./Setting.js"

const fields = { operation: Schema.Int, cause: Schema.Int }

/** Executes an operation. The answer and the failure are the number of the execution. */
export class Execute extends Actor.Request("Execute", { payload: fields, success: Schema.Int, failure: Schema.Int }) {}
/** Sends `Execute` to the actor of the operation, in a step that leaves the state as it is. */
export class Forward extends Actor.Message("Forward", { operation: Schema.Int }) {}
export class Read extends Actor.Request("Read", { success: Schema.Int }) {}
export class Job extends Actor.Message("Job", fields) {}
/** A job with options of its own. When it is given up, its actor gets the message that a success would return. */
export class GuardedJob extends Actor.Message("GuardedJob", fields) {}
export class Pulse extends Actor.Message("Pulse") {}
class Wake extends Actor.Message("Wake") {}

const State = Schema.Struct({ last: Schema.Int, padding: Schema.String })
export type State = typeof State.Type

export const guardedJobs = { concurrency: 1, attempts: 3 }

export const declare = ({ attempts, keptEvents, tempo }: Setting, onGiveUp: (operation: number) => void) => {
  const options = {
    messages: [Execute, Forward, Read],
    private: [Pulse, Wake],
    jobs: [Job, GuardedJob],
    jobOptions: {
      GuardedJob: {
        concurrency: guardedJobs.concurrency,
        timeout: 2 * tempo,
        retry: Schedule.fromDelays(tempo / 4, tempo / 2),
        onGiveUp: ({ cause, operation }: GuardedJob) => {
          onGiveUp(operation)
          return new Execute({ operation, cause })
        }
      }
    },
    state: State,
    events: Schema.Int,
    keptEvents,
    initial: () => ({ last: 0, padding: "" }),
    ...attempts === 1 && { supervision: Supervision.resume }
  } as const
  const types = {
    Cell: DurableActor.make("Cell", options),
    Sentinel: DurableActor.make("Sentinel", { ...options, singletons: ["singleton"], onWake: () => new Wake() })
  }
  return { ...types, refTo: ({ id, type }: Cell) => Effect.suspend(() => DurableActor.ref(types[type], id)) }
}

export type Types = ReturnType<typeof declare>
