/** A search that expands many states together gives the same result as one that expands them one at a time. */
import { describe, expect, it, vi } from "@effect/vitest"
import * as Choice from "synod/core/Choice"
import { twoPhaseCommit } from "synod/lab/catalogue/published/TwoPhaseCommit"
import type { Options } from "synod/lab/checker/Checker"
import { check, start } from "synod/lab/checker/Checker"
import { runsOf } from "synod/lab/checker/internal/kernel/ActionTables"
import { insideOf } from "synod/lab/checker/internal/search/exploration"
import * as ActionModel from "synod/lab/model/ActionModel"
import { scaled, sized } from "../../scale.js"

type Counters = { readonly [name: string]: number }

const names = ["a", "b", "c", "d", "e", "f"]
const values = 4

/** Actions read up to three counters, and what they do depends on nothing else. */
const randomModel = (seed: number) => {
  const choice = Choice.random(seed)
  const some = (most: number, label: string) => {
    const count = choice.below(most + 1, label)
    return names.map((name) => ({ name, at: choice.below(1_000, label) })).toSorted((x, y) => x.at - y.at).slice(
      0,
      count
    )
      .map(({ name }) => name)
  }
  const actions = Array.from({ length: 10 }, (_, i) => {
    const reads = some(3, "reads")
    const results = new Map<string, ReadonlyArray<Counters>>()
    return {
      name: `action ${i}`,
      reads,
      step: (read: Counters) => {
        const key = reads.map((name) => read[name]).join()
        const known = results.get(key)
        if (known !== undefined) return known
        const result = Array.from(
          { length: choice.below(3, "instances") },
          () => Object.fromEntries(some(3, "writes").map((name) => [name, choice.below(values, "value")]))
        )
        results.set(key, result)
        return result
      }
    }
  })
  return ActionModel.make<Counters>({
    name: "counters",
    initial: [Object.fromEntries(names.map((name) => [name, 0]))],
    actions,
    properties: [
      { name: "never 3 and 3", kind: "always", reads: ["a", "b"], holds: ({ a, b }) => a !== 3 || b !== 3 },
      { name: "all 2", kind: "sometimes", holds: (all) => names.every((name) => all[name] === 2) }
    ]
  })
}

/** With `purity`, states are expanded one at a time. */
const single: Options = { purity: 1_000_000_000 }

const found = <V extends { readonly [name: string]: unknown }>(
  model: ActionModel.ActionModel<V>,
  options?: Options
) => {
  const { bytesPerState: _, ...report } = check(model, options)
  return report
}

