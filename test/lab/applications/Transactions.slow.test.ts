/** A check runs transactions with their guarantees, and the real runtime repeats its counterexamples. */
import { describe, expect, it, vi } from "@effect/vitest"
import { Clock, Effect, Schedule, Schema, Stream } from "effect"
import { Actor, DurableActor, DurableActors } from "synod/durable"
import { ActorCheck } from "synod/lab"
import { rules } from "../../../src/lab/applications/internal/rules/rules.js"
import { check, ends, get, gives, go, is, next, pair, put, Refuse, tell, Toy, work } from "./toys.js"

const { part, transaction } = DurableActor

class NotEnough extends Schema.TaggedError<NotEnough>()("NotEnough", {}) {}
class Changed extends Schema.TaggedError<Changed>()("Changed", {}) {}
class Add extends Actor.Request("Add", { payload: { by: Schema.Int }, success: Schema.Void, failure: NotEnough }) {}
class Expect extends Actor.Request("Expect", { payload: { is: Schema.Int }, success: Schema.Void, failure: Changed }) {}
class Balance extends Actor.Request("Balance", { success: Schema.Int }) {}
class Give extends Actor.Message("Give", { to: Schema.String }) {}

const Wallet = DurableActor.make("Wallet", {
  messages: [Add, Expect, Balance, Give],
  state: Schema.Int,
  initial: () => 10,
  hot: (id) => id === "fees"
}).on((self) => ({
  Add: (balance, { by }) => balance + by < 0 ? Effect.fail(new NotEnough()) : Actor.reply(undefined, balance + by),
  Expect: (balance, { is }) => balance === is ? Actor.reply(undefined, balance) : Effect.fail(new Changed()),
  Balance: (balance) => Actor.reply(balance, balance),
  Give: (balance, { to }) => (self.send(Wallet, to, new Add({ by: 1 })), balance - 1)
}))

const add = (id, by) => part(Wallet, id, new Add({ by }))
const move = (from, to, amount, key?) => transaction([add(from, -amount), add(to, amount)], { key })
const ask = (id, message) => Effect.flatMap(DurableActor.ref(Wallet, id), DurableActor.ask(message))
const bank = (clients, options = {}): ActorCheck.Options => ({ actors: [Wallet], clients, ...options })
const always = { "the sum is always exact": ({ stateOf }) => stateOf(Wallet, "a") + stateOf(Wallet, "b") === 20 }
const repeated = "The real runtime has repeated this run"
const calm = { maxFaults: 0 }
const puts = (...ids) => ids.map((id) => part(Toy, id, put("t")))

