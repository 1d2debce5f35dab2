/** Clusters that run mixed versions of a machine through crashes, upgrades and rollbacks. */
import { assert, describe } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Choice from "synod/core/Choice"
import { inSoak, scaled } from "../../../../scale.js"
import { it } from "../../../../simulated.js"
import * as Crashing from "../../../crashing.js"
import { story } from "./mixedVersions.js"
import type { Account, Command } from "./upgrades.js"
import { deposit, earlier, later } from "./upgrades.js"

describe("replicas in mixed versions, while nodes crash, are upgraded and rolled back", () => {
  // a crash closes the disk first, so the node may still try to write before it stops
  const allowsDefect = (defect) => /StorageClosed|on purpose/.test(String(defect))
  for (const algorithm of ["Raft", ...inSoak("Multi-Paxos" as const)] as const) {
    const options = { seeds: scaled(1, 2), timeout: scaled(300_000), allowsDefect }
    it.sim(`over ${algorithm} keep each acknowledged command`, options, story(algorithm))
  }
})

describe("a node that starts with other Schemas and immediately writes a checkpoint", () => {
  for (const algorithm of [...inSoak("Raft" as const), "Multi-Paxos"] as const) {
    it.sim(
      `over ${algorithm} reads its data at the next start`,
      { seeds: scaled(1, 2) },
      Effect.gen(function*() {
        const options = { snapshotEvery: 4, checkpointBytes: 1 }
        const nodes = yield* Crashing.make<Account, Command, Account>(algorithm, Choice.random(1), ["a"], options)
        for (const [i, machine] of [earlier, later, later, earlier, earlier].entries()) {
          const replica = yield* nodes.start("a", machine)
          for (let count = 0; count < 10; count++) yield* replica.propose(deposit)
          assert.strictEqual(yield* replica.read(({ total }) => total), 700 * (i + 1))
          yield* nodes.stop("a")
        }
      })
    )
  }
})
