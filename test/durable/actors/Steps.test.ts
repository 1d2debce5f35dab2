import { Cron, Effect, Fiber, Option, Schema, Stream } from "effect"
import { Actor, DurableActor, DurableActors } from "synod"
import { Deterministic, it, Nodes } from "synod/testing"
import { describe, expect } from "vitest"
import { Account, alone, ask, Balance, Deposit, NotEnough, tell, Transfer } from "./bank.js"

const story = (name, types, body, { crashes = false, ...options } = {}) =>
  it.sim(name, { seeds: 2, allowsDefect: () => crashes }, Effect.provide(Effect.gen(body), alone(types, options)))
const all = (stream) => Stream.runCollect(stream)

class Do
  extends Actor.Request("Do", { payload: { what: Schema.String }, success: Schema.Void, failure: Schema.String })
{}
class Note extends Actor.Message("Note", { text: Schema.String }) {}
class Read extends Actor.Request("Read", { success: Schema.Array(Schema.String) }) {}
class Mail extends Actor.Message("Mail", { text: Schema.String }) {}

/** An actor whose state is a list of notes. `Do` runs a script of the test. */
const notebook = (scripts, extra = {}, job = () => Effect.void) => {
  const Book = DurableActor.make("Book", {
    messages: [Do, Note, Read],
    jobs: [Mail],
    state: Schema.Array(Schema.NonEmptyString),
    events: Schema.String,
    initial: () => [],
    ...extra
  }).on((self) => ({
    Do: (notes, { what }) => {
      const next = scripts[what](self, notes, Book)
      return Effect.isEffect(next)
        ? Effect.map(next, (n) => Actor.reply(undefined, n ?? notes))
        : Actor.reply(undefined, next ?? notes)
    },
    Note: (notes, { text }) => [...notes, scripts.note?.(text) ?? text],
    Read: (notes) => Actor.reply(notes, notes)
  }), { Mail: job })
  return Book
}
const run = (Book, what, options?) => ask(Book, "x", new Do({ what }), options)
const read = (Book, id = "x") => ask(Book, id, new Read())
const note = (text) => new Note({ text })

describe("a step", () => {
  story("moves money, and a declared failure changes nothing", [Account], function*() {
    yield* tell(Account, "ann", new Deposit({ amount: 10 }))
    expect(yield* ask(Account, "ann", new Transfer({ to: "bob", amount: 4 }))).toBe(6)
    expect(yield* Effect.flip(ask(Account, "ann", new Transfer({ to: "bob", amount: 7 })))).toEqual(new NotEnough())
    yield* Effect.sleep(500)
    expect([yield* ask(Account, "ann", new Balance()), yield* ask(Account, "bob", new Balance())]).toEqual([6, 4])
    expect((yield* all(DurableActors.ids(Account))).sort()).toEqual(["ann", "bob"])
    expect(yield* Effect.flatMap(DurableActor.ref(Account, "bob"), DurableActor.stateJson)).toEqual(Option.some("4"))
  })

  const everything = (self, notes, Book) => {
    notes.push("changed in place")
    self.send(Book, "y", note("sent"))
    self.remind("r", { after: 1 }, note("reminded"))
    self.publish("event")
    self.run(new Mail({ text: "job" }))
  }
  const ends = {
    throws: [() => JSON.parse("{"), /JSON/],
    dies: [() => Effect.die("boom"), /boom/],
    fails: [() => Effect.fail("no"), /^no$/],
    "fails with an undeclared error": [() => Effect.fail(17), /17/],
    "returns another type": [() => [1], /state\[0\]: expected a string/],
    "breaks a filter": [() => [""], /state\[0\].*filter/],
    "is too large": [() => ["x".repeat(9_000)], /maxStepBytes/]
  }
  for (const [name, [end, text]] of Object.entries(ends)) {
    const Book = notebook({ go: (...args) => (everything(...args), end()) }, {}, () => Effect.succeed(note("mailed")))
    story(`that ${name} changes nothing`, [Book], function*() {
      yield* tell(Book, "x", note("first"))
      const error = yield* Effect.flip(run(Book, "go"))
      expect(error.message ?? error).toMatch(text)
      yield* Effect.sleep(1_000)
      expect([yield* read(Book), yield* read(Book, "y")]).toEqual([["first"], []])
      const events = DurableActor.events(yield* DurableActor.ref(Book, "x"), { after: 1 })
      expect(yield* Effect.flip(all(events))).toMatchObject({ _tag: "EventsLost", last: 0 })
    }, { maxStepBytes: 8_000, crashes: true })
  }

  const Mutating = notebook({ go: everything }, {}, () => Effect.succeed(note("mailed")))
  story("commits all of its effects, also a change in place, and they outlast sleep", [Mutating], function*() {
    yield* run(Mutating, "go")
    yield* Effect.sleep(3_000)
    expect((yield* DurableActors.DurableActors).figures()).toMatchObject({ awake: 0, jobs: 0, sends: 0 })
    expect((yield* read(Mutating)).sort()).toEqual(["changed in place", "mailed", "reminded"])
    expect(yield* read(Mutating, "y")).toEqual(["sent"])
  }, { sleepAfter: 500 })

  story("finds its actor by any text", [Account], function*() {
    const ids = ["", "/", "%002f", "a/b", "\0", "\ud800", "é", "__proto__", "x".repeat(4_000), `${"x".repeat(3_999)}y`]
    yield* Effect.forEach(ids, (id, i) => tell(Account, id, new Deposit({ amount: i + 1 })))
    expect(yield* Effect.forEach(ids, (id) => ask(Account, id, new Balance()))).toEqual(ids.map((_, i) => i + 1))
    expect((yield* all(DurableActors.ids(Account))).sort()).toEqual(ids.toSorted())
    expect(yield* Effect.flip(ask(Account, "x".repeat(5_000), new Balance()))).toMatchObject({ reason: "TooLarge" })
  }, { maxAwakeActors: 2 })
})

