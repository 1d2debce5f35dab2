/** A check explores what production can do, and nothing else. */
import { describe, it } from "@effect/vitest"
import { Cron, Effect, Schedule, Stream } from "effect"
import { DurableActor } from "synod/durable"
import { ActorCheck } from "synod/lab"
import {
  check,
  type Code,
  ends,
  execute,
  get,
  gives,
  go,
  is,
  next,
  pair,
  put,
  Refuse,
  tell,
  tellOnce,
  Toy,
  toy,
  work
} from "./toys.js"

const mails = ActorCheck.table<number>("mails")
const mail = (key = "ann") => Effect.asVoid(mails.update(key, (count = 0) => count + 1))
const mailOnce = (key: string) => Effect.asVoid(mails.add(key, 1))
const sent = ({ entriesOf }: ActorCheck.View) => entriesOf(mails).reduce((sum, [, count]) => sum + count, 0)
const oneMail = { always: { "one mail": (view: ActorCheck.View) => sent(view) <= 1 } }
const twice = { times: 1 }
const goAndNext = { clients: { ann: Effect.all([tell("a", go), tell("a", next)]) }, maxFaults: 0 }

describe("sends", () => {
  ends(
    "arrive once and in order between two actors",
    ["12"],
    check({
      Go: (self) => self.send(Toy, "b", next),
      Next: (self) => ["1", "2"].forEach((text) => self.send(Toy, "a", put(text)))
    })
  )
  ends(
    "of different actors have no order",
    ["bc", "cb"],
    check({
      Go: (self) => ["b", "c"].forEach((id) => self.send(Toy, id, next)),
      Next: (self) => self.send(Toy, "a", put(self.id))
    })
  )
  pair(
    "are overtaken by way of a third actor",
    `from Toy "c"`,
    (hasBug) =>
      check(
        {
          Go: (self) => [self.send(Toy, "b", put("1")), self.send(Toy, hasBug ? "c" : "a", next)],
          Next: (self) => self.send(Toy, "b", put("2"))
        },
        { atEnd: is("b", "12") }
      )
  )
  ends(
    "are not overtaken by an ask of a later step",
    ["1"],
    check({
      Go: (self) => self.send(Toy, "b", put("1")),
      Next: () => get("b")
    }, goAndNext)
  )
  ends(
    "are overtaken by an ask of their own step",
    [""],
    check({ Go: (self) => (self.send(Toy, "b", put("1")), get("b")) })
  )
})

describe("reminders", () => {
  const both = (first: DurableActor.When, second: DurableActor.When): Code => ({
    Go: (self) => [self.remind("z", first, put("1")), self.remind("y", second, put("2"))]
  })
  const inTwoSteps = (first: DurableActor.When, second: DurableActor.When) =>
    check({
      Go: (self) => self.remind("z", first, put("1")),
      Next: (self) => self.remind("y", second, put("2"))
    }, goAndNext)
  const [minute, hour] = [{ after: "1 minute" }, { after: "1 hour" }] as const
  const [may, june] = [{ at: new Date("2031-05-01") }, { at: new Date("2031-06-01") }]

  ends("of one step keep the order of their delays", ["21"], check(both(hour, minute)))
  ends("of one step keep the order of their dates", ["12"], check(both(may, june)))
  ends("of two steps keep the order of their dates", ["12"], inTwoSteps(may, june))
  ends("that are set later and last longer come later", ["12"], inTwoSteps(minute, hour))
  ends("that are set later and last less have no order", ["12", "21"], inTwoSteps(hour, minute))
  ends(
    "of two actors have no order",
    ["ab", "ba"],
    check(
      {
        Go: (self) => self.remind("z", self.id === "a" ? minute : hour, next),
        Next: (self) => self.send(Toy, "a", put(self.id))
      },
      { clients: { ann: Effect.all([tell("a", go), tell("b", go)]) }, maxFaults: 0 }
    )
  )
  ends(
    "replace one of the same name",
    ["2", "12"],
    check({
      Go: (self) => self.remind("z", minute, put("1")),
      Next: (self) => self.remind("z", hour, put("2"))
    }, goAndNext)
  )
  pair(
    "fire unless they are cancelled",
    `from its reminder "expiry"`,
    (hasBug) =>
      check(
        {
          Go: (self) => self.remind("expiry", hour, put(" and expired")),
          Next: (self) => (hasBug || self.cancel("expiry"), "sold")
        },
        { ...goAndNext, atEnd: is("a", "sold") }
      )
  )
  for (
    const [name, when] of Object.entries({ every: { every: 60_000 }, cron: { cron: Cron.parseUnsafe("0 8 * * *") } })
  ) {
    pair(
      `with ${name} repeat until they are cancelled`,
      `"xx" → "xxx"`,
      (hasBug) =>
        check(
          {
            Go: (self) => self.remind("tick", when, next),
            Next: (self, state) => (hasBug || state === "" || self.cancel("tick"), `${state}x`)
          },
          { always: is("a", "", "x", "xx") }
        )
    )
  }
  it("are counted by maxReminders, which says nothing of the future", async () => {
    const ticking = check({ Go: (self) => self.remind("tick", { every: "1 hour" }, put("x")) }, { maxReminders: 2 })
    const few = is("a", "", "x", "xx")
    await gives({ ...ticking, always: few }, "holds", "at most 2 reminders")
    await gives({ ...ticking, always: few, maxReminders: 3 }, "violated")
    await gives({ ...ticking, atEnd: few }, "unknown", "maxReminders")
    await gives({ ...ticking, eventually: few }, "unknown", "maxReminders")
  })
})

