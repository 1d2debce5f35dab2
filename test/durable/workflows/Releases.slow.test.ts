/** The engine comes and goes with releases, and follows a release on Effect 3 only when that has stopped. */
import { Cause, Effect, Fiber, Schema } from "effect"
import { Actor, ActorChange, DurableActor, DurableActors } from "synod"
import { draftOf } from "synod/durable/actors/internal/step/self"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { entryOf } from "synod/durable/workflows/internal/execution/data"
import { Execution, Start } from "synod/durable/workflows/internal/execution/declaration"
import { executionIdOf, oldIdOf } from "synod/durable/workflows/internal/execution/ids"
import { digestOf } from "synod/durable/workflows/internal/payloads"
import { expect, it } from "vitest"
import { ask } from "../actors/bank.js"
import { deadLetters, puppet, range, together } from "../actors/stage.js"
import { body, capturing, declare, finish, Job, sleep, start, stateOf, story } from "./office.js"

const Notes = puppet("Notes")

/** The engine as 0.9.0 declares it on Effect 3. Each execution succeeds at once, and after a minute leaves only `mark`. */
const foreignEngine = (mark?) => {
  class Marker extends Actor.Message("OnEffect3") {}
  const own = ActorWorkflows.engine().declared
  const swap = (classes) => classes?.map((one) => one._tag === "OnEffect4" ? Marker : one)
  const declared = { ...own, messages: swap(own.messages), private: swap(own.private) }
  const all = [...declared.messages, ...declared.private ?? []]
  const Expire = all.find(({ _tag }) => _tag === "Expire")
  return DurableActor.make(own.name, declared).on((self) => ({
    ...Object.fromEntries(all.map(({ _tag }) => [_tag, () => Effect.die("unexpected")])),
    Start: (state, { payload }) => {
      self.remind("expire", { after: "1 minute" }, new Expire())
      self.publish("end")
      self.collections.history.set(0, entryOf("result", { value: "{}" }))
      const summary = { status: "succeeded", exit: "{}", event: 0 }
      return Actor.reply(summary, {
        ...state,
        status: "succeeded",
        version: 1,
        edition: 3,
        length: 1,
        key: JSON.parse(payload).id
      })
    },
    Expire: (state) => {
      if (mark !== undefined) draftOf(self).row = { ...draftOf(self).row, mark }
      self.delete()
      return state
    }
  }), { Run: () => Effect.void })
}

const startOf = (id) => new Start({ version: 1, edition: 3, payload: JSON.stringify({ id }), parent: null })
const cause = /run on Effect 3, and this release runs on Effect 4.*cannot run side by side/
const refusalOf = (started) => Effect.map(Effect.flip(started), ({ message }) => message)
const quick = Job.toLayer(({ id }) => Effect.succeed(id))

story("more executions of Effect 3 than one batch holds all get their new ids", function*(office) {
  const Foreign = foreignEngine()
  const keys = range(150).map(String)
  const a = yield* office.start("a", DurableActors.layer([Foreign]))
  yield* a.run(together(keys, (key) => ask(Foreign, `Job/${oldIdOf("Job", key)}`, startOf(key))))
  yield* a.stop
  const b = yield* office.host("b", quick)
  const found = together(keys, (key) => ActorWorkflows.terminate(Job, executionIdOf("Job", key)))
  expect(yield* b.run(found)).toEqual(keys.map(() => false))
}, { partitions: 1 })

story(
  "the engine is refused beside a host on Effect 3, and follows a release without the engine",
  function*(office) {
    const a = yield* office.start("a", DurableActors.layer([Notes, foreignEngine()]))
    const refusal = yield* refusalOf(office.host("b", quick, { actors: [Notes] }))
    expect(refusal).toMatch(cause)
    expect(refusal).toContain("The host a runs")
    const plain = yield* office.start("c", DurableActors.layer([Notes]))
    yield* a.stop
    const d = yield* office.host("d", quick, { actors: [Notes] })
    yield* plain.stop
    expect(yield* d.run(finish())).toBe("a")
  }
)

const Composed = declare("Composed", { idempotencyKey: ({ id }) => `order-${id}` })

for (const [workflow, key] of [[Job, "a"], [Composed, "order-a"]]) {
  story(`the key ${key} of Effect 3 runs again only after a purge`, function*({ host, log, ...office }) {
    const name = workflow === Job ? "Job" : "Composed"
    const actorId = `${name}/${oldIdOf(name, key)}`
    const Foreign = foreignEngine(`0${digestOf({ id: "a" })}`)
    const a = yield* office.start("a", DurableActors.layer([Foreign]))
    yield* a.run(ask(Foreign, actorId, startOf(key)))
    yield* Effect.andThen(Effect.delay(a.stop, "5 minutes"), office.restorePaused)

    const Parent = declare("Parent")
    const b = yield* host("b", [
      workflow.toLayer(({ id }) => office.step(id)),
      capturing(Parent).toLayer(() => workflow.execute({ id: "a" }))
    ])
    yield* b.run(Effect.andThen(DurableActors.resume("store"), start("a", workflow)))
    const refusal = expect.stringMatching(`has ended as succeeded.*purge WorkflowExecution ${actorId}`)
    const results = Effect.all([finish("a", workflow), finish("p", Parent), finish("b", workflow)])
    expect([yield* b.run(results), log]).toEqual([[refusal, refusal, "b"], ["b"]])

    yield* b.run(Effect.flatMap(DurableActor.ref(Execution, actorId), DurableActors.purge))
    expect(yield* b.run(finish("a", workflow))).toBe("a")
  }, { crashes: true })
}

