import { Effect, Schema } from "effect"
import { Actor, DurableActor, DurableActors } from "synod"
import { overviewLines } from "synod/cli/internal/actors/views"
import { problemsOf } from "synod/cluster/contract/actors/problems"
import { deliverWaiting } from "synod/durable/actors/internal/calls/deliverWaiting"
import { relayId } from "synod/durable/actors/internal/calls/Inbox"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { bodyOf } from "synod/durable/inbox/internal/body"
import { Relay } from "synod/durable/inbox/internal/relay"
import { interruptBody, startBody } from "synod/durable/inbox/internal/workflows"
import { expect } from "vitest"
import { scaled } from "../../scale.js"
import { ask } from "../actors/bank.js"
import { operatorAt } from "../actors/operations/operator.js"
import { deadLetters, message, metric, notes, puppet, range, story, work } from "../actors/stage.js"
import { body, finish, interrupt, Job, poll, signal, stateOf, story as officeStory, wait } from "../workflows/office.js"
import { allowsDefect, Ledger, notesAfterDelivery, relayOf, row, underFaults } from "./relay.js"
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

for (const [what, idOf] of [["actor", () => "bad"], ["type", (i) => `bad${i}`]]) {
  story(`the rows of a failing ${what} wait in order, and hold up no others`, function*({ host }) {
    let isDown = true
    const Failing = puppet("Failing", { note: (_, text) => isDown ? Effect.die("down") : text })
    const database = makeTable()
    const a = yield* host("a", [Ledger, Failing, relayOf(database)], { outboxCapacity: 2_000 })
    const texts = range(2_000).map(String)
    database.add(...yield* Effect.forEach(texts, (text, i) => row(idOf(i % 200), text, Failing)))
    database.add(yield* row("ann", "served"))
    expect(yield* soon(a, notes(Ledger, "ann"))).toEqual(["served"])
    isDown = false
    const expected = texts.filter((_, i) => idOf(i % 200) === idOf(0))
    expect([yield* Effect.delay(a.run(notes(Failing, idOf(0))), 15_000), database.size()]).toEqual([expected, 0])
  }, { crashes: true })
}

story("several paused actors with backlogs hold up no other of their type", function*({ host }) {
  const database = makeTable()
  const a = yield* host("a", [Ledger, relayOf(database)], { outboxCapacity: 200 })
  for (const n of range(30)) {
    yield* a.run(Effect.flatMap(DurableActor.ref(Ledger, `${n}`), DurableActors.pause))
    database.add(...yield* Effect.forEach(range(20), (text) => row(`${n}`, text)))
    yield* Effect.sleep(300)
  }
  database.add(yield* row("ann", "served"))
  expect(yield* Effect.delay(a.run(notes(Ledger, "ann")), 400)).toEqual(["served"])
})

