/** A release that cannot read what running hosts send is refused, or those sends arrive. The balances are the judge. */
import { Effect, Fiber, Schema } from "effect"
import { Actor, DurableActors } from "synod"
import { expect } from "vitest"
import { deadLetters, outcomeOf, story, together } from "../stage.js"
import { cart, change, ids, Int, optional, refusalOf, Text, under, visit } from "./cart.js"

/** `pay` lets each account send 10 to the next one. */
const bank = (fields, values = {}, { tag = "Credit", ...options } = {}) => {
  class Credit extends Actor.Message(tag, { amount: Int, ...fields }) {}
  const handlers = { [tag]: ({ n }, { amount }) => ({ n: n + amount }) }
  const type = cart({ n: Int }, { n: 100 }, { messages: [Credit], handlers, ...options })
  const credit = new Credit({ amount: 10, ...values })
  const step = (to) => ({ n }, self) => {
    self.send(type, to, credit)
    return { n: n - 10 }
  }
  return {
    type,
    credit,
    pay: together(ids, (id) => change(type, id, step(ids.at(ids.indexOf(id) - 1)))),
    total: Effect.delay(
      Effect.map(together(ids, (id) => change(type, id)), (all) => all.reduce((sum, { n }) => sum + n, 0)),
      5_000
    )
  }
}
const whole = 100 * ids.length
const [old, required] = [bank({}), bank({ memo: Text }, { memo: "rent" })]
/** Gives the host, or undefined if its release is refused. */
const starts = (stage, name, { type }) =>
  Effect.catchTag(stage.host(name, [type]), "IncompatibleActor", () => Effect.succeed(undefined))

for (
  const [edit, before, after, remedy] of [
    ["a required field", old, required, /memo is new and required.*Make it optional/],
    ["a narrower type", bank({ memo: optional(Text) }), bank({ memo: optional(Schema.Literal("rent")) }), /memo/],
    ["a vanished field", bank({ memo: optional(Text) }), old, /removed: \["Credit.memo"\]/],
    ["a vanished class", old, bank({}, {}, { tag: "Deposit" }), /removed: \["Credit"\]/],
    ["a version without a migration", old, bank({}, {}, { version: 2 }), /`migration`/]
  ]
) {
  story(`a release with ${edit} is refused beside a running host, and records nothing`, function*(stage) {
    const a = yield* stage.host("a", [before.type])
    const rows = yield* stage.keys("schemas")
    const refusal = yield* refusalOf(stage, after.type)
    expect(refusal).toMatch(/host a runs another release.*stop all hosts/)
    expect(refusal).toMatch(remedy)
    expect(yield* stage.keys("schemas")).toEqual(rows)
    expect(yield* a.run(Effect.andThen(before.pay, before.total))).toBe(whole)
  })
}

for (const end of ["stop", "kill"]) {
  story(`a required field can follow a ${end} of all hosts, and going back needs a stop too`, function*(stage) {
    const hosts = [yield* stage.host("a", [old.type]), yield* stage.host("b", [old.type])]
    yield* hosts[0].run(Effect.andThen(old.pay, old.total))
    yield* together(hosts, (host) => host[end])
    const next = yield* together(["c", "d"], (name) => stage.host(name, [required.type]))
    expect(yield* refusalOf(stage, old.type)).toMatch(/runs another release.*Credit.*memo/)
    expect(yield* next[0].run(Effect.andThen(required.pay, required.total))).toBe(whole)
    yield* together(next, (host) => host[end])
    expect(yield* under(stage, old.type, old.total)).toBe(whole)
  })
}

const [wide, narrow] = [bank({ memo: Text }, { memo: "eur" }), bank({ memo: Schema.Literal("EUR") }, { memo: "EUR" })]