describe("a key", () => {
  story("executes one message for its lifetime, and refuses another", [Account], function*() {
    const pay = (amount) => tell(Account, "ann", new Deposit({ amount }), { key: "order" })
    yield* Effect.all([pay(5), pay(5), pay(5)], { concurrency: 3 })
    expect(yield* Effect.flip(pay(6))).toMatchObject({ reason: "KeyReused" })
    expect(yield* ask(Account, "ann", new Balance())).toBe(5)
    yield* Effect.sleep(3_000)
    yield* pay(6)
    expect(yield* ask(Account, "ann", new Balance())).toBe(11)
  }, { keyLifetime: 2_000 })

  let crashes = 0
  const Asking = notebook({
    go: () =>
      Effect.tap(
        tell(Account, "ann", new Deposit({ amount: 1 }), { once: "deposit" }),
        () => ++crashes % 3 === 0 ? Effect.void : Effect.die("later")
      ),
    loop: (_, __, Book) => read(Book)
  })
  story("is given to a call from a handler, which runs again", [Account, Asking], function*() {
    yield* tell(Asking, "x", new Do({ what: "go" }))
    expect([crashes % 3, yield* ask(Account, "ann", new Balance())]).toEqual([0, 1])
    expect((yield* Effect.flip(run(Asking, "loop"))).message).toMatch(/wait for itself/)
  }, { crashes: true })
})

describe("reminders", () => {
  const Book = notebook({
    set: (self) => {
      self.remind("once", { after: 500 }, note("old"))
      self.remind("once", { after: 1_500 }, note("once"))
      self.remind("every", { every: 1_000 }, note("every"))
      self.remind("cron", { cron: Cron.parseUnsafe("*/2 * * * * *") }, note("cron"))
      self.remind("never", { after: 100 }, note("never"))
      self.cancel("never")
    },
    delete: (self) => self.delete(),
    many: (self) => {
      for (let i = 0; i < 60; i++) self.remind(`r${i}`, { after: 0 }, note("n"))
    }
  })
  story("wake a sleeping actor, until it deletes itself", [Book], function*() {
    yield* run(Book, "set")
    expect((yield* all(DurableActors.reminders)).map(({ name }) => name).sort()).toEqual(["cron", "every", "once"])
    yield* Effect.sleep(4_500)
    const notes = yield* read(Book)
    const count = (text) => notes.filter((other) => other === text).length
    expect([count("old"), count("never"), count("once"), count("every"), count("cron") >= 2]).toEqual([
      0,
      0,
      1,
      4,
      true
    ])
    yield* run(Book, "delete")
    yield* Effect.sleep(3_000)
    expect([yield* read(Book), yield* all(DurableActors.reminders), yield* all(DurableActors.ids(Book))]).toEqual([
      [],
      [],
      []
    ])
  }, { sleepAfter: 100 })

  story("come at a bounded rate", [Book], function*() {
    yield* run(Book, "many")
    yield* Effect.sleep(1_000)
    expect((yield* read(Book)).length).toBeLessThanOrEqual(22)
    yield* Effect.sleep(4_000)
    expect((yield* read(Book)).length).toBe(60)
  }, { maxRemindersPerSecond: 20 })

  const Singleton = notebook({}, { singletons: ["x"], onWake: () => note("awake") })
  story("are not needed by a singleton, which starts by itself and stays awake", [Singleton], function*() {
    yield* Effect.sleep(2_000)
    expect(yield* all(DurableActors.ids(Singleton))).toEqual(["x"])
    expect(yield* read(Singleton)).toEqual(["awake"])
  }, { sleepAfter: 100 })
})

