import * as Result from "effect/Result"
import { describe, expect, it } from "vitest"
import * as Prng from "../../src/core/Prng.js"
import { transactionOf } from "../../src/server/http/refusals.js"

const limit = 8

/** Mostly valid operations, and some of everything that a client can get wrong. */
const bodies = (count: number): ReadonlyArray<string> => {
  const prng = Prng.make(3, "transactions")
  const pick = <A>(...all: ReadonlyArray<A>): A => all[prng.below(all.length)]!
  const operation = () => {
    const key = pick<unknown>(
      "a",
      "b",
      "c",
      "d",
      "é",
      prng.below(20) === 0 ? pick<unknown>("", 7, "x".repeat(3_000)) : "e"
    )
    const value = prng.below(20) === 0 ? pick<unknown>(undefined, 5, "much too long") : pick("", "1", "two")
    const more = prng.below(20) === 0 ? pick<object>({ lease: 3 }, { extra: true }, { contentType: "text/plain" }) : {}
    const one = pick<object>({ _tag: "Put", key, value }, { _tag: "Get", key }, { _tag: "Delete", key })
    return prng.below(30) === 0 ? pick<unknown>(null, "a", { _tag: "Move", key }, [key]) : { ...one, ...more }
  }
  const list = () => Array.from({ length: prng.below(40) === 0 ? 129 : prng.below(4) }, operation)
  return Array.from({ length: count }, () => {
    const compare = prng.below(10) === 0 ? { compare: [{ key: "a", target: "version", value: prng.below(2) }] } : {}
    const failure = prng.below(10) === 0 ? { failure: list() } : {}
    const text = JSON.stringify(prng.below(40) === 0 ? list() : { ...compare, success: list(), ...failure })
    return prng.below(40) === 0 ? text.slice(0, -1) : text
  })
}

/** The Schema judges every body that begins with a byte order mark. */
const bySchema = (body: string) => transactionOf(`\ufeff${body}`, limit)

describe("the body of a transaction", () => {
  it("means the same whether its Schema reads it or not", () => {
    const seen = { accepted: 0, refused: 0 }
    for (const body of bodies(2_000)) {
      const [fast, slow] = [transactionOf(body, limit), bySchema(body)]
      expect(Result.isSuccess(fast), body).toBe(Result.isSuccess(slow))
      if (Result.isSuccess(fast) && Result.isSuccess(slow)) {
        seen.accepted++
        expect({ ...fast.success }, body).toEqual({ ...slow.success })
      } else {
        seen.refused++
        expect(JSON.stringify(fast), body).toBe(JSON.stringify(slow))
      }
    }
    expect(Math.min(seen.accepted, seen.refused)).toBeGreaterThan(200)
  })
})
