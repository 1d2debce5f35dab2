/** Programs with a bug that a simpler model would hide. */
/* oxlint-disable no-restricted-properties, house/no-wall-clock -- the check intercepts Date */
import { describe, it } from "@effect/vitest"
import { Cron, Effect, Queue, Schedule, Schema, Semaphore, Stream } from "effect"
import { Actor, DurableActor } from "synod/durable"
import { ActorCheck } from "synod/lab"
import { inSoak, isSoak } from "../../scale.js"
import { check, type Code, ends, get, gives, go, is, next, pair, put, tell, tellOnce, Toy, work } from "./toys.js"

const { choose, mayFail } = ActorCheck
const table = ActorCheck.table<number>("table")
const Go: Code["Go"] = (self) => self.run(work())
const [minute, day] = [60_000, 86_400_000]
const calm = { maxFaults: 0, maxStates: 5_000 }
const goAndNext = { ...calm, clients: { ann: Effect.all([tell("a", go), tell("a", next)]) } }
const twoActors = { ...calm, clients: { ann: tell("a", go), bob: tell("b", next) } }
const always = { good: ({ stateOf }: ActorCheck.View) => stateOf(Toy, "a") !== "bad" }
const bad = (isBad: boolean) => isBad ? "bad" : ""
const forever = { retry: Schedule.spaced(minute) }
const eventOf = (id: string, after?: number) =>
  Effect.flatMap(DurableActor.ref(Toy, id), (ref) => Stream.runHead(DurableActor.events(ref, { after })))

const unknown = (name: string, sign: string | RegExp, code: Code, options: Partial<ActorCheck.Options> = calm) =>
  it(name, () => gives(check(code, options), "unknown", sign))

describe("timeouts and interruptions", () => {
  pair(
    "a stub outlasts the stepTimeout",
    "stepTimeout",
    (hasBug) =>
      check(
        { Go: () => choose("x"), stepTimeout: hasBug ? 500 : Infinity },
        {
          clients: {
            ann: Effect.flatMap(DurableActor.ref(Toy, "a"), DurableActor.execute(go)).pipe(
              Effect.catchTag("StepFailed", () => Effect.die("too slow"))
            )
          }
        }
      )
  )
  ends(
    "each stub under a timeout can be the slow one",
    ["", "x", "xy"],
    check({
      Go: () => {
        let seen = ""
        const all = Effect.forEach(["x", "y"], (one) => Effect.map(choose(one), () => seen += one))
        return Effect.map(Effect.timeoutOption(all, 500), () => seen)
      }
    })
  )
  unknown(
    "a handler has a finalizer",
    "Toy.Go goes on after an interruption",
    { Go: () => Effect.onInterrupt(table.get("x"), () => table.add("undone", 1)) },
    {}
  )
  unknown("a handler sleeps longer than its caller waits", "Toy.Go sleeps beyond", { Go: () => Effect.sleep(20_000) })
  it("a loop does not return", async () => {
    const spin = Effect.sync(() => {
      for (;;);
    })
    await gives(check({}), "holds")
    await gives(check({ Go: () => spin }, { timeout: 8_000 }), "unknown", "Toy.Go has not returned")
    await gives(check({ Go: () => choose("bad") }, { always }), "violated")
  })
})

describe("errors", () => {
  class HttpError extends Error {
    readonly #status: number
    constructor(status: number) {
      super("failed")
      this.#status = status
    }
    get status() {
      return this.#status
    }
  }
  pair("that differ in a private field", "violated: no dead letters", (hasBug) => {
    const passing = Schedule.while(Schedule.forever, ({ input }) => (input as HttpError).status >= 500)
    return check({
      Go,
      Work: () =>
        Effect.flatMap(
          choose(200, 503, hasBug ? 400 : 502),
          (status) => status === 200 ? Effect.void : Effect.fail(new HttpError(status))
        ),
      job: { retry: Schedule.min([Schedule.recurs(6), passing]) }
    }, calm)
  })
  pair(
    "of a reused key",
    "violated: no failed clients",
    (hasBug) => check({}, { clients: { ann: Effect.all([tell("a", go, "k"), tell("a", next, hasBug ? "k" : "l")]) } })
  )
  unknown(
    "in a fiber that nobody joins",
    "one of its fibers has crashed",
    {},
    { clients: { ann: Effect.andThen(Effect.forkChild(Effect.die("wrong")), tell("a", go)) } }
  )
})

