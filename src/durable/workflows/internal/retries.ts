/** Repeats a call while the cluster cannot answer it. */
import * as Effect from "effect/Effect"
import { OutcomeUnknown } from "../../../services/consensus/ReplicatedStateMachine.js"
import * as Durations from "../../../time/Durations.js"
import { briefOf, Refused } from "../../actors/internal/errors.js"

export const firstMillis = 50
const maxMillis = 5_000

/** The other refusals would meet each repetition too. */
const isPassing = (error: unknown): boolean =>
  error instanceof OutcomeUnknown ||
  (error instanceof Refused && !["TooLarge", "KeyReused", "AnswerExpired", "Deadlock"].includes(error.reason))

export interface Patience {
  /** Gets the reason of each failure, and undefined when the call has ended after one. */
  readonly report?: (obstacle: string | undefined) => void
  /** True if the next failure is final. */
  readonly isOver?: () => boolean
  readonly isTransient?: (error: unknown) => boolean
}

export const persistently = <A, E>(
  call: Effect.Effect<A, E>,
  { isOver, isTransient = isPassing, report }: Patience
): Effect.Effect<A, E> => {
  const after = (error: E, millis: number): Effect.Effect<A, E> => {
    if (!isTransient(error) || isOver?.() === true) return Effect.fail(error)
    report?.(`a call is being repeated: ${briefOf(error)}`)
    return Effect.andThen(
      Durations.sleep(millis),
      Effect.catch(call, (next) => after(next, Math.min(2 * millis, maxMillis)))
    )
  }
  return Effect.catch(
    call,
    (error) => Effect.ensuring(after(error, firstMillis), Effect.sync(() => report?.(undefined)))
  )
}