for (const end of ["stop", "kill"]) {
  for (
    const [edit, before, after] of [
      ["narrows a field", wide, narrow],
      ["drops a class", old, bank({}, {}, { tag: "In" })]
    ]
  ) {
    story(`an earlier host that was down after a ${end} cannot join a release that ${edit}`, function*(stage) {
      const a = yield* stage.host("a", [before.type])
      yield* a[end]
      const next = yield* Effect.forkChild(stage.host("b", [after.type]))
      // it returns just after the admission of the other, while the store still lists a killed host
      yield* Effect.sleep(5_300)
      const { message } = yield* Effect.flip(stage.host(a, [before.type]))
      expect(message).toMatch(/host b runs another release.*earlier release can send Credit.*stop all hosts/)
      const b = yield* Fiber.join(next)
      expect(yield* b.run(Effect.andThen(after.pay, after.total))).toBe(whole)
      yield* b.stop
      expect(yield* under(stage, before.type, before.total)).toBe(whole)
    })
  }
}

const migration = { from: wide.type, state: (state) => state, message: () => narrow.credit }

for (
  const [why, later] of Object.entries({
    "declares its class as removed": bank({}, {}, { tag: "In", removed: ["Credit"] }),
    "migrates its messages": bank({ memo: Schema.Literal("EUR") }, { memo: "EUR" }, { version: 2, migration })
  })
) {
  story(`an earlier host can join a release that ${why}`, function*(stage) {
    yield* under(stage, wide.type, Effect.void)
    yield* stage.host("b", [later.type])
    expect(yield* starts(stage, "a", wide)).toBeDefined()
  })
}

story("an addition is deployed and taken back host by host", function*(stage) {
  const added = bank({ memo: optional(Text) })
  let host = yield* stage.host("a", [old.type])
  for (const [name, next] of [["b", added], ["c", old]]) {
    const other = yield* stage.host(name, [next.type])
    yield* host.stop
    host = other
    expect(yield* host.run(Effect.andThen(next.pay, next.total))).toBe(whole)
  }
})

story("an earlier host restarts during the deploy that removes a required field", function*(stage) {
  const a = yield* stage.host("a", [required.type])
  yield* stage.host("b", [bank({}, {}, { removed: ["Credit.memo"] }).type])
  yield* a.kill
  expect(yield* (yield* stage.host(a, [required.type])).run(required.total)).toBe(whole)
})

for (const [i, order] of [[old, required], [required, old]].entries()) {
  for (const delay of [0, 3, 2_500]) {
    story(`of two releases in conflict that start ${delay} ms apart, one serves (order ${i})`, function*(stage) {
      if (delay > 100) yield* under(stage, order[1].type, Effect.void)
      const outcomes = yield* together([0, 1], (n) => Effect.delay(starts(stage, `n${n}`, order[n]), n * delay))
      expect(outcomes.filter(Boolean)).toHaveLength(1)
      const winner = outcomes.findIndex(Boolean)
      const { pay, total } = order[winner]
      expect(yield* outcomes[winner].run(Effect.andThen(pay, total))).toBe(whole)
    }, { wrap: (store) => ({ ...store, coordinate: (...given) => Effect.delay(store.coordinate(...given), 2) }) })
  }
}

story("a release that returns after a rollback must read what was stored meanwhile", function*(stage) {
  yield* under(stage, old.type, Effect.void)
  yield* under(stage, required.type, Effect.void)
  yield* visit(stage, old.type, (_, self) => self.remind("pay", { after: "1 day" }, old.credit))
  expect(yield* refusalOf(stage, required.type)).toMatch(/reminder Credit for Cart "ann".*memo/)
  yield* under(stage, old.type, DurableActors.ready)
})

/** Lets hosts of the old release try to pay. They must have been refused, and no money may be missing at `next`. */
function* expectBarred(hosts, next) {
  yield* together(hosts, (host) => Effect.andThen(host.resume, host.run(outcomeOf(old.pay))))
  yield* Effect.sleep(5_000)
  for (const host of hosts) {
    yield* host.run(outcomeOf(old.pay))
    expect(yield* host.run(outcomeOf(DurableActors.ready))).toBe("IncompatibleActor")
    expect(yield* host.run(DurableActors.health)).toMatchObject({
      isLive: true,
      isReady: false,
      problems: [/was silent/].map(like)
    })
    yield* host.stop
  }
  expect(yield* next.run(Effect.all([required.total, deadLetters]))).toEqual([whole, []])
}
const like = (pattern) => expect.stringMatching(pattern)

