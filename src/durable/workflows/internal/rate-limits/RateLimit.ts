/** The type of actors that has one actor for each algorithm and key. It is deleted when it no longer differs from a new one. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { Message, reply, Request } from "../../../../actor/declare/Actor.js"
import { make } from "../../../../actor/declare/DurableActor.js"

const { Boolean: Flag, Finite, String: Text } = Schema

/** `attempt` tells the attempts of an activity and their turns apart, so that each takes tokens of its own. */
const shared = { attempt: Text }
/** `at` is the time of day of the answer. The stored answer of a key may lack it. */
const success = Schema.Struct({ tokens: Finite, millis: Finite, at: Schema.optional(Finite) })

export class FixedWindow extends Request("FixedWindow", {
  payload: { ...shared, tokens: Finite, limit: Schema.NullOr(Finite), opens: Finite, extends: Finite },
  success
}) {}
export class TokenBucket extends Request("TokenBucket", {
  payload: { ...shared, tokens: Finite, limit: Finite, interval: Finite, allowOverflow: Flag },
  success
}) {}
export class CoolDown extends Request("CoolDown", { payload: { ...shared, millis: Finite }, success }) {}
class Lapse extends Message("Lapse") {}

/** `used` tokens count until `resetsAt`. Only a bucket has a `refilledAt`. */
const State = Schema.Struct({ used: Finite, refilledAt: Finite, resetsAt: Finite })
type State = typeof State.Type

/** The time of day of the actor's host. */
export class Now extends Context.Service<Now, Effect.Effect<number>>()("synod/ActorRateLimits/Now") {}

/** A key in steady use is not deleted between its calls. */
const idleMillis = 60_000

/** The answer, and the next state unless the tokens are refused. */
type Decision = readonly [answer: typeof success.Type, next?: State]

const fixedWindow = (state: State, message: FixedWindow, now: number): Decision => {
  const left = Math.max(0, state.resetsAt - now)
  const used = (left > 0 ? state.used : 0) + message.tokens
  if (used > (message.limit ?? Infinity)) return [{ tokens: used, millis: left }]
  const millis = left > 0 ? left + message.extends : message.opens
  return [{ tokens: used, millis }, { ...state, used, resetsAt: now + millis }]
}

const tokenBucket = (state: State, { allowOverflow, interval, limit, tokens }: TokenBucket, now: number): Decision => {
  // the clock of the previous host may have been ahead
  const refills = Math.max(0, Math.floor((now - state.refilledAt) / interval))
  const isFull = !(refills < state.used)
  const used = (isFull ? 0 : state.used - refills) + tokens
  const refilledAt = isFull ? now : state.refilledAt + refills * interval
  const answer = { tokens: limit - used, millis: Math.max(0, now - refilledAt) }
  if (used > limit && !allowOverflow) return [answer]
  return [answer, { used, refilledAt, resetsAt: refilledAt + Math.ceil(used) * interval }]
}

const coolDown = (state: State, { millis }: CoolDown, now: number): Decision => {
  const left = Math.max(0, state.resetsAt - now)
  return millis > left ? [{ tokens: 0, millis }, { ...state, resetsAt: now + millis }] : [{ tokens: 0, millis: left }]
}

export const RateLimit = make("WorkflowRateLimit", {
  messages: [FixedWindow, TokenBucket, CoolDown],
  private: [Lapse],
  state: State,
  initial: () => ({ used: 0, refilledAt: 0, resetsAt: 0 })
}).on((self) => {
  const handler = <M>(decide: (state: State, message: M, now: number) => Decision) => (state: State, message: M) =>
    Effect.map(Effect.flatMap(Now, (now) => now), (now) => {
      const [answer, next] = decide(state, message, now)
      if (next !== undefined) self.remind("lapse", { after: Math.ceil(next.resetsAt - now) + idleMillis }, new Lapse())
      return reply({ ...answer, at: now }, next ?? state)
    })
  return {
    FixedWindow: handler(fixedWindow),
    TokenBucket: handler(tokenBucket),
    CoolDown: handler(coolDown),
    Lapse: (state) => (self.delete(), state)
  }
})
