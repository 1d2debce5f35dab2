/** A prepared step has all that a step can do, and any owner can apply it or drop it. */
import { Effect, Fiber, Schema, Stream } from "effect"
import { Actor, DurableActor, DurableActors, Supervision } from "synod"
import { describe, expect } from "vitest"
import { call, deadLetters, message, metric, notes, outcomeOf, puppet, range, work } from "../stage.js"
import { all } from "../worker.js"
import {
  balanceOf,
  chainStory,
  credit,
  debit,
  leftovers,
  line,
  makeJudge,
  operator,
  patient,
  story,
  transaction,
  Wallet
} from "./market.js"

const crashes = { crashes: true }
const later = (effect, millis = 2_000) => Effect.delay(effect, millis)

const makeShop = (options = {}, scripts = {}) => {
  const Shop = puppet("Shop", {
    setUp: (self) => {
      self.remind("old", { after: "1 minute" }, message("note old reminder"))
      self.run(work("slow"), { name: "old" })
      self.collections.stock.set("old", 1)
      self.collections.cart.set("old", 1)
    },
    everything: (self) => {
      self.send(Shop, "other", message("note sent"))
      self.remind("new", { after: 10 }, message("note reminded"))
      self.cancel("old")
      self.run(work("note worked"))
      self.cancelJob("old")
      self.publish("published")
      self.collections.stock.set("new", 2)
      self.collections.cart.clear()
      return "sold"
    },
    slow: () => Effect.as(Effect.sleep("1 minute"), "old job"),
    look: ({ collections: { cart, stock } }) =>
      Effect.map(Effect.all([stock.get("new"), cart.get("old")]), (rows) => rows.map(({ value }) => value).join()),
    delete: (self) => self.delete(),
    ...scripts
  }, {
    collections: {
      stock: DurableActor.map(Schema.String, Schema.Int),
      cart: DurableActor.map(Schema.String, Schema.Int)
    },
    indexes: { isSold: (state) => state.includes("sold") },
    ...options
  })
  return Shop
}

/** Each of these happens while the shop is locked, and returns the host that then serves. */
const disturbances = {
  "nothing": (_, a) => Effect.succeed(a),
  "sleep": (_, a) => Effect.as(Effect.sleep(5_000), a),
  "a kill": (stage, a, types) => Effect.andThen(a.kill, stage.host("b", types, patient)),
  "a stop": (stage, a, types) => Effect.andThen(a.stop, stage.host("b", types, patient)),
  "a restore": (stage, a, types) => Effect.andThen(Effect.all([a.kill, stage.restore]), stage.host("b", types, patient))
}

// github.com/dotnet/orleans/issues/8589: prepared state was unusable after a restart
describe.each(Object.keys(disturbances))("after %s during its lock", (name) => {
  for (const isCommitted of [true, false]) {
    story(`a step has ${isCommitted ? "all its effects" : "no effect"}`, function*(stage) {
      const [Shop, { Judge, agree, refuse, waiting }] = [makeShop(), makeJudge()]
      const a = yield* stage.host("a", [Shop, Judge], { ...patient, sleepAfter: name === "sleep" ? 500 : "1 hour" })
      yield* Effect.all([a.run(call(Shop, "s", "setUp")), a.run(call(Shop, "s", "look"))])
      const buy = transaction([line(Shop, "s", "everything"), waiting], { key: "order" })
      yield* outcomeOf(a.run(transaction([line(Shop, "s", "everything"), waiting], { key: "order", timeout: 500 })))
      const host = yield* disturbances[name](stage, a, [Shop, Judge])
      const sold = host.run(all(DurableActors.find(Shop, "isSold", { equals: true })))
      expect([yield* later(host.run(notes(Shop, "other"))), yield* stage.keys("events")]).toEqual([[], []])
      yield* isCommitted ? agree : refuse
      expect(yield* outcomeOf(host.run(buy))).toEqual(isCommitted ? ["sold", "yes"] : "no")
      const seen = yield* later(Effect.all([host.run(notes(Shop, "s")), host.run(notes(Shop, "other"))]), 90_000)
      expect([seen[0].slice(1).sort(), seen[1]])
        .toEqual(isCommitted ? [["reminded", "sold", "worked"], ["sent"]] : [["old job", "old reminder"], []])
      expect([yield* host.run(call(Shop, "s", "look")), (yield* sold).length]).toEqual(
        isCommitted ? ["2,", 1] : [",1", 0]
      )
      const rows = (yield* stage.keys("actors")).filter((key) => key.startsWith("%r/"))
      expect([rows.length, (yield* stage.keys("events")).length, yield* leftovers(stage)]).toEqual([
        2,
        +isCommitted,
        []
      ])
    })
  }
})

