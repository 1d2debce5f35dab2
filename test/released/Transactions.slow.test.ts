/** Transactions beside hosts of 0.4.0, which know neither their messages nor their rows, and beside hosts of 0.5.0. */
import { Effect, Fiber, Schema } from "effect"
import { mkdirSync } from "node:fs"
import { fileURLToPath } from "node:url"
import * as present from "synod/durable"
import { expect } from "vitest"
import { outcomeOf, range, story, together } from "../durable-actors/stage.js"
import { operatorAt } from "../operations/operator.js"
import { chainStory, leftovers, patient, story as storyOfBoth } from "../transactions/market.js"
import { unpackDurable } from "./support.js"

const folder = fileURLToPath(new URL("../../build/released/transactions", import.meta.url))
mkdirSync(folder, { recursive: true })
const released = await import(/* @vite-ignore */ unpackDurable("385f6c4", folder))
mkdirSync(`${folder}/0.5.0`, { recursive: true })
const previous = await import(/* @vite-ignore */ unpackDurable("6224560", `${folder}/0.5.0`))

/** `Pay` starts a transaction, and its outcome adds 1,000 or nothing. An `Add` for the wallet "slow" waits for `gate`. */
const programOf = ({ Actor, DurableActor, DurableActors }, options = {}, gate = Effect.void) => {
  class Add extends Actor.Request("Add", { payload: { amount: Schema.Int }, success: Schema.Int }) {}
  class Pay extends Actor.Request("Pay", { success: Schema.Void }) {}
  class Paid extends Actor.Message("Paid", { amount: Schema.Int }) {}
  const parts = (from, to) =>
    [[from, -1], [to, 1]].map(([id, amount]) => DurableActor.part(Wallet, id, new Add({ amount })))
  const Wallet = DurableActor.make("Wallet", { messages: [Add, Pay, Paid], state: Schema.Int, initial: () => 0 })
    .on((self) => ({
      Add: (sum, { amount }) =>
        Effect.as(self.id === "slow" ? gate : Effect.void, Actor.reply(sum + amount, sum + amount)),
      Pay: (sum) => {
        self.transaction(parts("ann", "bob"), {
          onCommit: new Paid({ amount: 1_000 }),
          onAbort: new Paid({ amount: 0 })
        })
        return Actor.reply(undefined, sum)
      },
      Paid: (sum, { amount }) => sum + amount
    }))
  const ask = (id, message, given) =>
    Effect.flatMap(DurableActor.ref(Wallet, id), (ref) => DurableActor.ask(ref, message, given))
  return {
    layer: DurableActors.layer([Wallet], options),
    caller: DurableActors.layerCaller([Wallet], options),
    add: (id, amount, given?) => ask(id, new Add({ amount }), given),
    read: (...ids) => Effect.forEach(ids, (id) => ask(id, new Add({ amount: 0 }))),
    pay: (id) => ask(id, new Pay()),
    move: (from, to, given?) => DurableActor.transaction(parts(from, to), given)
  }
}

story(
  "a cluster upgrades node by node under traffic, and takes transactions from its last upgrade on",
  function*(stage) {
    const [now, old] = [programOf(present), programOf(released)]
    const hosts = yield* Effect.forEach(["a", "b", "c"], (name) => stage.start(name, old.layer))
    const [caller, earlier] = [yield* stage.start("caller", now.caller), yield* stage.start("earlier", old.caller)]
    const ids = range(8).map((i) => `w${i}`)
    let [rounds, isOver] = [0, false]
    const round = Effect.forEach(ids, (id, i) => i % 2 === 0 ? caller.run(now.add(id, 1)) : earlier.run(old.add(id, 1)))
    const traffic = yield* Effect.fork(Effect.repeat(Effect.delay(round, 500), { until: () => (rounds++, isOver) }))
    for (const host of hosts) {
      yield* Effect.sleep(3_000)
      // the keys and the actors lie in all partitions, so owners of both versions are asked
      for (const id of ids) {
        for (const call of [now.move("ann", "bob", { key: id }), now.move("ann", "bob")]) {
          expect(yield* Effect.flip(caller.run(call))).toMatchObject({ _tag: "Refused", reason: "Unsupported" })
        }
      }
      const payments = yield* Effect.forEach(ids, (id) => Effect.flip(caller.run(now.pay(id))))
      // this handler cannot run at an old host, which has no such function
      const refused = payments.filter(({ _tag }) => _tag !== "StepFailed")
      expect(new Set(refused.map(({ detail, reason }) => `${reason}: ${/upgrade all hosts/.test(detail)}`)))
        .toEqual(new Set(host === hosts[0] ? [] : ["Unsupported: true"]))
      yield* Effect.zipRight(host.stop, stage.start(host, now.layer))
    }
    yield* Effect.sleep(3_000)
    for (const id of ids) yield* caller.run(Effect.all([now.move("ann", "bob", { key: id }), now.pay(id)]))
    isOver = true
    yield* Effect.zipRight(Fiber.join(traffic), Effect.sleep(3_000))
    expect(yield* earlier.run(old.read("ann", "bob", ...ids))).toEqual([-16, 16, ...ids.map(() => rounds + 1_000)])
    expect(yield* leftovers(stage)).toEqual([])
  },
  { crashes: true }
)

