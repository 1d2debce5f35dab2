/** When a branch fails, the activities, children and queue items beside it end and are compensated. The loser of a race is still cut off. */
import { Effect, Schedule, Schema } from "effect"
import { DurableQueue, Workflow } from "effect/workflow"
import * as ActorQueues from "synod/durable/ActorQueues"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { expect } from "vitest"
import {
  body,
  capturing,
  declare,
  finish,
  interrupt,
  Job,
  race,
  signal,
  start,
  statusAfter,
  story,
  wait
} from "./office.js"

const Child = declare("Child")
const all = (...branches) => Effect.as(Effect.all(branches, { concurrency: "unbounded" }), "all")
const declined = Effect.delay(Effect.fail("no"), 100)
const slowly = Effect.sleep(2_000)

const trips = {
  "an activity fails": (hotel, step) => all(hotel, step("flight", declined)),
  "the body fails after an activity": (hotel, step) =>
    all(hotel, Effect.andThen(step("flight", Effect.sleep(100)), Effect.fail("no"))),
  "the body fails after a sleep": (hotel) => all(hotel, declined),
  "a signal makes it fail": (hotel) => all(hotel, Effect.flatMap(wait("no"), Effect.fail)),
  "a timeout makes it fail": (hotel, step) =>
    all(hotel, Effect.mapError(Effect.timeout(step("flight", Effect.never), 100), () => "no")),
  "its retries fail": (hotel, step) => all(hotel, Effect.retry(step("flight", declined), { times: 1 })),
  "two others fail": (hotel, step) => all(hotel, step("flight", declined), step("car", Effect.delay(declined, 100))),
  "it has a timeout itself": (hotel, step) => all(Effect.timeout(hotel, 60_000), step("flight", declined)),
  "it has a next step": (hotel, step) => all(Effect.andThen(hotel, step("never")), step("flight", declined)),
  "the failure is handled first": (hotel, step) =>
    Effect.tapError(all(hotel, step("flight", declined)), () => step("mail")),
  "the branches are nested": (hotel, step) => all(hotel, all(step("car", Effect.sleep(500)), step("flight", declined))),
  "both are in a race": (hotel, step) => race("r", [all(hotel, step("flight", declined))])
}

for (const [name, trip] of Object.entries(trips)) {
  for (const isKilled of [false, true]) {
    story(`a running step is compensated if ${name}, kill ${isKilled}`, function*({ host, log, step, undoable }) {
      const layer = body(function*() {
        return yield* trip(undoable("hotel", slowly), step)
      })
      let node = yield* host("a", layer)
      yield* node.run(Effect.andThen(start(), Effect.delay(signal("no"), 200)))
      if (isKilled) {
        yield* Effect.delay(node.kill, 800)
        node = yield* host("b", layer)
      }
      expect([yield* node.run(finish()), log.filter((one) => /hotel|never/.test(one))])
        .toEqual(["failed: no", ["hotel", ...isKilled ? ["hotel"] : [], "undo hotel"]])
    })
  }
}

const losses = {
  "a timeout": (hotel) => Effect.mapError(Effect.timeout(hotel, 100), () => "no"),
  "a timeout around branches": (hotel) => Effect.mapError(Effect.timeout(all(hotel, wait("never")), 100), () => "no"),
  "a race that fails": (hotel, step) => Effect.raceFirst(hotel, step("flight", declined)),
  "a race whose winner has handled a failure": (hotel, step) =>
    Effect.andThen(Effect.raceAll([hotel, Effect.ignore(step("flight", declined))]), Effect.fail("no"))
}

for (const [name, loss] of Object.entries(losses)) {
  story(`${name} cuts its activity off`, function*({ host, log, step, undoable }) {
    const a = yield* host(
      "a",
      body(function*() {
        return yield* loss(undoable("hotel", Effect.never), step)
      })
    )
    expect([yield* a.run(Effect.timeout(finish(), 5_000)), log.filter((one) => /hotel/.test(one))]).toEqual([
      "failed: no",
      ["hotel"]
    ])
  })
}

const obstacles = {
  "waits for a signal": (step) => step("hotel", wait("never")),
  "hangs under a timeout": (step) => Effect.ignore(Effect.timeout(step("hotel", Effect.never), 5_000)),
  "retries without end": (step) => step("hotel", Effect.retry(Effect.fail("down"), Schedule.spaced(1_000)))
}

for (const [name, obstacle] of Object.entries(obstacles)) {
  story(`an activity that ${name} does not hold a failure up`, function*({ host, step }) {
    const a = yield* host(
      "a",
      body(function*() {
        return yield* all(obstacle(step), step("flight", declined))
      })
    )
    expect(yield* a.run(Effect.timeout(finish(), 60_000))).toBe("failed: no")
  })
}

story("a restart begins at the step that has failed beside another", function*({ host, step }) {
  let isFull = true
  const flight = step("flight", Effect.suspend(() => isFull ? declined : Effect.void))
  const a = yield* host("a", Job.toLayer(() => all(step("hotel", slowly), flight)))
  yield* a.run(finish())
  isFull = false
  const { revision } = yield* a.run(ActorWorkflows.previewRestart(Job, "a", { undone: [] }))
  yield* a.run(ActorWorkflows.restart(Job, "a", { revision, undone: [] }))
  expect(yield* a.run(finish())).toBe("all")
})