describe("a prepared step", () => {
  for (const isCommitted of [true, false]) {
    story(`holds the jobs that it cancels until it is ${isCommitted ? "applied" : "dropped"}`, function*(stage) {
      let attempts = 0
      const { Judge, agree, refuse, waiting } = makeJudge()
      const Shop = makeShop(
        {},
        {
          start: (self) => ["ends", "retries"].forEach((name) => self.run(work(name), { name })),
          ends: () => Effect.as(Effect.sleep(100), "ended"),
          retries: () => ++attempts === 1 ? Effect.delay(Effect.fail("down"), 100) : Effect.succeed("retried"),
          stop: (self) => ["ends", "retries"].forEach((name) => self.cancelJob(name))
        }
      )
      const a = yield* stage.host("a", [Shop, Judge], patient)
      yield* a.run(call(Shop, "s", "start"))
      yield* Effect.forkChild(outcomeOf(a.run(transaction([line(Shop, "s", "stop"), waiting]))))
      yield* later(isCommitted ? agree : refuse)
      expect(attempts).toBe(1)
      expect((yield* later(a.run(notes(Shop, "s")))).toSorted()).toEqual(isCommitted ? [] : ["ended", "retried"])
    })
  }

  story("reaches the subscribers of its actor when it is applied", function*(stage) {
    const [Shop, { Judge, agree, waiting }] = [makeShop(), makeJudge()]
    const a = yield* stage.host("a", [Shop, Judge], patient)
    const first = yield* Effect.forkChild(
      a.run(Effect.flatMap(DurableActor.ref(Shop, "s"), (ref) => all(Stream.take(DurableActor.events(ref), 1))))
    )
    yield* Effect.forkChild(later(a.run(transaction([line(Shop, "s", "everything"), waiting])), 100))
    expect(yield* later(Effect.sync(() => first.pollUnsafe()), 500)).toBeUndefined()
    yield* agree
    expect(yield* Effect.timeout(Fiber.join(first), 500)).toEqual([{ number: 1, event: "published" }])
  })

  chainStory("gives its events new numbers after a restore", function*(stage) {
    const [Shop, { Judge, agree, waiting }] = [makeShop(), makeJudge()]
    const a = yield* stage.host("a", [Shop, Judge], patient)
    yield* outcomeOf(a.run(transaction([line(Shop, "s", "everything"), waiting], { timeout: 500 })))
    // the backup is taken while the host runs, so later events may have been published and lost
    yield* Effect.all([stage.restoreBackup, a.kill])
    const b = yield* stage.host("b", [Shop, Judge], patient)
    yield* agree
    const { events } = yield* later(b.run(Effect.flatMap(operator, (one) => one.describe({ type: "Shop", id: "s" }))))
    expect(events.items.map(({ number }) => number > 1)).toEqual([true])
  })

  story("that deletes its actor lets onWake run again, and any other does not", function*(stage) {
    const Shop = makeShop({ onWake: () => message("note woken") })
    const a = yield* stage.host("a", [Shop, Wallet])
    yield* a.run(transaction([line(Shop, "s", "note one"), debit("ann", 1)]))
    expect(yield* a.run(notes(Shop, "s"))).toEqual(["woken", "one"])
    yield* a.run(transaction([line(Shop, "s", "delete"), debit("ann", 1)]))
    expect(yield* a.run(notes(Shop, "s"))).toEqual(["woken"])
  })

  story("keeps its Scope if it is applied, and closes it if it is dropped", function*(stage) {
    const closed = []
    const Shop = makeShop({}, { hold: (_, name) => Effect.addFinalizer(() => Effect.sync(() => closed.push(name))) })
    const a = yield* stage.host("a", [Shop, Wallet])
    for (const [words, amount] of [["hold kept", 1], ["note plain", 999], ["hold dropped", 999]]) {
      yield* outcomeOf(a.run(transaction([line(Shop, "s", words), debit("ann", amount)])))
    }
    expect(closed).toEqual(["dropped"])
  })

  story("deletes the dead letter of a job that it cancels when it is applied", function*(stage) {
    const { Judge, agree, waiting } = makeJudge()
    const Shop = makeShop({}, { slow: () => Effect.delay(Effect.fail("down"), 1_000) })
    const a = yield* stage.host("a", [Shop, Judge], { ...patient, maxJobAttempts: 1 })
    yield* a.run(call(Shop, "s", "setUp"))
    const open = yield* later(Effect.forkChild(a.run(transaction([line(Shop, "s", "everything"), waiting]))))
    expect((yield* later(a.run(deadLetters))).length).toBe(1)
    yield* Effect.andThen(agree, Fiber.join(open))
    expect(yield* a.run(deadLetters)).toEqual([])
  })

  story("passes the dead letter of a reminder that it cancels only if it is applied", function*(stage) {
    const Shop = makeShop(
      { supervision: Supervision.resume },
      {
        arm: (self) => self.remind("old", { after: 1 }, message("crash")),
        crash: () => Effect.die("down"),
        cancel: (self) => self.cancel("old")
      }
    )
    const a = yield* stage.host("a", [Shop, Wallet])
    yield* Effect.andThen(a.run(call(Shop, "s", "arm")), Effect.sleep(1_000))
    for (const [amount, needsForce] of [[999, false], [1, true]]) {
      yield* outcomeOf(a.run(transaction([line(Shop, "s", "cancel"), debit("ann", amount)])))
      expect(yield* a.run(deadLetters)).toMatchObject([{ needsForce }])
    }
  }, crashes)

  // github.com/yugabyte/yugabyte-db/issues/9388: a new index missed an open transaction
  chainStory(
    "of an earlier release is in an index that is built meanwhile, also without an earlier state",
    function*(stage) {
      const [Earlier, Later, { Judge, agree, waiting }] = [makeShop({ indexes: {} }), makeShop(), makeJudge()]
      const a = yield* stage.host("a", [Earlier, Judge], patient)
      yield* outcomeOf(a.run(transaction([line(Earlier, "s", "note sold"), waiting], { timeout: 500 })))
      const b = yield* disturbances["a kill"](stage, a, [Later, Judge])
      yield* later(agree, 10_000)
      expect(yield* later(b.run(all(DurableActors.find(Later, "isSold", { equals: true }))))).toMatchObject([{
        id: "s"
      }])
    }
  )

  chainStory("refuses a release that could not read it", function*(stage) {
    const [Shop, { Judge, waiting }] = [makeShop({ indexes: {} }), makeJudge()]
    const a = yield* stage.host("a", [Shop, Judge], patient)
    yield* outcomeOf(a.run(transaction([line(Shop, "s", "note sold"), waiting], { timeout: 500 })))
    const Later = makeShop({ indexes: {}, state: Schema.Array(Schema.Literal("open")) })
    expect(yield* outcomeOf(disturbances["a kill"](stage, a, [Later, Judge]))).toBe("IncompatibleActor")
  })
})

