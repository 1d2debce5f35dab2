/** A release that cannot read a waiting task neither misreads it, nor stops the other tasks of its shard. */
import { Effect, Schema, Stream } from "effect"
import { ActorChange, DurableActors, Task } from "synod"
import { call, targetOf } from "synod/durable/actors/internal/calls/calls"
import { addTaskBody, cancelTaskBody } from "synod/durable/inbox/internal/tasks"
import { addOf } from "synod/durable/tasks/internal/options"
import { expect } from "vitest"
import { operator } from "../actors/cronTasks.js"
import { deadLetters, story } from "../actors/stage.js"
import { relayOf } from "../inbox/relay.js"
import { makeTable } from "../inbox/table.js"
import { keysOfOneShard } from "./world.js"

const { sleep } = Effect
const [other, serialKey, ...keys] = keysOfOneShard(34)

/** Returns a release of one task. If it `hangs`, no task ends. */
const release = (payload, options = {}, hangs = false) => {
  const task = Task.make("Mail", { payload, ...options })
  const ran: Array<unknown> = []
  const types = [task.on((one) => hangs ? Effect.never : Effect.sync(() => ran.push({ ...one })))]
  return { task, types, ran, add: (one, given = {}) => Task.add(task, one, given) }
}

const plain = { to: Schema.String }
const extended = { ...plain, amount: Schema.optional(Schema.Int) }

story("after a rollback, a delayed task waits for the release that has its field", function*({ host }) {
  const [v1, v2] = [release(plain), release(extended)]
  yield* (yield* host("o", v1.types)).stop
  const a = yield* host("a", v2.types)
  yield* a.run(v2.add({ to: "ann", amount: 5 }, { after: 10_000 }))
  yield* a.stop
  const b = yield* host("b", v1.types)
  yield* sleep(30_000)
  yield* b.stop
  yield* host("c", v2.types)
  yield* sleep(30_000)
  expect([v1.ran, v2.ran]).toEqual([[], [{ to: "ann", amount: 5 }]])
})

story("a waiting task with a later literal forbids no rollback, and is listed", function*({ host }) {
  const v1 = release({ kind: Schema.Literal("mail") })
  const v2 = release({ kind: Schema.Literals(["mail", "sms"]) }, {}, true)
  yield* (yield* host("o", v1.types)).stop
  const a = yield* host("a", v2.types)
  for (const kind of ["mail", "sms", "sms"]) yield* a.run(v2.add({ kind }, { serialKey }))
  yield* a.stop
  const b = yield* host("b", v1.types)
  yield* sleep(5_000)
  yield* b.run(v1.add({ kind: "mail" }, { key: other }))
  yield* sleep(60_000)
  expect([v1.ran.length, yield* b.run(deadLetters)]).toEqual([2, []])
  const { items } = yield* b.run(
    Effect.flatMap(operator, (one) => one.rows({ type: "Mail", id: "0", collection: "tasks" }))
  )
  expect(items.map(({ value }) => JSON.parse(value))).toMatchObject([
    { serialKey, payload: { kind: "sms" }, earlier: { cause: expect.stringContaining("cannot be read") } },
    { serialKey, payload: { kind: "sms" } }
  ])
})

story("jobs that cannot be read leave the window", function*({ host }) {
  const [v1, v2] = [release(plain), release(extended, { concurrency: 1 }, true)]
  yield* (yield* host("o", v1.types)).stop
  const a = yield* host("a", v2.types)
  for (const key of keys) yield* a.run(v2.add({ to: key, amount: 5 }, { key }))
  yield* a.stop
  const b = yield* host("b", v1.types)
  yield* b.run(v1.add({ to: "healthy" }, { key: other }))
  yield* sleep(30_000)
  expect(v1.ran).toEqual([{ to: "healthy" }])
})

story("a task for which the migration throws becomes the only dead letter", function*({ host }) {
  const v1 = release({ euros: Schema.Int }, {}, true)
  const payload = ({ euros }) => {
    if (euros === 0) throw new TypeError("bug")
    return { cents: euros * 100 }
  }
  const v2 = release({ cents: Schema.Int }, { version: 2, migration: { from: v1.task, payload } })
  const a = yield* host("a", v1.types)
  for (const euros of [1, 0, 2]) yield* a.run(v1.add({ euros }, { serialKey }))
  yield* a.stop
  const b = yield* host("b", v2.types)
  yield* sleep(90_000)
  expect(v2.ran).toEqual([{ cents: 100 }, { cents: 200 }])
  expect((yield* b.run(deadLetters)).map(({ tag }) => tag)).toEqual(["Mail.Run"])
})

