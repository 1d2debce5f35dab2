import { Effect, Fiber, Random } from "effect"
import { Nodes } from "synod/testing"
import { expect } from "vitest"
import { scaled, sized } from "../../scale.js"
import { it } from "../../simulated.js"
import { Account, ask, Balance, database, Deposit, host, onRaft, tell, Transfer } from "./bank.js"

const names = ["a", "b", "c"]
const ids = ["ann", "bob", "cy", "di", "ed"]
const pick = (list) => Effect.map(Random.nextIntBetween(0, list.length, { halfOpen: true }), (i) => list[i])

const stores = {
  "on Raft": (cluster) =>
    Effect.forEach(names, (name) => cluster.start(name, onRaft(name, [Account], { lostAfter: 1_000 }))),
  "without replicas": (cluster) =>
    Effect.andThen(
      cluster.start("store", database()),
      Effect.forEach(names, (name) => cluster.start(name, host(name, [Account], { lostAfter: 1_000 })))
    )
}

for (const [where, start] of Object.entries(stores).slice(0, sized(1, Infinity))) {
  it.sim(
    `a bank ${where} counts each deposit once, through all faults`,
    { seeds: scaled(1) },
    Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      const nodes = yield* start(cluster)
      const anywhere = (effect) => Effect.flatMap(pick(nodes), (node) => node.run(effect))
      const client = (name) =>
        Effect.gen(function*() {
          for (let i = 0; i < 10; i++) {
            const [from, to] = [yield* pick(ids), yield* pick(ids)]
            const deposit = tell(Account, from, new Deposit({ amount: 10 }), { key: `${name} ${i}`, timeout: 2_000 })
            yield* Nodes.eventually(anywhere(deposit), { within: "60 seconds" })
            yield* Effect.ignore(anywhere(ask(Account, from, new Transfer({ to, amount: 7 }), { timeout: 2_000 })))
            yield* Effect.sleep(300)
          }
        })
      const clients = yield* Effect.forkChild(Effect.forEach(names, client, { concurrency: 3 }))
      yield* cluster.nemesis({ duration: "6 seconds", nodes })
      yield* Fiber.join(clients)
      const balances = Effect.forEach(ids, (id) => ask(Account, id, new Balance()))
      const sum = Effect.map(anywhere(balances), (all) => all.reduce((a, b) => a + b))
      yield* Effect.sleep(3_000)
      expect(yield* sum).toBe(300)
    })
  )

  it.sim(
    `a rolling restart ${where} gives no caller an error`,
    { seeds: scaled(1) },
    Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      const [a, b, c] = yield* start(cluster)
      const pay = (id) => Effect.replicateEffect(Effect.delay(tell(Account, id, new Deposit({ amount: 1 })), 150), 25)
      const clients = yield* Effect.forkChild(a.run(Effect.forEach(ids, pay, { concurrency: 5 })))
      for (const node of [b, c]) {
        yield* Effect.sleep(1_200)
        expect(yield* node.stop).toEqual({ fibers: [], timers: [] })
        yield* node.restart()
      }
      yield* Fiber.join(clients)
      expect(yield* b.run(Effect.forEach(ids, (id) => ask(Account, id, new Balance())))).toEqual(ids.map(() => 25))
    })
  )
}
