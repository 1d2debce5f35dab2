import * as Prng from "synod/core/Prng"
import { KnownRange, maxKnownKeys } from "synod/durable/actors/internal/collections/KnownRanges"
import { contains, orderOf } from "synod/durable/actors/internal/rows/sortKeys"
import { expect, it } from "vitest"
import { seedsTo } from "../../../scale.js"

const select = (keys, interval) => [...keys].filter((key) => contains(interval, key)).sort(orderOf(interval))

it.each(seedsTo(20))("a known range agrees with its collection after any writes (seed %i)", (seed) => {
  const random = Prng.make(seed)
  const width = seed % 4 < 2 ? 20 : 4 * maxKnownKeys
  const draw = () => String(random.below(width)).padStart(4, "0")
  const keys = new Set(Array.from({ length: width >> 1 }, draw))
  const read = {
    after: seed % 3 === 0 ? "0002" : "",
    before: "9",
    isReversed: seed % 2 === 0,
    limit: random.below(width) + 1
  }
  const all = select(keys, read)
  const page = all.slice(0, read.limit)
  const known = new KnownRange(read, page, page.length < all.length ? page.at(-1) : undefined, 1)

  let served = 0
  for (let turn = 0; turn < 200; turn++) {
    const [key, exists] = [draw(), random.below(3) > 0]
    known.write(key, exists)
    if (exists) keys.add(key)
    else keys.delete(key)

    const probe = draw()
    if (known.covers(probe)) expect(known.has(probe)).toBe(keys.has(probe))
    const [after, before] = turn % 2 === 0 ? [read.after, read.before] : [draw(), draw()].sort()
    const wanted = { after, before, isReversed: read.isReversed, limit: random.below(8) + 1 }
    if (after === before || !known.serves(wanted)) continue
    const [found, expected] = [known.first(wanted), select(keys, wanted)]
    expect(found.keys).toEqual(found.isWhole ? expected : expected.slice(0, found.keys.length))
    served++
  }
  expect(served).toBeGreaterThan(0)
})
