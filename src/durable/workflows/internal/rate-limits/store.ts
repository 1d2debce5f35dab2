/** The store of Effect's `RateLimiter`: each of its methods is one call of an actor. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { Success } from "../../../../actor/Actor.js"
import { withFiber } from "../../../../actor/internal/fiber.js"
import type { Attachment, Ground } from "../../../actors/internal/attachments.js"
import { call, targetOf } from "../../../actors/internal/calls/calls.js"
import type { Node } from "../../../actors/internal/node.js"
import { CurrentOrigin } from "../../../actors/internal/step/Origin.js"
import { outsideOfLoops } from "../../../actors/internal/step/Rounds.js"
import { keyless } from "../run/calls.js"
import { sceneOf } from "../run/Run.js"
import type { RateLimitStore } from "../stores.js"
import { CoolDown, FixedWindow, Now, RateLimit, TokenBucket } from "./RateLimit.js"
import { CurrentTurn, servicesOf } from "./services.js"

const nowAt = ({ mode }: Ground, { env }: Node): number => mode.readTime(() => env.time.now()) ?? 0

const storeOn = (ground: Ground): RateLimitStore => {
  /** An activity that begins again gets its first answer, and so keeps its turn. `age` is the time since that answer. */
  const ask = (key: string, messageOf: (attempt: string) => CoolDown | FixedWindow | TokenBucket) =>
    Effect.flatMap(ground.node, (node) =>
      withFiber((fiber) => {
        const scene = sceneOf(fiber)
        const origin = Option.getOrUndefined(Context.getOption(fiber.context, CurrentOrigin))
        const turn = Context.get(fiber.context, CurrentTurn)
        const message = messageOf(`${scene?.within?.key ?? ""}${turn?.round ? ` turn ${turn.round}` : ""}`)
        const target = targetOf(node, RateLimit, `${message._tag}/${key}`)
        const once = call(target, message, "ask", undefined) as Effect.Effect<Success<CoolDown>, Error> // its Schema has decoded it
        // the attempts of a job share their automatic keys, so its retries would pass the limit
        const isOfJob = scene === undefined && origin?.job !== undefined
        // each round of a retry takes further tokens, which is no repeated effect
        const answer = isOfJob
          ? Effect.provideService(once, CurrentOrigin, keyless(origin))
          : Effect.provideService(once, ...outsideOfLoops)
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