story("of two hosts on Effect 3 and 4 that start at once, one is refused", function*(office) {
  const starts = [office.start("a", DurableActors.layer([foreignEngine()])), office.host("b", quick)]
  const exits = yield* together(starts, Effect.exit)
  expect(exits.map(({ _tag }) => _tag).sort()).toEqual(["Failure", "Success"])
}, { seeds: 3 })

it("the check in CI says what the engine's arrival, removal and change to Effect 4 need", () => {
  const [without, own, foreign] = [[Notes], [Notes, ActorWorkflows.engine()], [Notes, foreignEngine()]]
  const verdictOf = (before, after) => {
    const { _tag, differences } = ActorChange.check(JSON.stringify(ActorChange.describe(before)), after)
    return [_tag, ...differences.map(({ message }) => message)]
  }
  expect(verdictOf(own, own)).toEqual(["Safe"])
  expect(verdictOf(without, own)).toEqual(["OneWay", expect.stringMatching(/only when all hosts have it/)])
  expect(verdictOf(own, without)).toEqual(["NeedsMigration", expect.stringMatching(/engine of workflows is gone/)])
  expect(verdictOf(foreign, own)).toEqual(["OneWay", expect.stringMatching(cause)])
  const namesake = DurableActor.make("WorkflowExecution", { messages: [], state: Schema.Int, initial: () => 0 })
  expect(verdictOf([namesake], [])[1]).toMatch(/The type is gone/)
})

const ids = range(12).map(String)
const sleeper = ({ step }) =>
  body(function*(id) {
    yield* step(`first ${id}`)
    yield* Number(id) % 2 === 0 ? sleep("rest", "61 seconds") : step(`slow ${id}`, Effect.sleep("20 seconds"))
    return id
  })

story("a start waits for the end of the deploy that adds the engine, or is refused with the cause", function*(office) {
  const old = yield* office.start("old", DurableActors.layer([Notes]))
  const a = yield* office.host("a", sleeper(office), { actors: [Notes] })
  yield* Effect.sleep(10_000)
  const exits = yield* a.run(together(ids, (id) => Effect.exit(start(id))))
  const refusals = exits.flatMap((exit) => exit._tag === "Failure" ? String(Cause.squash(exit.cause).message) : [])
  expect(refusals.length).toBeGreaterThan(0)
  for (const refusal of refusals) expect(refusal).toMatch(/WorkflowExecution.*No host that can read it/)
  expect(office.log.filter((name) => name.startsWith("first"))).toHaveLength(ids.length - refusals.length)
  const results = yield* Effect.forkChild(a.run(together(ids, (id) => finish(id))))
  yield* Effect.delay(old.stop, 20_000)
  expect(yield* Fiber.join(results)).toEqual(ids)
  expect(office.log.filter((name) => name.startsWith("first"))).toHaveLength(ids.length)
})

for (const isLong of [false, true]) {
  const end = isLong ? "after a retry of their dead letters" : "by themselves"
  story(`executions outlast a release without the engine, and continue ${end}`, function*(office) {
    const a = yield* office.host("a", sleeper(office))
    yield* a.run(together(ids, (id) => start(id)))
    yield* Effect.sleep(5_000)
    // it shares the tag Read with the engine, and must not be taken for the same type under another name
    const plain = yield* office.start(
      "plain",
      DurableActors.layer([Notes], isLong ? { deadLetterUnknownAfter: "10 seconds" } : {})
    )
    yield* a.stop
    yield* Effect.sleep("2 minutes")
    expect(office.logged(/has actors of "WorkflowExecution", which is not in/)).toHaveLength(1)
    expect(office.logged(/no host can read a stored \w+ for WorkflowExecution/)).not.toEqual([])
    const b = yield* office.host("b", sleeper(office), { actors: [Notes] })
    yield* plain.stop
    const letters = yield* b.run(deadLetters)
    expect(letters).toHaveLength(isLong ? ids.length : 0)
    yield* b.run(Effect.forEach(letters, ({ key }) => DurableActors.resend(key)))
    yield* Effect.sleep("40 seconds")
    expect(yield* b.run(together(ids, (id) => Effect.map(stateOf(id), ({ status }) => status))))
      .toEqual(ids.map(() => "succeeded"))
    expect(office.log.filter((name) => name.startsWith("first"))).toHaveLength(ids.length)
  })
}
