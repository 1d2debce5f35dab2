/** One value serves each tool, each tool passes a correct protocol, and each finds the planted bugs. */
import { Effect } from "effect"
import {
  Benchmark,
  Checker,
  Deterministic,
  ModelScenario,
  NetworkModel,
  Simulation,
  SystemModel,
  SystemTrace,
  Walks,
  Workload
} from "synod/lab"
import { onNodes } from "synod/lab/testing/internal/workload"
import { it as simulated } from "synod/testing"
import { describe, expect, it } from "vitest"
import { applyKeyValue, applyLog, applyRegister, gossip, primary, sumOf } from "./protocols.js"

const answered = "requests are answered after the faults"
const converged = "all nodes converge after the faults"

const ofPrimary = {
  "forgets results": "linearizable",
  "replies early": "linearizable",
  "bare ids": "linearizable"
}
const ofGossip = { "tells once": converged, "keeps copies": "reads invent nothing" }

const workloads = {
  register: [
    (bug?) => Workload.register({ protocol: primary(applyRegister, null, bug), operations: ["Read", "Write", "Cas"] }),
    { "bare ids": "linearizable" }
  ],
  keyValue: [
    (bug?) => Workload.keyValue({ protocol: primary(applyKeyValue, {}, bug), operations: ["Get", "Put", "Append"] }),
    { "forgets results": "linearizable" }
  ],
  log: [(bug?) => Workload.log({ protocol: primary(applyLog, [], bug) }), ofPrimary],
  counter: [(bug?) => Workload.counter({ protocol: gossip(sumOf, bug) }), ofGossip],
  broadcast: [(bug?) => Workload.broadcast({ protocol: gossip((values) => values, bug) }), ofGossip]
}

const walked = (model, walks: number) => Walks.run(Checker.startSystem(model), { walks, seed: 1 })
const violated = ({ properties }) => properties.filter(({ verdict }) => verdict === "violated")
const simulatedFailures = (model, seeds: number) =>
  Simulation.runSeeds(ModelScenario.ofSystem(model), 1, seeds, { faults: "all", duration: 4_000, calm: 4_000 }).failures

describe.each(Object.entries(workloads))("the workload %s", (_, [make, bugs]) => {
  it("passes a correct protocol in random runs and simulations", () => {
    const report = walked(make(), 150)
    expect(report.walks).toMatchObject({ walks: 150, isFailed: false, undecided: 0 })
    expect(simulatedFailures(make(), 30)).toEqual([])
  })

  simulated.sim("passes it on simulated nodes", { seeds: 6 }, make())

  it("measures it", async () => {
    const { cases } = await Effect.runPromise(Benchmark.run(make().benchmark, { duration: "100 millis" }))
    expect(cases[0].completed).toBeGreaterThan(10)
  })

  it.each(Object.entries(bugs))("finds that a protocol %s, in a short run that can be shown", (bug, claim) => {
    const model = make(bug)
    const [{ name, trace }] = violated(walked(model, 2_000))
    expect(name).toBe(claim)
    expect(trace.length).toBeLessThan(claim === converged ? 60 : 30)
    expect(SystemTrace.make(SystemModel.withLastClients(model), { steps: trace }).steps).toHaveLength(trace.length)
  })
})

describe("a bug of safety, and one of progress,", () => {
  const cases = [[workloads.log[0]("bare ids"), "linearizable"], [workloads.broadcast[0]("tells once"), converged]]

  it.each(cases)("fail a simulation (%#)", (model, claim) => {
    expect(simulatedFailures(model, 40).map(({ violations }) => violations[0].property)).toContain(claim)
  })

  it.each(cases)("fail on simulated nodes (%#)", async (model, claim) => {
    const check = Deterministic.check(onNodes(model), { seeds: 40, reduceFor: 0, onFailure: () => {} })
    expect((await Effect.runPromise(Effect.flip(check))).message).toContain(`${claim}: violated`)
  })
})

it("a node that never answers violates the claim of progress, and a refusal by some nodes does not", () => {
  const correct = primary(applyLog, [])
  const only = (onOthers) =>
    Workload.log({
      protocol: {
        ...correct,
        onRequest: (state, id, operation, out) =>
          state.self.id === "a" ? correct.onRequest(state, id, operation, out) : (onOthers(id, out), state)
      },
      meaning: (reply) => reply === "not the leader" ? { _tag: "Fail" } : { _tag: "Ok", output: reply }
    })
  expect(violated(walked(only(() => {}), 20))).toMatchObject([{
    name: answered,
    reason: expect.stringContaining("b does not")
  }])
  expect(violated(walked(only((id, out) => out.reply(id, "not the leader")), 50))).toEqual([])
})

it("a read that returns undefined does not pass for an unknown result", () => {
  const protocol = primary((value, operation) => [applyRegister(value, operation)[0], undefined], null)
  expect(violated(walked(Workload.register({ protocol }), 50))).toMatchObject([{ name: "linearizable" }])
})

it("a complete search leaves the claims about the last requests unknown", () => {
  const model = Workload.log({
    protocol: primary(applyLog, []),
    nodes: 1,
    clients: 1,
    requests: 1,
    faults: {},
    network: NetworkModel.set()
  })
  const { complete, properties } = Checker.checkSystem(model)
  expect([complete, ...properties.map(({ verdict }) => verdict)]).toEqual([true, "holds", "unknown"])
})

it("a misspelt option or operation is refused", () => {
  const protocol = primary(applyKeyValue, {})
  expect(() => Workload.keyValue({ protocol, fault: {} })).toThrow("no option fault")
  expect(() => Workload.keyValue({ protocol, operations: ["Get", "Set"] })).toThrow("some of Put, Append, Cas")
})
