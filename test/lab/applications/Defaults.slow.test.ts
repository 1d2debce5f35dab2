/** With default options, a check passes nothing that is empty, or that fails with the defaults of production. */
import { describe, expect, it } from "@effect/vitest"
import { Effect, Schedule } from "effect"
import { DurableActor } from "synod/durable"
import { ActorCheck } from "synod/lab"
import { check, execute, givesAsItIs as gives, go, is, next, put, Refuse, tell, Toy, work } from "./toys.js"

const { part, transaction } = DurableActor
const table = ActorCheck.table<number>("calls")
const repeated = "The real runtime has repeated this run"
const calm = { maxFaults: 0 }

describe("a claim that holds because nothing has happened", () => {
  const writes = { Go: () => "x" }

  it("is unknown if it misspells one of its ids, while the others hold", async () => {
    const always = {
      misspelt: (view: ActorCheck.View) => view.stateOf(Toy, "a").length + view.stateOf(Toy, "A").length < 2,
      ...is("a", "", "x")
    }
    const { claims, neverWritten } = await gives(check(writes, { always }), "unknown", /Toy "A".*Correct the id/)
    expect(claims.slice(0, 2).map(({ verdict }) => verdict)).toEqual(["unknown", "holds"])
    expect(neverWritten).toEqual([`Toy "A"`])
  })

  it.each<[string, (view: ActorCheck.View) => ReadonlyArray<unknown>]>([
    ["a table", (view) => view.entriesOf(table)],
    ["ids", (view) => view.idsOf(Toy)],
    ["events", (view) => view.eventsOf(Toy, "a")]
  ])("is unknown if it reads only %s that no run writes", (_, read) => {
    const clients = { ann: Effect.ignore(execute("a", new Refuse())) }
    return gives(
      check({}, { clients, always: { none: (view) => read(view).length === 0 } }),
      "unknown",
      "never written"
    )
  })

  it("is unknown if a client fails in each run", () =>
    gives(check({}, { clients: { ann: execute("a", new Refuse()) } }), "unknown", "the client ann succeeds in no run"))

  it("holds if the user accepts that, and the report says so", () =>
    gives(check(writes, { always: is("A", ""), allow: ["inactivity"] }), "holds", "which no message reaches"))

  it("may read an actor that refuses its messages, beside one that changes", () => {
    const ann = Effect.andThen(Effect.ignore(execute("b", new Refuse())), tell("a", go))
    const always = { fewer: (view: ActorCheck.View) => view.stateOf(Toy, "b") <= view.stateOf(Toy, "a") }
    return gives(check(writes, { clients: { ann }, always }), "holds")
  })
})

it("a search that a fixed bound has cut short is unknown, unless the user accepts that", async () => {
  const beats = check({
    Go: (self) => self.remind("beat", { every: "1 second" }, next),
    Next: (self) => self.send(Toy, "b", put(""))
  }, calm)
  await gives(beats, "unknown", "a fixed bound has cut the search short")
  await gives({ ...beats, allow: ["fixed bounds"] }, "holds", "does not repeat while two")
})

describe("the default timeouts", () => {
  it("end a handler after 30 seconds", async () => {
    const sleeping = (seconds: number) =>
      check({ Go: (self) => self.send(Toy, "b", next), Next: () => Effect.sleep(1_000 * seconds) }, calm)
    await gives(sleeping(29), "holds")
    await gives(sleeping(31), "violated", "stepTimeout", repeated)
  })

  it("end a job after 10 minutes", async () => {
    const sleeping = (minutes: number) =>
      check({ Go: (self) => self.run(work()), Work: () => Effect.sleep(60_000 * minutes) })
    await gives(sleeping(9), "holds")
    await gives(sleeping(11), "violated", "jobTimeout", repeated)
  })

  it("can end the only attempt of a job", () =>
    gives(check({ Go: (self) => self.run(work()), job: { retry: Schedule.recurs(0) } }), "violated", "jobTimeout"))
})

describe("the answer for a key", () => {
  const calls = {
    "an ask": Effect.flatMap(DurableActor.ref(Toy, "b"), DurableActor.ask(new Refuse(), { key: "k" })).pipe(
      Effect.catchTag("No", () => Effect.void)
    ),
    "a transaction": Effect.asVoid(transaction([part(Toy, "b", put("t")), part(Toy, "c", put("t"))], { key: "k" }))
  }
  const job = { retry: Schedule.spaced(1_000) }

  it.each(Object.entries(calls))("of %s expires before a later job repeats it", async (_, call) => {
    const later = check({
      Go: (self) => (self.run(work()), self.remind("again", { after: "2 days" }, next)),
      Next: (self) => self.run(work()),
      Work: () => call,
      job
    })
    await gives(later, "violated", "more than a day after the first call", "fails again and again", repeated)
  })

  it.each(Object.entries(calls))(
    "of %s lasts while the job that has made it can run again",
    (_, call) => gives(check({ Go: (self) => self.run(work()), Work: () => ActorCheck.mayFail(call), job }), "holds")
  )
})

describe("a crash, which makes all parts of a transaction run again,", () => {
  const count = (key: string) => () => table.update(key, (n = 0) => n + 1)
  const clients = { ann: transaction([part(Toy, "a", go), part(Toy, "b", next)]) }

  it("repeats what one part does outside", () => {
    const always = { once: (view: ActorCheck.View) => view.entriesOf(table).every(([, n]) => n < 2) }
    return gives(check({ Go: count("a") }, { clients, always }), "violated", repeated)
  })

  it("leaves the verdict open if two parts use an outside system", async () => {
    const always = {
      "not both": (view: ActorCheck.View) => view.entriesOf(table).reduce((sum, [, n]) => sum + n, 0) < 4
    }
    const both = check({ Go: count("a"), Next: count("b") }, { clients, always })
    await gives(both, "unknown", /Toy.Go and Toy.Next.*Let jobs make those changes/)
    await gives({ ...both, ...calm }, "holds")
  })
})
