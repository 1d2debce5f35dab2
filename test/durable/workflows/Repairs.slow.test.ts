/** An operator who has only the key finds an execution, and repairs it. Sums of actors show what has taken effect. */
import { Effect } from "effect"
import { Activity, Workflow } from "effect/workflow"
import { DurableActors } from "synod"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { expect } from "vitest"
import { ask } from "../actors/bank.js"
import { outcomeOf, range, together } from "../actors/stage.js"
import { Add, Till } from "./histories.js"
import { body, capturing, declare, finish, interrupt, Job, race, signal, sleep, start, story, wait } from "./office.js"

const { describe, dismiss, list, previewRestart, retry } = ActorWorkflows
const Child = declare("Child")
const options = { actors: [Till] }

const add = (id, amount) => Effect.orDie(ask(Till, id, new Add({ amount }), { once: "add" }))
const sums = (...ids) => together(ids, (id) => add(id, 0))
const refusalOf = (call) => Effect.map(Effect.flip(call), ({ message }) => message)
const actionsOf = ({ steps }) => steps.map(({ action, name }) => `${action} ${name}`)
const stuck = Effect.map(DurableActors.DurableActors, (node) => JSON.stringify(node.report().stuck))

const restart = (choice = {}, id = "a", workflow = Job) =>
  Effect.tap(
    previewRestart(workflow, id, { undone: [], ...choice }),
    ({ revision }) => ActorWorkflows.restart(workflow, id, { undone: [], ...choice, revision })
  )

/** Dies the first `times` times. */
const buggy = (times = 1) => Effect.suspend(() => times-- > 0 ? Effect.die(new TypeError("a bug")) : Effect.void)

const debitOf = (step, name, before = Effect.void) =>
  Workflow.withCompensation(
    step(name, add(name, -5)),
    () => Effect.orDie(step(`refund ${name}`, Effect.andThen(before, add(name, 5))))
  )

story("a key finds its executions, also if the payload does not show it", function*({ caller, host }) {
  const Composed = declare("Composed", { idempotencyKey: ({ id }) => `order-${id}` })
  const a = yield* host("a", [Job, Composed].map((one) => capturing(one).toLayer(() => wait("go"))))
  yield* a.run(Effect.all([start("order-7"), start("order-8"), Effect.delay(start("7", Composed), 1_000)]))
  const c = yield* caller("c")
  expect((yield* c.run(list({ idempotencyKey: "order-7" }))).items).toMatchObject([
    { workflow: "Composed", executionId: yield* a.run(Composed.executionId({ id: "7" })) },
    { workflow: "Job", idempotencyKey: "order-7" }
  ])
  expect((yield* c.run(list({ idempotencyKey: "order" }))).items).toEqual([])
  yield* c.run(ActorWorkflows.terminate("Composed", "order-7"))
  expect(yield* a.run(finish("7", Composed))).toBe("interrupted")
})

story("the pages of the newest have each execution once, with its kind of failure", function*({ host }) {
  const ways = [Effect.succeed(""), Effect.fail("no"), Effect.die("bug"), wait("go")]
  const a = yield* host("a", [Job, Child].map((one) => capturing(one).toLayer(({ id }) => ways[Number(id) % 4])))
  for (const round of range(3)) {
    yield* a.run(together(range(16), (i) => start(`${16 * round + i}`, i < 12 ? Job : Child)))
    yield* Effect.sleep(3_000)
  }
  const pages = []
  do pages.push(yield* a.run(list({ order: "newest", limit: 5, cursor: pages.at(-1)?.cursor })))
  while (pages.at(-1).cursor !== null && pages.length < 12)
  const items = pages.flatMap((page) => page.items)
  const [times, keys] = [items.map((one) => one.startedAt), items.map((one) => Number(one.idempotencyKey))]
  expect(times).toEqual(times.toSorted((x, y) => y - x))
  expect(keys.toSorted((x, y) => x - y)).toEqual(range(48))
  expect(items.map((one) => one.failureKind)).toEqual(keys.map((key) => [null, "error", "defect", null][key % 4]))
  const defects = yield* a.run(list({ trouble: "defect", workflow: "Child" }))
  expect(defects.items.map((one) => one.idempotencyKey)).toEqual(["46", "30", "14"])
})

