/** The store of Effect's `RateLimiter`: each of its methods is one call of an actor. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Success } from "../../../../actor/Actor.js"
import { withFiber } from "../../../../actor/internal/fiber.js"
import type { Attachment, Ground } from "../../../actors/internal/attachments.js"
import { call, targetOf } from "../../../actors/internal/calls/calls.js"
import type { Node } from "../../../actors/internal/node.js"
import { hashed } from "../../../actors/internal/rows/rowKeys.js"
import { eachAttempt } from "../../../actors/internal/runtime/callOptions.js"
import { sceneOf } from "../run/Run.js"
import type { RateLimitStore } from "../stores.js"
import { CoolDown, FixedWindow, Now, RateLimit, TokenBucket } from "./RateLimit.js"
import { CurrentTurn, servicesOf } from "./services.js"

const nowAt = ({ mode }: Ground, { env }: Node): number => mode.readTime(() => env.time.now()) ?? 0

/** The number of calls that each running activity has made in each of its turns. */
const counts = new WeakMap<object, Map<string, number>>()

const storeOn = (ground: Ground): RateLimitStore => {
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
        return Effect.map(answer, ({ at, millis, tokens }) => {
          const age = isRepeated && at !== undefined ? Math.max(0, nowAt(ground, node) - at) : 0
          if (turn !== undefined) Object.assign(turn, { at, age })
          return { tokens, millis, age: turn === undefined ? age : 0 }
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
