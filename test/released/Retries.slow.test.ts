/** The jobs, retries and dead letters that hosts of 0.4.0 and 0.8.0 have left. Some stores have gone from 0.8.0 back to 0.4.0. */
import { Effect } from "effect"
import { describe, expect } from "vitest"
import { story } from "../durable/actors/stage.js"
import { seats } from "./frozenPrograms.js"
import { thaw } from "./frozenStores.js"

const jobNotes = ({ keys }) =>
  Effect.map(keys("counters"), (all) => all.filter((key) => /^~(job|failures)\//.test(key)))

/** Each attempt of the job tells "log" the letters of one plan, and fails unless that plan is the last. */
const billing = (plans, settings = {}) => {
  const attempts = []
  const bill = (log) =>
    Effect.gen(function*() {
      const plan = plans[attempts.length]
      attempts.push(plan)
      for (const text of plan) yield* log(text)
      if (attempts.length < plans.length) yield* Effect.fail("down")
    })
  return { ...seats({ bill }, {}, settings), attempts }
}

/** Opens a store, and waits until its dead host is gone and its job has ended. */
function* finishJob(stage, name, program, prepare = Effect.void) {
  yield* Effect.andThen(thaw(stage, name), prepare)
  const host = yield* stage.start("new", program.layer)
  yield* Effect.sleep(60_000)
  const [log, result, letters] = yield* host.run(Effect.all([program.read("log"), program.read("y"), program.letters]))
  return { log, result, causes: letters.map(({ cause }) => cause) }
}

describe("a job that has told A by position", () => {
  for (const [creator, name] of [["0.4.0", "385f6c4/begun-job"], ["0.8.0", "385f6c4/inherited-job"]]) {
    story(`takes effect once, if ${creator} has created it`, function*(stage) {
      const found = yield* finishJob(stage, name, billing(["AB", "AB"]))
      expect(found).toEqual({ log: ["A", "B"], result: ["billed"], causes: [] })
      expect(yield* jobNotes(stage)).toEqual([])
    })

    story(`takes no other message for that one, if ${creator} has created it`, function*(stage) {
      const { causes, log } = yield* finishJob(stage, name, billing(Array(4).fill("BA"), { maxJobAttempts: 4 }))
      expect([causes, log]).toEqual([[expect.stringContaining("has sent another message at this place")], ["A"]])
    })
  }

  story("keeps the two failures that 0.4.0 has counted, also at the next owner", function*(stage) {
    yield* thaw(stage, "385f6c4/begun-job")
    const first = yield* stage.start("first", seats({ bill: () => Effect.never }, {}, {}).layer)
    expect(yield* Effect.delay(jobNotes(stage), 20_000)).toEqual([expect.stringMatching(/^~job\//)])
    yield* first.kill

    const program = billing(["A", "A", "A", "A"], { maxJobAttempts: 4 })
    const second = yield* stage.start("second", program.layer)
    expect(yield* Effect.delay(second.run(program.letters), 60_000)).toHaveLength(1)
    expect(program.attempts).toHaveLength(2)
  })
})

describe("a job of 0.8.0", () => {
  for (const isRestored of [false, true]) {
    const prepare = (stage) => isRestored ? stage.restoreBackup : Effect.void
    const when = isRestored ? ", after a restore" : ""

    story(`runs if it has not called yet${when}`, function*(stage) {
      const found = yield* finishJob(stage, "5a818f3/waiting-job", billing(["BA", "CAB"]), prepare(stage))
      expect(found).toEqual({ log: ["A", "B", "C"], result: ["billed"], causes: [] })
    })

    story(`is left to the operator if it has called${when}`, function*(stage) {
      const program = billing(["B"])
      yield* Effect.andThen(thaw(stage, "5a818f3/begun-job"), prepare(stage))
      const host = yield* stage.start("new", program.layer)
      const [{ cause, key, needsForce }] = yield* Effect.delay(host.run(program.letters), 60_000)
      expect([cause, needsForce, program.attempts]).toEqual([expect.stringContaining("cannot be recognized"), true, []])

      yield* host.run(program.resend(key, { force: true }))
      expect(yield* Effect.delay(host.run(program.read("log")), 1_000)).toEqual(["A", "B"])
      expect(yield* jobNotes(stage)).toEqual([])
    })
  }
})

story("the dead letters of 0.8.0 need no force", function*(stage) {
  const program = seats({ isDown: false })
  yield* thaw(stage, "5a818f3/letters")
  const host = yield* stage.start("new", program.layer)
  const letters = yield* host.run(program.letters)
  expect(letters).toMatchObject([{ needsForce: false }, { needsForce: false }])
  for (const { key } of letters) expect(yield* host.run(program.resend(key))).toBe(true)
  const reads = Effect.forEach(["x", "y", "log"], program.read)
  expect(yield* Effect.delay(host.run(reads), 3_000)).toEqual([["send"], ["job"], ["send"]])
})

story("the note of a dead letter that 0.4.0 has retried holds nothing back", function*(stage) {
  const strict = seats({ isDown: false }, { order: "strict" })
  yield* thaw(stage, "385f6c4/resent-letter")
  const host = yield* stage.start("new", strict.layer)
  yield* Effect.all([host.run(strict.start("y", "later")), Effect.sleep(3_000)])
  const texts = ["reminder", "result", "send"]
  expect(yield* host.run(Effect.all([strict.read("x"), strict.read("log")]))).toEqual([["later", ...texts], texts])
})

story("a dead letter that 0.4.0 has made of a later sender's message needs force", function*(stage) {
  const program = seats({ isDown: false })
  yield* thaw(stage, "385f6c4/letters-without-notes")
  const host = yield* stage.start("new", program.layer)
  const letters = yield* host.run(program.letters)
  expect(letters).toMatchObject([{ needsForce: true }, { needsForce: true }])
  for (const { key } of letters) {
    expect((yield* Effect.flip(host.run(program.resend(key)))).detail).toMatch(/may have overtaken/)
    expect(yield* host.run(program.resend(key, { force: true }))).toBe(true)
  }
  expect(yield* Effect.delay(host.run(program.read("x")), 3_000)).toEqual(["send", "send"])
})

story("a dead letter needs force after a rollback, in which 0.4.0 may have let messages pass it", function*(stage) {
  const program = seats({ isDown: true }, { order: "relaxed" })
  yield* thaw(stage, "385f6c4/passed-letter")
  const host = yield* stage.start("new", program.layer)
  // the record stays in doubt when the message fails again
  for (const _ of [1, 2]) {
    const [{ key, needsForce }] = yield* Effect.delay(host.run(program.letters), 3_000)
    expect(needsForce).toBe(true)
    expect((yield* Effect.flip(host.run(program.resend(key)))).detail).toMatch(/may have overtaken.*Synod 0\.4\.0/)
    expect(yield* host.run(program.resend(key, { force: true }))).toBe(true)
  }
}, { crashes: true })

for (const how of ["cancelled", "discarded"]) {
  story(`the dead letter of a job that 0.4.0 has ${how} is not trusted, and leaves no note`, function*(stage) {
    const program = seats({ isDown: false })
    yield* thaw(stage, `385f6c4/${how}-job`)
    const host = yield* stage.start("new", program.layer)
    if (how === "cancelled") {
      const letters = yield* host.run(program.letters)
      expect(letters).toMatchObject([{ needsForce: true }])
      const [{ key }] = letters
      expect((yield* Effect.flip(host.run(program.resend(key)))).detail).toMatch(/may have cancelled.*force/)
      expect(yield* host.run(program.resend(key, { force: true }))).toBe(true)
    }
    expect(yield* Effect.delay(host.run(program.read("y")), 1_000)).toEqual(how === "cancelled" ? ["job"] : [])
    expect(yield* jobNotes(stage)).toEqual([])
  })
}
