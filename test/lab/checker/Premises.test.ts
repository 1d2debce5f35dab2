import * as Choice from "synod/core/Choice"
import * as Checker from "synod/lab/checker/Checker"
import * as Fairness from "synod/lab/model/Fairness"
import * as NetworkModel from "synod/lab/model/NetworkModel"
import * as Partition from "synod/lab/model/Partition"
import * as SystemModel from "synod/lab/model/SystemModel"
import * as TimeModel from "synod/lab/model/TimeModel"
import * as Workload from "synod/lab/model/Workload"
import { ofSystem } from "synod/lab/simulation/ModelScenario"
import * as Simulation from "synod/lab/simulation/Simulation"
import { describe, expect, it } from "vitest"
import { seedsTo } from "../../scale.js"

const always = (holds) => [{ name: "claim", kind: "always", holds }]

/** Node a greets b, which counts. */
const system = (protocol, more = {}) =>
  SystemModel.make({
    name: "system",
    nodes: ["a", "b"],
    network: NetworkModel.unordered(),
    history: SystemModel.noHistory,
    protocol: {
      name: "greeter",
      start: ({ id }, _, out) => {
        if (id === "a") out.send("b", "hello")
        return 0
      },
      onMessage: (n) => n + 1,
      ...protocol
    },
    properties: always(() => true),
    ...more
  })

const verdictOf = (protocol, more = {}) => Checker.checkSystem(system(protocol, more)).properties[0]

const simulated = (model, seed = 1) =>
  Simulation.run(ofSystem(model), { seed, faults: "none", duration: 1_500, calm: 100 }).violations

describe("simulation and check", () => {
  /** One chain of steps, so all runs have the same states. Each step may persist, emit and reply in any order. */
  const chain = (seed: number) => {
    const choice = Choice.random(seed)
    const below = (n: number) => choice.below(n, "model")
    const steps = Array.from({ length: 4 }, () => ({
      effects: Array.from({ length: below(4) }, () => below(3)),
      to: ["a", "b"][below(2)],
      isChange: below(3) > 0
    }))
    const step = (state, at: number, out, id?) => {
      const { effects, isChange, to } = steps[at]
      for (const effect of effects) {
        if (effect === 0) out.persist(1)
        else out.emit(at)
      }
      if (id !== undefined) out.reply(id, "ok")
      if (at < 3) out.send(to, at + 1)
      return { n: state.n + Number(isChange) }
    }
    const count = (seen) => seen + 1
    const protocol = {
      start: () => ({ n: 0 }),
      durable: { empty: 0, fold: count },
      onRequest: (state, id, _, out) => step(state, 0, out, id),
      onMessage: (state, _, at, out) => step(state, at, out)
    }
    const history = { initial: 0, onSend: count, onDeliver: count, onEmit: count, onRequest: count, onReply: count }
    return (holds) => system(protocol, { history, clients: [Workload.script(["a"], [1])], properties: always(holds) })
  }

  it("law: show a claim the same states", () => {
    for (const seed of seedsTo(40)) {
      const [checked, seen] = [new Set(), new Set()]
      const noting = (all) => ({ history, nodes: [a, b] }) =>
        all.add(`${a.state.n} ${b.state.n} ${a.durable} ${b.durable} ${history}`) === all
      const model = chain(seed)
      Checker.checkSystem(model(noting(checked)))
      // a state counts for the simulation if a claim can fail in it
      simulated(model(noting(seen)), seed)
      const fails = (state) => simulated(model((now) => [...peek(now)][0] !== state), seed).length > 0
      const peek = (now) => {
        const one = new Set()
        noting(one)(now)
        return one
      }
      expect([...seen].filter(fails).toSorted(), `seed ${seed}`).toEqual([...checked].toSorted())
    }
  })

  it("name a claim that throws, with its state", () => {
    const properties = always(({ nodes }) => nodes[1].state === 0 || nodes[2].up)
    expect(simulated(system({}, { properties }))).toMatchObject([
      { property: "claim", detail: expect.stringMatching(/^threw TypeError.*in the state.*\[0,1\]/) }
    ])
    expect(simulated(system({}, { properties: always(async () => false) }))[0].detail).toMatch(/promise/)
  })

  it("leave the budgets and the timers to the check", () => {
    for (const holds of [({ used }) => used.crashes === 0, ({ nodes }) => nodes[0].timers.length === 0]) {
      expect(ofSystem(system({}, { properties: always(holds) })).unjudged).toEqual(["claim"])
    }
  })
})

