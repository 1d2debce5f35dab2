import { Effect, Stream } from "effect"
import { rowsOf } from "synod/durable/actors/internal/stores/listings"
import { expect, it } from "vitest"

it("a listing has each reminder once, although onWake changes their messages between its pages", () => {
  let suffix = "=A"
  const scan = ([{ after, before = "\x7f" }]) =>
    Effect.sync(() => {
      const keys = ["~T/1/a", "~T/2/b", "~T/3/c"].map((key) => key + suffix).filter((key) =>
        key > after && key < before
      )
      return [{ rows: keys.slice(0, 1).map((key) => [key]), hasMore: keys.length > 1 }]
    })
  const rows = rowsOf({ partitions: 1, coordinate: () => Effect.void, scan }, "reminders")
  const listed = Effect.runSync(Stream.runCollect(Stream.map(rows, ([, key]) => (suffix = "=Z", key[5]))))
  expect([...listed]).toEqual(["a", "b", "c"])
})
