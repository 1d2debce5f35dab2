import { Effect, Layer, Schema } from "effect"
import { KeyValue, Raft, ReplicatedStateMachine, Storage } from "synod"
import * as DiskKeyValue from "synod/services/DiskKeyValue"
import { Nodes } from "synod/testing"
import { describe, expect, it } from "vitest"
import { simulate } from "../../../lab/testing/nodesSupport.js"
import { seedsTo } from "../../../scale.js"

const alone = { node: "a", nodes: ["a"] }
const fill = (count: number) =>
  Effect.forEach(Array.from({ length: count }), (_, i) => KeyValue.put(`k${i}`, "x".repeat(100)), { discard: true })

describe("a replica that stops", () => {
  it.each([["in memory", KeyValue.layer], ["on disk", DiskKeyValue.layer]])(
    "leaves no listing and no image of a store %s behind",
    async (_, store) => {
      for (const seed of seedsTo(1, 2)) {
        const { fibers, timers } = await simulate(
          Effect.gen(function*() {
            const raft = Raft.layer({ ...alone, snapshotEvery: 2, pagedImageBytes: 64 })
            const node = yield* (yield* Nodes.make()).start("a", Layer.provide(store, raft))
            yield* node.run(Effect.andThen(fill(8), KeyValue.list("", { limit: 1 })))
            return yield* node.stop
          }),
          seed
        )
        expect([...fibers, ...timers.filter((timer) => !timer.startsWith("a sleep"))]).toEqual([])
      }
    }
  )
})

describe("a state on disk that is ahead of its protocol after a crash", () => {
  it("is read under the revision of its data", async () => {
    const { count, revision } = await simulate(Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      const nodes = yield* Effect.forEach(
        ["a", "b"],
        (node) => cluster.start(node, Layer.provide(DiskKeyValue.layer, Raft.layer({ node, nodes: ["a", "b"] })))
      )
      yield* nodes[0]!.run(fill(5))
      yield* Effect.sleep("1 second")
      for (const node of nodes) yield* node.kill
      yield* nodes[0]!.restart()
      return yield* nodes[0]!.run(KeyValue.list("", { level: "stale" }))
    }))
    expect(count).toBeGreaterThan(0)
    expect(revision).toBe(count)
  })
})

describe("a machine with a migration, whose state is in pages", () => {
  const definition = { command: Schema.String, result: Schema.Void, state: Schema.String, initial: "" }
  const before = ReplicatedStateMachine.machine("Note", { ...definition, apply: (_, text) => [text, undefined] })
  class Note extends ReplicatedStateMachine.Tag<Note>()("Note", {
    ...definition,
    version: 2,
    migration: { from: before, state: (text) => text },
    apply: (_, text) => [text, undefined]
  }) {}

  it("deletes the pages of earlier snapshots", async () => {
    const bytes = await simulate(Effect.gen(function*() {
      const raft = Raft.layer({ ...alone, snapshotEvery: 1, pagedImageBytes: 64 })
      let stats = () => ({ bytes: Infinity })
      const observed = Layer.effect(
        Storage.Storage,
        Effect.map(Storage.Storage, (storage) => ({
          ...storage,
          open: (options) =>
            Effect.map(storage.open(options), (journal) => ({
              ...journal,
              pages: Effect.tap(journal.pages!, (pages) => Effect.sync(() => stats = pages.stats))
            }))
        }))
      )
      const node = yield* (yield* Nodes.make()).start(
        "a",
        Note.layer.pipe(Layer.provide(raft), Layer.provide(observed))
      )
      for (let i = 0; i < 10; i++) {
        yield* node.run(Effect.flatMap(Note, (note) => note.propose(String(i).repeat(1_000))))
        yield* Effect.sleep(100)
      }
      return stats().bytes
    }))
    expect(bytes).toBeLessThan(5_000)
  })
})
