/** A class that moves between `jobs` and `messages` has the same stored form, and would find no handler. */
import { Effect, Fiber } from "effect"
import { Actor } from "synod"
import { expect } from "vitest"
import { story, together } from "../stage.js"
import { cart, change, Int, optional, refusalOf, under, visit } from "./cart.js"

class Credit extends Actor.Message("Credit") {}
class Done extends Actor.Message("Done") {}

const add = ({ n }) => ({ n: n + 10 })
const asMessage = (fields = {}) =>
  cart({ n: Int, ...fields }, { n: 0 }, { messages: [Credit, Done], handlers: { Credit: add, Done: add } })
const asJob = (fields = {}) =>
  cart(
    { n: Int, ...fields },
    { n: 0 },
    {
      messages: [Done],
      jobs: [Credit],
      handlers: { Done: add },
      jobHandlers: { Credit: () => Effect.delay(Effect.succeed(new Done()), 30_000) }
    }
  )
const more = { note: optional(Int) }

/** Leaves the rows as Synod 0.4.0 writes them. */
const forgetJobs = (stage) =>
  Effect.flatMap(stage.keys("schemas"), (keys) =>
    stage.store.coordinate(
      keys.filter((key) => key.includes("-jobs/")).map((key) => ({ table: "schemas", key, value: undefined })),
      []
    ))

for (
  const [move, before, after, leave] of [
    ["message and is a job", asMessage, asJob, (_, self) => void self.remind("pay", { after: 30_000 }, new Credit())],
    ["job and is a message", asJob, asMessage, (_, self) => void self.run(new Credit())]
  ]
) {
  story(`a class that was a ${move} is refused while one is stored`, function*(stage) {
    yield* visit(stage, before(), leave)
    for (const type of [after(), after(more)]) {
      expect(yield* refusalOf(stage, type)).toContain(`Credit for Cart "ann" is stored. Credit was a ${move}`)
    }
    expect(yield* under(stage, before(), Effect.delay(change(before(), "ann"), 35_000))).toEqual({ n: 10 })
    expect(yield* visit(stage, after())).toEqual({ n: 10 })
  })

  story(`a class that was a ${move} is refused beside a running host, in either order`, function*(stage) {
    const a = yield* stage.host("a", [before()])
    expect(yield* refusalOf(stage, after())).toMatch(new RegExp(`host a runs another release.*was a ${move}.*stop all`))
    yield* a.kill
    const next = yield* Effect.forkChild(together(["b", "c"], (name) => stage.host(name, [after()])))
    const { message } = yield* Effect.delay(Effect.flip(stage.host(a, [before()])), 5_300)
    expect(message).toMatch(/runs another release.*Credit was a/)
    yield* Fiber.join(next)
  })

  story(`a class that was a ${move} is refused in a store that has not recorded its jobs`, function*(stage) {
    yield* visit(stage, before(), leave)
    yield* forgetJobs(stage)
    expect(yield* refusalOf(stage, after(more))).toContain(`Credit was a ${move}`)
    yield* under(stage, before(), Effect.void, { maxSchemaRows: 1 })
    expect(yield* refusalOf(stage, after())).toContain(`Credit was a ${move}`)
  })
}