const refusalOf = (start) => Effect.map(Effect.flip(start), ({ message }) => message)

const campaign = { ...plain, campaign: Schema.Int }

for (
  const [edit, payload, options, advice] of [
    ["drops a field", plain, {}, `removed: ["campaign"]`],
    ["renames a field", { ...plain, drive: Schema.Int }, {}, `renamed: { "campaign": "drive" }`],
    ["requires a new field", { ...campaign, text: Schema.String }, {}, "text is new and required"],
    ["narrows a field", { ...plain, campaign: Schema.Literal(1) }, {}, "campaign"],
    ["raises the version", campaign, { version: 2 }, "`migration` from version 1"]
  ]
) {
  for (const [place, given] of [["is delayed", { after: 90_000 }], ["is a job", {}]]) {
    story(`a release that ${edit} is refused while a task ${place}`, function*({ host }) {
      const [v1, mended] = [release(campaign, {}, true), release(plain, { removed: ["campaign"] })]
      const a = yield* host("a", v1.types, { handoverTimeout: 100 })
      yield* Effect.all([a.run(v1.add({ to: "ann", campaign: 7 }, given)), sleep(1_000), a.stop])
      expect(yield* refusalOf(host("b", release(payload, options).types))).toContain(advice)
      const c = yield* host("c", mended.types)
      yield* sleep(100_000)
      expect([mended.ran, yield* c.run(deadLetters)]).toEqual([[{ to: "ann" }], []])
    })
  }
}

story("a release may drop a field in which no waiting task has a value", function*({ host }) {
  const [v1, v2] = [release(extended), release(plain)]
  const a = yield* host("a", v1.types)
  yield* a.run(Effect.all([v1.add({ to: "bob", amount: 1 }), v1.add({ to: "ann" }, { after: 90_000 })]))
  yield* Effect.all([sleep(1_000), a.stop, host("b", v2.types), sleep(100_000)])
  expect(v2.ran).toEqual([{ to: "ann" }])
})

story("a running host and the check in CI name a field as `Task.make` takes it", function*({ host }) {
  const [v1, v2] = [release(campaign), release(plain)]
  yield* host("a", v1.types)
  expect(yield* refusalOf(host("b", v2.types))).toContain(`removed: ["campaign"]`)
  const { differences } = ActorChange.check(JSON.stringify(ActorChange.describe([v1.task])), [v2.task])
  expect(differences[0].message).toContain(`removed: ["campaign"]`)
})

for (const line of ["migration", "removed", "renamed"]) {
  story(`a release must keep its \`${line}\` until the waiting tasks have run`, function*({ host }) {
    const v1 = release({ amount: Schema.Int })
    const fields = { cents: Schema.optional(Schema.Int) }
    const [kept, dropped] = {
      migration: [{ migration: { from: v1.task, payload: ({ amount }) => ({ cents: amount }) } }, { version: 2 }],
      removed: [{ removed: ["amount"] }, {}],
      renamed: [{ renamed: { amount: "cents" } }, { removed: ["amount"] }]
    }[line]
    const [v2, v3] = [release(fields, { version: dropped.version, ...kept }), release(fields, dropped)]
    const a = yield* host("a", v1.types)
    yield* Effect.andThen(a.run(v1.add({ amount: 5 }, { after: 200_000 })), a.stop)
    const b = yield* host("b", v2.types)
    yield* Effect.andThen(b.run(Stream.runDrain(DurableActors.migrate(v2.task))), b.stop)
    const refusal = yield* refusalOf(host("c", v3.types))
    expect(refusal).toContain(line)
    expect(refusal).not.toContain("Mail.Run.")
    const d = yield* host("d", v2.types)
    yield* Effect.all([sleep(210_000), d.stop, host("e", v3.types)])
    expect(v2.ran).toEqual([line === "removed" ? {} : { cents: 5 }])
  })
}

