import { describe, expect, it } from "@effect/vitest"
import * as RaftKeyValue from "synod/lab/catalogue/scenarios/RaftKeyValue"
import { toHtml } from "synod/lab/explorer/Html"
import * as SimulationTrace from "synod/lab/explorer/SimulationTrace"
import type { Trace } from "synod/lab/explorer/Trace"
import * as Simulation from "synod/lab/simulation/Simulation"
import { scaled } from "../../scale.js"
import { register } from "../simulation/protocols.js"

const raft = RaftKeyValue.make({ nodes: 3 })
const planted = RaftKeyValue.make({ nodes: 5, bug: "R5-own-undurable" })
const options = { faults: "all", duration: 4_000, calm: 1_000, strategy: "random" } as const

const failing = () => Simulation.run(planted, { ...options, seed: 2, duration: 10_000, calm: 6_000 }).recording

/** Checks that every message goes from a step of its sender to a step of its receiver. */
const expectArrowsToFit = ({ messages, steps }: Trace): void => {
  const fits = ({ ended, fate, from, sent, to }: Trace["messages"][number]): boolean => {
    if (steps[sent]!.kind !== "start" && steps[sent]!.lane !== from) return false
    if (ended === undefined) return true
    return ended >= sent && (fate !== "delivered" || (steps[ended]!.kind === "deliver" && steps[ended]!.lane === to))
  }
  expect(messages.filter((message) => !fits(message))).toEqual([])
}

describe("the trace of a simulated run", () => {
  it("has the same result as the run, and its messages begin and end in the right steps", () => {
    const kinds = new Set<string>()
    const fates = new Set<string>()
    for (let seed = 1; seed <= scaled(3); seed++) {
      const { recording, traceHash } = Simulation.run(raft, { ...options, seed })
      const { report, trace } = SimulationTrace.make(raft, recording, { steps: 100_000 })
      expect(report.traceHash).toBe(traceHash)
      expect(trace.finding).toBe("every property held")
      expectArrowsToFit(trace)
      expect(trace.messages.filter(({ isCopy }) => isCopy).length).toBe(report.counters.duplicated)
      expect(trace.bands.filter(({ kind }) => kind === "crash").length).toBe(report.counters.crashes)
      expect(trace.bands.filter(({ kind }) => kind === "partition").length).toBe(report.counters.partitions)
      for (const { until } of trace.bands) expect(until).toBeDefined() // all faults ended
      expect(trace.operations.filter(({ returned }) => returned !== undefined).length).toBe(report.operations)
      for (const { invoked, order, point, returned } of trace.operations) {
        if (returned === undefined) continue
        expect(order).toBeDefined()
        expect(invoked <= point! && point! <= returned).toBe(true)
      }
      for (const { kind } of trace.steps) kinds.add(kind)
      for (const { fate } of trace.messages) fates.add(fate)
    }
    const expected = [
      "deliver",
      "timer",
      "request",
      "durable",
      "crash",
      "restart",
      "partition",
      "heal",
      "fault",
      "drop"
    ]
    for (const kind of expected) expect(kinds).toContain(kind)
    for (const fate of ["delivered", "lost"]) expect(fates).toContain(fate)
  })

  it("shows the end of a long run, where it failed, and says which steps are shown", () => {
    const { report, trace } = SimulationTrace.make(planted, failing())
    const html = toHtml(trace)
    expect(trace.steps).toHaveLength(201)
    expect(trace.finding).toMatch(
      /^CommittedIsDurableInv violated at \d+ ms: .+; steps (\d+) to (\d+) of \2 are shown$/
    )
    expect(trace.steps[0]!.label).toMatch(/: \d+ steps before this are not shown$/)
    expect(trace.steps.map(({ claims }) => claims[0]!.holds)).toEqual([...trace.steps.keys()].map((i) => i < 200))
    expectArrowsToFit({ ...trace, messages: trace.messages.filter(({ sent }) => sent > 0) })
    expect(html.length).toBeLessThan(1_000_000)
    expect(html).toContain(report.violations[0]!.detail)
    expect(html).toContain("steps before this are not shown")
  })

  it("shows the requests of clients if the session keeps no history", () => {
    const scenario = register(false)
    const { recording } = Simulation.run(scenario, { ...options, seed: 1, duration: 500, calm: 500 })
    const { trace } = SimulationTrace.make(scenario, recording, { steps: 10_000 })
    const answered = trace.operations.filter(({ reply }) => reply !== undefined)
    expect(answered.length).toBeGreaterThan(0)
    for (const { client, invoked, returned } of answered) {
      expect(client).toMatch(/^client \d+$/)
      expect(trace.steps[invoked]!.headline).toContain(`request of ${client} `)
      expect(trace.steps[returned!]!.answers).toMatchObject([{ client }])
      expect(returned!).toBeGreaterThanOrEqual(invoked)
    }
  })
})