describe("jobs", () => {
  const Go: Code["Go"] = (self) => self.run(work(), { name: "mail" })
  const endless = { retry: Schedule.spaced("1 second") }
  const onGiveUp = () => put("given up")
  const mailsUnlessGivenUp = (view: ActorCheck.View) => view.stateOf(Toy, "a") !== "given up" || sent(view) === 0

  ends(
    "deliver their results once, in any order",
    ["12", "21"],
    check({
      Go: (self) => [self.run(work("1")), self.run(work("2"))],
      Work: ({ text }) => Effect.succeed(put(text))
    })
  )
  pair(
    "run again after a failover, with the same key",
    "AGAIN",
    (hasBug) => check({ Go, Work: (_, { key }) => hasBug ? mail(key) : mailOnce(key) }, oneMail)
  )
  pair(
    "run again after a lost answer, which needs no fault",
    "its answer is lost",
    (hasBug) =>
      check(
        { Go, job: endless, Work: (_, { key }) => ActorCheck.mayFail(hasBug ? mail(key) : mailOnce(key)) },
        { ...oneMail, maxFaults: 0 }
      )
  )
  pair("run on two hosts at once", "another host", (hasBug) =>
    check({
      Go,
      Work: () => hasBug ? Effect.flatMap(mails.get("ann"), (count) => count ? Effect.void : mail()) : mailOnce("ann")
    }, oneMail))
  pair(
    "make a call once for each name, whatever their attempts leave out",
    "violated: claim",
    (hasBug) =>
      check(
        {
          Go,
          job: endless,
          Work: () =>
            Effect.gen(function*() {
              const text = yield* ActorCheck.choose("1", "2")
              if (hasBug || text === "1") yield* Effect.orDie(tellOnce("b", put(text), "first"))
              yield* Effect.orDie(tellOnce("b", put("2"), "second"))
              yield* ActorCheck.mayFail(Effect.void)
            })
        },
        { always: is("b", "", "1", "2", "12", "21"), maxFaults: 0 }
      )
  )
  it("are given up at once if their result cannot be stored", () =>
    gives(
      check(
        { Go, job: { ...endless, onGiveUp }, Work: () => Effect.succeed(Object.assign(put(""), { text: 1 })) },
        { allow: ["crashes"], atEnd: is("a", "given up"), maxFaults: 0 }
      ),
      "holds"
    ))
  pair("have different keys", "one mail", (hasBug) =>
    check({
      Go: (self) => [self.run(work()), self.run(work())],
      Work: (_, { id, key }) => mailOnce(hasBug ? key : id)
    }, oneMail))
  pair(
    "become dead letters without onGiveUp",
    "violated: no dead letters",
    (hasBug) => check({ Go, job: hasBug ? {} : { onGiveUp }, Work: () => ActorCheck.mayFail(Effect.void) })
  )
  pair(
    "may have had their effect when they are given up",
    "given up",
    (hasBug) =>
      check(
        { Go, job: hasBug ? { onGiveUp } : endless, Work: () => ActorCheck.mayFail(mailOnce("ann")) },
        { always: { mailsUnlessGivenUp } }
      )
  )
  pair(
    "are given up after their timeouts",
    "no answer in time",
    (hasBug) =>
      check(
        { Go, job: { onGiveUp, timeout: hasBug ? "1 second" : undefined }, Work: () => mailOnce("ann") },
        { always: { mailsUnlessGivenUp } }
      )
  )
  pair(
    "make as many attempts as their Schedule allows",
    "attempt 3",
    (hasBug) =>
      check(
        { Go, job: { onGiveUp, retry: Schedule.recurs(hasBug ? 2 : 1) }, Work: () => ActorCheck.mayFail(mail()) },
        { always: { "two mails": (view) => sent(view) <= 2 }, maxFaults: 0 }
      )
  )
  ends(
    "that have ended deliver their result also after cancelJob",
    ["-", "1-", "-1"],
    check({
      Go,
      Next: (self, state) => (self.cancelJob("mail"), `${state}-`),
      Work: () => Effect.succeed(put("1"))
    }, goAndNext)
  )
  pair(
    "may have their effect after cancelJob",
    "cancels the job",
    (hasBug) =>
      check(
        {
          Go,
          Next: (self) => [self.cancelJob("mail"), self.run(work("undo"))],
          Work: ({ text }) =>
            text === "" ? mailOnce("ann") : Effect.asVoid(mails.update("ann", () => hasBug ? undefined : 0))
        },
        { ...goAndNext, atEnd: { "no mail": (view) => sent(view) === 0 } }
      )
  )
  pair(
    "that can only fail are a deadlock",
    "fails again and again",
    (hasBug) =>
      check({ Go, job: endless, Work: () => hasBug ? Effect.fail("no such address") : ActorCheck.mayFail(Effect.void) })
  )
  ends(
    "get each value of choose",
    ["1", "2", "3"],
    check({ Go, Work: () => Effect.map(ActorCheck.choose("1", "2", "3"), put) })
  )
  ends("call an actor once in all their attempts", ["1"], check({ Go, Work: () => tellOnce("a", put("1")) }))
  ends(
    "cause webhooks, which may repeat and overtake the result",
    ["wr", "rw", "wwr", "wrw", "rww"],
    check({
      Go,
      Work: (_, { key }) =>
        Effect.gen(function*() {
          if (yield* mails.add(key, 1)) yield* ActorCheck.notify(Toy, "a", put("w"))
          return put("r")
        })
    })
  )
})

