/** An activity that is interrupted after it has changed an actor leaves a dead letter, unless something accounts for the change. */
import { Effect } from "effect"
import { Workflow } from "effect/workflow"
import { DurableActors } from "synod"
import { expect } from "vitest"
import { call, deadLetters, notes, puppet } from "../actors/stage.js"
import { finish, interrupt, Job, race, sleep, start, story, timed, wait } from "./office.js"

const Wallet = puppet("Wallet")
const note = (text) => Effect.orDie(call(Wallet, "w", `note ${text}`, { once: text }))
const options = { actors: [Wallet] }
const slowly = Effect.andThen(note("debit"), Effect.sleep(5_000))
const late = Effect.fail("late")
const reported = Effect.map(deadLetters, (all) => all.map(({ json }) => JSON.parse(json).activity))

/** The sleep makes the rest a replay. */
const layerOf = (effect) =>
  Job.toLayer(() => Effect.tap(Effect.exit(effect), sleep("rest", "2 minutes")).pipe(Effect.flatten))
const undoable = (step, work) =>
  Workflow.withCompensation(step("debit", work), () => Effect.orDie(step("refund", note("refund"))))

const cases = {
  "a timeout": [(step) => timed(undoable(step, slowly), 3_000, late), ["debit"], ["debit"]],
  "a race": [(step) => race("r", [undoable(step, slowly), Effect.delay(step("fast"), 3_000)]), ["debit"], ["debit"]],
  "a timeout inside an activity": [
    (step) => step("all", timed(step("debit", slowly), 3_000, late)),
    ["debit"],
    ["debit"]
  ],
  "a timeout after an inner activity": [
    (step) => timed(step("all", Effect.andThen(step("debit", note("debit")), Effect.never)), 3_000, late),
    ["all"],
    ["debit"]
  ],
  "a timeout before any call": [(step) => timed(undoable(step, Effect.delay(slowly, 5_000)), 3_000, late), [], []],
  "a timeout of an uninterruptible step": [
    (step) => timed(Effect.uninterruptible(undoable(step, slowly)), 3_000, late),
    [],
    ["debit", "refund"]
  ],
  "a timeout whose retry succeeds": [
    (step) => {
      let tries = 0
      const work = Effect.suspend(() => tries++ < 2 ? slowly : note("debit"))
      return Effect.retry(timed(undoable(step, work), 3_000, late), { times: 2 })
    },
    [],
    ["debit"]
  ]
}

for (const [name, [flow, letters, calls]] of Object.entries(cases)) {
  story(`${name} leaves the dead letters [${letters}]`, function*({ host, step }) {
    const a = yield* host("a", layerOf(flow(step)), options)
    yield* a.run(finish())
    expect(yield* a.run(Effect.all([reported, notes(Wallet, "w")]))).toEqual([letters, calls])
  })
}

story("the call of a lost run counts, and only a discard removes its dead letter", function*({ host, step }) {
  const layer = (work) => layerOf(timed(step("debit", work), 3_000, late))
  const a = yield* host("a", layer(slowly), options)
  yield* Effect.andThen(a.run(start()), Effect.delay(a.kill, 1_000))
  const b = yield* host("b", layer(Effect.delay(slowly, 5_000)), options)
  expect(yield* b.run(Effect.andThen(finish(), reported))).toEqual(["debit"])

  const forEach = (repair) => Effect.flatMap(deadLetters, Effect.forEach(({ key }) => repair(key)))
  expect(yield* b.run(Effect.andThen(forEach(DurableActors.resend), Effect.delay(reported, 1_000)))).toEqual(["debit"])
  expect(yield* b.run(Effect.andThen(forEach(DurableActors.discard), reported))).toEqual([])
})

story("an interruption reports an activity that waits after its call", function*({ host, step }) {
  const a = yield* host("a", Job.toLayer(() => step("debit", Effect.andThen(note("debit"), wait("never")))), options)
  yield* a.run(Effect.andThen(start(), Effect.delay(interrupt(), 30_000)))
  expect(yield* a.run(Effect.all([finish(), reported]))).toEqual(["interrupted", ["debit"]])
})
