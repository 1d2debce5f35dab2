/** Every service runs on one `ClusterNode`, whichever algorithm it has. */
import { describe, expect } from "@effect/vitest"
import { Effect } from "effect"
import { ClusterNode, FailureDetector, TwoPhaseCommit } from "synod/cluster"
import { TestCluster } from "synod/testing"
import { scaled } from "../scale.js"
import { it } from "../simulated.js"
import { everything, isReady, on, soon, useEverything } from "./support.js"

const sim = { seeds: scaled(1), timeout: 170_000 }

describe("all services on one node", () => {
  const cases = [
    ["raft", TwoPhaseCommit.layer],
    ["multi-paxos", TwoPhaseCommit.layerReplicated],
    ["pbft", TwoPhaseCommit.layerPaxosCommit]
  ] as const
  for (const [algorithm, commit] of cases) {
    it.sim(
      `keep their data through a kill, on ${algorithm}`,
      sim,
      Effect.gen(function*() {
        const main = () => on(everything(commit), { algorithm })
        const { nodes: { a, b, c, d } } = yield* TestCluster.make(main, { nodes: ["a", "b", "c", "d"] })
        yield* soon(a.run(isReady))
        yield* a.run(useEverything(1, "a,b,c,d"))
        yield* a.kill
        yield* soon(b.run(Effect.map(FailureDetector.suspected, (suspected) => suspected.has(a.name))))
        yield* a.restart()
        for (const node of [a, b, c, d]) yield* soon(node.run(isReady))
        yield* a.run(useEverything(2, "a,b,c,d"))
      })
    )
  }

  it.sim(
    "run alone, and leave nothing behind after a stop",
    sim,
    Effect.gen(function*() {
      const { nodes: { solo } } = yield* TestCluster.make(on(everything()), { nodes: ["solo"] })
      yield* solo.run(useEverything(1, "solo"))
      yield* solo.stop
      yield* solo.restart()
      yield* solo.run(useEverything(2, "solo"))
      expect(yield* solo.run(ClusterNode.name)).toBe("solo")
    })
  )
})