describe("calls", () => {
  const calling = (ann: ActorCheck.Options["clients"][string], maxFaults = 1) =>
    check({}, { clients: { ann }, maxFaults })
  const [one, two] = [tell("a", put("1")), tell("a", put("2"))]

  ends("in sequence keep their order", ["12"], calling(Effect.all([one, two]), 0))
  ends("at the same time have no order", ["12", "21"], calling(Effect.all([one, two], { concurrency: 2 }), 0))
  ends(
    "with an unknown outcome are lost, or arrive late",
    ["1", "2", "12", "21"],
    calling(Effect.all([Effect.ignore(one), two]))
  )
  ends("that are refused never arrive", ["", "1", "2"], calling(Effect.catchTag(one, "Refused", () => two)))
  ends(
    "arrive after a timeout of the caller",
    ["1", "2", "", "12", "21"],
    calling(
      Effect.raceFirst(one, Effect.as(Effect.sleep(100), "late")).pipe(
        Effect.flatMap((result) => result === "late" ? two : Effect.void)
      )
    )
  )
  pair("that are repeated need a key", "OutcomeUnknown", (hasBug) => ({
    ...calling(Effect.retry(tell("a", put("1"), hasBug ? undefined : "key"), twice)),
    atEnd: is("a", "1")
  }))
  pair("with another message need another key", "used key", (hasBug) => ({
    ...calling(Effect.all([tell("a", put("1"), "first"), tell("a", put("2"), hasBug ? "first" : "second")]), 0),
    atEnd: is("a", "12")
  }))
  ends("fail as often as maxFaults allows", ["1", "11", "111"], calling(Effect.retry(one, { times: 5 }), 2))
  pair("of two clients interleave", "from bob", (hasBug) => {
    const take = hasBug ? Effect.flatMap(get("a"), (state) => state === "" ? one : Effect.void) : tell("a", go)
    return check({ Go: (_, state) => state || "1" }, { clients: { ann: take, bob: take }, always: is("a", "", "1") })
  })
  ends(
    "carry their caller",
    ["bank"],
    check({ Go: (self) => self.caller }, { clients: { ann: ActorCheck.notify(Toy, "a", go, { caller: "bank" }) } })
  )
})

