/** Workflows beside hosts of 0.4.0, which know neither their type nor their pool. */
import { Cause, Effect, Schema } from "effect"
import { mkdirSync } from "node:fs"
import { fileURLToPath } from "node:url"
import * as present from "synod/durable"
import { expect } from "vitest"
import { range, together } from "../durable-actors/stage.js"
import { body, finish, sleep, start, story } from "../workflows/office.js"
import { unpackDurable } from "./support.js"

const folder = fileURLToPath(new URL("../../build/released/workflows", import.meta.url))
mkdirSync(folder, { recursive: true })
const released = await import(/* @vite-ignore */ unpackDurable("385f6c4", folder))

const sumOf = ({ Actor, DurableActor }) => {
  class Add extends Actor.Request("Add", { payload: { amount: Schema.Int }, success: Schema.Int }) {}
  const Sum = DurableActor.make("Sum", { messages: [Add], state: Schema.Int, initial: () => 0 })
    .on({ Add: (sum, { amount }) => Actor.reply(sum + amount, sum + amount) })
  const add = (id, amount) => Effect.flatMap(DurableActor.ref(Sum, id), DurableActor.ask(new Add({ amount })))
  return { Sum, add }
}

story("a start at an old host is refused, and open executions outlast a rollback to 0.4.0", function*(office) {
  const [{ add, Sum }, ids] = [sumOf(present), range(12).map(String)]
  const oldLayer = released.DurableActors.layer([sumOf(released).Sum])
  const layer = body(function*(id) {
    yield* office.step("add", Effect.orDie(add(id, 1)))
    yield* Number(id) % 2 === 0
      ? sleep("rest", "70 seconds")
      : office.step("slow", Effect.zipRight(Effect.orDie(add(`slow ${id}`, 1)), Effect.sleep("70 seconds")))
    return id
  })
  const old = yield* office.start("old", oldLayer)
  const a = yield* office.host("a", layer, { actors: [Sum] })
  yield* Effect.sleep(10_000)
  const exits = yield* a.run(together(ids, (id) => Effect.exit(start(id))))
  const refusals = exits.flatMap((exit) => exit._tag === "Failure" ? Cause.squash(exit.cause).message : [])
  expect(refusals.length).toBeGreaterThan(0)
  for (const refusal of refusals) expect(refusal).toMatch(/WorkflowExecution.*No host that can read it/)
  yield* old.stop
  yield* a.run(together(ids, (id) => start(id)))
  yield* Effect.sleep(5_000)
  const back = yield* office.start("back", oldLayer)
  yield* a.stop
  yield* Effect.sleep("90 seconds")
  const b = yield* office.host("b", layer, { actors: [Sum] })
  yield* back.stop
  expect(yield* b.run(Effect.timeout(together(ids, (id) => finish(id)), "5 minutes"))).toEqual(ids)
  const sums = ids.flatMap((id) => Number(id) % 2 === 0 ? id : [id, `slow ${id}`])
  expect(yield* b.run(together(sums, (id) => add(id, 0)))).toEqual(sums.map(() => 1))
})