describe("a stored clock", () => {
  const stored = { ...goAndNext, clock: "stored" } as const
  const decides = "does more with the time"
  it("is the user's assumption", () =>
    gives(check({ Go: () => `at ${Date.now()}` }, stored), "holds", "you declare that"))
  unknown("gives a job its key", "makes a key", {
    Go: (self) => self.run(work(`pay_${Date.now()}`)),
    Work: ({ text }) => Effect.asVoid(table.add(text, 1))
  }, stored)
  unknown("is compared in a table", decides, {
    Go: () => Effect.all([table.add("x", Date.now()), table.add("y", Date.now())]),
    Next: () => Effect.zipWith(table.get("x"), table.get("y"), (x, y) => bad(x! < y!))
  }, stored)
  unknown(
    "is compared in answers",
    decides,
    { Go: () => String(Date.now()), Next: () => Effect.zipWith(get("b"), get("c"), (x, y) => bad(x < y)) },
    { ...stored, clients: { ann: Effect.all([tell("b", go), tell("c", go), tell("a", next)]) } }
  )
  unknown("measures a request", decides, {
    Go: () => {
      const start = Date.now()
      return Effect.map(table.get("x"), () => bad(Date.now() - start > minute))
    }
  }, stored)
})

describe("a clock that moves", () => {
  const lastMinute: Code = {
    Go: () => String(Date.now() + day),
    Next: (_, end) => bad(Math.ceil((Number(end) - Date.now()) / minute) === 1)
  }
  if (isSoak) {
    it("visits the window before a deadline", async () => {
      await gives(check(lastMinute, { ...goAndNext, always, clock: "stored" }), "unknown")
      await gives(check(lastMinute, { ...goAndNext, always, clock: [day, minute] }), "violated")
    })
  }
  for (
    const [name, date, isBad] of [
      ...inSoak(["a weekday", "2030-01-06", () => new Date().getUTCDay() === 0] as const),
      ["a sale before its start", "2027-01-20", () => Math.abs(Date.now() - Date.parse("2027-01-20")) < day]
    ] as const
  ) {
    it(`needs a date for ${name}`, async () => {
      const options = check({ Go: () => bad(isBad()) }, { ...calm, always })
      await gives({ ...options, clock: [minute] }, "unknown", "uses the calendar or a fixed date")
      await gives({ ...options, clock: [new Date(date)] }, "violated")
    })
  }
  it("lets an older result of a job come last", () => {
    const Work = () => Effect.suspend(() => Effect.as(mayFail(Effect.void), put(`${Date.now()} `)))
    const sorted = ({ stateOf }: ActorCheck.View) => {
      const [first, second] = stateOf(Toy, "a").split(" ")
      return !second || first! <= second
    }
    return gives(
      check({ Go, Next: Go, Work, job: forever }, { ...goAndNext, clock: [], maxClockJumps: 1, always: { sorted } }),
      "violated"
    )
  })
})

