/** When the application's code fails, hangs or repeats, somebody is told. */
import { Cause, Effect, Exit, Layer, Logger, Metric, Redacted, References, Schedule, Tracer } from "effect"
import { Activity, Workflow } from "effect/workflow"
import { DurableActors } from "synod"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { details } from "synod/durable/workflows/internal/defects"
import { detailOfExit, exitOf, failureText, textOfExit } from "synod/durable/workflows/internal/exits"
import { expect, test } from "vitest"
import { operatorAt } from "../actors/operations/operator.js"
import { range } from "../actors/stage.js"
import {
  body,
  capturing,
  declare,
  finish,
  interrupt,
  Job,
  signal,
  sleep,
  start,
  stateOf,
  story,
  wait
} from "./office.js"

const troubles = (node, list = "stuck") =>
  Effect.map(operatorAt(node).report(), (report) => report[list].map(({ reason }) => reason))

/** Gives a function that reads how much each series of a metric has grown since now. All tests share one registry. */
const meter = Effect.map(Metric.snapshot, (before) => {
  const read = (all, name) =>
    all.filter(({ id }) => id === `synod_workflow_${name}`).map((
      { attributes: tags, state }
    ) => [[tags.node, tags.workflow, tags.activity, tags.outcome].filter(Boolean).join(" "), state.count])
  return (name) =>
    Effect.map(Metric.snapshot, (after) => {
      const earlier = new Map(read(before, name))
      return Object.fromEntries(
        read(after, name).map(([key, n]) => [key, n - (earlier.get(key) ?? 0)]).filter(([, n]) => n > 0)
      )
    })
})

function callLedger() {
  throw Object.assign(new TypeError("fetch failed", { cause: new Error("ECONNRESET") }), { status: 502 })
}
const bug = Effect.sync(() => callLedger())
const origin = /TypeError: fetch failed \{"status":502\}\n +at \S*callLedger.*caused by: Error: ECONNRESET/s

for (const place of ["the body", "an activity"]) {
  story(
    `a defect of ${place} is logged with its origin, and no replay logs it again`,
    function*({ host, logged, step }) {
      const a = yield* host(
        "a",
        body(function*() {
          yield* Workflow.withCompensation(step("debit"), () => sleep("undo", "5 minutes"))
          yield* place === "the body" ? bug : step("book", bug)
        }, capturing(Job))
      )
      expect(yield* a.run(Effect.all([finish("p-1"), finish("p-2")], { concurrency: 2 })))
        .toEqual(["died: fetch failed", "died: fetch failed"])
      expect(logged(/\(key "p-\d"\) has died of a defect/)).toEqual(range(2).map(() => expect.stringMatching(origin)))
      expect(logged(/attempt 1 of the activity "book"/)).toHaveLength(Number(place !== "the body"))
    },
    { crashes: true }
  )
}

story("a failed compensation, a failed finalizer and a suspension are logged", function*({ host, logged, step }) {
  const Held = declare("Held").annotate(Workflow.SuspendOnFailure, true)
  const a = yield* host("a", [
    body(function*(id) {
      if (id === "open") return yield* Effect.ensuring(Effect.sleep("50 seconds"), bug)
      yield* Workflow.withCompensation(step("debit"), () => step("refund", bug))
      return yield* Effect.fail("not paid")
    }, capturing(Job)),
    body(function*(id) {
      return yield* step("book", id === "bug" ? bug : Effect.fail("no"))
    }, Held)
  ])
  yield* a.run(Effect.all([finish(), start("open"), start("bug", Held), start("no", Held)]))
  yield* Effect.delay(a.run(interrupt("open")), 500)
  yield* Effect.sleep("5 seconds")
  for (const line of [/a compensation of .*"a"\) has failed/, /a finalizer of .*"open"\)/, /"bug"\) is suspended/]) {
    expect(logged(line)).toEqual([expect.stringMatching(origin)])
  }
  expect(yield* a.run(Effect.all([stateOf("bug", Held), stateOf("no", Held)])))
    .toMatchObject([{ failureKind: "defect" }, { failureKind: "error" }])
}, { crashes: true })

