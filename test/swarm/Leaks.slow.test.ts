/** The swarm sees what a node leaves behind. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { expect, it } from "vitest"
import * as Raft from "../../src/services/consensus/Raft.js"
import { Storage } from "../../src/storage/Storage.js"
import { raft } from "./foundations/algorithms.js"
import { runRange } from "./run.js"
import type { Foundation, Workload } from "./Workload.js"
import { store } from "./workloads/store.js"

/** Returns the first violation of a store whose state is in pages, on a layer that may replace the storage. */
const violationOn = async (below: Layer.Layer<never, never, Storage>) => {
  const foundation: Foundation = {
    ...raft,
    states: ["pages"],
    excludes: ["members", "restore", "kill", "kill all", "stop", "stop all", "crash", "failing disk"],
    draw: () =>
      Effect.succeed({
        layer: ({ node, nodes }) => Raft.layer({ node, nodes, snapshotEvery: 4, pagedImageBytes: 16 }),
        losses: () => 0
      })
  }
  const workload: Workload = {
    ...store,
    draw: (run, use) =>
      store.draw(run, (plan) => use({ ...plan, layer: (...given) => Layer.provide(plan.layer(...given), below) }))
  }
  const parts = { foundations: [foundation], workloads: [workload] }
  const [{ violations: [first] }] = await Effect.runPromise(runRange({ from: seed, to: seed }, parts))
  return `${first?.property}: ${first?.detail}`
}

/** It draws a single node with short timeouts, so its runs are cheap. */
const seed = 10

it("reports a fiber that outlives its node", async () => {
  expect(await violationOn(Layer.effectDiscard(Effect.forkDetach(Effect.never)))).toMatch(/^no leak: . has left behind/)
})

it("reports a timer that outlives its node", async () => {
  const timer = Layer.effectDiscard(Effect.sync(() => setInterval(() => {}, 60_000)))
  expect(await violationOn(timer)).toMatch(/^no leak: . has left behind: a timer/)
})

it("reports pages that are never deleted", async () => {
  const hoarding = Layer.effect(
    Storage,
    Effect.map(Storage, (storage) => ({
      ...storage,
      open: (options) =>
        Effect.map(storage.open(options), (journal) => ({
          ...journal,
          pages: Effect.map(journal.pages!, (pages) => ({ ...pages, retain: () => Effect.void }))
        }))
    }))
  )
  expect(await violationOn(hoarding)).toMatch(/^no leak: .*pages/)
})
