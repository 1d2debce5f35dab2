/** The system simulation draws `ClusterNode.layer`, and the cases that only this layer has. */
import * as Effect from "effect/Effect"
import { expect, it } from "vitest"
import { isDrawnBy, runRange } from "./run.js"

const seeds = Array.from({ length: 200 }, (_, i) => i + 1)

const drawing = (...names: ReadonlyArray<string>) => seeds.filter((seed) => isDrawnBy(seed, names))

it("about a third of the seeds build their nodes on ClusterNode, with each algorithm", () => {
  const onNode = drawing("cluster node")
  expect(onNode.length / seeds.length).toBeGreaterThan(0.25)
  expect(onNode.length / seeds.length).toBeLessThan(0.45)
  for (const algorithm of ["raft", "multi-paxos", "pbft"]) {
    expect(onNode.some((seed) => isDrawnBy(seed, [algorithm])), algorithm).toBe(true)
  }
})

/**
 * It draws three nodes, of which one is down while another is removed, and then starts with the new list of members.
 * After a change of the swarm, look for another seed among `drawing("new machine", "members", "kill")`.
 */
const seed = 49

it("a run on ClusterNode changes its members, and begins a new machine during the faults", async () => {
  const [outcome] = await Effect.runPromise(runRange({ from: seed, to: seed }))
  expect(outcome!.violations).toEqual([])
  expect(outcome!.rareEvents.map(([event]) => event)).toEqual(expect.arrayContaining([
    "node: members changed",
    "node: a release adds a machine to several members",
    "new machine: it begins during the faults"
  ]))
})
