/** The body gets the success of a sequential activity before it is durable. Nothing else may learn of it until then. */
import { Effect } from "effect"
import { Workflow } from "effect/workflow"
import { DurableActors } from "synod"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { Client } from "synod/durable/workflows/internal/client"
import { actorIdOf, initialOf } from "synod/durable/workflows/internal/execution/data"
import { Begin, Read, Rest, Signal, Terminate, Write } from "synod/durable/workflows/internal/execution/declaration"
import { offerFirstRun, takeFirstRun } from "synod/durable/workflows/internal/execution/firstRuns"
import { voidExit } from "synod/durable/workflows/internal/exits"
import { expect } from "vitest"
import { range, together } from "../actors/stage.js"
import { body, declare, finish, interrupt, Job, signal, start, stateOf, story, wait } from "./office.js"

const Child = declare("Child")
const secret = "the result of one"

/** A store that holds back each commit with the result, while `isShut`. `leaks` counts the commits with the mark `leak`. */
const gated = () => {
  const gate = { isShut: true, held: 0, leaks: 0 }
  const has = (batches, text) =>
    batches.some(({ writes }) => writes.some(({ value }) => value && Buffer.from(value).includes(text)))
  const open = Effect.suspend(() => gate.isShut ? Effect.delay(open, 10) : Effect.void)
  const wrap = (store) => ({
    ...store,
    commit: (batches) =>
      Effect.suspend(() => {
        if (has(batches, "leak")) gate.leaks++
        if (!has(batches, secret)) return store.commit(batches)
        gate.held++
        return Effect.andThen(open, store.commit(batches))
      })
  })
  return { wrap, reset: () => Object.assign(gate, { isShut: true, held: 0, leaks: 0 }) }
}

const clientOf = (host) =>
  host.run(Effect.gen(function*() {
    return new Client(yield* DurableActors.DurableActors, actorIdOf("Job", yield* Job.executionId({ id: "a" })))
  }))

const entriesOf = (client) => Effect.map(client.ask(new Read({ from: 0 })), ({ entries }) => entries)

const sequels = {
  "activity": ({ one, step }) => Effect.andThen(one, step("two")),
  "signal to another execution": ({ one }) => Effect.andThen(one, signal("go", "leak", "b")),
  "child": ({ one }) => Effect.andThen(one, start("leak", Child)),
  "finalizer of the body": ({ note, one }) => Effect.andThen(Effect.addFinalizer(() => note), one),
  "finalizer of an inner Scope": ({ note, one }) => Effect.scoped(Effect.andThen(Effect.addFinalizer(() => note), one)),
  "finalizer of a later Scope": ({ note, one }) => Effect.andThen(one, Effect.scoped(Effect.addFinalizer(() => note))),
  "later finalizer of the body": ({ note, one }) => Effect.andThen(one, Effect.addFinalizer(() => note)),
  "finalizer of the workflow": ({ note, one }) => Effect.andThen(Workflow.addFinalizer(() => note), one),
  "finalizer of a forked fiber": ({ note, one }) =>
    Effect.all([Effect.forkChild(Effect.onInterrupt(Effect.never, () => note)), Effect.sleep(1), one]),
  "compensation": ({ note, one }) => Effect.andThen(Workflow.withCompensation(one, () => note), Effect.fail("no"))
}

for (const [name, sequel] of Object.entries(sequels)) {
  const { reset, wrap } = gated()
  story(`no ${name} follows a result that is not durable`, function*({ host, log, step }) {
    const gate = reset()
    const [one, note] = [step("one", Effect.succeed(secret)), Effect.sync(() => log.push("note"))]
    const a = yield* host("a", [
      Job.toLayer(() => Effect.as(sequel({ note, one, step }), "done")),
      Child.toLayer(() => Effect.succeed("done"))
    ])
    yield* a.run(start())
    yield* Effect.sleep(500)
    expect({ log, ...gate }).toMatchObject({ log: ["one"], held: 1, leaks: 0 })
    gate.isShut = false
    yield* a.run(finish())
    expect(log.length + gate.leaks).toBeGreaterThan(1)
  }, { wrap })
}

