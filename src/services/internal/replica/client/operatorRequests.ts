/**
 * Sends the request of an operator through the local node until it is done or refused. A change has an id and is made
 * once, so an attempt with an unknown outcome is repeated.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type { Administration, Answered } from "../../../../protocols/replication/Types.js"
import * as Durations from "../../../../time/Durations.js"
import { AdministrationRefused, OutcomeUnknown, Unavailable } from "../../../ReplicatedStateMachine.js"
import { backoff } from "./backoff.js"

/** Sends a request to the local protocol. If the protocol refuses it, `onReply` is never called. */
type Ask = (
  request: Administration,
  onReply: (reply: Answered<unknown> | undefined) => void
) => "accepted" | "overloaded" | "stopped"

type Answer = Answered<unknown> | "overloaded" | "stopped" | undefined

/** @internal */
export const administer = (
  ask: Ask,
  request: Administration,
  { attemptMillis, timeoutMillis }: { readonly attemptMillis: number; readonly timeoutMillis: number }
): Effect.Effect<void, AdministrationRefused | OutcomeUnknown | Unavailable> => {
  let isOpen = false
  const once = Effect.async<Answer>((resume) => {
    const verdict = ask(request, (reply) => resume(Effect.succeed(reply)))
    if (verdict !== "accepted") resume(Effect.succeed(verdict))
  }).pipe(Effect.timeoutTo({ duration: attemptMillis, onSuccess: (answer) => answer, onTimeout: () => undefined }))
  const attempt = (number: number): Effect.Effect<void, AdministrationRefused | OutcomeUnknown | Unavailable> =>
    Effect.flatMap(once, (answer) => {
      if (answer === "stopped") return isOpen ? unknown("Stopped") : Effect.fail(new Unavailable({ reason: "Stopped" }))
      if (answer === undefined) isOpen = true
      else if (answer !== "overloaded") {
        switch (answer._tag) {
          case "MembershipChanged":
          case "LeadershipTransferred":
            return Effect.void
          case "Refused":
            if (answer.refusal !== "NotReady") return Effect.fail(new AdministrationRefused({ reason: answer.refusal }))
            break
          case "LeadershipLost":
            isOpen = true
        }
      }
      return Effect.zipRight(Effect.sleep(backoff(number)), Effect.suspend(() => attempt(number + 1)))
    })
  return Durations.patiently(Effect.timeoutFail(Effect.suspend(() => attempt(1)), {
    duration: timeoutMillis,
    onTimeout: () => isOpen ? new OutcomeUnknown({ reason: "Deadline" }) : new Unavailable({ reason: "NoLeader" })
  }))
}

const unknown = (reason: OutcomeUnknown["reason"]) => Effect.fail(new OutcomeUnknown({ reason }))