describe("chance", () => {
  const keyed: Code = { Go: () => table.add(Math.random().toString(36), 1) }
  unknown("makes a key", "from a random fraction", keyed, { random: [0.5] })
  it("makes a declared id", () => gives(check({ ...keyed, stepTimeout: Infinity }, { random: "ids" }), "holds"))
  it.for(["stored", "new"])("orders %s rows", (kind) => {
    class Add extends Actor.Message("Add") {}
    const collections = { rows: DurableActor.map(Schema.String, Schema.Int) }
    const List = DurableActor.make("List", { messages: [Add], collections, state: Schema.Int, initial: () => 0 })
      .on(({ collections: { rows } }) => ({
        Add: (n) => {
          if (n === 0) { for (const one of [1, 2]) rows.set(crypto.randomUUID(), one) }
          return Effect.as(rows.range({ limit: n === (kind === "new" ? 0 : 1) ? 1 : 2 }), n + 1)
        }
      }))
    const add = Effect.flatMap(DurableActor.ref(List, "a"), DurableActor.tell(new Add()))
    return gives(
      { ...calm, actors: [List], clients: { ann: Effect.all([add, add]) } },
      "unknown",
      "order of random ids"
    )
  })
  unknown("decides", "branches on a random", { Go: () => bad(Math.random() < 0.001) }, { random: "ids" })
})

describe("state", () => {
  const key = Symbol("seen")
  const box: Record<symbol, boolean> = {}
  unknown("under a symbol", "changes `box`", { Go: () => box[key] = true })
  unknown("under a global symbol", "changes `globalThis", { Go: () => Reflect.set(globalThis, key, true) })
  unknown("in the environment", "changes `process.env`", { Go: () => process.env["TOY_HAS_RUN"] = "yes" })
  const offer = Queue.offer(Effect.runSync(Queue.unbounded<number>()), 1)
  unknown("in the Queue of an Effect", "`offer`", { Go: () => offer })
  const permits = Semaphore.makeUnsafe(1)
  unknown("in a Semaphore", "Set `concurrency`", {
    Go,
    Work: () => permits.withPermits(1)(Effect.asVoid(table.get("x")))
  })
})

