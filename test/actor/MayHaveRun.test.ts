/** A failed ask says whether its request may have run. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as Actor from "synod/actor/Actor"
import { ActorTerminated, MailboxFull } from "synod/actor/ActorError"
import * as ActorRef from "synod/actor/ActorRef"
import * as Mailbox from "synod/actor/Mailbox"
import * as Supervision from "synod/actor/Supervision"
import { pass, settle } from "./instances.js"
import { pair, sent } from "./remoteSupport.js"

class Pay extends Actor.Request("Pay", {
  payload: { how: Schema.Literals(["slowly", "crash", "stash", "forward", "relay"]) },
  success: Schema.Void
}) {}

const tillOf = (next?: ActorRef.ActorRef<Pay>) =>
  Actor.make("Till", { messages: [Pay], initial: () => 0 }).on((self) => ({
    *Pay(state, request) {
      if (request.how === "slowly") yield* Effect.never
      if (request.how === "crash") yield* Effect.die("broken")
      if (request.how === "stash") self.unsafeStash(request)
      if (request.how === "forward") self.forward(next!, request)
      if (request.how === "relay") {
        self.reply(request, (yield* Effect.exit(ActorRef.ask(next!, request))) as Exit.Exit<void>)
      }
      return Actor.later(state)
    }
  }))

describe.each(["on one node", "across nodes"])("law 73, %s", (place) => {
  const stage = Effect.map(pair({ serialise: true }), ([near, far]) => ({
    far,
    pay: (till: ActorRef.ActorRef<Pay>, how: Pay["how"], timeout = 60_000) =>
      ActorRef.ask(place === "on one node" ? till : sent(till, near), new Pay({ how }), { timeout }).pipe(
        Effect.flip,
        Effect.map(({ _tag, mayHaveRun }) => `${_tag} ${mayHaveRun}`),
        Effect.forkChild,
        Effect.tap(settle)
      )
  }))

  it.effect("only the interrupted and the stashed request of a stop may have run", () =>
    Effect.gen(function*() {
      const { far, pay } = yield* stage
      const till = yield* far.spawn(tillOf(), { shutdown: "1 second", mailbox: Mailbox.bounded(2, "fail") })
      const asks = [yield* pay(till, "stash")]
      for (let count = 0; count < 3; count++) asks.push(yield* pay(till, "slowly"))
      yield* Effect.forkChild(far.stop(till))
      yield* settle
      asks.push(yield* pay(till, "slowly"))
      yield* pass("1 second")
      asks.push(yield* pay(till, "slowly"))
      expect(yield* Fiber.joinAll(asks)).toEqual([
        "ActorTerminated true",
        "ActorTerminated true",
        "ActorTerminated false",
        "MailboxFull false",
        "ActorTerminated false",
        "ActorTerminated false"
      ])
    }))

  it.effect("a request that times out in the mailbox has not run, which only its own node knows", () =>
    Effect.gen(function*() {
      const { far, pay } = yield* stage
      const till = yield* far.spawn(tillOf(), { shutdown: 0 })
      const asks = [yield* pay(till, "slowly", 500), yield* pay(till, "slowly", 500)]
      yield* pass(500)
      expect(yield* Fiber.joinAll(asks)).toEqual(["AskTimeout true", `AskTimeout ${place === "across nodes"}`])
    }))

  it.effect.each(["crash", "forward", "relay"] as const)(
    "a request has begun if its handler ends in a %s",
    (how) =>
      Effect.gen(function*() {
        const { far, pay } = yield* stage
        const closed = yield* Effect.tap(far.spawn(tillOf()), (ref) => far.stop(ref))
        const till = yield* far.spawn(tillOf(closed), { supervision: Supervision.restart() })
        expect(yield* Fiber.join(yield* pay(till, how))).toBe("ActorTerminated true")
      })
  )
})

it("the errors say it in words, and assume that the request may have run", () => {
  const address = { node: "a", path: "/till", incarnation: 1 } as ActorTerminated["address"]
  expect(new ActorTerminated({ address, reason: { _tag: "Stopped" } }).message).toMatch(/may have run$/)
  expect(new MailboxFull({ address, capacity: 1, mayHaveRun: false }).message).toMatch(/has not run$/)
})
