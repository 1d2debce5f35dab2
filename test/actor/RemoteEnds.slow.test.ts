/** What is under way when a session ends. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as TestClock from "effect/testing/TestClock"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import type * as Network from "synod/network/Network"
import { isDone, settle } from "./instances.js"
import { a, Add, b, counter, letters, memory, sent, system, told, Total } from "./remoteSupport.js"

class Numbers extends Actor.StreamRequest("Numbers", { success: Schema.Int }) {}
const Source = Actor.make("source", { messages: [Numbers, Total], initial: () => 0 }).on({
  Numbers: (n) => Actor.reply(Stream.range(1, 1e9, 1), n),
  Total: (n) => Actor.reply(n, n)
})

const pass = (millis: number) =>
  Effect.replicateEffect(Effect.andThen(settle, TestClock.adjust(250)), millis / 250).pipe(Effect.andThen(settle))

/** Two nodes. The test can make their network lose all frames, and keep a connection to a node that has closed. */
const stage = Effect.gen(function*() {
  const inner = yield* memory({ serialise: true })
  const link = { isCut: false, lingers: false }
  const join: Network.NetworkService["join"] = (options) =>
    Effect.map(inner.join(options), (endpoint) => ({
      ...endpoint,
      send: (to, message) => link.isCut || (link.lingers && !endpoint.reachable(to)) || endpoint.send(to, message),
      reachable: (to) => link.lingers || endpoint.reachable(to)
    }))
  const scope = yield* Effect.acquireRelease(Scope.make(), (scope) => Scope.close(scope, Exit.void))
  const far = yield* Scope.provide(system({ ...inner, join }, b, [a]), scope)
  const near = yield* system({ ...inner, join }, a, [b])
  yield* pass(250)
  return { far, near, link, close: Scope.close(scope, Exit.void) }
})

/** Reads the first batch of a stream, and the rest after `meanwhile`. Returns how the stream ends. */
const readAround = (ref: ActorRef.ActorRef<Numbers>, meanwhile: Effect.Effect<unknown>) =>
  Effect.gen(function*() {
    const pull = yield* Stream.toPull(ActorRef.stream(ref, new Numbers()))
    yield* Effect.andThen(pull, meanwhile)
    return told(yield* Effect.exit(Effect.forever(pull)))
  })

it.effect("law 66: a stream of a lost session ends with NodeLost, also if it is read after the return", () =>
  Effect.gen(function*() {
    const { far, link, near } = yield* stage
    const ref = sent(yield* far.spawn(Source), near)
    const cut = (isCut: boolean, millis: number) => Effect.suspend(() => (link.isCut = isCut, pass(millis)))
    expect(yield* readAround(ref, Effect.andThen(cut(true, 7_000), cut(false, 2_000))))
      .toBe("! ActorTerminated NodeLost")
    expect(yield* ActorRef.ask(ref, new Total())).toBe(0)
  }))

it.effect("law 66: a stream of a stopped actor ends with Stopped, also if it is read after its node has left", () =>
  Effect.gen(function*() {
    const { close, far, near } = yield* stage
    const ref = sent(yield* far.spawn(Source), near)
    expect(yield* readAround(ref, Effect.andThen(close, settle))).toBe("! ActorTerminated Stopped")
  }))

it.effect("what is sent between the goodbye of a node and the end of its connection fails with that end", () =>
  Effect.gen(function*() {
    const { close, far, link, near } = yield* stage
    const [ref, dead] = [sent(yield* far.spawn(counter()), near), yield* letters(near)]
    link.lingers = true
    yield* Effect.andThen(close, settle)
    const asker = yield* Effect.forkChild(Effect.exit(ActorRef.ask(ref, new Total(), { timeout: "1 hour" })))
    const sender = yield* Effect.forkChild(Effect.replicateEffect(ActorRef.tell(ref, new Add({ n: 1 })), 300))
    yield* settle
    link.lingers = false
    yield* pass(500)
    expect([yield* isDone(sender), yield* isDone(asker), dead.length]).toEqual([true, true, 301])
    expect(told(yield* Fiber.join(asker))).toBe("! ActorTerminated NodeLost")
  }))
