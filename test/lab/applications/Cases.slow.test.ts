/** The options `clock` and `random` are the user's word. The check tests that word, and says what rests on it. */
/* oxlint-disable no-restricted-properties, house/no-wall-clock -- the check intercepts Date */
import { describe, expect, it } from "@effect/vitest"
import { Effect, Semaphore } from "effect"
import { ActorCheck } from "synod/lab"
import { sized } from "../../scale.js"
import { check, type Code, execute, get, gives, go, is, next, Refuse, tell, Toy, work } from "./toys.js"

const [minute, hour, day] = [60_000, 3_600_000, 86_400_000]
const always = { good: ({ stateOf }: ActorCheck.View) => stateOf(Toy, "a") !== "80" }
const calm = { maxFaults: 0, always, clients: { ann: Effect.all([tell("a", go), tell("a", next)]) } }
const price = (isBad: boolean) => isBad ? "80" : "100"
const stamp = () => String(Date.now())
const someDay = new Date("2030-01-31T12:00Z")

describe("the advice leads to the bug", () => {
  const cases: Record<string, Code> = {
    "on another weekday": { Go: () => price(new Date().getUTCDay() === 6) },
    "at a computed hour": { Go: () => price(Math.floor(Date.now() / hour) % 24 === 9) },
    "before a computed deadline": { Go: () => price(Date.now() / day < 20_900) },
    "on a fixed day before the start": { Go: () => price(Math.abs(Date.now() - Date.parse("2027-01-20")) < hour) },
    "in a window that is not listed": {
      Go: stamp,
      Next: (_, at) => price(Math.floor((Date.now() - Number(at)) / day) === 14)
    }
  }
  for (const [name, code] of Object.entries(cases).slice(0, sized(1, Infinity))) {
    it(name, async () => {
      const { text } = await gives(check(code, { ...calm, clock: [someDay] }), "unknown", "`clock` does not reach")
      const clock = [someDay, ...Array.from(text.matchAll(/new Date\("(.*?)"\)/g), ([, date]) => new Date(date!))]
      await gives(check(code, { ...calm, clock }), "violated")
      await gives(check(code, { ...calm, clock, always: {} }), "holds")
    })
  }
  it("behind a rare fraction", async () => {
    const options = check({ Go: () => price(Math.random() < 0.01) }, calm)
    const { text } = await gives({ ...options, random: [0.5] }, "unknown", "`random` does not reach")
    await gives({ ...options, random: [0.5, Number(/Add `(.*)`/.exec(text)![1])] }, "violated")
  })
})

it("the clock visits the last moment of a duration", () => {
  const isOvernight = (from: number, to: number) => to - from < minute && to % day < from % day
  const code: Code = { Go: stamp, Next: (_, at) => price(isOvernight(Number(at), Date.now())) }
  return gives(check(code, { ...calm, clock: [day] }), "violated")
})

describe("the lines of the verdict name", () => {
  const says = (name: string, sign: string, code: Code, options: Partial<ActorCheck.Options>) =>
    it(name, async () => {
      const { text } = await gives(check(code, { ...calm, ...options }), "holds")
      expect(text.split("\n\n")[0]).toContain(sign)
    })
  const Go = () => String(Math.random())
  says("a stored clock", "no decision depends on a time", { Go: stamp }, { clock: "stored" })
  says(
    "chosen times",
    "only at the times",
    { Go: stamp, Next: (_, at) => `${Date.now() - Number(at)} ms` },
    { clock: [day] }
  )
  says("chosen fractions", "only for the fractions 0.5", { Go }, { random: [0.5] })
  says("random ids", "only become ids", { Go }, { random: "ids" })
  says("allowed variables", "on a variable", {}, { allow: ["variables"] })
  says("a mistyped id", `Toy "A"`, { Go: () => "x" }, { always: is("A", "") })
  says(
    "a client that never finishes",
    "the client bob",
    {},
    { clients: { bob: Effect.all([execute("a", new Refuse()), tell("a", go)]) } }
  )
})

it("a Semaphore is no log or cache", () => {
  const permits = Semaphore.makeUnsafe(5)
  const Work = () => permits.withPermits(1)(Effect.asVoid(ActorCheck.table("table").get("x")))
  return gives(
    check({ Go: (self) => self.run(work()), Work }, { allow: ["variables"] }),
    "unknown",
    "Set `concurrency`"
  )
})

it("a client that polls is named when the search reaches a limit", () => {
  const ann = Effect.forever(Effect.andThen(get("a"), Effect.sleep(minute)))
  return gives(check({}, { maxFaults: 0, maxStates: 25, clients: { ann } }), "unknown", /the client ann .* If it polls/)
})
