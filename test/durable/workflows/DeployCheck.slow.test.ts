/** The check of a deploy says what a release would do to the open executions, and does none of it. */
import { Effect, Layer, Schema } from "effect"
import { Activity, Workflow } from "effect/workflow"
import { Actor, ActorStore, DurableActor, DurableActors } from "synod"
import { allRows } from "synod/durable/actors/internal/runtime/Reads"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { expect, it } from "vitest"
import { ask } from "../actors/bank.js"
import { call, notes, puppet, range, together } from "../actors/stage.js"
import {
  body,
  declare,
  finish,
  interrupt,
  Job,
  poll,
  race,
  signal,
  signalOf,
  sleep,
  start,
  stateOf,
  story,
  wait
} from "./office.js"

const checkers = new WeakMap()

/** Runs the check on a new node that only calls. It does not wait for a host. */
function* checked({ cluster, launch }, layers, options = {}, { actors = [], engine = {} } = {}) {
  const node = DurableActors.layerCaller([...actors, ActorWorkflows.engine(engine)])
  checkers.set(cluster, (checkers.get(cluster) ?? 0) + 1)
  const checker = yield* launch(
    `checker${checkers.get(cluster)}`,
    Layer.provideMerge(Layer.mergeAll(...[layers].flat()), node)
  )
  return yield* Effect.ensuring(checker.run(ActorWorkflows.check(options)), checker.stop)
}

/** Returns a host on which these executions have come to rest. */
function* opened({ host }, layers, ids = ["a"], options?) {
  const a = yield* host("a", layers, options)
  yield* a.run(together(ids, (id) => start(id)))
  yield* Effect.sleep(5_000)
  return a
}

const counts = (given) => ({ passed: 0, blocked: 0, diverted: 0, unchecked: 0, ...given })

story("unchanged code is safe wherever its executions stand, and the check does nothing", function*(office) {
  const { log, step, store, undoable } = office
  const [Child, Notes] = [declare("Child"), puppet("Notes")]
  const layers = [
    body(function*(id) {
      yield* Workflow.addFinalizer(() => Effect.sync(() => log.push(`finalized ${id}`)))
      yield* undoable(`first ${id}`, Effect.orDie(call(Notes, "n", `note ${id}`, { once: "note" })))
      if (id === "long") { for (const n of range(300)) yield* step(`${n}`) }
      if (id === "active") yield* together([1, 2], (n) => step(`hangs ${n}`, n === 1 ? Effect.never : Effect.void))
      if (id === "alone") yield* step("hangs", Effect.never)
      if (id === "parent") yield* together([Child.execute({ id }), wait("other")], (one) => one)
      if (id === "slow") yield* together([wait("other"), Effect.delay(wait("late"), 500)], (one) => one)
      return id === "done" ? id : yield* race("end", [wait("go"), Effect.as(sleep("rest", "1 day"), "late")])
    }),
    body(function*() {
      return yield* wait("go")
    }, Child)
  ]
  const ids = ["plain", "long", "active", "alone", "parent", "slow", "done"]
  const a = yield* opened(office, layers, ids, { actors: [Notes] })
  yield* a.run(signal("go", "", "early"))
  yield* Effect.sleep("1 minute")
  const rows = together(range(store.partitions), (partition) => allRows(store, "actors", partition))
  const before = [[...log], yield* a.run(notes(Notes, "n")), yield* rows]
  expect(yield* checked(office, layers, {}, { actors: [Notes] })).toMatchObject({
    _tag: "Safe",
    counts: counts({ open: 7, passed: 7 }),
    versions: [{ workflow: "Child", version: 1, open: 1 }, { workflow: "Job", version: 1, open: 6, isMissing: false }],
    findings: []
  })
  yield* Effect.sleep(5_000)
  expect([log, yield* a.run(notes(Notes, "n")), yield* rows]).toEqual(before)
})

const changes = {
  "a renamed deferred": [
    ({ step }) => Effect.andThen(step("two"), wait("renamed")),
    /has the wait for the deferred "go", but the body now waits for the deferred "renamed"/
  ],
  "a renamed activity": [({ step }) => step("new"), /has the activity "two", but the body now asks for .* "new"/],
  "a renamed activity in a branch": [({ step }) => together(["new", "more"], (name) => step(name)), /not asked for it/],
  "a body that now fails early": [() => Effect.fail("bug"), /now fails before it.*bug/],
  "a last result with another Schema": [
    () => Activity.make({ name: "two", success: Schema.Int, execute: Effect.succeed(1) }),
    /the result of the activity "two" does not fit/
  ]
}
for (const [name, [changed, cause]] of Object.entries(changes)) {
  story(`the check reports ${name} with the cause that the deploy then gives`, function*(office) {
    const { host, log, step, undoable } = office
    const release = (middle) =>
      body(function*() {
        yield* undoable("one")
        yield* middle
        return yield* wait("go")
      })
    const a = yield* opened(office, release(step("two")))
    const { _tag, findings } = yield* checked(office, release(changed(office)))
    const executionId = yield* a.run(Job.executionId({ id: "a" }))
    expect([_tag, findings, log]).toEqual([
      "Unsafe",
      [{ kind: "blocked", workflow: "Job", executionId, cause: expect.stringMatching(cause) }],
      ["one", "two"]
    ])
    yield* a.stop
    const b = yield* host("b", release(changed(office)))
    yield* b.run(signal("go"))
    yield* Effect.sleep(40_000)
    expect((yield* b.run(stateOf())).detail).toBe(findings[0].cause)
  })
}

