import { Effect, Layer, Stream } from "effect"
import { ActorStore, DurableActor, DurableActors } from "synod"
import { Nodes } from "synod/testing"
import { expect } from "vitest"
import { it } from "../../simulated.js"
import { ask, database, remote } from "./bank.js"
import { all, Do, Read, worker } from "./worker.js"

const marked = (value) => Buffer.from(value).includes("marked")

/** What the later release adds to the number of a layout. */
const later = 8

/**
 * A host that writes like a later release until its restart: in one table, the rows with the word "marked" get another
 * layout. With `release.isKnown` it can read them again, as after an upgrade.
 */
const begin = (table) =>
  Effect.gen(function*() {
    const release = { isLater: true, isKnown: false, isWorking: false }
    const write = (row) =>
      release.isLater && row.table === table && row.value && marked(row.value)
        ? { ...row, value: Uint8Array.from(row.value).fill(row.value[0] + later, 0, 1) }
        : row
    const read = (value) => {
      const at = release.isKnown && value ? Buffer.from(value).indexOf("Worker") - 2 : -1
      return [later + 1, later + 2].includes(value?.[at])
        ? Uint8Array.from(value).fill(value[at] - later, at, at + 1)
        : value
    }
    const store = Layer.effect(
      ActorStore.ActorStore,
      Effect.map(ActorStore.ActorStore, (store) => ({
        ...store,
        commit: (batches) => store.commit(batches.map((batch) => ({ ...batch, writes: batch.writes.map(write) }))),
        get: (keys) => Effect.map(store.get(keys), (values) => values.map(read))
      }))
    )
    const Worker = worker(Effect.suspend(() => release.isWorking ? Effect.void : Effect.never))
    const cluster = yield* Nodes.make()
    yield* cluster.start("store", database({ partitions: 1 }))
    const layer = DurableActors.layer([Worker], { handoverTimeout: 1 })
    const node = yield* cluster.start("a", layer.pipe(Layer.provide(store), Layer.provide(remote("a"))))
    const perform = (what, id = "x") => node.run(ask(Worker, id, new Do({ what })))
    const notes = Effect.map(node.run(ask(Worker, "x", new Read())), (list) => list.toSorted())
    const restart = Effect.gen(function*() {
      yield* node.stop
      Object.assign(release, { isLater: false, isWorking: true })
      yield* node.restart()
    })
    return { node, notes, perform, release, restart, Worker }
  })

for (const [table, verb] of [["reminders", "remind"], ["jobs", "run"]]) {
  it.sim(
    `an unreadable row of ${table} blocks no other, and is a dead letter until it can be read`,
    { seeds: 2 },
    Effect.gen(function*() {
      const { node, notes, perform, release, restart } = yield* begin(table)
      for (const text of ["before", "marked", "later"]) yield* perform(`${verb} ${text}`)
      expect(yield* node.run(all(DurableActors.reminders))).toHaveLength(table === "jobs" ? 0 : 3)
      yield* Effect.andThen(restart, Effect.sleep(6_000))
      expect(yield* notes).toEqual(["before", "later"])
      const dead = yield* node.run(all(DurableActors.deadLetters))
      expect(dead).toMatchObject([{ tag: table, message: undefined, cause: expect.stringMatching(/later version/) }])
      const resend = node.run(DurableActors.resend(dead[0].key))
      expect(yield* Effect.flip(resend)).toMatchObject({ reason: "Unsupported" })
      release.isKnown = true
      expect(yield* resend).toBe(true)
      yield* Effect.sleep(1_000)
      expect(yield* notes).toEqual(["before", "later", "marked"])
      expect(yield* node.run(all(DurableActors.deadLetters))).toEqual([])
    })
  )
}

it.sim(
  "a reminder that was cancelled while it was a dead letter does not return",
  { seeds: 1 },
  Effect.gen(function*() {
    const { node, notes, perform, release, restart } = yield* begin("reminders")
    yield* perform("remind marked")
    yield* Effect.andThen(restart, Effect.sleep(6_000))
    yield* perform("cancel marked")
    release.isKnown = true
    yield* node.run(Stream.runForEach(DurableActors.deadLetters, ({ key }) => DurableActors.resend(key)))
    yield* Effect.sleep(1_000)
    expect([yield* notes, yield* node.run(all(DurableActors.reminders))]).toEqual([[], []])
  })
)

it.sim(
  "a subscriber gets the events before an unreadable one, and then a refusal",
  { seeds: 1 },
  Effect.gen(function*() {
    const { node, perform, Worker } = yield* begin("events")
    for (const text of ["before", "marked"]) yield* perform(`publish ${text}`)
    const events = Stream.unwrap(
      Effect.map(DurableActor.ref(Worker, "x"), (ref) => DurableActor.events(ref, { after: 0 }))
    )
    expect(yield* node.run(all(Stream.result(events)))).toMatchObject([
      { success: { event: "before" } },
      { failure: { reason: "Unsupported" } }
    ])
  })
)

it.sim(
  "a listing has the other actors before it fails for an unreadable one",
  { seeds: 1 },
  Effect.gen(function*() {
    const { node, perform, Worker } = yield* begin("actors")
    for (const id of ["marked", "x"]) yield* perform("remind r", id)
    expect(yield* node.run(all(Stream.result(DurableActors.ids(Worker))))).toMatchObject([
      { success: "x" },
      { failure: { _tag: "ActorStoreError" } }
    ])
  })
)
