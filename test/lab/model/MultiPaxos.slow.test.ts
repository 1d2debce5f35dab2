import { describe, expect, it } from "@effect/vitest"
import * as Catalog from "synod/lab/catalogue/Catalog"
import type { Options } from "synod/lab/catalogue/checked/MultiPaxos"
import { multiPaxos } from "synod/lab/catalogue/checked/MultiPaxos"
import { multiPaxosEntry } from "synod/lab/catalogue/checked/MultiPaxosEntry"
import { multiPaxosMembersEntry } from "synod/lab/catalogue/checked/MultiPaxosMembers"
import { operations } from "synod/lab/catalogue/checked/Operations"
import { checkSystem } from "synod/lab/checker/Checker"
import * as NetworkModels from "synod/lab/model/NetworkModel"
import { inSoak, scaled, sized } from "../../scale.js"
import { asOne } from "../catalogue/mutants/finding.js"

describe("Multi-Paxos, the production code, to exhaustion", () => {
  /** Checks that every claim holds in every state, and that some leader can decide. Returns the number of states. */
  const statesOf = (options: Options): number => {
    const { complete, distinctStates, properties } = checkSystem(multiPaxos(options))
    expect(complete).toBe(true)
    expect(properties.filter(({ verdict }) => verdict !== "holds").map(({ name }) => name)).toEqual([])
    return distinctStates
  }

  const restart = { faults: { crashes: 1, restarts: 1 } }
  it.each<readonly [string, Options]>([
    ["three nodes, two elections: writes are atomic", { nodes: 3, elections: 2, durability: "atomic" }],
    ...inSoak(
      ["three nodes, one election, a crash with restart: writes are delayed", {
        nodes: 3,
        elections: 1,
        ...restart
      }] as const
    ),
    ["two nodes, two elections, one proposal: writes are delayed", { nodes: 2, elections: 2, proposals: 1 }],
    [
      "two nodes, a snapshot every entry whose image comes at any time, a crash with restart: writes are delayed",
      { nodes: 2, elections: 1, proposals: 1, snapshotEvery: 1, ...restart }
    ]
  ])("%s", (_, options) => expect(statesOf(options)).toBeGreaterThan(1_000))

  it.each([["add", 2] as const, ["replace", sized(2, 3)] as const])(
    "two nodes and a newcomer, one change: %s, %i elections",
    (ask, elections) =>
      expect(
        statesOf({
          nodes: 3,
          voters: 2,
          elections,
          administration: operations[ask](3),
          network: NetworkModels.ordered(),
          durability: "atomic"
        })
      ).toBeGreaterThan(1_000)
  )
})

describe("planted bugs of Multi-Paxos", () => {
  const planted = [multiPaxosEntry, multiPaxosMembersEntry].flatMap((entry) =>
    Object.keys(entry.mutants).map((name) => ({ entry, name }))
  )
  it.each(planted)("the bounds of $name show no violation without the bug", ({ entry, name }) => {
    const values = Catalog.valuesOf(entry, {}, name)
    entry.build(values, undefined, {
      actions: () => expect.fail("a system of nodes"),
      system: (model) => {
        const claims = model.properties.flatMap((one) => one.kind === "always" ? [one] : [])
        const { failure, properties } = checkSystem(
          { ...model, properties: [asOne(claims)] },
          { maxStates: scaled(500, 20_000) }
        )
        expect(failure).toBeUndefined()
        expect(properties[0]?.verdict).not.toBe("violated")
      }
    })
  })
})
