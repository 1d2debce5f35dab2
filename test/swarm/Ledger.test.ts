import { describe, expect, it } from "vitest"
import { Ledger } from "./judges/Ledger.js"

/** The ledger of a counter, and the properties that it finds violated. */
const counter = () => {
  const violated: Array<string> = []
  const run = { tell: () => {}, violation: (property: string) => void violated.push(property) }
  const ledger = new Ledger<number, number, number>(run, { initial: 0, step: (sum, by) => [sum + by, sum + by] })
  const session = { seen: 0 }
  const add = (by: number, revision: number, sum: number) => {
    const call = ledger.call(by, session)
    ledger.executed("a", revision, by, sum)
    call.answered(sum, (result) => result)
  }
  return { add, ledger, session, violated }
}

type Counter = ReturnType<typeof counter>

const same = (sum: number) => sum

/** Each story begins after 5 was added at revision 1. */
const stories: ReadonlyArray<readonly [story: string, violated: ReadonlyArray<string>, (counter: Counter) => void]> = [
  ["a replay at another node", [], ({ ledger }) => ledger.executed("b", 1, 5, 5)],
  ["an old state in a stale read", [], ({ ledger, session }) => ledger.read("sum", "stale", session)(0, same)],
  ["another command at a revision", ["agreement"], ({ ledger }) => ledger.executed("b", 1, 6, 6)],
  ["another result at a replica", ["model"], ({ ledger }) => ledger.executed("b", 1, 5, 10)],
  ["a gap", ["revisions"], ({ ledger }) => ledger.executed("a", 3, 5, 10)],
  ["a doubled command", ["at most once"], ({ ledger }) => ledger.executed("a", 2, 5, 10)],
  ["a refused command that is executed", ["at most once"], ({ ledger, session }) => {
    ledger.call(7, session).refused()
    ledger.executed("a", 2, 7, 12)
  }],
  ["an answer from an earlier execution", ["acknowledged"], ({ ledger, session }) => {
    ledger.call(5, session).answered(5, same)
  }],
  ["an old state in a linearizable read", ["reads"], ({ ledger }) => {
    ledger.read("sum", "linearizable", { seen: 0 })(0, same)
  }],
  ["a session that misses its write", ["reads"], ({ ledger, session }) => {
    ledger.read("sum", "sequential", session)(0, same)
  }],
  ["a state under an earlier revision", ["reads"], ({ ledger, session }) => {
    ledger.read("sum", "stale", session)(5, same, 0)
  }],
  ["a restored cluster that skips", [], ({ add, ledger }) => {
    ledger.restore(0)
    add(2, 1_000, 2)
  }],
  ["a restored cluster that repeats a revision", ["agreement"], ({ ledger, session }) => {
    ledger.restore(0)
    ledger.call(2, session)
    ledger.executed("x", 1, 2, 2)
  }]
]

describe("the ledger of the swarm", () => {
  it.each(stories)("judges %s", (_, violated, story) => {
    const one = counter()
    one.add(5, 1, 5)
    story(one)
    expect(one.violated).toEqual(violated)
  })
})
