import { describe, expect, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import { twoPhaseCommit } from "synod/lab/catalogue/published/TwoPhaseCommit"
import { check } from "synod/lab/checker/Checker"
import { Entry, Frontier } from "synod/lab/checker/internal/search/Frontier"
import { Grid } from "synod/lab/checker/internal/tables/Grid"
import { PairTable } from "synod/lab/checker/internal/tables/PairTable"
import { StateTable } from "synod/lab/checker/internal/tables/StateTable"
import * as ActionModel from "synod/lab/model/ActionModel"
import { scaled } from "../../scale.js"
import { explore } from "./oracle.js"

/** Counts up to a bound in steps of one or two. */
const counter = (bound: number, claim: (n: number) => boolean = () => true) =>
  ActionModel.make<{ readonly n: number }>({
    name: "counter",
    initial: [{ n: 0 }],
    actions: [{
      name: "add",
      reads: ["n"],
      step: ({ n }) => [{ n: Math.min(bound, n + 1) }, { n: Math.min(bound, n + 2) }]
    }],
    properties: [
      { name: "claim", kind: "always", holds: ({ n }) => claim(n) },
      { name: "reaches the bound", kind: "sometimes", holds: ({ n }) => n === bound }
    ]
  })

describe("exhaustive search over guarded actions", () => {
  it("agrees with the simple reference search", () => {
    for (const model of [twoPhaseCommit(1), twoPhaseCommit(2), twoPhaseCommit(3)]) {
      const { depth, distinctStates, generatedStates } = check(model)
      expect({ distinct: distinctStates, generated: generatedStates, depth }).toEqual(explore(model))
    }
  })

  it("a violation has a shortest trace from the initial state", () => {
    const report = check(counter(10, (n) => n < 5))
    const [claim] = report.properties
    expect(claim?.verdict).toBe("violated")
    expect(claim?.trace?.map(({ event, state }) => [event, state.n])).toEqual([
      [undefined, 0],
      ["add", 1],
      ["add #2", 3],
      ["add #2", 5]
    ])
  })

  it("when a limit ends the search, undecided properties are unknown and violations are kept", () => {
    const report = check(counter(1_000, (n) => n !== 3), { maxStates: 100 })
    expect([report.complete, report.end]).toEqual([false, "states"])
    expect(report.properties.map(({ verdict }) => verdict)).toEqual(["violated", "unknown"])
    expect(check(counter(1_000), { maxDepth: 3 }).end).toBe("depth")
    expect(check(counter(100_000), { isInterrupted: () => true }).end).toBe("interrupted")
  })

  it("a witness that is never reached is a violation after a complete search", () => {
    const model = counter(10)
    const report = check({ ...model, properties: [{ name: "beyond", kind: "sometimes", holds: ({ n }) => n > 10 }] })
    expect(report.properties[0]?.verdict).toBe("violated")
  })

  it("states outside the boundary are generated and checked, but not counted or expanded", () => {
    const report = check({ ...counter(100, (n) => n <= 6), boundary: ({ n }) => n <= 5 })
    expect([report.distinctStates, report.complete, report.reachedBoundary]).toEqual([6, true, true])
    expect(check({ ...counter(4, (n) => n <= 6), boundary: ({ n }) => n <= 5 }).reachedBoundary).toBe(false)
    expect(report.properties[0]?.verdict).toBe("violated")
  })

  it("throws for an action or a property with an unknown variable", () => {
    const wrong = { ...counter(3), actions: [{ name: "bad", reads: ["m" as "n"], step: () => [] }] }
    expect(() => check(wrong)).toThrow("action bad of counter names m, which is not a variable")
    const claim = { name: "odd", kind: "always", reads: ["m" as "n"], holds: () => true } as const
    expect(() => check({ ...counter(3), properties: [claim] })).toThrow(
      "property odd of counter names m, which is not a variable"
    )
  })
})

describe("the tables of the checker", () => {
  it("law: states leave the frontier unchanged and in order, with small and large components", async () => {
    const component = FastCheck.oneof(
      FastCheck.integer({ min: -1, max: 9 }),
      FastCheck.constantFrom(0xfffd, 0xfffe, 0xffff, 0x10000, 0x7fffffff)
    )
    const state = FastCheck.record({
      fingerprint: FastCheck.tuple(FastCheck.integer(), FastCheck.integer()),
      // rarely, more than fits into a chunk
      vector: FastCheck.oneof(
        { weight: 20, arbitrary: FastCheck.array(component, { maxLength: 9 }) },
        { weight: 1, arbitrary: FastCheck.array(component, { minLength: 4_090, maxLength: 4_100 }) }
      ),
      leaves: FastCheck.boolean()
    })
    await FastCheck.assert(
      FastCheck.property(FastCheck.array(state, { maxLength: 200, size: "max" }), (states) => {
        const frontier = new Frontier()
        const entry = new Entry()
        const came: Array<ReadonlyArray<number>> = []
        const left: Array<ReadonlyArray<number>> = []
        const shift = (): boolean => {
          if (!frontier.shift(entry)) return false
          left.push([entry.number, entry.low, entry.high, ...entry.vector.slice(0, entry.length)])
          return true
        }
        for (const [number, { fingerprint: [low, high], leaves, vector }] of states.entries()) {
          frontier.push(number, low, high, Int32Array.from(vector), vector.length)
          came.push([number, low, high, ...vector])
          if (leaves) shift()
        }
        while (shift());
        expect(left).toEqual(came)
        expect(frontier.size).toBe(0)
      }),
      { numRuns: scaled(15, 60) }
    )
  })

  it("PairTable and Grid agree with a Map, dense and sparse", async () => {
    let most = 0
    for (const [width, height] of [[2_000, 2_000], [3, 2_000], [2_000, 3], [20, 20]] as const) {
      await FastCheck.assert(
        FastCheck.property(
          FastCheck.array(FastCheck.tuple(FastCheck.nat(height), FastCheck.nat(width)), {
            maxLength: 2_000,
            size: "max"
          }),
          (pairs) => {
            const tables = [new PairTable(), new Grid()]
            const twin = new Map<string, number>()
            let wrong = 0 // counted, because millions of expectations take too long
            for (const [index, [a, b]] of pairs.entries()) {
              wrong += tables.filter((table) => table.get(a, b) !== (twin.get(`${a}/${b}`) ?? -1)).length
              if (twin.has(`${a}/${b}`)) continue
              for (const table of tables) table.set(a, b, index)
              twin.set(`${a}/${b}`, index)
            }
            most = Math.max(most, twin.size)
            for (const table of tables) {
              expect(table.size).toBe(twin.size)
              wrong += pairs.filter(([a, b]) => table.get(a, b) !== twin.get(`${a}/${b}`)).length
            }
            expect(wrong).toBe(0)
          }
        ),
        { numRuns: scaled(15) }
      )
    }
    expect(most).toBeGreaterThan(500)
  })

  it("StateTable agrees with a Map, including the fingerprint 0", async () => {
    const word = FastCheck.oneof(FastCheck.constantFrom(0, -1, 1), FastCheck.integer())
    await FastCheck.assert(
      FastCheck.property(
        FastCheck.array(FastCheck.tuple(word, word), { maxLength: 8_000, size: "max" }),
        (fingerprints) => {
          const table = new StateTable(true)
          const twin = new Map<string, number>()
          let wrong = 0
          for (const [low, high] of fingerprints) {
            const key = `${low}/${high}`
            if (table.add(low, high) === twin.has(key)) wrong++
            if (!twin.has(key)) twin.set(key, twin.size)
            if (table.size !== twin.size || table.last !== twin.get(key)) wrong++
          }
          expect(wrong).toBe(0)
        }
      ),
      { numRuns: scaled(20) }
    )
  })
})
