/** A wait for a semaphore that cannot end is a deadlock, and one that can end is not. */
import { Effect, Exit, Fiber, FiberSet, Layer, Logger, Scope } from "effect"
import { DistributedLock } from "synod"
import { expect } from "vitest"
import { exclusive, locks, soon, start, story } from "./fencing.js"

const limited = (size: number, units = 1, options = {}) => (body) =>
  locks((all) => all.semaphore("s", size).withPermits(units, options)(body))
const take = (size: number) => locks((all) => all.semaphore("s", size).take(1))
const after = (seconds: number, effect) => Effect.delay(effect, seconds * 1_000)
const pause = (seconds: number) => after(seconds, Effect.void)
const forked = (effect) => Effect.flatMap(Effect.forkChild(effect), Fiber.join)

/** Runs the callers side by side, at three nodes in turn, and returns how they have ended. */
const endsOf = Effect.fnUntraced(function*(callers, count = 3, logger = Layer.empty) {
  const { nodes } = yield* start("raft", Layer.provide(DistributedLock.layer(), logger))
  yield* Effect.forEach(nodes, (node) => soon(node.run(exclusive(Effect.void))))
  const ends = callers.map((caller, i) =>
    nodes[i % count].run(Effect.match(caller, { onSuccess: () => "done", onFailure: ({ _tag }) => _tag }))
  )
  return yield* Effect.timeout(Effect.all(ends, { concurrency: "unbounded" }), "1 minute")
})

const ways = {
  "a nested call": (wait: number) => limited(3)(after(wait, limited(3)(Effect.void))),
  "a second take": (wait: number) => Effect.scoped(Effect.andThen(take(3), after(wait, take(3))))
}

for (const [way, twice] of Object.entries(ways)) {
  story(`of the holders that each want another permit by ${way}, only the last one fails`, function*() {
    const bystander = after(1.5, limited(3)(Effect.void))
    expect(yield* endsOf([twice(1), twice(2), twice(2.2), bystander])).toEqual(["done", "done", "LockDeadlock", "done"])
  })

  story(`holders that want another permit by ${way} wait for a holder that works`, function*() {
    expect(yield* endsOf([twice(1), twice(2), limited(3)(pause(10))])).toEqual(["done", "done", "done"])
  })
}

story("a holder that waits behind a larger request learns of the deadlock", function*() {
  const twice = limited(3)(after(2, limited(3)(Effect.void)))
  const large = after(1, limited(3, 2)(Effect.void))
  expect(yield* endsOf([twice, limited(3)(after(3, limited(3)(Effect.void))), large])).toEqual([
    "done",
    "LockDeadlock",
    "done"
  ])
})

story("a deadlock through a semaphore and a lock is found", function*() {
  const holder = limited(2)(after(1, exclusive(Effect.void)))
  const owner = exclusive(after(2, limited(2)(Effect.void)))
  expect(yield* endsOf([holder, holder, owner])).toEqual(["done", "done", "LockDeadlock"])
})

story("callers with one name as their owner wait for each other's permits", function*() {
  const caller = limited(2, 1, { owner: "importer" })(pause(5))
  expect(yield* endsOf([caller, caller, caller], 1)).toEqual(["done", "done", "done"])
})

const pass = Effect.gen(function*() {
  const scope = yield* Scope.make()
  yield* Scope.provide(take(2), scope)
  yield* Effect.forkDetach(after(5, Scope.close(scope, Exit.void)))
})

story("a fiber that passes its permits to workers waits for them", function*() {
  const producer = Effect.replicateEffect(pass, 4)
  expect(yield* endsOf([producer, producer])).toEqual(["done", "done"])
})

story("a holder waits for a permit that another node has passed to a worker", function*() {
  const nested = limited(2)(after(2, limited(2)(Effect.void)))
  expect(yield* endsOf([after(1, Effect.replicateEffect(pass, 2)), nested])).toEqual(["done", "done"])
})

story("a crawler that starts further pages in the background visits all", function*() {
  let visits = 0
  const crawl = Effect.scoped(Effect.gen(function*() {
    const pages = yield* FiberSet.make()
    const visit = (depth: number) => {
      const links = Effect.suspend(() => depth < 2 ? Effect.all([visit(depth + 1), visit(depth + 1)]) : Effect.void)
      return FiberSet.run(pages, Effect.map(limited(2)(Effect.andThen(links, pause(3))), () => visits++))
    }
    yield* Effect.all([visit(0), visit(0)])
    yield* FiberSet.awaitEmpty(pages)
  }))
  expect([yield* endsOf([crawl]), visits]).toEqual([["done"], 14])
})

story("holders that may be waiting for their forked fibers are logged", function*() {
  const lines: Array<string> = []
  const twice = Effect.timeout(limited(2)(after(1, forked(limited(2)(Effect.void)))), "20 seconds")
  const logger = Logger.layer([Logger.make(({ message }) => void lines.push(String(message)))])
  yield* endsOf([twice, twice], 3, logger)
  expect(lines.filter((line) => line.includes("that is a deadlock"))).toHaveLength(1)
})
