import { Effect, Schema } from "effect"
import { Actor, DurableActor, DurableActors } from "synod"
import { overviewLines, problemsOf } from "synod/cli/internal/actors/views"
import { bodyOf } from "synod/durable/internal/inbox/body"
import { Relay, relayId } from "synod/durable/internal/inbox/relay"
import { expect } from "vitest"
import { ask } from "../durable-actors/bank.js"
import { deadLetters, metric, notes, range, story, work } from "../durable-actors/stage.js"
import { operatorAt } from "../operations/operator.js"
import { scaled } from "../scale.js"
import { allowsDefect, Ledger, relayOf, row, underFaults } from "./relay.js"
import { makeTable } from "./table.js"

const seeds = scaled(50, 10)
for (const part of range(10)) {
  const from = 1 + part * seeds
  const name = `the relay keeps its laws under kills, pauses, partitions and failed statements, from seed ${from}`
  story(name, underFaults, { from, seeds, allowsDefect })
}

const soon = (node, effect) => Effect.delay(node.run(effect), 3_000)

story("an open transaction delays nobody, and its row arrives when it commits", function*({ host }) {
  const database = makeTable()
  const a = yield* host("a", [Ledger, relayOf(database)])
  const slow = database.begin()
  slow.insert(yield* row("ann", "early"))
  database.add(yield* row("ann", "late"))
  expect(yield* soon(a, notes(Ledger, "ann"))).toEqual(["late"])
  slow.commit()
  expect(yield* soon(a, notes(Ledger, "ann"))).toEqual(["late", "early"])
})

story("a table that is created again repeats its numbers, and loses no row", function*({ host }) {
  const database = makeTable()
  const a = yield* host("a", [Ledger, relayOf(database)])
  database.add(yield* row("ann", "before"))
  yield* Effect.sleep(1_000)
  database.reset()
  database.add(yield* row("ann", "after"))
  expect(yield* soon(a, notes(Ledger, "ann"))).toEqual(["before", "after"])
})

