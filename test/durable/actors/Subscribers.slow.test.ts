import { Effect, Fiber, Stream } from "effect"
import { DurableActor } from "synod"
import { expect } from "vitest"
import { call, puppet, range, story, together } from "./stage.js"
import { all } from "./worker.js"

const Feed = puppet("Feed", { publish: (self, count) => range(Number(count)).forEach((n) => self.publish(`${n}`)) })

const numbers = (count) =>
  Effect.flatMap(
    DurableActor.ref(Feed, "x"),
    (ref) => all(Stream.map(Stream.take(DurableActor.events(ref, { after: 0 }), count), ({ number }) => number - 1))
  )

/** A story whose second argument lists the reads of events. */
const counting = (name, body) => {
  const reads = []
  const scan = (store) => (ranges) => {
    for (const one of ranges) if (one.table === "events") reads.push(one)
    return store.scan(ranges)
  }
  story(name, (stage) => (reads.length = 0, body(stage, reads)), { wrap: (store) => ({ ...store, scan: scan(store) }) })
}

story("a subscriber does not wait behind a full mailbox and a hung handler", function*({ host }) {
  const a = yield* host("a", [Feed], { mailboxCapacity: 2 })
  yield* a.run(call(Feed, "x", "publish 3"))
  yield* Effect.replicateEffect(Effect.delay(Effect.forkChild(a.run(call(Feed, "x", "hang"))), 10), 3)
  expect(yield* Effect.delay(Effect.timeout(a.run(numbers(3)), 100), 10)).toEqual([0, 1, 2])
})

counting("subscribers that catch up together share their reads", function*({ host }, reads) {
  const a = yield* host("a", [Feed])
  yield* a.run(call(Feed, "x", "publish 300"))
  expect(yield* a.run(together(range(20), () => numbers(300)))).toEqual(Array(20).fill(range(300)))
  expect(reads).toHaveLength(2)
})

counting("subscribers that are a few events behind cause no read", function*({ caller, cluster, host }, reads) {
  const [a, b] = [yield* host("a", [Feed]), yield* caller("b", [Feed])]
  yield* cluster.slow(a, b, 50)
  const subscribers = yield* Effect.forkChild(b.run(together(range(5), () => numbers(40))))
  yield* Effect.delay(a.run(Effect.replicateEffect(Effect.delay(call(Feed, "x", "publish 1"), 10), 40)), 200)
  expect(yield* Fiber.join(subscribers)).toEqual(Array(5).fill(range(40)))
  expect(reads).toEqual([])
})
