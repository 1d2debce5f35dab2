/** The engine comes and goes with releases, and a store has the workflows of one edition of Effect at a time. */
import { Cause, Effect, Fiber, Schema } from "effect"
import { createHash } from "node:crypto"
import { Actor, ActorChange, DurableActor, DurableActors } from "synod"
import { draftOf } from "synod/durable/actors/internal/step/self"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { edition } from "synod/durable/workflows/internal/effectWorkflows"
import { actorIdOf } from "synod/durable/workflows/internal/execution/data"
import { editionTag, Execution, Signal, Start } from "synod/durable/workflows/internal/execution/declaration"
import { digestOf } from "synod/durable/workflows/internal/payloads"
import { expect, it } from "vitest"
import { ask } from "../actors/bank.js"
import { deadLetters, puppet, range, together } from "../actors/stage.js"
import { body, capturing, declare, finish, Job, sleep, start, stateOf, story, wait } from "./office.js"

const other = 7 - edition
const Notes = puppet("Notes")

/** The engine as the other edition declares it. Each execution succeeds at once, and after a minute leaves only `mark`. */
const foreignEngine = (mark?) => {
  class Marker extends Actor.Message(`OnEffect${other}`) {}
  const own = ActorWorkflows.engine().declared
  const swap = (classes) => classes?.map((one) => one._tag === editionTag ? Marker : one)
  const declared = { ...own, messages: swap(own.messages), private: swap(own.private) }
  const all = [...declared.messages, ...declared.private ?? []]
  const Expire = all.find(({ _tag }) => _tag === "Expire")
  return DurableActor.make(own.name, declared).on((self) => ({
    ...Object.fromEntries(all.map(({ _tag }) => [_tag, () => Effect.die("unexpected")])),
    Start: (state) => {
      self.remind("expire", { after: "1 minute" }, new Expire())
      self.publish("end")
      const summary = { status: "succeeded", exit: "{}", event: 0 }
      return Actor.reply(summary, { ...state, status: "succeeded", version: 1, edition: other })
    },
    Expire: (state) => {
      if (mark !== undefined) draftOf(self).row = { ...draftOf(self).row, mark }
      self.delete()
      return state
    }
  }), { Run: () => Effect.void })
}

const startOf = (given) => new Start({ version: 1, edition: given, payload: "{}", parent: null })
const cause = new RegExp(
  `run on Effect ${other}, and this release runs on Effect ${edition}.*execute twice.*\\s+Stay on`
)
const refusalOf = (started) => Effect.map(Effect.flip(started), ({ message }) => message)
const quick = Job.toLayer(({ id }) => Effect.succeed(id))

story("the other edition is refused while an execution is retained, and admitted after it", function*(office) {
  const { caller, host, start: startNode } = office
  const Foreign = foreignEngine()
  const foreign = DurableActors.layer([Foreign])
  const a = yield* startNode("a", foreign)
  yield* a.run(ask(Foreign, "Job/1", startOf(other)))
  yield* a.stop
  for (const node of [host("b", quick), caller("c")]) {
    const refusal = yield* refusalOf(node)
    expect(refusal).toMatch(cause)
    expect(refusal).toContain("retains the execution Job/1")
  }
  const again = yield* startNode("d", foreign)
  yield* Effect.sleep("70 seconds")
  yield* again.stop
  const e = yield* host("e", quick)
  expect(yield* e.run(finish())).toBe("a")
  yield* e.stop
  expect(yield* refusalOf(startNode("f", foreign)), "nor can it go back").toMatch(/retains the execution Job\/\w+/)
})

story(
  "the other edition is refused beside a running host, and follows a release without the engine",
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

// Effect 3 does not show how a workflow makes its keys
for (const [workflow, key] of edition === 3 ? [[Job, "a"]] : [[Job, "a"], [Composed, "order-a"]]) {
  story(`the key ${key} of the other edition runs again only after a purge`, function*({ host, log, ...office }) {
    const name = workflow === Job ? "Job" : "Composed"
    const text = other === 3 ? `${name}-${key}` : `${name.length}:${name}:${key}`
    const actorId = `${name}/${createHash("sha256").update(text).digest("hex").slice(0, 32)}`
    const Foreign = foreignEngine(`0${digestOf({ id: "a" })}`)
    const a = yield* office.start("a", DurableActors.layer([Foreign]))
    yield* a.run(ask(Foreign, actorId, startOf(other)))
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

story("of two editions that start at once, one is refused", function*(office) {
  const starts = [office.start("a", DurableActors.layer([foreignEngine()])), office.host("b", quick)]
  const exits = yield* together(starts, Effect.exit)
  expect(exits.map(({ _tag }) => _tag).sort()).toEqual(["Failure", "Success"])
}, { seeds: 3 })

story("a caller of the other edition starts nothing, and can signal only what exists", function*({ host }) {
  const a = yield* host(
    "a",
    body(function*() {
      return yield* wait("go")
    })
  )
  const advice = `move the caller to Effect ${edition}`
  const go = new Signal({ name: "go", exit: "{\"value\":\"went\"}", edition: other })
  expect((yield* Effect.flip(a.run(ask(Execution, "Job/1", startOf(other))))).detail).toContain(advice)
  expect(yield* a.run(ask(Execution, "Job/1", go))).toContain(advice)
  yield* a.run(start())
  expect(yield* a.run(ask(Execution, actorIdOf("Job", yield* a.run(Job.executionId({ id: "a" }))), go))).toBeNull()
  expect(yield* a.run(finish())).toBe("went")
}, { crashes: true })

it("the check in CI says what the engine's arrival, removal and change of edition need", () => {
  const [without, own, foreign] = [[Notes], [Notes, ActorWorkflows.engine()], [Notes, foreignEngine()]]
  const verdictOf = (before, after) => {
    const { _tag, differences } = ActorChange.check(JSON.stringify(ActorChange.describe(before)), after)
    return [_tag, ...differences.map(({ message }) => message)]
  }
  expect(verdictOf(own, own)).toEqual(["Safe"])
  expect(verdictOf(without, own)).toEqual(["OneWay", expect.stringMatching(/only when all hosts have it/)])
  expect(verdictOf(own, without)).toEqual(["NeedsMigration", expect.stringMatching(/engine of workflows is gone/)])
  expect(verdictOf(foreign, own)).toEqual(["NeedsMigration", expect.stringMatching(cause)])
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
