import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { describe, expect, it } from "vitest"
import { Consensus } from "../../src/services/consensus/ReplicatedStateMachine.js"
import { isSoak } from "../scale.js"
import { raft } from "./foundations/algorithms.js"
import { runRange } from "./run.js"
import type { Foundation } from "./Workload.js"
import { store } from "./workloads/store.js"

/** Raft whose clients propose each command twice. */
const doubling: Foundation = {
  ...raft,
  draw: (run) =>
    Effect.map(raft.draw(run), (ground) => ({
      ...ground,
      layer: (start) =>
        Layer.effect(
          Consensus,
          Effect.map(Consensus, (consensus) => ({
            ...consensus,
            replicate: (machine) =>
              Effect.map(consensus.replicate(machine), (replica) => ({
                ...replica,
                propose: (command) => Effect.tap(replica.propose(command), replica.propose(command))
              }))
          }))
        ).pipe(Layer.provide(ground.layer(start)))
    }))
}

describe("the swarm", () => {
  // Durable.slow.test.ts has this law with a shorter run
  if (isSoak) {
    it("gives the same run for a seed, with and without its story", async () => {
      const run = (trace: boolean) => Effect.runPromise(runRange({ from: 3, to: 3 }, { trace }))
      const [[plain], [told]] = [await run(false), await run(true)]
      expect(told!.story.length).toBeGreaterThan(10)
      expect({ ...told, story: [] }).toEqual(plain)
    })
  }

  it("reports a foundation that doubles commands", async () => {
    const parts = { foundations: [doubling], workloads: [store] }
    const [outcome] = await Effect.runPromise(runRange({ from: 1, to: 1 }, parts))
    expect(outcome!.violations[0]?.property).toBe("at most once")
  })
})
