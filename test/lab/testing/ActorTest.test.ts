import { describe, expect, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import type { Self } from "synod/actor/Self"
import * as Supervision from "synod/actor/Supervision"
import * as ActorTest from "synod/lab/testing/ActorTest"

class Ring extends Actor.Message("Ring", { at: Schema.Number }) {}
class Wind extends Actor.Message("Wind", { minutes: Schema.Number }) {}
class Price extends Actor.Request("Price", { success: Schema.Number, failure: Schema.String }) {}
class Buy extends Actor.Request("Buy", { success: Schema.Number }) {}

/** An actor that rings after some minutes, and buys at the price that another actor returns. */
const clock = (owner: ActorRef.ActorRef<Ring | Price>) =>
  Actor.make("clock", { messages: [Wind, Ring, Buy], initial: () => 0 }).on((self: Self<Wind | Ring | Buy>) => ({
    Wind: (n, { minutes }) => (self.timers.once("ring", `${minutes} minutes`, new Ring({ at: minutes })), n),
    Ring: (n, ring) => (ActorRef.unsafeTell(owner, ring), n + 1),
    Buy: (n) =>
      Effect.map(Effect.orElseSucceed(ActorRef.ask(owner, new Price()), () => -1), (price) => Actor.reply(price, n))
  }))

const local = Effect.provide(ActorSystem.layerLocal())

describe("ActorTest", () => {
  it.effect("a probe receives messages in order; waiting advances the clock only to the time of the message", () =>
    Effect.gen(function*() {
      const probe = yield* ActorTest.probe([Ring, Price])
      const ref = yield* ActorSystem.spawn(clock(probe.ref))
      yield* ActorRef.tell(ref, new Wind({ minutes: 3 }))
      yield* probe.expectNone()
      yield* probe.expectNone("2 minutes")
      expect(yield* Clock.currentTimeMillis).toBe(120_000)
      expect(yield* probe.expect("Ring", "1 hour")).toMatchObject({ at: 3 })
      expect(yield* Clock.currentTimeMillis).toBe(180_000)
    }).pipe(local))

  it.effect("an unexpected message fails with the expected and the received one", () =>
    Effect.gen(function*() {
      const probe = yield* ActorTest.probe([Ring, Price])
      const messageOf = <A>(effect: Effect.Effect<A, ActorTest.Unexpected>) =>
        Effect.map(Effect.flip(effect), (error) => error.message)
      expect(yield* messageOf(probe.expect("Ring"))).toBe("expected Ring within 0 ms, nothing came")
      yield* ActorRef.tell(probe.ref, new Ring({ at: 1 }))
      const came = `{"_tag":"Ring","at":1} came`
      expect(yield* messageOf(probe.expect("Price", "1 second"))).toBe(`expected Price within 1000 ms, ${came}`)
      yield* ActorRef.tell(probe.ref, new Ring({ at: 1 }))
      expect(yield* messageOf(probe.expectNone())).toBe(`expected nothing within 0 ms, ${came}`)
    }).pipe(local))

  it.effect("a probe answers requests, with success or with the declared failure", () =>
    Effect.gen(function*() {
      const probe = yield* ActorTest.probe([Ring, Price])
      const ref = yield* ActorSystem.spawn(clock(probe.ref))
      for (const [exit, bought] of [[Exit.succeed(7), 7], [Exit.fail("sold out"), -1]] as const) {
        const answer = yield* Effect.forkChild(ActorRef.ask(ref, new Buy()))
        yield* probe.reply(yield* probe.expect("Price"), exit)
        expect(yield* Fiber.join(answer)).toBe(bought)
      }
    }).pipe(local))

  it.effect("crash: the actor's supervision decides, as if a handler had thrown", () =>
    Effect.gen(function*() {
      const probe = yield* ActorTest.probe([Ring, Price])
      const ref = yield* ActorSystem.spawn(clock(probe.ref), { supervision: Supervision.restart({ intensity: 1 }) })
      yield* ActorTest.crash(ref)
      yield* ActorRef.tell(ref, new Ring({ at: 0 }))
      yield* probe.expect("Ring") // after the restart
      yield* ActorTest.crash(ref, "twice")
      const { reason } = yield* ActorSystem.await(ref)
      expect(reason._tag === "Failed" && Cause.squash(reason.cause)).toBe("twice")
      yield* ActorTest.crash(ref)
    }).pipe(local))

  it.effect("settle returns when no actor is ready, and otherwise names the actors that are still ready", () =>
    Effect.gen(function*() {
      const probe = yield* ActorTest.probe([Ring, Price])
      const loop = (left: number) =>
        Actor.make("loop", { messages: [Ring], initial: () => left }).on((self: Self<Ring>) => ({
          Ring: (n, ring) => {
            if (n > 0) ActorRef.unsafeTell(self.ref, ring)
            else ActorRef.unsafeTell(probe.ref, ring)
            return n - 1
          }
        }))
      yield* ActorRef.tell(yield* ActorSystem.spawn(loop(50_000)), new Ring({ at: 0 }))
      yield* ActorTest.settle
      yield* probe.expect("Ring")
      yield* ActorRef.tell(yield* ActorSystem.spawn(loop(Infinity), { name: "endless" }), new Ring({ at: 0 }))
      const exit = yield* Effect.exit(ActorTest.settle)
      expect(Exit.isFailure(exit) && Cause.pretty(exit.cause)).toContain("/endless")
    }).pipe(local))
})
