import { Effect, Fiber, Stream } from "effect"
import { Actor, DurableActors } from "synod"
import { expect } from "vitest"
import { sized } from "../../../scale.js"
import { ask, tell } from "../bank.js"
import { call, deadLetters, puppet, range, story, together, work } from "../stage.js"
import { all } from "../worker.js"
import { cart, change, Int, refusalOf, served, under, visit, withDefault } from "./cart.js"

class Pay extends Actor.Message("Pay", { amount: Int }) {}
class Mail extends Actor.Message("Mail", { amount: Int }) {}

/** Version 1 counts euros, and version 2 cents. Until the end a payment of 13 euros crashes, and jobs hang. */
const release = (options, isLast = false) =>
  cart(
    { n: Int },
    { n: 0 },
    {
      messages: [Pay],
      jobs: [Mail],
      handlers: { Pay: ({ n }, { amount }) => amount === 13 ? Effect.die("planted") : ({ n: n + amount }) },
      jobHandlers: { Mail: ({ amount }) => isLast ? Effect.succeed(new Pay({ amount })) : Effect.never },
      ...options
    }
  )
const euros = release({})
const migrating = (state = ({ n }) => ({ n: 100 * n })) =>
  release({
    version: 2,
    migration: {
      from: euros,
      state,
      message: (one) => "amount" in one ? new one.constructor({ amount: 100 * one.amount }) : one
    }
  })
const [both, cents] = [migrating(), release({ version: 2 }, true)]
const count = sized(280, 700)
const many = ["", ...range(count).map(String)]
const fill = (stage) => under(stage, euros, together(many, (id) => change(euros, id, { n: 1 })))

story("one call converts states, reminders, jobs and dead letters, and the migration can go", function*(stage) {
  yield* fill(stage)
  yield* visit(stage, euros, (_, self) => {
    for (const i of range(300)) self.remind(`r${i}`, { after: "2 minutes" }, new Pay({ amount: 1 }))
    self.run(new Mail({ amount: 2 }))
  })
  yield* under(stage, euros, tell(euros, "ann", new Pay({ amount: 13 })))
  yield* under(stage, both, Effect.void)
  expect(yield* refusalOf(stage, cents)).toMatch(/DurableActors.migrate/)
  const statuses = yield* under(stage, both, all(DurableActors.migrate(both)), { maxStepBytes: 20_000 })
  expect(statuses.at(-1)).toEqual({
    converted: count + 303,
    partitions: 4,
    finishedPartitions: 4,
    obstacles: [],
    isFinished: true
  })
  const after = Effect.gen(function*() {
    yield* Effect.flatMap(deadLetters, Effect.forEach(({ key }) => DurableActors.resend(key)))
    yield* Effect.sleep("2 minutes")
    return yield* together(["ann", ...many], (id) => change(cents, id))
  })
  expect(yield* under(stage, cents, after)).toEqual([{ n: 31_500 }, ...many.map(() => ({ n: 100 }))])
}, { crashes: true })

story("it continues after a kill, without a further call, and converts nothing twice", function*(stage) {
  yield* fill(stage)
  const node = yield* stage.host("a", [both])
  yield* node.run(Stream.runHead(DurableActors.migrate(both)))
  const status = DurableActors.migrationStatus(both)
  const begun = yield* node.run(Effect.repeat(Effect.delay(status, 1), { until: ({ converted }) => converted > 0 }))
  expect(begun.isFinished).toBe(false)
  yield* node.kill
  const next = yield* stage.host("b", [both])
  expect(yield* next.run(Effect.delay(status, 10_000))).toMatchObject({ isFinished: true })
  yield* next.stop
  expect(yield* under(stage, cents, together(many, (id) => change(cents, id)))).toEqual(many.map(() => ({ n: 100 })))
})

story("it waits for the last earlier host, and a rollback undoes its verdict", function*(stage) {
  const old = yield* stage.host("a", [euros])
  const next = yield* stage.host("b", [both])
  const run = yield* Effect.forkChild(next.run(all(DurableActors.migrate(both))))
  yield* Effect.sleep(3_000)
  yield* old.stop
  const statuses = yield* Fiber.join(run)
  expect(statuses[0].obstacles).toEqual(["a has other Schemas of Cart than this node"])
  yield* next.stop
  yield* visit(stage, euros, { n: 1 })
  expect(yield* under(stage, both, DurableActors.migrationStatus(both))).toMatchObject({ isFinished: false })
})

story("an actor whose migration throws is named, and the others are converted", function*(stage) {
  let isFixed = false
  const picky = migrating(({ n }) => n === 7 && !isFixed ? JSON.parse("no") : { n: 100 * n })
  yield* fill(stage)
  yield* visit(stage, euros, { n: 7 }, "3")
  const node = yield* stage.host("a", [picky])
  const run = yield* Effect.forkChild(node.run(Stream.runDrain(DurableActors.migrate(picky))))
  expect(yield* node.run(Effect.delay(DurableActors.migrationStatus(picky), 10_000)))
    .toMatchObject({ converted: count, finishedPartitions: 3, obstacles: [expect.stringMatching(/Cart "3"/)] })
  isFixed = true
  yield* Fiber.join(run)
})