story("a compensation that waits is not replayed until it is woken", function*({ host, step }) {
  let runs = 0
  const a = yield* host(
    "a",
    body(function*() {
      runs++
      yield* Workflow.withCompensation(step("debit"), () => sleep("undo", "70 seconds"))
      return yield* Effect.fail("no")
    })
  )
  expect([yield* a.run(finish()), runs]).toEqual(["failed: no", 2])
})

test("a stored defect keeps its origin, is bounded, and hides secrets", () => {
  const stored = (error, maxBytes = 2 ** 20) => textOfExit(Exit.die(error), maxBytes, details.full)
  const error = Cause.squash(Effect.runSyncExit(bug).cause)
  expect(detailOfExit(stored(error))).toMatch(origin)
  expect(Cause.squash(exitOf(stored(error)).cause)).toMatchObject({ status: 502, cause: { message: "ECONNRESET" } })
  // 0.5.0 reads these two fields, and a small limit leaves only them
  expect(JSON.parse(stored(error, 100)).defects).toEqual([{ name: "TypeError", message: "fetch failed" }])
  const request = { url: "/pay", headers: { authorization: "hunter2" }, pin: Redacted.make("hunter2") }
  const large = Object.assign(new Error("large"), { request, body: "x".repeat(1e6), id: 1n })
  Object.assign(large, { cause: large, self: large })
  expect([stored(large).includes("/pay"), stored(large).includes("hunter2")]).toEqual([true, false])
  expect(stored(large).length).toBeLessThan(20_000)
  expect(failureText(Cause.die(large), details.full).length).toBeLessThanOrEqual(2_000)
  Object.defineProperty(error, "broken", { enumerable: true, get: callLedger })
  expect(detailOfExit(stored(error))).toContain("callLedger")
})

const loops = {
  "Effect.retry inside it": (step, call) => step("pay", Effect.retry(call, Schedule.spaced("1 second"))),
  "Effect.retry of attempts with timeouts": (step, call) =>
    step(
      "pay",
      Effect.retry(
        Effect.timeout(Effect.mapError(Effect.delay(call, 900), (text) => new Error(text)), 5_000),
        Schedule.spaced(100)
      ).pipe(Effect.orDie)
    ),
  "Effect.retry without a delay": (step, call) => step("pay", Effect.retry(Effect.delay(call, 1_000), { times: 1e9 })),
  "an uninterruptible Effect.retry with growing delays": (step, call) =>
    Effect.uninterruptible(step("pay", Effect.retry(call, Schedule.exponential("1 second")))),
  "Activity.retry": (step, call) => Activity.retry(step("pay", Effect.delay(call, 3_000)), { times: 1e9 }),
  "Activity.retry with durable sleeps": (step, call) =>
    Activity.retry(Effect.tapError(step("pay", call), () => Effect.sleep("90 seconds")), { times: 1e9 })
}

for (const [name, loop] of Object.entries(loops)) {
  story(`an activity with ${name} is stuck until it succeeds or is interrupted`, function*(office) {
    const { host, log, logged, step, undoable } = office
    let isDown = true
    const a = yield* host(
      "a",
      body(function*(id) {
        yield* undoable(`debit ${id}`)
        yield* loop(step, Effect.suspend(() => isDown ? Effect.fail("503") : Effect.void))
        return yield* step("mail", Effect.never)
      })
    )
    yield* a.run(Effect.all([start("a"), start("b")]))
    yield* Effect.sleep(300_500)
    expect(yield* troubles(a))
      .toEqual(range(2).map(() => expect.stringMatching(/^key "[ab]": the activity "pay" has failed \d+ times: 503/)))
    expect(logged(/of the activity "pay" .* has failed.*503/).length).toSatisfy((n) => n >= 3 && n <= 31)
    yield* a.run(interrupt())
    yield* Effect.sleep("15 seconds")
    expect([(yield* a.run(stateOf())).status, log.includes("undo debit a")]).toEqual(["interrupted", true])
    expect(logged(/is not retried/)).toHaveLength(Number(name.includes("Effect.retry")))
    isDown = false
    yield* Effect.sleep("5 minutes")
    expect([yield* troubles(a), yield* troubles(a, "slow")]).toEqual([
      [],
      ["key \"b\": the activity \"mail\" has not ended"]
    ])
    expect(logged(/the activity "mail" .* has not ended after/)).not.toEqual([])
  })
}

