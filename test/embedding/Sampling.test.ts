import { describe, expect, it } from "@effect/vitest"
import { Effect, Option, Schema, Tracer } from "effect"
import { Actor, ActorRef, ActorSystem } from "synod"
import * as Spans from "synod/fibers/Spans"
import { ask, Chain, durable, hosting, places, plain, Poke, remote, Run, run, until } from "./actors.js"

const traceId = "4bf92f3577b34da6a3ce929d0e0e4736"
const caller = (sampled: boolean, id = traceId) =>
  Tracer.externalSpan({ traceId: id, spanId: "00f067aa0ba902b7", sampled })

/** What a sampler sees of the parent of a new span. */
const parent = Effect.map(
  Effect.option(Effect.currentParentSpan),
  Option.match({ onNone: () => "none", onSome: (span) => `${span.traceId} ${span.sampled}` })
)

const traced = ActorSystem.layerLocal({ tracing: true })

describe.each([true, false])("the decision of a sampler (%s) travels", (sampled) => {
  const expected = `${traceId} ${sampled}`

  it.live("to a plain handler, and on with its messages", () =>
    Effect.gen(function*() {
      const last = yield* ActorSystem.spawn(plain(() => parent))
      const first = yield* ActorSystem.spawn(plain(() => Effect.all([parent, run(last)])))
      expect(yield* Effect.withParentSpan(run(first), caller(sampled))).toEqual([expected, expected])
      expect(yield* run(first)).toEqual(["none", "none"])
    }).pipe(Effect.provide(traced)))

  it.live("to an actor of another node, with an ask and with tells", () =>
    Effect.scoped(Effect.gen(function*() {
      const seen = []
      class Get extends Actor.Request("Get", { success: Schema.Void }) {}
      const look = Effect.map(parent, (span) => seen.push(span))
      const behavior = Actor.make("far", { messages: [Get, Poke], initial: () => 0 }).on({
        Get: (n) => Effect.as(look, Actor.reply(undefined, n)),
        Poke: () => look
      })
      const ref = yield* remote(behavior, { tracing: true, lostAfter: "1 minute" })
      const get = ActorRef.ask(ref, new Get(), { timeout: "1 minute" })
      const tells = Effect.forEach([1, 2, 3, 4, 5, 6], () => ActorRef.tell(ref, new Poke()))
      yield* Effect.withParentSpan(Effect.all([get, tells, get]), caller(sampled))
      expect(seen).toEqual(Array(8).fill(expected))
    })))

  it.live("to a durable handler, and on with its sends, jobs and reminders", () => {
    const seen = {}
    const type = durable((place) => Effect.map(parent, (span) => seen[place] = span))
    return Effect.gen(function*() {
      yield* Effect.withParentSpan(ask(type, "x", new Chain()), caller(sampled))
      yield* until(() => places.every((place) => place in seen))
      expect(Object.values(seen)).toEqual(places.map(() => expected))
    }).pipe(Effect.provide(hosting([type], { tracing: true })))
  })
})

it.live("two callers that ask with the same object keep their own traces", () =>
  Effect.gen(function*() {
    const [ref, request] = [yield* ActorSystem.spawn(plain(() => Effect.delay(parent, 1))), new Run()]
    const asks = ["a", "b", "c"].map((id) => Effect.withParentSpan(ActorRef.ask(ref, request), caller(id !== "b", id)))
    expect(yield* Effect.all(asks, { concurrency: 3 })).toEqual(["a true", "b false", "c true"])
  }).pipe(Effect.provide(traced)))

it.live("a caller whose tracing is disabled makes no decision", () =>
  Effect.gen(function*() {
    const ref = yield* ActorSystem.spawn(plain(() => parent))
    const disabled = Effect.withTracerEnabled(Effect.withSpan(run(ref), "call"), false)
    expect(yield* disabled).toBe("none")
    expect(yield* Effect.withParentSpan(disabled, caller(true))).toBe(`${traceId} true`)
  }).pipe(Effect.provide(traced)))

it("a trace keeps the two fields of released versions, and an unsampled parent has a valid id", () => {
  const released = { traceId, spanId: "00f067aa0ba902b7" }
  expect(Spans.toTrace(caller(true))).toEqual(released)
  expect(Spans.fromTrace(released)).toMatchObject({ ...released, sampled: true })
  expect(Spans.toTrace(caller(false))).toEqual({ traceId, spanId: "0000000000000000" })
  expect(Spans.fromTrace(Spans.toTrace(caller(false))).spanId).toMatch(/^(?!0+$)[0-9a-f]{16}$/)
})