describe("work without an end", () => {
  pair(
    "puts off a longer reminder, but no shorter one",
    "violated: claim",
    (hasBug) =>
      check(
        {
          Go: (self) => self.remind("flush", { after: hasBug ? day : 1_000 }, put("x")),
          Next: (self) => (self.send(Toy, "a", go), self.remind("tick", { after: minute }, next)),
          Put: () => "flushed"
        },
        { ...twoActors, eventually: is("a", "flushed") }
      )
  )
  describe("with longer reminders", () => {
    const putOff = `may put off the reminder Toy "a" "flush" forever`
    const flushed = { ...calm, eventually: is("a", "flushed") }
    const Put = () => "flushed"
    /** Each ticker puts off the flush of its target once a minute. */
    const ticking = (after: number, targets: Record<string, string>, more?: Code["Go"]) =>
      check(
        {
          Go: (self, state) => (self.remind("flush", { after }, put("")), more?.(self, state)),
          Next: (self) => (self.send(Toy, targets[self.id]!, go), self.remind("tick", { after: minute }, next)),
          Put
        },
        { ...flushed, clients: { ann: Effect.forEach(Object.keys(targets), (id) => tell(id, next)) } }
      )
    const staggered = ticking(45_000, { b: "a", c: "a" })
    it("is undecided if they can take turns", () => gives(staggered, "unknown", putOff, "only if it is not pending"))
    it("holds if they must leave a gap", async () => {
      await gives(ticking(59_000, { b: "a" }), "holds")
      await gives(ticking(45_000, { b: "a", c: "d" }), "holds")
      await gives(ticking(29_000, { b: "a", c: "a" }), "holds")
    })
    it("holds if no claim needs the short one", () => gives({ ...staggered, eventually: is("b", "") }, "holds"))
    unknown("is undecided if one actor has them all", putOff, {
      Go: (self) => ["one", "two"].forEach((name, i) => self.remind(name, { after: i * 30_000, every: minute }, next)),
      Next: (self) => self.remind("flush", { after: 45_000 }, put("")),
      Put
    }, flushed)
    unknown("is undecided if each round cancels the short one", putOff, {
      Go: (self) => (self.remind("flush", { after: 1_000 }, put("")), self.run(work())),
      Work: () => Effect.succeed(next),
      Next: (self) => (self.cancel("flush"), self.remind("tick", { after: minute }, go)),
      Put
    }, flushed)
    it("knows how often a cron fires", async () => {
      const at = (cron: string) =>
        check({
          Go: (self) => self.remind("tick", { cron: Cron.parseUnsafe(cron) }, next),
          Next: (self) => self.remind("flush", { after: 10 * minute }, put("")),
          Put
        }, flushed)
      await gives(at("*/5 * * * *"), "unknown", putOff)
      await gives(at("0 8 * * *"), "holds")
    })
    it("holds with a deadline that stays", () =>
      gives(
        ticking(
          45_000,
          { b: "a", c: "a" },
          (self, state) => state || (self.remind("last", { after: day }, put("")), "set")
        ),
        "holds"
      ))
  })
  for (const name of [undefined, "ping"]) {
    it(`repeats ${name === undefined ? "a" : "a named"} job within a stated bound`, () =>
      gives(
        check(
          {
            Go: (self) => self.remind("tick", { every: minute }, next),
            Next: (self) => self.run(work(), name === undefined ? {} : { name }),
            Work: () => Effect.succeed(put("")),
            Put: () => "synced"
          },
          { ...calm, eventually: is("a", "synced") }
        ),
        "holds",
        "does not repeat while"
      ))
  }
  it("replaces a job before its sleep ends", async () => {
    const sleeping = (millis: number) =>
      check(
        {
          Go: (self) => self.remind("tick", { every: minute }, next),
          Next: (self) => self.run(work(), { name: "sync" }),
          Work: () => Effect.delay(Effect.succeed(put("")), millis),
          Put: () => "synced"
        },
        { ...calm, eventually: is("a", "synced") }
      )
    await gives(sleeping(2 * minute), "unknown", "may put off the job Toy.Work forever")
    await gives(sleeping(1_000), "holds")
  })
  pair("is a deadlock in a job of several requests", "fails again and again", (hasBug) =>
    check({
      Go,
      Work: () =>
        Effect.asVoid(Effect.all([table.get("x"), table.get("y"), hasBug ? Effect.fail(400) : mayFail(Effect.void)])),
      job: forever
    }))
  const beside = (isStuck: boolean): Code => ({
    Go: () => isStuck ? Effect.never : table.get("x"),
    stepTimeout: Infinity,
    Next: (self, state) => (self.remind("tick", { after: minute }, next), Effect.as(get("c"), state === "" ? "x" : ""))
  })
  const toggling: Code["Next"] = (
    self,
    state
  ) => (self.remind("tick", { after: minute }, next), state === "" ? "x" : "")
  pair(
    "hides no other deadlock",
    "Toy.Go waits forever",
    (hasBug) => check({ ...beside(hasBug), Next: toggling }, twoActors)
  )
  it("hides none if it is cut short", async () => {
    await gives(check(beside(true), { ...twoActors, maxReminders: 1 }), "unknown", "Toy.Go waits forever")
    await gives(check(beside(false), { ...twoActors, maxReminders: 1 }), "holds")
  })
  pair(
    "is a deadlock in a client that has missed its event",
    "waits forever for an event",
    (hasBug) =>
      check(
        { Go: (self) => self.publish("done") },
        { ...calm, clients: { ann: Effect.andThen(tell("a", go), eventOf("a", hasBug ? undefined : 0)) } }
      )
  )
  it("is no deadlock in a watcher with a timeout", () =>
    gives(check({}, { clients: { ann: tell("a", go), bob: Effect.timeoutOption(eventOf("a"), day) } }), "holds"))
  unknown("may take all places of a node", "Raise its concurrency", {
    Go,
    Next: (self) => self.publish("done"),
    Work: (_, { id }) =>
      id === "a" ? Effect.asVoid(Effect.all([tellOnce("b", go), eventOf("b", 0)])) : Effect.succeed(next),
    job: { concurrency: 1 }
  })
})
