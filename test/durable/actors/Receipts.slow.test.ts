/** The key of a call replaces its receipt. `Refused` must stay true when the answer is lost and another owner gets the retry. */
import { Effect, Fiber, Schema } from "effect"
import { Actor, DurableActor, DurableActors } from "synod"
import { call, targetOf } from "synod/durable/actors/internal/calls/calls"
import { originOfOrdered } from "synod/durable/actors/internal/rows/origins"
import { actorKey, partitionOf } from "synod/durable/actors/internal/rows/rowKeys"
import { describe, expect } from "vitest"
import { operatorAt } from "./operations/operator.js"
import { range, story } from "./stage.js"

const programOf = ({ lacks = "", ...options } = {}) => {
  class Add extends Actor.Request("Add", { payload: { amount: Schema.Int }, success: Schema.Int }) {}
  class Crash extends Actor.Message("Crash", {}) {}
  const Wallet = DurableActor.make(lacks === "type" ? "Other" : "Wallet", {
    messages: lacks === "message" ? [Crash] : [Add, Crash],
    state: Schema.Int,
    initial: () => 0
  }).on({
    Crash: () => Effect.die("a bug"),
    ...lacks !== "message" && { Add: (sum, { amount }) => Actor.reply(sum + amount, sum + amount) }
  })
  const at = (id, use) => Effect.flatMap(DurableActor.ref(Wallet, id), use)
  return {
    layer: DurableActors.layer([Wallet], options),
    caller: DurableActors.layerCaller([Wallet], options),
    add: (id, amount, given?) => at(id, (ref) => DurableActor.ask(ref, new Add({ amount }), given)),
    crash: (id, given) => at(id, (ref) => DurableActor.tell(ref, new Crash(), given)),
    purge: (id) => at(id, DurableActors.purge),
    /** A call as a gateway makes it. */
    ordered: (id, key) =>
      Effect.flatMap(
        DurableActors.DurableActors,
        (node) =>
          call(
            targetOf(node, Wallet, id),
            new Add({ amount: 1 }),
            "ask",
            { key },
            { outsideOrigin: originOfOrdered(key) }
          )
      )
  }
}
const now = programOf()
const keyed = { key: "k", timeout: 30_000 }

/** Runs a story whose store counts receipts. `faults` changes what its nodes get from the store and the network. */
const law = (name, body) => {
  const faults = {}
  const wrap = (store) => ({
    ...store,
    network: {
      ...store.network,
      join: (options) =>
        store.network.join({
          ...options,
          receive: (from, one) => {
            const passed = faults.onMessage(from, one)
            if (passed !== undefined) options.receive(from, passed)
          }
        })
    },
    get: (keys) => Effect.suspend(() => faults.onRead(keys, store.get(keys))),
    commit: (batches) => {
      const writes = batches.flatMap(({ writes }) => writes)
      faults.receipts += writes.filter(({ table, value }) => table === "answers" && value !== undefined).length
      return store.commit(batches)
    }
  })
  story(name, (stage) => {
    Object.assign(faults, { receipts: 0, onMessage: (_, one) => one, onRead: (_, read) => read })
    return body(stage, faults)
  }, { wrap, crashes: true, partitions: 8 })
}

/** Returns the id of a wallet that the host "a" owns. */
function* walletOfA({ store }) {
  const { partitions } = yield* Effect.delay(store.coordinate([], []), 5_000)
  return range(99).map(String).find((id) => partitions[partitionOf(actorKey("Wallet", id), 8)].owner.endsWith(":a"))
}

describe("the receipts of a keyed call", () => {
  for (
    const [name, receipts, { owner = now.layer, layer = now.layer, timeout }] of [
      ["from another host", 0, {}],
      ["from a node that only calls", 0, { layer: now.caller }],
      ["without a deadline", 1, { timeout: Infinity }],
      ["whose key expires soon after its deadline", 1, { owner: programOf({ keyLifetime: 60_000 }).layer }]
    ]
  ) {
    law(`${name}: ${receipts}`, function*(stage, faults) {
      const [, b] = [yield* stage.start("a", owner), yield* stage.start("b", layer)]
      expect(yield* b.run(now.add(yield* walletOfA(stage), 1, { key: "k", timeout }))).toBe(1)
      expect(faults.receipts).toBe(receipts)
    })
  }
})