describe("a handler", () => {
  pair(
    "runs again after a failover",
    "loses its host",
    (hasBug) =>
      check({
        Go: (self) => hasBug ? mail() : self.run(work()),
        Work: (_, { key }) => mailOnce(key),
        stepTimeout: Infinity
      }, oneMail)
  )
  it("that runs again does not repeat its calls", () =>
    gives(check({ Go: () => tellOnce("b", put("1")) }, { atEnd: is("b", "1") }), "holds"))
  it("that runs again does not repeat a call that took effect at its second try", () => {
    // the first message stores its actor, and so would use up its key
    const first = Effect.all([tellOnce("b", put("0")), tellOnce("b", next), get("b")])
    const again = Effect.andThen(tellOnce("b", put("1")), tellOnce("b", next))
    const code: Code = {
      Go: () => Effect.flatMap(first, ([, , state]) => state === "0" ? again : Effect.void),
      Next: (_, state) => state === "0" ? state : `${state}2`
    }
    // a late Put can arrive between Next and Get, and Next then has no effect at all
    return gives(check(code, { atEnd: is("b", "01", "012") }), "holds")
  })
  pair(
    "that crashes keeps its calls, and loses its sends",
    "CRASHES",
    (hasBug) =>
      check(
        {
          Go: (self) =>
            Effect.andThen(
              hasBug ? tellOnce("b", put("1")) : Effect.sync(() => self.send(Toy, "b", put("1"))),
              Effect.die("oops")
            )
        },
        { allow: ["dead letters"], atEnd: is("b", "") }
      )
  )
  ends(
    "that waits keeps other messages out",
    ["12", "21"],
    check(
      { Go: (_, state) => Effect.as(get("b"), `${state}1`) },
      { clients: { ann: tell("a", go), bob: tell("a", put("2")) }, maxFaults: 0 }
    )
  )
})

describe("onWake", () => {
  const onWake = () => next

  ends(
    "runs before the first message",
    ["wg"],
    check({ onWake, Next: (_, state) => `${state}w`, Go: (_, state) => `${state}g` }, { maxFaults: 0 })
  )
  pair(
    "runs again after a sleep",
    "sleeps",
    (hasBug) =>
      check(
        { onWake, Next: (_, state) => hasBug ? `${state}w` : "w" },
        { clients: { ann: Effect.all([get("a"), get("a")]) }, always: is("a", "", "w") }
      )
  )
  pair(
    "runs without a caller only in a singleton",
    "violated: claim",
    (hasBug) =>
      check({ onWake, singletons: hasBug ? ["b"] : ["a"], Next: () => "w" }, { clients: {}, atEnd: is("a", "w") })
  )
  ends(
    "of a singleton runs again on another host",
    ["w", "ww"],
    check({ onWake, singletons: ["a"], Next: (_, state) => `${state}w` }, { clients: {} })
  )
  for (const [name, states] of [["leaves", ["1"]], ["cancels", ["1", "11"]]]) {
    const Next = (self, state) => {
      if (state !== "") return
      if (name === "cancels") self.cancelJob("j")
      self.run(work(), { name: "j" })
    }
    const code = { onWake, singletons: ["a"], Next, Work: () => Effect.succeed(put("1")) }
    ends(`${name} a named job whose result may be on its way`, states, check(code, { clients: {} }))
  }
})

