import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Tracer from "effect/Tracer"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import { settle } from "./instances.js"

class Plain extends Actor.Message("Plain", { hops: Schema.Int }) {}
class Effectful extends Actor.Message("Effectful", { hops: Schema.Int }) {}
class Get extends Actor.Request("Get", { success: Schema.Int, failure: Schema.String }) {}
type Words = Plain | Effectful | Get

/** Returns the path of each span from the root, in the order of their starts. */
const recorder = () => {
  const spans: Array<string> = []
  const paths = new Map<string, string>()
  const native = Tracer.make({
    span: ({ annotations, kind, links, name, parent, startTime }) => {
      const above = Option.isSome(parent) ? `${paths.get(parent.value.spanId) ?? "?"} > ` : ""
      const spanId = `${spans.length}`
      paths.set(spanId, `${above}${name}`)
      spans.push(`${above}${name}`)
      return {
        _tag: "Span",
        name,
        spanId,
        traceId: "trace",
        parent,
        annotations,
        status: { _tag: "Started", startTime },
        attributes: new Map(),
        links,
        sampled: !name.startsWith("unsampled"),
        kind,
        end: () => {},
        attribute: () => {},
        event: () => {},
        addLinks: () => {}
      }
    }
  })
  return { spans, layer: Layer.succeed(Tracer.Tracer, native) }
}

/** A plain handler that tells the next actor, and an effectful one that asks the last. */
const hopper = (next?: ActorRef.ActorRef<Words>, last?: ActorRef.ActorRef<Get>) =>
  Actor.make("hopper", { messages: [Plain, Effectful, Get], initial: () => 0 }).on({
    Plain: (n, { hops }) => {
      if (next !== undefined) ActorRef.unsafeTell(next, new Effectful({ hops: hops + 1 }))
      return n + 1
    },
    Effectful: (n) =>
      last === undefined ? Effect.die("nobody to ask") : Effect.as(Effect.ignore(ActorRef.ask(last, new Get())), n + 1),
    Get: (n) => n > 0 ? Effect.fail("again") : Actor.reply(n, n)
  })

const chain = Effect.gen(function*() {
  const end = yield* ActorSystem.spawn(hopper(), { name: "end" })
  const second = yield* ActorSystem.spawn(hopper(undefined, end), { name: "second" })
  return yield* ActorSystem.spawn(hopper(second, end), { name: "first" })
})

const traced = (program: Effect.Effect<void, unknown, ActorSystem.ActorSystem>, tracing = true) => {
  const { layer, spans } = recorder()
  return Effect.gen(function*() {
    yield* program
    yield* settle
    return spans
  }).pipe(Effect.provide(Layer.provideMerge(ActorSystem.layerLocal({ tracing }), layer)))
}

describe("tracing", () => {
  it.effect("law 54: the context passes from a tell to its handler, and to the messages and asks of this handler", () =>
    Effect.gen(function*() {
      const program = Effect.flatMap(
        chain,
        (first) => Effect.withSpan(ActorRef.tell(first, new Plain({ hops: 0 })), "caller")
      )
      const plain = "caller > synod.actor.Plain"
      expect(yield* traced(program)).toEqual([
        "caller",
        plain,
        `${plain} > synod.actor.Effectful`,
        `${plain} > synod.actor.Effectful > synod.actor.Get`
      ])
    }))

  it.effect("law 54: a message without a parent span creates no span, also if its actor was spawned inside one", () =>
    Effect.gen(function*() {
      const program = Effect.gen(function*() {
        const first = yield* Effect.withSpan(chain, "spawner")
        yield* ActorRef.tell(first, new Plain({ hops: 0 }))
        yield* ActorRef.tell(first, new Effectful({ hops: 0 }))
      })
      expect(yield* traced(program)).toEqual(["spawner"])
    }))

  it.effect("a span that is not sampled has no children, and a system without tracing creates no spans", () =>
    Effect.gen(function*() {
      const program = (name: string) =>
        Effect.flatMap(chain, (first) => Effect.withSpan(ActorRef.tell(first, new Plain({ hops: 0 })), name))
      expect(yield* traced(program("unsampled"))).toEqual(["unsampled"])
      expect(yield* traced(program("caller"), false)).toEqual(["caller"])
    }))

  it.effect("tracing does not change handlers: state, order, answers, declared failures and crashes", () =>
    Effect.gen(function*() {
      const program = Effect.gen(function*() {
        const ref = yield* ActorSystem.spawn(hopper())
        expect(yield* ActorRef.ask(ref, new Get())).toBe(0)
        yield* ActorRef.tell(ref, new Plain({ hops: 0 }))
        expect(yield* Effect.flip(ActorRef.ask(ref, new Get()))).toBe("again")
        yield* ActorRef.tell(ref, new Effectful({ hops: 0 }))
        expect(yield* ActorSystem.await(ref)).toMatchObject({ reason: { _tag: "Failed" } })
      })
      expect((yield* traced(Effect.withSpan(program, "caller"))).length).toBe(5)
    }))
})