story("a malformed, large or private row becomes a dead letter, and delays no other", function*({ host }) {
  const database = makeTable()
  const a = yield* host("a", [Ledger, relayOf(database)], { maxStepBytes: 20_000 })
  const good = yield* row("ann", "good")
  const damaged = (fields) => JSON.stringify({ ...JSON.parse(good), ...fields })
  const bad = [
    "{",
    damaged({ layout: 2 }),
    damaged({ message: "" }),
    damaged({ format: "unknown", message: "" }),
    yield* row("ann", "x".repeat(11_000)),
    yield* bodyOf(Ledger, "ann", work("note job"))
  ]
  database.add(...bad, good)
  expect(yield* soon(a, notes(Ledger, "ann"))).toEqual(["good"])
  expect(database.rejected).toEqual(bad)
  const letters = yield* a.run(deadLetters)
  expect(letters).toHaveLength(bad.length)
  const causes = letters.map(({ cause }) => cause).join("\n")
  expect(causes).toMatch(/a message may have 10000 \(maxStepBytes/)
  expect(causes).toMatch(/Work is private to Ledger/)
  const refusal = yield* a.run(Effect.flip(DurableActors.resend(letters.at(-1).key)))
  expect(refusal.reason).toBe("Unsupported")
})

story("rows that fill several steps all arrive", function*({ host }) {
  const database = makeTable()
  const a = yield* host("a", [Ledger, relayOf(database)], { maxStepBytes: 20_000 })
  database.add(...yield* Effect.forEach(range(20), (n) => row(`${n}`, "x".repeat(450 * n + 1))))
  const lengths = yield* soon(a, Effect.forEach(range(20), (n) => notes(Ledger, `${n}`)))
  expect(lengths.map(([note]) => note.length)).toEqual(range(20).map((n) => 450 * n + 1))
})

story("while the outbox is full, rows wait in the table, and the metrics count them", function*({ host }) {
  const database = makeTable()
  const a = yield* host("inbox-full", [Ledger, relayOf(database)], { outboxCapacity: 4 })
  const ann = yield* a.run(DurableActor.ref(Ledger, "ann"))
  yield* a.run(DurableActors.pause(ann))
  database.add(...yield* Effect.forEach(range(10), (n) => row("ann", n)))
  expect(yield* soon(a, metric("inbox-full", "inbox_rows"))).toBe(6)
  expect(overviewLines(yield* operatorAt(a).overview(), [], null).join()).toContain("6 rows wait in the SQL inbox")
  yield* a.run(DurableActors.resume(ann))
  yield* Effect.sleep(10_000)
  expect(yield* soon(a, notes(Ledger, "ann"))).toEqual(range(10).map(String))
  expect(yield* soon(a, metric("inbox-full", "inbox_rows"))).toBe(0)
})

story("a database that keeps failing shows the relay as stuck, until it answers", function*({ host, logged }) {
  const database = makeTable()
  const a = yield* host("a", [Ledger, relayOf(database)])
  const stuck = Effect.map(DurableActors.DurableActors, (node) => node.report().stuck)
  const status = Effect.map(operatorAt(a).overview(), (overview) => problemsOf(overview).join())
  yield* Effect.sleep(1_000)
  database.faults.rate = 1
  yield* Effect.sleep(30_000)
  expect(yield* status).toMatch(/The SQL inbox could not be read for/)
  expect(yield* a.run(stuck)).toMatchObject([{ type: Relay.name, id: relayId, reason: /connection is lost/ }])
  expect(logged(/the rows of the SQL inbox wait/).length).toBeGreaterThan(0)
  database.faults.rate = 0
  yield* Effect.sleep(10_000)
  expect([yield* a.run(stuck), yield* status]).toEqual([[], ""])
}, { allowsDefect })

// ---- Deploys

class Total extends Actor.Request("Total", { success: Schema.String }) {}

const walletOf = (fields, options = {}, textOf = JSON.stringify) => {
  class Pay extends Actor.Message("Pay", fields) {}
  const type = DurableActor.make("Wallet", {
    messages: [Pay, Total],
    state: Schema.String,
    initial: () => "",
    ...options
  })
  const behavior = type.on({ Pay: (text, pay) => text + textOf(pay), Total: (text) => Actor.reply(text, text) })
  return { Pay, type: behavior }
}

story("a row of a release that no node has run waits for a host that can read it", function*({ host }) {
  const database = makeTable()
  const old = walletOf({ cents: Schema.Int }, {}, ({ cents }) => `${cents};`)
  const next = walletOf({ cents: Schema.Int, note: Schema.optional(Schema.String) }, {}, (pay) => `${pay.note};`)
  const a = yield* host("a", [old.type, relayOf(database)])
  database.add(yield* bodyOf(next.type, "ann", new next.Pay({ cents: 1, note: "tip" })))
  database.add(yield* bodyOf(old.type, "bob", new old.Pay({ cents: 2 })))
  expect(yield* soon(a, ask(old.type, "bob", new Total()))).toBe("2;")
  expect(yield* a.run(ask(old.type, "ann", new Total()))).toBe("")
  yield* a.stop
  const b = yield* host("b", [next.type, relayOf(database)])
  expect(yield* soon(b, ask(next.type, "ann", new Total()))).toBe("tip;")
  expect(yield* b.run(deadLetters)).toEqual([])
})

story("a row of an earlier version passes the migration", function*({ host }) {
  const database = makeTable()
  const old = walletOf({ euros: Schema.Int })
  const migration = {
    from: old.type,
    state: (text) => text,
    message: ({ euros }) => new next.Pay({ cents: 100 * euros })
  }
  const next = walletOf({ cents: Schema.Int }, { version: 2, migration }, ({ cents }) => `${cents};`)
  const a = yield* host("a", [next.type, relayOf(database)])
  database.add(yield* bodyOf(old.type, "ann", new old.Pay({ euros: 3 })))
  expect(yield* soon(a, ask(next.type, "ann", new Total()))).toBe("300;")
})

story("a store that was restored paused takes no row until it is resumed", function*({ host, restorePaused }) {
  const database = makeTable()
  const a = yield* host("a", [Ledger, relayOf(database)])
  yield* a.stop
  yield* restorePaused
  database.add(yield* row("ann", "waits"))
  const b = yield* host("b", [Ledger, relayOf(database)])
  expect(yield* soon(b, notes(Ledger, "ann"))).toEqual([])
  expect(database.size()).toBe(1)
  yield* b.run(DurableActors.resume("store"))
  expect(yield* soon(b, notes(Ledger, "ann"))).toEqual(["waits"])
})