{
  const { reset, wrap } = gated()
  story("no caller gets the result of a workflow before it is durable", function*({ host, log, step }) {
    const gate = reset()
    const a = yield* host("a", Job.toLayer(() => step("one", Effect.delay(Effect.succeed(secret), 100))))
    for (const _ of range(2)) yield* Effect.forkChild(Effect.map(a.run(finish()), (result) => log.push(result)))
    yield* Effect.sleep(900)
    expect({ log, held: gate.held }).toEqual({ log: ["one"], held: 1 })
    gate.isShut = false
    yield* Effect.sleep(100)
    expect(log).toEqual(["one", secret, secret])
  }, { wrap })

  story("the first activity waits until its start is durable", function*({ host, log, step }) {
    const gate = reset()
    const a = yield* host("a", Job.toLayer(() => step(secret)))
    yield* a.run(start())
    yield* Effect.sleep(500)
    expect({ log, held: gate.held }).toEqual({ log: [], held: 1 })
    gate.isShut = false
    expect(yield* a.run(finish())).toBe(secret)
  }, { wrap })
}

story("a termination that overtakes the end of a run decides what its caller gets", function*({ host, step }) {
  const a = yield* host(
    "a",
    body(function*() {
      yield* step("one", Effect.sleep(100))
      // it enters the mailbox before the end of the run
      Effect.runFork(client.ask(new Terminate({})))
      return "done"
    })
  )
  const client = yield* clientOf(a)
  expect(yield* a.run(Effect.timeout(finish(), 1_000))).toBe("interrupted")
  expect((yield* entriesOf(client)).map(({ kind }) => kind)).toEqual(["payload", "begin", "result"])
})

story("only the first attempt of a job runs under the number of that job", function*({ host, step }) {
  const Fragile = declare("Fragile").annotate(Workflow.CaptureDefects, false)
  let runs = 0
  const crashing = Effect.suspend(() => runs++ === 0 ? Effect.die("a bug") : step("one", Effect.never))
  const a = yield* host("a", Fragile.toLayer(() => crashing))
  yield* a.run(start("a", Fragile))
  const { job, run } = yield* Effect.delay(a.run(stateOf("a", Fragile)), 2_000)
  expect(run).toBe(job + 1)

  // the same holds if the first attempt has taken no step
  const state = { ...initialOf("Job/a"), job: 1, run: 1 }
  offerFirstRun(state, "{}")
  expect([2, 1, 1].map((job) => takeFirstRun(state, job)?.run)).toEqual([undefined, 1, undefined])
}, { crashes: true })

story("a workflow that acquires a resource after an activity releases it, whenever it ends", function*({ host, step }) {
  let open = 0
  const resource = Effect.acquireRelease(Effect.sync(() => open++), () => Effect.sync(() => open--))
  const steps = Effect.all([step("one", Effect.sleep(100)), resource, step("two", Effect.sleep(100))])
  const a = yield* host("a", Job.toLayer(() => Effect.as(steps, "done")))
  yield* a.run(finish("first"))

  const terminateAfter = (id, millis) =>
    Effect.andThen(start(id), Effect.delay(ActorWorkflows.terminate(Job, id), millis))
  yield* a.run(together(range(30), (n) => terminateAfter(`x${n}`, 90 + n)))
  yield* Effect.sleep(1_000)
  expect(open).toBe(0)
})

story("a result is stored although the body asks for nothing more", function*({ host, step }) {
  const a = yield* host("a", Job.toLayer(() => Effect.andThen(step("one"), Effect.never)))
  yield* a.run(start())
  yield* Effect.sleep(100)
  expect((yield* entriesOf(yield* clientOf(a))).map(({ kind }) => kind)).toEqual(["payload", "begin", "activity"])
})

story("an interruption during an activity leaves no start of the next one", function*({ host, log, step, undoable }) {
  const a = yield* host("a", Job.toLayer(() => Effect.andThen(undoable("one", Effect.sleep(500)), step("two"))))
  yield* a.run(start())
  yield* Effect.delay(a.run(interrupt()), 100)
  expect(yield* a.run(finish())).toBe("interrupted")
  expect(log).toEqual(["one", "undo one"])
  expect((yield* entriesOf(yield* clientOf(a))).filter(({ name }) => name.includes("two"))).toEqual([])
})

