import { Effect } from "effect"
import { sizesOf } from "synod/durable/actors/internal/admin/sizes"
import { expect, it } from "vitest"

it("the size of a table costs a bounded read, becomes exact, and follows the rows", async () => {
  const counts = [5_000, 20_000, 0, 3_000]
  const value = new Uint8Array(4)
  let read = 0
  const pageOf = ({ after, limit, partition, table }) => {
    const left = table === "keys" ? Math.max(0, counts[partition] - Number(after)) : 0
    const rows = Array.from(
      { length: Math.min(limit, left) },
      (_, i) => [String(Number(after) + i + 1).padStart(6, "0"), value]
    )
    read += rows.length
    return { rows, hasMore: left > limit }
  }
  const sizes = sizesOf({ partitions: 4, scan: (ranges) => Effect.sync(() => ranges.map(pageOf)) })
  const after = (times) => Effect.runPromise(Effect.repeat(sizes, { times: times - 1 }))
  expect(await after(1)).toMatchObject({ keys: 4 * 50_000, actors: 0 })
  expect(read).toBeLessThan(8_500)
  expect((await after(3)).keys).toBe(280_000)
  counts[1] = 0
  expect((await after(2)).keys).toBe(80_000)
})
