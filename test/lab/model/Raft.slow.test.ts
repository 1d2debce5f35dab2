import { describe, expect, it } from "@effect/vitest"
import * as Catalog from "synod/lab/catalogue/Catalog"
import type { Options, Seen, Words } from "synod/lab/catalogue/checked/Raft"
import { raft } from "synod/lab/catalogue/checked/Raft"
import { bugs } from "synod/lab/catalogue/checked/RaftBugs"
import { raftEntry, raftOf } from "synod/lab/catalogue/checked/RaftEntry"
import { checkSystem } from "synod/lab/checker/Checker"
import * as NetworkModel from "synod/lab/model/NetworkModel"
import type { SystemModel } from "synod/lab/model/SystemModel"
import { inSoak, isSoak, scaled, sized } from "../../scale.js"
import { asOne } from "../catalogue/mutants/finding.js"
import { agree } from "./twin.js"

const crash = { crashes: 1, restarts: 1 }

describe("Raft, the production code, to exhaustion", () => {
  /**
   * Checks that every claim holds in every state, and that the leader of the last term can commit. With `isReduced`,
   * states that differ only in the names of nodes are visited once. Returns the number of states, including those that
   * were not visited.
   */
  const statesOf = (options: Options, isReduced = false): number => {
    const model = raft(options)
    const { complete, coveredStates, distinctStates, properties } = checkSystem(
      {
        ...model,
        properties: [...model.properties, {
          name: "every election may be won",
          kind: "sometimes",
          reads: "nodes",
          holds: ({ nodes }) =>
            nodes.some(({ state }) =>
              state?.role._tag === "Leader" && state.durable.term === options.elections &&
              state.commit >= state.role.noOp
            )
        }]
      },
      { symmetry: isReduced }
    )
    expect(complete).toBe(true)
    expect(properties.filter(({ verdict }) => verdict !== "holds").map(({ name }) => name)).toEqual([])
    return coveredStates ?? distinctStates
  }

  it("two nodes, two elections, a crash with restart, and in a soak one proposal: writes are delayed", () => {
    const options = { nodes: 2, elections: 2, faults: crash, proposals: isSoak ? 1 : 0 }
    const states = statesOf(options, true)
    if (isSoak) expect(statesOf(options)).toBe(states)
  })

  if (isSoak) {
    it("three nodes, one election, a crash with restart, one proposal: writes are delayed", () => {
      expect(statesOf({ nodes: 3, elections: 1, voteLease: false, faults: crash, proposals: 1 }, true))
        .toBeGreaterThan(1_000_000)
    })
  }

  it("three nodes, two elections, ordered channels: writes are atomic", () => {
    const options = { durability: "atomic", network: NetworkModel.ordered() } as const
    expect(statesOf({ nodes: 3, elections: 2, voteLease: false, ...options })).toBeGreaterThan(10_000)
  })

  it.each<readonly [string, Partial<Options>]>([
    ...inSoak(["at once", {}] as const),
    ["at any later time", { isImagedLater: true, elections: sized(1, 3) }]
  ])("a snapshot every entry whose image comes %s, a session's commands, a crash with restart", (_, images) => {
    const options = { nodes: 1, elections: sized(2, 3), faults: crash, commands: 2, tries: 2, snapshotEvery: 1 }
    expect(statesOf({ ...options, ...images })).toBeGreaterThan(sized(100, 1_000))
  })

  it("two nodes, a proposal and in a soak two, a snapshot every entry whose image comes at any later time, a crash with restart", () => {
    const images = { snapshotEvery: 1, isImagedLater: true }
    expect(statesOf({ nodes: 2, elections: 1, voteLease: false, faults: crash, proposals: sized(1, 2), ...images }))
      .toBeGreaterThan(sized(1_000, 10_000))
  })

  if (isSoak) {
    it("a search with symmetry covers as many states as one without", () => {
      const options = { nodes: 2, elections: 1, faults: crash, proposals: 1 }
      expect(statesOf(options, true)).toBe(statesOf(options))
    })
  }

  it("both searches agree if the plain one can be completed", () => {
    expect(agree(raft({ nodes: 2, elections: sized(1, 2) })).distinct).toBeGreaterThan(sized(20, 500))
    expect(agree(raft({ nodes: 1, elections: 2, faults: crash, commands: 1, snapshotEvery: 1 })).distinct)
      .toBeGreaterThan(100)
  })
})

describe("planted bugs of Raft", () => {
  const claims = ({ properties }: SystemModel<Words, Seen>) =>
    properties.flatMap((one) => one.kind === "always" ? [one] : [])

  for (const { control, name } of bugs) {
    it(`the bounds of ${name} show no violation without the bug`, () => {
      const sound = raftOf(Catalog.valuesOf(raftEntry, {}, name), control)
      const { failure, properties } = checkSystem(
        { ...sound, properties: [asOne(claims(sound))] },
        { maxStates: scaled(500, 20_000) }
      )
      expect(failure).toBeUndefined()
      expect(properties[0]?.verdict).not.toBe("violated")
    })
  }

  it("an initial content of the disks requires three nodes", () =>
    expect(() => raftOf(Catalog.valuesOf(raftEntry, { nodes: 2, start: "fork" }), undefined)).toThrow(
      "--start: fork is of 3 nodes"
    ))
})
