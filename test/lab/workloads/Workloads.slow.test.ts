/** One value serves each tool, each tool passes a correct protocol, and each finds the planted bugs. */
import { Effect } from "effect"
import {
  Benchmark,
  Checker,
  CheckWorkers,
  Deterministic,
  ModelScenario,
  NetworkModel,
  Simulation,
  SystemModel,
  SystemTrace,
  Walks,
  Workload
} from "synod/lab"
import { onNodes } from "synod/lab/workloads/internal/onNodes"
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
    // the other claims fail only after the waits between the last requests
    expect(trace.length).toBeLessThan(claim === "linearizable" ? 30 : 100)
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

it("a malformed `meaning` is reported as such", () => {
  const model = Workload.log({ protocol: primary(applyLog, []), meaning: (value) => ({ _tag: "Ok", value }) })
  expect(walked(model, 5).failure.reason).toContain("`meaning` must return")
})

it("a misspelt option or operation is refused", () => {
  const protocol = primary(applyKeyValue, {})
  expect(() => Workload.keyValue({ protocol, fault: {} })).toThrow("no option fault")
  expect(() => Workload.keyValue({ protocol, operations: ["Get", "Set"] })).toThrow("some of Put, Append, Cas")
})

describe("a broadcast", () => {
  const correct = gossip((values) => values)
  const tellsOnce = gossip((values) => values, "tells once")
  const failureOnNodes = async (model) =>
    (await Effect.runPromise(
      Effect.flip(Deterministic.check(onNodes(model), { seeds: 40, reduceFor: 0, onFailure: () => {} }))
    )).message

  it.each(["ignores", "refuses"])("that %s all writes fails in each tool", async (how) => {
    const model = Workload.broadcast({
      protocol: {
        ...correct,
        onRequest: (state, id, operation, out) => {
          if (operation._tag === "Read") return correct.onRequest(state, id, operation, out)
          if (how === "refuses") out.reply(id, "busy")
          return state
        }
      },
      meaning: (reply) => reply === "busy" ? { _tag: "Fail" } : { _tag: "Ok", output: reply }
    })
    expect(violated(walked(model, 5))).toMatchObject([{ name: answered }])
    expect(simulatedFailures(model, 3)[0].violations).toMatchObject([{ property: answered }])
    expect(await failureOnNodes(model)).toContain(answered)
  })

  it.each([NetworkModel.unordered(), NetworkModel.set()])("loses messages when its sender crashes (%#)", (network) => {
    const model = Workload.broadcast({ protocol: tellsOnce, network, faults: { crashes: 1 } })
    expect(violated(walked(model, 2_000))).toMatchObject([{ name: converged }])
  })

  it("may count the ticks of a fast timer", () => {
    const protocol = {
      ...correct,
      onTimer: ({ ticks = 0, ...state }, timer, out) => {
        if (ticks === 99) correct.onTimer(state, timer, out)
        out.setTimer(timer, 10)
        return { ...state, ticks: (ticks + 1) % 100 }
      },
      start: (self, writes, out) => (out.setTimer("tell", 10), { self, writes })
    }
    expect(walked(Workload.broadcast({ protocol }), 20).walks).toMatchObject({ isFailed: false })
  })

  const hasState = {
    name: "up",
    kind: "always",
    reads: "nodes",
    holds: ({ nodes }) => nodes.every(({ state }) => state)
  }
  const hourly = {
    ...correct,
    start: (self, writes, out) => (out.setTimer("tidy", 3_600_000), correct.start(self, writes, out))
  }
  simulated.sim(
    "is judged once all nodes run, and does not wait for an hourly timer",
    { seeds: 3 },
    Workload.broadcast({ protocol: hourly, faults: {}, properties: [hasState] })
  )

  it("violates a claim about the history on simulated nodes, also if that is true again in the end", async () => {
    const holds = ({ history }) => history.events.length !== 1
    const model = Workload.broadcast({
      protocol: correct,
      properties: [{ name: "passing", kind: "always", reads: "history", holds }]
    })
    expect(await failureOnNodes(model)).toContain("passing: violated")
  })

  it("gets each declared fault on simulated nodes, or a refusal", async () => {
    const crashStop = Workload.log({ protocol: primary(applyLog, []), faults: { crashes: 1 } })
    expect(await failureOnNodes(crashStop)).toContain(answered)
    expect(await failureOnNodes(Workload.broadcast({ protocol: correct, faults: { drops: 1 } }))).toContain("`drops`")
  })
})

it("a search that the bound on unfinished writes has cut short is unknown", () => {
  const model = Workload.counter({
    protocol: gossip(sumOf, "tells once"),
    nodes: 1,
    clients: 3,
    requests: 1,
    faults: { crashes: 1 },
    network: NetworkModel.set()
  })
  const verdictOf = (more) => Checker.checkSystem({ ...model, ...more }).properties[0]
  expect(verdictOf({})).toMatchObject({ verdict: "unknown", reason: expect.stringContaining("unfinished writes") })
  expect(verdictOf({ durability: "delayed" })).toMatchObject({ verdict: "holds" })
})

it("workers keep the claims that only random runs can test", async () => {
  const model = Workload.broadcast({
    protocol: gossip((values) => values, "tells once"),
    nodes: 2,
    clients: 1,
    requests: 1
  })
  const { properties } = await CheckWorkers.explore(Checker.startSystem(model), []).report
  expect(properties.map(({ name }) => name)).toEqual(expect.arrayContaining([answered, converged]))
})
