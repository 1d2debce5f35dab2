/** Simulations within the faults that a model declares, and failures that need more. */
import { describe, expect, it } from "@effect/vitest"
import * as NodeId from "synod/core/NodeId"
import type * as Protocol from "synod/core/Protocol"
import * as Checker from "synod/lab/checker/Checker"
import * as Adversary from "synod/lab/model/Adversary"
import * as NetworkModel from "synod/lab/model/NetworkModel"
import * as Partition from "synod/lab/model/Partition"
import * as SystemModel from "synod/lab/model/SystemModel"
import * as TimeModel from "synod/lab/model/TimeModel"
import * as Workload from "synod/lab/model/Workload"
import type { FaultPlan } from "synod/lab/simulation/Faults"
import { ofSystem } from "synod/lab/simulation/ModelScenario"
import type { Assumption } from "synod/lab/simulation/Scenario"
import * as Shrink from "synod/lab/simulation/Shrink"
import * as Simulation from "synod/lab/simulation/Simulation"
import * as Textbook from "./textbook.js"

type Count = Protocol.Types<{
  state: number
  message: number
  timer: "look"
  request: "count"
  reply: "sent"
  event: "start" | "look" | number
  record: true
  durable: boolean
}>
type Events = ReadonlyArray<Count["event"] | "lost" | "ignored" | "written">
type Model = SystemModel.SystemModel<Count, Events>

const a = NodeId.make("a")
const b = NodeId.make("b")

/** On request, `a` sends 1 and 2 to `b`, which reports them. It also sends 0, which `b` ignores, and looks 50 ms later. */
const counting = (
  holds: (events: Events) => boolean,
  kind: "always" | "eventually",
  changes: Partial<Model> = {}
): Model => ({
  ...SystemModel.make<Count, Events>({
    name: "counting",
    nodes: [a, b],
    protocol: {
      name: "counting",
      durable: { empty: false, fold: () => true },
      start: (_, __, out) => {
        out.emit("start")
        return 0
      },
      onRequest: (state, id, _, out) => {
        for (const number of [0, 1, 2]) out.send(b, number)
        out.setTimer("look", 50)
        out.persist(true)
        out.reply(id, "sent")
        return state + 1
      },
      onTimer: (state, _, out) => {
        out.emit("look")
        return state + 1
      },
      onMessage: (state, _, number, out) => {
        if (number === 0) return state
        out.emit(number)
        return number
      }
    },
    network: NetworkModel.ordered(),
    durability: "atomic",
    strict: false,
    clients: [Workload.script<Count>([a], ["count"])],
    history: {
      initial: [],
      onSend: (events) => events,
      onDeliver: (events, { message }) => message === 0 ? [...events, "ignored"] : events,
      onEmit: (events, _, event) => [...events, event],
      onReply: (events) => [...events, "written"],
      onLost: (events) => [...events, "lost"]
    },
    properties: [{ name: "claim", kind, holds: ({ history }) => holds(history) }]
  }),
  ...changes
})

const times = { duration: 2_000, calm: 3_000 }
const count = (events: Events, event: Events[number]) => events.filter((other) => other === event).length
const faults = (budgets: Partial<SystemModel.Used>) => ({ ...SystemModel.noFaults, timers: Infinity, ...budgets })

/** Returns the assumptions that the first failure under a plan needs to break. */
const needs = <P extends Protocol.Vocabulary, H>(model: SystemModel.SystemModel<P, H>, plan: Partial<FaultPlan>) => {
  const scenario = ofSystem(model)
  const [failure] = Simulation.runSeeds(scenario, 1, 40, { ...times, faults: "all", plan }).failures
  return Shrink.shrink(scenario, failure!.recording, { maxRuns: 100 })
}