describe("events", () => {
  const Book = notebook({ go: (self) => void self.publish("e"), delete: (self) => self.delete() }, { keptEvents: 3 })
  story("are numbered forever, and a subscriber behind the retention fails", [Book], function*() {
    const ref = yield* DurableActor.ref(Book, "x")
    const numbers = (n, options?) =>
      Effect.map(all(Stream.take(DurableActor.events(ref, options), n)), (events) => events.map(({ number }) => number))
    const live = yield* Effect.forkChild(numbers(5))
    yield* Effect.sleep(6_000)
    yield* Effect.replicateEffect(Effect.delay(run(Book, "go"), 10), 5)
    expect(yield* Fiber.join(live)).toEqual([1, 2, 3, 4, 5])
    expect(yield* numbers(3, { after: 2 })).toEqual([3, 4, 5])
    expect(yield* Effect.flip(numbers(1, { after: 1 }))).toMatchObject({ _tag: "EventsLost", first: 3, last: 5 })
    yield* run(Book, "delete")
    yield* Effect.sleep(61_000)
    expect(yield* Effect.flip(numbers(1, { after: 4 }))).toMatchObject({ first: 6, last: 5 })
    yield* run(Book, "go")
    expect(yield* numbers(1, { after: 5 })).toEqual([6])
  }, { lostAfter: 10_000 })
})

describe("dead letters", () => {
  const broken = { isBroken: true, keys: new Set() }
  const Book = notebook(
    {
      note: (text) => text === "poison" && broken.isBroken ? JSON.parse("{") : text,
      go: (self, _, Book) => {
        for (const text of ["a", "poison", "b"]) self.send(Book, "y", note(text))
        self.run(new Mail({ text: "m" }))
      }
    },
    { order: "relaxed" },
    (_, { key }) =>
      Effect.suspend(
        () => (broken.keys.add(key), broken.isBroken ? Effect.fail("down") : Effect.succeed(note("mailed")))
      )
  )
  story(
    "hold a message that always crashes and a job that always fails, until they are sent again",
    [Book],
    function*() {
      Object.assign(broken, { isBroken: true, keys: new Set() })
      yield* run(Book, "go")
      yield* Effect.sleep(3_000)
      expect(yield* read(Book, "y")).toEqual(["a", "b"])
      const letters = yield* all(DurableActors.deadLetters)
      expect(letters.map(({ message }) => message.text).sort()).toEqual(["m", "poison"])
      broken.isBroken = false
      for (const { key } of letters) {
        const resend = DurableActors.resend(key, { force: true }) // "b" has passed the message
        expect((yield* Effect.all([resend, resend], { concurrency: 2 })).sort())
          .toEqual([false, true])
      }
      yield* Effect.sleep(1_000)
      expect([yield* read(Book), yield* read(Book, "y"), broken.keys.size]).toEqual([
        ["mailed"],
        ["a", "b", "poison"],
        1
      ])
      expect(yield* all(DurableActors.deadLetters)).toEqual([])
    },
    { maxJobAttempts: 3, crashes: true }
  )
})