story("a wrong signal is refused, or can be replaced if the node could not check it", function*({ caller, host }) {
  const a = yield* host(
    "a",
    Job.toLayer(() => race("answer", [wait("paid"), Effect.as(sleep("patience", "3 days"), "late")]))
  )
  yield* a.run(Effect.all([start("a"), start("b"), start("c"), Effect.sleep(10_000)]))
  const send = (id, name, given) => ActorWorkflows.signal("Job", id, name, given)
  expect(yield* a.run(refusalOf(send("a", "payed", { value: "x" })))).toMatch(/it waits for "paid"/)
  expect(yield* a.run(refusalOf(send("a", "paid", { value: 5 })))).toMatch(/was not sent.*does not fit/)
  expect(yield* a.run(outcomeOf(send("a", "raceAll/answer", { force: true })))).toBe("Invalid")
  for (const isFirst of [true, false]) expect(yield* a.run(send("a", "paid", { value: "x" }))).toBe(isFirst)
  expect(yield* a.run(refusalOf(send("a", "paid", { value: "y" })))).toMatch(/the first one stays/)
  const c = yield* caller("c")
  yield* c.run(send("b", "paid", { value: 5 }))
  expect((yield* Effect.delay(c.run(describe(Job, "b")), 3_000)).status).toBe("blocked")
  yield* a.run(send("b", "paid", { value: "y" }))
  expect(yield* a.run(together(["a", "b"], (id) => finish(id)))).toEqual(["x", "y"])
  yield* a.run(send("c", "paid", { error: "no" }))
  expect((yield* a.run(describe(Job, "c"))).timeline.items).toContainEqual(
    expect.objectContaining({ name: "paid", outcome: "failed" })
  )
})

story("a failed compensation is kept and shown at each host, until it is dismissed", function*({ host, step }) {
  const layer = capturing(Job).toLayer(() => Effect.andThen(debitOf(step, "x", buggy()), Effect.fail("no")))
  const settings = { ...options, engine: { retention: "10 seconds" } }
  const a = yield* host("a", layer, settings)
  yield* a.run(finish())
  yield* a.stop
  const b = yield* host("b", layer, settings)
  yield* Effect.sleep("2 minutes")
  expect(yield* b.run(stuck)).toMatch(/a compensation of .*a.* has failed/)
  expect((yield* b.run(list({ trouble: "compensation" }))).items).toMatchObject([{
    status: "failed",
    needsAttention: true
  }])
  expect(yield* b.run(refusalOf(restart()))).toMatch(/Retry it first/)
  expect(yield* b.run(Effect.all([dismiss(Job, "a"), dismiss(Job, "a"), retry(Job, "a")]))).toEqual([
    true,
    false,
    false
  ])
  yield* Effect.sleep("20 seconds")
  expect(yield* b.run(stuck)).not.toMatch(/compensation/)
  expect(yield* b.run(outcomeOf(describe(Job, "a")))).toBe("NotFound")
}, { crashes: true })

for (const [ending, result] of [[signal("go"), "failed: no"], [interrupt(), "interrupted"]] as const) {
  story(`a retry runs only what has failed, once for each revision (${result})`, function*({ host, log, step }) {
    const bug = buggy(2)
    const a = yield* host(
      "a",
      body(function*() {
        yield* debitOf(step, "x")
        yield* Workflow.withCompensation(step("plain"), () => Effect.sync(() => void log.push("undo plain")))
        yield* Workflow.withCompensation(step("y"), () =>
          Effect.orDie(
            Effect.all([
              step("first"),
              sleep("rest", "70 seconds"),
              step("second", Effect.andThen(add("y", 1), step("inner", bug))),
              add("z", 1)
            ])
          ))
        yield* Workflow.withCompensation(step("z"), () => add("z", 1))
        return yield* Effect.andThen(wait("go"), Effect.fail("no"))
      }, capturing(Job)),
      options
    )
    yield* a.run(Effect.all([start(), Effect.delay(ending, 5_000), finish()]))
    log.length = 0
    const { revision } = yield* a.run(describe(Job, "a"))
    const twice = yield* a.run(together(range(2), () => retry(Job, "a", { revision })))
    expect(twice.toSorted()).toEqual([false, true])
    yield* a.run(finish())
    expect(yield* a.run(retry(Job, "a", { revision }))).toBe(false)
    expect(yield* a.run(outcomeOf(dismiss(Job, "a", { revision })))).toBe("Conflict")
    expect(yield* a.run(Effect.andThen(retry(Job, "a"), finish()))).toBe(result)
    expect(log).toEqual(["second", "inner", "second", "inner"])
    expect(yield* a.run(sums("x", "y", "z"))).toEqual([0, 1, 2])
    expect((yield* a.run(describe(Job, "a"))).needsAttention).toBe(false)
  }, { crashes: true })
}

