import { describe, expect, it } from "@effect/vitest"
import type { Vocabulary } from "synod/core/Protocol"
import type { SystemModel } from "synod/lab/model/SystemModel"
import type { FaultKind, FaultPlan, Strategy } from "synod/lab/simulation/Faults"
import { ofSystem } from "synod/lab/simulation/ModelScenario"
import * as Recording from "synod/lab/simulation/Recording"
import * as Simulation from "synod/lab/simulation/Simulation"
import * as Textbook from "./textbook.js"

const defaults = { faults: "all", duration: 10_000, calm: 6_000 } as const

const failures = <P extends Vocabulary, H>(model: SystemModel<P, H>, from: number, to: number) =>
  Simulation.runSeeds(ofSystem(model), from, to, defaults).failures

describe("the strategy mixed", () => {
  const finds = <P extends Vocabulary, H>(
    name: string,
    make: (form: Textbook.Form) => SystemModel<P, H>,
    seeds = 100
  ) =>
    it(`finds ${name} in ${seeds} seeds, and fails no correct form`, () => {
      const found = failures(make("buggy"), 1, seeds).map(({ violations }) => violations[0]!.property)
      expect([...new Set(found)]).toEqual([make("buggy").properties[0]!.name])
      expect(failures(make("correct"), 1, seeds)).toEqual([])
    })

  finds("a confirmation before the write", Textbook.outbox)
  finds("a promise that a restart forgets", Textbook.paxos)
  finds("a late vote that counts in the next round", Textbook.poll)
  finds("a vote that a participant forgets", Textbook.commit)
  finds("a lock without epochs", Textbook.lease)
  finds("a retransmission without deduplication", Textbook.payment)
  finds("a read without write-back", Textbook.register, 300)

  finds("a decision that reaches only one participant", Textbook.announcement)

  finds("an answer to an earlier attempt that counts for the next", Textbook.retry)

  it("often crashes a node in a broadcast, and often lets it time out before its answers", () => {
    const failed = <P extends Vocabulary, H>(model: SystemModel<P, H>, kind: keyof FaultPlan) =>
      Simulation.runSeeds(ofSystem(model), 1, 200, defaults, () => {}, 200).failures.filter(({ plan }) =>
        plan[kind] > 0
      ).length
    expect(failed(Textbook.announcement("buggy"), "burstCrashBroadcast")).toBeGreaterThan(5)
    expect(failed(Textbook.retry("buggy"), "burstHoldAnswers")).toBeGreaterThan(0)
  })

  it("leaves about a fifth of the seeds with their runs of the strategy random", () => {
    const scenario = ofSystem(Textbook.paxos("correct"))
    const hash = (seed: number, strategy: Strategy) =>
      Simulation.run(scenario, { ...defaults, seed, strategy }).traceHash
    const same = Array.from({ length: 100 }, (_, seed) => seed).filter((seed) =>
      hash(seed, "mixed") === hash(seed, "random")
    )
    expect(same.length).toBeGreaterThan(10)
    expect(same.length).toBeLessThan(30)
  })

  it("adds only such faults as were asked for", () => {
    const counted = (faults: FaultKind) =>
      Simulation.runSeeds(ofSystem(Textbook.paxos("correct")), 1, 50, { ...defaults, faults }).counters
    expect(counted("none")).toMatchObject({ crashes: 0, holds: 0, dropped: 0, duplicated: 0, grayFailures: 0 })
    expect(counted("network")).toMatchObject({ crashes: 0, pauses: 0 })
    expect(counted("crash")).toMatchObject({ partitions: 0, duplicated: 0, reordered: 0 })
  })

  it("tells the faults that hit nodes at work from those that hit idle ones", () => {
    const scenario = ofSystem(Textbook.announcement("correct"))
    const run = (plan: Partial<FaultPlan>) => Simulation.run(scenario, { ...defaults, seed: 1, plan })
    const idle = run({ hurry: 1, pause: 1 })
    expect(idle.counters.pauses).toBeGreaterThan(10)
    expect(idle.countersAtWork.pauses).toBeLessThan(3)
    expect(run({ burstCrashBroadcast: 1 }).countersAtWork.crashes).toBe(1)
  })

  it("ends every hold with the faults", () => {
    const scenario = ofSystem(Textbook.paxos("correct"))
    const plan = { hurry: 1, burstHoldLink: 1, burstHoldNode: 1 }
    const { counters, operations } = Simulation.runSeeds(scenario, 1, 20, {
      faults: "all",
      plan,
      duration: 5,
      calm: 2_200
    })
    expect(counters.holds).toBeGreaterThan(20)
    expect(operations).toBeGreaterThanOrEqual(20)
  })

  it("writes tapes that name it, and replay", () => {
    const scenario = ofSystem(Textbook.paxos("buggy"))
    for (const { recording, traceHash, violations } of failures(Textbook.paxos("buggy"), 1, 100)) {
      const read = Recording.decode(Recording.encode(recording))
      if (read instanceof Error) throw read
      expect(read.strategy).toBe("wide")
      expect(Simulation.replay(scenario, read)).toMatchObject({ traceHash, violations })
    }
  })
})
