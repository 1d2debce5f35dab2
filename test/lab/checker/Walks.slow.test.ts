import { describe, expect, it } from "@effect/vitest"
import * as FastCheck from "effect/FastCheck"
import * as Choice from "synod/core/Choice"
import * as Catalog from "synod/lab/catalogue/Catalog"
import { twoPhaseCommit } from "synod/lab/catalogue/published/TwoPhaseCommit"
import type { Exploration } from "synod/lab/checker/Checker"
import { Refusal, start, startSystem } from "synod/lab/checker/Checker"
import { bound, Priorities } from "synod/lab/checker/internal/walks/Strategy"
import { shrunk } from "synod/lab/checker/internal/walks/Walker"
import type { Options } from "synod/lab/checker/Walks"
import { replay, run } from "synod/lab/checker/Walks"
import * as Model from "synod/lab/model/ActionModel"
import type { Property } from "synod/lab/model/Property"

const of = (name: string, mutant?: string | undefined): Exploration<unknown> =>
  Catalog.build<Exploration<unknown>>(
    Catalog.find(name)!,
    { mutant },
    { actions: (model) => start(model), system: (model) => startSystem(model) }
  )

const strategies = ["uniform", "pct", "swarm"] as const

/** Steps up and down between 0 and a bound, with two actions. */
const stairs = (properties: ReadonlyArray<Property<{ readonly n: number }>>, step = (n: number) => n + 1) =>
  start(Model.make<{ readonly n: number }>({
    name: "stairs",
    initial: [{ n: 0 }],
    actions: [
      { name: "up(1)", reads: ["n"], step: ({ n }) => n < 20 ? [{ n: step(n) }] : [] },
      { name: "down(1)", reads: ["n"], step: ({ n }) => n > 0 ? [{ n: n - 1 }] : [] },
      { name: "rest", reads: ["n"], step: ({ n }) => [{ n }] }
    ],
    properties
  }))

