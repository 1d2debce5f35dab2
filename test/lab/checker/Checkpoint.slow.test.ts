import { describe, expect, it } from "@effect/vitest"
import { deserialize, serialize } from "node:v8"
import { raftEntry } from "synod/lab/catalogue/checked/RaftEntry"
import { ewd840 } from "synod/lab/catalogue/published/Ewd840"
import { twoPhaseCommit } from "synod/lab/catalogue/published/TwoPhaseCommit"
import type { Exploration } from "synod/lab/checker/Checker"
import { start, startSystem } from "synod/lab/checker/Checker"
import type { Checkpoint } from "synod/lab/checker/Checkpoint"
import { load, save } from "synod/lab/checker/Checkpoint"
import * as ActionModel from "synod/lab/model/ActionModel"
import { build } from "synod/lab/model/Entry"
import queue from "../../../examples/models/queue.js"
import { sized } from "../../scale.js"

/** What another process reads of a file. */
const written = (checkpoint: Checkpoint): Checkpoint => deserialize(serialize(checkpoint)) as Checkpoint

/** Searches in one go, and again in steps of `states`, each in a new exploration. */
const both = <S>(begin: () => Exploration<S>, states: number) => {
  const whole = begin().run()
  let exploration = begin()
  for (let most = states;; most += states) {
    const report = exploration.run({ maxStates: most })
    if (report.end !== "states") return { whole, parts: report, steps: most / states }
    const kept = written(save(exploration))
    exploration = begin()
    load(exploration, kept)
  }
}

/** Memory differs, because tables grow at other times. */
const plain = <S>(report: ReturnType<Exploration<S>["run"]>) => ({ ...report, bytesPerState: 0 })

describe("a search that continues from a checkpoint", () => {
  it.each<readonly [string, () => Exploration<unknown>]>([
    ["variables, with claims about runs", () => start(ewd840(3, "stay-white"))],
    ["variables, depth first", () => start(twoPhaseCommit(3, "commit-at-first"), { order: "depth" })],
    ["orbits", () => start(twoPhaseCommit(4), { symmetry: true })],
    ["whole states", () => start(twoPhaseCommit(3), { exact: true })],
    ["nodes, with a lasso", () => startSystem({ ...queue, fairness: undefined }, { coverage: true })]
  ])("ends as one that never stopped: %s", (_, begin) => {
    const { parts, steps, whole } = both(begin, sized(Math.ceil(begin().run().distinctStates / 4), 7))
    expect(steps).toBeGreaterThan(2)
    expect(plain(parts)).toEqual(plain(whole))
  })

  it("keeps the logs of Raft, on ordered channels", () => {
    const begin = build(
      raftEntry,
      { parameters: { elections: 1, proposals: 1 } },
      {
        actions: (): () => Exploration<unknown> => () => expect.unreachable(),
        system: (model) => () => startSystem(model)
      }
    )
    const first = begin()
    first.run({ maxStates: 2_000 })
    const second = begin()
    load(second, written(save(first)))
    expect(plain(second.run({ maxStates: 5_000 }))).toEqual(plain(first.run({ maxStates: 5_000 })))
  })

  it("is refused after a function of the model threw, and for a state of an unknown class", () => {
    class Odd {
      toJSON = () => 1
    }
    const model = (step: () => Odd) =>
      start(ActionModel.make<{ readonly at: unknown }>({
        name: "odd",
        initial: [{ at: 0 }],
        actions: [{ name: "go", reads: ["at"], step: () => [{ at: step() }] }],
        properties: []
      }))
    const thrown = model(() => {
      throw new Error("no")
    })
    thrown.run()
    expect(() => save(thrown)).toThrow("a function of the model threw")
    const odd = model(() => new Odd())
    odd.run()
    expect(() => save(odd)).toThrow("a checkpoint cannot hold the content of a Odd")
  })
})
