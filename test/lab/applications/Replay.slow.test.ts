/** The real runtime repeats each run of the model, and no other. */
import { afterEach, describe, expect, it, vi } from "@effect/vitest"
import { Effect } from "effect"
import { ActorCheck } from "synod/lab"
import shop from "../../../examples/shop/check.js"
import { rules } from "../../../src/lab/applications/internal/rules/rules.js"
import { isSoak, scaled } from "../../scale.js"
import { applicationOf } from "./generator.js"
import { check, gives, is, next, put, tell, Toy, work } from "./toys.js"
import { applications, walkerOf } from "./walks.js"

const repeats = <R>(options: ActorCheck.Options<R>, walks: number, name = "") => {
  const { replay, unexplored, walk } = walkerOf(options)
  for (let seed = 0; seed < walks; seed++) expect(replay(walk(seed)), `${name} walk ${seed}`).toBeUndefined()
  expect([...unexplored]).toEqual([])
}

describe("repeats random runs with two faults", () => {
  it("the shop", () => repeats(shop, scaled(1, 10)))
  // each counterexample of the other tests is repeated too, so a few applications stand for the rest
  const inGate = ["crashes", "retries", "strict order", "jobs that are given up", "time and chance", "subscribers"]
  for (const [name, options] of Object.entries(applications)) {
    if (isSoak || inGate.includes(name)) it(name, () => repeats(options, scaled(1, 4)))
  }
  it("generated applications", () => {
    for (let seed = 0; seed < scaled(1, 16); seed++) repeats(applicationOf(seed), 1, `application ${seed}`)
  })
})

it("the jobs of one actor respect their concurrency, which a replay does not enforce", async () => {
  const running = ActorCheck.table<number>("running")
  const add = (change: number) => Effect.asVoid(running.update("", (count = 0) => count + change))
  const limitedTo = (concurrency: number) =>
    check(
      {
        job: { concurrency },
        Go: (self) => [work(), work()].forEach((job) => self.run(job)),
        Work: () => Effect.andThen(add(1), add(-1))
      },
      { maxFaults: 0, always: { alone: ({ entriesOf }) => entriesOf(running).every(([, count]) => count < 2) } }
    )
  await gives(limitedTo(1), "holds")
  await gives(limitedTo(2), "violated")
})

it("says that it has repeated a counterexample", () =>
  gives(check({ Go: () => "bad" }, { always: is("a", "") }), "violated", /The real runtime has repeated this run.$/))

it("does not confirm a violation that the store lacks", () => {
  const { replay, walk } = walkerOf(check({}, { always: is("a", "") }))
  for (const name of ["claim", "no dead letters", "no deadlocks", "no crashes", "no failed clients"]) {
    expect(replay({ ...walk(0), violations: [{ name }] })).toContain(`"${name}" holds there`)
  }
})

describe("a wrong rule gives unknown, and not violated", () => {
  const real = { ...rules } as Required<typeof rules>
  const plant = <K extends keyof typeof real>(kind: K, rule: typeof real[K]) =>
    vi.spyOn(rules as typeof real, kind as "call").mockImplementation(rule as never)
  afterEach(() => void vi.restoreAllMocks())
  const sending = check(
    { Go: (self) => ["1", "2"].forEach((text) => self.send(Toy, "b", put(text))) },
    { always: is("b", "", "1", "12"), atEnd: { end: is("b", "12").claim } }
  )

  it("a send overtakes another", () => {
    plant("sends", (move, name, cell) => real.sends(move, name, { ...cell, queue: cell.queue.toReversed() }))
    return gives(sending, "unknown", /differs at the step of Put at Toy "b": it has the message .*1.*, and not .*2/)
  })

  it("a send is lost", () => {
    plant("sends", (move, name) => move.set("sends", name, undefined))
    return gives(sending, "unknown", "2 sends are left, not 0")
  })

  it("a key is forgotten", () => {
    plant("call", (move, name, cell) => real.call(move, name, { ...cell, call: { ...cell.call, key: undefined } }))
    const clients = { ann: Effect.repeat(tell("a", put("x"), "key"), { times: 1 }) }
    return gives(check({}, { clients, always: is("a", "", "x") }), "unknown", "nothing in place of the step of Put")
  })

  it("a job runs again after its success", () => {
    plant(
      "task",
      (move, name, cell) => (real.task(move, name, cell), cell.input._tag === "Job" && move.set("task", name, cell))
    )
    const options = check({ Go: (self) => self.run(work()), Work: () => Effect.succeed(put("x")) })
    return gives({ ...options, always: is("a", "", "x") }, "unknown", "has no job Work")
  })

  it("a reminder fires early", () => {
    plant("reminders", (move, name, cell) => real.reminders(Object.assign(move, { reach: () => {} }), name, cell))
    const options = check({ Go: (self) => self.remind("r", { after: 60_000 }, next), Next: () => "fired" })
    return gives({ ...options, clock: [1], always: is("a", "") }, "unknown", "the reminder r is not due")
  })
})