describe("a failure that needs no claim", () => {
  const crash = () => Effect.die(new Error("oops"))
  const askEachOther: Code = { Go: (self) => Effect.ignore(get(self.id === "a" ? "b" : "a")) }
  const clients = { ann: tell("a", go), bob: tell("b", go) }

  pair(
    "is a dead letter, unless that is allowed",
    /no dead letters.*Toy.Next.*oops/,
    (hasBug) =>
      check(
        { Go: (self) => self.send(Toy, "b", next), Next: crash },
        { allow: hasBug ? ["crashes", "deadlocks"] : ["dead letters"] }
      )
  )
  pair(
    "is a crash, unless that is allowed",
    /no crashes.*Toy.Go.*oops/,
    (hasBug) =>
      check({ Go: crash }, { clients: { ann: execute("a", go) }, allow: hasBug ? ["dead letters"] : ["crashes"] })
  )
  pair(
    "is a cycle of asks, unless that is allowed",
    "no deadlocks",
    (hasBug) => check(askEachOther, { clients, allow: hasBug ? [] : ["deadlocks"] })
  )
  pair(
    "is an ask of an actor to itself",
    "would wait for itself",
    (hasBug) => check({ Go: () => Effect.ignore(get(hasBug ? "a" : "b")) })
  )
  pair("is a job that never ends", "waits forever", (hasBug) =>
    check({
      Go: (self) => self.run(work()),
      job: { timeout: hasBug ? Infinity : "1 second", onGiveUp: () => next },
      Work: () => Effect.never
    }))
  pair(
    "is an error of a client that no call has caused",
    /no failed clients.*ann.*oops/,
    (hasBug) => check({}, { clients: { ann: Effect.andThen(get("a"), hasBug ? crash() : execute("a", new Refuse())) } })
  )
})

describe("events, collections and delete", () => {
  const Go: Code["Go"] = (self) => [self.publish("1"), self.publish("2")]
  const copy = (after?: number) =>
    Effect.flatMap(
      DurableActor.ref(Toy, "a"),
      (ref) => Stream.runForEach(DurableActor.events(ref, { after }), ({ event }) => tell("b", put(event)))
    )
  const copied = (after?: number) => ({
    clients: { ann: tell("a", go), bob: copy(after) },
    atEnd: is("b", "12"),
    allow: ["deadlocks"] as const, // bob never ends
    maxFaults: 0
  })

  pair(
    "a claim reads the events",
    "publishes",
    (hasBug) =>
      check(
        { Go },
        {
          clients: { ann: Effect.retry(tell("a", go, hasBug ? undefined : "key"), twice) },
          atEnd: { "published once": ({ eventsOf }) => eventsOf(Toy, "a").join() === "1,2" }
        }
      )
  )
  pair(
    "a subscriber without a number misses earlier events",
    "violated: claim",
    (hasBug) => check({ Go }, copied(hasBug ? undefined : 0))
  )
  pair(
    "a subscriber can fall behind keptEvents",
    "cannot continue after event 0",
    (hasBug) => check({ Go, keptEvents: hasBug ? 1 : 2 }, copied(0))
  )
  ends(
    "a step reads the rows of earlier steps, in the order of their keys",
    ["2,y,10,x"],
    check({
      Go: ({ collections: { rows } }) => [rows.set(10, "x"), rows.set(2, "y"), rows.set(3, "z")],
      Next: ({ collections: { rows } }) => (rows.remove(3), Effect.map(rows.range({}), String))
    }, goAndNext)
  )
  pair("delete removes the state, the rows and the reminders", "violated: nothing is left", (hasBug) =>
    check({
      Go: (self) => (self.collections.rows.set(1, "x"), self.remind("z", { after: "1 hour" }, put("1")), "open"),
      Next: (self) => hasBug ? "" : self.delete()
    }, {
      ...goAndNext,
      atEnd: { "nothing is left": ({ idsOf, rowsOf }) => rowsOf(toy(), "a", "rows").size + idsOf(Toy).length === 0 }
    }))
  ends(
    "the result of a job brings a deleted actor back",
    ["", "1"],
    check({
      Go: (self) => (self.run(work()), "open"),
      Next: (self) => self.delete(),
      Work: () => Effect.succeed(put("1"))
    }, goAndNext)
  )
})