describe("a full store", () => {
  const fill = (node, Shop, sizes = [2_000, 200, 20, 1]) =>
    Effect.forEach(sizes, (size) =>
      Effect.ignore(Effect.gen(function*() {
        for (let i = 0;; i++) yield* node.run(call(Shop, `${size}.${i}`, `note ${"x".repeat(size)}`))
      })))

  story("holds no lock: a part that it refuses releases the earlier ones", function*(stage) {
    const [Shop, { Judge, agreeWith, waiting }] = [makeShop(), makeJudge()]
    const a = yield* stage.host("a", [Shop, Judge, Wallet], patient)
    const open = yield* Effect.forkChild(outcomeOf(a.run(transaction([debit("ann", 1), waiting]))))
    yield* Effect.andThen(later(fill(a, Shop), 100), agreeWith("y".repeat(20_000)))
    expect([yield* Fiber.join(open), yield* a.run(balanceOf("ann")), yield* leftovers(stage)]).toEqual([
      "Full",
      100,
      []
    ])
  }, { maxBytes: 40_000 })

  // the node counts only the send of such a part, whereas the store needs room for the whole batch
  for (const duration of ["2 seconds", "1 minute"]) {
    story(`holds no lock if it has room for the send of a part of ${duration}, but not for its lock`, function*(stage) {
      class Paint extends Actor.Message("Paint", { letter: Schema.String }) {}
      const Zone = DurableActor.make("Zone", {
        messages: [Paint],
        state: Schema.String,
        initial: () => ""
      }).on({
        Paint: (_, { letter }) => Effect.delay(Effect.succeed(letter.repeat(8_000)), duration)
      })
      const [Shop, { Judge, refusing }] = [makeShop(), makeJudge()]
      const a = yield* stage.host("a", [Shop, Judge, Wallet, Zone], { ...patient, stepTimeout: "1 hour" })
      const paint = (letter) => DurableActor.part(Zone, "z", new Paint({ letter }))
      yield* a.run(transaction([paint("a")]))
      const open = yield* Effect.forkChild(outcomeOf(a.run(transaction([debit("ann", 1), paint("b"), refusing]))))
      yield* later(fill(a, Shop, [1_500]), 100)
      expect([yield* Fiber.join(open), yield* leftovers(stage)]).toEqual(["Full", []])
    }, { maxBytes: 40_000 })
  }

  chainStory("has room for the steps of a transaction that commits, and its key waits for room", function*(stage) {
    const Shop = makeShop()
    const Quiet = puppet("Quiet", { wait: () => Effect.sleep("10 minutes") }, { hot: () => true })
    const a = yield* stage.host("a", [Shop, Quiet, Wallet], {
      ...patient,
      transactionTimeout: "1 hour",
      stepTimeout: "1 hour"
    })
    const parts = [line(Shop, "s", `note ${"y".repeat(1_000)}`), credit("ann", 1), line(Quiet, "q", "wait")]
    const buy = a.run(transaction(parts, { key: "order" }))
    const open = yield* Effect.forkChild(buy)
    yield* later(fill(a, Shop), 100)
    yield* later(fill(a, Shop), "9 minutes")
    expect([(yield* Fiber.join(open)).length, (yield* buy).length, yield* a.run(balanceOf("ann"))]).toEqual([3, 3, 101])
    for (const i of range(3)) yield* a.run(call(Shop, `2000.${i}`, "delete"))
    expect([yield* later(leftovers(stage), 15_000), (yield* buy).length, yield* a.run(balanceOf("ann"))])
      .toEqual([[], 3, 101])
  }, { maxBytes: 40_000 })
})

