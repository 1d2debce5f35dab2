import { describe, expect, it } from "@effect/vitest"
import * as NodeId from "synod/core/NodeId"
import type * as Protocol from "synod/core/Protocol"
import { singleDecreePaxos } from "synod/lab/catalogue/published/SingleDecreePaxos"
import { checkSystem } from "synod/lab/checker/Checker"
import * as NetworkModel from "synod/lab/model/NetworkModel"
import * as SystemModel from "synod/lab/model/SystemModel"
import { explorePlain } from "../model/twin.js"
import { networks } from "./networks.js"

const lossy = (network: NetworkModel.NetworkModel): NetworkModel.NetworkModel => ({ ...network, lossy: true })

const [a, b, c] = ["a", "b", "c"].map(NodeId.make) as [NodeId.NodeId, NodeId.NodeId, NodeId.NodeId]
const history = SystemModel.noHistory

/** Two nodes count up together. This is a unit test model of Stateright, with its bound. */
type Count = Protocol.Types<{ state: number; message: { readonly _tag: "Ping" | "Pong"; readonly n: number } }>
const pingPong = (max: number, network: NetworkModel.NetworkModel) =>
  SystemModel.make<Count, undefined>({
    name: "ping-pong",
    nodes: [a, b],
    protocol: (id) => ({
      name: "ping-pong",
      start: (_, __, out) => {
        if (id === a) out.send(b, { _tag: "Ping", n: 0 })
        return 0
      },
      onMessage: (count, from, message, out) => {
        if (message.n !== count || (message._tag === "Ping") !== (id === b)) return count
        out.send(from, message._tag === "Ping" ? { _tag: "Pong", n: count } : { _tag: "Ping", n: count + 1 })
        return count + 1
      }
    }),
    network,
    history,
    boundary: ({ nodes }) => nodes.every(({ state }) => state <= max),
    properties: [
      {
        name: "within one",
        kind: "always",
        reads: "nodes",
        holds: ({ nodes }) => Math.abs(nodes[0]!.state - nodes[1]!.state) <= 1
      },
      {
        name: "reaches the bound",
        kind: "sometimes",
        reads: "nodes",
        holds: ({ nodes }) => nodes.some(({ state }) => state === max)
      }
    ]
  })

/** A node that ignores one of two messages. */
type Minded = Protocol.Types<{ state: string; message: "Ignored" | "Interesting" }>
const ignoring = (network: NetworkModel.NetworkModel) =>
  SystemModel.make<Minded, undefined>({
    name: "ignored message",
    nodes: [a, b],
    protocol: (id) => ({
      name: "ignored message",
      start: (_, __, out) => {
        if (id === a) {
          out.send(b, "Ignored")
          out.send(b, "Interesting")
        }
        return "idle"
      },
      onMessage: (state, _, message) => message === "Interesting" ? "got an interesting message" : state
    }),
    network,
    history,
    properties: []
  })

/** Every node votes once, durably, for the first candidate that asks. A candidate asks when its timer fires. */
type Vote = Protocol.Types<
  {
    state: { readonly votedFor: NodeId.NodeId | undefined; readonly votes: number }
    message: "ask" | "granted"
    timer: "stand" | "rest"
    record: NodeId.NodeId
    durable: NodeId.NodeId | undefined
  }
>
const voting = (persists: boolean, network: NetworkModel.NetworkModel, faults: Partial<SystemModel.Used>) =>
  SystemModel.make<Vote, undefined>({
    name: "voting",
    nodes: [a, b, c],
    protocol: (id) => ({
      name: "voting",
      durable: { empty: undefined, fold: (_, vote) => vote },
      start: (_, votedFor, out) => {
        if (id !== c) out.setTimer("stand", 1)
        return { votedFor, votes: 0 }
      },
      onTimer: (state, _, out) => {
        if (state.votedFor !== undefined) return state
        out.persist(id)
        for (const peer of [a, b, c]) if (peer !== id) out.send(peer, "ask")
        return { votedFor: id, votes: 1 }
      },
      onMessage: (state, from, message, out) => {
        if (message === "granted") return { ...state, votes: state.votes + 1 }
        if (state.votedFor !== undefined && state.votedFor !== from) return state
        if (persists) out.persist(from)
        out.send(from, "granted")
        return { ...state, votedFor: from }
      }
    }),
    network,
    faults,
    history,
    properties: [{
      name: "one winner",
      kind: "always",
      reads: "nodes",
      holds: ({ nodes }) => nodes.filter(({ state }) => state !== undefined && state.votes >= 2).length <= 1
    }]
  })

