/**
 * The clients of a register and their history: the workload of Stateright's register examples.
 *
 * With S servers, client i puts 'A' + (i - S) at server i mod S. After the answer it may put again ('Z' - (i - S)),
 * each time at the next server, and then it gets.
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { Outbox, Protocol, Types } from "../../../core/Protocol.js"
import { initialValue, type Operation, type RegisterHistory } from "../../consistency/internal/registerHistory.js"
import { whole, word } from "../../model/Entry.js"
import type { NetworkModel } from "../../model/NetworkModel.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { Envelope, HistoryModel, Local, SystemModel, SystemProperty } from "../../model/SystemModel.js"
import { makeSystem } from "../internal/models.js"

/** The messages between clients and servers. `Internal` is a message between servers. */
export type RegisterMessage<M> =
  | { readonly _tag: "Put"; readonly request: number; readonly value: string }
  | { readonly _tag: "Get"; readonly request: number }
  | { readonly _tag: "PutOk"; readonly request: number }
  | { readonly _tag: "GetOk"; readonly request: number; readonly value: string }
  | { readonly _tag: "Internal"; readonly message: M }

export interface ClientState {
  readonly _tag: "Client"
  readonly awaiting: number | undefined
  readonly done: number
}

export type RegisterTypes<S, M> = Types<{ state: ClientState | S; message: RegisterMessage<M> }>

export { initialValue, type RegisterHistory }

/** Returns the nodes, servers first. The id of a node is its position. */
export const registerNodes = (servers: number, clients: number): ReadonlyArray<NodeId> =>
  Array.from({ length: servers + clients }, (_, i) => NodeIds.make(String(i)))

/** Returns the position of a node among `registerNodes`. */
export const indexOf = (id: NodeId): number => Number(id)

/**
 * Returns the protocol of a client that puts `puts` times and then gets, each time at the next server.
 *
 * @internal
 */
export const registerClient = <S, M>(servers: number, puts: number): Protocol<RegisterTypes<S, M>> => {
  const server = (index: number): NodeId => NodeIds.make(String(index % servers))
  const ask = (index: number, done: number, out: Outbox<RegisterTypes<S, M>>): ClientState => {
    const request = (done + 1) * index
    const value = String.fromCharCode(done === 0 ? 65 + index - servers : 90 - (index - servers))
    out.send(server(index + done), done < puts ? { _tag: "Put", request, value } : { _tag: "Get", request })
    return { _tag: "Client", awaiting: request, done: done + 1 }
  }
  // requests are multiples of the client's index: request = done * index
  const own = (state: ClientState): number => state.awaiting! / state.done
  return {
    name: "register client",
    start: (self, _, out) => ask(indexOf(self.id), 0, out),
    onMessage: (any, _from, message, out) => {
      const state = any as ClientState // this node is a client
      if (message._tag === "PutOk" && message.request === state.awaiting) return ask(own(state), state.done, out)
      if (message._tag === "GetOk" && message.request === state.awaiting) {
        return { _tag: "Client", awaiting: undefined, done: state.done + 1 }
      }
      return state
    }
  }
}

/** Records the operations of the clients. */
export const registerHistory: HistoryModel<RegisterMessage<unknown>, RegisterHistory> = {
  initial: {},
  onSend: (history, { from, message }: Envelope<RegisterMessage<unknown>>) => {
    if (message._tag !== "Put" && message._tag !== "Get") return history
    const seen = Object.fromEntries(
      Object.entries(history).filter(([client, { done }]) => client !== from && done.length > 0)
        .map(([client, { done }]) => [client, done.length - 1])
    )
    const open: Operation = message._tag === "Put"
      ? { kind: "put", value: message.value, seen }
      : { kind: "get", value: undefined, seen }
    const next = { ...history, [from]: { done: history[from]?.done ?? [], open } }
    // sorted keys have one order, so the checker has no others to try
    return from in history ? next : Object.fromEntries(Object.entries(next).toSorted(([a], [b]) => a < b ? -1 : 1))
  },
  onDeliver: (history, { message, to }: Envelope<RegisterMessage<unknown>>) => {
    if (message._tag !== "PutOk" && message._tag !== "GetOk") return history
    const of = history[to]
    if (of?.open === undefined) return history
    const ended = message._tag === "GetOk" ? { ...of.open, value: message.value } : of.open
    return { ...history, [to]: { done: [...of.done, ended], open: undefined } }
  }
}

