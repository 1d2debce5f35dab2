/**
 * The failure detector by heartbeats, from the file that runs in production, as a finite system: in rounds, after
 * stabilisation, or without a clock. It claims what its class guarantees in each case.
 *
 * The model is finite because a channel has at most two heartbeats in flight. A node with a full channel sends later.
 */
import * as NodeIds from "../../../core/NodeId.js"
import type { Config, Words } from "../../../protocols/failure-detector/Heartbeat.js"
import { opinion, protocol } from "../../../protocols/failure-detector/Heartbeat.js"
import * as Patience from "../../../protocols/failure-detector/Patience.js"
import type { Entry } from "../../model/Entry.js"
import { systemEntry, whole, word } from "../../model/Entry.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { System, SystemModel } from "../../model/SystemModel.js"
import { noHistory } from "../../model/SystemModel.js"
import type { TimeModel } from "../../model/TimeModel.js"
import { asynchronous, partiallySynchronous, synchronous } from "../../model/TimeModel.js"
import { makeSystem } from "../internal/models.js"
import * as FailureDetector from "../packs/FailureDetector.js"
import * as Observer from "../packs/Observer.js"
import { bugs } from "./DetectorBugs.js"

export interface Options {
  readonly count: number
  readonly time: TimeModel
  readonly crashes?: number | undefined
  readonly timeout?: number | undefined
  /** Maximum timeout. */
  readonly most?: number | undefined
}

const inFlight = 2

/** Heartbeats arrive within a tick when the network is stable. */
export const stable = partiallySynchronous({ delta: 1, tick: 1 })

/**
 * Builds the model of detectors that watch each other, with a planted bug if one is given. It has no claims: add those
 * that the class of the detector makes under this timing. `timeout` is in ticks and defaults to 3. Without `most`, the
 * timeout does not grow. With it, one punctual heartbeat is a quiet time.
 */
export const detectors = (
  { count, crashes = 0, most, time, timeout = 3 }: Options,
  mutant: keyof typeof bugs | undefined
): SystemModel<Words, undefined> => {
  const nodes = ["a", "b", "c"].slice(0, count).map(NodeIds.make)
  const fixed = Patience.fixed(timeout)
  const config: Config = {
    interval: 1,
    ticks: 1,
    sequences: 3,
    patience: most === undefined ? fixed : Patience.growing(fixed, most, 1)
  }
  return makeSystem<Words, undefined>({
    name: "heartbeat detector",
    nodes,
    protocol: mutant === undefined ? protocol(config) : bugs[mutant].plant(config).protocol,
    network: time.kind === "synchronous" ? NetworkModels.unordered() : NetworkModels.ordered(),
    time,
    faults: { crashes },
    history: noHistory,
    boundary: time.kind === "synchronous"
      ? undefined
      : ({ network }) =>
        nodes.every((from) =>
          nodes.every((to) => network.filter((one) => one.from === from && one.to === to).length <= inFlight)
        ),
    properties: []
  })
}

/** Returns what the claims of the failure detector pack observe in this model: which nodes suspect which others. */
export const suspicions = (
  { nodes }: SystemModel<Words, undefined>
): FailureDetector.Observation<System<Words, undefined>> => ({
  nodes,
  isUp: Observer.isUp(nodes),
  suspects: (state, observer, other) => {
    const local = state.nodes[nodes.findIndex((node) => node === observer)]
    return local?.up === true && nodes.some((node) => node === other && opinion(local.state, node) === "suspected")
  }
})

/** For each time model, the claims of the pack that the class of the detector makes in it. */
const promises = {
  rounds: { time: synchronous, claims: ["strong accuracy", "strong completeness"] },
  stable: { time: stable, claims: ["strong completeness", "eventual strong accuracy"] },
  nothing: { time: asynchronous, claims: ["strong completeness"] }
}

/** The bugs that this model shows within a second. The simulator shows all of them. */
const shown = ["refreshes-the-receiver", "never-suspects", "never-grows", "never-trusts-again"] as const

/** A timeout that starts too short, and grows. */
const learning = { nodes: 2, time: "stable", timeout: 1, "max-timeout": 3 }

/** The entry for the catalogue. */
export const failureDetectorEntry: Entry = systemEntry(
  {
    name: "failure-detector",
    summary: "a failure detector by heartbeats and a timeout that may grow with its mistakes",
    elsewhere: "the code that runs in production; the classes are those of Chandra and Toueg",
    parameters: {
      nodes: whole("number of nodes", 3, 2, 3),
      time: word("timing of the network: rounds, heartbeats that arrive in time from some moment on, or nothing", [
        "rounds",
        "stable",
        "nothing"
      ]),
      crashes: whole("maximum number of crashes", 1, 0, 2),
      timeout: whole("number of ticks without a heartbeat after which a node is suspected", 3, 1, 4),
      "max-timeout": whole("maximum timeout after wrong suspicions; 0 means that it does not grow", 0, 0, 4)
    },
    mutants: Object.fromEntries(shown.map((name) => [name, bugs[name].says])),
    bounds: { "never-grows": learning, "never-trusts-again": learning }
  },
  ({ crashes, "max-timeout": most, nodes: count, time, timeout }, mutant) => {
    const promised = promises[time]
    const model = detectors(
      { count, crashes, timeout, time: promised.time, most: most === 0 ? undefined : most },
      mutant as typeof shown[number] | undefined // the catalogue has checked the name
    )
    const observation = suspicions(model)
    const { isUp, nodes, suspects } = observation
    const isNoticed = (state: System<Words, undefined>): boolean =>
      nodes.some((other) => !isUp(state, other) && nodes.some((node) => suspects(state, node, other)))
    return {
      ...model,
      properties: [
        ...FailureDetector.claims(observation).filter(({ name }) => promised.claims.includes(name)),
        ...(crashes === 0 ? [] : [{ name: "a crash is noticed", kind: "sometimes", holds: isNoticed } as const])
      ]
    }
  }
)
