/** Tests how very many actors share the turns of the event loop. Time is the amount of work, not real time. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import { Dispatcher, eventLoop, type Turns } from "synod/actor/Dispatcher"
import type { Self } from "synod/actor/Self"
import * as Supervision from "synod/actor/Supervision"
import { turn } from "../virtualTime.js"
import { deadLetters, settle } from "./support.js"

class Ping extends Actor.Message("Ping", { n: Schema.Int }) {}
class Get extends Actor.Request("Get", { success: Schema.Int }) {}

const many = 1_000
/** The length of a turn in milliseconds. */
const allowed = 20

/** Each start and each termination counts as a millisecond of work. */
const working = () => {
  const work = { millis: 0 }
  const one = Effect.sync(() => void work.millis++)
  const behavior = Actor.make("one", {
    messages: [Ping],
    initial: () => Effect.as(Effect.acquireRelease(one, () => one), 0)
  }).on({
    Ping: (): number => {
      throw new Error("fell")
    }
  })
  const turns: Turns = { ...eventLoop, now: () => work.millis, maxMillis: 2 * allowed }
  return { work, behavior, system: Layer.provide(ActorSystem.layerLocal(), Layer.succeed(Dispatcher, turns)) }
}

/** Returns the maximum amount of work between two turns of the event loop while an effect runs. */
const longestTurn = <A, E, R>(work: { readonly millis: number }, effect: Effect.Effect<A, E, R>) =>
  Effect.suspend(() => {
    let [before, longest, isOver] = [work.millis, 0, false]
    const look = () => {
      longest = Math.max(longest, work.millis - before)
      before = work.millis
      if (!isOver) setImmediate(look)
    }
    setImmediate(look)
    return Effect.map(effect, () => {
      isOver = true
      return Math.max(longest, work.millis - before)
    })
  })

/**
 * Tolerance: the clock is read only at every 16th start, and the ends of two slices may lie between two checks of the
 * test.
 */
const bound = 2 * (allowed + 17)

const spawnMany = <E, R>(spawn: Effect.Effect<unknown, E, R>) => Effect.replicateEffect(spawn, many, { discard: true })

describe("law 58: very many actors let the event loop run in time", () => {
  it.effect("when one fiber starts them, and when their system closes", () =>
    Effect.gen(function*() {
      const { behavior, system, work } = working()
      const scope = yield* Scope.make()
      const context = yield* Layer.buildWithScope(system, scope)
      const spawn = Effect.provide(spawnMany(ActorSystem.spawn(behavior)), context)
      expect(yield* longestTurn(work, spawn)).toBeLessThanOrEqual(bound)
      expect(yield* longestTurn(work, Scope.close(scope, Exit.void))).toBeLessThanOrEqual(bound)
      expect(work.millis).toBe(2 * many)
    }))

  it.effect("when their parent stops", () => {
    const { behavior, system, work } = working()
    const parent = Actor.make("parent", {
      messages: [Ping],
      initial: (self: Self<Ping>) => Effect.as(Effect.orDie(spawnMany(self.spawn(behavior))), 0)
    }).on({ Ping: (n) => n })
    return Effect.gen(function*() {
      const ref = yield* ActorSystem.spawn(parent)
      expect(yield* longestTurn(work, ActorSystem.stop(ref))).toBeLessThanOrEqual(bound)
      expect(work.millis).toBe(2 * many)
    }).pipe(Effect.provide(system))
  })

  it.effect("when their group restarts all of them", () => {
    const { behavior, system, work } = working()
    const children = Array.from({ length: many }, (_, i) => ({ id: `${i}`, behavior }))
    return Effect.gen(function*() {
      const group = yield* ActorSystem.spawnGroup(Supervision.group({ strategy: "one-for-all", children }))
      const restart = Effect.andThen(
        ActorRef.tell(group.children["0"]!, new Ping({ n: 0 })),
        Effect.repeat(turn, { until: () => work.millis >= 3 * many })
      )
      expect(yield* longestTurn(work, restart)).toBeLessThanOrEqual(bound)
    }).pipe(Effect.provide(system))
  })

  it.effect("and an actor that starts under `runSync` does not wait", () =>
    Effect.gen(function*() {
      const runtime = yield* Effect.context<ActorSystem.ActorSystem>()
      const { behavior } = idle()
      for (let i = 0; i < 100; i++) Effect.runSyncWith(runtime)(ActorSystem.spawn(behavior))
      const { stats } = yield* ActorSystem.ActorSystem
      expect(yield* stats).toMatchObject({ spawned: 100 })
    }).pipe(
      Effect.provide(
        Layer.provide(ActorSystem.layerLocal(), Layer.succeed(Dispatcher, { ...eventLoop, maxMillis: -1 }))
      )
    ))
})

