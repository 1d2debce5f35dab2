/** A check treats `once`, `eachAttempt` and calls without an option as production does. */
import { describe, it } from "@effect/vitest"
import { Effect, Schedule, Schema } from "effect"
import { Actor, DurableActor } from "synod/durable"
import { ActorCheck } from "synod/lab"
import { check, type Code, ends, execute, get, gives, go, next, put, tell, tellOnce, toy, work } from "./toys.js"

class Take extends Actor.Request("Take", { success: Schema.Int }) {}
const Tickets = DurableActor.make("Tickets", { messages: [Take], state: Schema.Int, initial: () => 0 })
  .on({ Take: (taken) => Actor.reply(taken, taken + 1) })

const calm = { maxFaults: 0, clients: { ann: tell("c", go) } }
const inJob = (effect, job?): Code => ({ Go: (self) => self.run(work()), Work: () => Effect.asVoid(effect), job })

describe("a job that is retried", () => {
  const retried = (call) => {
    const code = inJob(Effect.andThen(call, ActorCheck.mayFail(Effect.void)), {
      retry: Schedule.recurs(1),
      onGiveUp: () => next
    })
    return check(code, calm)
  }
  ends("repeats a call with eachAttempt", ["1", "11"], retried(execute("a", put("1"), { eachAttempt: true })))
  ends(
    "keeps the first message of a name",
    ["1", "2"],
    retried(Effect.flatMap(ActorCheck.choose("1", "2"), (text) => tellOnce("a", put(text), "put")))
  )
})

describe("a refused call is a violation, although it is caught and crashes are allowed", () => {
  const refuses = (code: Code, text: string) =>
    gives(check(code, { ...calm, actors: [toy(code), Tickets], allow: ["crashes", "dead letters"] }), "violated", text)
  const write = Effect.flatMap(DurableActor.ref(Tickets, "a"), DurableActor.ask(new Take()))
  const calls = {
    "a tell": [tell("a", put("1")), "must say how often"],
    "an ask that writes": [write, "must say how often"],
    "a name that is used twice": [Effect.forEach(["1", "2"], (text) => tellOnce("a", put(text), "put")), "already used"]
  } as const
  for (const [name, [call, text]] of Object.entries(calls)) {
    it(`${name} in a handler`, () => refuses({ Go: () => Effect.exit(call) }, text))
    it(`${name} in a job`, () => refuses(inJob(Effect.exit(call)), text))
  }
  it("a transaction that writes", () =>
    refuses(
      inJob(Effect.exit(DurableActor.transaction([DurableActor.part(Tickets, "a", new Take())]))),
      "must say how often"
    ))
})

it("a read needs no option", () => gives(check(inJob(get("a")), calm), "holds"))