story("a migration can be rolled back, and its tasks wait until it returns", function*({ host }) {
  const v1 = release({ euros: Schema.Int })
  const migration = { from: v1.task, payload: ({ euros }) => ({ cents: euros * 100 }) }
  const v2 = release({ cents: Schema.Int }, { version: 2, migration })
  yield* (yield* host("o", v1.types)).stop
  const a = yield* host("a", v2.types)
  yield* a.run(v2.add({ cents: 1 }, { serialKey }))
  yield* a.run(v2.add({ cents: 2 }, { key: other, after: 10_000 }))
  yield* sleep(1_000)
  yield* a.stop
  const b = yield* host("b", v1.types)
  yield* b.run(v1.add({ euros: 3 }, { serialKey }))
  yield* sleep(30_000)
  yield* b.stop
  yield* host("c", v2.types)
  yield* sleep(30_000)
  expect([v1.ran, v2.ran]).toEqual([[{ euros: 3 }], [{ cents: 1 }, { cents: 2 }]])
})

/** Each change has the earlier release, the later one, and a payload that only the later one reads. */
const changes = {
  field: () => [release(plain), release(extended), { to: "ann", amount: 5 }],
  version: () => {
    const v1 = release(plain)
    const migration = { from: v1.task, payload: ({ to }) => ({ address: to }) }
    return [v1, release({ address: Schema.String }, { version: 2, migration }), { address: "ann" }]
  }
}

for (const [name, change] of Object.entries(changes)) {
  story(`rows of the inbox with a later ${name} hold up no others, and wait for their release`, function*({ host }) {
    const [v1, v2, later] = change()
    const database = makeTable()
    const relay = relayOf(database)
    const a = yield* host("a", [...v1.types, relay])
    database.add(
      yield* addTaskBody(v2.task.definition, later, { key: keys[0] }),
      yield* addTaskBody(v2.task.definition, later, { key: keys[1], after: 1_000 }),
      yield* addTaskBody(v2.task.definition, later, { key: keys[2] }),
      yield* cancelTaskBody(v2.task.definition, { key: keys[2] }),
      yield* addTaskBody(v1.task.definition, { to: "healthy" }, { key: other })
    )
    yield* sleep(30_000)
    expect(v1.ran).toEqual([{ to: "healthy" }])
    yield* a.stop
    const b = yield* host("b", [...v2.types, relay])
    yield* sleep(30_000)
    expect([v2.ran, yield* b.run(deadLetters)]).toEqual([[later, later], []])
  })

  story(`a host accepts a task with a later ${name}, and keeps it for its release`, function*({ caller, host }) {
    const [v1, v2, later] = change()
    const a = yield* host("a", v1.types)
    const web = yield* caller("web", [v2.task])
    yield* web.run(v2.add(later))
    // a job repeats its calls in this way
    const { definition: { type } } = v2.task
    const add = addOf(v2.task.definition, later, {})
    const once = Effect.flatMap(
      DurableActors.DurableActors,
      (node) => call(targetOf(node, type, "0"), add, "execute", { key: "once" })
    )
    yield* web.run(Effect.andThen(once, once))
    yield* sleep(30_000)
    yield* a.stop
    yield* host("b", v2.types)
    yield* sleep(30_000)
    expect([v1.ran, v2.ran]).toEqual([[], [later, later]])
  })
}

story("rows of an earlier release that no node has run are migrated, each on its own", function*({ host }) {
  const v1 = release({ euros: Schema.Int })
  const payload = ({ euros }) => {
    if (euros === 0) throw new TypeError("bug")
    return { cents: euros * 100 }
  }
  const v2 = release({ cents: Schema.Int }, { version: 2, migration: { from: v1.task, payload } })
  const database = makeTable()
  const a = yield* host("a", [...v2.types, relayOf(database)])
  for (const euros of [1, 0, 2]) database.add(yield* addTaskBody(v1.task.definition, { euros }, { serialKey }))
  yield* sleep(90_000)
  expect(v2.ran).toEqual([{ cents: 100 }, { cents: 200 }])
  expect((yield* a.run(deadLetters)).map(({ tag }) => tag)).toEqual(["Mail.Run"])
})
