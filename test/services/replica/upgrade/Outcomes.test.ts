/** The votes of a faulty PBFT member, which no honest replica would propose. */
import { expect, it } from "vitest"
import { controlBatch } from "../../../../src/services/internal/replica/controlEntries.js"
import { Outcomes } from "../../../../src/services/internal/replica/outcomes/Outcomes.js"

const nodes = ["a", "b", "c", "d"]
const replica = () =>
  new Outcomes({
    machine: "keys",
    isRecording: true,
    signers: { node: "a", nodes, faults: 1 },
    tokenAt: String,
    onAccepted: () => {}
  })
const vote = (voter, digest) =>
  controlBatch({ _tag: "Outcomes", voter, quorum: 1, choices: 1, outcomes: [{ index: 4, basis: 0, digest }] })
const execute = (outcomes) => outcomes.execute(4, {}, () => ({ result: { results: [1] } }))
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
