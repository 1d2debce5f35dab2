/** The check reaches the states to which the retries of production lead, and the real runtime repeats its runs. */
import { describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { ActorCheck } from "synod/lab"
import { check, type Code, ends, get, gives, go, next, put, Refuse, tell, tellOnce, Toy, work } from "./toys.js"

const calm = { maxFaults: 0, allow: ["dead letters"] } as const
/** It crashes until `Put` has come, which is always behind it. */
const Next: Code["Next"] = (_, state) => state === "" ? Effect.die("too early") : `${state}n`

describe("a reminder that has crashed", () => {
  const Go: Code["Go"] = (
    self
  ) => (self.remind("first", { after: 5 }, next), self.remind("second", { after: 10 }, put("p")))
  ends("runs after a later one", ["p", "pn"], check({ Go, Next }, calm))

  it("becomes a dead letter in the end", () =>
    gives(
      check({ Go, Next: () => Effect.die("oops") }, { maxFaults: 0 }),
      "violated",
      /no dead letters.*Toy.Next.*oops/,
      "further attempts that fail alike",
      "The real runtime has repeated this run"
    ))

  ends(
    "keeps the keys of its calls",
    ["p"],
    check(
      {
        Go: (self) => self.remind("r", { after: 5 }, next),
        Next: () => Effect.andThen(tellOnce("a", put("p")), ActorCheck.mayFail(Effect.void))
      },
      { ...calm, clients: { ann: tell("b", go) } }
    )
  )

  it("leaves the verdict open if it repeats, and each attempt has an effect", () => {
    const runs = ActorCheck.table<number>("runs")
    const Next = () => Effect.andThen(runs.update("", (count = 0) => count + 1), Effect.die("oops"))
    const code: Code = { Go: (self) => self.remind("r", { every: 1_000 }, next), Next }
    return gives(check(code, calm), "unknown", "only the time decides")
  })
})

ends(
  "a result that has crashed runs after a later message",
  ["p", "pn"],
  check(
    { Go: (self) => self.run(work()), Work: () => Effect.succeed(next), Next },
    { ...calm, clients: { ann: Effect.all([tell("a", go), tell("a", put("p"))]) } }
  )
)

describe("a result whose job is cancelled after its crash", () => {
  // the failing handler asks "b" to cause the cancellation
  const code: Code = {
    Go: (self, state) =>
      self.id === "b"
        ? self.send(Toy, "a", go)
        : state === ""
        ? (self.run(work(), { name: "j" }), "r")
        : (self.cancelJob("j"), "c"),
    Work: () => Effect.succeed(next),
    Next: (_, state) => state === "r" ? Effect.andThen(tellOnce("b", go), Effect.die("too early")) : `${state}n`
  }
  const options = { maxFaults: 0, allow: ["crashes", "dead letters"], clients: { ann: tell("a", go) } } as const
  ends("does not arrive", ["c"], check(code, options))
  it("becomes a dead letter", () =>
    gives(check(code, { ...options, allow: ["crashes"] }), "violated", "The real runtime has repeated this run"))
  ends("keeps its place in a type with strict order", ["cn"], check({ ...code, order: "strict" }, options))
})

describe("a strict send that has crashed", () => {
  const Go: Code["Go"] = (self) => (self.send(Toy, "a", next), self.send(Toy, "a", put("l")))
  const options = { maxFaults: 0, allow: ["crashes"], clients: { ann: tell("b", go) } } as const
  ends(
    "holds back its own sender, and lets others pass",
    ["pnl"],
    check({ order: "strict", Go, Next }, { ...options, clients: { ...options.clients, bob: tell("a", put("p")) } })
  )

  for (const [what, first] of [["at once", Effect.void], ["after a call", get("c")]] as const) {
    it(`is a deadlock if it always crashes ${what}`, () =>
      gives(
        check({ order: "strict", Go, Next: () => Effect.andThen(first, Effect.die("oops")) }, options),
        "violated",
        /no deadlocks.*Toy.Next fails again and again/,
        "The real runtime has repeated this run"
      ))
  }

  it("leaves the verdict open if an operator must decide on its dead letter", () =>
    gives(
      check({ order: "strict", Go: (self) => self.send(Toy, "b", new Refuse()) }, calm),
      "unknown",
      "until an operator decides"
    ))
})