story("the children of a failed parent are interrupted, and end before its compensations", function*(office) {
  const { host, log, step, undoable } = office
  const a = yield* host("a", [
    body(function*() {
      yield* undoable("trip")
      return yield* all(Child.execute({ id: "c" }), step("flight", Effect.delay(declined, 500)))
    }),
    body(function*() {
      const undo = Effect.delay(Effect.sync(() => void log.push("cancelled")), 20_000)
      yield* Workflow.withCompensation(step("hotel"), () => Effect.ignore(step("cancel", undo)))
      return yield* wait("never")
    }, Child)
  ])
  expect([yield* a.run(finish()), yield* a.run(finish("c", Child)), log.slice(-2)])
    .toEqual(["failed: no", "interrupted", ["cancelled", "undo trip"]])
})

const Queue = DurableQueue.make({
  name: "hotels",
  payload: { id: Schema.String },
  idempotencyKey: ({ id }) => id,
  success: Schema.String,
  error: Schema.String
})

/** How a body has a hotel booked elsewhere, and the layer that books it. */
const delegates = {
  child: [Child.execute({ id: "c" }), (log, work, step) => Child.toLayer(() => step("hotel", work))],
  item: [
    DurableQueue.process(Queue, { id: "c" }),
    (log, work) => DurableQueue.worker(Queue, () => Effect.as(Effect.suspend(() => (log.push("hotel"), work)), "ok"))
  ]
}
const withQueues = { actors: [ActorQueues.store()] }

for (const [kind, [book, layerOf]] of Object.entries(delegates)) {
  const hotelOf = (step) => Workflow.withCompensation(book, () => Effect.ignore(step("undo hotel")))
  const endings = [
    ...Object.entries(trips).map(([name, trip]) => [name, trip, signal("no"), "failed: no"]),
    ["the body is interrupted", (hotel) => Effect.andThen(hotel, wait("never")), interrupt(), "interrupted"]
  ]

  for (const [name, trip, event, outcome] of endings) {
    for (const isKilled of [false, true]) {
      story(`a running ${kind} is compensated if ${name}, kill ${isKilled}`, function*({ host, log, step }) {
        const work = Effect.map(slowly, () => log.push("booked"))
        const layers = [Job.toLayer(() => trip(hotelOf(step), step)), layerOf(log, work, step)]
        let node = yield* host("a", layers, withQueues)
        yield* node.run(Effect.andThen(start(), Effect.delay(event, 200)))
        if (isKilled) {
          yield* Effect.delay(node.kill, 800)
          node = yield* host("b", layers, withQueues)
        }
        expect(yield* node.run(Effect.timeout(finish(), 300_000))).toBe(outcome)
        // the item of a lost worker may be dropped before it has succeeded
        const isDropped = kind === "item" && isKilled && !log.includes("booked")
        expect(log.filter((one) => /booked|undo hotel|never/.test(one))).toEqual(
          isDropped ? [] : ["booked", "undo hotel"]
        )
      })
    }
  }

  story(`the retry of a failed ${kind} is a defect`, function*({ host, log, step }) {
    const parent = capturing(Job).toLayer(() => Effect.retry(book, { times: 3 }))
    const a = yield* host("a", [parent, layerOf(log, declined, step)], withQueues)
    expect([yield* a.run(finish()), log]).toEqual([expect.stringMatching(/^died: .* Put the retry into/), ["hotel"]])
  })

  story(`a further wait for a cancelled ${kind} is a defect`, function*({ host, step }) {
    const parent = capturing(Job).toLayer(() => Effect.catch(all(book, step("flight", declined)), () => book))
    const a = yield* host("a", [parent, Child.toLayer(() => wait("never"))], withQueues)
    expect(yield* a.run(finish())).toMatch(/^died: .* was cancelled when a branch beside it failed/)
  })
}

story("a restart offers an item again that a failure has cancelled", function*({ host, log, step }) {
  let isFull = true
  const [book, workerOf] = delegates.item
  const parent = Job.toLayer(() => all(book, step("flight", Effect.suspend(() => isFull ? declined : Effect.void))))
  const a = yield* host("a", parent, withQueues)
  expect(yield* a.run(finish())).toBe("failed: no")
  isFull = false
  yield* host("b", [parent, workerOf(log, Effect.void)], withQueues)
  const { revision } = yield* a.run(ActorWorkflows.previewRestart(Job, "a", { undone: [] }))
  yield* a.run(ActorWorkflows.restart(Job, "a", { revision, undone: [] }))
  expect([yield* a.run(finish()), log.toSorted()]).toEqual(["all", ["flight", "flight", "hotel"]])
})

story("a defect beside a child does not interrupt it", function*({ host }) {
  const parent = Job.toLayer(() => all(Child.execute({ id: "c" }), Effect.delay(Effect.die("bug"), 100)))
  const a = yield* host("a", [parent, Child.toLayer(() => wait("go"))])
  yield* a.run(start())
  expect(yield* statusAfter(a, 5_000, "c", Child)).toBe("waiting")
}, { crashes: true })