story("an execution is diverted if the body no longer waits for its signal, and not by new work", function*(office) {
  const release = (last) =>
    body(function*() {
      yield* office.undoable("one")
      return yield* last
    })
  yield* opened(office, release(wait("go")))
  const causes = [[Effect.fail("bug"), "fails there"], [Effect.succeed("done"), "does not"]]
  for (const [last, cause] of causes) {
    expect((yield* checked(office, release(last))).findings).toMatchObject([
      { kind: "diverted", cause: expect.stringContaining(`it waits for the deferred "go", but the body now ${cause}`) }
    ])
  }
  expect((yield* checked(office, release(Effect.andThen(office.step("new"), wait("go")))))._tag).toBe("Safe")
  expect(office.log).toEqual(["one"])
})

story("no signal, interruption, child or clock of the new body leaves the check", function*(office) {
  const Child = declare("Child")
  const release = (added) =>
    body(function*(id) {
      if (id === "a") yield* added
      return yield* wait("go")
    })
  const a = yield* opened(office, release(Effect.void), ["a", "b"])
  const before = yield* a.run(Effect.all([stateOf("a"), stateOf("b")]))
  const work = [Effect.andThen(signal("go", "", "b"), interrupt("b")), start("c", Child), sleep("new", "1 hour")]
  for (const added of work) expect((yield* checked(office, release(added)))._tag).toBe("Safe")
  expect(yield* checked(office, release(poll("b")))).toMatchObject({
    _tag: "Incomplete",
    findings: [{ kind: "unchecked", cause: expect.stringMatching(/polls/) }]
  })
  yield* Effect.sleep(5_000)
  expect(yield* a.run(Effect.all([stateOf("a"), stateOf("b"), stateOf("c", Child)]))).toEqual([...before, undefined])
})

story("the check names missing versions, and the patches whose earlier path is needed", function*(office) {
  const release = (isPatched, workflow = Job) =>
    body(function*() {
      yield* office.step(isPatched && (yield* ActorWorkflows.patched("fraud")) ? "new" : "old")
      yield* wait("go")
      return `${isPatched && (yield* ActorWorkflows.patched("later"))}`
    }, workflow)
  const second = Job.annotate(ActorWorkflows.Version, 2)
  const a = yield* opened(office, [release(false), release(false, second)], ["a", "b"])
  yield* a.run(start("c", second))
  const report = yield* checked(office, release(true))
  expect(report.message.replace(/Job\/\w+/, "Job/id").split("\n")).toEqual([
    "Unsafe: 3 open, 2 passed, 1 blocked, 0 diverted, 0 unchecked",
    "version 1 of Job: 2 open",
    "version 2 of Job: 1 open, and this release lacks it",
    "the patch \"fraud\" of Job: 2 on the earlier path",
    expect.stringMatching(/^blocked: Job\/id: .* no version 2 of the workflow Job, only 1/)
  ])
  yield* a.run(together(["a", "b", "c"], (id) => Effect.andThen(signal("go", "", id), finish(id))))
  expect(yield* checked(office, release(true))).toMatchObject({ _tag: "Safe", versions: [], patches: [] })
})

story(
  "the check knows the limit of a history, and accepts a migration under an unfinished activity",
  function*(office) {
    class Add extends Actor.Request("Add", { success: Schema.Void }) {}
    const declared = { messages: [Add], state: Schema.Int, initial: () => 0 }
    const Before = DurableActor.make("Sum", declared)
    const migration = { from: Before, state: (sum) => sum, message: () => new Add() }
    const After = DurableActor.make("Sum", { ...declared, version: 2, migration })
    const layer = body(function*() {
      return yield* office.step(
        "add",
        Effect.andThen(Effect.orDie(ask(Before, "s", new Add(), { once: "add" })), Effect.never)
      )
    })
    yield* opened(office, layer, ["a"], { actors: [Before.on({ Add: (sum) => Actor.reply(undefined, sum + 1) })] })
    const causeWith = function*(node) {
      return (yield* checked(office, layer, {}, node)).findings[0]?.cause
    }
    expect(yield* causeWith({ actors: [Before] })).toBeUndefined()
    expect(yield* causeWith({ actors: [After] })).toBeUndefined()
    expect(yield* causeWith({ engine: { maxHistoryEntries: 2 } })).toMatch(/maxHistoryEntries/)
  }
)