const afterFailures = (count, last = Effect.void) =>
  Effect.retry(Effect.suspend(() => count-- > 0 ? Effect.fail("503") : last), Schedule.spaced("1 second"))

const finishers = {
  "a retry that succeeds soon": () => afterFailures(8),
  "a long attempt": () => afterFailures(2, Effect.sleep("1 minute")),
  "a poll after a retry": () =>
    Effect.andThen(
      afterFailures(2),
      Effect.repeat(Effect.delay(Effect.ignore(Effect.fail("pending")), 1_000), { times: 60 })
    )
}

for (const [name, work] of Object.entries(finishers)) {
  story(`an interruption lets ${name} finish, and its compensation retry`, function*({ host, step }) {
    let refunds = 0
    const a = yield* host(
      "a",
      body(function*() {
        yield* Workflow.withCompensation(
          step("pay", work()),
          () => step("refund", afterFailures(30, Effect.sync(() => refunds++)))
        )
        return yield* wait("never")
      })
    )
    yield* a.run(start())
    yield* Effect.delay(a.run(interrupt()), 3_500)
    expect([yield* a.run(finish()), refunds]).toEqual(["interrupted", 1])
  })
}

story(
  "failures that the body has handled are no trouble, and code that hangs outside of an activity is slow",
  function*({ host, step }) {
    const a = yield* host(
      "a",
      body(function*(id) {
        if (id === "hangs") return yield* Effect.never
        yield* Effect.ignore(Activity.retry(step("mail", Effect.fail("503")), { times: 5 }))
        return yield* wait("go")
      })
    )
    yield* a.run(Effect.all([start(), start("hangs")]))
    yield* Effect.sleep("1 minute")
    expect([yield* troubles(a), yield* troubles(a, "slow")]).toEqual([
      [],
      ["key \"hangs\": code outside of an activity has not ended"]
    ])
  }
)

story("a slow retry is a trouble from its third failure, and not from the next attempt", function*({ host, step }) {
  const grown = yield* meter
  const slowly = (work) => Effect.retry(work, Schedule.spaced("5 minutes"))
  let failures = 2
  const recovers = slowly(Effect.suspend(() => failures-- > 0 ? Effect.fail("503") : Effect.void))
  const a = yield* host(
    "a",
    body(function*(id) {
      return yield* step(
        id,
        id === "down" ? slowly(Effect.fail("503")) : Effect.andThen(recovers, Effect.sleep("1 hour"))
      )
    })
  )
  const troubled = Effect.map(ActorWorkflows.list({ trouble: "retries" }), ({ items }) => items)
  yield* a.run(Effect.all([start("down"), start("up"), Effect.sleep("6 minutes")]))
  expect(yield* a.run(troubled)).toEqual([])
  expect(yield* grown("retries_total")).toEqual({ "a Job down": 2, "a Job up": 2 })

  yield* Effect.sleep("5 minutes")
  expect(yield* a.run(troubled)).toMatchObject([{ idempotencyKey: "down", cause: expect.stringContaining("503") }])
  expect(yield* grown("retries_total")).toEqual({ "a Job down": 3, "a Job up": 2 })
})

story("metrics count each execution and each attempt once, by outcome", function*({ host, step }) {
  const grown = yield* meter
  const a = yield* host(
    "a",
    body(function*(id) {
      yield* Workflow.withCompensation(
        step(`debit ${id.length}`, afterFailures(2)),
        () => id === "undo" ? bug : Effect.void
      )
      yield* sleep("replay", "2 minutes")
      return yield* step("pay", id === "good" ? Effect.void : id === "bug" ? bug : Effect.fail("no"))
    }, capturing(Job))
  )
  yield* a.run(Effect.forEach(["good", "good", "bug", "no", "undo"], (id) => finish(id)))
  expect(yield* grown("starts_total")).toEqual({ "a Job": 4 })
  expect(yield* grown("executions_total")).toEqual({
    "a Job success": 1,
    "a Job failure": 1,
    "a Job defect": 1,
    "a Job compensation_failed": 1
  })
  expect(yield* grown("activities_total")).toEqual({
    "a Job debit # success": 4,
    "a Job pay success": 1,
    "a Job pay failure": 2,
    "a Job pay defect": 1
  })
  expect(yield* grown("retries_total")).toEqual({ "a Job debit #": 8 })
  expect(yield* grown("execution_seconds")).toEqual({ "a Job": 4 })
  expect(yield* grown("activity_seconds")).toEqual({ "a Job debit #": 4, "a Job pay": 4 })
}, { crashes: true })

