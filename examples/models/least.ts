// least.ts
import { NodeId, Protocol } from "synod"
import { NetworkModel, SystemModel, TimeModel } from "synod/lab"

export const nodes = ["a", "b", "c"].map(NodeId.make)

export type Least = Protocol.Types<{ state: { least: number; round: number }; message: number; timer: "round" }>

export const least = (rounds: number) => {
  const begin = (state: Least["state"], out: Protocol.Outbox<Least>) => {
    if (state.round === rounds) return state // decided
    for (const node of nodes) out.send(node, state.least)
    out.setTimer("round", 100)
    return state
  }
  return Protocol.make<Least>({
    name: "least",
    start: ({ id }, _, out) => begin({ least: nodes.indexOf(id), round: 0 }, out),
    onMessage: (state, _, value) => state.round === rounds ? state : { ...state, least: Math.min(state.least, value) },
    onTimer: (state, _, out) => begin({ ...state, round: state.round + 1 }, out)
  })
}

export const model = (rounds: number) =>
  SystemModel.make<Least, undefined>({
    name: "least",
    nodes,
    protocol: least(rounds),
    network: NetworkModel.unordered(),
    time: TimeModel.synchronous,
    faults: { crashes: 1 },
    history: SystemModel.noHistory,
    properties: [{
      name: "agreement",
      kind: "always",
      holds: (system) =>
        new Set(system.nodes.flatMap(({ state }) => state?.round === rounds ? [state.least] : [])).size <= 1
    }]
  })

export const one = model(1)
export const two = model(2)
