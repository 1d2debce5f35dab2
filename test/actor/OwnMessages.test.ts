/** The messages that an actor arranges for itself, by a timer or a pipe. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Tracer from "effect/Tracer"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import type { SelfImpl } from "../../src/actor/internal/SelfImpl.js"
import { Do, local, pass, Say, scribe, settle } from "./instances.js"

class Expire extends Actor.Message("Expire") {}
class Pay extends Actor.Message("Pay") {}

const cases = (["once", "every"] as const).flatMap((kind) =>
  (["cancelled", "replaced", "left alone"] as const).map((fate) => ({ kind, fate }))
)

it.effect.each(cases)(
  "law 41: the stashed message of a timer that is $fate ($kind)",
  ({ fate, kind }) =>
    Effect.gen(function*() {
      let expiries = 0
      const Order = Actor.make("Order", {
        messages: [Pay],
        private: [Expire],
        initial: (self) => {
          self.timers[kind]("expiry", "1 second", new Expire())
          return "paying"
        }
      }).on((self) => ({
        Expire: (state, message) => {
          if (state === "paying") self.unsafeStash(message)
          else expiries++
          return state
        },
        Pay: () => {
          if (fate === "cancelled") self.timers.cancel("expiry")
          if (fate === "replaced") self.timers.once("expiry", "1 hour", new Expire())
          self.unstashAll()
          return "paid"
        }
      }))
      const order = yield* ActorSystem.spawn(Order)
      yield* pass("1 second")
      yield* Effect.andThen(ActorRef.tell(order, new Pay()), settle)
      expect(expiries).toBe(fate === "left alone" ? 1 : 0)
    }).pipe(local)
)

it.effect("law 54: the result of a pipe is handled in the trace of its request", () => {
  const traces = new Map<string, string>()
  const tracer = Tracer.make({
    span: (options) => {
      const span = new Tracer.NativeSpan(options)
      traces.set(span.name, span.traceId)
      return span
    }
  })
  return Effect.gen(function*() {
    const ref = yield* ActorSystem.spawn(scribe([], "a"))
    const load = new Do({ step: (n, self) => Effect.as(self.pipe(Effect.void, () => new Say({ word: "" })), n) })
    yield* Effect.andThen(Effect.withSpan(ActorRef.tell(ref, load), "request"), settle)
    expect(traces.get("synod.actor.Say")).toBe(traces.get("request")!)
  }).pipe(Effect.provide(ActorSystem.layerLocal({ tracing: true })), Effect.withTracer(tracer))
})

it.effect("an instance is waiting while a pipe runs or a single timer is pending", () =>
  Effect.gen(function*() {
    const say = new Say({ word: "" })
    let self: SelfImpl | undefined
    yield* ActorSystem.spawn(scribe([], "a", {
      initial: (_, own) => {
        self = own as unknown as SelfImpl
        own.timers.every("beat", 100, say)
        return Effect.as(own.pipe(Effect.sleep(1_000), () => say), 0)
      }
    }))
    const seen = [self!.isWaiting]
    const look = Effect.sync(() => seen.push(self!.isWaiting))
    yield* Effect.andThen(pass(1_000), look)
    for (const key of ["a", "a", "b"]) self!.timers.once(key, 1_000, say)
    self!.timers.cancel("b")
    yield* Effect.all([look, pass(1_000), look])
    expect(seen).toEqual([true, false, true, false])
  }).pipe(local))
