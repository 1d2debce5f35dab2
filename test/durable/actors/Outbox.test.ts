import { Effect, Latch, Layer, Result } from "effect"
import { ActorStore, DurableActors } from "synod"
import { partitionOf } from "synod/durable/actors/internal/rows/rowKeys"
import { Nodes } from "synod/testing"
import { describe, expect, vi } from "vitest"
import { scaled } from "../../scale.js"
import { it } from "../../simulated.js"
import { Account, ask, Balance, database, remote } from "./bank.js"
import { call, message, metric, notes, puppet, range, story, work } from "./stage.js"
import { all, Do, Read, worker } from "./worker.js"

/** A host whose accounts cannot wake while a latch is closed, so sends to them stay unfinished. */
const begin = (Worker, accounts, options = {}) =>
  Effect.gen(function*() {
    const store = Layer.effect(
      ActorStore.ActorStore,
      Effect.map(ActorStore.ActorStore, (store) => ({
        ...store,
        get: (keys) =>
          keys.some(({ key }) => key.startsWith("Account")) ? accounts.whenOpen(store.get(keys)) : store.get(keys)
      }))
    )
    const cluster = yield* Nodes.make()
    yield* cluster.start("store", database())
    const layer = DurableActors.layer([Worker, Account], { handoverTimeout: 1, ...options })
    const node = yield* cluster.start("a", layer.pipe(Layer.provide(store), Layer.provide(remote("a"))))
    return { node, perform: (what, id = "x") => node.run(ask(Worker, id, new Do({ what }))) }
  })

describe("a node with too many unfinished", () => {
  for (const [what, kind] of [["pay ann", "sends"], ["run job", "jobs"]]) {
    it.sim(
      `${kind} refuses further ones, also after a restart, and puts off reminders until they have ended`,
      { seeds: 1 },
      Effect.gen(function*() {
        const latch = yield* Latch.make()
        const Worker = worker(latch.await)
        const { node, perform } = yield* begin(Worker, latch, { maxOutboxBytes: 3_000, lostAfter: 25_000 })
        yield* perform("plan")
        const results = yield* Effect.forEach([..."abcdefghijkl"], (id) => Effect.result(perform(what, id)), {
          concurrency: 12
        })
        const accepted = results.filter(Result.isSuccess).length
        expect(accepted).toBeGreaterThan(2)
        expect(accepted).toBeLessThan(7)
        yield* Effect.andThen(node.stop, node.restart())
        yield* Effect.sleep(70_000)
        expect(yield* Effect.flip(perform(what))).toMatchObject({
          reason: "OutboxFull",
          detail: expect.stringMatching(/maxOutboxBytes/)
        })
        yield* Effect.andThen(latch.open, Effect.sleep(10_000))
        expect(yield* node.run(ask(Worker, "x", new Read()))).toEqual(["planned"])
        expect(yield* node.run(all(DurableActors.deadLetters))).toEqual([])
        expect(yield* node.run(ask(Account, "ann", new Balance()))).toBe(kind === "sends" ? accepted : 0)
      })
    )
  }
})

describe("a call from an actor stays behind its earlier sends", () => {
  it.sim(
    "in a handler and in a job, although a full mailbox has declined them",
    { seeds: scaled(2, 3) },
    Effect.gen(function*() {
      const latch = yield* Latch.make()
      const Worker = worker(Effect.retry(ask(Account, "ann", new Balance()), { times: 3 }))
      const { node, perform } = yield* begin(Worker, latch, { mailboxCapacity: 2 })
      for (const verb of ["pay", "pay", "pay", "pay", "check"]) yield* perform(`${verb} ann`)
      yield* latch.open
      expect(yield* perform("ask ann")).toBe(5)
      yield* Effect.sleep(2_000)
      expect(yield* node.run(ask(Worker, "x", new Read()))).toEqual(["5"])
    })
  )

  it.sim(
    "until its deadline",
    { seeds: 1 },
    Effect.gen(function*() {
      const latch = yield* Latch.make()
      const call = Effect.map(Effect.flip(ask(Account, "ann", new Balance(), { timeout: 500 })), ({ reason }) => reason)
      const Worker = worker(call)
      const { node, perform } = yield* begin(Worker, latch)
      yield* Effect.andThen(perform("check ann"), Effect.sleep(1_500))
      expect(yield* node.run(ask(Worker, "x", new Read()))).toEqual(["Unreachable"])
    })
  )
})

story("sends that found a mailbox full follow each other without a further wait", function*({ host }) {
  const latch = yield* Latch.make()
  const texts = range(40).map(String)
  const Shop = puppet("Shop", {
    wait: () => latch.await,
    flood: (self) => ["wait", ...texts.map((n) => `note ${n}`)].forEach((words) => self.send(Shop, "y", message(words)))
  })
  const a = yield* host("a", [Shop], { mailboxCapacity: 1 })
  yield* Effect.all([a.run(call(Shop, "x", "flood")), Effect.sleep(10_000), latch.open, Effect.sleep(5_000)])
  expect(yield* a.run(notes(Shop, "y"))).toEqual(texts)
})

story(
  "the ages of sends and jobs count from their steps, also while others pass or attempts fail",
  function*({ host }) {
    const Shop = puppet("Shop", {
      slow: () => Effect.sleep(1_000),
      fail: () => Effect.fail("down"),
      flood: (self) => range(30).forEach(() => self.send(Shop, "y", message("slow"))),
      job: (self) => self.run(work("fail"))
    })
    const a = yield* host("ageing", [Shop])
    const ages = Effect.forEach(["send", "job"], (kind) => metric("ageing", `oldest_${kind}_seconds`))
    yield* Effect.all([a.run(call(Shop, "x", "flood")), a.run(call(Shop, "x", "job")), Effect.sleep(20_000)])
    expect((yield* ages).map((age) => Math.round(age / 10))).toEqual([2, 2])
    expect((yield* Effect.delay(ages, 15_000))[0]).toBe(0)
  }
)

// the partitions of a commit get their verdicts in order, so one of the two directions has the answer first
for (const [from, to] of [["ann", "bob"], ["bob", "ann"]]) {
  story(`a send of ${from} ends once if its answer comes in the commit that opens its next epoch`, function*({ host }) {
    const latch = yield* Latch.make()
    const Post = puppet("Post", {
      send: (self) => self.send(Post, to, message("wait")),
      wait: () => Effect.as(latch.await, "arrived")
    })
    const node = yield* host("a", [Post])
    const { env: { driver }, figures } = yield* node.run(DurableActors.DurableActors)
    yield* node.run(call(Post, from, "send"))
    yield* Effect.sleep(10)
    const canCommit = vi.spyOn(driver.link, "canCommit", "get").mockReturnValue(false)
    yield* node.run(Effect.sync(() => driver.abort(partitionOf(`Post/${from}`, 16))))
    yield* Effect.andThen(latch.open, Effect.sleep(150))
    canCommit.mockRestore()
    yield* Effect.sleep(2_000)
    expect([yield* node.run(notes(Post, to)), figures().outboxBytes]).toEqual([["arrived"], 0])
  }, { partitions: 16 })
}
