/** Work that nobody waits for takes no room in a mailbox or a stash, and no memory. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Schema from "effect/Schema"
import * as FastCheck from "fast-check"
import * as Actor from "synod/actor/Actor"
import { ask, tell, unsafeTell } from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import type { Cell } from "synod/actor/internal/Cell"
import * as Mailbox from "synod/actor/Mailbox"
import { property } from "../properties.js"
import { scaled } from "../scale.js"
import { isDone, local, pass, settle } from "./instances.js"

class Query extends Actor.Request("Query", { payload: { n: Schema.Int }, success: Schema.Int }) {}
class Owed extends Actor.Request("Owed", { success: Schema.Int }) {}
class Ready extends Actor.Message("Ready") {}
class Block extends Actor.Message("Block") {}

/** An actor that stashes queries until it is ready. `Block` occupies it until the latch opens. */
const gate = (mailbox: Mailbox.Mailbox) =>
  Effect.gen(function*() {
    const latch = yield* Latch.make()
    const served: Array<number> = []
    const behavior = Actor.make("gate", { messages: [Query, Owed, Ready, Block], initial: () => false }).on((self) => ({
      Query: (isReady, query) => {
        if (!isReady) return self.unsafeStash(query) ? Actor.later(isReady) : Actor.reply(-1, isReady)
        served.push(query.n)
        return Actor.reply(query.n, isReady)
      },
      Owed: (isReady) => Actor.later(isReady),
      Ready: () => (self.unstashAll(), true),
      Block: (isReady) => Effect.as(latch.await, isReady)
    }))
    const ref = yield* ActorSystem.spawn(behavior, { mailbox })
    return { cell: ref as unknown as Cell, latch, ref, served }
  })

describe("law 59: abandoned work frees its capacity", () => {
  it.effect("a sender that waits for a stash of expired asks enters when they expire", () =>
    Effect.gen(function*() {
      const { ref } = yield* gate(Mailbox.bounded(3))
      for (const n of [1, 2, 3]) yield* Effect.andThen(Effect.forkChild(ask(ref, new Query({ n }))), settle)
      const ready = yield* Effect.forkChild(tell(ref, new Ready()))
      yield* pass("4999 millis")
      expect(yield* isDone(ready)).toBe(false)
      yield* pass("1 millis")
      expect(yield* isDone(ready)).toBe(true)
      expect(yield* ask(ref, new Query({ n: 4 }))).toBe(4)
    }).pipe(local))

  const step = FastCheck.oneof(FastCheck.constantFrom("ask", "ask", "wait" as const), FastCheck.nat(20))
  property.effect(
    "an ask finds room exactly if fewer askers wait than the capacity, wherever their requests are",
    [FastCheck.array(step, { minLength: 10, maxLength: 30 }), FastCheck.nat(30), FastCheck.boolean()],
    ([steps, blockAt, dropsOldest]) =>
      Effect.gen(function*() {
        const capacity = 4
        const { cell, latch, ref, served } = yield* gate(
          Mailbox.bounded(capacity, dropsOldest ? "drop-oldest" : "fail")
        )
        let waiting: Array<
          { n: number; until: number; isStashed: boolean; fiber: Fiber.Fiber<unknown, unknown> }
        > = []
        let [now, isBlocked] = [0, false]
        for (const [n, step] of steps.entries()) {
          if (n >= blockAt && !isBlocked && waiting.length < capacity) {
            isBlocked = unsafeTell(ref, new Block()) === "enqueued"
          }
          yield* settle
          if (step === "ask") {
            const fiber = yield* Effect.forkChild(ask(ref, new Query({ n }), { timeout: 1_000 * (1 + n % 3) }))
            const oldest = waiting.find(({ isStashed }) => !isStashed)
            if (waiting.length === capacity && dropsOldest) waiting = waiting.filter((other) => other !== oldest)
            if (waiting.length < capacity) waiting.push({ n, fiber, until: now + 1 + n % 3, isStashed: !isBlocked })
            else expect(yield* Effect.flip(Fiber.join(fiber))).toMatchObject({ _tag: "MailboxFull" })
          } else if (step === "wait") {
            yield* pass("1 second")
            now++
            waiting = waiting.filter(({ until }) => until > now)
          } else if (waiting.length > 0) {
            yield* Fiber.interrupt(waiting.splice(Number(step) % waiting.length, 1)[0]!.fiber)
          }
          yield* settle
          for (const { fiber } of waiting) expect(yield* isDone(fiber)).toBe(false)
          expect(cell.mailbox.length + cell.more.stash.length).toBeLessThanOrEqual(2 * capacity + 1)
        }
        if (waiting.length === capacity) yield* Fiber.interrupt(waiting.pop()!.fiber)
        expect(unsafeTell(ref, new Ready())).toBe("enqueued")
        yield* latch.open
        yield* settle
        expect(served).toEqual(waiting.map(({ n }) => n))
      }).pipe(local),
    { fastCheck: { numRuns: scaled(12, 30), seed: 1 } }
  )

  it.effect("senders that gave up, and interrupted asks without a timeout, are not retained", () =>
    Effect.gen(function*() {
      const { cell, latch, ref } = yield* gate(Mailbox.bounded(1))
      const abandon = (effect: Effect.Effect<unknown, unknown>) =>
        Effect.replicateEffect(Effect.flatMap(Effect.tap(Effect.forkChild(effect), settle), Fiber.interrupt), 20)
      yield* abandon(Effect.suspend(() => ask(ref, new Owed(), { timeout: Infinity })))
      expect(cell.more.owed.size).toBe(0)
      yield* Effect.replicateEffect(Effect.andThen(tell(ref, new Block()), settle), 2)
      yield* abandon(tell(ref, new Ready()))
      expect(cell.more.senders.length).toBeLessThanOrEqual(1)
      yield* latch.open
    }).pipe(local))
})
