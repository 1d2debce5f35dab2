/** An application that commits and rolls back transactions, while its hosts, their network and its database fail. */
import { Effect, Fiber, Random } from "effect"
import { DurableActors } from "synod"
import { deliverWaiting } from "synod/durable/actors/internal/calls/deliverWaiting"
import { relayOn } from "synod/durable/inbox/internal/behavior"
import { bodyOf } from "synod/durable/inbox/internal/body"
import { Nodes } from "synod/testing"
import { expect } from "vitest"
import { deadLetters, message, notes, puppet, range, together } from "../actors/stage.js"
import { makeTable } from "./table.js"

export const Ledger = puppet("Ledger")
export const row = (id, text, type = Ledger) => bodyOf(type, id, message(`note ${text}`))
export const relayOf = ({ table }, intervalMillis = 50) => relayOn(Effect.succeed(table), intervalMillis)

/** The notes that an actor has after `deliverWaiting`. */
export const notesAfterDelivery = (id) =>
  Effect.andThen(
    Effect.flatMap(DurableActors.DurableActors, (node) => deliverWaiting(node, Ledger.name, id)),
    notes(Ledger, id)
  )

const below = (limit) => Random.nextIntBetween(0, limit, { halfOpen: true })
const pause = (most) => Effect.flatMap(below(most), Effect.sleep)
const ids = ["ann", "bob", "eve"]

/** `inserted` gets each row with the rows that must reach its actor before it. */
const transact = (database, name, inserted) =>
  Effect.gen(function*() {
    const transaction = database.begin()
    for (const index of range(1 + (yield* below(3)))) {
      const id = (yield* below(20)) === 0 ? "malformed" : ids[yield* below(ids.length)]
      const text = `${name}.${index}`
      const body = id === "malformed" ? text : yield* row(id, text)
      const after = inserted.filter((one) =>
        one.id === id && (one.transaction === transaction || one.transaction.isCommitted)
      )
      transaction.insert(body)
      inserted.push({ id, text, transaction, after: after.map((one) => one.text) })
      yield* pause((yield* below(10)) === 0 ? 3_000 : 100)
    }
    if ((yield* below(5)) === 0) transaction.rollback()
    else transaction.commit()
  })

/** A call may fail. If it does not, it must see each row that had committed before it. Returns whether it was answered. */
const callAfterCommits = (node, inserted) =>
  Effect.gen(function*() {
    const id = ids[yield* below(ids.length)]
    const before = inserted.filter((one) => one.id === id && one.transaction.isCommitted).map(({ text }) => text)
    const answer = yield* node.run(Effect.catch(notesAfterDelivery(id), () => Effect.succeed(undefined)))
    if (answer !== undefined) expect(answer).toEqual(expect.arrayContaining(before))
    return answer !== undefined
  })

const disturb = (cluster, nodes, restart) =>
  Effect.gen(function*() {
    yield* pause(1_000)
    const node = nodes[yield* below(nodes.length)]
    const kind = yield* below(4)
    if (kind === 0) {
      yield* cluster.cut(node, nodes.filter((other) => other !== node))
      yield* pause(3_000)
      return yield* cluster.heal
    }
    if (kind === 1) return yield* Effect.andThen(node.pause, Effect.andThen(pause(3_000), node.resume))
    yield* kind === 2 ? node.kill : node.stop
    yield* pause(1_000)
    yield* restart(node)
  })

/** A failed statement crashes the step of the relay. */
export const allowsDefect = (defect) => /connection is lost/.test(String(defect?.message))

export function* underFaults({ caller, cluster, host }) {
  const database = makeTable()
  const options = { lostAfter: 1_000, outboxCapacity: [2, 10_000][yield* below(2)] }
  // between slow polls, most rows leave out of turn
  const relay = relayOf(database, [50, 2_000][yield* below(2)])
  const start = (node) => host(node, [Ledger, relay], options)
  const nodes = yield* Effect.forEach(["a", "b", "c"], start)
  const web = yield* caller("web", [Ledger])
  const inserted = []

  database.faults.rate = [0, 0.02, 0.1][yield* below(3)]
  const clients = yield* Effect.forkChild(together(
    range(3),
    (client) =>
      Effect.forEach(range(8), (n) => Effect.andThen(pause(1_500), transact(database, `${client}.${n}`, inserted)))
  ))
  const calls = yield* Effect.forkChild(together(
    range(2),
    () => Effect.forEach(range(10), () => Effect.andThen(pause(1_500), callAfterCommits(web, inserted)))
  ))
  for (const _ of range(4)) yield* disturb(cluster, nodes, start)
  yield* Fiber.join(clients)
  yield* Fiber.join(calls)
  database.faults.rate = 0
  yield* Nodes.eventually(Effect.map(callAfterCommits(web, inserted), (is) => expect(is).toBe(true)), {
    within: "1 minute"
  })

  const committed = inserted.filter(({ transaction }) => transaction.isCommitted)
  const textsOf = (id) => committed.filter((one) => one.id === id).map(({ text }) => text).sort()
  const audit = Effect.gen(function*() {
    expect(database.size()).toBe(0)
    for (const id of ids) {
      const received = yield* notes(Ledger, id)
      expect(received.toSorted()).toEqual(textsOf(id))
      for (const { after, text } of committed.filter((one) => one.id === id)) {
        expect(received.slice(0, received.indexOf(text))).toEqual(expect.arrayContaining(after))
      }
    }
    expect(database.rejected.toSorted()).toEqual(textsOf("malformed"))
    expect(yield* deadLetters).toHaveLength(database.rejected.length)
  })
  yield* Nodes.eventually(nodes[0].run(audit), { within: "1 minute", interval: 1_000 })
  // a repetition may arrive late
  yield* Effect.delay(nodes[0].run(audit), 3_000)
}