for (const isReplayed of [false, true]) {
  story(
    `a signal may overtake a result that the body has${isReplayed ? ", also for a replay" : ""}`,
    function*({ host, log, step, undoable }) {
      let runs = 0
      const a = yield* host(
        "a",
        body(function*() {
          yield* undoable("one")
          // it enters the mailbox before the write of the run
          if (runs++ === 0) Effect.runFork(client.ask(new Signal({ name: "early", exit: voidExit })))
          yield* step("two")
          if (isReplayed) yield* wait("go")
          return yield* Effect.fail("no")
        })
      )
      const client = yield* clientOf(a)
      yield* a.run(start())
      yield* Effect.delay(a.run(signal("go")), 5_000)
      expect(yield* a.run(finish())).toBe("failed: no")
      expect({ log, runs }).toEqual({ log: ["one", "two", "undo one"], runs: isReplayed ? 2 : 1 })
      const entries = yield* entriesOf(client)
      expect(entries.slice(0, 5).map(({ kind }) => kind)).toEqual(["payload", "begin", "signal", "activity", "begin"])
      // a repair finds the step of a compensation by this position
      expect(entries.at(-1).compensations).toMatchObject([{ after: 3 }])
    }
  )
}

story("a result counts against maxHistoryBytes before it is stored", function*({ host, log, step }) {
  const large = step("one", Effect.succeed("x".repeat(20_000)))
  const a = yield* host("a", Job.toLayer(() => Effect.andThen(large, step("two"))), {
    engine: { maxHistoryBytes: 16_384 }
  })
  yield* a.run(start())
  expect(yield* Effect.delay(a.run(stateOf()), 500)).toMatchObject({ status: "blocked", length: 3 })
  expect(log).toEqual(["one"])
})

story("a host that stops amid a series of activities repeats none", function*({ host, log, step }) {
  const names = Array.from({ length: 60 }, (_, i) => `link ${i}`)
  const layer = Job.toLayer(() => Effect.as(Effect.forEach(names, (name) => step(name)), "done"))
  const a = yield* host("a", layer)
  yield* a.run(start())
  yield* Effect.delay(a.stop, 30)
  expect(log.length).toBeGreaterThan(1)
  expect(log.length).toBeLessThan(names.length)
  expect(yield* (yield* host("b", layer)).run(finish())).toBe("done")
  expect(log).toEqual(names)
})

story("each run fences the one before it", function*({ host, step }) {
  const a = yield* host("a", Job.toLayer(() => step("one", Effect.sleep(5_000))))
  yield* a.run(Effect.andThen(start(), Effect.sleep(100)))
  const [{ job, length, run }, client] = [yield* a.run(stateOf()), yield* clientOf(a)]
  const next = yield* client.ask(new Begin({ job, incarnation: "" }))
  const write = (by) => client.ask(new Write({ run: by, number: 9, from: length, entries: [], attempting: "" }))
  expect([yield* write(run), yield* write(next.run)]).toMatchObject([null, { isExact: true }])
})

story("a run cannot leave before it has seen all entries", function*({ host, step }) {
  const a = yield* host("a", Job.toLayer(() => step("one", Effect.sleep(5_000))))
  yield* a.run(Effect.andThen(start(), Effect.sleep(100)))
  const [{ job, length, run }, client] = [yield* a.run(stateOf()), yield* clientOf(a)]
  const fields = { run, status: "waiting", waits: ["deferred go"], failure: "", leaves: true, isActive: false } as const
  yield* client.ask(new Signal({ name: "go", exit: voidExit }))
  expect(yield* client.ask(new Rest({ ...fields, seen: length }))).toBe(false)
  expect(yield* a.run(stateOf())).toMatchObject({ job, status: "running" })
})

story("a late write of an earlier execution with the same id is refused", function*({ host, step }) {
  const layer = Job.toLayer(() => Effect.andThen(step("one", Effect.sleep(500)), step("two")))
  const a = yield* host("a", layer, { engine: { retention: 1_000 } })
  yield* a.run(Effect.andThen(start(), Effect.sleep(100)))
  const { run } = yield* a.run(stateOf())
  yield* Effect.sleep(5_000)
  expect(yield* a.run(stateOf())).toBeUndefined()

  yield* a.run(Effect.andThen(start(), Effect.sleep(100)))
  const late = new Write({ run, number: 5, from: 7, entries: [], attempting: "" })
  expect(yield* (yield* clientOf(a)).ask(late)).toBeNull()
  expect(yield* a.run(finish())).toBe("two")
})