/** "b" calls, "a" executes, and the answer is lost. `retryAt` restarts "a" with a program, and only then lets the retry arrive. */
function* loseAnswer(stage, faults, request = (id) => now.add(id, 1, keyed), layer = now.layer) {
  const [a, b] = [yield* stage.start("a", now.layer), yield* stage.start("b", layer)]
  const id = yield* walletOfA(stage)
  faults.onMessage = (_, one) => one._tag === "Answer" ? undefined : one
  const asking = yield* Effect.forkChild(Effect.catch(b.run(request(id)), ({ _tag }) => Effect.succeed(_tag)))
  expect(yield* Effect.delay(stage.keys("keys"), 8_000)).toHaveLength(1)
  const restart = (next) => Effect.andThen(Effect.andThen(a.kill, stage.start(a, next.layer)), Effect.sleep(4_000))
  const retryAt = (next, edit = (one) => one) =>
    Effect.gen(function*() {
      faults.onMessage = (_, one) => one._tag === "Call" ? undefined : one
      yield* restart(next)
      faults.onMessage = (_, one) => one._tag === "Call" ? edit(one) : one
      yield* Effect.sleep(2_000)
    })
  return { a, b, id, restart, retryAt, outcome: Fiber.join(asking) }
}

const ofKeys = (change) => (keys, read) => keys.some(({ table }) => table === "keys") ? change(read, keys) : read
const damage = ofKeys((read, keys) =>
  Effect.map(read, (rows) => rows.map((row, i) => row && keys[i].table === "keys" ? Uint8Array.of(99) : row))
)

/** A host that knew the types of the others would stand by, and own nothing. */
const withoutReleases = (keys, read) =>
  Effect.map(read, (rows) => rows.map((row, i) => keys[i].key.startsWith("release/") ? undefined : row))

describe("a retry at the next owner", () => {
  law("gets the answer of its one execution, although the actor is paused", function*(stage, faults) {
    const { a, id, outcome, retryAt } = yield* loseAnswer(stage, faults)
    expect(faults.receipts).toBe(0)
    yield* operatorAt(a).pause({ type: "Wallet", id })
    yield* retryAt(now)
    expect(yield* outcome).toBe(1)
  })

  law("gets its answer behind a fence", function*(stage, faults) {
    const { a, id, outcome, retryAt } = yield* loseAnswer(stage, faults, (id) => now.ordered(id, "client.1"))
    yield* Effect.andThen(a.run(now.ordered(id, "client.2.fence")), retryAt(now))
    expect(yield* outcome).toBe(1)
  })

  law("succeeds if it is a tell that has become a dead letter", function*(stage, faults) {
    const { outcome, retryAt } = yield* loseAnswer(stage, faults, (id) => now.crash(id, keyed))
    yield* retryAt(now)
    expect([yield* outcome, (yield* stage.keys("dead_letters")).length]).toEqual([undefined, 1])
  })

  for (const lacks of ["type", "message"]) {
    const ignorant = programOf({ lacks })
    for (const expected of ["OutcomeUnknown", 1]) {
      const end = expected === 1 ? "gets its answer from the owner after that" : "is not refused"
      law(`that lacks its ${lacks} ${end}`, function*(stage, faults) {
        yield* (yield* stage.start("earlier", programOf({ lacks }).layer)).stop
        // a second host with the type could take the actor over, and answer
        const caller = lacks === "type" ? now.caller : now.layer
        const { outcome, restart, retryAt } = yield* loseAnswer(stage, faults, undefined, caller)
        if (lacks === "type") faults.onRead = withoutReleases
        yield* retryAt(ignorant)
        if (expected === 1) yield* restart(now)
        expect(yield* outcome).toBe(expected)
      })
    }
  }

  law("is not refused if the row of its key is unreadable", function*(stage, faults) {
    const { outcome, retryAt } = yield* loseAnswer(stage, faults)
    faults.onRead = damage
    yield* retryAt(now)
    expect(yield* outcome).toBe("OutcomeUnknown")
  })

  law("is not refused if the owner gives up reading its key", function*(stage, faults) {
    const { outcome, retryAt } = yield* loseAnswer(stage, faults)
    faults.onRead = ofKeys(() => Effect.fail("the store is slow"))
    // the deadline passes at the owner before the caller notices it
    yield* retryAt(now, (one) => ({ ...one, timeout: 100 }))
    expect(yield* outcome).toBe("OutcomeUnknown")
  })

  law("is not refused after a purge, but a new call with its key is", function*(stage, faults) {
    const { a, b, id, outcome, retryAt } = yield* loseAnswer(stage, faults)
    yield* Effect.andThen(a.run(now.purge(id)), retryAt(now))
    expect(yield* outcome).toBe("OutcomeUnknown")
    expect(yield* Effect.flip(b.run(now.add(id, 1, keyed)))).toMatchObject({ reason: "KeyReused" })
  })

  law("is not refused either if its node only calls", function*(stage, faults) {
    const { outcome, retryAt } = yield* loseAnswer(stage, faults, undefined, now.caller)
    faults.onRead = damage
    yield* retryAt(now)
    expect(yield* outcome).toBe("OutcomeUnknown")
  })
})
