// One node of the application that Upgrade.live.test.ts upgrades. Its settings are the usual variables.
// It runs on the built package. scripts/release-nodes.mjs bundles it with a release, whose Schemas it must then keep.
// The parent sends `{ id, name, args }` for one of the `commands`, and gets `{ id, value }` or `{ id, error }`. It also gets
// `{ began, key }` for each attempt of an activity, a task or a held part of a transaction.
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Effect, Schema, Schedule, Exit, Cause, Layer } from "effect"
import { Workflow, DurableDeferred, Activity, DurableClock } from "effect/workflow"
import process from "node:process"
import { Actor, ActorNode, ClusterNode, DurableActor, KeyValue, Task } from "synod"
import * as ActorArchive from "synod/durable/ActorArchive"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"

const timeout = "2 minutes"

/** The length of each sleep and delay. It is longer than a test, and shorter than the lifetime of a key. */
const delayMillis = 600_000

/** Such a node never finishes its work. Its clock is behind, so that each delay is over for the nodes that follow. */
const leavesWork = process.env.LEAVES_WORK === "true"
if (leavesWork) {
  /* oxlint-disable no-restricted-properties -- this replaces the clock of the process */
  const now = Date.now
  Date.now = () => now() - delayMillis
}

const begin = (began, key) => Effect.sync(() => process.send({ began, key }))
const hold = leavesWork ? Effect.never : Effect.void

/** Such a release cannot read the stored accounts. */
const isUnfit = process.env.IS_UNFIT === "true"

const Entries = Schema.Array(Schema.Tuple([Schema.String, isUnfit ? Schema.Boolean : Schema.Int]))
class Book
  extends Actor.Request("Book", { payload: { name: Schema.String, cents: Schema.Int }, success: Schema.Void })
{}
class Read extends Actor.Request("Read", { success: Entries }) {}
class Pay extends Actor.Message("Pay", { name: Schema.String, to: Schema.String }) {}
class Ended extends Actor.Message("Ended", { name: Schema.String }) {}

const parts = (name, from, to) => [
  DurableActor.part(Account, from, new Book({ name, cents: -1 })),
  DurableActor.part(Account, to, new Book({ name, cents: 1 }))
]

/** An account keeps each entry, so a lost or repeated one shows. An account whose id begins with "slow" holds its part. */
const Account = DurableActor.make("Account", {
  messages: [Book, Read, Pay],
  private: [Ended],
  state: Entries,
  initial: () => []
}).on((self) => ({
  *Book(entries, { cents, name }) {
    if (self.id.startsWith("slow")) yield* Effect.andThen(begin(`part of ${name}`), hold)
    return Actor.reply(undefined, [...entries, [name, cents]])
  },
  Read: (entries) => Actor.reply(entries, entries),
  Pay: (entries, { name, to }) => {
    self.transaction(parts(name, self.id, to), {
      onCommit: new Ended({ name: `${name} committed` }),
      onAbort: new Ended({ name: `${name} aborted` })
    })
    return entries
  },
  Ended: (entries, { name }) => [...entries, [name, 0]]
}))

const call = (how, id, message, options) =>
  Effect.flatMap(DurableActor.ref(Account, id), (ref) => DurableActor[how](ref, message, options))

const note = (name, key) => Effect.orDie(call("ask", "notes", new Book({ name, cents: 0 }), key ? { key } : { once: name }))

const Trip = Workflow.make("Trip", {
payload: { id: Schema.String },
idempotencyKey: ({ id }) => id,
success: Schema.String
})
const Go = DurableDeferred.make("go", { success: Schema.String })

const trips = Trip.toLayer(({ id }) =>
  Effect.gen(function*() {
    const activity = (name, rest = Effect.void) =>
      Activity.make({
        name,
        execute: Effect.all([note(`${id} ${name}`), begin(`${id} ${name}`), rest], { discard: true })
      })

    yield* activity("first")
    if (id === "working") yield* activity("held", hold)
    if (id === "sleeping") yield* DurableClock.sleep({ name: "rest", duration: delayMillis })
    const result = id === "waiting" ? yield* DurableDeferred.await(Go) : "done"
    yield* activity("last")
    return result
  })
)

const Mail = Task.make("Mail", {
  payload: { id: Schema.String },
  retention: "1 day",
  retry: Schedule.spaced("1 second")
})

const mails = Mail.on(({ id }, { key }) =>
  Effect.gen(function*() {
    yield* note(`${id} mail`, key)
    yield* begin(`${id} mail`, key)
    if (id === "running") yield* hold
    if (id === "retrying" && leavesWork) yield* Effect.fail("the provider is down")
  })
)

const commands = {
  isReady: () => Effect.map(ClusterNode.health, ({ isReady }) => isReady),
  transfer: (name, from, to) => DurableActor.transaction(parts(name, from, to), { key: name }),
  pay: (name, from, to) => call("tell", from, new Pay({ name, to })),
  entries: (id) => call("ask", id, new Read()),
  put: (key) => KeyValue.put(key, "stored"),
  keys: () => Effect.map(KeyValue.list("", { limit: 10_000 }), ({ entries }) => entries.map(({ key }) => key)),
  startTrip: (id) => Trip.execute({ id }, { discard: true }),
  finishTrip: (id) => Trip.execute({ id }),
  waitingTrips: () => Effect.map(ActorWorkflows.list({ status: "waiting" }), ({ items }) => items.length),
  forceTrips: () =>
    Effect.flatMap(
      ActorWorkflows.list({ status: "blocked" }),
      ({ items }) => Effect.forEach(items, ({ executionId }) => ActorWorkflows.resume(Trip, executionId, { force: true }))
    ),
  signal: (id, value) =>
    Effect.flatMap(
      DurableDeferred.tokenFromPayload(Go, { workflow: Trip, payload: { id } }),
      (token) => DurableDeferred.succeed(Go, { token, value })
    ),
  backup: (file) => Effect.asVoid(ActorArchive.backupFile(file)),
  addMail: (id) => Task.add(Mail, { id }, { key: id, ...id === "delayed" && { after: delayMillis } }),
  mail: (id) => Effect.map(Task.describe(Mail, { key: id }), ({ _tag }) => _tag)
}

const serve = Effect.gen(function*() {
  const run = Effect.runPromiseExitWith(yield* Effect.context())
  process.on("message", async ({ args, id, name }) => {
    const exit = await run(commands[name](...args))
    process.send(Exit.isSuccess(exit) ? { id, value: exit.value } : { id, error: Cause.pretty(exit.cause) })
  })
  process.send({ began: "serving" })
  yield* Effect.never
})

const actors = ActorNode.layer([Account, mails, ActorWorkflows.engine({ timeout })], {
  timeout,
  stepTimeout: timeout,
  transactionTimeout: timeout
})
const node = Layer.merge(Layer.provideMerge(trips, actors), KeyValue.layer).pipe(
  Layer.provideMerge(ClusterNode.layer({ replicas: { timeout } }))
)

// a node must not outlive its test
process.on("disconnect", () => process.exit(1))
if (process.env.ONLY_CHECKS === "true") {
  const check = ActorWorkflows.checkRelease(Layer.provideMerge(trips, actors))
  NodeRuntime.runMain(Effect.flatMap(check, ({ message }) => Effect.log(message)), { teardown: () => process.exit(0) })
} else {
  NodeRuntime.runMain(Effect.provide(serve, node), {
    teardown: (exit) => process.exit(Exit.hasInterrupts(exit) ? 0 : 1)
  })
}
