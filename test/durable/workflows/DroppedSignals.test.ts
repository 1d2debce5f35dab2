/** A signal from outside that has no effect becomes a dead letter, unless it only repeats one that the execution knows. */
import { Effect } from "effect"
import { DurableDeferred, Workflow } from "effect/workflow"
import { DurableActor, DurableActors } from "synod"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { actorIdOf } from "synod/durable/workflows/internal/execution/data"
import { Execution } from "synod/durable/workflows/internal/execution/declaration"
import { expect } from "vitest"
import { deadLetters, range } from "../actors/stage.js"
import { finish, Job, race, signal, signalOf, sleep, start, stateOf, story, wait } from "./office.js"

/** Returns the messages of the dead letters, each with its cause. */
const dropped = Effect.map(deadLetters, (all) => all.map(({ cause, json }) => ({ ...JSON.parse(json), cause })))
const exitOf = (value) => JSON.stringify({ value })
const thrice = (effect) => Effect.all([effect, effect, effect])
const retryAll = Effect.flatMap(deadLetters, Effect.forEach(({ key }) => DurableActors.resend(key)))
const orTimeout = (name) => race("end", [wait(name), Effect.as(sleep("timeout", "2 minutes"), "timed out")])

story("a second signal with another value becomes one dead letter, and the first counts", function*({ host }) {
  const a = yield* host("a", Job.toLayer(() => Effect.tap(wait("paid"), wait("end"))))
  yield* a.run(Effect.all([thrice(signal("paid", "pending")), start(), signal("paid", "pending")]))
  expect(yield* a.run(dropped)).toEqual([])

  yield* a.run(thrice(signal("paid", "paid")))
  const letters = [{ name: "paid", exit: exitOf("paid"), first: exitOf("pending"), cause: /another value/ }]
    .map((one) => ({ ...one, cause: expect.stringMatching(one.cause) }))
  expect(yield* a.run(dropped)).toMatchObject(letters)
  expect(yield* a.run(Effect.andThen(signal("end"), finish()))).toBe("pending")
  yield* a.run(Effect.all([signal("paid", "pending"), signal("paid", "paid")]))
  expect(yield* a.run(dropped)).toMatchObject(letters)
})

story(
  "a deferred that allows extra signals leaves no dead letter of a second, unread or late one",
  function*({ host }) {
    const send = (name, value) => {
      const deferred = ActorWorkflows.allowExtraSignals(signalOf(name))
      const token = DurableDeferred.tokenFromPayload(deferred, { workflow: Job, payload: { id: "a" } })
      return Effect.flatMap(token, (token) => DurableDeferred.succeed(deferred, { token, value }))
    }
    const a = yield* host("a", Job.toLayer(() => wait("vote")))
    yield* a.run(Effect.all([send("vote", "yes"), send("vote", "no"), send("unread", "")]))
    expect(yield* a.run(Effect.all([finish(), send("late", ""), dropped]))).toEqual(["yes", undefined, []])
  }
)

story("the repetition of a signal stays silent after many others", function*({ host }) {
  const names = range(20).map(String)
  const a = yield* host("a", Job.toLayer(() => Effect.map(Effect.forEach(names, wait), String)))
  const signals = Effect.forEach(names, (name) => signal(name))
  yield* a.run(Effect.all([start(), signals, finish(), signals]))
  expect(yield* a.run(dropped)).toEqual([])
})

story("a late signal becomes one dead letter, whose retry changes nothing", function*({ host }) {
  const a = yield* host("a", Job.toLayer(() => Effect.filterOrFail(orTimeout("paid"), (one) => one === "paid", String)))
  yield* a.run(Effect.andThen(finish(), thrice(signal("paid"))))
  const letters = [{ name: "paid", exit: exitOf("paid"), cause: expect.stringMatching(/has ended as failed/) }]
  expect(yield* a.run(dropped)).toMatchObject(letters)

  const { revision } = yield* a.run(ActorWorkflows.previewRestart(Job, "a", { undone: [] }))
  yield* a.run(ActorWorkflows.restart(Job, "a", { undone: [], revision }))
  const before = yield* a.run(Effect.delay(stateOf(), 10_000))
  expect(yield* a.run(Effect.andThen(retryAll, Effect.delay(stateOf(), 1_000)))).toEqual(before)
  expect(yield* a.run(dropped)).toMatchObject(letters)

  const [{ key }] = yield* a.run(deadLetters)
  expect(yield* a.run(Effect.all([DurableActors.discard(key), signal("paid"), dropped]))).toEqual([true, undefined, []])
})

story("a signal that the body never reads becomes a dead letter at its end", function*({ host }) {
  const release = (name) => Job.toLayer(() => Effect.andThen(sleep("first", "2 minutes"), orTimeout(name)))
  const a = yield* host("a", release("old"))
  yield* Effect.andThen(a.run(Effect.all([start(), signal("old")])), Effect.delay(a.stop, 5_000))
  const b = yield* host("b", release("new"))
  expect(yield* b.run(Effect.tap(finish(), signal("old")))).toBe("timed out")
  expect(yield* b.run(dropped)).toMatchObject([{ name: "old", cause: expect.stringMatching(/never read "old"/) }])
})

story("signals that come early and in another order make no dead letter", function*({ host, step }) {
  const undone = Workflow.withCompensation(step("book"), () => Effect.ignore(wait("undone")))
  const waits = [wait("plain"), step("inner", wait("inner")), orTimeout("raced"), sleep("rest", "2 minutes")]
  const layer = Job.toLayer(() => Effect.andThen(Effect.all([undone, wait("last"), ...waits]), Effect.fail("no")))
  const a = yield* host("a", layer)
  yield* a.run(Effect.all([...["undone", "raced", "inner", "plain"].map((name) => signal(name)), start()]))
  yield* Effect.delay(a.stop, 5_000)
  const b = yield* host("b", layer)
  expect(yield* b.run(Effect.all([signal("last"), finish(), dropped]))).toEqual([undefined, "failed: no", []])
})

story("what an execution knows of its signals outlasts a restore and its retention, until a purge", function*(office) {
  const layer = Job.toLayer(() => wait("go"))
  const a = yield* office.host("a", layer)
  const known = Effect.all([signal("go"), signal("late")])
  yield* a.run(Effect.all([start(), signal("go"), finish(), known]))
  yield* Effect.andThen(a.stop, office.restorePaused)
  const b = yield* office.host("b", layer)
  yield* b.run(DurableActors.resume("store"))
  const names = Effect.map(dropped, (all) => all.map(({ name }) => name))
  expect(yield* b.run(Effect.andThen(known, names))).toEqual(["late"])

  yield* b.stop
  office.compute(8 * 86_400_000)
  const c = yield* office.host("c", layer)
  expect(yield* c.run(Effect.delay(stateOf(), "5 minutes"))).toBeUndefined()
  yield* c.run(Effect.all([known, thrice(signal("later"))]))
  yield* c.stop
  const d = yield* office.host("d", layer)
  expect(yield* d.run(Effect.all([signal("later"), names, stateOf()]))).toEqual([
    undefined,
    ["late", "later"],
    undefined
  ])
  expect(yield* d.run(finish())).toMatch(/has ended as succeeded/)

  const ref = Effect.flatMap(Job.executionId({ id: "a" }), (id) => DurableActor.ref(Execution, actorIdOf("Job", id)))
  yield* d.run(Effect.flatMap(ref, DurableActors.purge))
  expect(yield* d.run(Effect.all([signal("go", "anew"), finish(), names]))).toEqual([undefined, "anew", []])
})
