import { expect } from "@effect/vitest"
import { Effect, Schema } from "effect"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import * as RateLimiter from "effect/persistence/RateLimiter"
import { DurableActors } from "synod"
import { dueRow } from "synod/cli/internal/actors/dueRow"
import * as ActorQueues from "synod/durable/ActorQueues"
import * as ActorRateLimits from "synod/durable/ActorRateLimits"
import { operatorAt } from "../operations/operator.js"
import { story, together } from "../stage.js"
import { forEachKind } from "./kinds.js"

const plain = PersistedQueue.make({ name: "plain", schema: Schema.String })
const offer = (value) => Effect.flatMap(plain, (queue) => queue.offer(value, { id: value }))
const take = Effect.flatMap(plain, (queue) => queue.take((value) => Effect.succeed(value)))
const withoutEngine = DurableActors.layer([ActorQueues.store(), ActorRateLimits.store()])

story("the reminders of queues and rate limits cannot be discarded", function*({ start }) {
  const a = yield* start("a", withoutEngine)
  yield* a.run(Effect.andThen(offer("x"), take))
  yield* a.run(Effect.flatMap(RateLimiter.RateLimiter, (one) => one.consume({ key: "k", limit: 1, window: 1_000 })))

  for (
    const [type, id, advice] of [
      ["WorkflowQueue", "plain", /terminate its execution/],
      ["WorkflowRateLimit", "FixedWindow/k", /purge/]
    ]
  ) {
    const [{ key }] = (yield* operatorAt(a).describe({ type, id })).reminders.items
    expect(yield* a.run(Effect.catch(DurableActors.discard(key), Effect.succeed))).toMatchObject({
      detail: expect.stringMatching(advice)
    })
  }
})

/** Returns the lines of `synod actors due --all`. */
const dueAt = (node, cursor?) =>
  Effect.gen(function*() {
    const page = yield* operatorAt(node).due({ cursor, limit: 2 })
    const entries = [...page.items, ...(page.queueItems ?? []).map((item) => ({ ...item, kind: "item" }))]
    const lines = entries.map((entry) => dueRow(entry).join(" | "))
    return page.cursor === null ? lines : [...lines, ...yield* dueAt(node, page.cursor)]
  })

forEachKind("due names the work that a paused store would run", function*({ host, kind, restorePaused }) {
  const a = yield* host("a", () => Effect.never)
  yield* a.run(together(["pay1", "pay2", "pay3"], kind.begin))
  yield* Effect.delay(a.kill, 5_000)
  yield* restorePaused
  const b = yield* host("b")
  yield* Effect.sleep(60_000)
  yield* b.run(kind.end("pay2"))
  yield* Effect.sleep(1_000)

  const lineOf = (id) =>
    expect.stringMatching(
      kind.label === "job" || kind.label === "stream"
        ? `^job/.* Owner ${id} `
        : `^workflows terminate \\w+ ${id} .*${kind.label === "item" ? `Tasks.*{"id":"${id}"}` : "its next steps"}$`
    )
  const lines = yield* dueAt(b)
  expect(lines).toEqual(expect.arrayContaining([lineOf("pay1"), lineOf("pay3")]))
  expect(lines).toHaveLength(2)
})

story("an operator withdraws an item of a plain queue that due lists", function*({ start }) {
  const a = yield* start("a", withoutEngine)
  const other = Effect.flatMap(PersistedQueue.make({ name: "other", schema: Schema.Int }), (queue) => queue.offer(1))
  yield* a.run(Effect.all([offer("x"), offer("y"), offer("z"), other]))
  const lines = yield* dueAt(a)
  expect(lines).toHaveLength(4)

  const [, json] = /^ask WorkflowQueue plain Withdraw '(.*)'/.exec(lines.find((line) => line.endsWith("item x \"x\"")))!
  yield* operatorAt(a).ask({ type: "WorkflowQueue", id: "plain", tag: "Withdraw", json })
  expect(yield* dueAt(a)).toHaveLength(3)
  expect(yield* a.run(take)).toBe("y")
})