story("a table that is created again repeats its numbers, and loses no row", function*({ host }) {
  const database = makeTable()
  const a = yield* host("a", [Ledger, relayOf(database)])
  database.add(yield* row("ann", "before"))
  yield* Effect.sleep(1_000)
  database.reset()
  database.add(yield* row("ann", "after"))
  yield* Effect.sleep(10_000) // only the full read finds it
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

story(
  "while an actor has its part of the outbox, its rows wait in the table, and the metrics count them",
  function*({ host }) {
    const database = makeTable()
    const a = yield* host("inbox-full", [Ledger, relayOf(database)], { outboxCapacity: 4 })
    const ann = yield* a.run(DurableActor.ref(Ledger, "ann"))
    yield* a.run(DurableActors.pause(ann))
    database.add(...yield* Effect.forEach(range(10), (n) => row("ann", n)))
    expect(yield* soon(a, metric("inbox-full", "inbox_rows"))).toBe(9)
    expect(overviewLines(yield* operatorAt(a).overview(), [], null).join()).toContain("9 rows wait in the SQL inbox")
    yield* a.run(DurableActors.resume(ann))
    yield* Effect.sleep(10_000)
    expect(yield* soon(a, notes(Ledger, "ann"))).toEqual(range(10).map(String))
    expect(yield* soon(a, metric("inbox-full", "inbox_rows"))).toBe(0)
  }
)

story("a database that keeps failing shows the relay as stuck, until it answers", function*({ host, logged }) {
  const database = makeTable()
  const a = yield* host("a", [Ledger, relayOf(database)])
  const stuck = Effect.map(DurableActors.DurableActors, (node) => node.report().stuck)
  const status = Effect.map(
    operatorAt(a).overview(),
    (overview) => problemsOf({ overview }).map(({ text }) => text).join()
  )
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

story(
  "after a minute of idleness, a new row and one of an old transaction each arrive within 0.7 seconds",
  function*({ host }) {
    const database = makeTable(2)
    const a = yield* host("a", [Ledger, relayOf(database)])
    const slow = database.begin()
    slow.insert(yield* row("ann", "old"))
    database.add(yield* row("ann", "first"))
    const handled = Effect.delay(a.run(notes(Ledger, "ann")), 700)
    yield* Effect.sleep(65_000)
    slow.commit()
    expect(yield* handled).toEqual(["first", "old"])
    yield* Effect.sleep(65_000)
    database.add(yield* row("ann", "new"))
    expect(yield* handled).toEqual(["first", "old", "new"])
    database.add(yield* row("ann", "next"))
    expect(yield* Effect.delay(a.run(notes(Ledger, "ann")), 250)).toHaveLength(4)
  },
  { seeds: 5 }
)

// ---- Calls that must not overtake rows

story("the rows of one actor pass a backlog", function*({ host }) {
  const database = makeTable()
  const a = yield* host("a", [Ledger, relayOf(database)])
  const others = yield* Effect.forEach(range(3_000), (n) => bodyOf(Ledger, `${n % 50}`, message("pass")))
  database.add(...others, yield* row("ann", "first"), yield* row("ann", "second"))
  yield* Effect.sleep(150)
  expect(yield* a.run(notesAfterDelivery("ann"))).toEqual(["first", "second"])
  expect(database.size()).toBeGreaterThan(1_000)
})

story("a paused actor with a full outbox holds up only the calls about itself", function*({ host }) {
  const database = makeTable()
  const a = yield* host("a", [Ledger, relayOf(database)], { outboxCapacity: 40 })
  yield* a.run(Effect.flatMap(DurableActor.ref(Ledger, "bob"), DurableActors.pause))
  database.add(...yield* Effect.forEach(range(100), (n) => row("bob", n)))
  const refusal = yield* soon(a, Effect.flip(notesAfterDelivery("bob")))
  expect(refusal.message).toMatch(/SQL inbox.*paused or stuck/)
  database.add(...yield* Effect.forEach(range(10), (n) => row("ann", n)))
  expect(yield* a.run(notesAfterDelivery("ann"))).toEqual(range(10).map(String))
})

story("a call does not wait for the rows that commit after it", function*({ host }) {
  const database = makeTable()
  const a = yield* host("a", [Ledger, relayOf(database)])
  const later = yield* bodyOf(Ledger, "ann", message("pass"))
  database.add(yield* row("ann", "before"))
  yield* Effect.forkChild(Effect.forever(Effect.delay(Effect.sync(() => database.add(later)), 2)))
  expect(yield* a.run(notesAfterDelivery("ann"))).toEqual(["before"])
})

const link = { isCut: false }
const unlessCut = (request) => (...args) => Effect.suspend(() => link.isCut ? Effect.never : request(...args))
const wrap = (store) =>
  store.node === "former"
    ? { ...store, commit: unlessCut(store.commit), coordinate: unlessCut(store.coordinate) }
    : store

story("a host that has lost the relay does not vouch for its outbox", function*({ cluster, host }) {
  link.isCut = false
  const database = makeTable()
  const former = yield* host("former", [Ledger, relayOf(database, 3_600_000)])
  const node = yield* soon(former, DurableActors.DurableActors)
  link.isCut = true
  const next = yield* host("next", [Ledger, relayOf(database)])
  yield* cluster.cut(former, [next])
  yield* Effect.sleep(5_000)
  yield* next.run(Effect.flatMap(DurableActor.ref(Ledger, "ann"), DurableActors.pause))
  database.add(yield* row("ann", "waits in the outbox"))
  yield* Effect.sleep(3_000)
  expect(database.size()).toBe(0)
  expect((yield* former.run(Effect.flip(deliverWaiting(node, Ledger.name, "ann")))).message).toMatch("SQL inbox")
}, { wrap })

story("a call takes no row from the inbox of another cluster", function*({ host }) {
  const database = makeTable()
  const a = yield* host("a", [
    Ledger,
    relayOf({ table: { ...database.table, claim: () => database.table.claim("other") } })
  ])
  database.add(yield* row("ann", "foreign"))
  expect((yield* soon(a, Effect.flip(notesAfterDelivery("ann")))).message).toMatch(/belongs to another cluster/)
  expect(database.size()).toBe(1)
})

story("without an inbox, no host is asked", function*({ caller, host }) {
  yield* host("a", [Ledger])
  const web = yield* caller("web", [Ledger])
  const node = yield* soon(web, DurableActors.DurableActors)
  const hadInbox = deliverWaiting({ env: node.env, caller: undefined }, Ledger.name, "ann")
  expect(yield* web.run(hadInbox)).toBe(false)
})

officeStory(
  "a call about an execution finds its committed start, also from a caller without the inbox",
  function*(office) {
    const database = makeTable()
    const approved = body(function*() {
      yield* wait("approval")
      return yield* office.step("ship")
    })
    yield* office.host("a", approved, { actors: [relayOf(database, 3_600_000)] })
    const web = yield* office.caller("web")
    yield* Effect.sleep(1_000)
    const commit = (id) => Effect.map(startBody(Job, { id }), (start) => database.add(start.body))
    const after = (id, call) => Effect.andThen(commit(id), web.run(call))

    expect(yield* after("described", ActorWorkflows.describe(Job, "described"))).toMatchObject({
      idempotencyKey: "described"
    })
    expect(yield* after("terminated", ActorWorkflows.terminate(Job, "terminated"))).toBe(true)
    yield* after("interrupted", interrupt("interrupted"))
    yield* web.run(signal("approval", "yes", "interrupted"))
    expect(yield* web.run(finish("interrupted"))).toBe("interrupted")
    yield* web.run(signal("other", "early", "signalled"))
    expect(yield* after("signalled", ActorWorkflows.interrupt(Job, "signalled"))).toBe(true)
    yield* after("polled", poll("polled"))
    expect(yield* web.run(stateOf("polled"))).toBeDefined()
    expect((yield* web.run(Effect.flip(ActorWorkflows.describe(Job, "never")))).reason).toBe("NotFound")
    expect(office.log).toEqual([])
  }
)

officeStory(
  "an execution that is started and interrupted in one transaction begins no activity",
  function*({ host, log, step }) {
    const database = makeTable()
    const a = yield* host(
      "a",
      body(function*() {
        return yield* step("ship")
      }),
      { actors: [relayOf(database)] }
    )
    const start = yield* startBody(Job, { id: "a" })
    database.add(start.body, yield* interruptBody(Job, start.executionId))
    expect([yield* soon(a, finish()), log]).toEqual(["interrupted", []])
  },
  { seeds: 10 }
)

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
  expect(yield* b.run(notesAfterDelivery("bob"))).toEqual([])
  expect((yield* b.run(Effect.flip(notesAfterDelivery("ann")))).message).toMatch(/SQL inbox.*the store is paused/)
  expect(database.size()).toBe(1)
  yield* b.run(DurableActors.resume("store"))
  expect(yield* soon(b, notes(Ledger, "ann"))).toEqual(["waits"])
})