/**
 * Whether an order of the operations explains all answers, keeps the order of each client, and puts operations that
 * ended before others began first.
 */
export const isLinearizable = (history: RegisterHistory): boolean => {
  const clients = Object.keys(history)
  const extend = (value: string, next: { readonly [client: string]: number }): boolean => {
    if (clients.every((client) => next[client]! >= history[client]!.done.length)) return true
    return clients.some((client) => {
      const { done, open } = history[client]!
      const at = next[client]!
      const operation = at < done.length ? done[at] : at === done.length ? open : undefined
      if (operation === undefined) return false
      if (Object.entries(operation.seen).some(([other, last]) => next[other]! <= last)) return false
      const isOpen = at >= done.length
      if (operation.kind === "get" && !isOpen && operation.value !== value) return false
      return extend(operation.kind === "put" ? operation.value! : value, { ...next, [client]: at + 1 })
    })
  }
  return extend(initialValue, Object.fromEntries(clients.map((client) => [client, 0])))
}

/**
 * Returns the claims of the register examples: the history is linearizable, and a client can read a written value.
 *
 * @internal
 */
export const registerProperties = <S, M>(): ReadonlyArray<SystemProperty<RegisterTypes<S, M>, RegisterHistory>> => [
  { name: "linearizable", kind: "always", reads: "history", holds: ({ history }) => isLinearizable(history) },
  {
    name: "value chosen",
    kind: "sometimes",
    holds: ({ network }) => network.some(({ message }) => message._tag === "GetOk" && message.value !== initialValue)
  }
]

/** The size of a register example, and its network. */
export interface RegisterSize {
  readonly servers: number
  readonly clients: number
  readonly network: NetworkModel
}

/**
 * Builds a model of servers, and of clients that each put once and then get. `serverOf` returns the protocol of the
 * servers. States in which `nodeBoundary` is false for a node are not explored.
 */
export const registerSystem = <S, M>(
  name: string,
  { clients, network, servers }: RegisterSize,
  serverOf: (servers: ReadonlyArray<NodeId>) => Protocol<RegisterTypes<S, M>>,
  nodeBoundary?: (node: Local<RegisterTypes<S, M>>) => boolean
): SystemModel<RegisterTypes<S, M>, RegisterHistory> => {
  const nodes = registerNodes(servers, clients)
  const serving = nodes.slice(0, servers)
  const server = serverOf(serving)
  const client = registerClient<S, M>(servers, 1)
  return makeSystem<RegisterTypes<S, M>, RegisterHistory>({
    name,
    nodes,
    protocol: (node) => serving.includes(node) ? server : client,
    network,
    history: registerHistory,
    nodeBoundary,
    properties: registerProperties<S, M>()
  })
}

/**
 * The parameters of a register example for the catalogue.
 *
 * @internal
 */
export const registerParameters = (servers: number) => ({
  clients: whole("number of clients", 2, 1, 6),
  servers: whole("number of servers", servers, 1, 7),
  network: networkParameter
})

/** The networks of the register examples, by the names of their option. */
export const networkParameter = word("guarantees of the network", ["unordered", "ordered", "duplicating"])

/**
 * Returns the network with this name.
 *
 * @internal
 */
export const networkOf = (name: (typeof networkParameter)["default"]): NetworkModel => {
  switch (name) {
    case "unordered":
      return NetworkModels.unordered()
    case "ordered":
      return NetworkModels.ordered()
    case "duplicating":
      return NetworkModels.set({ remembersLast: true })
  }
}
