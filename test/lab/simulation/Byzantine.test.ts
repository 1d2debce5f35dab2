import { describe, expect, it } from "@effect/vitest"
import type { NodeId } from "../../../src/core/NodeId.js"
import type * as Protocol from "../../../src/core/Protocol.js"
import { Recorder } from "../../../src/core/Recorder.js"
import * as Tapes from "../../../src/core/Tape.js"
import * as ConsistentBroadcast from "../../../src/lab/catalogue/scenarios/ConsistentBroadcast.js"
import * as RaftKeyValue from "../../../src/lab/catalogue/scenarios/RaftKeyValue.js"
import type { Behaviour } from "../../../src/lab/simulation/Byzantine.js"
import { behaviours, lying } from "../../../src/lab/simulation/Byzantine.js"
import * as Shrink from "../../../src/lab/simulation/Shrink.js"
import * as Simulation from "../../../src/lab/simulation/Simulation.js"
import { inSoak } from "../../scale.js"
import { names } from "./protocols.js"

type Teller = Protocol.Types<
  { state: number; message: { readonly _tag: "Fact"; readonly value: number }; timer: "tell" }
>

const nodes = names(3)
const [self, second, third] = nodes as readonly [NodeId, NodeId, NodeId]

/** A node that sends the number of each round to both others. */
const teller: Protocol.Protocol<Teller> = {
  name: "teller",
  start: (_, __, out) => {
    out.setTimer("tell", 1)
    return 1
  },
  onMessage: (round) => round,
  onTimer: (round, _, out) => {
    for (const to of [second, third]) out.send(to, { _tag: "Fact", value: round })
    return round + 1
  }
}

/** Returns the messages of several rounds, and the other timers that they set. The node lies where `lies` says so. */
const rounds = (habits: ReadonlyArray<Behaviour>, count: number, lies: (opportunity: number) => boolean) => {
  let opportunities = 0
  const recorder = new Recorder<Teller>((_, label) => label === "byzantine" && lies(opportunities++) ? 1 : 0)
  const liar = lying(teller, new Set(habits))
  let state = liar.start({ id: self, nodes }, undefined, recorder)
  const timers: Array<Teller["timer"]> = []
  const sent: Array<readonly [to: string, value: number]> = []
  const drain = (): void => {
    for (const effect of recorder.effects) {
      if (effect._tag === "Send") sent.push([effect.to, effect.message.value])
      else if (effect._tag === "SetTimer") timers.push(effect.timer)
    }
    recorder.clear()
  }
  const fire = (timer: Teller["timer"]): void => {
    state = liar.onTimer!(state, timer, recorder)
    drain()
  }
  drain()
  for (let i = 0; i < count; i++) fire("tell")
  return { sent, timers: timers.filter((timer) => timer !== "tell"), fire }
}

const always = () => true

describe("a Byzantine node", () => {
  it.each(behaviours)("that is %s and never lies sends the messages of honest code", (habit) => {
    expect(rounds([habit], 2, () => false).sent).toEqual([[second, 1], [third, 1], [second, 2], [third, 2]])
  })

  it("that is silent omits messages to some receivers", () => {
    expect(rounds(["silent"], 2, always).sent).toEqual([])
    expect(rounds(["silent"], 2, (i) => i % 2 === 1).sent).toEqual([[second, 1], [second, 2]])
  })

  it("that equivocates sends one receiver different messages, and stays consistent", () => {
    const { sent } = rounds(["equivocating"], 3, (i) => i === 0)
    expect(sent).toEqual([[second, 2], [third, 1], [second, 3], [third, 2], [second, 4], [third, 3]])
  })

  it("that corrupts sends invalid values of the right types", () => {
    expect(rounds(["corrupt"], 1, always).sent).toEqual([[second, 0], [third, 0]])
  })

  it("that replays repeats an old message, and one that forges sends a new one, both in addition to the honest ones", () => {
    expect(rounds(["replaying"], 2, (i) => i === 1).sent).toEqual([
      [second, 1],
      [third, 1],
      [second, 2],
      [third, 2],
      [second, 1]
    ])
    expect(rounds(["forging"], 1, always).sent).toEqual([[second, 1], [third, 1], [second, 2]])
  })

  it("that delays sends all messages later, in their order", () => {
    const { fire, sent, timers } = rounds(["delaying"], 2, always)
    expect(sent).toEqual([])
    expect(timers).toHaveLength(1)
    fire(timers[0]!)
    expect(sent).toEqual([[second, 1], [third, 1], [second, 2], [third, 2]])
  })

  it("stops lying at its limit", () => {
    const { sent } = rounds(["silent"], 150, always)
    expect(sent).toHaveLength(100) // 300 messages, 200 lies
  })
})

const options = { faults: "byzantine", duration: 1_000, calm: 6_000 } as const
const seeds = Array.from({ length: 300 }, (_, i) => i + 1)
const run = (shape: ConsistentBroadcast.Shape) =>
  seeds.map((seed) => Simulation.run(ConsistentBroadcast.make(shape), { ...options, seed }))

describe("agreement with Byzantine nodes", () => {
  it.each([4, ...inSoak(7)])("holds with %i nodes, of which less than a third are Byzantine", (nodes) => {
    const reports = run({ nodes })
    expect(reports.flatMap(({ violations }) => violations)).toEqual([])
    const lies = reports.filter(({ recording }) =>
      Tapes.decisions(recording.tape).some(({ label }) => label === "byzantine")
    )
    expect(lies.length).toBeGreaterThan(50)
  })

  it("fails with three nodes, of which one is Byzantine: the run is found, replayed, and shrunk to one lie of the sender", () => {
    const scenario = ConsistentBroadcast.make({ nodes: 3 })
    const failed = run({ nodes: 3 }).filter(({ violations }) => violations.length > 0)
    expect(failed.length).toBeGreaterThan(2)
    const [report] = failed
    expect(report!.violations[0]!.property).toBe("Agreement")
    const { after, recording } = Shrink.shrink(scenario, report!.recording)
    expect(Simulation.replay(scenario, recording).traceHash).toBe(recording.outcome.traceHash)
    expect(Tapes.decisions(recording.tape).map(({ label }) => label).toSorted()).toEqual([
      "byzantine",
      "equivocating",
      "liar"
    ])
    expect(after.kinds).toBe(1)
  })

  it("is rejected for protocols that only tolerate crashes", () => {
    expect(() => Simulation.run(RaftKeyValue.make({ nodes: 3 }), { ...options, plan: { byzantine: 1 }, seed: 1 }))
      .toThrow("raft does not tolerate Byzantine faults")
  })
})
