/** The laws of actors that concern races, each under many schedules. */
import { describe, expect } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Random from "effect/Random"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Mailbox from "synod/actor/Mailbox"
import * as Supervision from "synod/actor/Supervision"
import * as Deterministic from "synod/lab/testing/Deterministic"
import { fromEnvironment } from "synod/lab/testing/Vitest"
import * as FaultInjection from "synod/network/FaultInjection"
import { it } from "synod/testing"
import { a, b, counter, memory, sent, system, told, Total } from "../../actor/remoteSupport.js"
import { scaled } from "../../scale.js"

const schedules = { seeds: scaled(8, 50), timeout: scaled(300_000) }

class Item extends Actor.Message("Item", { from: Schema.Int, n: Schema.Int }) {}
class Boom extends Actor.Message("Boom") {}
class End extends Actor.Message("End", { reason: Schema.String }) {}
class Gone extends Actor.Message("Gone") {}
class Watch extends Actor.Message("Watch") {}
class Count extends Actor.Request("Count", { success: Schema.Int }) {}
class Slow extends Actor.Request("Slow", { success: Schema.Int, failure: Schema.String, payload: { n: Schema.Int } }) {}

const local = <A, E>(program: Effect.Effect<A, E, ActorSystem.ActorSystem | Scope.Scope>) =>
  Effect.provide(program, ActorSystem.layerLocal())

const together = (effects: ReadonlyArray<Effect.Effect<unknown, unknown, ActorSystem.ActorSystem>>) =>
  Effect.all(effects.map(Effect.exit), { concurrency: "unbounded" })

const numbers = (length: number) => Array.from({ length }, (_, n) => n)

const boom = (): never => {
  throw new Error("boom")
}
const allowsDefect = (defect: unknown) => defect instanceof Error && defect.message === "boom"

/**
 * Two actors send messages to one that sometimes crashes. The order of arrival depends on the schedule. Logging is
 * optional.
 */
const rivals = (logs: boolean) =>
  local(Effect.gen(function*() {
    const seen: Array<string> = []
    const judge = yield* ActorSystem.spawn(
      Actor.make("judge", { messages: [Item, Count], initial: () => 0 }).on({
        Item: (count, { from, n }) =>
          Effect.gen(function*() {
            if (logs) yield* Effect.log("hears", from, n)
            seen.push(`${from}.${n}`)
            return n === 1 ? boom() : count + 1
          }),
        Count: (count) => Actor.reply(count, count)
      }),
      { supervision: Supervision.restart() }
    )
    const tells = (from: number) =>
      Effect.gen(function*() {
        for (const n of numbers(3)) {
          yield* ActorRef.tell(judge, new Item({ from, n }))
          if (logs) yield* Effect.log("told", n)
        }
      })
    yield* together([tells(0), tells(1)])
    return [yield* ActorRef.ask(judge, new Count()), ...seen]
  }))

