/** The order, the loss and the limits of messages between actors of one node. */
import { describe, expect, it } from "@effect/vitest"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as FastCheck from "fast-check"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Mailbox from "synod/actor/Mailbox"
import type { Self } from "synod/actor/Self"
import { scaled } from "../scale.js"
import { adjust } from "../virtualTime.js"
import { deadLetters, settle } from "./support.js"

class Item extends Actor.Message("Item", { from: Schema.Int, n: Schema.Int }) {}
class Gate extends Actor.Message("Gate") {}
class Get extends Actor.Request("Get", { success: Schema.Array(Schema.Int) }) {}

/** An actor that stores its messages. `Gate` blocks the mailbox until the latch opens. */
const keeper = (latch: Effect.Effect<void>) =>
  Actor.make("keeper", { messages: [Item, Gate, Get], initial: (): ReadonlyArray<number> => [] }).on({
    Item: (seen, { n }) => [...seen, n],
    Gate: (seen) => Effect.as(latch, seen),
    Get: (seen) => Actor.reply(seen, seen)
  })

const local = <A, E>(program: Effect.Effect<A, E, ActorSystem.ActorSystem | Scope.Scope>) =>
  Effect.provide(program, ActorSystem.layerLocal())

describe("messaging", () => {
  it.effect("law 1: a receiver handles the messages of one sender in the order of sending, with plain and effectful handlers", () =>
    local(Effect.gen(function*() {
      const plans = yield* Effect.promise(() =>
        FastCheck.sample(
          FastCheck.array(FastCheck.tuple(FastCheck.nat(3), FastCheck.boolean()), { maxLength: 60 }),
          {
            numRuns: scaled(40),
            seed: 7
          }
        )
      )
      for (const plan of plans) {
        const seen: Array<Item> = []
        const receiver = yield* ActorSystem.spawn(
          Actor.make("receiver", { messages: [Item], initial: () => 0 }).on({
            Item: (count, item) => {
              seen.push(item)
              return item.n % 3 === 0 ? Effect.as(Effect.yieldNow, count + 1) : count + 1
            }
          })
        )
        let n = 0
        const senders = [0, 1, 2, 3].map((from) =>
          Effect.forEach(plan.filter(([sender]) => sender === from), ([, pauses]) =>
            Effect.andThen(
              pauses ? Effect.yieldNow : Effect.void,
              Effect.suspend(() => ActorRef.tell(receiver, new Item({ from, n: n++ })))
            ), { discard: true })
        )
        yield* Effect.all(senders, { concurrency: "unbounded", discard: true })
        yield* settle
        expect(seen.length).toBe(plan.length)
        for (const from of [0, 1, 2, 3]) {
          const own = seen.filter((item) => item.from === from).map((item) => item.n)
          expect(own).toEqual(own.toSorted((a, b) => a - b))
        }
      }
    })))

  it.effect("law 2: at most one handler is active, also while it waits; law 3: each handler sees the state that the last one returned", () =>
    local(Effect.gen(function*() {
      let active = 0
      let most = 0
      const states: Array<number> = []
      const actor = yield* ActorSystem.spawn(
        Actor.make("one", { messages: [Item], initial: () => 0 }).on({
          Item: (state, { n }) => {
            states.push(state)
            active++
            most = Math.max(most, active)
            const end = () => {
              active--
              return state + 1
            }
            return n % 2 === 0 ? Effect.map(Effect.yieldNow, end) : end()
          }
        })
      )
      for (let n = 0; n < 100; n++) ActorRef.unsafeTell(actor, new Item({ from: 0, n }))
      // and messages that arrive while a handler waits
      for (let n = 100; n < 200; n++) {
        yield* Effect.yieldNow
        ActorRef.unsafeTell(actor, new Item({ from: 0, n }))
      }
      yield* settle
      expect([most, active]).toEqual([1, 0])
      expect(states).toEqual(Array.from({ length: 200 }, (_, n) => n))
    })))

  it.effect("laws 4 and 5: below the capacity no message is lost or duplicated", () =>
    local(Effect.gen(function*() {
      const letters = yield* deadLetters
      const actor = yield* ActorSystem.spawn(keeper(Effect.void), { mailbox: Mailbox.bounded(1_000) })
      for (let n = 0; n < 1_000; n++) expect(ActorRef.unsafeTell(actor, new Item({ from: 0, n }))).toBe("enqueued")
      yield* settle
      expect(yield* ActorRef.ask(actor, new Get())).toEqual(Array.from({ length: 1_000 }, (_, n) => n))
      expect(letters).toEqual([])
    })))

  it.effect("laws 6 and 7: a tell to a terminated actor never fails, and each one is one dead letter", () =>
    local(Effect.gen(function*() {
      const letters = yield* deadLetters
      const seen: Array<number> = []
      const actor = yield* ActorSystem.spawn(
        Actor.make("mortal", { messages: [Item], initial: () => 0 }).on({
          Item: (state, { n }) => {
            seen.push(n)
            return state
          }
        })
      )
      yield* ActorSystem.stop(actor)
      yield* ActorRef.tell(actor, new Item({ from: 0, n: 1 }))
      expect(ActorRef.unsafeTell(actor, new Item({ from: 0, n: 2 }))).toBe("terminated")
      yield* settle
      expect(seen).toEqual([])
      expect(letters.map(({ message, reason, to }) => [message, reason, to.path])).toEqual([
        [new Item({ from: 0, n: 1 }), "terminated", actor.address.path],
        [new Item({ from: 0, n: 2 }), "terminated", actor.address.path]
      ])
    })))

  it.effect.each(["drop-newest", "drop-oldest", "fail"] as const)(
    "law 6: a tell to a full actor never fails (%s)",
    (overflow) =>
      local(Effect.gen(function*() {
        const letters = yield* deadLetters
        const actor = yield* ActorSystem.spawn(keeper(Effect.never), {
          mailbox: Mailbox.bounded(1, overflow),
          shutdown: 0
        })
        yield* ActorRef.tell(actor, new Gate())
        yield* settle
        for (const n of [0, 1, 2]) yield* ActorRef.tell(actor, new Item({ from: 0, n }))
        yield* settle
        expect(letters.map(({ reason }) => reason)).toEqual(["overflow", "overflow"])
      }))
  )

  it.effect("law 8: messages that are sent after spawn are handled after initial, also if initial waits", () =>
    local(Effect.gen(function*() {
      const order: Array<string> = []
      const ref = yield* ActorSystem.spawn(
        Actor.make("late", {
          messages: [Item],
          initial: () =>
            Effect.map(Effect.yieldNow, () => {
              order.push("initial")
              return 0
            })
        }).on({
          Item: (state) => {
            order.push("item")
            return state
          }
        })
      )
      ActorRef.unsafeTell(ref, new Item({ from: 0, n: 0 }))
      yield* settle
      expect(order).toEqual(["initial", "item"])
    })))

  it.effect("law 8: a waiting initial is done when spawn returns, and messages to a ref that it published wait for it", () =>
    local(Effect.gen(function*() {
      const order: Array<string> = []
      yield* ActorSystem.spawn(
        Actor.make("open", {
          messages: [Item],
          initial: (self: Self<Item>) =>
            Effect.sync(() => ActorRef.unsafeTell(self.ref, new Item({ from: 0, n: 0 }))).pipe(
              Effect.andThen(settle),
              Effect.map(() => order.push("initial"))
            )
        }).on({
          Item: (state) => order.push(`item in ${state}`)
        })
      )
      order.push("spawned")
      yield* settle
      expect(order.toSorted()).toEqual(["initial", "item in 1", "spawned"])
      expect(order[0]).toBe("initial")
    })))

  it.effect("law 9: a message of an actor to itself is handled after the current message", () =>
    local(Effect.gen(function*() {
      const order: Array<string> = []
      const ref = yield* ActorSystem.spawn(
        Actor.make("loop", { messages: [Item], initial: () => 0 }).on((self) => ({
          Item: (state, { n }) => {
            order.push(`begin ${n}`)
            if (n < 2) ActorRef.unsafeTell(self.ref, new Item({ from: 0, n: n + 1 }))
            order.push(`end ${n}`)
            return state
          }
        }))
      )
      ActorRef.unsafeTell(ref, new Item({ from: 0, n: 0 }))
      yield* settle
      expect(order).toEqual(["begin 0", "end 0", "begin 1", "end 1", "begin 2", "end 2"])
    })))

  for (
    const [overflow, verdicts, kept, lost] of [
      ["drop-newest", "dropped", [0, 1, 2], [3, 4]],
      ["fail", "dropped", [0, 1, 2], [3, 4]],
      ["drop-oldest", "enqueued", [2, 3, 4], [0, 1]],
      ["suspend", "dropped", [0, 1, 2], [3, 4]]
    ] as const
  ) {
    it.effect(`law 10: a mailbox of 3 never contains more; ${overflow} keeps ${kept.join(", ")} of 0 to 4`, () =>
      local(Effect.gen(function*() {
        const letters = yield* deadLetters
        const latch = yield* Deferred.make<void>()
        const actor = yield* ActorSystem.spawn(keeper(Deferred.await(latch)), { mailbox: Mailbox.bounded(3, overflow) })
        ActorRef.unsafeTell(actor, new Gate())
        yield* settle
        const said = [0, 1, 2, 3, 4].map((n) => ActorRef.unsafeTell(actor, new Item({ from: 0, n })))
        expect(said).toEqual(["enqueued", "enqueued", "enqueued", verdicts, verdicts])
        const full = yield* Effect.flip(ActorRef.ask(actor, new Get())).pipe(
          Effect.when(Effect.sync(() => overflow !== "drop-oldest"))
        )
        if (full._tag === "Some") expect(full.value._tag).toBe("MailboxFull")
        yield* Deferred.succeed(latch, undefined)
        yield* settle
        expect(yield* ActorRef.ask(actor, new Get())).toEqual(kept)
        expect(
          letters.filter(({ message }) => message instanceof Item).map((
            { message, reason }
          ) => [(message as Item).n, reason])
        )
          .toEqual(lost.map((n) => [n, "overflow"]))
      })))
  }

  it.effect("law 10, suspend: waiting senders enter in the order of their arrival", () =>
    local(Effect.gen(function*() {
      const latch = yield* Deferred.make<void>()
      const actor = yield* ActorSystem.spawn(keeper(Deferred.await(latch)), { mailbox: Mailbox.bounded(2, "suspend") })
      ActorRef.unsafeTell(actor, new Gate())
      yield* settle
      const sent: Array<number> = []
      const senders: Array<Fiber.Fiber<void>> = []
      for (let n = 0; n < 8; n++) {
        senders.push(
          yield* Effect.forkChild(Effect.map(ActorRef.tell(actor, new Item({ from: n, n })), () => sent.push(n)))
        )
        yield* settle
      }
      expect(sent).toEqual([0, 1])
      yield* Fiber.interrupt(senders[4]!)
      yield* Deferred.succeed(latch, undefined)
      yield* settle
      expect(sent).toEqual([0, 1, 2, 3, 5, 6, 7])
      expect(yield* ActorRef.ask(actor, new Get())).toEqual([0, 1, 2, 3, 5, 6, 7])
    })))

  it.effect("law 10, suspend: as many senders enter as there is room, and no later sender passes them", () =>
    local(Effect.gen(function*() {
      const verdicts: Array<string> = []
      const seen: Array<number> = []
      const actor = yield* ActorSystem.spawn(
        Actor.make("narrow", { messages: [Item, Gate], initial: () => 0 }).on((self: Self<Item | Gate>) => ({
          Item: (state, { n }) => {
            seen.push(n)
            // there is room for one message, and it belongs to the first waiting sender
            if (n === 2) verdicts.push(ActorRef.unsafeTell(self.ref, new Item({ from: 1, n: 100 })))
            return Effect.as(Effect.yieldNow, state)
          },
          Gate: (state) => Effect.as(settle, state)
        })),
        { mailbox: Mailbox.bounded(2, "suspend") }
      )
      const waiting = () => (actor as unknown as { readonly mailbox: { readonly length: number } }).mailbox.length
      let most = 0
      ActorRef.unsafeTell(actor, new Gate())
      const senders: Array<Fiber.Fiber<void>> = []
      for (let n = 0; n < 8; n++) {
        const sent = Effect.map(ActorRef.tell(actor, new Item({ from: 0, n })), () => {
          most = Math.max(most, waiting())
        })
        senders.push(yield* Effect.forkChild(sent))
      }
      yield* Fiber.joinAll(senders)
      yield* settle
      expect([most, verdicts]).toEqual([2, ["dropped"]])
      expect(seen).toEqual([0, 1, 2, 3, 4, 5, 6, 7])
    })))

  it.effect("law 11: a sender that waits for room is released when the receiver terminates", () =>
    local(Effect.gen(function*() {
      const letters = yield* deadLetters
      const actor = yield* ActorSystem.spawn(keeper(Effect.never), {
        mailbox: Mailbox.bounded(1, "suspend"),
        shutdown: "1 second"
      })
      ActorRef.unsafeTell(actor, new Gate())
      yield* settle
      ActorRef.unsafeTell(actor, new Item({ from: 0, n: 0 }))
      const waiting = yield* Effect.forkChild(ActorRef.tell(actor, new Item({ from: 0, n: 1 })))
      yield* settle
      expect(waiting.pollUnsafe()).toBeUndefined()
      const stopping = yield* Effect.forkChild(ActorSystem.stop(actor))
      yield* settle
      yield* adjust("1 second")
      yield* Fiber.join(stopping)
      yield* Fiber.join(waiting)
      yield* settle
      expect(
        letters.filter(({ message }) => message instanceof Item).map((
          { message, reason }
        ) => [(message as Item).n, reason])
      )
        .toEqual([[0, "terminated"], [1, "terminated"]])
    })))

  it.effect("law 12: a stop takes effect after the current message and before the waiting ones", () =>
    local(Effect.gen(function*() {
      const letters = yield* deadLetters
      const seen: Array<number> = []
      const actor = yield* ActorSystem.spawn(
        Actor.make("stopper", { messages: [Item], initial: () => 0 }).on((self) => ({
          Item: (state, { n }) => {
            seen.push(n)
            if (n === 1) self.stop()
            return state
          }
        }))
      )
      for (const n of [0, 1, 2, 3]) ActorRef.unsafeTell(actor, new Item({ from: 0, n }))
      const { reason } = yield* ActorSystem.await(actor)
      yield* settle
      expect([seen, reason._tag]).toEqual([[0, 1], "Stopped"])
      expect(letters.map(({ message, reason }) => [(message as Item).n, reason])).toEqual([
        [2, "terminated"],
        [3, "terminated"]
      ])
    })))

  it.effect("law 13: a subscriber to dead letters that throws affects no other", () =>
    local(Effect.gen(function*() {
      const system = yield* ActorSystem.ActorSystem
      const observer = yield* Effect.forkDetach(Stream.runForEach(system.deadLetters, () => Effect.die("observer")))
      yield* settle
      const actor = yield* ActorSystem.spawn(keeper(Effect.void))
      const dead = yield* ActorSystem.spawn(keeper(Effect.void))
      yield* ActorSystem.stop(dead)
      expect(ActorRef.unsafeTell(dead, new Item({ from: 0, n: 0 }))).toBe("terminated")
      yield* settle
      expect((yield* Fiber.await(observer))._tag).toBe("Failure")
      expect(ActorRef.unsafeTell(dead, new Item({ from: 0, n: 1 }))).toBe("terminated")
      yield* ActorRef.tell(actor, new Item({ from: 0, n: 5 }))
      expect(yield* ActorRef.ask(actor, new Get())).toEqual([5])
    })))

  it.effect("a chain of 20,000 actors is stack-safe", () =>
    local(Effect.gen(function*() {
      const done = yield* Deferred.make<number>()
      let next: ActorRef.ActorRef<Item> | undefined
      for (let i = 0; i < 20_000; i++) {
        const target = next
        next = yield* ActorSystem.spawn(
          Actor.make("link", { messages: [Item], initial: () => 0 }).on({
            Item: (state, { n }) => {
              if (target === undefined) Deferred.doneUnsafe(done, Effect.succeed(n))
              else ActorRef.unsafeTell(target, new Item({ from: 0, n: n + 1 }))
              return state
            }
          })
        )
      }
      ActorRef.unsafeTell(next!, new Item({ from: 0, n: 0 }))
      expect(yield* Deferred.await(done)).toBe(19_999)
    })))
})
