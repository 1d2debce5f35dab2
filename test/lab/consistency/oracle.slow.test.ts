/** The check for linearizability agrees with a brute force over all orders. */
import { describe, expect, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import { fromEvents, MalformedHistory } from "synod/lab/consistency/History"
import { check, checkWith, type Result } from "synod/lab/consistency/Linearizability"
import { casRegister, type RegisterInput, type Value } from "synod/lab/consistency/Specification"
import { scaled } from "../../scale.js"
import { canExplain, historyOf, partOf, verify } from "./bruteForce.js"
import { forEachObject, registerInput, registerOutputs, type TestedObject } from "./objects.js"

const counts = (results: ReadonlyArray<Result>) => results.filter(({ verdict }) => verdict === "consistent").length

const laws = async <S, I>({ input, outputsOf, specification }: TestedObject<S, I>, numRuns: number) => {
  const results: Array<Result> = []
  await FastCheck.assert(
    FastCheck.property(historyOf(input, outputsOf), (history) => {
      const result = check(specification, history, { slice: 3 })
      results.push(result)
      expect(result.verdict).toBe(canExplain(specification, history.operations) ? "consistent" : "inconsistent")
      if (result.verdict === "consistent") expect(verify(specification, history, result.linearization!)).toBe(true)
      if (result.verdict === "inconsistent") {
        const ofKey = partOf(specification, history, result.partition)
        expect(canExplain(specification, ofKey, result.longestPrefix)).toBe(true)
        expect(canExplain(specification, ofKey, result.longestPrefix + 1)).toBe(false)
      }
    }),
    { numRuns, seed: 20260101 }
  )
  // Both verdicts must be common, or the comparison proves little.
  expect(counts(results)).toBeGreaterThan(numRuns / 20)
  expect(counts(results)).toBeLessThan(numRuns * 19 / 20)
}

describe("agrees with a brute force over all orders: verdict, witness and longest prefix", () => {
  forEachObject((object) => {
    it(object.specification.name, () => laws(object, scaled(200, 800)))
  })

  it("gives the same verdict without the commit rule", async () => {
    await FastCheck.assert(
      FastCheck.property(historyOf(registerInput, registerOutputs), (history) => {
        expect(checkWith("never", casRegister(), history, {}).verdict).toBe(check(casRegister(), history).verdict)
      }),
      { numRuns: scaled(2000), seed: 7 }
    )
  })

  it("the tests detect the wrong rule that commits operations which are pure in the current state only", async () => {
    const search = FastCheck.assert(
      FastCheck.property(
        historyOf(registerInput, registerOutputs),
        (history) =>
          (checkWith("pure-in-this-state", casRegister(), history, {}).verdict === "consistent")
          === canExplain(casRegister(), history.operations)
      ),
      { numRuns: scaled(20_000), seed: 7 }
    )
    await expect(search).rejects.toMatchObject({ cause: { message: expect.stringContaining("returning false") } })
  })

  it("the smallest mistake of this wrong rule: a write of the current value is needed later", () => {
    const history = fromEvents<RegisterInput, Value>([
      { type: "invoke", process: 1, input: { _tag: "Write", value: null } },
      { type: "invoke", process: 2, input: { _tag: "Write", value: 1 } },
      { type: "ok", process: 2, output: null },
      { type: "ok", process: 1, output: null },
      { type: "invoke", process: 3, input: { _tag: "Read" } },
      { type: "ok", process: 3, output: null }
    ])
    if (history instanceof MalformedHistory) throw history
    expect(check(casRegister(), history).verdict).toBe("consistent")
    expect(checkWith("pure-in-this-state", casRegister(), history, {}).verdict).toBe("inconsistent")
  })
})
