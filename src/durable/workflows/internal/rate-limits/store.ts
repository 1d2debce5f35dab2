/** The store of Effect's `RateLimiter`: each of its methods is one call of an actor. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Success } from "../../../../actor/Actor.js"
import { withFiber } from "../../../../actor/internal/fiber.js"
import type { Attachment, Ground } from "../../../actors/internal/attachments.js"
import { call, targetOf } from "../../../actors/internal/calls/calls.js"
import { eachAttempt } from "../../../actors/internal/calls/options.js"
import type { Node } from "../../../actors/internal/node.js"
import { sceneOf } from "../run/Run.js"
import type { RateLimitStore } from "../stores.js"
import { CoolDown, FixedWindow, Now, RateLimit, TokenBucket } from "./RateLimit.js"
import { servicesOf } from "./services.js"

const nowAt = ({ mode }: Ground, { env }: Node): number => mode.readTime(() => env.time.now()) ?? 0

/** The number of calls that each running activity has made. */
const counts = new WeakMap<object, number>()

const storeOn = (ground: Ground): RateLimitStore => {
  /** An activity that begins again gets its first answer, and so keeps its turn. `age` is the time since that answer. */
  const ask = (key: string, messageOf: (attempt: string) => CoolDown | FixedWindow | TokenBucket) =>
    Effect.flatMap(ground.node, (node) =>
      withFiber((fiber) => {
        const scene = sceneOf(fiber)
        const message = messageOf(scene?.within?.key ?? "")
        const target = targetOf(node, RateLimit, `${message._tag}/${key}`)
        const within = scene?.within
        // each call of an activity takes further tokens, and so does each attempt of any other work
        if (within !== undefined) counts.set(within, (counts.get(within) ?? 0) + 1)
        const options = within === undefined ? eachAttempt : { once: `${within.attempt}/${counts.get(within)}` }
        const answer = call(target, message, "ask", options) as Effect.Effect<Success<CoolDown>, Error> // its Schema has decoded it
        const isRepeated = scene?.within?.isRepeated === true
        return Effect.map(answer, ({ at, millis, tokens }) => {
          const age = isRepeated && at !== undefined ? Math.max(0, nowAt(ground, node) - at) : 0
          return { tokens, millis, age }
        })
      }))
  return {
    fixedWindow: (key, options) =>
      Effect.map(
        ask(key, (attempt) => new FixedWindow({ ...options, attempt })),
        ({ age, millis, tokens }) => [tokens, Math.max(0, millis - age)]
      ),
    tokenBucket: (key, options) =>
      Effect.map(
        ask(key, (attempt) => new TokenBucket({ ...options, attempt })),
        ({ age, millis, tokens }) => [tokens, millis, age]
      ),
    coolDown: (key, millis) =>
      Effect.map(
        ask(key, (attempt) => new CoolDown({ millis, attempt })),
        (left) => Math.max(0, left.millis - left.age)
      )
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
