import { Effect, Schedule } from "effect"
import { Actor, ActorStore } from "synod"
import { expect } from "vitest"
import { deadLetters, story } from "../stage.js"
import { cart, change, Int, optional, visit } from "./cart.js"

class Add extends Actor.Message("Add", { amount: Int }) {}
class Mail extends Actor.Message("Mail") {}

/** The job has one short attempt. It adds 1 if it succeeds, and 100 if it is given up. */
const release = (fields, work, timeout?) =>
  cart(
    { n: Int, ...fields },
    { n: 0 },
    {
      messages: [Add],
      jobs: [Mail],
      jobOptions: { Mail: { timeout, retry: Schedule.recurs(0), onGiveUp: () => new Add({ amount: 100 }) } },
      handlers: { Add: ({ n }, { amount }) => ({ n: n + amount }) },
      jobHandlers: { Mail: () => work }
    }
  )

const run = (_, self) => void self.run(new Mail())
const later = release({ note: optional(Int) }, Effect.succeed(new Add({ amount: 1 })), 500)
const failure = Effect.fail(new ActorStore.ActorStoreError({ detail: "the connection has ended" }))

/** Once a node has loaded the row of a job, its reads of the order of the releases meet a fault, three times. */
const faulty = (fault) => (store) => {
  let left: number | undefined
  const scan = (ranges) =>
    Effect.suspend(() => {
      const isHit = ranges[0].table === "schemas" && ranges[0].after.startsWith("rank/") && left! > 0 && left!-- > 0
      return Effect.tap(Effect.andThen(isHit ? fault : Effect.void, store.scan(ranges)), (pages) => Effect.sync(() => {
        if (ranges.some(({ table }, i) => table === "jobs" && pages[i].rows.length > 0)) left ??= 3
      }))
    })
  return { ...store, scan }
}

for (const [name, fault] of Object.entries({ "fails": failure, "is slow": Effect.sleep(1_000) })) {
  story(`a job of another release loses no attempt if the read of its Schemas ${name}`, function*(stage) {
    yield* visit(stage, release({}, Effect.never), run)
    const b = yield* stage.host("b", [later])
    yield* Effect.sleep(6_000)
    expect(yield* b.run(Effect.all([change(later, "ann"), deadLetters]))).toEqual([{ n: 1 }, []])
  }, { wrap: faulty(fault) })
}

story("the next release calls onGiveUp for a moved attempt, although a read of its Schemas fails", function*(stage) {
  const first = release({}, Effect.delay(Effect.fail("broken"), 5_000))
  const a = yield* stage.host("a", [first], { handoverTimeout: 10_000 })
  yield* a.run(change(first, "ann", run))
  const b = yield* stage.host("b", [later])
  yield* Effect.all([a.stop, Effect.sleep(3_000)])
  expect(yield* b.run(Effect.all([change(later, "ann"), deadLetters]))).toEqual([{ n: 100 }, []])
}, { wrap: faulty(failure) })
