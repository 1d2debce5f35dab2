// What nodes.mjs and services.mjs share: they start nodes, and check the actors of nodeTypes.mjs in their stores.
import { Effect, Stream } from "effect"
import { deepStrictEqual } from "node:assert"
import { join } from "node:path"
import { isDeepStrictEqual } from "node:util"
import { members, named, orders } from "./nodeTypes.mjs"
import { peersOf, range } from "./support.mjs"

export const patience = 90_000
const counters = 16

/** Returns a node with the functions of its application. It stops at the end of the test, if not before. */
export const start = (test, code, settings) => {
  const node = { ...code, ...code.start(settings) }
  test.after(node.stop)
  return node
}

export const whenReady = (nodes) =>
  Promise.all(nodes.map(({ DurableActors, run }) => run(Effect.timeout(DurableActors.ready, patience))))

export const stopAll = (nodes) => Promise.all(nodes.map(({ stop }) => stop()))

export const list = (stream) => Effect.timeout(Stream.runCollect(stream), patience)

const typesOfServices = [
  "WorkflowExecution",
  "WorkflowQueue",
  "WorkflowRateLimit",
  "leap-day",
  "Mail",
  "Brittle",
  "Payment"
]

const withoutServices = (stream) => list(Stream.filter(stream, ({ type }) => !typesOfServices.includes(type)))

const sum = (numbers) => numbers.reduce((a, b) => a + b, 0)

/** Repeats `read` until it returns what is expected. Throws the difference after `patience`. */
export const reaches = async (read, expected) => {
  for (const end = performance.now() + patience;; await Effect.runPromise(Effect.sleep(100))) {
    const found = await read()
    if (isDeepStrictEqual(found, expected) || performance.now() > end) return deepStrictEqual(found, expected)
  }
}

/** Repeats the calls with a key, which must not be executed again, and reads the rows, the index and the events. */
export const hasOrders = async ({ DurableActor, DurableActors, Order, add, place, run, show }) => {
  for (const [id, amounts] of Object.entries(orders)) {
    deepStrictEqual((await run(show(id))).lines, [...amounts.entries()])
    for (const [i, cents] of amounts.entries()) {
      deepStrictEqual(await run(add(id, cents, `line ${cents}`)), sum(amounts.slice(0, i + 1)))
    }
    deepStrictEqual((await run(Effect.flip(add(id, 1, `line ${amounts[0]}`)))).reason, "KeyReused")
    await run(place(id))
    const found = await run(list(DurableActors.find(Order, "cents", { equals: sum(amounts) })))
    deepStrictEqual(found.map((one) => one.id), [id])
    const events = DurableActor.events(await run(DurableActor.ref(Order, id)), { after: 0 })
    deepStrictEqual((await run(list(Stream.take(events, amounts.length)))).map(({ event }) => event), amounts)
  }
}

/** Resumes the paused actor, and resends the dead letters. */
export const repair = async ({ DurableActors, entries, ledger, run }, options = {}) => {
  deepStrictEqual((await run(Effect.flip(entries))).reason, "Paused")
  deepStrictEqual(await run(Effect.flatMap(ledger, DurableActors.resume)), true)
  const letters = await run(withoutServices(DurableActors.deadLetters))
  deepStrictEqual(letters.map(({ id, tag }) => `${id} ${tag}`).sort(), ["early Fragile", "late Fragile"])
  for (const { key } of letters) deepStrictEqual(await run(DurableActors.resend(key, options)), true)
}

/** Each job, reminder, send and dead letter has taken effect once, and the job has kept its key. */
export const hasFinished = async ({ DurableActors, entries, run, show }, { jobKeys }) => {
  for (const id of Object.keys(orders)) {
    await reaches(async () => (await run(show(id))).notes, [`charged ${jobKeys[id]}`, "reminded", "resent"])
  }
  await reaches(async () => (await run(entries)).toSorted((a, b) => a - b), Object.values(orders).map(sum))
  const reminders = await run(withoutServices(DurableActors.reminders))
  deepStrictEqual(reminders.map(({ id, name }) => `${id} ${name}`).sort(), ["early far", "late far"])
  deepStrictEqual(await run(withoutServices(DurableActors.deadLetters)), [])
}

/**
 * Returns a function that adds 1 to some actors through each node, and repeats each call through another
 * node. Every answer must count all earlier calls once.
 */
export const counter = () => {
  let count = 0
  return async (nodes) => {
    for (const [i, node] of nodes.entries()) {
      count++
      for (const { add, run } of [node, nodes[(i + 1) % nodes.length]]) {
        const answers = await Promise.all(range(counters).map((id) => run(add(`counter ${id}`, 1, `call ${count}`))))
        deepStrictEqual(answers, range(counters).map(() => count))
      }
    }
  }
}

export const onRaft = async (path) => {
  const peers = await peersOf(members)
  return members.map((id) => ({ ...named, id, peers, data: join(path("raft"), id) }))
}

export const onPostgres = (postgresUrl, id) => ({ ...named, id, postgresUrl, listen: "127.0.0.1:0" })