describe("the transactions of clients", () => {
  it("keep a sum exact, which sends do not", async () => {
    const give = Effect.flatMap(DurableActor.ref(Wallet, "a"), DurableActor.tell(new Give({ to: "b" })))
    await gives(bank({ ann: give }, { always }), "violated", "violated: the sum is always exact")
    const sometimes = { moved: ({ stateOf }) => stateOf(Wallet, "a") === 2 }
    const clients = { ann: move("a", "b", 8), bob: move("b", "a", 12) }
    await gives(bank(clients, { always, sometimes }), "holds")
  })

  it("give an audit one moment, in the order of its parts", () => {
    const audit = transaction([part(Wallet, "b", new Balance()), part(Wallet, "a", new Balance())])
    const bob = Effect.filterOrFail(audit, (seen) => ["10,10", "13,7"].includes(String(seen)), () => "half")
    return gives(bank({ ann: move("a", "b", 3), bob }), "holds")
  })

  pair(
    "need a key for a retry",
    /OutcomeUnknown[^]*LATE/,
    (hasBug) =>
      bank(
        { ann: Effect.retry(move("a", "b", 1, hasBug ? undefined : "k"), { times: 1 }) },
        { always: { once: ({ stateOf }) => stateOf(Wallet, "a") >= 9 } }
      )
  )

  pair("must repeat what they have read", /Balance from bob[^]*the transaction commits/, (hasBug) => {
    // at least one of the two wallets must keep its money
    const spend = (own, other) =>
      Effect.flatMap(ask(other, new Balance()), (is) =>
        is === 0 ? Effect.void : transaction([
          add(own, -10),
          add("fees", 10),
          ...hasBug ? [] : [part(Wallet, other, new Expect({ is }))]
        ]))
    return bank(
      { ann: spend("a", "b"), bob: spend("b", "a") },
      { ...calm, always: { reserve: ({ stateOf }) => stateOf(Wallet, "a") + stateOf(Wallet, "b") > 0 } }
    )
  })

  it("tell an abort, and leave nothing of it", async () => {
    const ann = Effect.catch(transaction([add("b", -11), add("a", 11)]), () => move("a", "b", 1))
    const { story } = await gives(bank({ ann }, { always: { same: (v) => v.stateOf(Wallet, "a") === 10 } }), "violated")
    expect(story.slice(0, story.indexOf("")).join("\n")).toMatchInlineSnapshot(`
      "1. ann begins a transaction of Add { by: 11 } to Wallet "a" and Add { by: -11 } to Wallet "b"
      2. Wallet "a" handles Add { by: 11 } from ann in a transaction
           state: 10 → 21; DROPPED: its transaction has aborted, so only what its handler did outside remains
      3. Wallet "b" handles Add { by: -11 } from ann in a transaction
           fails with NotEnough; the transaction aborts
      4. Wallet "a" drops its step of Add
      5. ann begins a transaction of Add { by: -1 } to Wallet "a" and Add { by: 1 } to Wallet "b"
      6. Wallet "a" handles Add { by: -1 } from ann in a transaction
           state: 10 → 9; is locked until the verdict
      7. Wallet "b" handles Add { by: 1 } from ann in a transaction
           state: 10 → 11; the transaction commits
      8. Wallet "a" applies its step of Add"
    `)
  })

  it("cannot share a key", () =>
    gives(
      bank({ ann: move("a", "b", 1, "k"), bob: move("a", "b", 2, "k") }, calm),
      "violated",
      /no failed clients.*belongs to a transaction with other parts/,
      repeated
    ))

  it("with one key share one run, also in a race", () => {
    const ann = Effect.raceFirst(move("a", "b", 1, "k"), move("a", "b", 1, "k"))
    return gives(bank({ ann }, { ...calm, atEnd: { once: ({ stateOf }) => stateOf(Wallet, "a") === 9 } }), "holds")
  })

  it("time out only by a fault", async () => {
    const ann = Effect.catchIf(move("a", "b", 1), (e) => e.reason === "Overloaded", () => Effect.fail("late"))
    await gives(bank({ ann }, calm), "holds")
    await gives(bank({ ann }), "violated", /does not begin Add in time/, repeated)
  })

  it("use a symmetry only if it keeps the order of their parts", async () => {
    const pay = (to) => bank({ ann: move("ann", to, 1, "ann"), bob: move("bob", to, 1, "bob") }, calm)
    const symmetry = ["ann", "bob"]
    const [plain, reduced] = [await gives(pay("fees"), "holds"), await gives({ ...pay("fees"), symmetry }, "holds")]
    expect(reduced.states).toBeLessThan(plain.states)
    await gives({ ...pay("between"), symmetry }, "holds", "symmetry was not used")
  })

  it("let the check find a time that only changes a part", () => {
    const ann = Effect.gen(function*() {
      const [began] = [yield* Clock.currentTimeMillis, yield* ask("b", new Balance())]
      yield* transaction([add("b", 0), add("a", (yield* Clock.currentTimeMillis) - began > 60_000 ? 1 : 0)])
    })
    const always = { early: ({ stateOf }) => stateOf(Wallet, "a") === 10 }
    return gives(bank({ ann }, { ...calm, always }), "violated", "the clock advances")
  })
})

describe("a part", () => {
  const Go = (self) => {
    self.send(Toy, "c", put("s"))
    self.remind("r", { after: 5 }, put("r"))
    self.run(work())
    self.publish("e")
  }
  const code = { Go, Work: () => Effect.succeed(put("j")) }
  const withLast = (last) => ({ ...calm, clients: { ann: transaction([part(Toy, "a", go), part(Toy, "b", last)]) } })
  const always = { quiet: (v) => v.idsOf(Toy).join() !== "a,b,c" && v.eventsOf(Toy, "a").length === 0 }

  ends("has its reminders and jobs after a commit", ["jr", "rj"], check(code, withLast(next)))
  ends("has no effect after a failure", [""], check(code, { ...withLast(new Refuse()), always }))

  it("that crashes aborts, and is a crash", async () => {
    const crashing = check({ ...code, Next: () => Effect.die("oops") }, { ...withLast(next), always })
    await gives(crashing, "violated", /no crashes.*Toy.Next.*oops/, "DROPPED", repeated)
    await gives({ ...crashing, allow: ["crashes"], atEnd: is("a", "") }, "holds")
  })

  it("cannot call", () =>
    gives(check({ Go: () => get("c") }, withLast(next)), "violated", "a part of a transaction cannot call", repeated))

  ends(
    "keeps its actor locked",
    ["pt", "tp"],
    check({}, { ...calm, clients: { ann: transaction(puts("a", "b")), bob: tell("a", put("p")) } })
  )

  // "b" asks "a", which is locked until "b" has handled its part
  it("in a cycle with an ask times out without a fault", async () => {
    const cycle = check(
      { Go: () => Effect.asVoid(get("a")) },
      { ...calm, clients: { ann: transaction(puts("a", "b")), bob: tell("b", go) } }
    )
    await gives({ ...cycle, atEnd: is("a", "", "t") }, "holds")
    await gives({ ...cycle, atEnd: is("a", "t") }, "violated", "because it waits for a lock", repeated)
  })

  it("that stays locked is a violation", async () => {
    const real = rules.transaction!
    const spy = vi.spyOn(rules, "transaction").mockImplementation((move, name, cell) =>
      cell.answers.length > 0 ? move.end("impossible") : real(move, name, cell)
    )
    const stuck = check({}, { ...calm, clients: { ann: transaction(puts("a", "b")) } })
    await gives(stuck, "violated", /Toy "a" stays locked/, "PREPARED").finally(() => spy.mockRestore())
  })
})

