/** What a program on Effect expects of layers and metrics. */
import { expect, it } from "@effect/vitest"
import { Cron, Effect, Layer, Metric } from "effect"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { ActorSystem, DistributedLock, KeyValue, Network, Raft, Storage } from "synod"
import { scheduleOf } from "../../src/durable/actors/internal/reminders/schedules.js"

const node = (directory: string) =>
  DistributedLock.layer({ lease: "1 minute" }).pipe(
    Layer.provideMerge(Raft.layer({ node: "a", nodes: ["a"], timeout: "1 minute" })),
    Layer.provideMerge(
      Layer.mergeAll(ActorSystem.layerLocal({ node: "a" }), Network.layerMemory(), Storage.layerFile({ directory }))
    )
  )

const inFolder = <A, E, R>(use: (directory: string) => Effect.Effect<A, E, R>) =>
  Effect.acquireUseRelease(
    Effect.sync(() => mkdtempSync(`${tmpdir()}/synod-`)),
    use,
    (directory) => Effect.sync(() => rmSync(directory, { recursive: true }))
  )

it.live("metrics go to the registry of the application", () =>
  inFolder((directory) =>
    Effect.gen(function*() {
      yield* DistributedLock.withLock("a")(() => Effect.void)
      const ids = (yield* Metric.snapshot).map(({ id }) => id)
      expect(ids).toEqual(expect.arrayContaining(["synod_lock_hold_seconds", "synod_journal_sync_seconds"]))
    }).pipe(Effect.provide(node(directory)), Effect.provideService(Metric.MetricRegistry, new Map()))
  ))

it.live("a node that was built in an uninterruptible region stops with its Scope", () =>
  inFolder((directory) => Effect.scoped(Effect.uninterruptible(Layer.build(node(directory))))))

it("a reminder refuses a Cron that it cannot store", () => {
  const fields = { minutes: [0], hours: [0], days: [13], months: [], weekdays: [5] }
  expect(() => scheduleOf({ cron: Cron.make(fields) }, 0)).not.toThrow()
  expect(() => scheduleOf({ cron: Cron.make({ ...fields, onDstOverlap: "later" }) }, 0)).toThrow("onDstOverlap")
})

it.live("law: a layer has one instance for each foundation", () => {
  const store = () =>
    KeyValue.layer.pipe(
      Layer.provideMerge(Raft.layer({ node: "a", nodes: ["a"], timeout: "1 minute" })),
      Layer.provide([Network.layerMemory(), Layer.fresh(Storage.layerMemory)])
    )
  return Effect.gen(function*() {
    yield* KeyValue.put("key", "outer")
    expect((yield* Effect.provide(KeyValue.get("key"), store()))._tag).toBe("None")
    expect((yield* Effect.provide(KeyValue.get("key"), KeyValue.layer))._tag).toBe("Some")
    yield* KeyValue.put("key", "still open")
  }).pipe(Effect.provide(store()))
})
