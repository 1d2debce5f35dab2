/** The parts of `core` that make runs repeatable: random numbers, choices, encodings and the gate. */
import { assert, describe, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import * as Canonical from "synod/core/Canonical"
import * as Choice from "synod/core/Choice"
import { Gate } from "synod/core/Gate"
import * as Prng from "synod/core/Prng"
import * as Utf8 from "synod/core/Utf8"
import { scaled } from "../scale.js"

const take = (choice: Choice.Choice, n: number): ReadonlyArray<number> =>
  Array.from({ length: n }, () => choice.below(1_000, "draw"))

describe("Prng", () => {
  it("its output never changes, because stored seeds and traces depend on it", () => {
    const prng = Prng.make(1)
    assert.deepStrictEqual(
      [prng.next(), prng.next(), prng.next(), prng.next()],
      [1019255492, 3283967248, 3270494513, 3180540723]
    )
  })

  it("both words of a seed count: 200,000 seeds have different streams", () => {
    const word = Prng.make(11)
    const seen = new Set<number>()
    for (let i = 0; i < 200_000; i++) {
      const prng = Prng.make((word.next() & 0xfffff) * 0x100000000 + word.next())
      seen.add((prng.next() & 0xfffff) * 0x100000000 + prng.next())
    }
    assert.strictEqual(seen.size, 200_000)
    assert.notStrictEqual(Prng.make(1).next(), Prng.make(2 ** 32 + 1).next())
    assert.notStrictEqual(Prng.make(1).next(), Prng.make(-1).next())
  })

  it("below(n) returns every value below n, and throws for an invalid range", () => {
    const prng = Prng.make(7)
    const counts = [0, 0, 0, 0, 0]
    for (let i = 0; i < 10_000; i++) counts[prng.below(5)]!++
    for (const count of counts) assert.isTrue(count > 1_800 && count < 2_200)
    for (const n of [0, -1, 1.5, NaN, 2 ** 33]) assert.throws(() => prng.below(n), RangeError)
  })
})

describe("Choice", () => {
  it("equal seeds give equal outcomes; other seeds and other paths do not", () => {
    assert.deepStrictEqual(take(Choice.random(5), 50), take(Choice.random(5), 50))
    assert.notDeepEqual(take(Choice.random(5), 50), take(Choice.random(6), 50))
    assert.notDeepEqual(take(Choice.random(5).fork("a"), 50), take(Choice.random(5).fork("b"), 50))
    assert.notDeepEqual(take(Choice.random(5).fork("a/b"), 50), take(Choice.random(5).fork("a").fork("b"), 50))
  })

  it("forks are independent: the choices of one stream do not change another", () => {
    const quiet = Choice.random(5)
    const busy = Choice.random(5)
    take(busy.fork("x"), 100)
    take(busy, 100)
    assert.deepStrictEqual(take(busy.fork("y"), 50), take(quiet.fork("y"), 50))
  })
})

describe("Gate", () => {
  it("releases effects in order, exactly when the frames before them are durable", async () => {
    const command = FastCheck.oneof(
      FastCheck.constant("write" as const),
      FastCheck.constant("hold" as const),
      FastCheck.nat(30)
    )
    await FastCheck.assert(
      FastCheck.property(FastCheck.array(command, { maxLength: 200 }), (commands) => {
        const gate = new Gate<number>()
        const left: Array<number> = []
        let model: Array<{ readonly effect: number; readonly after: number }> = []
        const expected: Array<number> = []
        let written = 0
        let durable = 0
        commands.forEach((next, effect) => {
          if (next === "write") {
            assert.strictEqual(gate.write(), ++written)
          } else if (next === "hold") {
            assert.strictEqual(gate.isOpen, written === durable)
            if (written === durable) return assert.throws(() => gate.hold(effect))
            gate.hold(effect)
            model.push({ effect, after: written })
          } else {
            durable = Math.max(durable, Math.min(written, next))
            gate.release(next, (e) => left.push(e))
            for (const { after, effect: e } of model) if (after <= durable) expected.push(e)
            model = model.filter(({ after }) => after > durable)
          }
          assert.deepStrictEqual(left, expected)
          assert.strictEqual(gate.size, model.length)
        })
      }),
      { numRuns: scaled(300), seed: 1 }
    )
  })
})

describe("Canonical", () => {
  it("equal values have equal encodings, however they were built, and different values have different ones", () => {
    assert.strictEqual(Canonical.encode({ a: 1, b: 2 }), Canonical.encode({ b: 2, a: 1 }))
    assert.strictEqual(Canonical.encode(new Map([[1, 2], [3, 4]])), Canonical.encode(new Map([[3, 4], [1, 2]])))
    assert.strictEqual(Canonical.encode(new Set(["x", "y"])), Canonical.encode(new Set(["y", "x"])))
    const different = [
      0,
      -0,
      "0",
      0n,
      null,
      undefined,
      false,
      [],
      {},
      new Map(),
      new Set(),
      new Uint8Array(),
      [0],
      [[
        0
      ]],
      ["0"]
    ]
    assert.strictEqual(new Set(different.map(Canonical.encode)).size, different.length)
    assert.strictEqual(new Set(different.map(Canonical.fingerprint)).size, different.length)
  })

  it("throws for a value without a canonical encoding, and names its path", () => {
    assert.throws(() => Canonical.encode({ a: [() => 0] }), /\$\.a\[0\]/)
    assert.throws(() => Canonical.encode({ who: new WeakMap() }), /\$\.who: a WeakMap/)
  })
})

describe("Utf8", () => {
  it("replaces a lone surrogate, keeps a byte order mark, and refuses other bytes", () => {
    assert.deepStrictEqual([...Utf8.encode("a\ud800")], [0x61, 0xef, 0xbf, 0xbd])
    assert.strictEqual(Utf8.decode(Utf8.encode("\ufeffä€😀")), "\ufeffä€😀")
    assert.throws(() => Utf8.decode(Uint8Array.of(0xe4, 0x61)))
  })
})
