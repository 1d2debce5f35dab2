/**
 * What the calls of the published benchmarks cost on a lone node with Raft, one at a time. `Costs.slow.test.ts` counts their rows. A
 * change of these counts needs a new measurement.
 */
import { Context, Effect, Layer } from "effect"
import { ActorStore, DurableActors, Network, Raft, Storage } from "synod"
import { Writer } from "synod/network/codec/bytes"
import { expect, vi } from "vitest"
import { it } from "../../simulated.js"
import { Account, ask, Balance, Deposit, tell, Transfer } from "./bank.js"
import { range } from "./stage.js"

/** Calls that do not overlap share no sync, so each frame of the journal is one. */
const countingSyncs = (counts) =>
  Layer.flatMap(Storage.layerMemory, (context) => {
    const storage = Context.get(context, Storage.Storage)
    const open = (options) =>
      Effect.map(storage.open(options), (journal) => ({
        ...journal,
        unsafeAppend: (frame, onDurable) => (counts.syncs++, journal.unsafeAppend(frame, onDurable))
      }))
    return Layer.succeed(Storage.Storage, { ...storage, open })
  })

const repetitions = 50

const calls = {
  read: () => ask(Account, "ann", new Balance()),
  deposit: () => tell(Account, "ann", new Deposit({ amount: 1 })),
  "keyed transfer": (i) => ask(Account, "ann", new Transfer({ to: "bob", amount: 1 }), { key: `k${i}` })
}

// one test has all calls, because the spy would also count the encodings of a test that runs at the same time
it.sim(
  "each call takes a known number of syncs and of encodings",
  { seeds: 1 },
  Effect.suspend(() => {
    const counts = { syncs: 0 }
    const node = DurableActors.layer([Account]).pipe(
      Layer.provide(ActorStore.layerConsensus),
      Layer.provide(Raft.layer({ node: "a", nodes: ["a"] })),
      Layer.provide([countingSyncs(counts), Network.layerMemory()])
    )
    const measure = Effect.gen(function*() {
      const finish = yield* Effect.acquireRelease(
        Effect.sync(() => vi.spyOn(Writer.prototype, "finish")),
        (spy) => Effect.sync(() => spy.mockRestore())
      )
      for (const id of ["ann", "bob"]) yield* tell(Account, id, new Deposit({ amount: 1_000 }))
      const costs = {}
      for (const [name, call] of Object.entries(calls)) {
        yield* Effect.andThen(call("first"), Effect.sleep(3_000))
        counts.syncs = 0
        finish.mockClear()
        for (const i of range(repetitions)) yield* Effect.andThen(call(i), Effect.sleep(20))
        const [syncs, encodings] = [counts.syncs, finish.mock.calls.length].map((count) => count / repetitions)
        costs[name] = { syncs: Math.round(syncs), encodings: Math.round(encodings) }
      }
      expect(costs).toEqual({
        read: { syncs: 0, encodings: 5 },
        deposit: { syncs: 1, encodings: 8 },
        "keyed transfer": { syncs: 2, encodings: 20 }
      })
    })
    return Effect.provide(measure, node)
  })
)
