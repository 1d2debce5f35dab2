/** What an asker sees of an actor is the same on all nodes. Each check returns what differs, and needs a calm network. */
import * as Effect from "effect/Effect"
import * as Tracer from "effect/Tracer"
import * as ActorRef from "../../../../src/actor/ActorRef.js"
import { type Desk, failures, Inspect } from "./cast.js"

type Check = (desk: Desk, timeout: number) => Effect.Effect<string | undefined>

export const inTrace = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.withParentSpan(effect, Tracer.externalSpan({ traceId: "swarm", spanId: "caller" }))

export const keepsTrace: Check = (desk, timeout) =>
  Effect.match(inTrace(ActorRef.ask(desk, new Inspect({}), { timeout })), {
    onSuccess: (trace) => trace === "swarm" ? undefined : `the handler has run in the trace "${trace}"`,
    onFailure: String
  })

export const keepsFailures: Check = (desk, timeout) =>
  Effect.forEach(
    failures,
    (expected, failure) =>
      Effect.match(ActorRef.ask(desk, new Inspect({ failure }), { timeout }), {
        onSuccess: () => `an answer in place of ${expected}`,
        onFailure: (error) => `${error}` === `${expected}` ? undefined : `${error} in place of ${expected}`
      })
  ).pipe(Effect.map((all) => all.find((one) => one !== undefined)))

/** A request that the network may refuse is answered, or fails with the cause. */
export const endsAtAnySize: Check = (desk, timeout) =>
  Effect.match(ActorRef.ask(desk, new Inspect({ padding: " ".repeat(10_000) }), { timeout }), {
    onSuccess: () => undefined,
    onFailure: (error) => `${error}`.includes("larger than the network's limit") ? undefined : `${error}`
  })