story("it also finishes a rename, and keeps the fields of other releases", function*(stage) {
  const release = (fields, options?) => cart({ balance: withDefault(0), ...fields }, { balance: 0, fee: 0 }, options)
  const renamed = release({}, { renamed: { credit: "balance" } })
  yield* served(stage, renamed)
  yield* visit(stage, cart({ credit: Int, fee: Int }, { credit: 0, fee: 0 }), { credit: 500, fee: 3 })
  yield* under(stage, renamed, Stream.runDrain(DurableActors.migrate(renamed)))
  expect(yield* visit(stage, release({ fee: withDefault(0) }))).toEqual({ balance: 500, fee: 3 })
})

story("a handler that hangs is named, and holds back no other actor", function*(stage) {
  const stuck = release({
    version: 2,
    migration: { from: euros, state: (state) => state },
    handlers: { Pay: () => Effect.never }
  })
  yield* fill(stage)
  const node = yield* stage.host("a", [stuck])
  yield* node.run(Effect.ignore(tell(stuck, "3", new Pay({ amount: 1 }), { timeout: 1_000 })))
  yield* node.run(Stream.runHead(DurableActors.migrate(stuck)))
  expect(yield* node.run(Effect.delay(DurableActors.migrationStatus(stuck), 20_000)))
    .toMatchObject({ converted: count, finishedPartitions: 3, obstacles: [`Cart "3": its mailbox is busy`] })
})

story("nothing is stored in the earlier version after the verdict", function*(stage) {
  const old = yield* stage.host("a", [euros])
  const node = yield* stage.host("b", [both])
  yield* Effect.delay(old.kill, 2_000)
  yield* node.run(Stream.runDrain(DurableActors.migrate(both)))
  yield* node.run(change(both, "ann", (_, self) => self.remind("pay", { after: "1 day" }, new Pay({ amount: 0 }))))
  expect((yield* node.run(all(DurableActors.reminders))).map(({ version }) => version)).toEqual([2])
})

let isHidden = false
const hiding = (store) => ({
  ...store,
  get: (keys) =>
    Effect.map(
      store.get(keys),
      (values) => values.map((value, i) => isHidden && keys[i].key.startsWith("release/") ? undefined : value)
    )
})

story("a host reads the release of another one again if its row was missing", function*(stage) {
  const other = cart({ n: Int }, { n: 0 }, { name: "Other" })
  isHidden = true
  const node = yield* stage.host("a", [both])
  yield* stage.host("b", [both, other])
  yield* Effect.sleep(3_000)
  isHidden = false
  yield* node.run(Stream.runHead(DurableActors.migrate(both)))
  expect(yield* node.run(Effect.delay(DurableActors.migrationStatus(both), 10_000))).toMatchObject({ isFinished: true })
}, { wrap: hiding })

story(
  "a job's read runs again in its next attempt, although the first one has stored a converted state",
  function*(stage) {
    class Read extends Actor.Request("Read", { success: Int }) {}
    const reads = { messages: [Read], handlers: { Read: (state) => Actor.reply(state.n, state) } }
    const before = cart({ n: Int }, { n: 0 }, reads)
    const migration = { from: before, state: ({ n }) => ({ n: 100 * n }) }
    const after = cart({ n: Int }, { n: 0 }, { ...reads, version: 2, migration })
    const seen = []
    const Poller = puppet("Poller", {
      run: (self) => self.run(work("poll")),
      poll: () =>
        Effect.flatMap(ask(after, "ann", new Read()), (n) => seen.push(n) < 2 ? Effect.fail("again") : Effect.void)
    })
    yield* visit(stage, before, { n: 1 })
    const b = yield* stage.host("b", [after, Poller])
    yield* Effect.delay(b.run(call(Poller, "x", "run")), 3_000)
    yield* Effect.all([Effect.delay(b.run(change(after, "ann", { n: 7 })), 100), Effect.sleep(1_000)])
    expect(seen).toEqual([100, 7])
  }
)

// the collector removes the reminders while the conversion waits for the answer to its read
const readsOfReminders = { millis: 0 }
story("a migration brings no reminder of a deleted actor back", function*(stage) {
  yield* visit(stage, euros, (_, self) => {
    for (const i of range(20)) self.remind(`r${i}`, { after: "1 day" }, new Pay({ amount: 1 }))
  })
  const node = yield* stage.host("a", [both])
  readsOfReminders.millis = 1_000
  yield* node.run(change(both, "ann", (_, self) => void self.delete()))
  yield* node.run(all(DurableActors.migrate(both)))
  readsOfReminders.millis = 0
  expect(yield* node.run(Effect.delay(all(DurableActors.reminders), 10_000))).toEqual([])
}, {
  wrap: (store) => ({
    ...store,
    scan: (ranges) => {
      const isOfCollector = ranges.some(({ after, table }) => table === "actors" && after?.startsWith("%r/"))
      return isOfCollector ? Effect.delay(store.scan(ranges), 5 * readsOfReminders.millis) : store.scan(ranges)
    },
    get: (keys) =>
      Effect.tap(
        store.get(keys),
        () => keys[0]?.table === "reminders" ? Effect.sleep(6 * readsOfReminders.millis) : Effect.void
      )
  })
})
