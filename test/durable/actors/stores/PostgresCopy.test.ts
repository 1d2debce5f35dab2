import { Effect } from "effect"
import { identityKey, note } from "synod/durable/actors/internal/stores/lineage"
import { callsOf } from "synod/durable/actors/internal/stores/postgres/store"
import { expect, it } from "vitest"

it("a host of a restored copy does not seal the original when it reaches that", async () => {
  const copy = [[[identityKey, Buffer.from(note(identityKey, 7).value).toString("hex")]], [["1:drill", 5]]]
  const answers = [copy, [[], [["2:live", 3]]]]
  const run = (statement) =>
    /AS label/.test(statement.text ?? statement)
      ? Effect.succeed([{ standby: false, database: "bank", label: "7/00000001" }])
      : Effect.sync(() => [{ answer: JSON.stringify(answers.shift() ?? expect.fail("a seal was written")) }])
  const view = callsOf({ run }, { partitions: 1, schema: "bank", timeoutMillis: 1_000, now: () => 0 }).coordinate(
    [],
    []
  )
  expect((await Effect.runPromise(Effect.andThen(view, view))).partitions).toEqual([{ owner: "2:live", epoch: 3 }])
})