story("operators see a lock, who waits for it, and when it has lasted too long", function*(stage) {
  const { Judge, agree, waiting } = makeJudge()
  const a = yield* stage.host("locks", [Wallet, Judge], patient)
  const open = yield* Effect.forkChild(a.run(transaction([debit("ann", 30), waiting])))
  const read = yield* Effect.forkChild(later(a.run(balanceOf("ann")), 100))
  const tools = yield* later(a.run(operator), 6_000)
  const lock = { role: "lock", actor: { type: "Wallet", id: "ann" }, waiting: 1, seconds: expect.closeTo(6, 0) }
  const [{ activity }, report] = yield* a.run(
    Effect.all([tools.describe({ type: "Wallet", id: "ann" }), tools.report()])
  )
  expect([activity.transactions, report.transactions.map(({ role }) => role).sort(), report.slow.map(({ id }) => id)])
    .toMatchObject([[lock], ["lock", "record"], ["ann"]])
  const gauges = Effect.forEach(["transactions", "locked_actors", "lock_waiters"], (name) => metric("locks", name))
  expect(yield* gauges).toEqual([1, 1, 1])
  const before = yield* metric("locks", "committed_transactions_total")
  yield* Effect.all([agree, Fiber.join(open), Fiber.join(read)])
  expect([yield* later(gauges), yield* metric("locks", "committed_transactions_total")]).toEqual([
    [0, 0, 0],
    before + 1
  ])
})
