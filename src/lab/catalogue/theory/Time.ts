/**
 * Witnesses of the system model, and of guarantees about time.
 *
 * @since 0.1.0
 */
import { encode } from "../../../core/Canonical.js"
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { Protocol, Types } from "../../../core/Protocol.js"
import { floodSet } from "../../../protocols/flood-set/FloodSet.js"
import { Refusal } from "../../checker/Checker.js"
import * as NetworkModel from "../../model/NetworkModel.js"
import type { SystemModel } from "../../model/SystemModel.js"
import { noHistory } from "../../model/SystemModel.js"
import type { TimeModel } from "../../model/TimeModel.js"
import { asynchronous, partiallySynchronous, synchronous } from "../../model/TimeModel.js"
import { makeSystem } from "../internal/models.js"
import { consensus } from "./Exchange.js"
import { statesOf } from "./States.js"
import { cells } from "./Verified.js"
import type { Outcome, Row } from "./Witness.js"
import { decided, each, system } from "./Witness.js"

const flooding = (time: TimeModel, rounds: number, crashes: number) =>
  consensus({
    name: "FloodSet",
    proposals: [0, 1, 2],
    protocol: (place) => floodSet(place, rounds),
    time,
    faults: { crashes }
  })

// ---- one node sends a message, and the other one counts its own beats meanwhile

type Pulse = Types<{ state: { readonly beats: number; readonly isHeard: boolean }; message: "pulse"; timer: "beat" }>

const [speaker, listener] = ["a", "b"].map((name) => NodeIds.make(name)) as [NodeId, NodeId]

/** The listener beats this number of times. The speaker sends one message at its first beat. */
const pulse = (time: TimeModel, beats: number, crashes: number): SystemModel<Pulse, undefined> => {
  const protocol = (id: NodeId): Protocol<Pulse> => ({
    name: "pulse",
    start: (_, __, out) => {
      out.setTimer("beat", 1)
      return { beats: 0, isHeard: false }
    },
    onMessage: (state) => ({ ...state, isHeard: true }),
    onTimer: (state, timer, out) => {
      if (id === speaker) {
        out.send(listener, "pulse")
        return { ...state, beats: 1 }
      }
      if (state.beats + 1 < beats) out.setTimer(timer, 1)
      return { ...state, beats: state.beats + 1 }
    }
  })
  return makeSystem<Pulse, undefined>({
    name: "pulse",
    nodes: [speaker, listener],
    protocol,
    network: NetworkModel.unordered(),
    time,
    faults: { crashes },
    // only crashes of the speaker matter
    boundary: ({ nodes }) => nodes[1]!.up,
    history: noHistory,
    properties: [{
      name: "the message is on its way while the listener beats that often",
      kind: "sometimes",
      holds: ({ network, nodes }) => network.length > 0 && nodes[1]!.state?.beats === beats
    }]
  })
}

const late = (time: TimeModel, beats: number): Outcome =>
  system(pulse(time, beats, 0), "the message is on its way while the listener beats that often")

/** Returns the states of the listener after a crash of the speaker, and without a crash. */
const lookAlike = (time: TimeModel): Outcome => {
  const locals = (crashes: number) =>
    new Set(
      statesOf(pulse(time, 3, crashes)).filter(({ nodes, used }) => used.crashes === crashes && nodes[1]!.up)
        .map(({ nodes }) => encode(nodes[1]))
    )
  const slow = locals(0)
  const crashed = [...locals(1)]
  const telling = crashed.filter((local) => !slow.has(local)).length
  return decided(
    telling === 0,
    `${crashed.length} states of the listener where the speaker crashed, ${telling} of them never where it did not`
  )
}

// ---- handlers that are functions, and one that is not

const counting = (isPure: boolean): SystemModel<Pulse, undefined> => {
  const model = pulse(asynchronous, 3, 1)
  let calls = 0
  const protocol = (id: NodeId): Protocol<Pulse> => {
    const own = model.protocol as (id: NodeId) => Protocol<Pulse> // it is a function of the node
    return isPure ? own(id) : { ...own(id), onMessage: (state) => ({ ...state, isHeard: calls++ % 2 === 0 }) }
  }
  return {
    ...model,
    protocol,
    properties: [{
      name: "beats are counted",
      kind: "always",
      holds: ({ nodes }) => (nodes[1]!.state?.beats ?? 0) <= 3
    }]
  }
}

const pure = (isPure: boolean): Outcome => {
  try {
    return system(counting(isPure), "beats are counted", { purity: 1 })
  } catch (error) {
    if (error instanceof Refusal) return decided(false, error.message)
    throw error
  }
}

// ---- the rows

const gst = partiallySynchronous({ delta: 2, tick: 1 })

/**
 * The listener beats once in each tick, and not before GST. The speaker sends within a tick, and its message arrives
 * within two more.
 */
const bounded = (time: TimeModel): Outcome => {
  const model = pulse(time, 6, 0)
  const name = "the message arrives before the sixth beat"
  return system({
    ...model,
    boundary: ({ isStable, nodes }) => time.kind === "asynchronous" || isStable || nodes[1]!.state?.beats === 0,
    properties: [{
      name,
      kind: "always",
      holds: ({ network, nodes }) => nodes[1]!.state?.beats !== 6 || nodes[1]!.state.isHeard || network.length === 0
    }]
  }, name)
}