describe("random walks", () => {
  it("find mutants of the catalogue with every strategy, and the tape can be replayed on a new exploration", () => {
    const planted: ReadonlyArray<readonly [model: string, mutant: string, property: string, shortest: number]> = [
      ["two-phase-commit", "commit-at-first", "consistent", 5],
      ["peterson", "keep-the-turn", "mutual exclusion", 8],
      ["chang-roberts", "win-on-any", "correct winner", 5],
      ["linearizable-register", "no-majority", "linearizable", 4],
      ["raft", "R32-minority-elects", "MoreThanOneLeaderInv", 4]
    ]
    for (const [model, mutant, property, shortest] of planted) {
      for (const strategy of strategies) {
        const report = run(of(model, mutant), { walks: 200, seed: 1, strategy, maxSteps: 200 })
        const verdict = report.properties.find(({ name }) => name === property)
        const violation = report.walks.violations.find((other) => other.property === property)!
        expect([model, strategy, verdict?.verdict]).toEqual([model, strategy, "violated"])
        expect(violation.tape.length - 1).toBeGreaterThanOrEqual(shortest)
        expect(violation.tape.length - 1).toBeLessThanOrEqual(violation.found)
        expect(verdict?.trace?.length).toBe(violation.tape.length)
        // earlier exploration numbers components differently, so the tape must depend only on content
        const again = replay(of(model, mutant), violation.tape, property)
        expect(again.map(({ event }) => event)).toEqual(verdict?.trace?.map(({ event }) => event))
      }
    }
  })

  it("never report that a property holds, not even a reached witness", () => {
    for (const model of ["two-phase-commit", "paxos", "ewd840", "peterson"]) {
      for (const strategy of strategies) {
        const report = run(of(model), { walks: 25, seed: 2, strategy, maxSteps: 60 })
        expect(report.properties.map(({ verdict }) => verdict).filter((verdict) => verdict !== "unknown")).toEqual([])
        expect([report.complete, report.end, report.walks.walks]).toEqual([false, "walks", 25])
      }
    }
    const reached = run(of("paxos"), { walks: 60, seed: 2 }).properties.find(({ kind }) => kind === "sometimes")
    expect(reached?.trace?.length).toBeGreaterThan(1)
  })

  it("law: equal seeds give equal reports, and different seeds different ones", () => {
    for (const strategy of strategies) {
      const report = (seed: number) => run(of("paxos", "propose-own"), { walks: 50, seed, strategy, exhaustive: true })
      expect(report(7)).toEqual(report(7))
      expect(report(8).walks.kinds).not.toEqual(report(7).walks.kinds)
    }
  })

  it("count visited states, kinds of steps and lengths of walks", () => {
    const whole = of("two-phase-commit").run()
    const report = run(of("two-phase-commit"), { walks: 400, seed: 3 })
    expect(report.distinctStates).toBeLessThanOrEqual(whole.distinctStates)
    expect(report.distinctStates).toBeGreaterThan(whole.distinctStates / 2)
    const { kinds, lengths, steps } = report.walks
    expect(Object.keys(kinds)).toContain("RMPrepare")
    expect(Object.values(kinds).reduce((sum, count) => sum + count, 0)).toBe(steps)
    expect(lengths.min).toBeLessThanOrEqual(lengths.median)
    expect(lengths.median).toBeLessThanOrEqual(lengths.max)
    expect(report.depth).toBe(lengths.max + 1)
    const { pct } = run(of("two-phase-commit"), { walks: 20, seed: 3, strategy: "pct", pctDepth: 2 }).walks
    expect(pct?.bound).toBe(1 / (pct!.actors * pct!.steps))
    expect(lengths.min * 400).toBeLessThanOrEqual(steps)
    expect(lengths.max * 400).toBeGreaterThanOrEqual(steps)
  })

  it("law: uniform walks prefer new states and cover more of them than pct at the same cost", () => {
    const states = (strategy: Options["strategy"]) => run(of("paxos"), { walks: 200, seed: 4, strategy }).distinctStates
    expect(states("uniform")).toBeGreaterThan(states("pct"))
  })

  it("end at limits of states and steps, and when the caller stops them", () => {
    expect(run(of("paxos"), { walks: 1_000, seed: 1, maxStates: 200 })).toMatchObject({ end: "states" })
    expect(run(of("peterson"), { walks: 3, seed: 1, maxSteps: 5 }).walks).toMatchObject({
      steps: 15,
      lengths: { min: 5, median: 5, max: 5 }
    })
    let asked = 0
    const stopped = run(of("paxos"), { walks: 1_000, seed: 1, isInterrupted: () => ++asked > 10 })
    expect([stopped.end, stopped.walks.walks]).toEqual(["interrupted", 10])
  })

  it("shrink a violation to the steps up, without the steps down", () => {
    const report = run(stairs([{ name: "low", kind: "always", holds: ({ n }) => n < 7 }]), { walks: 100, seed: 1 })
    expect(report.properties[0]?.trace?.map(({ state }) => state.n)).toEqual([0, 1, 2, 3, 4, 5, 6, 7])
    expect(report.walks.violations[0]).toMatchObject({ property: "low" })
    expect(report.walks.violations[0]!.tape.slice(1).map(({ event }) => event)).toEqual(Array(7).fill("up(1)"))
  })

  it("check steps and final states, and leave properties of whole runs undecided", () => {
    const step = run(
      stairs([
        { name: "steps", kind: "alwaysStep", holds: ({ after, event }) => event !== "down(1)" || after.n !== 3 },
        { name: "down", kind: "eventually", holds: ({ n }) => n === 9 }
      ]),
      { walks: 50, seed: 1 }
    )
    expect(step.properties.map(({ verdict }) => verdict)).toEqual(["violated", "unknown"])
    expect(step.properties[0]?.trace?.map(({ state }) => state.n)).toEqual([0, 1, 2, 3, 4, 3])
    const ending = start(Model.make<{ readonly n: number }>({
      name: "ending",
      initial: [{ n: 0 }],
      actions: [{ name: "up", reads: ["n"], step: ({ n }) => n < 3 ? [{ n: n + 1 }] : [] }],
      properties: [{ name: "ends", kind: "noDeadlock", done: () => false }]
    }))
    expect(run(ending, { walks: 1, seed: 1 }).properties[0]?.trace?.length).toBe(4)
  })

  it("report a model function that throws, with a shrunk trace", () => {
    const report = run(
      stairs([], (n) => {
        if (n === 4) throw new Error("oops")
        return n + 1
      }),
      { walks: 100, seed: 1 }
    )
    expect([report.end, report.failure?.place, report.failure?.reason]).toEqual([
      "failed",
      "action up(1) of stairs",
      "Error: oops"
    ])
    expect(report.failure?.trace.map(({ state }) => state.n)).toEqual([0, 1, 2, 3, 4])
    const thrown = run(
      stairs([{
        name: "bad",
        kind: "sometimes",
        holds: ({ n }) => {
          if (n === 3) throw new Error("oops")
          return false
        }
      }]),
      { walks: 100, seed: 1 }
    )
    expect(thrown.properties[0]).toMatchObject({
      verdict: "violated",
      reason: "property bad of stairs threw: Error: oops"
    })
  })

  it("refuse invalid options, and a tape of another model", () => {
    for (
      const options of [{ walks: 0, seed: 1 }, { walks: 1, seed: 1, maxSteps: 0 }, { walks: 1, seed: 1, maxStates: 0 }]
    ) {
      expect(() => run(of("peterson"), options)).toThrow(Refusal)
    }
    expect(() => run(start(twoPhaseCommit(2), { symmetry: true }), { walks: 1, seed: 1 })).toThrow(Refusal)
    const { tape } = run(of("peterson", "keep-the-turn"), { walks: 50, seed: 1 }).walks.violations[0]!
    expect(() => replay(of("peterson"), tape, "mutual exclusion")).toThrow(
      /^the tape does not reproduce its result in peterson/
    )
    expect(() => replay(of("peterson"), tape, "none")).toThrow("peterson has no property none")
  })
})

