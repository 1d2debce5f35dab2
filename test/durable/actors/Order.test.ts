import { Deferred, Effect } from "effect"
import { expect } from "vitest"
import { call, message, notes, post, puppet, range, story, work } from "./stage.js"

const numbers = (count) => range(count).map((i) => String(i + 1))

story("a later send does not pass one that a full mailbox has declined", function*({ host }) {
  const Relay = puppet("Relay", {
    slow: (_, text) => Effect.as(Effect.sleep(10), text),
    send: (self, texts) => texts.split(" ").forEach((text) => self.send(Relay, "to", message(`slow ${text}`)))
  })
  const node = yield* host("a", [Relay], { mailboxCapacity: 1 })
  yield* node.run(post(Relay, "from", "send 1 2 3"))
  yield* node.run(Effect.delay(post(Relay, "from", "send 4"), 60))
  expect(yield* node.run(Effect.delay(notes(Relay, "to"), 10_000))).toEqual(numbers(4))
})

story("the next owner repeats more than nine waiting sends in their order", function*({ host }) {
  let isStuck = true
  const Relay = puppet("Relay", {
    wait: (_, text) => isStuck ? Effect.never : text,
    send: (self) => numbers(12).forEach((text) => self.send(Relay, "to", message(`wait ${text}`)))
  })
  const node = yield* host("a", [Relay])
  yield* node.run(post(Relay, "from", "send"))
  yield* node.kill
  isStuck = false
  const next = yield* host("b", [Relay])
  expect(yield* next.run(Effect.delay(notes(Relay, "to"), 10_000))).toEqual(numbers(12))
})

let commitMillis = 0
const wrap = (store) => ({ ...store, commit: (batches) => Effect.delay(store.commit(batches), commitMillis) })

story("each call of a handler waits until the earlier steps of its actor are durable", function*({ host }) {
  let arrivals = 0
  const Relay = puppet("Relay", {
    arrive: () => void arrivals++,
    forward: () => Effect.orDie(call(Relay, "to", "arrive", { eachAttempt: true }))
  })
  commitMillis = 0
  const node = yield* host("a", [Relay])
  yield* node.run(call(Relay, "from", "forward"))
  commitMillis = 1_000
  for (const words of ["note unconfirmed", "forward"]) yield* Effect.forkChild(node.run(call(Relay, "from", words)))
  yield* Effect.sleep(500)
  expect(arrivals).toBe(1)
  yield* Effect.sleep(5_000)
  expect(arrivals).toBe(2)
}, { wrap })

story("a job that succeeds while its cancellation is committed frees its place", function*({ host }) {
  const isCancelled = yield* Deferred.make()
  const Worker = puppet(
    "Worker",
    {
      start: (self, script) => self.run(work(`${script} done`), { name: script }),
      wait: () => Effect.andThen(Deferred.await(isCancelled), Effect.sleep(1)),
      cancel: (self) => Effect.as(Deferred.succeed(isCancelled, undefined), self.cancelJob("wait"))
    },
    { jobOptions: { Work: { concurrency: 1 } } }
  )
  const node = yield* host("a", [Worker])
  for (const words of ["start wait", "cancel", "start note"]) {
    yield* node.run(Effect.delay(post(Worker, "x", words), 100))
  }
  expect(yield* node.run(Effect.delay(notes(Worker, "x"), 1_000))).toEqual(["done"])
})

story("a node takes no answer to a call of its earlier start", function*({ caller, host }) {
  const Slow = puppet("Slow", { slow: (_, text) => Effect.delay(Effect.succeed(text), "2 seconds") })
  yield* host("a", [Slow])
  const b = yield* caller("b", [Slow])
  yield* Effect.forkChild(Effect.exit(b.run(call(Slow, "x", "slow first"))))
  yield* Effect.delay(b.kill, 200)
  const again = yield* caller(b, [Slow])
  expect(yield* again.run(call(Slow, "x", "slow second"))).toBe("second")
})