/**
 * @since 0.1.0
 * @category rows
 */
export const rows: ReadonlyArray<Row> = [
  {
    kind: "Def",
    number: "2.1.1",
    statement: "SM = (S, E, T, I, O)",
    witnesses: [
      {
        claim: "T is a function: each handler returns the same result for the same arguments, and does not change them",
        bounds: "2 nodes, 1 crash; every answer asked for twice, states frozen",
        predicted: "Holds",
        run: () => pure(true)
      },
      {
        claim: "the same for a handler that counts its calls",
        bounds: "2 nodes, 1 crash",
        predicted: "Violated",
        without: "purity: it has a state of its own",
        run: () => pure(false)
      }
    ]
  },
  {
    kind: "Def/Thm",
    number: "2.2.1",
    statement: "synchronous: known bounds on delays and steps",
    witnesses: [
      {
        claim: "FloodSet has agreement after f + 1 rounds",
        bounds: "3 nodes; f = 1 and 2; crashes in mid-send",
        predicted: "Holds",
        run: () => each([1, 2].map((f) => () => system(flooding(synchronous, f + 1, f), "agreement")))
      },
      {
        claim: "FloodSet has agreement after f rounds",
        bounds: "3 nodes, f = 1",
        predicted: "Violated",
        without: "one round",
        run: () => system(flooding(synchronous, 1, 1), "agreement")
      },
      {
        claim: "a perfect failure detector exists",
        bounds: "3 nodes, 2 crashes",
        predicted: "Holds",
        run: () => cells("timeout-detector", "rounds, 2 crashes (3 nodes)", ["strong completeness", "strong accuracy"])
      },
      {
        claim: "the same detector is perfect",
        bounds: "2 nodes, 1 crash",
        predicted: "Violated",
        without: "the bound: time is asynchronous",
        run: () => cells("timeout-detector", "1 crash (2 nodes)", ["strong completeness", "strong accuracy"])
      }
    ]
  },
  {
    kind: "Def/Thm",
    number: "2.3.1",
    statement: "asynchronous: finite, unbounded delay",
    witnesses: [
      {
        claim: "for every D there is a run with a longer delay",
        bounds: "D from 1 to 6 steps of the receiver",
        predicted: "Holds",
        run: () => each([1, 2, 3, 4, 5, 6].map((beats) => () => late(asynchronous, beats + 1)))
      },
      {
        claim: "there is a run with a delay of more than one step",
        bounds: "D = 1",
        predicted: "Violated",
        without: "asynchrony: rounds",
        run: () => late(synchronous, 3)
      },
      {
        claim:
          "a slow node and a crashed one cannot be distinguished: every state of the receiver after a crash of the sender is also possible without the crash",
        bounds: "2 nodes, 3 beats",
        predicted: "Holds",
        run: () => lookAlike(asynchronous)
      },
      {
        claim: "a slow node and a crashed one cannot be distinguished",
        bounds: "2 nodes, 3 beats",
        predicted: "Violated",
        without: "asynchrony: rounds",
        run: () => lookAlike(synchronous)
      }
    ]
  },
  {
    kind: "Def",
    number: "2.4.1",
    statement: "partial synchrony: bounds apply from an unknown time (GST) on, or are unknown",
    witnesses: [
      {
        claim: "after GST a message arrives within delta",
        bounds: "2 nodes, one message, delta of 2 ticks; the receiver beats from GST on, once a tick",
        predicted: "Holds",
        run: () => bounded(gst)
      },
      {
        claim: "the same message arrives within the same number of heartbeats of the receiver",
        bounds: "2 nodes, one message",
        predicted: "Violated",
        without: "GST: time is asynchronous",
        run: () => bounded(asynchronous)
      },
      {
        claim: "a timeout longer than delta is wrong only for some time",
        bounds: "2 nodes, 1 crash; GST at any moment",
        predicted: "Holds",
        run: () => cells("timeout-detector", "GST, 1 crash (2 nodes, timeout 3)", ["eventual strong accuracy"])
      },
      {
        claim: "a fixed, shorter timeout is wrong only for some time",
        bounds: "2 nodes, 1 crash; GST at any moment",
        predicted: "Violated",
        without: "knowing delta",
        run: () => cells("timeout-detector", "GST, 1 crash (2 nodes, timeout 1)", ["eventual strong accuracy"])
      }
    ]
  },
  {
    kind: "Alg",
    number: "2.4.1",
    statement: "a step of the execution in each time model",
    witnesses: [
      {
        claim: "FloodSet has agreement if all nodes take their steps together",
        bounds: "3 nodes, 2 rounds, 1 crash",
        predicted: "Holds",
        run: () => system(flooding(synchronous, 2, 1), "agreement")
      },
      {
        claim: "FloodSet has agreement if each step is a single event",
        bounds: "3 nodes, 2 rounds",
        predicted: "Violated",
        without: "common steps",
        run: () => system(flooding(asynchronous, 2, 0), "agreement", { exhaustive: false })
      },
      {
        claim: "FloodSet has agreement if an adversary chooses the steps until GST",
        bounds: "3 nodes, 2 rounds, delta of 2 ticks; the first 100,000 states",
        predicted: "Violated",
        without: "common steps before GST",
        run: () => system(flooding(gst, 2, 0), "agreement", { exhaustive: false, maxStates: 100_000 })
      }
    ]
  }
]
