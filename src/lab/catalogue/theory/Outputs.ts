/**
 * Witnesses of definitions 1.1.1 and 1.1.2: a system consists of four parts, and its output is a function of its inputs
 * and its schedule.
 *
 * @since 0.1.0
 */
import { encode } from "../../../core/Canonical.js"
import type { Vocabulary } from "../../../core/Protocol.js"
import { checkSystem } from "../../checker/Checker.js"
import * as NetworkModel from "../../model/NetworkModel.js"
import type { SystemModel } from "../../model/SystemModel.js"
import type { Report } from "../../simulation/Simulation.js"
import { run } from "../../simulation/Simulation.js"
import type { Words } from "./Exchange.js"
import { exchange, protocol } from "./Exchange.js"
import { statesOf } from "./States.js"
import type { Outcome } from "./Witness.js"
import { decided } from "./Witness.js"

const proposals = [0, 1, 2]
const options = { enough: 2 }

const base = exchange({ proposals, ...options })

const sizes = <P extends Vocabulary, H>(model: SystemModel<P, H>): readonly [checker: number, transitions: number] => [
  checkSystem({ ...model, properties: model.properties.filter(({ name }) => name === "agreement") }).distinctStates,
  statesOf(model).length
]

/** The same system with one of the four parts changed: a node, the network, the protocol, or the faults. */
const changed: { readonly [part: string]: SystemModel<Words, never> | typeof base } = {
  N: exchange({ proposals: [0, 1], ...options }),
  C: { ...base, network: NetworkModel.unordered({ lossy: true }) },
  P: exchange({ proposals, enough: 3 }),
  F: exchange({ proposals, ...options, faults: { crashes: 1 } })
}

/**
 * The checker and the plain transitions visit the same states of one system. If one of the four parts is changed, the
 * states differ.
 *
 * @since 0.1.0
 * @category running
 */
export const fourThings = (isChanged: boolean): Outcome => {
  const [checker, transitions] = sizes(base)
  if (!isChanged) {
    return { ...decided(checker === transitions, `${checker} states and ${transitions}`), states: checker }
  }
  const others = Object.entries(changed).map(([part, model]) => [part, sizes(model as typeof base)] as const)
  return decided(
    others.some(([, [one, other]]) => one !== other || one === checker),
    `${checker} states, and with another ${others.map(([part, [size]]) => `${part} ${size}`).join(", ")}`
  )
}

/** Returns the decision of each node. */
const simulated = (seed: number): { readonly output: string; readonly report: Report } => {
  const decisions: { [node: string]: number } = {}
  const report = run<Words>(
    {
      name: "exchange",
      nodes: base.nodes,
      protocol: (id) => protocol(options, proposals[base.nodes.indexOf(id)]!),
      digest: (message) => message,
      session: () => ({
        clients: [],
        always: () => undefined,
        atEnd: () => [],
        operations: () => 0,
        onEvent: (node, event) => {
          decisions[node] = event
        }
      })
    },
    { seed, faults: "none", duration: 100, calm: 10 }
  )
  return { output: encode(decisions), report }
}

const seeds = Array.from({ length: 100 }, (_, i) => i + 1)

/**
 * Every simulated output is also found by the checker, and each seed has one output. Without the schedule the claim
 * would be that all seeds have the same output.
 *
 * @since 0.1.0
 * @category running
 */
export const outputs = (isScheduled: boolean): Outcome => {
  const runs = seeds.map(simulated)
  const found = new Set(runs.map(({ output }) => output))
  if (!isScheduled) return decided(found.size === 1, `${found.size} outputs of ${seeds.length} schedules`)
  const possible = new Set(
    statesOf(base).map(({ history }) => encode(Object.fromEntries(Object.entries(history).map(([k, [v]]) => [k, v]))))
  )
  const again = seeds.map(simulated)
  const isRepeated = runs.every(({ output, report }, i) =>
    output === again[i]!.output && report.traceHash === again[i]!.report.traceHash
  )
  const isPossible = [...found].every((output) => possible.has(output))
  return decided(
    isRepeated && isPossible,
    `${found.size} outputs simulated, each of them among the ${possible.size} that are possible: ${isPossible}; each seed twice the same: ${isRepeated}`
  )
}
