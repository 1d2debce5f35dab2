import { describe, expect, it } from "@effect/vitest"
import * as Catalog from "synod/lab/catalogue/Catalog"
import { raftLivenessEntry } from "synod/lab/catalogue/checked/RaftLiveness"
import { checkSystem } from "synod/lab/checker/Checker"
import { agree } from "./twin.js"

const settles = "everybody follows a leader and has committed its log"
const answers = "a request is answered"

/** Visits every state, and returns the claims that do not hold. */
const checked = (parameters: NonNullable<Catalog.Request["parameters"]>, fairness = true) =>
  Catalog.build(
    raftLivenessEntry,
    { parameters },
    {
      actions: () => expect.unreachable("it is a system"),
      system: (model) => {
        const { complete, properties } = checkSystem(fairness ? model : { ...model, fairness: none })
        expect(complete).toBe(true)
        return properties.filter(({ verdict }) => verdict !== "holds").map(({ name }) => name)
      }
    }
  )

const none = {
  deliveries: "none",
  requests: "none",
  timers: "none",
  writes: "none",
  restarts: "none",
  heals: "none"
} as const

describe("Raft, the production code, makes progress", () => {
  it(
    "two nodes, messages that get lost until GST: all that a leader appended is committed",
    () => expect(checked({ network: "lossy", proposals: 0 })).toEqual([])
  )

  it("two nodes, GST at the start: a request is answered in one of three terms", () =>
    expect(checked({ stable: "first", elections: 3 })).toEqual([]))

  it("two nodes, one of them behind: both claims hold", () =>
    expect(checked({ stable: "first", start: "behind" })).toEqual([]))

  it("three nodes, GST at the start: both claims hold", () =>
    expect(checked({ nodes: 3, stable: "first", proposals: 0 })).toEqual([]))

  it("without fairness, both claims are violated", () =>
    expect(checked({ stable: "first" }, false)).toEqual([settles, answers]))

  it("both searches agree", () =>
    Catalog.build(
      raftLivenessEntry,
      { parameters: { stable: "first", proposals: 0 } },
      {
        actions: () => expect.unreachable("it is a system"),
        system: (model) => {
          expect(agree(model).distinct).toBeGreaterThan(100)
        }
      }
    ))
})
