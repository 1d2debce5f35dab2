/** What the tools show of a failure. */
import { describe, expect, it } from "@effect/vitest"
import { stepsOf } from "synod/cli/internal/simulate/failure"
import type * as Protocol from "synod/core/Protocol"
import { checkSystem } from "synod/lab/checker/Checker"
import * as Specification from "synod/lab/consistency/Specification"
import { toHtml } from "synod/lab/explorer/Html"
import { dataOf } from "synod/lab/explorer/internal/page/data"
import * as SimulationTrace from "synod/lab/explorer/SimulationTrace"
import * as SystemTrace from "synod/lab/explorer/SystemTrace"
import { toText } from "synod/lab/explorer/Text"
import * as Value from "synod/lab/explorer/Value"
import * as ClientHistory from "synod/lab/model/ClientHistory"
import * as NetworkModel from "synod/lab/model/NetworkModel"
import * as SystemModel from "synod/lab/model/SystemModel"
import * as Workload from "synod/lab/model/Workload"
import { ofSystem } from "synod/lab/simulation/ModelScenario"
import * as Simulation from "synod/lab/simulation/Simulation"
import { a, b } from "./pingPong.js"

type Input = Exclude<Specification.RegisterInput, { readonly _tag: "Cas" }>
type Register = Protocol.Types<{
  state: Specification.Value
  message: Specification.Value
  request: Input | { readonly _tag: "Ping" }
  reply: Specification.Value
}>

/** A register that answers each read with a value that nobody wrote. */
const model = SystemModel.make<Register, ClientHistory.ClientHistory<Input, Specification.Value>>({
  name: "register",
  nodes: [a, b],
  protocol: {
    name: "register",
    start: () => null,
    onMessage: (_, __, value) => value,
    onRequest: (value, id, request, out) => {
      out.reply(id, request._tag === "Read" ? "magenta" : null)
      if (request._tag !== "Write") return value
      out.send(b, request.value)
      return request.value
    }
  },
  network: NetworkModel.unordered(),
  clients: [Workload.script<Register>([a], [{ _tag: "Ping" }, { _tag: "Write", value: "blue" }, { _tag: "Read" }])],
  history: ClientHistory.record<Register, Input, Specification.Value>({
    input: (request) => request._tag === "Ping" ? undefined : request,
    meaning: (output) => ({ _tag: "Ok", output })
  }),
  properties: [ClientHistory.linearizable(Specification.register())]
})

const explanation = [
  `no order of the operations explains this one of client 0: Read -> "magenta"`,
  `    client 0 []   Write{value: "blue"} -> null`,
  `  ! client 0   [] Read -> "magenta"`
]

describe("a failure of the checker", () => {
  const steps = checkSystem(model).properties[0]!.trace!
  const trace = SystemTrace.make(model, { steps, finding: "always linearizable: violated" })

  it("shows states, messages and answers, and explains the violation at its end", () => {
    expect(toText(trace).trimEnd().split("\n").slice(6)).toEqual([
      `2. request of client 0 at a: Write{value: "blue"}`,
      `     sends a -> b blue`,
      `     a.state: null -> "blue"`,
      `     client 0 gets null`,
      `3. request of client 0 at a: Read`,
      `     client 0 gets "magenta"`,
      `     linearizable: false`,
      ...explanation.map((line) => `       ${line}`)
    ])
  })

  it("marks the operation that no order explains, and opens there", () => {
    expect(trace.operations.map(({ isViolation, order, request }) => [request, order, isViolation])).toEqual([
      ["Ping at a", undefined, false],
      [`Write "blue" at a`, 1, false],
      ["Read at a", undefined, true]
    ])
    expect(dataOf(trace).first).toBe(3)
  })

  it("draws an answer of null as null, because a read may return it", () => {
    expect(toHtml(trace)).toContain(">= null<")
  })

  it("has the history as a list of operations", () => {
    expect(Value.text(trace.steps[3]!.state.find(({ name }) => name === "history")!.value)).toBe(
      `[{client: 0, input: Write{value: "blue"}, output: null}, {client: 0, input: Read, output: "magenta"}]`
    )
  })

  it("hides how a node numbers its requests", () => {
    const { state } = steps[0]!
    const numbered = { ...state, nodes: state.nodes.map((local) => ({ ...local, requests: 7 })) }
    const shown = SystemTrace.make(model, { steps: [{ event: undefined, state: numbered }] })
    expect(shown.steps[0]!.state).toEqual(trace.steps[0]!.state)
  })
})

describe("a failure of the simulator", () => {
  const options = { seed: 1, faults: "none", duration: 2_000, calm: 2_000 } as const
  const scenario = ofSystem(model)
  const { recording, violations } = Simulation.run(scenario, options)

  it("explains the violation", () => {
    expect(violations[0]!.detail.split("\n").slice(1)).toEqual(explanation)
  })

  it("prints states, messages and answers", () => {
    const lines = stepsOf({ use: (run) => run(scenario) }, recording).map((line) => line.trim())
    expect(lines).toEqual(expect.arrayContaining([`a: null -> "blue"`, "sends a -> b blue", `client 0 gets "magenta"`]))
  })

  it("opens at the wrong answer", () => {
    const { trace } = SimulationTrace.make(scenario, recording)
    const { first, steps } = dataOf(trace)
    expect(steps[first]!.answers).toEqual([`client 0 gets "magenta"`])
    expect(trace.steps[first]!.claims[0]!.explanation).toBe(explanation.join("\n"))
    expect(trace.operations.at(-1)).toMatchObject({ client: "client 0", reply: "magenta", returned: first })
  })

  it("shows the step whose handler threw", () => {
    const protocol = SystemModel.protocolOf(model, a)
    const throwing = ofSystem({ ...model, protocol: { ...protocol, onRequest: () => JSON.parse("") } })
    const { trace } = SimulationTrace.make(throwing, Simulation.run(throwing, options).recording)
    expect(trace.steps.at(-1)!.headline).toBe("request of client 0 at a: Ping")
  })
})
