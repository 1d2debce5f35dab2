import { expect, it } from "@effect/vitest"
import * as NodeId from "synod/core/NodeId"
import type * as Protocol from "synod/core/Protocol"
import * as NetworkModel from "synod/lab/model/NetworkModel"
import * as SystemModel from "synod/lab/model/SystemModel"
import * as Workload from "synod/lab/model/Workload"
import { ofSystem } from "synod/lab/simulation/ModelScenario"
import * as Simulation from "synod/lab/simulation/Simulation"

type Notes = Protocol.Types<{
  state: ReadonlyArray<string>
  message: string
  timer: "tell"
  request: string
  reply: "noted"
  record: string
  durable: ReadonlyArray<string>
}>

const [a, b] = [NodeId.make("a"), NodeId.make("b")]

/** Node `a` notes a word, and tells it to `b` some seconds later. Without a record, a crash in between loses it. */
const notes = (isRecorded: boolean) =>
  SystemModel.make<Notes, { readonly noted: boolean; readonly told: boolean }>({
    name: "notes",
    nodes: [a, b],
    protocol: {
      name: "notes",
      durable: { empty: [], fold: (words, word) => [...words, word] },
      start: (_, words, out) => {
        if (words.length > 0) out.setTimer("tell", 10)
        return words
      },
      onRequest: (words, id, word, out) => {
        if (isRecorded) out.persist(word)
        out.reply(id, "noted")
        out.setTimer("tell", 3_000)
        return [...words, word]
      },
      onTimer: (words, _, out) => {
        for (const word of words) out.send(b, word)
        out.setTimer("tell", 500)
        return words
      },
      onMessage: (words) => words
    },
    network: NetworkModel.set(),
    clients: [Workload.script<Notes>([a], ["word"])],
    history: {
      initial: { noted: false, told: false },
      onReply: (seen) => ({ ...seen, noted: true }),
      onDeliver: (seen) => ({ ...seen, told: true }),
      onSend: (seen) => seen
    },
    properties: [
      { name: "told", kind: "leadsTo", from: ({ history }) => history.noted, to: ({ history }) => history.told },
      { name: "noted before told", kind: "always", holds: ({ history: { noted, told } }) => noted || !told },
      { name: "few messages", kind: "always", holds: ({ network }) => network.length < 3 }
    ]
  })

const violated = (model: ReturnType<typeof notes>): ReadonlyArray<string> => {
  const scenario = ofSystem(model)
  const found = new Set<string>()
  for (let seed = 1; seed <= 30; seed++) {
    const { violations } = Simulation.run(scenario, {
      seed,
      strategy: "random",
      faults: "crash",
      duration: 4_000,
      calm: 8_000
    })
    for (const { property } of violations) found.add(property)
  }
  return [...found]
}

it("a simulated model loses in a crash what it did not record, and keeps what it did", () => {
  expect(violated(notes(false))).toEqual(["told"])
  expect(violated(notes(true))).toEqual([])
})

it("names the claims that only the checker can judge", () => {
  expect(ofSystem(notes(true)).unjudged).toEqual(["few messages"])
})

it("leaves a claim unjudged that reads only late in a run what a simulation does not see", () => {
  const scenario = ofSystem({
    ...notes(true),
    properties: [
      { name: "network", kind: "always", holds: (system) => !system.history.told || system.network.length >= 0 },
      { name: "used", kind: "always", holds: (system) => !system.history.told || system.used.timers !== 0 },
      { name: "live", kind: "eventually", holds: (system) => system.history.told && system.network.length >= 0 },
      { name: "never told", kind: "eventuallyAlways", holds: ({ history }) => !history.told }
    ]
  })
  const options = { seed: 1, faults: "none", duration: 5_000, calm: 1_000 } as const
  expect(scenario.unjudged).toEqual([])
  expect(Simulation.run(scenario, options)).toMatchObject({
    unjudged: ["network", "used", "live"],
    violations: [{ property: "never told" }]
  })
  expect(Simulation.run(scenario, { ...options, strategy: "random" }).violations).toMatchObject([{
    property: "network"
  }])
})

it("judges a claim that reads `used` until the first fault", () => {
  const scenario = ofSystem({
    ...notes(true),
    properties: [{
      name: "used",
      kind: "always",
      holds: (system) => !system.history.told || system.used.duplicates > 0
    }]
  })
  const options = { seed: 1, faults: "none", duration: 5_000, calm: 1_000 } as const
  expect(Simulation.run(scenario, { ...options, plan: {} })).toMatchObject({
    unjudged: [],
    violations: [{ property: "used" }]
  })
  expect(Simulation.run(scenario, { ...options, plan: { duplicate: 1 } })).toMatchObject({
    unjudged: ["used"],
    violations: []
  })
})