story("a release is safe for an unread signal only if it names its deferred", function*(office) {
  const inner = office.step("inner", wait("inner"))
  const layer = Job.toLayer(() => Effect.map(Effect.all([wait("first"), inner, wait("go"), wait("paid")]), String))
  const a = yield* opened(office, layer, ["a", "b"])
  yield* a.run(Effect.forEach(["paid", "first", "inner"], (name) => signal(name)))
  yield* Effect.sleep(5_000)
  for (const deferreds of [undefined, [signalOf("payment received")]]) {
    expect(yield* checked(office, layer, { deferreds })).toMatchObject({
      _tag: "Incomplete",
      findings: [{ kind: "unchecked", cause: expect.stringMatching(/has not read the signal "paid"/) }]
    })
  }
  expect((yield* checked(office, layer, { deferreds: [signalOf("paid")] })).message.split("\n")).toEqual([
    "Safe: 2 open, 2 passed, 0 blocked, 0 diverted, 0 unchecked",
    `the signal "paid" of Job: 1 unread`,
    "version 1 of Job: 2 open"
  ])
})

story("what the check has not replayed is never safe", function*(office) {
  const release = (first) =>
    body(function*(id) {
      yield* first
      yield* Workflow.withCompensation(office.step("one"), () => Effect.ignore(office.step("undo", Effect.never)))
      return yield* id === "fails" ? Effect.fail("no") : wait("go")
    })
  const a = yield* opened(office, release(Effect.void), range(5).map(String))
  expect(yield* checked(office, release(Effect.void), { maxReplays: 2, maxFindings: 1 })).toMatchObject({
    _tag: "Incomplete",
    counts: counts({ open: 5, passed: 2, unchecked: 3 }),
    versions: [{ open: 5 }],
    findings: [{ cause: expect.stringMatching(/maxReplays/) }],
    message: expect.stringMatching(/unchecked: 2 more \(maxFindings\)$/)
  })
  const stubborn = release(Effect.uninterruptible(Effect.sleep(60_000)))
  const late = yield* Effect.timeout(Effect.gen(() => checked(office, stubborn, { timeout: 2_000 })), 10_000)
  expect(late).toMatchObject({ _tag: "Incomplete", counts: counts({ open: 5, unchecked: 5 }) })
  yield* a.run(start("fails"))
  yield* Effect.sleep(60_000)
  expect((yield* checked(office, release(Effect.void))).findings).toMatchObject([
    { kind: "unchecked", cause: expect.stringMatching(/compensations have begun/) }
  ])
  expect(office.log.filter((name) => name === "undo")).toHaveLength(1)
})

let scan = (ranges, read) => read(ranges)
story("a store that is slow, fails or lacks a row gives no verdict of safety", function*(office) {
  const layer = body(function*() {
    yield* office.step("one")
    return yield* wait("go")
  })
  yield* opened(office, layer)
  const faulty = (prefix, fault) => {
    scan = (ranges, read) => ranges[0].after.startsWith(prefix) ? fault(read(ranges)) : read(ranges)
    return Effect.gen(() => checked(office, layer, { timeout: 2_000 }))
  }
  expect(yield* faulty("WorkflowExecution/", () => Effect.never)).toMatchObject({
    _tag: "Incomplete",
    gaps: [expect.stringMatching(/before all executions were listed/)]
  })
  const failure = new ActorStore.ActorStoreError({ detail: "down" })
  expect(yield* Effect.flip(faulty("%r/", () => Effect.fail(failure)))).toMatchObject({ detail: "down" })
  const damaged = Effect.map((pages) => pages.map((page) => ({ ...page, rows: page.rows.slice(1) })))
  expect((yield* faulty("%r/", damaged)).findings).toMatchObject([{
    cause: expect.stringMatching(/lacks entry 0 of 3/)
  }])
  scan = (ranges, read) => read(ranges)
}, { wrap: (store) => ({ ...store, scan: (ranges) => scan(ranges, store.scan) }) })

story("the check needs no host, but a store that none has served is not safe", function*(office) {
  const release = (name) =>
    body(function*() {
      yield* office.step(name)
      return yield* wait("go")
    })
  expect(yield* checked(office, release("old"))).toMatchObject({
    _tag: "Incomplete",
    gaps: [expect.stringMatching(/no host has ever served this store/)]
  })
  yield* (yield* office.start("plain", DurableActors.layer([puppet("Notes")]))).stop
  expect(yield* checked(office, release("old"))).toMatchObject({ _tag: "Safe", counts: counts({ open: 0 }) })
  const a = yield* opened(office, release("old"))
  yield* office.restoreBackup
  yield* a.stop
  expect((yield* checked(office, release("old"))).counts).toEqual(counts({ open: 1, passed: 1 }))
  expect((yield* checked(office, release("new"))).counts).toEqual(counts({ open: 1, blocked: 1 }))
})

it("the check refuses options that it does not understand", () => {
  expect(() => ActorWorkflows.check({ concurrency: 1.5 })).toThrow(/concurrency must be a positive integer/)
  expect(() => ActorWorkflows.check({ timeout: 0 })).toThrow(/timeout must be at least/)
  expect(() => ActorWorkflows.check({ maxReplay: 1 })).toThrow(/maxReplay/)
})