describe("exhaustive search over systems of nodes", () => {
  it("ping-pong has the counts of Stateright's tests", () => {
    const duplicating = networks["unordered_duplicating"]!
    const models = [
      pingPong(1, lossy(duplicating)),
      pingPong(5, lossy(duplicating)),
      pingPong(5, duplicating),
      pingPong(5, NetworkModel.unordered())
    ]
    expect(models.map((model) => checkSystem(model).distinctStates)).toEqual([14, 4_094, 11, 11])
  })

  it("an ignored message adds a state only in an ordered network, as in Stateright's tests", () => {
    expect(Object.values(networks).map((network) => checkSystem(ignoring(network)).distinctStates)).toEqual([2, 2, 3])
  })

  it("agrees with the simple reference search, on every network, with faults", () => {
    let states = 0
    for (const network of Object.values(networks)) {
      const cases: ReadonlyArray<[NetworkModel.NetworkModel, Partial<SystemModel.Used>]> = [
        [network, { crashes: 1, restarts: 1 }],
        [lossy(network), { drops: 1 }],
        [lossy(network), {}]
      ]
      for (const [kind, faults] of cases) {
        const model = voting(true, kind, faults)
        const report = checkSystem(model, { maxStates: 4_000 })
        if (!report.complete) continue // too many for the reference search
        const { depth, distinctStates, generatedStates } = report
        states += distinctStates
        expect({ distinct: distinctStates, generated: generatedStates, depth }).toEqual(explorePlain(model))
      }
      const paxos = singleDecreePaxos({ servers: 2, clients: 1, network })
      const { depth, distinctStates, generatedStates } = checkSystem(paxos)
      expect({ distinct: distinctStates, generated: generatedStates, depth }).toEqual(explorePlain(paxos))
    }
    expect(states).toBeGreaterThan(1_000)
  })

  it("with durable votes one node wins; if a crash loses a vote two may win, and the trace shows how", () => {
    const faults = { crashes: 1, restarts: 1 }
    expect(checkSystem(voting(true, NetworkModel.unordered(), faults)).properties[0]?.verdict).toBe("holds")
    const [oneWinner] =
      checkSystem({ ...voting(false, NetworkModel.unordered(), faults), durability: "atomic" }).properties
    expect(oneWinner?.verdict).toBe("violated")
    const events = oneWinner?.trace?.map(({ event }) => event?.split(" ")[0])
    expect(events?.toSorted()).toEqual(
      [undefined, "crash", "restart", "timer", "timer", "deliver", "deliver", "deliver", "deliver"].toSorted()
    )
    expect(oneWinner?.trace?.at(-1)?.state.nodes.map(({ state }) => state?.votes)).toEqual([2, 2, 0])
  })

  it("three nodes with at most one crash have four states", () => {
    const model = SystemModel.make<Protocol.Types<{ state: null }>, undefined>({
      name: "crash only",
      nodes: [a, b, c],
      protocol: { name: "crash only", start: () => null, onMessage: (state) => state },
      network: NetworkModel.unordered(),
      faults: { crashes: 1 },
      history,
      properties: []
    })
    expect(checkSystem(model).distinctStates).toBe(4)
  })

  it("every choice of a step gives a state", () => {
    const model = SystemModel.make<Protocol.Types<{ state: number }>, undefined>({
      name: "choices",
      nodes: [a],
      protocol: {
        name: "choices",
        start: (_, __, out) => out.choose(3, "first") * 10 + out.choose(2, "second"),
        onMessage: (state) => state
      },
      network: NetworkModel.unordered(),
      history,
      properties: [{ name: "not 21", kind: "always", holds: ({ nodes }) => nodes[0]!.state !== 21 }]
    })
    const report = checkSystem(model)
    expect([report.distinctStates, report.properties[0]?.trace?.length]).toEqual([6, 1])
  })
})
