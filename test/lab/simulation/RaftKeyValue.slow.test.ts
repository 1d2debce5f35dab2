import { assert, describe, it } from "@effect/vitest"
import * as Choices from "synod/core/Choice"
import { MalformedTape } from "synod/core/TapeJson"
import * as RaftKeyValue from "synod/lab/catalogue/scenarios/RaftKeyValue"
import * as Faults from "synod/lab/simulation/Faults"
import * as Recording from "synod/lab/simulation/Recording"
import * as Simulation from "synod/lab/simulation/Simulation"
import * as KeyValue from "synod/protocols/key-value/KeyValue"
import { inSoak, isSoak, scaled, sized } from "../../scale.js"
import { mutants } from "../catalogue/mutants/raft.js"

const options = { duration: 6_000, calm: 6_000, strategy: "random" } as const

describe("Raft in the simulator", () => {
  it("a run without faults has no violation, loses no message, and answers its clients", () => {
    const scenario = RaftKeyValue.make({ nodes: 3 })
    const report = Simulation.run(scenario, { ...options, seed: 1, faults: "none" })
    assert.deepStrictEqual(report.violations, [])
    assert.strictEqual(report.counters.dropped + report.counters.crashes + report.counters.partitions, 0)
    assert.isAbove(report.operations, 100)
  })

  it.each([1, 3, ...inSoak(2, 5)])(
    "the benign tape of %i nodes elects a leader and serves its clients, under a plan with every fault",
    (nodes) => {
      const course = Simulation.courseOf({
        ...options,
        duration: 2_000,
        seed: 0,
        faults: "all",
        plan: Faults.ofKind("all")
      })
      const report = Simulation.choose(RaftKeyValue.make({ nodes }), course, Choices.benign)
      assert.deepStrictEqual(report.violations, [])
      assert.isAbove(report.operations, 100)
    }
  )

  it.each([3, ...inSoak(1, 2, 4, 5, 7)])(
    "all faults, %i nodes: every invariant holds after every step, every history is linearizable",
    (nodes) => {
      const summary = Simulation.runSeeds(RaftKeyValue.make({ nodes }), 1, scaled(1, 4), { ...options, faults: "all" })
      assert.deepStrictEqual(summary.failures.map(({ seed, violations }) => ({ seed, violations })), [])
      assert.isAbove(summary.counters.crashes, 0)
      assert.isAbove(summary.counters.dropped + (nodes === 1 ? 1 : 0), 0)
      assert.isAbove(summary.operations, 100)
    }
  )

  it("all faults, while the membership changes and the leadership is transferred: every invariant holds", () => {
    const scenario = RaftKeyValue.make({ nodes: 3, joiners: 2, operators: 2 })
    const summary = Simulation.runSeeds(scenario, 1, scaled(1, 4), { ...options, faults: "all" })
    assert.deepStrictEqual(summary.failures.map(({ seed, violations }) => ({ seed, violations })), [])
    assert.isAbove(summary.operations, 100)
  })

  it("all faults, while clients execute transactions on several keys: the transactions are serializable", () => {
    const scenario = RaftKeyValue.make({ nodes: 3, clients: 1, transactions: 4 })
    const summary = Simulation.runSeeds(scenario, 1, scaled(2, 5), { ...options, faults: "all" })
    assert.deepStrictEqual(summary.failures.map(({ seed, violations }) => ({ seed, violations })), [])
    assert.isAbove(summary.operations, sized(160, 400))
  })

  it("finds a store that executes other commands between the operations of a transaction", () => {
    // it answers from the state before the command of another client
    let before = KeyValue.machine.initial
    const machine = {
      ...KeyValue.machine,
      apply: (...[state, command, index]: Parameters<typeof KeyValue.machine.apply>) => {
        const { result } = KeyValue.machine.apply(before, command, index)
        before = state
        return { ...KeyValue.machine.apply(state, command, index), result }
      }
    }
    const scenario = RaftKeyValue.make({ nodes: 1, clients: 0, transactions: 3, machine })
    const { violations } = Simulation.run(scenario, { ...options, seed: 1, faults: "none" })
    assert.include(violations.map(({ property }) => property), "Transactions")
  })

  it("every invariant holds if the application creates images late, twice or for another index, also while the membership changes", () => {
    for (const shape of [{ snapshotEvery: 5, snapshotTail: 0 }, { joiners: 2, operators: 2 }]) {
      const scenario = RaftKeyValue.make({ nodes: 3, imaging: 600, ...shape })
      const summary = Simulation.runSeeds(scenario, 1, scaled(1, 4), { ...options, faults: "all" })
      assert.deepStrictEqual(summary.failures.map(({ seed, violations }) => ({ seed, violations })), [])
      assert.isAbove(summary.operations, 100)
    }
  })

  it("lease reads are linearizable if clocks drift no more than declared", () => {
    const scenario = RaftKeyValue.make({ nodes: 3, operators: 1, drift: 34, clients: 8, keys: 1 })
    const plan = { drop: 0.02, slowLink: 0.005, partition: 1, cutLink: 0.6, pause: 0.2, skew: 1 }
    const summary = Simulation.runSeeds(scenario, 1, scaled(1, 4), { ...options, faults: "all", plan })
    assert.deepStrictEqual(summary.failures.map(({ seed, violations }) => ({ seed, violations })), [])
  })

  it("equal seeds give equal traces, and different seeds different ones", () => {
    const scenario = RaftKeyValue.make({ nodes: sized(3, 5) })
    const hashes = (from: number) =>
      [0, 1, ...inSoak(2, 3)].map((i) =>
        Simulation.run(scenario, { ...options, seed: from + i, faults: "all" }).traceHash
      )
    const first = hashes(100)
    assert.deepStrictEqual(hashes(100), first)
    assert.strictEqual(new Set(first).size, first.length)
  })

  it("a recording that was written to a file and read replays the same run exactly", () => {
    const scenario = RaftKeyValue.make({ nodes: 3 })
    for (const seed of [7, ...inSoak(8, 9)]) {
      const { counters, events, recording, traceHash } = Simulation.run(scenario, { ...options, seed, faults: "all" })
      const read = Recording.decode(Recording.encode(recording))
      if (read instanceof MalformedTape) throw read
      assert.deepStrictEqual(read, recording)
      const again = Simulation.replay(scenario, read)
      assert.deepStrictEqual([again.traceHash, again.events, again.counters], [traceHash, events, counters])
    }
  })
})

describe("planted bugs of Raft", () => {
  it.each(mutants)("$name: $bug", ({ control, found, plant }) => {
    const { faults, plan, property, seed, ...options } = found
    const run = {
      seed,
      faults,
      duration: 10_000,
      calm: 4_000,
      strategy: "random",
      ...(plan === undefined ? {} : { plan })
    } as const
    const report = Simulation.run(RaftKeyValue.make({ ...options, ...plant }), run)
    assert.include(report.violations.map((violation) => violation.property), property)
    // without the bug the run does not end early, so it takes most of the time
    if (isSoak) {
      assert.deepStrictEqual(Simulation.run(RaftKeyValue.make({ ...options, ...control }), run).violations, [])
    }
  })
})
