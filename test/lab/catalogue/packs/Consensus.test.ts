import { describe, expect, it } from "@effect/vitest"
import * as Consensus from "synod/lab/catalogue/packs/Consensus"
import { broken, judged } from "./scripts.js"

interface Run {
  readonly a: ReadonlyArray<number>
  readonly b: ReadonlyArray<number>
  readonly isDown?: boolean
}

/** Both propose: a 1, b 2. `isDown` is b. */
const of = (states: ReadonlyArray<Run>, proposals: ReadonlyArray<number> = [1, 2], unanimity = false) =>
  broken(judged(states, (now) =>
    Consensus.claims({
      nodes: ["a", "b"],
      isUp: (at, node) => node === "a" || now(at).isDown !== true,
      proposed: () => proposals,
      decided: (at, node) => node === "a" ? now(at).a : now(at).b,
      validity: unanimity ? "unanimity" : "proposed"
    })))

const start: Run = { a: [], b: [] }

describe("the consensus pack", () => {
  it("holds if all nodes decide the same proposal once", () => {
    expect(of([start, { a: [1], b: [] }, { a: [1], b: [1] }])).toEqual({})
  })

  it("agreement is violated by two different decisions, also if one of the nodes has crashed since", () => {
    expect(of([start, { a: [1], b: [] }, { a: [1], b: [2] }])).toEqual({ agreement: "violated in 2" })
    expect(of([start, { a: [], b: [2] }, { a: [], b: [2], isDown: true }, { a: [1], b: [2], isDown: true }])).toEqual({
      agreement: "violated in 3"
    })
  })

  it("validity is violated by a decision that no node proposed", () => {
    expect(of([start, { a: [3], b: [] }, { a: [3], b: [3] }])).toEqual({ validity: "violated in 1" })
  })

  it("with Byzantine nodes, validity requires the common proposal of all correct ones", () => {
    expect(of([start, { a: [3], b: [3] }], [1, 2], true)).toEqual({})
    expect(of([start, { a: [3], b: [3] }], [1, 1], true)).toEqual({ validity: "violated in 1" })
  })

  it("integrity is violated by a second decision, even if it is equal", () => {
    expect(of([start, { a: [1], b: [1] }, { a: [1, 1], b: [1] }])).toEqual({ integrity: "violated in 2" })
  })

  it("termination is violated if a node that stays up never decides, but not if it stays down", () => {
    expect(of([start, { a: [1], b: [] }])).toEqual({ termination: "violated in 1" })
    expect(of([start, { a: [1], b: [], isDown: true }])).toEqual({})
    // up again and again without a decision
    expect(
      broken(judged([start, { a: [1], b: [], isDown: true }], (now) =>
        Consensus.claims({
          nodes: ["a", "b"],
          isUp: (at, node) => node === "a" || now(at).isDown !== true,
          proposed: () => [1],
          decided: (at, node) => node === "a" ? now(at).a : now(at).b
        }), 0))
    ).toMatchObject({ termination: "violated in 2" })
  })

  it("nontriviality is violated if no node ever decides", () => {
    expect(of([start])).toEqual({ nontriviality: "violated", termination: "violated in 0" })
  })
})
