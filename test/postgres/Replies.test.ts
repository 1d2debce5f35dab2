/** A reply that cannot be understood is an error, and never an absent row. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { callsOf } from "synod/durable/actors/internal/stores/postgres/store"
import { TimelineWatch } from "synod/postgres/timeline"
import { integer } from "../../src/postgres/columns.js"

const timeline = [{ database: "bank", label: "7/00000001/5" }]
const storeWith = (rows) =>
  callsOf(
    { run: (statement) => Effect.succeed(`${statement}`.includes("AS label") ? timeline : rows) },
    { partitions: 2, schema: "bank", timeoutMillis: 1_000, now: () => 0 }
  )

const key = { table: "actors", partition: 0, key: "ann" }
const calls = {
  get: (store) => store.get([key, key]),
  scan: (store) => store.scan([{ ...key, after: "", before: undefined, limit: 5 }]),
  commit: (store) => store.commit([{ partition: 0, epoch: 1, sequence: 1, writes: [] }]),
  coordinate: (store) => store.coordinate([], [])
}
const data = Uint8Array.of(1)

it.effect.each([
  ["get", [], "has no row"],
  ["get", [{ place: 1, data: "AQ==" }], "column data of a reply should have bytes"],
  ["get", [{ place: 1, DATA: data }], "column data of a reply should have bytes, but is missing"],
  ["get", [{ place: null, data }], "column place of a reply should have an integer, but is null"],
  ["get", [{ place: 2, data }], "one row for each key"],
  ["get", [{ place: 1, data }, { place: 1, data }], "one row for each key"],
  ["scan", [{ place: 1, next: null, row_key: "ann", data: "AQ==" }], "column data"],
  ["scan", [{ place: 1, next: null, rowKey: "ann", data }], "column row_key"],
  ["scan", [{ place: 3, next: null, row_key: "ann", data }], "outside of its ranges"],
  ["commit", [{ answer: "" }], "a verdict for each"],
  ["commit", [{ answer: "w" }], "a verdict for each"],
  ["commit", [{ answer: "W" }, { answer: "W" }], "2 rows instead of one"],
  ["coordinate", [{ answer: [[], []] }], "column answer"],
  ["coordinate", [{ answer: `[[], [["", 0]]]` }], "the 2 rows of the table partitions"],
  ["coordinate", [{ answer: `[[], [null, ["", 0]]]` }], "the 2 rows of the table partitions"]
])(
  "the store refuses the reply to a call: %j",
  ([call, rows, problem]) =>
    Effect.map(Effect.flip(calls[call](storeWith(rows))), ({ detail }) => expect(detail).toContain(problem))
)

it("an integer is read only if it is exact", () => {
  for (const value of [-7, "-7", -7n]) expect(integer({ value }, "value")).toBe(-7)
  for (const value of ["", " ", "1e3", 1.5, Number.NaN, 2n ** 53n, "9007199254740993", true, [], undefined, null]) {
    expect(() => integer({ value }, "value")).toThrow("column value")
  }
})

it.effect("a server that once fails to tell its timeline is asked again", () =>
  Effect.gen(function*() {
    const replies = [Effect.fail(Object.assign(new Error("out of order"), { code: "XX000" }))]
    const watch = new TimelineWatch({ run: () => replies.pop() ?? Effect.succeed(timeline) }, "bank")
    const number = watch.run((expected) => Effect.succeed(expected?.timeline.number))
    expect([yield* number, yield* number]).toEqual([undefined, 1])
  }))