describe("a query", () => {
  const Shelf = DurableActor.make("Shelf", {
    messages: [Add],
    state: Schema.Int,
    initial: () => 0,
    indexes: { count: (count) => count }
  }).on({ Add: (count, { by }) => Actor.reply(undefined, count + by) })
  const fill = transaction([part(Shelf, "s", new Add({ by: 1 })), add("w", 1)])
  const look = Effect.filterOrFail(
    Stream.runCount(DurableActors.find(Shelf, "count", {})),
    (count) => count === 1,
    () => "half"
  )
  const shop = (clients, options = {}) => ({ actors: [Shelf, Wallet], clients, ...calm, ...options })
  const bob = Effect.flatMap(ask("w", new Balance()), (balance) => balance === 11 ? look : Effect.void)

  it("sees half of an unanswered transaction", () =>
    gives(shop({ ann: fill, bob }), "violated", /the client bob fails.*half/, repeated))

  it("sees all of an answered one, and claims see all from the decision on", async () => {
    const ann = Effect.andThen(fill, look)
    const whole = (view) => view.stateOf(Shelf, "s") + 10 === view.stateOf(Wallet, "w")
    await gives(shop({ ann }, { always: { whole } }), "holds")
    const empty = (view) => view.idsOf(Shelf).length === 0
    await gives(shop({ ann: Effect.andThen(Effect.ignore(look), fill) }, { always: { empty } }), "violated", repeated)
  })
})

describe("the transaction of a job", () => {
  const Work = (job) => Effect.asVoid(ActorCheck.mayFail(transaction(puts("a", job.text), { once: "put" })))
  const job = { retry: Schedule.recurs(1), onGiveUp: () => next }
  ends("takes effect once", ["", "t"], check({ Go: (self) => self.run(work("b")), Work, job }))
  ends(
    "follows the sends of its actor",
    ["st"],
    check(
      {
        Go: (self) => (self.send(Toy, "a", put("s")), self.run(work())),
        Work: () => Effect.asVoid(transaction(puts("a", "b"), { once: "put" }))
      },
      { ...calm, clients: { ann: tell("c", go) } }
    )
  )
})

describe("self.transaction", () => {
  const outcomes = { onCommit: put("paid"), onAbort: put("given up"), onFailure: { NotEnough: put("declined") } }
  const order = (amount, guard = true, options = {}) => {
    const Go = (self, state) =>
      guard && state !== "" ? state : (self.transaction([add("a", -amount), add("b", amount)], outcomes), ">")
    const { actors, clients } = check({ Go })
    return { actors: [...actors, Wallet], clients, always, ...options }
  }

  ends("sends the message for a failure", [">declined"], order(11, true, calm))
  ends("commits, or is given up if its attempts time out", [">paid", ">given up"], order(3))

  pair(
    "starts again for a repeated message",
    /begins a transaction[^]*begins a transaction/,
    (hasBug) =>
      order(3, !hasBug, {
        ...calm,
        clients: { ann: tell("a", go), bob: tell("a", go) },
        always: { once: ({ stateOf }) => stateOf(Wallet, "a") >= 7 }
      })
  )

  it("leaves the verdict open if its attempts change an outside system", () => {
    const calls = ActorCheck.table<number>("calls")
    const Go = (self) => self.transaction([part(Toy, "b", next), part(Toy, "c", put("t"))], outcomes)
    return gives(
      check({ Go, Next: () => calls.update("", (n = 0) => n + 1) }),
      "unknown",
      "Let jobs make those changes"
    )
  })
})
