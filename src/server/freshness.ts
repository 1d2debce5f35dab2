/**
 * Finds out whether a member still gets the changes of its cluster. The proof is a linearizable read, which fails at a
 * member that is cut off, removed, deposed without knowing it, or in repair.
 */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import type * as Scope from "effect/Scope"
import type { NotExecuted } from "../cluster/contract/api.js"
import * as Microtask from "../fibers/Microtask.js"
import * as ObservedLog from "../fibers/ObservedLog.js"
import { briefly } from "../services/consensus/internal/replica/client/Reads.js"
import type { KeyValueService } from "../services/key-value/KeyValue.js"
import { notExecuted } from "./http/refusals.js"

export interface Freshness {
  /** Returns the revision of the cluster, once this member has reached it. */
  readonly confirm: Effect.Effect<number, NotExecuted>
  /** Completes when the member cannot serve. All callers share one read every two seconds. */
  readonly lost: Effect.Effect<NotExecuted>
}

const checkMillis = 2_000

/** `removal` returns the refusal of a member that knows that it was removed. */
export const make = (
  replica: Pick<KeyValueService["replica"], "read">,
  removal: () => NotExecuted | undefined
): Effect.Effect<Freshness, never, Scope.Scope> =>
  Effect.gen(function*() {
    const read = Effect.suspend(() => replica.read((_, revision) => revision, briefly())).pipe(
      // a burst of other reads says nothing about the cluster
      Effect.retry({ while: ({ reason }) => reason === "Overloaded", times: 3, schedule: Schedule.spaced(250) }),
      Effect.mapError((error) => removal() ?? notExecuted(error))
    )
    const confirm = Effect.suspend(() => removal() ?? read)
    const waiting = new Set<(refusal: NotExecuted) => void>()
    const check = Effect.suspend(() => waiting.size === 0 ? Effect.void : confirm).pipe(
      Effect.catch((refusal) => Effect.sync(() => waiting.forEach((tell) => tell(refusal)))),
      Effect.catchDefect((defect) => ObservedLog.error("the check of the open streams failed", defect))
    )
    yield* Microtask.forkScoped(Microtask.forever(Effect.delay(check, checkMillis)))
    const lost = Microtask.callback<NotExecuted>((resume) => {
      const tell = (refusal: NotExecuted): void => {
        waiting.delete(tell)
        resume(Effect.succeed(refusal))
      }
      waiting.add(tell)
      return Effect.sync(() => waiting.delete(tell))
    })
    return { confirm, lost }
  })
