import { describe, expect, it } from "@effect/vitest"
import * as NodeId from "synod/core/NodeId"
import type * as Protocol from "synod/core/Protocol"
import * as Adversary from "synod/lab/model/Adversary"
import * as NetworkModel from "synod/lab/model/NetworkModel"
import * as SystemModel from "synod/lab/model/SystemModel"
import * as Workload from "synod/lab/model/Workload"
import { ofSystem } from "synod/lab/simulation/ModelScenario"
import * as Recording from "synod/lab/simulation/Recording"
import * as Shrink from "synod/lab/simulation/Shrink"
import * as Simulation from "synod/lab/simulation/Simulation"
import { bracha } from "./textbook.js"

type Relay = Protocol.Types<{
  state: { readonly votes: { readonly [node: string]: number }; readonly value: number | null }
  message: { readonly _tag: "Vote"; readonly value: number }
  request: "read"
  reply: number | null
  event: number
}>
type Model = SystemModel.SystemModel<Relay, ReadonlyArray<string>>

const nodes = ["a", "b", "c", "d"].map(NodeId.make)

/** Each node votes for 7, and adopts a value that `quorum` others have voted for. */
const voter = (quorum: number): Protocol.Protocol<Relay> => ({
  name: "voter",
  start: ({ id }, _, out) => {
    for (const node of nodes) if (node !== id) out.send(node, { _tag: "Vote", value: 7 })
    return { votes: {}, value: null }
  },
  onMessage: (state, from, { value }, out) => {
    const votes = { ...state.votes, [from]: value }
    if (state.value !== null || Object.values(votes).filter((other) => other === value).length < quorum) {
      return { ...state, votes }
    }
    out.emit(value)
    return { votes, value }
  },
  onRequest: (state, id, _, out) => {
    out.reply(id, state.value)
    return state
  }
})

/** These claims do not expect a node that is down. */
const claims: Model["properties"] = [
  { name: "valid", kind: "always", holds: ({ nodes }) => nodes.every(({ state }) => [null, 7].includes(state.value)) },
  { name: "d is valid", kind: "always", holds: ({ nodes }) => (nodes[3]!.state.value ?? 7) === 7 }
]
const allDecide: Model["properties"][number] = {
  name: "all decide",
  kind: "eventually",
  holds: ({ nodes }) => nodes.every(({ state }) => state?.value === 7)
}

/** The history has the nodes whose steps it has seen. */
const voting = (protocol: Model["protocol"], properties = claims): Model =>
  SystemModel.make<Relay, ReadonlyArray<string>>({
    name: "voting",
    nodes,
    protocol,
    network: NetworkModel.unordered(),
    clients: nodes.map((node) => Workload.script<Relay>([node, nodes[0]!], ["read", "read"])),
    history: {
      initial: [],
      onSend: (seen, { from }) => [...seen, from],
      onDeliver: (seen, { to }) => [...seen, to],
      onEmit: (seen, node) => [...seen, node],
      onRequest: (seen, _, __, node) => [...seen, node]
    },
    properties
  })

const reports = (model: Model, options: Partial<Simulation.Options> = {}) => {
  const scenario = ofSystem(model)
  return Array.from(
    { length: 80 },
    (_, i) => Simulation.run(scenario, { seed: i + 1, faults: "byzantine", duration: 1_000, calm: 1_000, ...options })
  )
}
const failures = (...given: Parameters<typeof reports>) =>
  reports(...given).filter(({ violations }) => violations.length > 0)

