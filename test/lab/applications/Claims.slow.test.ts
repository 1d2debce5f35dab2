/** The kinds of claims, the options of a check, and its report. */
import { describe, expect, it } from "@effect/vitest"
import { Effect, Schedule } from "effect"
import { ActorCheck } from "synod/lab"
import { check, type Code, get, gives, go, is, next, pair, put, tell, Toy, toy, work } from "./toys.js"

const Go: Code["Go"] = (self) => self.remind("tick", { every: "1 minute" }, next)
const blinking: Code = { Go, Next: (_, state) => state === "on" ? "off" : "on" }
const passing: Code = { Go: (self) => (self.send(Toy, "a", next), "busy"), Next: () => "done" }

describe("claims", () => {
  pair(
    "always sees each state, and atEnd only the last",
    "busy",
    (hasBug) => check(passing, { [hasBug ? "always" : "atEnd"]: is("a", "", "done") })
  )
  pair(
    "always sees the first state",
    "violated: claim",
    (hasBug) => check(passing, { always: is("a", "busy", "done", ...hasBug ? [] : [""]) })
  )
  pair(
    "atEnd needs runs that end",
    "violated: each run ends",
    (hasBug) => check(blinking, { [hasBug ? "atEnd" : "eventually"]: is("a", "on") })
  )
  pair(
    "eventually must become true again",
    "nothing is left to do",
    (hasBug) => check(passing, { eventually: is("a", hasBug ? "busy" : "done") })
  )
  pair(
    "eventually fails in a cycle",
    "forever",
    (hasBug) => check(blinking, { eventually: is("a", hasBug ? "" : "off") })
  )
  pair(
    "eventually fails if a reminder changes nothing",
    "forever",
    (hasBug) => check({ Go, Next: () => hasBug ? "" : "done" }, { eventually: is("a", "done") })
  )
  pair(
    "a cycle does not starve a send",
    "forever",
    (hasBug) =>
      check(
        { ...blinking, Go: (self, state) => [Go(self, state), self.send(Toy, hasBug ? "c" : "b", put("done"))] },
        { eventually: is("b", "done") }
      )
  )
  pair(
    "an answer that stays possible comes",
    "forever",
    (hasBug) =>
      check(
        {
          Go: (self) => self.run(work()),
          job: { retry: Schedule.spaced("1 second") },
          Work: () => ActorCheck.mayFail(ActorCheck.choose(go, hasBug ? go : put("done")))
        },
        { eventually: is("a", "done") }
      )
  )
  pair(
    "no run has to have a fault",
    "violated: claim",
    (hasBug) =>
      check(
        {},
        {
          clients: { ann: Effect.retry(tell("a", put("1")), { times: 1 }) },
          [hasBug ? "eventually" : "sometimes"]: is("a", "11")
        }
      )
  )
  pair(
    "sometimes needs a run",
    "true in no run",
    (hasBug) => check(passing, { sometimes: is("a", hasBug ? "lost" : "busy") })
  )

  it.each<[string, (view: ActorCheck.View) => unknown]>([
    ["returns undefined", () => {}],
    ["returns object", async () => true],
    ["it throws", () => JSON.parse("{")],
    ["must be a string", ({ stateOf }) => stateOf(Toy, undefined as never) === ""],
    ["has no collection", ({ rowsOf }) => rowsOf(toy(), "a", "rose" as never)]
  ])(
    "a broken claim does not hold: %s",
    (text, claim) => gives(check({}, { always: { claim: claim as never } }), "violated", text)
  )
})

describe("symmetry", () => {
  const symmetry = ["ann", "bob"]
  const clients = { ann: tell("ann", go), bob: tell("bob", go) }
  const signing: Code = { Go: (self) => self.send(Toy, "a", put(self.id)) }

  it("saves states", async () => {
    const all = await gives(check(signing, { clients }), "holds")
    expect((await gives(check(signing, { clients, symmetry }), "holds")).states).toBeLessThan(all.states)
  })
  it.each(symmetry)("hides no bug that only %s has", async (name) => {
    const always = { claim: ({ stateOf }: ActorCheck.View) => stateOf(Toy, "a") !== name }
    await gives(check(signing, { clients, symmetry, always }), "violated")
    await gives(check({ Go: ({ id }) => id === name && Effect.die("oops") }, { clients, symmetry }), "violated")
    await gives(check(signing, { clients, symmetry, sometimes: is("a", name) }), "holds")
  })
  it("that is false is reported, and not used", async () => {
    await gives(check({ Go: ({ id }) => id.toUpperCase() }, { clients, symmetry }), "holds", "symmetry was not used")
    await gives(
      check(signing, { clients: { ...clients, bob: get("bob") }, symmetry }),
      "holds",
      "symmetry was not used"
    )
  })
})

describe("a report", () => {
  const growing: Code = { Go, Next: (_, state) => `${state}x` }

  it("is unknown at a limit", async () => {
    await gives(check(growing, { maxStates: 20 }), "unknown", "maxStates")
    await gives(check(growing, { timeout: 1 }), "unknown", "timeout")
    await gives(check(growing, { maxStates: 20, sometimes: is("a", "y") }), "unknown")
  })
  it("is unknown if nothing has run", () => gives(check({}, { clients: {} }), "unknown", "no handler has run"))
  it("has the bounds, the assumptions, and the handlers that never ran", async () => {
    const { neverRan } = await gives(
      check(passing),
      "holds",
      "1 client, and at most 1 fault",
      "all state is in the actors"
    )
    expect(neverRan).toEqual(["Toy.Put", "Toy.Get", "Toy.Refuse", "Toy.Work"])
  })
  it("lets no other claim hold after a violation", async () => {
    const { claims } = await gives(check(passing, { always: is("a", ""), atEnd: { other: () => true } }), "violated")
    expect(claims.filter(({ verdict }) => verdict !== "unknown")).toEqual([{ name: "claim", verdict: "violated" }])
  })
})

it.each<[object, string]>([
  [{ allways: {} }, "allways"],
  [{ actors: [] }, "at least one"],
  [{ actors: [Toy] }, "Toy has no handlers"],
  [{ actors: [toy(), toy()] }, "same name"],
  [{ services: {} }, "Layer"],
  [{ clients: undefined }, "clients"],
  [{ clients: [get("a")] }, "clients"],
  [{ clients: { ann: () => get("a") } }, "ann must be an Effect"],
  [{ always: () => true }, "always"],
  [{ atEnd: { done: true } }, "must be a function"],
  [{ always: is("a"), atEnd: is("a") }, "same name"],
  [{ allow: ["deadlock"] }, "allow"],
  [{ clock: "5 minutes" }, "clock"],
  [{ clock: ["soon"] }, "clock"],
  [{ random: [1] }, "random"],
  [{ symmetry: ["ann", "carl"] }, "equal length"],
  [{ maxFaults: -1 }, "maxFaults"],
  [{ maxStates: NaN }, "maxStates"],
  [{ timeout: "soon" }, "timeout"],
  [{ timeout: -1 }, "timeout"]
])("make refuses invalid option %#", (options, text) => {
  expect(() => ActorCheck.make(check({}, options))).toThrow(RangeError)
  expect(() => ActorCheck.make(check({}, options))).toThrow(text)
})
