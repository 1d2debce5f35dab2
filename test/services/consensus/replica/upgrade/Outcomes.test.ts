/** Orders of votes that a story rarely reaches, and those of a faulty PBFT member, which no honest replica would propose. */
import { expect, it } from "vitest"
import { controlBatch } from "../../../../../src/services/consensus/internal/replica/controlEntries.js"
import { Outcomes } from "../../../../../src/services/consensus/internal/replica/outcomes/Outcomes.js"

const nodes = ["a", "b", "c", "d"]
const replica = () =>
  new Outcomes({
    machine: "keys",
    hasKeyFilter: true,
    signers: { node: "a", nodes, faults: 1 },
    tokenAt: String,
    onAccepted: () => {}
  })
const vote = (voter, digest) =>
  controlBatch({ _tag: "Outcomes", voter, quorum: 1, applied: 4, choices: 1, outcomes: [{ index: 4, digest }] })
const execute = (outcomes) => outcomes.execute(4, "required", {}, () => ({ result: { results: [1] } }))
const signedBy = (node) => 8 + nodes.indexOf(node)

for (const [kind, digest] of [["false", 7], ["true", 0]]) {
  it(`one member decides no ${kind} outcome, whichever names and quorum its entries have`, () => {
    const outcomes = replica()
    execute(outcomes)
    for (const name of nodes) outcomes.confirm(vote(name, digest), signedBy("d"))
    expect(outcomes.unrecorded).toHaveLength(1)
    for (const node of ["b", "c"]) outcomes.confirm(vote(node, 0), signedBy(node))
    expect(outcomes.unrecorded).toHaveLength(0)
  })
}

it("one member cannot keep a replica from starting, and two can", () => {
  const outcomes = replica()
  const note = outcomes.readAhead(0)
  for (const name of nodes) note(vote(name, 7), 0, "d")
  execute(outcomes)
  note(vote("c", 7), 0, "c")
  expect(() => execute(outcomes)).toThrow("in another way")
})

/** Returns the last batch that each entry decides. An entry has a voter, the position that it had read, and its digests from batch 4 on. */
const decisionsOf = (snapshotIndex, entries) => {
  const note = new Outcomes({ hasKeyFilter: true, choices: 1 }).readAhead(snapshotIndex)
  return entries.map(([voter, applied, ...digests], i) => {
    const outcomes = digests.flatMap((digest, at) => digest === undefined ? [] : [{ index: 4 + at, digest }])
    return note(controlBatch({ _tag: "Outcomes", voter, quorum: 2, applied, choices: 1, outcomes }), 10 + i)
  })
}

for (const snapshotIndex of [0, 4]) {
  it(`votes from an overruled state decide nothing, also for a node that starts after index ${snapshotIndex}`, () => {
    // two pairs that count each other as silent: one decides batch 4 before the other has read that
    const split = [["a", 9, 7, 0], ["b", 9, 8], ["d", 9, 8], ["c", 9, 7, 0]]
    expect(decisionsOf(snapshotIndex, split)).not.toContain(5)
    expect(decisionsOf(snapshotIndex, [...split, ["b", 13, undefined, 1], ["d", 13, undefined, 1]]).at(-1)).toBe(5)
  })
}

it("a vote from far behind is void, and the next one counts", () => {
  const others = Array.from({ length: 70 }, () => ["a", 9, 0])
  expect(decisionsOf(0, [...others, ["b", 9, 0], ["a", 80, 0], ["b", 80, 0]]).slice(-3)).toEqual([0, 0, 4])
})
