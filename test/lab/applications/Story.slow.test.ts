/** The story of a counterexample says what repeats, what is late, and who waits for whom. */
import { expect, it } from "@effect/vitest"
import { Effect, Schedule } from "effect"
import { ActorCheck } from "synod/lab"
import { checkAsPromise } from "../../../src/lab/applications/internal/check.js"
import { check, get, gives, go, is, next, put, tell, work } from "./toys.js"

const mails = ActorCheck.table<number>("mails")

it("shows a waiting handler, and what the claim reads", async () => {
  const { story } = await gives(check({ Go: () => Effect.as(get("b"), "x") }, { always: is("a", "") }), "violated")
  expect(story).toEqual([
    `1. Toy "a" begins Go from ann`,
    `     calls Toy "b" with Get, and waits`,
    `2. Toy "b" handles Get from Toy "a"`,
    `     answers ""`,
    `3. Toy "a" finishes Go from ann with the key "go"`,
    `     state: "" → "x"`,
    "",
    `Now "claim" is false, with these values:`,
    `  Toy "a": "x"`
  ])
})

it("marks a call that is late or repeated", () =>
  gives(
    check({}, { clients: { ann: Effect.retry(tell("a", put("1")), { times: 1 }) }, always: is("a", "", "1") }),
    "violated",
    "LATE",
    /3\. .* AGAIN/
  ))

it("takes no new call and no new job for a repetition", async () => {
  const { text } = await gives(
    check(
      { Go: (self) => self.run(work(), { name: "mail" }), Work: () => Effect.succeed(put("x")) },
      { clients: { ann: Effect.all([tell("a", go), tell("a", go)]) }, always: is("a", "", "x") }
    ),
    "violated"
  )
  expect(text).not.toMatch("AGAIN")
})

it("tells the attempts of a job on two hosts apart", () =>
  gives(
    check(
      {
        Go: (self) => self.run(work()),
        Work: () =>
          Effect.flatMap(
            mails.get("ann"),
            (sent) => sent ? Effect.void : Effect.as(mails.update("ann", (n = 0) => n + 1), next)
          )
      },
      { always: { once: ({ entriesOf }) => entriesOf(mails).every(([, n]) => n < 2) } }
    ),
    "violated",
    "attempt 2",
    "former host",
    `mails["ann"]: 2`
  ))

it("tells equal crashes once", async () => {
  const { story } = await gives(check({ Go: () => Effect.die("oops") }), "violated", ", 5 times")
  expect(story.length).toBe(3)
})

it("names the line of a crash", () =>
  gives(check({ Go: () => JSON.parse("{") }), "violated", /CRASHES.*Story\.slow\.test\.ts:\d+/))

it("says that a reminder repeats", () =>
  gives(
    check({ Go: (self) => self.remind("r", { every: 5 }, put("x")) }, { always: is("a", "") }),
    "violated",
    "sets the repeated reminder"
  ))

it("has the values of the claim on its page", async () => {
  const { toHtml } = await checkAsPromise(check({ Go: () => "x" }, { always: is("a", "") }))
  expect(toHtml!("")).toContain("with these values")
})

it("tells two errors of a job with one text apart", () =>
  gives(
    check(
      {
        Go: (self) => self.run(work()),
        Work: () =>
          Effect.flatMap(
            ActorCheck.choose(503, 400, 502, 200),
            (status) => status === 200 ? Effect.void : Effect.fail(Object.assign(new Error("failed"), { status }))
          ),
        job: {
          retry: Schedule.while(Schedule.forever, ({ input }) => Object(input).status >= 500)
        }
      },
      { maxFaults: 0 }
    ),
    "violated",
    "chooses 400"
  ))
