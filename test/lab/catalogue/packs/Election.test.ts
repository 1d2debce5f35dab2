import { describe, expect, it } from "@effect/vitest"
import * as Election from "synod/lab/catalogue/packs/Election"
import { broken, judged } from "./scripts.js"

interface Run {
  readonly a?: ReadonlyArray<number>
  readonly b?: ReadonlyArray<number>
  readonly leader?: string
  readonly lonely?: boolean
}

const of = (states: ReadonlyArray<Run>, loop?: number) =>
  broken(judged([{}, ...states], (now) =>
    Election.claims({
      nodes: ["a", "b"],
      led: (at, node) => (node === "a" ? now(at).a : now(at).b) ?? [],
      hasQuorum: (at) => now(at).lonely !== true,
      leader: (at) => now(at).leader
    }), loop))

describe("the election pack", () => {
  it("holds if one node is elected and remains the leader", () => {
    expect(of([{ a: [1] }, { a: [1], b: [2], leader: "b" }])).toEqual({})
  })

  it("one leader in each term: violated by two", () => {
    expect(of([{ a: [1], leader: "a" }, { a: [1], b: [1], leader: "a" }])).toEqual({
      "one leader a term": "violated in 2"
    })
  })

  it("leaders have quorums: violated by a leader that never had one, but not by one that loses it later", () => {
    expect(of([{ a: [1], leader: "a", lonely: true }])).toEqual({ "leaders have quorums": "violated in 1" })
    expect(of([{ a: [1], leader: "a" }, { a: [1], leader: "a", lonely: true }])).toEqual({})
  })

  it("terms grow: violated by a node that leads an earlier term", () => {
    expect(of([{ a: [2], leader: "a" }, { a: [2, 1], leader: "a" }])).toEqual({ "terms grow": "violated in 2" })
  })

  it("a stable leader: violated without any leader, or if two nodes alternate forever", () => {
    expect(of([{ a: [1], leader: "a" }, { a: [1] }])).toEqual({ "a stable leader": "violated in 2" })
    const turns = [{ a: [1], leader: "a" }, { a: [1], b: [2], leader: "b" }]
    expect(of(turns)).toEqual({})
    expect(of([{ a: [1], b: [2], leader: "a" }, { a: [1], b: [2], leader: "b" }], 1)["a stable leader"]).toMatch(
      /^violated/
    )
  })

  it("leader possible: violated if no node ever leads", () => {
    expect(of([])).toMatchObject({ "leader possible": "violated" })
  })
})
