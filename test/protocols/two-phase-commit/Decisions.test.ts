import { describe, expect, it } from "@effect/vitest"
import type { Command, Decisions, Result } from "synod/protocols/two-phase-commit/Decisions"
import { apply, initial } from "synod/protocols/two-phase-commit/Decisions"
import { coordinatorOf, make } from "synod/protocols/two-phase-commit/TxId"
import { b, tx } from "./support.js"

const run = (...commands: ReadonlyArray<Command>): readonly [Decisions, ReadonlyArray<Result["decision"]>] => {
  let state = initial
  const results = commands.map((command) => {
    const [next, { decision }] = apply(state, command)
    state = next
    return decision
  })
  return [state, results]
}

const decide = (sequence: number, decision: "commit" | "abort", lowest?: number): Command => ({
  _tag: "Decide",
  transaction: tx(sequence),
  decision,
  participants: decision === "commit" ? [b] : [],
  lowest: lowest === undefined ? undefined : { epoch: 1, sequence: lowest }
})

describe("decisions in a log", () => {
  it("the first proposal decides", () => {
    expect(run(decide(1, "commit", 1), decide(1, "abort"))[1]).toEqual(["commit", "commit"])
    expect(run(decide(1, "abort"), decide(1, "commit", 1))[1]).toEqual(["abort", "abort"])
  })

  it("an abort is forgotten when no commit can be requested any more, and then still counts as an abort", () => {
    const [state, results] = run(decide(1, "abort"), decide(3, "commit", 3), decide(1, "commit", 1))
    expect([state.aborts.size, results]).toEqual([0, ["abort", "commit", "abort"]])
  })

  it("a coordinator whose name is forgotten can commit only in a later epoch", () => {
    const at = (epoch: number, sequence: number) => make(coordinatorOf(tx(1)), epoch, sequence)
    const fence: Command = {
      _tag: "Decide",
      transaction: at(1, 0),
      decision: "abort",
      participants: [],
      lowest: { epoch: 2, sequence: 0 }
    }
    const left = [decide(1, "abort", 1), fence, { _tag: "Forget", transaction: at(2, 0) }] as const
    const [state] = run(...left)
    expect([state.floors.has(coordinatorOf(tx(1))), state.aborts.size]).toEqual([false, 0])
    const later = { ...decide(1, "commit"), transaction: at(3, 1) }
    expect(run(...left, decide(1, "commit", 1), later)[1].slice(-2)).toEqual(["abort", "commit"])
  })

  it("a commit is kept until all participants have executed it", () => {
    const before = run(decide(1, "commit", 1), decide(9, "commit", 9))[0]
    expect([...before.commits.keys()]).toEqual([tx(1), tx(9)])
    expect(apply(before, { _tag: "Forget", transaction: tx(1) })[0].commits.size).toBe(1)
  })
})
