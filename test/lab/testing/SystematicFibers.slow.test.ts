import { Deferred, Effect, Fiber, Latch, Queue, Schema, Semaphore } from "effect"
import { Actor, ActorRef, ActorSystem } from "synod"
import { Systematic } from "synod/testing"
import { describe, expect, it } from "vitest"

class Add extends Actor.Message("Add", { text: Schema.String }) {}
class Append extends Actor.Request("Append", { payload: { text: Schema.String }, success: Schema.String }) {}
const Line = Actor.make("Line", { messages: [Add, Append], initial: () => "" }).on({
  Add: (line, { text }) => line + text,
  Append: (line, { text }) => Actor.reply(line + text, line + text)
})

interface Senders {
  readonly tell: (text: string) => Effect.Effect<unknown>
  readonly ask: (text: string) => Effect.Effect<unknown>
}
type Program = (senders: Senders) => Effect.Effect<unknown, unknown, ActorSystem.ActorSystem>

/** Returns the coverage, and each order in which one actor has received the texts of the program. */
const search = async (program: Program) => {
  const lines = new Set<string>()
  const whole = Effect.gen(function*() {
    const line = yield* ActorSystem.spawn(Line)
    const ask = (text: string) => Effect.orDie(ActorRef.ask(line, new Append({ text })))
    yield* program({ ask, tell: (text) => ActorRef.tell(line, new Add({ text })) })
    lines.add(yield* ask(""))
  })
  const coverage = await Effect.runPromise(Systematic.explore(Effect.provide(whole, ActorSystem.layerLocal())))
  return { ...coverage, lines: [...lines].sort().join(" ") }
}

const names = ["a", "b", "c"]
const unbounded = { concurrency: "unbounded" } as const
const together = (...effects: ReadonlyArray<Effect.Effect<unknown, unknown>>) => Effect.all(effects, unbounded)
const permutations = "abc acb bac bca cab cba"

/** Each of three fibers sends after `wait`. All of them wait before `release` runs. */
const woken = (wait: Effect.Effect<unknown>, release: Effect.Effect<unknown>, { tell }: Senders) =>
  together(...names.map((name) => Effect.andThen(wait, tell(name))), Effect.delay(release, 1))

/** Two branches that send, and then wait until they are interrupted. */
const hanging = (tell: Senders["tell"]) =>
  [Effect.andThen(tell("a"), Effect.never), Effect.andThen(tell("b"), Effect.never)] as const

const forkAtOnce = <A, E>(effect: Effect.Effect<A, E>) => Effect.forkChild(effect, { startImmediately: true })

const withChildren = (fork: typeof forkAtOnce): Program => ({ tell }) =>
  Effect.gen(function*() {
    const children = [yield* fork(tell("a")), yield* fork(tell("b"))]
    yield* tell("c")
    yield* Effect.forEach(children, Fiber.join)
  })

