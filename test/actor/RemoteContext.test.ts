/** Declared failures and spans are the same on the other side of the network. */
import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Actor from "synod/actor/Actor"
import { ActorTerminated, AskTimeout, MailboxFull } from "synod/actor/ActorError"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Mailbox from "synod/actor/Mailbox"
import * as NodeId from "synod/core/NodeId"
import * as Network from "synod/network/Network"
import { settle } from "./instances.js"
import { a, b, memory, pair, sent } from "./remoteSupport.js"

const { ask, tell } = ActorRef

describe("a declared failure", () => {
  class Declined extends Schema.TaggedError<Declined>()("Declined", { until: Schema.Date }) {}
  const address = { node: NodeId.make("c"), path: "/bank", incarnation: 7 }
  const failures = [
    new Declined({ until: new Date(5) }),
    null,
    // of an ask that the handler made
    new AskTimeout({ address, millis: 20 }),
    new MailboxFull({ address, capacity: 3 }),
    new ActorTerminated({ address, reason: { _tag: "Stopped" } })
  ]
  class Pay extends Actor.Request("Pay", {
    payload: { index: Schema.Int },
    success: Schema.Void,
    failure: Schema.Union([
      Declined,
      Schema.Null,
      Schema.Struct({ _tag: Schema.Literals(["AskTimeout", "MailboxFull", "ActorTerminated"]) })
    ])
  }) {}
  const Shop = Actor.make("shop", { messages: [Pay], initial: () => 0 }).on({
    Pay: (_, { index }) => Effect.fail(failures[index]!)
  })

  it.effect.each(failures.map((_, index) => index))(
    "arrives with its class and its fields (%i)",
    (index) =>
      Effect.gen(function*() {
        const [here, there] = yield* pair({ serialise: true })
        const failure = yield* Effect.flip(ask(sent(yield* there.spawn(Shop), here), new Pay({ index })))
        expect(failure?.constructor).toBe(failures[index]?.constructor)
        expect({ ...failure }).toEqual({ ...failures[index] })
      })
  )
})

it.effect("law 54: a span continues on another node, for asks, tells, and messages that wait for the mailbox", () =>
  Effect.gen(function*() {
    class Visit extends Actor.Message("Visit") {}
    class Parents extends Actor.Request("Parents", { success: Schema.Array(Schema.String) }) {}
    const gate = yield* Latch.make()
    const parent = Effect.map(
      Effect.option(Effect.currentSpan),
      (span) => Option.getOrUndefined(Option.flatMap(span, ({ parent }) => parent))?.spanId ?? "none"
    )
    const Guide = Actor.make("guide", { messages: [Visit, Parents], initial: (): ReadonlyArray<string> => [] }).on({
      Visit: (parents) => Effect.map(Effect.andThen(gate.await, parent), (id) => [...parents, id]),
      Parents: (parents) => Effect.map(parent, (id) => Actor.reply([...parents, id], parents))
    })
    const network = Layer.succeed(Network.Network, yield* memory({ serialise: true }))
    const [here, there] = yield* Effect.forEach([a, b], (node) =>
      Effect.map(
        Layer.build(Layer.provide(ActorSystem.layer({ node, tracing: true }), network)),
        Context.get(ActorSystem.ActorSystem)
      ))
    const far = sent(yield* there!.spawn(Guide, { mailbox: Mailbox.bounded(2) }), here!)
    const visits = Effect.andThen(Effect.replicateEffect(Effect.suspend(() => tell(far, new Visit())), 6), Effect.void)
    const inSpan = <A, E>(effect: Effect.Effect<A, E>) =>
      Effect.withSpan(Effect.zip(Effect.map(Effect.currentSpan, ({ spanId }) => spanId), effect), "sender")
    const [first] = yield* inSpan(visits)
    yield* visits
    const [second] = yield* inSpan(visits)
    const asked = yield* Effect.forkChild(inSpan(ask(far, new Parents())))
    yield* Effect.andThen(settle, gate.open)
    const [third, parents] = yield* Fiber.join(asked)
    expect(parents).toEqual([...[first, "none", second].flatMap((id) => Array<string>(6).fill(id)), third])
  }))