story("the names of activities make a bounded number of series", function*({ host, step }) {
  const grown = yield* meter
  const a = yield* host(
    "a",
    body(function*() {
      for (const i of range(120)) yield* step(i.toString(2).replaceAll("0", "o").replaceAll("1", "i"))
      return "done"
    })
  )
  yield* a.run(finish())
  const series = yield* grown("activities_total")
  expect([Object.keys(series).length, series["a Job (other) success"]]).toEqual([101, 20])
})

story("an execution is one trace across hosts, and its log lines have its key", function*({ start: launch, step }) {
  const [spans, lines, Child] = [[], [], declare("Child")]
  const tracer = Tracer.make({
    span: (options) => {
      spans.push(new Tracer.NativeSpan(options))
      return spans.at(-1)
    }
  })
  const logger = Logger.make(({ fiber, message }) => {
    if (String(message) === "hello") lines.push(fiber.getRef(References.CurrentLogAnnotations))
  })
  const hello = Effect.logWarning("hello")
  const layer = Layer.merge(
    body(function*() {
      yield* Workflow.withCompensation(step("debit", hello), () => step("refund", hello))
      yield* wait("go")
      yield* Child.execute({ id: "c" })
      yield* hello
      return yield* Activity.retry(step("pay", Effect.fail("no")), { times: 1 })
    }),
    Child.toLayer(() => step("check"))
  ).pipe(
    Layer.provideMerge(DurableActors.layer([ActorWorkflows.engine()], { tracing: true })),
    Layer.provide(
      Layer.merge(Layer.succeed(Tracer.Tracer, tracer), Logger.layer([logger], { mergeWithExisting: true }))
    )
  )
  const a = yield* launch("a", layer)
  const executionId = yield* a.run(Effect.withTracer(start(), tracer))
  yield* Effect.delay(a.stop, "5 seconds")
  const b = yield* launch("b", layer)
  yield* b.run(Effect.withTracer(Effect.withSpan(signal("go"), "webhook"), tracer))
  expect(yield* b.run(finish())).toBe("failed: no")
  const { traceId } = spans.find(({ name }) => name === "Job.execute")
  expect(spans.filter(({ name }) => /^(debit|check|pay|refund)$/.test(name)))
    .toMatchObject(["debit", "check", "pay", "pay", "refund"].map((name) => ({ name, traceId })))
  expect(lines).toMatchObject(range(3).map(() => ({ workflow: "Job", executionId, idempotencyKey: "a" })))
})

const causes = {
  "a patch that was rolled back": [
    (step) => Effect.flatMap(ActorWorkflows.patched("fraud"), () => step("screen")),
    (step) => step("pay"),
    /^its history has the patch "fraud", which this release lacks.*"screen"/
  ],
  "a random id in a name": [(step) => step("pay 4711"), (step) => step("pay 93f2"), /Only an id differs.*random value/],
  "a random branch": [(step, run) => step(run === 1 ? "left" : "right"), undefined, /This same code.*random value/],
  "a change behind a patch that is still there": [
    ...["left", "right"].map((name) => (step) => Effect.andThen(ActorWorkflows.patched("fraud"), step(name))),
    /^its history has the activity "left".* instead\. Deploy the code/
  ]
}

for (const [name, [first, second, cause]] of Object.entries(causes)) {
  story(`a blocked execution names its cause: ${name}`, function*({ host, step }) {
    let runs = 0
    const layerOf = (code) => Job.toLayer(() => Effect.andThen(code(step, ++runs), wait("go")))
    let node = yield* host("a", layerOf(first))
    yield* node.run(start())
    yield* Effect.sleep("5 seconds")
    if (second !== undefined) node = yield* Effect.andThen(node.stop, host("b", layerOf(second)))
    yield* node.run(signal("go"))
    expect((yield* Effect.delay(node.run(stateOf()), "5 seconds")).detail).toMatch(cause)
  })
}