const programs: ReadonlyArray<readonly [name: string, lines: string, orders: number, program: Program]> = [
  ["asks in Effect.all", permutations, 6, ({ ask }) => together(...names.map(ask))],
  ["tells in Effect.forEach", permutations, 6, ({ tell }) => Effect.forEach(names, tell, unbounded)],
  ["a limited concurrency", "abc acb bac bca", 4, ({ ask }) => Effect.forEach(names, ask, { concurrency: 2 })],
  ["no concurrency", "abc", 1, ({ tell }) => Effect.forEach(names, tell)],
  ["branches in branches", permutations, 6, ({ tell }) => together(together(tell("a"), tell("b")), tell("c"))],
  [
    "two messages of each branch",
    "abxy axby axyb xaby xayb xyab",
    6,
    ({ tell }) => together(Effect.forEach(["a", "b"], tell), Effect.forEach(["x", "y"], tell))
  ],
  ["a race", "ab ba", 2, ({ tell }) => Effect.race(Effect.delay(Effect.void, 1), Effect.race(...hanging(tell)))],
  ["timeouts", permutations, 6, ({ ask }) => together(...names.map((name) => Effect.timeout(ask(name), "1 hour")))],
  ["children and their parent", permutations, 6, withChildren(Effect.forkChild)],
  ["children that start at once, and their parent", permutations, 6, withChildren(forkAtOnce)],
  ["fibers that a Deferred wakes", permutations, 6, (senders) =>
    Effect.flatMap(
      Deferred.make<void>(),
      (gate) => woken(Deferred.await(gate), Deferred.succeed(gate, undefined), senders)
    )],
  [
    "a fiber that a Deferred wakes, and the one that wakes it",
    "ab ba",
    2,
    ({ tell }) =>
      Effect.flatMap(Deferred.make<void>(), (gate) =>
        together(
          Effect.andThen(Deferred.await(gate), tell("a")),
          Effect.delay(Effect.andThen(Deferred.succeed(gate, undefined), tell("b")), 1)
        ))
  ],
  [
    "fibers that a latch wakes",
    permutations,
    6,
    (senders) => Effect.flatMap(Latch.make(), (latch) => woken(latch.await, latch.open, senders))
  ],
  ["fibers that a queue wakes", permutations, 6, (senders) =>
    Effect.flatMap(
      Queue.unbounded<number>(),
      (queue) => woken(Queue.take(queue), Queue.offerAll(queue, [1, 2, 3]), senders)
    )],
  ["fibers that a semaphore wakes", permutations, 6, (senders) =>
    Effect.flatMap(
      Semaphore.make(0),
      (semaphore) => woken(semaphore.take(1), semaphore.release(3), senders)
    )],
  ["fibers that take turns with one permit", permutations, 6, ({ ask }) =>
    Effect.flatMap(
      Semaphore.make(1),
      (semaphore) => together(...names.map((name) => semaphore.withPermits(1)(ask(name))))
    )],
  ["fibers that sleep with the only permit", permutations, 6, ({ ask }) =>
    Effect.flatMap(
      Semaphore.make(1),
      (semaphore) => together(...names.map((name) => semaphore.withPermits(1)(Effect.delay(ask(name), 1))))
    )],
  ["workers that take what they send from a queue", permutations, 6, ({ ask }) =>
    Effect.gen(function*() {
      const queue = yield* Queue.unbounded<string>()
      yield* Queue.offerAll(queue, names)
      yield* together(...names.map(() => Effect.flatMap(Queue.take(queue), ask)))
    })],
  [
    "a fiber that completes a Deferred, and one that awaits it later",
    "ab ba",
    2,
    ({ ask }) =>
      Effect.flatMap(Deferred.make<void>(), (gate) =>
        together(
          Effect.andThen(Deferred.succeed(gate, undefined), ask("b")),
          Effect.andThen(Deferred.await(gate), ask("a"))
        ))
  ],
  [
    "fibers that wait for a third",
    permutations,
    6,
    (senders) =>
      Effect.flatMap(Effect.forkChild(Effect.sleep(1)), (third) => woken(Fiber.join(third), Effect.void, senders))
  ],
  ["fibers that timers wake", permutations, 6, (senders) => woken(Effect.sleep(1), Effect.void, senders)],
  [
    "fibers that promises wake",
    permutations,
    6,
    (senders) => woken(Effect.promise(() => Promise.resolve()), Effect.void, senders)
  ],
  ["the finalizers of interrupted branches", "ab ba", 2, ({ tell }) =>
    Effect.timeoutOption(
      together(...["a", "b"].map((name) => Effect.onInterrupt(Effect.never, () => tell(name)))),
      1
    )],
  ["branches of a handler", permutations, 8, ({ tell }) =>
    Effect.gen(function*() {
      const Fan = Actor.make("Fan", { messages: [Append], initial: () => 0 }).on({
        Append: () => Effect.as(Effect.forEach(["a", "b"], tell, unbounded), Actor.reply("", 0))
      })
      const fan = yield* ActorSystem.spawn(Fan)
      yield* together(ActorRef.ask(fan, new Append({ text: "" })), tell("c"))
    })]
]

describe("a systematic search", () => {
  it.each(programs)("runs each order of %s", async (_, lines, orders, program) => {
    expect(await search(program)).toMatchObject({ lines, orders, isComplete: true })
  })

  it("lets each ask of a race win", async () => {
    const winners = new Set<unknown>()
    await search(({ ask }) => Effect.map(Effect.race(ask("a"), ask("b")), (line) => winners.add(line)))
    expect(winners).toEqual(new Set(["a", "b"]))
  })

  it("fails as incomplete if fibers of another runtime send", async () => {
    const foreign = search(({ ask }) => Effect.promise(() => Effect.runPromise(together(...names.map(ask)))))
    await expect(foreign).rejects.toThrow(/^unknown: .*Effect.runPromise/)
  })

  it("lets a child that starts at once run before its parent", async () => {
    const coverage = await search(({ tell }) =>
      Effect.gen(function*() {
        let hasStarted = false
        yield* forkAtOnce(Effect.sync(() => hasStarted = true))
        expect(hasStarted).toBe(true)
        yield* together(tell("a"), tell("b"))
      })
    )
    expect(coverage).toMatchObject({ orders: 2, isComplete: true })
  })
})
