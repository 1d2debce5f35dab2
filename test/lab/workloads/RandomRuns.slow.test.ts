/** A violation of a ready workload is real and short, and all tools share the runs that find it. */
import { Effect } from "effect"
import { Checker, Deterministic, ModelScenario, NetworkModel, Simulation, Walks, Workload } from "synod/lab"
import { onNodes } from "synod/lab/workloads/internal/onNodes"
import { randomRuns } from "synod/lab/workloads/internal/randomRuns"
import { describe, expect, it } from "vitest"
import { lease, majorities, touchy } from "./protocols.js"

const register = (protocol, more = {}) => Workload.register({ protocol, meaning: (reply) => reply, ...more })
const walked = (model, walks: number) => Walks.run(Checker.startSystem(model), { walks, seed: 1 })
const violationOf = ({ properties }) => properties.find(({ verdict }) => verdict === "violated")
const simulated = (model, seeds: number) =>
  Simulation.runSeeds(ModelScenario.ofSystem(model), 1, seeds, { faults: "all", duration: 4_000, calm: 6_000 }).failures

const expectRightInEachTool = async (model) => {
  expect(violationOf(walked(model, 400))).toBeUndefined()
  expect(simulated(model, 40)).toEqual([])
  await Effect.runPromise(Deterministic.check(onNodes(model), { seeds: 5, onSuccess: () => {} }))
}

it("a store that refuses competing requests serves its last clients", () =>
  expectRightInEachTool(register(touchy, { faults: {}, network: NetworkModel.ordered() })))

describe("a lease of 100 ms", () => {
  const leased = (ownerMillis: number, clockDrift?: number, ticks?: boolean) =>
    register(lease(ownerMillis, ticks), { nodes: 2, faults: {}, clockDrift })

  it("is right if its owner allows for the drift", () => expectRightInEachTool(leased(120, 0.1)))

  it.each([false, true])("is wrong if the clocks drift more, also beside an idle timer: %s", (ticks) => {
    const { caveat, name } = violationOf(walked(leased(120, 0.3, ticks), 2_000))
    expect([name, caveat]).toEqual(["linearizable", undefined])
  })

  it("is violated without a bound, and the report names both timers and the option", () => {
    const { caveat } = violationOf(walked(leased(120), 2_000))
    expect(caveat).toMatch(/"end" of a \(at least 120 ms\) fires while .* of b \(at most 100 ms\).*`clockDrift`/)
  })

  it("is not violated by a run of the exhaustive search that ignores the bound", () => {
    const searched = (clockDrift?: number) => {
      const model = register(lease(120), { nodes: 2, faults: {}, clients: 1, requests: 3, clockDrift })
      return Checker.checkSystem(model).properties[0]
    }
    expect(searched()).toMatchObject({ verdict: "violated", caveat: expect.stringContaining("ignores durations") })
    expect(searched(0.1)).toMatchObject({ verdict: "unknown" })
  })

  it("runs no handler of a timer that the bound forbids", () => {
    const base = lease(120)
    const protocol = {
      ...base,
      start: (self, disk, out) => (out.setTimer("short", 10), out.setTimer("long", 1_000), base.start(self, disk, out)),
      onTimer: (state, timer, out) => {
        if (timer === "long" && state.hasTicked !== true) throw new Error("too early")
        return timer === "end" ? base.onTimer(state, timer, out) : { ...state, hasTicked: true }
      }
    }
    const failureOf = (clockDrift?: number) =>
      walked(register(protocol, { nodes: 1, faults: {}, clockDrift }), 200).failure
    expect(failureOf()?.reason).toContain("too early")
    expect(failureOf(0.1)).toBeUndefined()
  })

  it("that is wrong fails beside a heartbeat that changes nothing", async () => {
    const base = lease(50, true)
    const protocol = {
      ...base,
      onTimer: (state, timer, out) => (timer === "tick" && out.send("a", "beat"), base.onTimer(state, timer, out)),
      onMessage: (state, from, message, out) => message === "beat" ? state : base.onMessage(state, from, message, out)
    }
    const runs = randomRuns(register(protocol, { nodes: 2, faults: {}, clockDrift: 0.01 }), { from: 1, seeds: 20 })
    expect((await Effect.runPromise(runs)).failure).toMatchObject({ property: "linearizable" })
  })

  it("is refused with a drift that is no fraction", () => {
    expect(() => leased(120, -1)).toThrow("`clockDrift` must be a fraction")
  })
})

describe("a register on majorities", () => {
  it("passes", () => expectRightInEachTool(register(majorities())))

  it.each(["counts answers", "answers before its write"] as const)(
    "that %s fails in the runs of simulate and it.sim, which check repeats with one or two clients",
    async (bug) => {
      const model = register(majorities(bug))
      const { coverage, failure } = await Effect.runPromise(randomRuns(model, { from: 1, seeds: 100 }))
      expect(failure).toMatchObject({ property: "linearizable" })
      const events = violationOf(walked(model, coverage.walks)).trace.slice(1).map(({ event }) => event)
      expect(failure.text.match(/^\d+\. /gm)).toHaveLength(events.length + 1)
      expect(events.length).toBeLessThanOrEqual(40)
      expect(events.filter((event) => /client (?![01] )/.test(event))).toEqual([])
    }
  )
})