story("a restart repeats the effect of compensated steps, and of no others", function*({ host, log, step }) {
  const [bug, outage] = [buggy(2), buggy()]
  const a = yield* host(
    "a",
    body(function*() {
      yield* step("check")
      yield* Workflow.addFinalizer(() => Effect.void)
      yield* debitOf(step, "debit", outage)
      yield* step("pay", add("paid", 5))
      const answer = yield* race("answer", [wait("go"), Effect.as(sleep("patience", "3 days"), "late")])
      yield* step("mail", bug)
      return answer
    }, capturing(Job)),
    { ...options, sessionLifetime: "1 minute" }
  )
  yield* a.run(Effect.all([start(), signal("go"), finish(), retry(Job, "a"), finish()]))
  // the keys of a successful execution would be gone by now
  yield* Effect.sleep("5 minutes")
  expect(yield* a.run(refusalOf(restart({ from: "mail" })))).toMatch(/"debit", which was compensated/)
  expect(yield* a.run(refusalOf(restart({ from: "male" })))).toMatch(/no step "male".*"mail"/)
  for (const undone of [[], ["check"], ["pay"]]) {
    expect(yield* a.run(refusalOf(restart({ undone })))).toMatch(
      /compensation of "debit" has succeeded.*Name "debit" as undone/
    )
  }
  const preview = yield* a.run(restart({ undone: ["debit"] }))
  expect(preview.compensations).toEqual([
    {
      kind: "compensation",
      after: "debit",
      outcome: "succeeded",
      steps: [{ name: "refund debit", outcome: "succeeded" }]
    }
  ])
  expect(actionsOf(preview)).toEqual(["keep check", "redo debit", "repeat pay", "repeat mail", "keep go"])
  expect(yield* a.run(Effect.all([finish(), sums("debit", "paid")]))).toEqual(["died: a bug", [0, 5]])
  expect(yield* a.run(ActorWorkflows.restart(Job, "a", { revision: preview.revision }))).toBe(false)
  log.length = 0
  yield* a.run(restart({ undone: ["debit"] }))
  expect(yield* a.run(Effect.all([finish(), sums("debit", "paid")]))).toEqual(["go", [-5, 5]])
  expect(log).toEqual(["debit", "pay", "mail"])
  const { items } = (yield* a.run(describe(Job, "a", { limit: 1_000 }))).timeline
  expect(items.flatMap((one) => one.repair ?? [])).toEqual(["retry", "restart", "restart"])
  expect(items.filter((one) => one.kind === "activity" && !one.isSetAside).map((one) => one.name)).toEqual([
    "check",
    ...log
  ])
}, { crashes: true })

story("an operator can name what an error handler has undone", function*({ host, step }) {
  let isDown = true
  const a = yield* host(
    "a",
    body(function*() {
      yield* step("debit", step("inner", add("x", -5)))
      const pay = Activity.retry(step("pay", Effect.suspend(() => isDown ? Effect.fail("down") : Effect.void)), {
        times: 1
      })
      return yield* Effect.tapError(pay, () => step("refund", add("x", 5)))
    }),
    options
  )
  expect(yield* a.run(finish())).toBe("failed: down")
  expect(yield* a.run(refusalOf(previewRestart(Job, "a")))).toMatch(/what was undone.*"debit", "pay", "refund"/)
  isDown = false
  yield* a.run(restart({ undone: ["debit", "refund"] }))
  expect(yield* a.run(Effect.all([finish(), sums("x")]))).toEqual(["pay", [-5]])
}, { crashes: true })

story(
  "a restart takes up the sleeps and children that were under way, and ends the retention",
  function*({ host, log, step }) {
    const bug = buggy()
    const a = yield* host("a", [
      body(function*() {
        const work = Effect.andThen(step("slow", Effect.sleep(5_000)), step("work", bug))
        return (yield* Effect.all([sleep("rest", "2 minutes"), Child.execute({ id: "c" }), work], { concurrency: 3 }))[
          1
        ]
      }, capturing(Job)),
      Child.toLayer(() => step("child", Effect.sleep(10_000)))
    ], { engine: { retention: "1 minute" } })
    yield* a.run(Effect.all([finish(), Effect.sleep(20_000), restart()]))
    expect(yield* a.run(Effect.timeout(finish(), "3 minutes"))).toBe("child")
    expect(log.toSorted()).toEqual(["child", "slow", "work", "work"])
  },
  { crashes: true }
)