const idle = () => {
  const seen: Array<string> = []
  const behavior = Actor.make("idle", { messages: [Ping, Get], initial: () => 0 }).on({
    Ping: (state, { n }) =>
      Effect.sync(() => {
        seen.push(`${n}`)
        return state + 1
      }),
    Get: (state) => Actor.reply(state, state)
  })
  return { seen, behavior }
}

describe("the turn of an actor includes", () => {
  /** A dispatcher whose turns the test triggers. */
  const byHand = () => {
    const soon: Array<() => void> = []
    const turns: Turns = { ...eventLoop, soon: (turn) => void soon.push(turn) }
    return { soon, system: Layer.provide(ActorSystem.layerLocal(), Layer.succeed(Dispatcher, turns)) }
  }

  it.effect("the effects of its handlers, if they do not wait", () => {
    const { soon, system } = byHand()
    const { behavior, seen } = idle()
    return Effect.gen(function*() {
      const ref = yield* ActorSystem.spawn(behavior)
      for (let n = 0; n < 3; n++) ActorRef.unsafeTell(ref, new Ping({ n }))
      soon.shift()!()
      expect(seen).toEqual(["0", "1", "2"])
    }).pipe(Effect.provide(system))
  })

  it.effect("law 46: a stop without a drain does not wait for its turn: a ready actor terminates immediately, and its messages are reported", () => {
    const { system } = byHand()
    const { behavior, seen } = idle()
    return Effect.gen(function*() {
      const letters = yield* deadLetters
      const ref = yield* ActorSystem.spawn(behavior, { drain: "dead-letter" })
      ActorRef.unsafeTell(ref, new Ping({ n: 0 }))
      const stopping = yield* Effect.forkChild(ActorSystem.stop(ref))
      yield* settle
      expect(stopping.pollUnsafe()).not.toBe(undefined)
      expect([seen, letters.map(({ reason }) => reason)]).toEqual([[], ["terminated"]])
    }).pipe(Effect.scoped, Effect.provide(system))
  })

  it.effect.each(["waits", "has mail", "is told afterwards"])(
    "an incarnation whose fiber is interrupted from outside while it %s ends exactly once",
    (when) =>
      Effect.gen(function*() {
        let fiber: Fiber.Fiber<unknown, unknown> | undefined
        const behavior = Actor.make("found", { messages: [Ping], initial: () => 0 }).on({
          Ping: (n) =>
            Effect.sync(() => {
              fiber = Fiber.getCurrent()
              return n + 1
            })
        })
        const ref = yield* ActorSystem.spawn(behavior)
        for (let n = 0; n < 3; n++) {
          ActorRef.unsafeTell(ref, new Ping({ n }))
          yield* settle
        }
        if (when === "has mail") ActorRef.unsafeTell(ref, new Ping({ n: 3 }))
        fiber!.interruptUnsafe()
        if (when === "is told afterwards") ActorRef.unsafeTell(ref, new Ping({ n: 3 }))
        expect(yield* ActorSystem.await(ref)).toMatchObject({ reason: { _tag: "Stopped" } })
        const { stats } = yield* ActorSystem.ActorSystem
        expect(yield* stats).toMatchObject({ ended: 1, deadLetters: when === "waits" ? 0 : 1 })
      }).pipe(Effect.provide(ActorSystem.layerLocal()))
  )

  it.effect("a crash of afterBatch is handled by the supervision, which may let the actor continue", () => {
    let isBad = false
    const behavior = Actor.make("batcher", {
      messages: [Ping, Get],
      initial: () => 0,
      afterBatch: (n) => {
        if (!isBad) return n
        isBad = false
        throw new Error("once")
      }
    }).on({
      Ping: (state) => {
        isBad = true
        return state + 1
      },
      Get: (state) => Actor.reply(state, state)
    })
    return Effect.gen(function*() {
      const ref = yield* ActorSystem.spawn(behavior, { supervision: Supervision.resume })
      ActorRef.unsafeTell(ref, new Ping({ n: 0 }))
      yield* settle
      expect(yield* ActorRef.ask(ref, new Get())).toBe(1)
    }).pipe(Effect.provide(ActorSystem.layerLocal()))
  })

  it.effect("an afterBatch that always throws is called once per batch if the actor continues", () => {
    let calls = 0
    const behavior = Actor.make("batcher", {
      messages: [Get],
      initial: () => 7,
      afterBatch: (): number => {
        calls++
        throw new Error("always")
      }
    }).on({ Get: (state) => Actor.reply(state, state) })
    return Effect.gen(function*() {
      const ref = yield* ActorSystem.spawn(behavior, { supervision: Supervision.resume })
      yield* settle
      expect(calls).toBe(1)
      for (let i = 0; i < 3; i++) expect(yield* ActorRef.ask(ref, new Get())).toBe(7)
      yield* settle
      expect(calls).toBe(4)
    }).pipe(Effect.provide(ActorSystem.layerLocal()))
  })
})