describe("a call from a job or a handler", () => {
  const Waiting = notebook(
    { go: (self) => self.run(new Mail({ text: "m" })) },
    {},
    () =>
      Effect.flatMap(
        ask(Account, "ann", new Balance()),
        (n) => n > 0 ? Effect.succeed(note("paid")) : Effect.fail("not yet")
      )
  )
  story("reads the present in each attempt", [Account, Waiting], function*() {
    yield* run(Waiting, "go")
    yield* Effect.delay(tell(Account, "ann", new Deposit({ amount: 1 })), 100)
    yield* Effect.sleep(1_000)
    expect(yield* read(Waiting)).toEqual(["paid"])
  })

  const Crashing = notebook({
    go: () =>
      Effect.andThen(tell(Account, "ann", new Deposit({ amount: 1 }), { once: "deposit" }), Effect.die("always"))
  })
  story("has its effect once, also after its dead letter was sent again", [Account, Crashing], function*() {
    yield* tell(Crashing, "x", new Do({ what: "go" }))
    yield* Stream.runForEach(DurableActors.deadLetters, ({ key }) => DurableActors.resend(key))
    yield* Effect.sleep(2_000)
    expect(yield* ask(Account, "ann", new Balance())).toBe(1)
  }, { crashes: true })
})

describe("self", () => {
  let amount = 0
  const Changing = notebook({
    again: (self) => (self.delete(), self.remind("r", { after: 100 }, note("anew"))),
    vary: () =>
      Effect.andThen(
        Effect.orDie(tell(Account, "ann", new Deposit({ amount: ++amount }), { once: "deposit" })),
        Effect.die("later")
      )
  })
  story("keeps a reminder that is set after the deletion", [Changing], function*() {
    yield* Effect.andThen(tell(Changing, "x", note("old")), run(Changing, "again"))
    yield* Effect.sleep(1_000)
    expect(yield* read(Changing)).toEqual(["anew"])
  })

  story("counts the first message of a name, although its later runs make others", [Account, Changing], function*() {
    amount = 0
    yield* tell(Changing, "x", new Do({ what: "vary" }))
    expect((yield* all(DurableActors.deadLetters))[0].cause).toMatch(/later/)
    expect([amount > 1, yield* ask(Account, "ann", new Balance())]).toEqual([true, 1])
  }, { crashes: true })

  const Book = notebook({
    fork: (self, _, Book) =>
      Effect.asVoid(
        Effect.forkScoped(Effect.delay(Effect.ignore(Effect.try(() => self.send(Book, "y", note("late")))), 50))
      ),
    wait: () => Effect.sleep(200)
  })
  story("does not let the fiber of an earlier step join the one that runs", [Book], function*() {
    yield* run(Book, "fork")
    yield* run(Book, "wait")
    yield* Effect.sleep(500)
    expect(yield* read(Book, "y")).toEqual([])
  })

  const Full = notebook({
    go: (self, _, Book) => {
      for (let i = 0; i < 4; i++) self.send(Book, "x", new Do({ what: "pass" }))
    },
    pass: (self, _, Book) => self.send(Book, "y", note("n"))
  })
  story("can send while it drains its own full outbox", [Full], function*() {
    yield* run(Full, "go")
    yield* Effect.sleep(1_000)
    expect(yield* read(Full, "y")).toHaveLength(4)
  }, { outboxCapacity: 4 })
})

const Throwing = notebook({ go: () => JSON.parse("{") })
it.effect("a crash of a durable actor fails a run of simulated nodes", () =>
  Effect.gen(function*() {
    const program = Effect.gen(function*() {
      const node = yield* (yield* Nodes.make()).start("a", alone([Throwing]))
      yield* node.run(tell(Throwing, "x", new Do({ what: "go" })))
    })
    const { exit } = yield* Deterministic.run(program, { seed: 1 })
    expect(String(exit)).toMatch(/NodeDefect/)
  }))

const Astray = notebook({ go: (self) => self.run(new Mail({ text: "m" })) }, {}, () => Effect.succeed(new Balance()))
story("a job that returns a message of another actor becomes a dead letter", [Astray], function*() {
  yield* run(Astray, "go")
  yield* Effect.sleep(500)
  expect((yield* all(DurableActors.deadLetters))[0].cause).toMatch(/Book has no message Balance/)
}, { maxJobAttempts: 1, crashes: true })

it("a declaration refuses what it would ignore", () => {
  const from = notebook({})
  expect(() => notebook({}, { singleton: ["x"] })).toThrow(/no option "singleton"/)
  expect(() => notebook({}, { singletons: "main" })).toThrow(/array of ids/)
  expect(() => notebook({}, { version: 2, migration: { from, state: (s) => s, messages: (m) => m } }))
    .toThrow(/no option "messages"/)
})
