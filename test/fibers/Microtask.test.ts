/** Each law also runs on the plain form of Effect. If that form keeps the law one day, ours can go. */
import { describe, expect, it } from "@effect/vitest"
import { Deferred, Effect, Exit, Fiber, Latch, Queue, Scope, Stream } from "effect"
import * as Microtask from "synod/fibers/Microtask"
import { interrupt } from "synod/fibers/resumption"
import * as Streams from "synod/fibers/Streams"
import { settle } from "../virtualTime.js"

/** Makes a wait, and the function that ends it. */
type Wait = () => readonly [wait: Effect.Effect<unknown>, wake: () => void]

const onCallback = (callback): Wait => () => {
  let wake
  return [callback((resume) => void (wake = resume)), () => wake(Effect.void)]
}

const onDeferred = (wait): Wait => () => {
  const deferred = Deferred.makeUnsafe<void>()
  return [wait(deferred), () => Deferred.doneUnsafe(deferred, Effect.void)]
}

const onFiber = (wait): Wait => () => {
  const fiber = Effect.runFork(Effect.never)
  return [wait(fiber), () => fiber.interruptUnsafe()]
}

const onLatch = (make): Wait => () => {
  const latch = make()
  return [latch.await, () => latch.openUnsafe()]
}

const onStream = (make): Wait => () => {
  let end
  return [Stream.runDrain(make((own) => end = own)), () => end()]
}

const runsInsideOfStep = (make: Wait) =>
  Effect.gen(function*() {
    const [wait, wake] = make()
    let isInStep = false
    const waiter = yield* Effect.forkChild(Effect.map(wait, () => isInStep))
    yield* settle

    isInStep = true
    wake()
    isInStep = false
    return yield* Fiber.join(waiter)
  })

describe("no fiber runs in the middle of the step that wakes it", () => {
  it.live.each(
    [
      ["a callback", onCallback(Microtask.callback), onCallback(Effect.callback)],
      ["a Deferred", onDeferred(Microtask.awaitDeferred), onDeferred(Deferred.await)],
      ["a fiber", onFiber(Microtask.awaitFiber), onFiber(Fiber.await)],
      ["a latch", onLatch(() => new Microtask.Latch()), onLatch(() => Latch.makeUnsafe())],
      [
        "the end of a stream",
        onStream((keep) => Streams.sliding(1, (_, end) => (keep(end), () => {}))),
        onStream((keep) => Stream.callback((queue) => Effect.sync(() => keep(() => Queue.endUnsafe(queue)))))
      ]
    ] as const
  )("when it waits for %s", ([, ours, plain]) =>
    Effect.gen(function*() {
      expect(yield* runsInsideOfStep(ours)).toBe(false)
      expect(yield* runsInsideOfStep(plain)).toBe(true)
    }))

  it.live("when it is interrupted, and it runs nothing but its finalizers afterwards", () =>
    Effect.gen(function*() {
      const eventsOf = Effect.fnUntraced(function*(stop) {
        const events: Array<string> = []
        const [wait, wake] = onCallback(Microtask.callback)()
        const fiber = yield* Effect.map(wait, () => events.push("woken")).pipe(
          Effect.ensuring(Effect.sync(() => events.push("finalizer"))),
          Effect.forkChild
        )
        yield* settle

        stop(fiber)
        wake()
        events.push("end of the step")
        expect(Exit.hasInterrupts(yield* Fiber.await(fiber))).toBe(true)
        return events
      })
      expect(yield* eventsOf(interrupt)).toEqual(["end of the step", "finalizer"])
      expect(yield* eventsOf((fiber) => fiber.interruptUnsafe())).toEqual(["finalizer", "end of the step"])
    }))
})

const takesTurn = (effect: Effect.Effect<unknown, never, Scope.Scope>) =>
  Effect.gen(function*() {
    let hasTurned = false
    const turn = setImmediate(() => hasTurned = true)
    yield* effect
    clearImmediate(turn)
    return hasTurned
  })

const joined = (fork) => Effect.flatMap(fork(Effect.void), Fiber.join)

const inScope = (forkIn) => Effect.flatMap(Effect.scope, (scope) => joined(forkIn(scope)))

const thrice = (forever) =>
  Effect.suspend(() => {
    let runs = 0
    return Effect.flip(forever(Effect.suspend(() => ++runs === 3 ? Effect.fail("done") : Effect.void)))
  })

const taken = (make) =>
  Effect.flatMap(make, (queue) => {
    queueMicrotask(() => Queue.offerUnsafe(queue, 1))
    return Queue.take(queue)
  })

describe("the event loop", () => {
  it.live.each(
    [
      ["a yield", Microtask.yieldNow, Effect.yieldNow],
      ["a loop", thrice(Microtask.forever), thrice(Effect.forever)],
      ["a child", joined(Microtask.forkChild), joined(Effect.forkChild)],
      ["a detached fiber", joined(Microtask.forkDetach), joined(Effect.forkDetach)],
      ["a fiber of the Scope", joined(Microtask.forkScoped), joined(Effect.forkScoped)],
      ["a fiber of a given Scope", inScope(Microtask.forkIn), inScope(Effect.forkIn)],
      ["the taker of a queue", taken(Microtask.queue()), taken(Queue.make())]
    ] as const
  )("need not turn for %s", ([, ours, plain]) =>
    Effect.gen(function*() {
      expect(yield* takesTurn(ours)).toBe(false)
      expect(yield* takesTurn(plain)).toBe(true)
    }))

  it.live("turns while a fiber spins", () => Effect.raceFirst(Microtask.forever(Effect.void), Effect.sleep(1)))
})

it.live.each(
  [
    ["forkChild", Microtask.forkChild, Effect.forkChild],
    ["forkDetach", Microtask.forkDetach, Effect.forkDetach]
  ] as const
)(
  "the child that %s makes in an uninterruptible region runs to its end",
  ([, ours, plain]) =>
    Effect.gen(function*() {
      const endOf = Effect.fnUntraced(function*(fork) {
        const child = yield* Effect.uninterruptible(fork(settle))
        yield* Fiber.interrupt(child)
        return child.pollUnsafe()._tag
      })
      expect([yield* endOf(ours), yield* endOf(plain)]).toEqual(["Success", "Failure"])
    })
)

it.live("the interruption of a disconnected effect does not wait for its finalizers", () =>
  Effect.gen(function*() {
    const release = yield* Latch.make()
    const ended = yield* Latch.make()
    const slow = Effect.ensuring(Effect.never, Effect.andThen(release.await, ended.open))
    const fiber = yield* Effect.forkChild(Microtask.disconnect(slow))
    yield* settle

    yield* Fiber.interrupt(fiber)
    expect(ended.isOpen()).toBe(false)
    yield* Effect.andThen(release.open, ended.await)
  }))

it("a root fiber does not start on the stack of its caller", async () => {
  let hasRun = false
  const fiber = Microtask.runForkWith(Effect.runSync(Effect.context()), Effect.sync(() => hasRun = true))
  expect(hasRun).toBe(false)
  expect(await Effect.runPromise(Fiber.join(fiber))).toBe(true)
})
