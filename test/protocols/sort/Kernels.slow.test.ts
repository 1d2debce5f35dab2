/** The sort kernels in WebAssembly agree with plain JavaScript. */
import { assert, describe, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import { Buffer } from "node:buffer"
import * as Prng from "../../../src/core/Prng.js"
import type { KindName } from "../../../src/protocols/sort/Kinds.js"
import * as Kinds from "../../../src/protocols/sort/Kinds.js"
import { merge } from "../../../src/protocols/sort/Merge.js"
import * as Radix from "../../../src/protocols/sort/Radix.js"
import * as RadixTwin from "../../../src/protocols/sort/RadixTwin.js"
import * as Records from "../../../src/protocols/sort/Records.js"
import { ascending, byPlace, choose, partOf } from "../../../src/protocols/sort/Splitters.js"
import { scaled } from "../../scale.js"

/**
 * Long enough for the kernel: short arrays are left to the engine. Doubles of any bits, NaN of all kinds among them,
 * and few distinct ones.
 */
const bits = FastCheck.bigInt({ min: 0n, max: 2n ** 64n - 1n })
const special = FastCheck.constantFrom(-0, 0, Number.NaN, Infinity, -Infinity, 5e-324, -1, 1)
  .map((number) => new BigUint64Array(Float64Array.of(number).buffer)[0]!)
const repeated = FastCheck.array(FastCheck.oneof(bits, special), { minLength: 1, maxLength: 60 }).map((seeds) =>
  BigUint64Array.from({ length: 2_200 }, (_, i) => seeds[(i * 7) % seeds.length]!)
)
/** The highest digit has enough values to be taken in two halves. */
const scattered = FastCheck.nat().map((seed) => {
  const random = Prng.make(seed)
  return new BigUint64Array(Uint32Array.from({ length: 8_000 }, () => random.next()).buffer)
})
const arrays = FastCheck.oneof(repeated, scattered)
const views = {
  float64: (raw: BigUint64Array<ArrayBuffer>) => new Float64Array(raw.buffer),
  int64: (raw: BigUint64Array<ArrayBuffer>) => new BigInt64Array(raw.buffer),
  uint64: (raw: BigUint64Array<ArrayBuffer>) => raw
}
const names = Object.keys(views) as ReadonlyArray<keyof typeof views>

const room = (bytes: number): Uint8Array => new Uint8Array(bytes)

const recordsOf = (seeds: ReadonlyArray<number>): Uint8Array => {
  const records = new Uint8Array(seeds.length * 100)
  seeds.forEach((seed, i) => {
    records[i * 100 + 3] = seed & 3
    records[i * 100 + 9] = seed >> 2
    records[i * 100 + 99] = i
  })
  return records
}

describe("sort kernels", () => {
  for (const name of names) {
    it(`${name}: the kernel, its simple implementation and the engine agree, and the sum is unchanged`, async () => {
      await FastCheck.assert(
        FastCheck.property(arrays, (raw) => {
          const [one, twin, engine] = [views[name](raw.slice()), views[name](raw.slice()), views[name](raw.slice())]
          const before = Radix.sumOf(one)
          assert.strictEqual(Radix.sort(one), before)
          assert.strictEqual(Radix.sumOf(one), before)
          RadixTwin.sort(twin)
          engine.sort()
          assert.deepStrictEqual(one, engine)
          assert.deepStrictEqual(new BigUint64Array(one.buffer), new BigUint64Array(twin.buffer))
        }),
        { numRuns: scaled(8) }
      )
    })
  }

  it("the lowest bytes are skipped if the input is already in their order", async () => {
    const drawn = FastCheck.record({ seed: FastCheck.nat(), ordered: FastCheck.integer({ min: 1, max: 7 }) })
    await FastCheck.assert(FastCheck.property(drawn, ({ ordered, seed }) => {
      const random = Prng.make(seed)
      const bits = BigInt(ordered * 8)
      const numbers = BigUint64Array.from(
        { length: 3_000 },
        (_, i) => BigInt.asUintN(64, BigInt(random.next()) << bits) | ((BigInt(i) << bits) / 3_000n)
      )
      const sorted = numbers.toSorted()
      Radix.sort(numbers, ordered)
      assert.deepStrictEqual(numbers, sorted)
    }))
  })

  it("records are sorted by their keys, and equal records keep their order", async () => {
    const seeds = FastCheck.array(FastCheck.integer({ min: 0, max: 15 }), { maxLength: 250 })
    await FastCheck.assert(FastCheck.property(seeds, (seeds) => {
      const sorted = Records.sort(recordsOf(seeds), { width: 100, key: 10 })
      const expected = seeds.map((seed, i) => [seed & 3, seed >> 2, i]).sort(([a, b], [c, d]) => a! - c! || b! - d!)
      assert.deepStrictEqual(seeds.map((_, i) => [3, 9, 99].map((at) => sorted[i * 100 + at]!)), expected)
    }))
  })

  it("records: keys with an equal beginning are ordered by the rest of the key, and other bytes have no effect", async () => {
    const drawn = FastCheck.record({
      seed: FastCheck.nat(),
      alike: FastCheck.nat(12),
      values: FastCheck.integer({ min: 1, max: 4 })
    })
    await FastCheck.assert(
      FastCheck.property(drawn, ({ alike, seed, values }) => {
        const [random, width, key, count] = [Prng.make(seed), 20, 12, 1_500]
        const records = Uint8Array.from(
          { length: count * width },
          (_, i) => i % width < alike ? 255 : i % width < key ? random.below(values) : random.below(256)
        )
        const order = Array.from({ length: count }, (_, i) => i)
          .sort((a, b) => Records.compare(records, { width, key }, a, b) || a - b)
        const expected = Buffer.concat(order.map((i) => records.subarray(i * width, (i + 1) * width)))
        assert.isTrue(expected.equals(Records.sort(records, { width, key })))
      })
    )
  })

  it("a merge returns every value once, and equal values in the order of the runs", async () => {
    const runs = FastCheck.array(FastCheck.array(FastCheck.integer({ min: 0, max: 9 })), { maxLength: 9 })
    await FastCheck.assert(FastCheck.property(runs, (runs) => {
      const marked = runs.map((run, i) => run.toSorted(ascending).map((value) => ({ value, run: i })))
      const merged = merge(marked, (a, b) => a.value - b.value)
      assert.deepStrictEqual(merged, marked.flat().sort((a, b) => a.value - b.value))
    }))
  })

  it("elements of every kind are divided at the splitters, by key and then by position", async () => {
    const place = { split: FastCheck.nat(2), index: FastCheck.nat(2_600) }
    const drawn = FastCheck.record({
      raw: arrays,
      chosen: FastCheck.array(FastCheck.record({ element: FastCheck.nat(2_199), ...place }), { maxLength: 12 }),
      parts: FastCheck.integer({ min: 1, max: 5 }),
      first: FastCheck.record(place)
    })
    for (const name of [...names, "record100"] as const) {
      await FastCheck.assert(
        FastCheck.property(drawn, ({ chosen, first, parts, raw }) => {
          const kind = Kinds.kinds[name]
          const bytes = name === "record100"
            ? recordsOf(Array.from(raw, (bits) => Number(bits & 15n)))
            : new Uint8Array(raw.slice().buffer)
          const cuts = chosen
            .map(({ element, index, split }) => ({ key: kind.keyAt(bytes, element), split, index }))
            .sort(byPlace(ascending))
          const expected = cuts.concat(cuts.slice(0, 1)).map((): Array<number> => [])
          if (cuts.length === 0) expected.push([])
          for (let i = 0; i < raw.length; i++) {
            const element = { key: kind.keyAt(bytes, i), split: first.split, index: first.index + i }
            expected[partOf(cuts, element, ascending)]!.push(i)
          }
          const { owned, sizes, sum } = kind.partition(bytes, { cuts, parts, first, room })
          assert.deepStrictEqual(sizes, expected.map(({ length }) => length))
          assert.strictEqual(sum, kind.sumOf(bytes))
          const inOrder = Buffer.concat(
            expected.flat().map((i) => bytes.subarray(i * kind.width, (i + 1) * kind.width))
          )
          assert.isTrue(Buffer.concat(owned).equals(inOrder))
          const ends = owned.map((_, owner) => sizes.slice(owner * parts, (owner + 1) * parts))
          assert.deepStrictEqual(
            owned.map(({ length }) => length / kind.width),
            ends.map((own) => own.reduce((a, b) => a + b))
          )
        }),
        { numRuns: scaled(10, 40) }
      )
    }
  })

  it("a partition contains the elements between its splitters, even if all elements are equal", () => {
    const cases: ReadonlyArray<readonly [KindName, Uint8Array]> = [
      ["float64", new Uint8Array(new Float64Array(900).fill(-0).buffer)],
      ["float64", new Uint8Array(new Float64Array(900).fill(Number.NaN).buffer)],
      ["int64", new Uint8Array(new BigInt64Array(900).fill(-3n).buffer)],
      ["record100", new Uint8Array(90_000)]
    ]
    for (const [name, bytes] of cases) {
      const kind = Kinds.kinds[name]
      const sample = Array.from({ length: 90 }, (_, i) => ({ key: kind.keyAt(bytes, i * 10), split: 0, index: i * 10 }))
      const cuts = choose(sample, 3, ascending)
      assert.deepStrictEqual(kind.partition(bytes, { cuts, parts: 2, first: { split: 0, index: 0 }, room }).sizes, [
        300,
        300,
        300
      ])
    }
  })
})
