import { describe, expect, it } from "@effect/vitest"
import * as FailureDetector from "synod/lab/catalogue/packs/FailureDetector"
import { broken, judged } from "./scripts.js"

interface Run {
  readonly down?: string
  /** Observer and suspect: "ab bc". */
  readonly suspects?: string
}

const of = (states: ReadonlyArray<Run>, loop?: number) =>
  broken(judged([{}, ...states], (now) =>
    FailureDetector.claims({
      nodes: ["a", "b", "c"],
      isUp: (at, node) => !(now(at).down ?? "").includes(node),
      suspects: (at, observer, other) => (now(at).suspects ?? "").split(" ").includes(observer + other)
    }), loop))

describe("the pack of failure detectors", () => {
  it("holds if all nodes suspect exactly the nodes that are down", () => {
    expect(of([{ down: "c" }, { down: "c", suspects: "ac" }, { down: "c", suspects: "ac bc" }])).toEqual({})
  })

  it("strong accuracy: violated if a node that is up is suspected for some time", () => {
    expect(of([{ suspects: "ab" }, {}])).toEqual({ "strong accuracy": "violated in 1" })
  })

  it("weak accuracy: violated if every node is suspected at some time", () => {
    expect(of([{ suspects: "ab bc" }, { suspects: "ca" }, {}])).toEqual({
      "strong accuracy": "violated in 1",
      "weak accuracy": "violated in 3"
    })
  })

  it("strong completeness: violated if one node never suspects a node that is down; weak: if no node does", () => {
    expect(of([{ down: "c" }, { down: "c", suspects: "ac" }])).toEqual({ "strong completeness": "violated in 2" })
    expect(of([{ down: "c" }])).toEqual({
      "strong completeness": "violated in 1",
      "weak completeness": "violated in 1"
    })
  })

  it("eventual strong accuracy: violated if one node is suspected again and again; weak: if every node is", () => {
    expect(of([{ suspects: "ab" }], 0)).toEqual({
      "strong accuracy": "violated in 1",
      "eventual strong accuracy": "violated in 2"
    })
    expect(Object.keys(of([{ suspects: "ab bc" }, { suspects: "ca" }], 0))).toEqual([
      "strong accuracy",
      "weak accuracy",
      "eventual strong accuracy",
      "eventual weak accuracy"
    ])
  })
})