for (const delay of [0, 10_000]) {
  story(`frozen hosts that continue ${delay} ms after a release in conflict has started are refused`, function*(stage) {
    const hosts = yield* together(["a", "b"], (name) => stage.host(name, [old.type]))
    yield* hosts[0].run(old.total)
    yield* together(hosts, (host) => host.pause)
    const next = yield* stage.host("c", [required.type])
    yield* Effect.sleep(delay)
    yield* expectBarred(hosts, next)
  })
}

story("a frozen host is refused also if the store no longer lists it, and it has missed two deploys", function*(stage) {
  const a = yield* stage.host("a", [old.type])
  yield* a.pause
  yield* under(stage, bank({ memo: optional(Text) }).type, Effect.sleep(10_000))
  yield* expectBarred([a], yield* stage.host("c", [required.type]))
})

let stalls = 0

story("a release whose first host hangs just before it bars another does so at its next start", function*(stage) {
  stalls = 0
  const a = yield* stage.host("a", [old.type])
  yield* a.pause
  yield* under(stage, old.type, Effect.sleep(10_000))
  yield* Effect.forkChild(Effect.exit(stage.host("c", [required.type])))
  yield* Effect.sleep(10_000)
  expect(stalls).toBeGreaterThan(0)
  yield* expectBarred([a], yield* stage.host("d", [required.type]))
}, {
  wrap: (store) => ({
    ...store,
    coordinate: (writes, ...rest) =>
      store.node === "c" && writes.some(({ key }) => key.startsWith("#barred/"))
        ? Effect.andThen(Effect.sync(() => stalls++), Effect.delay(store.coordinate(writes, ...rest), 120_000))
        : store.coordinate(writes, ...rest)
  })
})

story("a frozen host continues after a compatible deploy, and after one that was taken back", function*(stage) {
  const a = yield* stage.host("a", [old.type])
  for (const releases of [[bank({ memo: optional(Text) })], [required, old]]) {
    yield* a.pause
    for (const { type } of releases) yield* under(stage, type, Effect.sleep(5_000))
    yield* a.resume
    expect(yield* a.run(Effect.andThen(old.pay, old.total))).toBe(whole)
  }
})

const muted = new Set()

story("what a host without heartbeats stores during an admission counts too", function*(stage) {
  muted.clear()
  const a = yield* stage.host("a", [old.type])
  yield* a.run(old.total)
  muted.add("a")
  const refusal = yield* Effect.forkChild(refusalOf(stage, required.type))
  yield* Effect.sleep(4_000)
  yield* a.run(change(old.type, "ann", (_, self) => self.remind("pay", { after: "1 day" }, old.credit)))
  expect(yield* Fiber.join(refusal)).toMatch(/reminder Credit for Cart "ann"/)
  muted.clear()
  expect(yield* a.run(Effect.andThen(old.pay, old.total))).toBe(whole)
}, {
  wrap: (store) => {
    const coordinate = (...given) =>
      Effect.suspend(() => muted.has(store.node) ? Effect.delay(coordinate(...given), 100) : store.coordinate(...given))
    return { ...store, coordinate }
  }
})

const heartbeats = new Map()

story("a heartbeat that reaches the store after its host has ended refuses no release", function*(stage) {
  const a = yield* stage.host("a", [old.type])
  yield* a.run(old.total)
  const [earlier] = heartbeats.get("a")
  yield* Effect.delay(a.kill, 1_000)
  yield* Effect.forkChild(Effect.delay(stage.store.coordinate(earlier, []), 1_000))
  const b = yield* starts(stage, "b", required)
  expect(b && (yield* b.run(required.total))).toBe(whole)
}, {
  wrap: (store) => {
    const coordinate = (...given) =>
      Effect.suspend(() => heartbeats.set(store.node, given) && store.coordinate(...given))
    return { ...store, coordinate }
  }
})
