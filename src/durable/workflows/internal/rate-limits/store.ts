/** The store of Effect's `RateLimiter`: each of its methods is one call of an actor. */
/* oxlint-disable house/use-fibers -- a store gets the durations as Effect has given them */
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { RateLimiterError, type RateLimiterStore, RateLimitStoreError } from "effect/persistence/RateLimiter"
import type { Success } from "../../../../actor/Actor.js"
import { withFiber } from "../../../../actor/internal/fiber.js"
import type { Attachment, Ground } from "../../../actors/internal/attachments.js"
import { call, targetOf } from "../../../actors/internal/calls/calls.js"
import type { Node } from "../../../actors/internal/node.js"
import { hashed } from "../../../actors/internal/rows/rowKeys.js"
import { eachAttempt } from "../../../actors/internal/runtime/callOptions.js"
import { sceneOf } from "../run/Run.js"
import { CoolDown, FixedWindow, Now, RateLimit, TokenBucket } from "./RateLimit.js"
import { CurrentTurn, servicesOf } from "./services.js"

const nowAt = ({ mode }: Ground, { env }: Node): number => mode.readTime(() => env.time.now()) ?? 0

/** The number of calls that each running activity has made in each of its turns. */
const counts = new WeakMap<object, Map<string, number>>()

/** As in Effect's own stores. */
const maxCooldownMillis = 3_600_000

const errorOf = (cause: Error) =>
  new RateLimiterError({ reason: new RateLimitStoreError({ message: cause.message, cause }) })

const storeOn = (ground: Ground): RateLimiterStore["Service"] => {
  /** An activity that begins again gets its first answer, and so keeps its turn. `age` is the time since that answer. */
  const ask = (key: string, messageOf: (attempt: string) => CoolDown | FixedWindow | TokenBucket) =>
    Effect.flatMap(ground.node, (node) =>
      withFiber((fiber) => {
        const scene = sceneOf(fiber)
        const turn = Context.get(fiber.context, CurrentTurn)
        const message = messageOf(`${scene?.within?.key ?? ""}${turn?.round ? ` turn ${turn.round}` : ""}`)
        const target = targetOf(node, RateLimit, `${message._tag}/${key}`)
        // each call of an activity takes further tokens, and so does each attempt of any other work
        const calls = scene?.within && counts.getOrInsertComputed(scene.within, () => new Map())
        calls?.set(message.attempt, (calls.get(message.attempt) ?? 0) + 1)
        const options = calls ? { once: hashed(`${message.attempt}/${calls.get(message.attempt)}`) } : eachAttempt
        const answer = call(target, message, "ask", options) as Effect.Effect<Success<CoolDown>, Error> // its Schema has decoded it
        const isRepeated = scene?.within?.isRepeated === true
        return Effect.map(Effect.mapError(answer, errorOf), ({ at, millis, tokens }) => {
          const age = isRepeated && at !== undefined ? Math.max(0, nowAt(ground, node) - at) : 0
          if (turn !== undefined) Object.assign(turn, { at, age })
          return { tokens, millis, age: turn === undefined ? age : 0 }
        })
      }))
  /** Lets the key's cooldown last for at least this time, and returns what is left of it. */
  const coolDown = (key: string, millis: number) =>
    Effect.map(ask(key, (attempt) => new CoolDown({ millis, attempt })), (left) => Math.max(0, left.millis - left.age))
  return {
    fixedWindow: ({ key, limit = null, refillRate, tokens }) => {
      const interval = Duration.toMillis(refillRate)
      // how long a new window lasts, and how much longer an open one
      const times = limit === null
        ? { opens: tokens * interval, extends: tokens * interval }
        : { opens: tokens > 0 ? limit * interval : 0, extends: 0 }
      return Effect.map(
        ask(key, (attempt) => new FixedWindow({ tokens, limit, ...times, attempt })),
        (window) => [window.tokens, Math.max(0, window.millis - window.age)]
      )
    },
    tokenBucket: ({ allowOverflow, key, limit, refillRate, tokens }) => {
      const interval = Duration.toMillis(refillRate)
      return Effect.map(
        ask(key, (attempt) => new TokenBucket({ tokens, limit, interval, allowOverflow, attempt })),
        (bucket) => [bucket.tokens, bucket.millis + bucket.age]
      )
    },
    // all nodes obey a Retry-After, and learn no rate from it
    adaptiveConsume: ({ key }) =>
      Effect.map(coolDown(key, 0), (left) => (
        { delay: Duration.millis(left), epoch: 0, phase: left > 0 ? "cooldown" : "inactive" }
      )),
    adaptiveFeedback: ({ key, retryAfter, status }) =>
      status !== 429 || retryAfter === undefined
        ? Effect.void
        : Effect.asVoid(coolDown(key, Math.min(Duration.toMillis(retryAfter), maxCooldownMillis)))
  }
}

export const attachment: Attachment = {
  insteadOfDiscard: "To reset the limit, purge that actor",
  servicesOn: (ground) =>
    Context.add(
      servicesOf(storeOn(ground)),
      Now,
      Effect.map(ground.node, (node) => nowAt(ground, node))
    )
}
