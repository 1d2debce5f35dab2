/** What a transaction costs, and what becomes of locks in memory when their hosts go. */
import { Effect, Fiber, Stream } from "effect"
import { DurableActor, DurableActors } from "synod"
import { hasWrites } from "synod/protocols/durable-actors/Rows"
import { expect } from "vitest"
import { operatorAt } from "../operations/operator.js"
import { call, message, notes, outcomeOf, puppet, range, story, together } from "../stage.js"
import { audit, credit, debit, leftovers, line, makeJudge, move, patient, transaction, Wallet } from "./market.js"

/** Lets a story see each commit, and decide what follows it. */
const watched = (name, body, options = {}) => {
  let watch
  story(name, (stage) => body(stage, watch = { commits: [], after: () => Effect.void }), {
    partitions: 16,
    ...options,
    wrap: (store) => ({
      ...store,
      commit: (batches) =>
        Effect.tap(store.commit(batches), (verdicts) => {
          if (batches.some(hasWrites)) watch.commits.push({ batches, verdicts })
          return batches.some(({ foreign }) => foreign !== undefined) ? watch.after() : Effect.void
        })
    })
  })
}

const rowsOf = (commits) =>
  commits.flatMap(({ batches }) => batches).flatMap((one) => [one, ...one.foreign ?? []]).flatMap(({ writes }) =>
    writes
  )
const hostsOf = (stage, names, types, options = {}) =>
  Effect.tap(together([...names], (name) => stage.host(name, types, options)), Effect.sleep(10_000))
const buy = (i, options) => transaction([debit(`buyer${i}`, 3), credit(`seller${i}`, 2), credit("fees", 1)], options)

for (const names of ["a", "abc"]) {
  watched(
    `on ${names.length} hosts, three parts take one commit before the answer, and at most 10 rows`,
    function*(stage, { commits }) {
      const [a] = yield* hostsOf(stage, names, [Wallet])
      for (const i of range(12)) {
        commits.length = 0
        yield* a.run(buy(i, i % 2 === 0 ? { key: `order${i}` } : {}))
        // the age of a partition is stored now and then, and no answer waits for that
        const needed = commits.filter((one) => rowsOf([one]).some(({ key }) => key !== "~clock"))
        expect(needed.map((one) => rowsOf([one]).filter(({ table }) => table === "actors").length)).toEqual([3])
        yield* Effect.sleep(2_000)
        expect(rowsOf(commits).length).toBeLessThanOrEqual(10)
      }
      expect(yield* stage.keys("answers")).toEqual([])
    }
  )
}

const Shop = puppet("Shop", {
  sell: (self) => (self.send(Shop, "log", message("note sent")), "sold"),
  order: (self, i) =>
    self.transaction([line(Shop, `s${i}`, "sell"), debit(`buyer${i}`, 1), credit(`seller${i}`, 1)], {
      onCommit: message("note paid"),
      onAbort: message("note given up")
    })
})

for (const victims of ["a", "b", "abc"]) {
  watched(
    `transactions count once if ${victims} are killed before anybody has heard of their commits`,
    function*(stage, watch) {
      const types = [Wallet, Shop]
      const hosts = yield* hostsOf(stage, "abc", types)
      const x = yield* stage.caller("x", types, patient)
      const sell = (i) =>
        i % 3 === 0 ? call(Shop, "orders", `order ${i}`) : transaction(
          [line(Shop, `s${i}`, "sell"), debit(`buyer${i}`, 1), credit(`seller${i}`, 1)],
          i % 3 === 1 ? { key: `order${i}` } : {}
        )
      watch.after = () => Effect.sleep(500)
      const calls = yield* Effect.forkChild(x.run(together(range(24), sell)))
      yield* Effect.sleep(700)
      yield* together(hosts.filter(({ name }) => victims.includes(name)), (host) => host.kill)
      watch.after = () => Effect.void
      yield* Effect.all([stage.host("d", types), Fiber.join(calls), Effect.sleep(20_000)])
      expect(yield* x.run(together(range(24), (i) => audit(`buyer${i}`, `seller${i}`)))).toEqual(
        range(24).map(() => [99, 101])
      )
      expect(yield* x.run(notes(Shop, "log"))).toEqual(range(24).map(() => "sent"))
      expect((yield* x.run(notes(Shop, "orders"))).filter((one) => one !== "")).toEqual(range(8).map(() => "paid"))
      expect(yield* leftovers(stage)).toEqual([])
    }
  )
}