describe("a search that expands many states together", () => {
  it("law: reports the counts, verdicts and traces of one that expands them one at a time", () => {
    let large = 0
    for (let seed = 1; seed <= scaled(8, 30); seed++) {
      const model = randomModel(seed)
      const report = found(model, single) // it also fills the results, so that both searches see the same ones
      expect(found(model), `seed ${seed}`).toEqual(report)
      if (report.distinctStates > 2_000) large++
    }
    expect(large).toBeGreaterThan(sized(2, 10))
  })

  it("counts any number of steps that change nothing, also while variables get more values", () => {
    const stays = (name: string, count: number) => ({
      name: `${name} stays`,
      reads: [name],
      step: (read: Counters) => Array.from({ length: count }, () => ({ [name]: read[name]! }))
    })
    const counts = (name: string, start: number) => ({
      name: `more ${name}`,
      reads: [name, "isLate"],
      step: (read: Counters) => read[name]! < (read["isLate"] === 1 ? 30 : start) ? [{ [name]: read[name]! + 1 }] : []
    })
    const model = ActionModel.make<Counters>({
      name: "late counters",
      initial: [{ time: 0, isLate: 0, a: 0, b: 0 }],
      actions: [
        { name: "tick", reads: ["time"], step: ({ time }) => [time! < 200 ? { time: time! + 1 } : { isLate: 1 }] },
        counts("a", 1),
        stays("a", 3),
        counts("b", 2),
        stays("b", 9)
      ],
      properties: [{ name: "the end", kind: "sometimes", reads: ["a", "b"], holds: ({ a, b }) => a === 30 && b === 30 }]
    })
    const report = found(model)
    expect(report.distinctStates).toBe(201 * 2 * 3 + 31 * 31)
    expect(report).toEqual(found(model, single))
  })

  it("needs one lookup for neighbouring actions, until their variables have too many values", () => {
    const groups = [[0], [1], [2], [2, 3], [3]]
    const lengths = (runs: ReturnType<typeof runsOf>) => runs.map(({ end, first }) => end - first)
    const few = runsOf(groups, () => 4)
    expect(few).toEqual([{ first: 0, end: 5, reads: [0, 1, 2, 3] }])
    expect(runsOf(groups, (slot) => [16, 1, 4, 4][slot]!, few)).toBe(few)
    const more = runsOf(groups, (slot) => [4, 4, 100, 100][slot]!, few)
    expect(lengths(more)).toEqual([2, 3]) // the last three have as many answers as the one that reads most
    const many = runsOf(groups, () => 100, more)
    expect(lengths(many)).toEqual([1, 1, 3])
    expect(many[2]).toBe(more[1])
  })

  it.each([true, false])("finds a deadlock with the same trace and counts (exhaustive: %s)", (exhaustive) => {
    const model: ReturnType<typeof twoPhaseCommit> = {
      ...twoPhaseCommit(5),
      properties: [{ name: "no commit", kind: "noDeadlock", done: ({ outcome }) => outcome === "Abort" }]
    }
    const exploration = start(model, { exhaustive })
    const { space } = insideOf(exploration)
    const batch = vi.spyOn(space as Required<typeof space>, "batch")
    const { bytesPerState: _, ...report } = exploration.run()
    expect(batch.mock.results).toMatchObject([{ value: { isUseful: true } }])
    expect(report.properties[0]).toMatchObject({ verdict: "violated", trace: { length: 17 } })
    expect(report).toEqual(found(model, { exhaustive, ...single }))
  })

  it("finds a planted bug with the same shortest trace", () => {
    const model = twoPhaseCommit(5, "abort-when-prepared")
    const report = found(model)
    expect(report.properties[0]!.verdict).toBe("violated")
    expect(report).toEqual(found(model, single))
  })

  it("stops at a limit of states, and continues with the same counts", () => {
    const exploration = start(twoPhaseCommit(6))
    expect(exploration.run({ maxStates: 3_000 }).distinctStates).toBeGreaterThanOrEqual(3_000)
    expect(exploration.run()).toMatchObject({ distinctStates: 50_816, generatedStates: 402_306 })
  })

  it("law: continues with the same report after each pause", () => {
    const model = twoPhaseCommit(6)
    const whole = found(model)
    const exploration = start(model)
    let pauses = 0
    let report = exploration.run({ isInterrupted: () => true })
    // limits of states and of depth take the waiting states back
    for (; !report.complete; pauses++) {
      const maxStates = pauses % 3 === 0 ? report.distinctStates + 5_000 : undefined
      const maxDepth = pauses % 3 === 1 ? report.depth + 1 : undefined
      report = exploration.run({ maxStates, maxDepth, isInterrupted: () => pauses % 3 === 2 })
    }
    const { bytesPerState: _, ...end } = report
    expect(end).toEqual(whole)
    expect(pauses).toBeGreaterThan(10)
  })

  it("decides the properties in the same state if the search ends with the last one", () => {
    const model = twoPhaseCommit(5)
    const options = { exhaustive: false }
    const sometimes = { ...model, properties: model.properties.filter(({ kind }) => kind === "sometimes") }
    const report = found(sometimes, options)
    expect(report).toMatchObject({ end: "decided", complete: false })
    expect(report).toEqual(found(sometimes, { ...options, ...single }))
  })

  it("searches variables with more than 65,536 values", () => {
    const size = 70_000
    const model = ActionModel.make<{ readonly a: number; readonly b: number }>({
      name: "counters",
      initial: [{ a: 0, b: 0 }],
      actions: [
        { name: "more", reads: ["a"], step: ({ a }) => a < size ? [{ a: a + 1 }] : [] },
        { name: "flip", reads: ["b"], step: ({ b }) => [{ b: 1 - b }] }
      ],
      properties: [{ name: "below the end", kind: "always", reads: ["a"], holds: ({ a }) => a < size }]
    })
    const report = found(model)
    expect(report).toMatchObject({ distinctStates: 2 * size + 2, generatedStates: 1 + 2 * size + 2 * size + 2 })
    expect(report.properties[0]!.trace).toHaveLength(size + 1)
  })

  it("leaves a state with thousands of successors to the other search", () => {
    const jumps = (sign: number) => ({
      name: `jump ${sign}`,
      reads: ["a"] as const,
      step: ({ a }: { readonly a: number }) =>
        a === 600 ? Array.from({ length: 4_000 }, (_, i) => ({ a: 700, b: sign * i })) : []
    })
    const model = ActionModel.make<{ readonly a: number; readonly b: number }>({
      name: "jumps",
      initial: [{ a: 0, b: 0 }],
      actions: [{ name: "more", reads: ["a"], step: ({ a }) => a < 600 ? [{ a: a + 1 }] : [] }, jumps(1), jumps(-1)],
      properties: []
    })
    expect(found(model)).toEqual(found(model, single))
  })

  it("reports the state in which an action threw", () => {
    const model = ActionModel.make<{ readonly a: number; readonly b: number }>({
      name: "counters",
      initial: [{ a: 0, b: 0 }],
      actions: [
        { name: "more a", reads: ["a"], step: ({ a }) => a < 99 ? [{ a: a + 1 }] : [] },
        {
          name: "more b",
          reads: ["b"],
          step: ({ b }) => {
            if (b === 60) throw new Error("b is 60")
            return [{ b: b + 1 }]
          }
        }
      ],
      properties: []
    })
    const { failure, ...report } = check(model)
    const { bytesPerState: _, ...counts } = report
    const { bytesPerState: __, failure: ___, ...expected } = check(model, single)
    expect(counts).toEqual(expected)
    expect(failure).toMatchObject({ reason: "Error: b is 60", place: "action more b of counters" })
    expect(failure!.trace.at(-1)!.state).toEqual({ a: 0, b: 60 })
  })

  it("expands one state at a time if the actions read almost all variables", () => {
    const size = 90
    const model = ActionModel.make<{ readonly a: number; readonly b: number }>({
      name: "grid",
      initial: [{ a: 0, b: 0 }],
      actions: [
        { name: "right", reads: ["a", "b"], step: ({ a }) => a < size ? [{ a: a + 1 }] : [] },
        { name: "up", reads: ["b", "a"], step: ({ b }) => b < size ? [{ b: b + 1 }] : [] }
      ],
      properties: []
    })
    expect(check(model)).toMatchObject({ distinctStates: (size + 1) ** 2, generatedStates: 1 + 2 * size * (size + 1) })
  })
})
