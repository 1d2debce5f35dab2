/** The story of a counterexample says what repeats, what is late, and who waits for whom. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { ActorCheck } from "synod/lab"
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
    `Now "claim" is false. It reads:`,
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
    check({
      Go: (self) => self.run(work(), { name: "mail" }),
      Work: () => Effect.succeed(put("x"))
    }, { clients: { ann: Effect.all([tell("a", go), tell("a", go)]) }, always: is("a", "", "x") }),
    "violated"
  )
  expect(text).not.toMatch("AGAIN")
})

it("tells the attempts of a job on two hosts apart", () =>
  gives(
    check({
      Go: (self) => self.run(work()),
      Work: () =>
        Effect.flatMap(
          mails.get("ann"),
          (sent) => sent ? Effect.void : Effect.as(mails.update("ann", (n = 0) => n + 1), next)
        )
    }, { always: { once: ({ entriesOf }) => entriesOf(mails).every(([, n]) => n < 2) } }),
    "violated",
    "attempt 2",
    "former host",
    `mails["ann"]: 2`
  ))

it("tells equal crashes once", async () => {
  const { story } = await gives(check({ Go: () => Effect.die("oops") }), "violated", ", 5 times")
  expect(story.length).toBe(3)
})
