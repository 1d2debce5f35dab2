import { describe, expect, it } from "@effect/vitest"
import * as Catalog from "synod/lab/catalogue/Catalog"
import type { Words } from "synod/lab/catalogue/checked/Raft"
import { raftMembers, raftMembersEntry } from "synod/lab/catalogue/checked/RaftMembers"
import { checkSystem } from "synod/lab/checker/Checker"
import type { Values } from "synod/lab/model/Entry"
import { inSoak, sized } from "../../scale.js"
import { asOne } from "../catalogue/mutants/finding.js"

type Given = Parameters<typeof raftMembers>[0]

const model = (values: Values, mutant?: string) =>
  raftMembers(Catalog.valuesOf(raftMembersEntry, values, mutant) as Given) // of its own parameters

type Nodes = ReadonlyArray<{ readonly state: Words["state"] | undefined }>

/** Whether a change of members is committed, and its leader still leads. */
const changed = (nodes: Nodes) =>
  nodes.some(({ state }) =>
    state?.role._tag === "Leader" && state.membership.length === 1 && state.membership[0]!.index > 0 &&
    state.membership[0]!.configuration.outgoing.length === 0
  )

/** Checks that every claim holds in every state, and that the request can succeed. Returns the number of states. */
const statesOf = (values: Values, done: (nodes: Nodes) => boolean = changed) => {
  const given = model(values)
  const { complete, distinctStates, properties } = checkSystem({
    ...given,
    properties: [...given.properties, {
      name: "the request succeeds",
      kind: "sometimes",
      reads: "nodes",
      holds: ({ nodes }) => done(nodes)
    }]
  })
  expect(complete).toBe(true)
  expect(properties.filter(({ verdict }) => verdict !== "holds").map(({ name }) => name)).toEqual([])
  return distinctStates
}

describe("Raft, the production code, while its members change, to exhaustion", () => {
  it.each<readonly [string, Values]>([
    ...inSoak(["a newcomer is added, two elections", { ask: "add", elections: 2 }] as const),
    ["a newcomer replaces a voter, two elections", { elections: 2 }],
    ["a newcomer replaces a voter: writes are delayed", { durability: "delayed" }],
    ["two changes at once", { ask: "add-and-remove" }],
    ["only one of three voters stays", { voters: 3, ask: "shrink" }],
    ["a newcomer replaces a voter, a node crashes and restarts", { crashes: 1 }]
  ])("%s", (_, values) => expect(statesOf(values)).toBeGreaterThan(100))

  it("a leader transfers its leadership, two elections", () =>
    expect(
      statesOf(
        { ask: "transfer", elections: 2 },
        ([first, second]) => first?.state?.durable.term === 2 && second?.state?.role._tag === "Leader"
      )
    ).toBeGreaterThan(100))

  for (const name of Object.keys(raftMembersEntry.mutants)) {
    it(`the bounds of ${name} show no violation without the bug`, () => {
      const sound = model({}, name)
      const claims = sound.properties.flatMap((one) => one.kind === "always" ? [one] : [])
      const { failure, properties } = checkSystem(
        { ...sound, properties: [asOne(claims)] },
        { maxStates: sized(200, 10_000) }
      )
      expect(failure).toBeUndefined()
      expect(properties[0]?.verdict).not.toBe("violated")
    })
  }
})
