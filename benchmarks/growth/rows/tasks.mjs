import { Effect, Layer, Redacted, Schedule, Schema } from "effect"
import { SqlClient } from "effect/sql"
import assert from "node:assert/strict"
import { ActorNode, Task } from "synod"
import * as PostgresClient from "synod/durable/PostgresClient"
import * as SqlInbox from "synod/durable/SqlInbox"
import { countListed, onDisk, onPostgres, postgresUrl, requestJson, withAdminApi } from "../places.mjs"
import { constant, each, keysOf, linear, timed, timedEach, until, value } from "../row.mjs"

const Mail = Task.make("Mail", {
  payload: { to: Schema.String, text: Schema.String },
  retry: Schedule.spaced("1 hour")
})

let attempts = 0
const mail = Mail.on(({ to }) => Effect.suspend(() => {
  attempts++
  return to.startsWith("failing") ? Effect.fail(new Error("no answer")) : Effect.void
}))

const tasks = ActorNode.layer([mail])
const disk = onDisk(tasks, "disk")
const postgres = onPostgres(tasks)

/** A new inbox, because each one belongs to one store. */
const newInbox = Effect.gen(function*() {
  yield* (yield* SqlClient.SqlClient)`DROP SCHEMA IF EXISTS synod_inbox CASCADE`
  yield* SqlInbox.migrate
})
const inbox = {
  ...onPostgres(
    ActorNode.layer([mail, SqlInbox.actor()]).pipe(
      Layer.provide(Layer.effectDiscard(newInbox)),
      Layer.provideMerge(Layer.suspend(() => PostgresClient.layer({ url: Redacted.make(postgresUrl) })))
    )
  ),
  through: "SQL inbox"
}

const itemsOf = (keys, optionsOf) => keys.map((to, i) => ({ payload: { to, text: value }, ...optionsOf?.(to, i) }))
const add = (to, options) => Task.add(Mail, { to, text: value }, options)
const addDelayed = (keys) => Task.addAll(Mail, itemsOf(keys, (key) => ({ key, after: "1 hour" })))

/** Adds tasks, and waits until each has had an attempt. */
const attempted = (count, addAll) =>
  Effect.suspend(() => {
    attempts = 0
    return Effect.andThen(addAll, until(() => attempts === count))
  })

const running = (name, place, size, addAll) =>
  linear(name, place, size, function*(size) {
    yield* timed(size, attempted(size, addAll(keysOf(size))))
  })

const tasksBeside = (things, place, size, setUp) =>
  constant(`tasks beside ${things}`, place, size, function*(size) {
    yield* setUp(size)
    yield* timed(60, attempted(60, each(keysOf(60), (to) => add(to), 4)))
  })

export const rows = [
  ...[disk, postgres].flatMap((place) => [
    running("tasks, added one by one", place, 100, (keys) => each(keys, (to) => add(to))),
    running("tasks of one serial key", place, 50, (keys) => each(keys, (to) => add(to, { serialKey: "one" }))),
    tasksBeside("delayed tasks", place, 200, (size) => addDelayed(keysOf(size, "idle")))
  ]),
  running(
    "tasks with priorities, added at once",
    disk,
    150,
    (keys) => Task.addAll(Mail, itemsOf(keys, (_, i) => ({ priority: i % 7 })))
  ),
  running(
    "tasks with a serial key each",
    disk,
    100,
    (keys) => Task.addAll(Mail, itemsOf(keys, (serialKey) => ({ serialKey })))
  ),
  running("tasks, added at once", inbox, 100, (keys) => SqlInbox.addTasks(Mail, itemsOf(keys))),
  tasksBeside(
    "tasks that wait for a retry",
    disk,
    150,
    (size) => Effect.andThen(attempted(size, Task.addAll(Mail, itemsOf(keysOf(size, "failing")))), Effect.sleep(100))
  ),
  linear("delayed tasks, described and cancelled", disk, 150, function*(size) {
    const keys = keysOf(size)
    yield* addDelayed(keys)
    const answers = yield* timedEach(
      keys,
      (key) => Effect.all([Task.describe(Mail, { key }), Task.cancel(Mail, { key })])
    )
    assert.ok(answers.every(([{ _tag }, wasFound]) => _tag === "Delayed" && wasFound))
  }),
  linear("a listing of delayed tasks", withAdminApi(tasks), 200, function*(size) {
    yield* addDelayed(keysOf(size))
    assert.equal(yield* timed(size, countListed("/api/tasks?type=Mail")), size)
  }),
  constant("counts beside delayed tasks", withAdminApi(tasks), 200, function*(size) {
    yield* addDelayed(keysOf(size))
    const [answer] = yield* timedEach(keysOf(30), () => requestJson("/api/task-counts?type=Mail"), 1)
    assert.match(JSON.stringify(answer), new RegExp(`\\b${size}\\b`))
  })
]