describe(`laws of actors under ${schedules.seeds} schedules each`, () => {
  it.sim(
    "law 1: a receiver handles the messages of one sender in order; law 2: it handles one message at a time",
    schedules,
    local(Effect.gen(function*() {
      const seen: Array<Item> = []
      let active = 0
      const receiver = yield* ActorSystem.spawn(
        Actor.make("receiver", { messages: [Item, Count], initial: () => 0 }).on({
          Item: (count, item) => {
            expect(++active).toBe(1)
            const end = () => {
              active--
              seen.push(item)
              return count + 1
            }
            return item.n % 3 === 0 ? Effect.map(Effect.yieldNow, end) : end()
          },
          Count: (count) => Actor.reply(count, count)
        }),
        { mailbox: Mailbox.bounded(3) } // most senders have to wait
      )
      yield* together(
        numbers(3).map((from) =>
          Effect.forEach(numbers(6), (n) => ActorRef.tell(receiver, new Item({ from, n })), { discard: true })
        )
      )
      yield* Effect.sleep(1) // an ask does not wait for room in the mailbox
      expect(yield* ActorRef.ask(receiver, new Count())).toBe(18)
      for (const from of numbers(3)) {
        expect(seen.filter((item) => item.from === from).map(({ n }) => n)).toEqual(numbers(6))
      }
    }))
  )

  it.sim(
    "law 14: after a crash the restarted actor handles the remaining messages in order; law 16: a second crash loses only its own message",
    { ...schedules, allowsDefect },
    local(Effect.gen(function*() {
      const seen: Array<number> = []
      const worker = yield* ActorSystem.spawn(
        Actor.make("worker", { messages: [Item, Count], initial: () => Effect.as(Effect.yieldNow, 0) }).on({
          Item: (handled, { n }) => {
            if (n % 5 === 1) return boom()
            if (n % 5 === 2) return Effect.andThen(Effect.yieldNow, Effect.sync(boom))
            seen.push(n)
            return n % 5 === 3 ? Effect.as(Effect.yieldNow, handled + 1) : handled + 1
          },
          Count: (handled) => Actor.reply(handled, handled)
        }),
        { supervision: Supervision.restart({ intensity: 10, period: "5 seconds" }) }
      )
      yield* Effect.forEach(numbers(11), (n) => ActorRef.tell(worker, new Item({ from: 0, n })), { discard: true })
      expect(yield* ActorRef.ask(worker, new Count())).toBe(3) // since the restart after message 7
      expect(seen).toEqual([0, 3, 4, 5, 8, 9, 10])
    }))
  )

  it.sim(
    "law 27: one watch causes one notification, whatever the order of watch, stop and crash",
    { ...schedules, allowsDefect },
    local(Effect.gen(function*() {
      const target = yield* ActorSystem.spawn(
        Actor.make("target", { messages: [Boom], initial: () => 0 }).on({ Boom: boom })
      )
      const watcher = yield* ActorSystem.spawn(
        Actor.make("watcher", { messages: [Watch, Gone, Count], initial: () => 0 }).on((self) => ({
          Watch: (ends) => {
            self.watch(target, () => new Gone())
            return ends
          },
          Gone: (ends) => ends + 1,
          Count: (ends) => Actor.reply(ends, ends)
        }))
      )
      yield* together([
        ActorRef.tell(watcher, new Watch()),
        ActorSystem.stop(target),
        ActorRef.tell(target, new Boom()),
        ActorSystem.stop(target)
      ])
      yield* Effect.sleep("1 second")
      expect(yield* ActorRef.ask(watcher, new Count())).toBe(1)
    }))
  )

  it.sim(
    "law 34: each ask ends in time with one of the five outcomes, while its target crashes, restarts and stops",
    { ...schedules, allowsDefect },
    local(Effect.gen(function*() {
      const target = yield* ActorSystem.spawn(
        Actor.make("target", { messages: [Slow], initial: () => Effect.as(Effect.sleep(10), 0) }).on({
          Slow: (state, { n }) =>
            n % 4 === 0
              ? Actor.reply(n, state)
              : n % 4 === 1
              ? Effect.fail("declared")
              : n % 4 === 2
              ? boom()
              : Effect.as(Effect.sleep("600 millis"), Actor.reply(n, state))
        }),
        { mailbox: Mailbox.bounded(6, "fail"), supervision: Supervision.restart({ intensity: 1, period: "5 seconds" }) }
      )
      const ask = (n: number) =>
        Effect.timed(Effect.exit(ActorRef.ask(target, new Slow({ n }), { timeout: "1 second" })))
      const [answers] = yield* Effect.all([
        Effect.forEach(numbers(8), (n) => Effect.andThen(Effect.sleep(n % 3), ask(n)), { concurrency: "unbounded" }),
        Effect.andThen(Effect.sleep("800 millis"), ActorSystem.stop(target))
      ], { concurrency: "unbounded" })
      for (const [elapsed, exit] of answers) {
        expect(Duration.toMillis(elapsed)).toBeLessThanOrEqual(1_000)
        if (Exit.isSuccess(exit)) continue
        const failure = Option.getOrThrow(Cause.findErrorOption(exit.cause))
        expect(["declared", "ActorTerminated", "AskTimeout", "MailboxFull"]).toContain(
          typeof failure === "string" ? failure : failure._tag
        )
      }
    }))
  )

  it.sim(
    "law 44: the finalizers of a child run before those of its parent, and once, whichever of them stops or crashes",
    { ...schedules, allowsDefect },
    local(Effect.gen(function*() {
      const ended: Array<string> = []
      const noting = (name: string) =>
        Effect.addFinalizer(() => Effect.andThen(Effect.sleep(1), Effect.sync(() => void ended.push(name))))
      const child = Actor.make("child", { messages: [Boom], initial: () => Effect.as(noting("child"), 0) }).on({
        Boom: boom
      })
      const parent = yield* ActorSystem.spawn(
        Actor.make("parent", {
          messages: [Boom],
          initial: (self) => Effect.as(Effect.andThen(noting("parent"), self.spawn(child)), 0)
        }).on({ Boom: boom })
      )
      yield* together([ActorSystem.stop(parent), ActorRef.tell(parent, new Boom()), ActorSystem.stop(parent)])
      expect(ended).toEqual(["child", "parent"])
    }))
  )

  it.sim(
    "law 5, law 7: each message is handled or becomes a dead letter, once, and none is handled after the notification of the termination",
    { ...schedules, allowsDefect },
    local(Effect.gen(function*() {
      const seen: Array<number> = []
      const target = yield* ActorSystem.spawn(
        Actor.make("target", { messages: [Item, Boom], initial: () => 0 }).on({
          Item: (count, { n }) => {
            seen.push(n)
            return n % 3 === 0 ? Effect.as(Effect.yieldNow, count + 1) : count + 1
          },
          Boom: boom
        }),
        { mailbox: Mailbox.bounded(4), supervision: Supervision.restart({ intensity: 1, period: "5 seconds" }) }
      )
      const { await: end, stats } = yield* ActorSystem.ActorSystem
      let atTheEnd = -1
      yield* together([
        ...numbers(3).map((from) =>
          Effect.forEach(numbers(5), (n) => ActorRef.tell(target, new Item({ from, n: 5 * from + n })))
        ),
        Effect.andThen(ActorRef.tell(target, new Boom()), ActorSystem.stop(target)),
        Effect.map(end(target), () => {
          atTheEnd = seen.length
        })
      ])
      expect(seen.length).toBe(atTheEnd)
      expect(new Set(seen).size).toBe(seen.length)
      // 15 items and a `Boom`, which is always either handled or a dead letter
      expect(seen.length + (yield* stats).deadLetters).toBe(16)
    }))
  )

  it.sim(
    "law 27, law 32, law 34: between nodes, whatever partitions occur, a watch causes one notification and an ask ends in time",
    schedules,
    Effect.gen(function*() {
      const { control, decorated } = yield* FaultInjection.make(yield* memory())
      const [here, there] = [yield* system(decorated, a), yield* system(decorated, b)]
      const at = (most: number) => Random.nextIntBetween(0, most, { halfOpen: true })
      const [cut, lasts, stops] = [yield* at(2_000), yield* at(8_000), yield* at(9_000)]
      const target = yield* here.spawn(counter(), { shutdown: 0 })
      const far = sent(target, there)
      const ends: Array<{ readonly reason: string; readonly millis: number }> = []
      yield* there.spawn(
        Actor.make("watcher", {
          messages: [End],
          initial: (self) => {
            self.watch(far, ({ reason }) => new End({ reason: reason._tag }))
            return 0
          }
        }).on({
          End: (n, { reason }) =>
            Effect.map(Clock.currentTimeMillis, (millis) => {
              ends.push({ reason, millis })
              return n + 1
            })
        })
      )
      const ask = Effect.timed(Effect.exit(ActorRef.ask(far, new Total(), { timeout: "2 seconds" })))
      const [answers] = yield* Effect.all([
        Effect.forEach(numbers(5), (n) => Effect.andThen(Effect.sleep(n * 1_500), ask), { concurrency: "unbounded" }),
        Effect.sleep(cut).pipe(
          Effect.andThen(control.isolate(a)),
          Effect.andThen(Effect.sleep(lasts)),
          Effect.andThen(control.heal)
        ),
        Effect.andThen(Effect.sleep(stops), here.stop(target))
      ], { concurrency: "unbounded" })
      yield* Effect.sleep("2 seconds")
      for (const [elapsed, exit] of answers) {
        expect(Duration.toMillis(elapsed)).toBeLessThanOrEqual(2_000)
        expect(told(exit)).toMatch(/^(= 0|! ActorTerminated (NodeLost|Stopped|NotFound)|! AskTimeout)$/)
      }
      expect(ends.length).toBe(1)
      const { millis, reason } = ends[0]!
      // suspected 2 to 3 seconds after the cut, and lost 3 seconds later
      if (reason === "Stopped") expect(Math.min(lasts, stops - cut)).toBeLessThan(6_000)
      else {
        expect(reason).toBe("NodeLost")
        expect(lasts).toBeGreaterThan(3_000)
        expect(millis - cut).toBeGreaterThan(3_000)
        expect(millis - cut).toBeLessThan(6_000)
      }
    })
  )

  it.effect(
    "law 55: the same seed gives the same trace, byte for byte, and the same result when logging is added",
    () =>
      Effect.gen(function*() {
        // three runs for each seed: a runtime that depends on earlier runs in one choice of a thousand fails within 200
        // seeds
        const seeds = fromEnvironment({ seeds: scaled(200) }).seeds ?? 0
        const orders = new Set<string>()
        for (let seed = 1; seed <= seeds; seed++) {
          const first = yield* Deterministic.run(rivals(false), { seed, allowsDefect, trace: true })
          expect(JSON.stringify(yield* Deterministic.run(rivals(false), { seed, allowsDefect, trace: true }))).toBe(
            JSON.stringify(first)
          )
          expect((yield* Deterministic.run(rivals(true), { seed, allowsDefect })).exit).toEqual(first.exit)
          orders.add(JSON.stringify(first.exit))
        }
        expect(orders.size).toBeGreaterThan(5)
      }),
    schedules.timeout
  )
})