describe("a claim that the checker confirms", () => {
  const cases: ReadonlyArray<readonly [Assumption, Model, Partial<FaultPlan>]> = [
    ["crashes", counting((e) => count(e, "start") <= 3, "always", { faults: faults({ crashes: 1, restarts: 2 }) }), {
      crash: 1
    }],
    ["restarts", counting((e) => count(e, "start") <= 2, "always", { faults: faults({ crashes: 1 }) }), { crash: 1 }],
    ["drops", counting((e) => e.includes(1) || e.includes(2), "eventually", { faults: faults({ drops: 1 }) }), {
      drop: 0.7
    }],
    [
      "duplicates",
      counting((e) => count(e, 1) <= 2 && count(e, 1) + count(e, 2) <= 3, "always", {
        faults: faults({ duplicates: 1 })
      }),
      { duplicate: 1 }
    ],
    ["order", counting((e) => e.includes(1) || !e.includes(2), "always"), { reorder: 1 }],
    ["timers", counting((e) => !e.includes("look"), "always", { faults: faults({ timers: 0 }) }), {}],
    ["durability", counting((e) => !e.includes("lost"), "always", { faults: faults({ crashes: 1, restarts: 1 }) }), {
      tornFlush: 1
    }],
    [
      "time",
      counting((e) => !e.includes("look") || e.includes(2), "always", {
        time: TimeModel.synchronous,
        network: NetworkModel.unordered()
      }),
      { slowLink: 1 }
    ],
    ["history", counting((e) => !e.includes("ignored"), "always"), {}]
  ]

  it.each(cases)("fails only if the simulation breaks the assumption %s", (assumption, model, plan) => {
    expect(Checker.checkSystem(model).properties).toMatchObject([{ verdict: "holds" }])
    expect(needs(model, plan).beyond).toEqual([assumption])
    expect(Simulation.runSeeds(ofSystem(model), 1, 40, { ...times, faults: "declared" }).failures).toEqual([])
    expect(Simulation.runSeeds(ofSystem(model), 1, 20, { ...times, faults: "declared", plan }).failures).toEqual([])
  })
})

describe("within its model", () => {
  const failed = (model: Model, plan: Partial<FaultPlan>) =>
    Simulation.runSeeds(ofSystem(model), 1, 40, { ...times, faults: "declared", plan }).failures.length

  it("a client waits for a slow node", () => {
    const model = counting((e) => !e.includes("lost"), "always")
    expect(needs(model, { pause: 1 }).beyond).toEqual(["patience"])
    expect(failed(model, { pause: 1 })).toBe(0)
  })

  it("a declared partition loses messages, and no other does", () => {
    const arrives = (changes: Partial<Model>) => counting((e) => e.includes(2), "eventually", changes)
    const partitions = { cuts: [Partition.between([a], [b])], blocked: "drop" } as const
    expect(failed(arrives({ partitions, faults: faults({ partitions: 1, heals: 1 }) }), { partition: 1, hurry: 1 }))
      .toBeGreaterThan(0)
    expect(failed(arrives({}), { partition: 1, hurry: 1 })).toBe(0)
  })

  it("a crash loses messages in flight, unless the model keeps them", () => {
    const arrives = counting((e) => e.includes(2), "eventually", { faults: faults({ crashes: 1, restarts: 1 }) })
    const keeping = { ...arrives, inFlightAtCrash: "kept" } as const
    const plan = { burstCrash: 0.3, lostInCrash: 1 }
    expect(failed(arrives, plan)).toBeGreaterThan(0)
    expect(failed(keeping, plan)).toBe(0)
    expect(needs(keeping, plan).beyond).toEqual(["inFlightAtCrash"])
  })

  it("an adversary that has nothing to say lets the run end", () => {
    const powers = { alphabet: [3], sends: 1, targets: [a], signatures: () => ["never seen"] }
    const model = counting(() => true, "always", { protocol: Adversary.protocol<Count>(powers), clients: [] })
    expect(Simulation.run(ofSystem(model), { ...times, seed: 1, faults: "none", eventBudget: 20_000 }).violations)
      .toEqual([])
  })
})

describe("shrinking", () => {
  it("brings a failure with many crashes within a budget of one", () => {
    const { beyond, recording } = needs(Textbook.paxos("buggy"), { hurry: 1, burstRestart: 1, burstHoldCompeting: 1 })
    expect(beyond).toEqual([])
    expect(Simulation.replay(ofSystem(Textbook.paxos("buggy")), recording).counters.crashes).toBe(1)
  })

  it("leaves a claim about progress its time, so the repaired program passes the shrunk run", () => {
    const { recording } = needs(Textbook.outbox("buggy"), { burstRestart: 1 })
    expect(Simulation.replay(ofSystem(Textbook.outbox("buggy")), recording).counters.crashes).toBe(1)
    expect(Simulation.bend(ofSystem(Textbook.outbox("correct")), recording).report.violations).toEqual([])
  })
})

it("a claim that reads the clients only when a node is up is left to the checker", () => {
  const holds: (system: SystemModel.System<Count, Events>) => boolean = (system) =>
    !system.nodes[0]!.up || system.clients.length === 1
  const model = counting(() => true, "always", { properties: [{ name: "one client", kind: "always", holds }] })
  expect(ofSystem(model).unjudged).toEqual(["one client"])
})