watched("a deploy under load fences no commit, so it disturbs no partition that stays", function*(stage, { commits }) {
  const hosts = yield* hostsOf(stage, "ab", [Wallet])
  const x = yield* stage.caller("x", [Wallet])
  const pay = (i) => transaction([credit(`a${i % 3}`, 1), credit(`b${i % 2}`, 1), credit(`c${i}`, -2)])
  const load = together(range(12), (i) => Effect.forever(Effect.delay(x.run(pay(i)), 5)))
  yield* Effect.raceFirst(
    load,
    Effect.all([Effect.sleep(50), hosts[0].stop, stage.host("c", [Wallet]), Effect.sleep(1_500)])
  )
  expect(new Set(commits.flatMap(({ verdicts }) => verdicts))).toEqual(new Set(["Committed"]))
})

watched("parts that do not fit into one commit take the chain", function*(stage, { commits }) {
  const Large = puppet("Large", { fill: (self) => void self.publish("x".repeat(10_000)) })
  const [a] = yield* hostsOf(stage, "ab", [Large], { maxStepBytes: 50_000 })
  yield* a.run(transaction(range(8).map((i) => line(Large, `l${i}`, "fill"))))
  expect(rowsOf(commits).some(({ key }) => key.startsWith("!verdict/"))).toBe(true)
  expect([(yield* stage.keys("events")).length, yield* leftovers(stage)]).toEqual([8, []])
})

story("a pause of the actor for which a part waits ends its transaction", function*(stage) {
  const judge = makeJudge()
  const a = yield* stage.host("a", [Wallet, judge.Judge], patient)
  yield* Effect.forkChild(outcomeOf(a.run(transaction([credit("bob", 1), judge.waiting]))))
  const second = yield* Effect.delay(Effect.forkChild(outcomeOf(a.run(move("ann", "bob", 7)))), 100)
  yield* Effect.delay(operatorAt(a).pause({ type: "Wallet", id: "bob" }), 1_000)
  expect([yield* Fiber.join(second), yield* a.run(audit("ann"))]).toEqual(["Paused", [100]])
  yield* judge.agree
})

/** A node sees the rows that it has read before, until it has made a commit itself. */
const lagging = (store) => {
  const seen = new Map()
  const get = (key) =>
    Effect.map(store.get([key]), ([value]) => {
      const name = JSON.stringify(key)
      return (seen.has(name) ? seen : seen.set(name, value)).get(name)
    })
  const catchUp = Effect.tap(() => Effect.sync(() => seen.clear()))
  return {
    ...store,
    get: (keys) => Effect.forEach(keys, get),
    commit: (batches) => catchUp(store.commit(batches)),
    coordinate: (writes, claims) => catchUp(store.coordinate(writes, claims))
  }
}

story("a repetition finds the key that another host has stored, although its replica lags", function*(stage) {
  const [a] = yield* hostsOf(stage, "abc", [Wallet])
  for (const i of range(12)) yield* a.run(together(range(2), () => buy(i, { key: `order${i}` })))
  expect(yield* a.run(audit("fees"))).toEqual([112])
}, { wrap: lagging })

watched(
  "a subscriber goes on when the store has an event of which the locked actor has not heard",
  function*(stage, watch) {
    const Feed = puppet("Feed", { post: (self, text) => void self.publish(text) })
    const [a] = yield* hostsOf(stage, "a", [Feed, Wallet])
    const events = Stream.unwrap(
      Effect.map(DurableActor.ref(Feed, "f"), (ref) => DurableActor.events(ref, { after: 0 }))
    )
    yield* a.run(call(Feed, "f", "post one"))
    watch.after = () => Effect.sleep(500)
    yield* Effect.forkChild(a.run(transaction([line(Feed, "f", "post two"), credit("fees", 1)])))
    const read = yield* Effect.forkChild(Effect.delay(a.run(Stream.runCollect(Stream.take(events, 3))), 100))
    yield* Effect.delay(a.run(call(Feed, "f", "post three")), 1_000)
    expect(Array.from(yield* Fiber.join(read), ({ event }) => event)).toEqual(["one", "two", "three"])
  }
)

story("the log names the key of a transaction whose part has crashed", function*({ host, logged }) {
  const Rogue = puppet("Rogue", { crash: () => Effect.die("boom") })
  const a = yield* host("a", [Wallet, Rogue])
  yield* Effect.flip(a.run(transaction([debit("ann", 1), line(Rogue, "r", "crash")], { key: "order 17" })))
  expect(logged(/the transaction with the key "order 17" has had no effect.*Rogue "r" crashed.*boom/)).toHaveLength(1)
}, { crashes: true })

story("a listing that begins after the answer has the reminder of each part", function*({ host }) {
  const Alarm = puppet("Alarm", { set: (self) => self.remind("ring", { after: "1 day" }, message("pass")) })
  const a = yield* host("a", [Alarm])
  yield* a.run(transaction(["x", "y"].map((id) => line(Alarm, id, "set"))))
  const listed = yield* a.run(Stream.runCollect(DurableActors.reminders))
  expect([...listed].map(({ id }) => id).sort()).toEqual(["x", "y"])
}, { wrap: (store) => ({ ...store, commit: (batches) => Effect.delay(store.commit(batches), 100) }) })