story("a child restarts only if no parent has acted on its failure", function*({ host, step, undoable }) {
  const bug = buggy(4)
  const a = yield* host("a", [
    body(function*(id) {
      if (id === "undone") yield* undoable("hold")
      if (id === "unawaited") return yield* Effect.as(start(id, Child), "")
      const child = Child.execute({ id })
      return yield* id === "handled" ? Effect.catchCause(child, () => step("other")) : child
    }, capturing(Job)),
    capturing(Child).toLayer(() => step("work", bug))
  ])
  yield* a.run(
    Effect.andThen(together(["a", "undone", "handled", "unawaited"], (id) => finish(id)), Effect.sleep(5_000))
  )
  expect(yield* a.run(refusalOf(restart({}, "undone", Child)))).toMatch(/its parent.*has run its compensations/)
  expect(yield* a.run(refusalOf(restart({}, "handled", Child)))).toMatch(/its parent.*succeeded/)
  expect((yield* a.run(restart({}, "unawaited", Child))).parents).toEqual([])
  expect((yield* a.run(restart({}, "a", Child))).parents).toMatchObject([{ workflow: "Job" }])
  expect(yield* a.run(Effect.andThen(restart(), finish()))).toBe("work")
}, { crashes: true })

story("a restart begins at an activity that a timeout has cut off", function*({ host, step }) {
  let work = Effect.never
  const a = yield* host("a", capturing(Job).toLayer(() => Effect.orDie(Effect.timeout(step("pay", work), 5_000))))
  yield* a.run(finish())
  work = Effect.void
  expect(yield* a.run(Effect.andThen(restart(), finish()))).toBe("pay")
})

const compensated = Workflow.withCompensation

/** Each body debits 5 and meets a bug. The list has what was really undone. */
const undoings = {
  "a compensation of two steps": [
    ["debit"],
    ({ bug, debit, refund, step }) => Effect.all([compensated(Effect.all([debit, step("receipt")]), () => refund), bug])
  ],
  "a finalizer": [
    ["debit"],
    ({ bug, debit, refund }) =>
      Effect.all([debit, Workflow.addFinalizer((exit) => exit._tag === "Failure" ? refund : Effect.void), bug])
  ],
  "a compensation that refunds nothing": [
    [],
    ({ bug, debit, step }) =>
      Effect.all([compensated(debit, () => Effect.ignore(step("refund", Effect.fail("down")))), bug])
  ],
  "a handler of a bug": [
    ["debit", "refund"],
    ({ bug, debit, refund }) => Effect.all([debit, Effect.onError(bug, () => refund)])
  ]
} as const

for (const [title, [undone, program]] of Object.entries(undoings)) {
  story(`a restart asks what was undone, and debits once after ${title}`, function*({ host, step }) {
    let isBroken = true
    const bug = Effect.suspend(() => isBroken ? Effect.die("a bug") : Effect.void)
    const [debit, refund] = [step("debit", add("x", -5)), Effect.orDie(step("refund", add("x", 5)))]
    const a = yield* host(
      "a",
      capturing(Job).toLayer(() => Effect.as(program({ bug, debit, refund, step }), "done")),
      options
    )
    yield* a.run(finish())
    isBroken = false
    expect(yield* a.run(refusalOf(previewRestart(Job, "a", { from: "debit" })))).toMatch(/what was undone.*"debit"/)
    yield* a.run(restart({ undone }))
    expect(yield* a.run(Effect.all([finish(), sums("x")]))).toEqual(["done", [-5]])
  }, { crashes: true })
}

story("a restart does not renew an inner activity of a concurrent step", function*({ host, step }) {
  const both = Effect.all([step("debit", Effect.sleep(3_000)), step("other", step("fee"))], { concurrency: 2 })
  const a = yield* host("a", Job.toLayer(() => Effect.andThen(both, Effect.fail("no"))))
  yield* a.run(finish())
  expect(yield* a.run(refusalOf(restart({ undone: ["debit"] })))).toMatch(/"fee" may belong/)
})

story("a retry repeats an activity that a fallback has replaced only by force", function*({ host, log, step }) {
  const refund = Effect.catchCause(step("card", Effect.fail("down")), () => step("voucher"))
  const undo = Effect.orDie(Effect.andThen(refund, buggy()))
  const a = yield* host(
    "a",
    capturing(Job).toLayer(() => Effect.andThen(compensated(step("debit"), () => undo), Effect.fail("no")))
  )
  const { revision } = yield* a.run(Effect.andThen(finish(), describe(Job, "a")))
  expect(yield* a.run(refusalOf(retry(Job, "a", { revision })))).toMatch(/"card" would run again/)
  yield* a.run(Effect.andThen(retry(Job, "a", { force: true }), finish()))
  expect(log).toEqual(["debit", "card", "voucher", "card"])
}, { crashes: true })