it("law: no fault is a way out of a deadlock", () => {
  // b ignores the greeting, and any fault counts as the end
  const done = ({ network, used }) => network.length === 0 || Object.values(used).some((count) => count > 0)
  const properties = [{ name: "ends", kind: "noDeadlock", done }]
  for (
    const more of [
      { faults: { crashes: 1, restarts: 1 } },
      { faults: { drops: 1 } },
      { faults: { duplicates: 1 } },
      { network: NetworkModel.unordered({ lossy: true }) },
      { faults: { partitions: 1 }, partitions: { cuts: Partition.halves(["a", "b"]), blocked: "delay" } }
    ]
  ) {
    const model = system({ onMessage: (n) => n }, { properties, ...more })
    for (const options of [{}, { order: "depth" }, { lean: true }, { exact: true }]) {
      expect(Checker.checkSystem(model, options).properties[0].verdict).toBe("violated")
    }
  }
})

describe("a verdict names", () => {
  const greeted = [{ name: "greeted", kind: "eventually", holds: ({ nodes }) => nodes[1].state > 0 }]
  const assumed = (protocol, more) => verdictOf(protocol, more).assumptions?.join("; ")

  it("the fairness and the time of a system", () => {
    expect(assumed({}, { properties: greeted })).toMatch(/default fairness/)
    expect(assumed({}, { properties: greeted, fairness: { ...Fairness.ofSystems } })).toMatch(/declared fairness/)
    expect(assumed({}, { time: TimeModel.synchronous })).toMatch(/synchronous rounds/)
    const time = TimeModel.partiallySynchronous({ delta: 200, tick: 100 })
    expect(assumed({}, { time, properties: greeted })).toMatch(/within 200 ms/)
    expect(assumed({}, { time })).toBeUndefined()
  })

  it("the fairness of actions", () => {
    const paying = (fairness) =>
      Checker.check({
        name: "payment",
        initial: [{ isPaid: false }],
        actions: [{ name: "pay", reads: [], step: () => [{}, { isPaid: true }] }],
        properties: [{ name: "paid", kind: "eventually", holds: ({ isPaid }) => isPaid }],
        fairness
      }).properties[0].assumptions
    expect(paying(undefined)).toEqual([expect.stringMatching(/idles.*default fairness/)])
    expect(paying(Fairness.each("weak", ["pay"]))).toEqual(["runs have the declared fairness"])
  })

  it("a reply for which a client waits in every run", () => {
    const clients = [Workload.script(["a"], [1, 2, 3])]
    const replying = (most) => ({
      onRequest: (n, id, request, out) => {
        if (request <= most) out.reply(id, "ok")
        return n + 1
      }
    })
    expect(assumed(replying(0), { clients })).toBe("the reply to request 1 of client 0 is missing on purpose")
    expect(Checker.checkSystem(system(replying(1), { clients })).neverHappened)
      .toEqual(["reply to request 2 of client 0"])
    expect(assumed(replying(2), { clients })).toBeUndefined()
  })

  it("a history that no hook changes", () => {
    const onMessage = (n, _, __, out) => out.emit(1) ?? n
    const history = { initial: 0, onSend: (seen) => seen, onDeliver: (seen) => seen }
    expect(assumed({ onMessage }, { history })).toMatch(/needs no onEmit/)
    expect(assumed({ onMessage }, {})).toBeUndefined()
  })
})

it("a check refuses an option that is almost a real one, and passes other fields", () => {
  for (const name of ["maxState", "max_depth", "symetry", "Exact"]) {
    expect(() => Checker.checkSystem(system({}), { [name]: 1 })).toThrow(`unknown field ${name}`)
  }
  expect(Checker.checkSystem(system({}), { label: "mine", seed: 1 }).complete).toBe(true)
})