describe("a model with Byzantine nodes", () => {
  it("passes with one liar if it tolerates one, although its claims read the state of every node", () => {
    const all = reports(voting(voter(2), [...claims, allDecide]))
    expect(all.flatMap(({ violations }) => violations)).toEqual([])
    expect(Math.max(...all.map(({ liars }) => liars.length))).toBe(1)
    expect(all.filter(({ liars }) => liars[0]?.lies.length).length).toBeGreaterThan(20)
  })

  it("then fails with two, and its tape remembers their number", () => {
    const model = voting(voter(2))
    const [failure] = failures(model, { liars: 2, plan: { byzantine: 0.5 } })
    expect(failure!.violations).toMatchObject([{
      property: "valid",
      detail: expect.stringMatching(/^it is false; \w (lies|has)/)
    }])
    expect(failure!.liars).toHaveLength(2)
    const recording = Recording.decode(Recording.encode(failure!.recording))
    if (recording instanceof Error) throw recording
    expect(Simulation.replay(ofSystem(model), recording).liars).toEqual(failure!.liars)
  })

  it("fails with one liar if it believes a single vote, and the report has the lie", () => {
    const failed = failures(voting(voter(1)))
    expect(failed.length).toBeGreaterThan(3)
    for (const { liars, violations } of failed) {
      expect(violations[0]!.property).toBe("valid")
      expect(liars[0]!.lies).toContainEqual(
        expect.objectContaining({ message: { _tag: "Vote", value: expect.toSatisfy((value) => value !== 7) } })
      )
    }
  })

  it("keeps the steps of a liar out of the history", () => {
    const unseen: Model["properties"][number] = {
      name: "unseen",
      kind: "always",
      holds: (system) => system.history.every((node) => system.nodes[nodes.indexOf(NodeId.make(node))]!.up)
    }
    expect(failures(voting(voter(2), [unseen]))).toEqual([])
  })

  it("has no liar under all faults, unless their number is given", () => {
    const hasLiars = (liars: number | undefined) =>
      reports(voting(voter(2), []), { faults: "all", liars }).some((report) => report.liars.length > 0)
    expect(hasLiars(undefined)).toBe(false)
    expect(hasLiars(1)).toBe(true)
  })

  it("gets no further liar if it has an adversary", () => {
    const adversary = Adversary.protocol<Relay>({ alphabet: [{ _tag: "Vote", value: 8 }], sends: 3, targets: nodes })
    const valid: Model["properties"][number] = {
      name: "valid",
      kind: "always",
      holds: ({ nodes }) => nodes.slice(0, 3).every(({ state }) => state?.value !== 8)
    }
    const against = (quorum: number) => voting((node) => node === "d" ? adversary : voter(quorum), [valid])
    expect(reports(against(2)).flatMap(({ liars, violations }) => [...liars, ...violations])).toEqual([])
    expect(failures(against(1))).not.toEqual([])
  })
})

describe("colluding liars", () => {
  const options = { faults: "byzantine", duration: 10_000, calm: 6_000 } as const
  const failedSeeds = (form: Parameters<typeof bracha>[0]) =>
    [1, 101, 201].map((from) => Simulation.runSeeds(ofSystem(bracha(form)), from, from + 99, options).failures.length)

  it.each(["counts a vote twice", "delivers at two readies", "believes the sender"] as const)(
    "break a broadcast that %s, several times in each hundred seeds",
    (form) => expect(Math.min(...failedSeeds(form))).toBeGreaterThan(3)
  )

  it("do not break the correct broadcast", () => {
    expect(failedSeeds("correct")).toEqual([0, 0, 0])
  })

  it("use values that others have sent", () => {
    const ownVote = (node: NodeId.NodeId): Protocol.Protocol<Relay> => ({
      ...voter(4),
      start: () => ({ votes: {}, value: null }),
      onRequest: (state, id, _, out) => {
        for (const to of nodes) out.send(to, { _tag: "Vote", value: 100 * nodes.indexOf(node) })
        out.reply(id, null)
        return state
      }
    })
    const lies = reports(voting(ownVote, []), { plan: { byzantine: 0.3, collusion: 1 } })
      .flatMap(({ liars }) => liars.flatMap((liar) => liar.lies))
      .filter(({ behaviour }) => behaviour === "equivocating")
    const plausible = lies.filter(({ message }) => (message as Relay["message"]).value % 100 === 0)
    expect(plausible.length).toBeGreaterThan(lies.length / 2)
  })

  it("come to rest, although each repeated message is answered", () => {
    const answering: Protocol.Protocol<Relay> = {
      ...voter(4),
      onMessage: (state, from, { value }, out) => {
        if (value > 0 && value < 16) out.send(from, { _tag: "Vote", value: value + 1 })
        return state
      }
    }
    const plan = { byzantine: 0.0001, repetition: 1 }
    expect(failures(voting(answering, []), { plan, eventBudget: 2_000 })).toEqual([])
  })

  it("are beyond the model, and shrinking leaves only the lie that matters", () => {
    const scenario = ofSystem(bracha("believes the sender"))
    const failed = Simulation.runSeeds(scenario, 1, 100, options).failures
    expect(failed.filter(({ isWithinModel }) => isWithinModel)).toEqual([])
    const { beyond, recording } = Shrink.shrink(scenario, failed.find(({ plan }) => plan.collusion > 0)!.recording)
    expect(beyond).toEqual(["liars"])
    expect(Simulation.replay(scenario, recording).liars[0]!.lies).toHaveLength(1)
  })
})
