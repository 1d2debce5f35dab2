/**
 * The classic algorithms of mutual exclusion, from the files that run in production, as a finite system. The client of
 * each node enters and leaves a few times.
 *
 * The claims are those of the lock pack. In addition, `quiet only when served` expresses "no deadlock" as a claim about
 * states, so that a search for bad states finds a client that waits in vain.
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { Protocol, Vocabulary } from "../../../core/Protocol.js"
import type { Answer, Request } from "../../../protocols/mutual-exclusion/Door.js"
import { ofSystems } from "../../model/Fairness.js"
import type { NetworkModel } from "../../model/NetworkModel.js"
import type { Claims } from "../../model/Pack.js"
import type { HistoryModel, Local, System, SystemModel, Used } from "../../model/SystemModel.js"
import * as Workload from "../../model/Workload.js"
import { makeSystem } from "../internal/models.js"
import * as Lock from "../packs/Lock.js"
import * as Observer from "../packs/Observer.js"

/** The vocabulary of any algorithm, also on reliable links, and with its state on disk. */
export interface Speaks<S, M, T, R, D> {
  readonly state: S
  readonly message: M
  readonly timer: T
  readonly request: Request
  readonly reply: Answer
  readonly event: Answer
  readonly record: R
  readonly durable: D
}

/** The last two fencing tokens, which suffice to find one that is not larger than all before it. */
export type Tokens = ReadonlyArray<number>

export interface Options<S, M, T, R, D> {
  readonly name: string
  readonly protocol: Protocol<Speaks<S, M, T, R, D>>
  readonly nodes: number
  /** The number of nodes with a client, beginning with the first. Defaults to all. */
  readonly clients?: number | undefined
  /** How often each client enters, or a number for each client. */
  readonly entries: number | ReadonlyArray<number>
  readonly network: NetworkModel
  readonly faults?: Partial<Used> | undefined
  /** Returns the time of a node's open request, if the algorithm grants requests in this order. */
  readonly asked?: ((state: S) => number) | undefined
}

const history: HistoryModel<unknown, Tokens, Answer> = {
  initial: [],
  onDeliver: (tokens) => tokens,
  onSend: (tokens) => tokens,
  onEmit: (tokens, _, event) => event._tag === "Granted" ? [...tokens.slice(-1), event.token] : tokens
}

/**
 * The place of a client: outside, inside, or outside without confirmation from its node. It leaves before it tells its
 * node.
 */
interface Place {
  readonly at: "outside" | "inside" | "leaving"
  /** How often it may still enter. */
  readonly left: number
}

/** A client repeats a request that was lost in a crash of its node. */
const client = <S, M, T, R, D>(node: NodeId, entries: number): Workload.Client<Speaks<S, M, T, R, D>> =>
  Workload.client<Speaks<S, M, T, R, D>, Place>({
    initial: { at: "outside", left: entries },
    asks: ({ at, left }) =>
      at !== "outside"
        ? [{ node, request: { _tag: "Leave" } }]
        : left > 0
        ? [{ node, request: { _tag: "Enter" } }]
        : [],
    onReply: ({ left }, reply) => reply._tag === "Granted" ? { at: "inside", left: left - 1 } : { at: "outside", left },
    onLost: ({ at, left }) => ({ at: at === "inside" ? "leaving" : at, left })
  })

/** Builds the model of an algorithm, with the claims of the lock pack. */
export const exclusion = <S, M, T, R, D>(
  { asked, clients = Infinity, entries, faults, name, network, nodes: count, protocol }: Options<S, M, T, R, D>
): SystemModel<Speaks<S, M, T, R, D>, Tokens> => {
  type State = System<Speaks<S, M, T, R, D>, Tokens>
  const nodes = Array.from({ length: count }, (_, i) => NodeIds.make(`n${i + 1}`))
  const isUp = Observer.isUp(nodes)
  const contenders = nodes.slice(0, clients)
  const clientOf = (state: State, node: string) => state.clients[contenders.findIndex((one) => one === node)]!
  const placeOf = ({ state }: State["clients"][number]) => state as Place // the clients are those above
  const isHolding = (state: State, node: string): boolean => {
    const of = clientOf(state, node)
    return of.open === undefined && placeOf(of).at === "inside"
  }
  const isWaiting = (state: State, node: string): boolean => clientOf(state, node).open?.request._tag === "Enter"
  const claims: Claims<State> = Lock.claims<State>({
    clients: contenders,
    isUp,
    isWaiting,
    isHolding,
    tokens: ({ history: tokens }) => tokens,
    queue: asked && ((state) => {
      const times = new Map(nodes.map((node, at) => [node, state.nodes[at]!.up ? asked(state.nodes[at]!.state) : 0]))
      return contenders.filter((node) => isWaiting(state, node)).toSorted((a, b) => times.get(a)! - times.get(b)!)
    })
  })
  return makeSystem<Speaks<S, M, T, R, D>, Tokens>({
    name,
    nodes,
    protocol,
    network,
    faults,
    fairness: { ...ofSystems, restarts: "weak" },
    clients: contenders.map((node, at) => client(node, typeof entries === "number" ? entries : entries[at] ?? 0)),
    history,
    properties: [
      ...claims,
      {
        name: "quiet only when served",
        kind: "always",
        holds: (state) =>
          state.network.length > 0 || !state.nodes.every(isAtRest) ||
          state.clients.some((of) => of.open === undefined && (placeOf(of).left > 0 || placeOf(of).at !== "outside")) ||
          !contenders.some((node) => isWaiting(state, node))
      }
    ]
  })
}

/** Whether nothing happens at a live node. */
const isAtRest = ({ endOfBatch = [], timers, unfinished = [], up }: Local<Vocabulary>): boolean =>
  up && timers.length + endOfBatch.length + unfinished.length === 0