describe("the parts of a walk", () => {
  it("law: a shrunk list still fails, and no step can be removed", () => {
    const case_ = FastCheck.tuple(
      FastCheck.array(FastCheck.nat(9), { maxLength: 40 }),
      FastCheck.array(FastCheck.nat(9), { maxLength: 3 })
    )
    FastCheck.assert(FastCheck.property(case_, ([noise, needed]) => {
      const fails = (steps: ReadonlyArray<number>) => needed.every((step) => steps.includes(step))
      const steps = [-1, ...noise, ...needed]
      const short = shrunk(steps, (candidate) => fails(candidate) ? candidate : undefined)
      expect(short[0]).toBe(-1)
      expect(short.slice(1).toSorted()).toEqual([...new Set(needed)].toSorted())
    }))
  })

  it("pct: the actor with the highest priority steps until it loses its priority", () => {
    FastCheck.assert(FastCheck.property(FastCheck.integer(), FastCheck.integer({ min: 1, max: 4 }), (seed, depth) => {
      const strategy = new Priorities(depth, () => 30)
      strategy.begin(Choice.random(seed))
      const names = ["a", "b", "c"]
      const taken = Array.from(
        { length: 30 },
        (_, step) =>
          names[strategy.next({ size: 3, isNew: () => true, actor: (at) => names[at]!, kind: () => "" }, step)]!
      )
      const changes = taken.filter((name, i) => i > 0 && name !== taken[i - 1]).length
      expect(changes).toBeLessThanOrEqual(depth - 1)
      expect(strategy.actors.size).toBe(3)
    }))
    expect(bound(3, 30, 1)).toBe(1 / 3)
    expect(bound(3, 30, 3)).toBe(1 / 2_700)
  })

  it("law: a pct walk finds a bug of depth 2 at least as often as its bound says", () => {
    // two threads with four steps each; the bug: the second takes exactly two steps before the first starts
    const met = Array.from({ length: 2_000 }, (_, seed) => {
      const strategy = new Priorities(2, () => 8)
      strategy.begin(Choice.random(seed))
      const left = [4, 4]
      for (let step = 0; step < 8; step++) {
        const names = left.flatMap((count, thread) => count > 0 ? [String(thread)] : [])
        const at = strategy.next({
          size: names.length,
          isNew: () => true,
          actor: (place) => names[place]!,
          kind: () => ""
        }, step)
        const thread = Number(names[at])
        left[thread]!--
        // one ordering constraint and one change
        if (thread === 0 && left[0] === 3) return left[1] === 2
      }
      return false
    }).filter(Boolean).length
    expect(met / 2_000).toBeGreaterThanOrEqual(bound(2, 8, 2) * 0.8)
  })
})
