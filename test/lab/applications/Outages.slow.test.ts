/** A check follows slow services, failures and long pauses, and proves nothing by their absence or by their help. */
/* oxlint-disable no-restricted-properties -- the check intercepts Date */
import { describe, expect, it } from "@effect/vitest"
import { Effect, Schedule } from "effect"
import { ActorCheck } from "synod/lab"
import { inSoak, isSoak } from "../../scale.js"
import { check, type Code, ends, gives, go, is, next, pair, put, tell, work } from "./toys.js"

const { choose, mayFail } = ActorCheck
const locks = ActorCheck.table<boolean>("locks")
const Go: Code["Go"] = (self) => self.run(work(), { name: "work" })
const goAndNext = { clients: { ann: Effect.all([tell("a", go), tell("a", next)]) }, maxFaults: 0 }
const onGiveUp = () => put("given up")
const day = 86_400_000

describe("a stub without a table", () => {
  const answer = Effect.map(Effect.timeoutOption(choose("yes"), "1 second"), ({ _tag }) => _tag)
  ends("can be too slow for a job", ["Some", "None"], check({ Go, Work: () => Effect.map(answer, put) }))
  ends("can be too slow for a handler", ["Some", "None"], check({ Go: () => answer }))
  ends("can lose a race", ["x", "y"], check({ Go, Work: () => Effect.map(Effect.race(choose("x"), choose("y")), put) }))
})

describe("a job", () => {
  pair(
    "that polls does not end because its service might fail",
    "violated: claim",
    (hasBug) =>
      check(
        { Go, Work: () => Effect.as(mayFail(Effect.void), hasBug ? go : put("paid")), job: { onGiveUp } },
        { eventually: is("a", "paid", "given up"), maxFaults: 0 }
      )
  )
  pair("that has a defect crashes", "violated: no crashes", (hasBug) =>
    check({
      Go,
      Work: () => Effect.orDie(hasBug ? Effect.fail(new TypeError("no card")) : mayFail(Effect.void)),
      job: { onGiveUp }
    }))
  it("is given up by a Schedule that ends after a day", async () => {
    const retry = Schedule.spaced("1 second").pipe(Schedule.upTo({ duration: "1 day" }))
    await gives(check({ Go, Work: () => mayFail(Effect.void), job: { retry } }), "violated", "no dead letters")
  })
  const set = (value?: boolean) => Effect.asVoid(locks.update("lock", () => value))
  for (
    const [name, job] of Object.entries({
      "releases a lock": Effect.acquireUseRelease(set(true), () => Effect.asVoid(locks.get("other")), () => set()),
      "acts if its sleep is interrupted": Effect.onInterrupt(Effect.sleep("1 second"), () => set(true))
    })
  ) {
    it(`that ${name} is not followed`, async () => {
      const cancelled = check({ Go, Next: (self) => self.cancelJob("work"), Work: () => job }, goAndNext)
      const atEnd = { free: ({ entriesOf }: ActorCheck.View) => entriesOf(locks).length === 0 }
      await gives({ ...cancelled, atEnd }, "unknown", "the job Toy.Work goes on after an interruption")
    })
  }
})

describe("the clock", () => {
  const after = (isBad: (millis: number) => boolean) =>
    check(
      { Go: () => String(Date.now()), Next: (_, start) => isBad(Date.now() - Number(start)) ? "bad" : "good" },
      { ...goAndNext, clock: ["14 days", "3 days"], atEnd: is("a", "good") }
    )
  it("jumps twice in a row", () => gives(after((millis) => millis > 17 * day && millis < 18 * day), "violated"))
  if (isSoak) {
    it("jumps far", () => gives(after((millis) => millis > 99 * day), "violated"))
  }
  for (
    const [name, first] of [
      ["at once", Effect.void] as const,
      ...inSoak(["after a request", locks.get("lock")] as const)
    ]
  ) {
    pair(
      `moves between a reminder that is set ${name} and a later read`,
      "early",
      (hasBug) =>
        check(
          {
            Go: (self) =>
              Effect.map(Effect.asVoid(first), () => {
                const before = hasBug ? undefined : Date.now()
                self.remind("expiry", { after: day }, next)
                return String((before ?? Date.now()) + day)
              }),
            Next: (_, deadline) => Date.now() < Number(deadline) ? "early" : "expired"
          },
          { clock: [], maxClockJumps: 1, maxFaults: 0, atEnd: is("a", "expired") }
        )
    )
  }
})

describe("the limits", () => {
  it("let no refused call stand for the end of a run that is cut short", async () => {
    const ticking = check({ Go: (self) => self.remind("tick", { every: "1 hour" }, put("x")) }, { maxReminders: 2 })
    await gives({ ...ticking, clients: { ann: tell("a", go) }, atEnd: is("a", "") }, "unknown", "maxReminders")
  })
  it("leave room for a handler that can fail in each attempt", () =>
    gives(check({ Go: () => mayFail(Effect.void) }, { allow: ["dead letters"], maxFaults: 0 }), "holds"))
  it("end a search inside of a step", async () => {
    const many = Effect.forEach(Array.from({ length: 10 }), () => choose(1, 2))
    const { text } = await gives(check({ Go: () => many }, { maxFaults: 0, timeout: 200 }), "unknown", "its timeout")
    expect(text).not.toMatch("outcomes")
  })
  it("name the keys that keep a loop from closing", async () => {
    const polling = check({ Go, Work: (_, { key }) => Effect.as(Effect.succeed(key), go) }, { maxStates: 50 })
    await gives(polling, "unknown", "Toy/a gets a new key or id in each round")
  })
})