chainStory("a host of 0.4.0 never serves a locked actor, and the next upgrade ends the transaction", function*(stage) {
  const [now, old] = [programOf(present), programOf(released)]
  const a = yield* stage.start("a", programOf(present, patient, Effect.never).layer)
  const ids = ["ann", ...range(8).map((i) => `w${i}`)]
  for (const id of ids) yield* a.run(now.add(id, 10))
  yield* Effect.fork(outcomeOf(a.run(now.move("ann", "slow", { key: "k" }))))
  yield* Effect.delay(a.kill, 1_000)
  const open = yield* leftovers(stage)
  expect(open).toContain("!lock/Wallet/ann")

  const b = yield* stage.start("b", old.layer)
  const answers = yield* Effect.delay(together(ids, (id) => outcomeOf(b.run(old.add(id, 5)))), 15_000)
  // it serves the partitions that have no row of a transaction
  expect([answers[0], new Set(answers)]).toEqual(["Deadline", new Set(["Deadline", 15])])
  expect(stage.logged(/a defect of Synod has occurred/)).not.toEqual([])
  yield* b.stop
  expect(yield* leftovers(stage)).toEqual(open)

  const c = yield* stage.start("c", now.layer)
  expect(yield* leftovers(stage)).toEqual([])
  const others = answers.slice(1).map((answer) => answer === 15 ? 15 : 10)
  expect(yield* c.run(now.read("slow", ...ids))).toEqual([1, 9, ...others])
  expect(yield* c.run(now.move("ann", "slow", { key: "k" }))).toEqual([9, 1])
}, { crashes: true })

storyOfBoth("a clean stop ends the open transactions before a host of 0.4.0 takes over", function*(stage) {
  const [now, old] = [programOf(present, {}, Effect.sleep(2_000)), programOf(released)]
  const [a, caller] = [yield* stage.start("a", now.layer), yield* stage.start("caller", now.caller)]
  const running = yield* Effect.fork(caller.run(now.move("ann", "slow", { key: "k" })))
  const b = yield* Effect.delay(stage.start("b", old.layer), 100)
  expect((yield* operatorAt(a).describe({ type: "Wallet", id: "ann" })).activity.transactions).toMatchObject([{
    role: "lock"
  }])
  yield* a.stop
  expect([yield* Fiber.join(running), yield* b.run(old.read("ann", "slow"))]).toEqual([[-1, 1], [-1, 1]])
})

story("a transaction that a handler has started stops its partition at 0.4.0, even between attempts", function*(stage) {
  const [now, old] = [programOf(present), programOf(released)]
  const a = yield* stage.start("a", now.layer)
  const bob = { type: "Wallet", id: "bob" }
  yield* Effect.all([operatorAt(a).pause(bob), a.run(now.pay("order")), Effect.sleep(1_000)])
  yield* Effect.zipRight(a.stop, Effect.sleep(1_000))
  const b = yield* stage.start("b", old.layer)
  expect(yield* outcomeOf(b.run(old.read("order")))).toBe("Deadline")
  yield* b.stop
  const c = yield* stage.start("c", now.layer)
  yield* Effect.zipRight(operatorAt(c).resume(bob), Effect.sleep(30_000))
  expect(yield* c.run(now.read("ann", "bob", "order"))).toEqual([-1, 1, 1_000])
}, { crashes: true })

/** Each `Add` also sends 1 to the wallet "count". Those for the slow wallets take three seconds. */
const countingOf = ({ Actor, DurableActor, DurableActors }) => {
  class Add extends Actor.Request("Add", { payload: { amount: Schema.Int }, success: Schema.Int }) {}
  class Count extends Actor.Message("Count") {}
  class Get extends Actor.Request("Get", { success: Schema.Int }) {}
  const Wallet = DurableActor.make("Wallet", { messages: [Add, Count, Get], state: Schema.Int, initial: () => 0 })
    .on((self) => ({
      Add: (sum, { amount }) => {
        self.send(Wallet, "count", new Count())
        return Effect.as(Effect.sleep(self.id.startsWith("slow") ? 3_000 : 0), Actor.reply(0, sum + amount))
      },
      Count: (sum) => sum + 1,
      Get: (sum) => Actor.reply(sum, sum)
    }))
  const add = (id, amount) => DurableActor.part(Wallet, id, new Add({ amount }))
  return {
    layer: DurableActors.layer([Wallet], { handoverTimeout: "10 seconds" }),
    move: (i) => DurableActor.transaction([add(`ann ${i}`, -1), add(`slow ${i}`, 1)], { key: String(i) }),
    get: (id) => Effect.flatMap(DurableActor.ref(Wallet, id), DurableActor.ask(new Get()))
  }
}

story(
  "a host of 0.5.0 that joins gets a partition only when its transactions in one commit have ended",
  function*(stage) {
    const [now, old] = [countingOf(present), countingOf(previous)]
    const a = yield* stage.start("a", now.layer)
    const running = yield* Effect.fork(a.run(together(range(16), now.move)))
    const b = yield* Effect.delay(stage.start("b", old.layer), 100)
    yield* Effect.zipRight(Fiber.join(running), Effect.sleep(10_000))
    expect(stage.logged(/a defect of Synod/)).toEqual([])
    yield* a.stop
    const ids = ["count", ...range(16).flatMap((i) => [`ann ${i}`, `slow ${i}`])]
    expect(yield* b.run(together(ids, old.get))).toEqual([32, ...range(16).flatMap(() => [-1, 1])])
  }
)
