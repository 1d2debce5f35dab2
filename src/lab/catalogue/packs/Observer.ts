/**
 * How packs observe the events of a protocol. They are collected in the history of a model, and are therefore part of
 * its states.
 *
 * @since 0.1.0
 */
import { encode } from "../../../core/Canonical.js"
import type { Outbox, Protocol, RequestId, Vocabulary } from "../../../core/Protocol.js"
import type { HistoryModel, System, SystemModel } from "../../model/SystemModel.js"
import { protocolOf } from "../../model/SystemModel.js"
import type { Client } from "../../model/Workload.js"

/**
 * The events of each node in order, including those before a crash. The order of events at different nodes is not kept.
 *
 * @since 0.1.0
 * @category models
 */
export type Told<A> = { readonly [node: string]: ReadonlyArray<A> }

/**
 * Returns a history that keeps `keep(event)` for each event, by node. Events for which it is `undefined` are ignored.
 *
 * @example
 * ```ts
 * import { Packs, RaftModel } from "synod/catalogue"
 *
 * // the terms in which each node was elected, as the history of a model of Raft
 * const model = {
 *   ...RaftModel.raft({ nodes: 3, elections: 2 }),
 *   history: Packs.Observer.told((event: RaftModel.Words["event"]) => event._tag === "LeaderElected" ? event.term : undefined),
 *   properties: []
 * }
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const told = <E, A>(keep: (event: E) => A | undefined): HistoryModel<unknown, Told<A>, E> => ({
  initial: {},
  onDeliver: (history) => history,
  onSend: (history) => history,
  onEmit: (history, node, event) => {
    const kept = keep(event)
    return kept === undefined ? history : { ...history, [node]: [...history[node] ?? [], kept] }
  }
})

/**
 * Returns what a node has reported.
 *
 * @example
 * ```ts
 * import { Packs } from "synod/catalogue"
 *
 * const history: Packs.Observer.Told<number> = { n1: [1, 3] }
 * Packs.Observer.by(history, "n1") // [1, 3]
 * Packs.Observer.by(history, "n2") // []
 * ```
 *
 * @since 0.1.0
 * @category accessors
 */
export const by = <A>(history: Told<A>, node: string): ReadonlyArray<A> => history[node] ?? []

/**
 * Whether a node of the model is up.
 *
 * @example
 * ```ts
 * import { Packs, PaxosModel } from "synod/catalogue"
 * import { Transitions } from "synod/lab"
 *
 * const model = PaxosModel.paxos({ nodes: 3, proposers: 1 })
 * const isUp = Packs.Observer.isUp(model.nodes) // the member `isUp` of an observation
 * Transitions.initial(model).every((system) => isUp(system, "n1")) // true
 * ```
 *
 * @since 0.1.0
 * @category accessors
 */
export const isUp =
  (nodes: ReadonlyArray<string>) => <P extends Vocabulary, H>(system: System<P, H>, node: string): boolean =>
    system.nodes[nodes.indexOf(node)]?.up === true

/**
 * A vocabulary whose events are E.
 *
 * @since 0.1.0
 * @category models
 */
export interface Telling<P extends Vocabulary, E> {
  readonly state: P["state"]
  readonly message: P["message"]
  readonly timer: P["timer"]
  readonly request: P["request"]
  readonly reply: P["reply"]
  readonly event: E
  readonly record: P["record"]
  readonly durable: P["durable"]
}

/**
 * Adds events to a protocol that has none. When `shows` returns a new value after a step, it is emitted. A restarted
 * node emits its value again.
 *
 * @since 0.1.0
 * @category transformers
 */
export const telling = <P extends Vocabulary & { readonly event: never }, E>(
  protocol: Protocol<P>,
  shows: (state: P["state"]) => E | undefined
): Protocol<Telling<P, E>> => {
  type ProtocolTypes = Telling<P, E>
  const { durable, onDurable, onMessage, onRequest, onTimer } = protocol
  const after = (before: E | undefined, state: P["state"], out: Outbox<ProtocolTypes>): P["state"] => {
    const shown = shows(state)
    if (shown !== undefined && (before === undefined || encode(before) !== encode(shown))) out.emit(shown)
    return state
  }
  // an outbox that accepts events also serves a protocol without events; TypeScript cannot derive this for an unknown
  // vocabulary
  const plain = (out: Outbox<ProtocolTypes>): Outbox<P> => out as unknown as Outbox<P>
  const told: Protocol<ProtocolTypes> = {
    name: protocol.name,
    start: (self, durable, out) => after(undefined, protocol.start(self, durable, plain(out)), out),
    onMessage: (state, from, message, out) => after(shows(state), onMessage(state, from, message, plain(out)), out)
  }
  return {
    ...told,
    ...(durable && { durable: { empty: durable.empty, fold: durable.fold } }),
    ...(onTimer && {
      onTimer: (state: P["state"], timer: P["timer"], out: Outbox<ProtocolTypes>) =>
        after(shows(state), onTimer(state, timer, plain(out)), out)
    }),
    ...(onRequest && {
      onRequest: (state: P["state"], id: RequestId, request: P["request"], out: Outbox<ProtocolTypes>) =>
        after(shows(state), onRequest(state, id, request, plain(out)), out)
    }),
    ...(onDurable && {
      onDurable: (state: P["state"], durable: P["durable"], out: Outbox<ProtocolTypes>) =>
        after(shows(state), onDurable(state, durable, plain(out)), out)
    })
  }
}

/**
 * Returns the model with a protocol that emits what its state shows, and a history that keeps all of it.
 *
 * @since 0.1.0
 * @category transformers
 */
export const showing = <P extends Vocabulary & { readonly event: never }, H, E>(
  model: SystemModel<P, H>,
  shows: (state: P["state"]) => E | undefined
): SystemModel<Telling<P, E>, Told<E>> => ({
  name: model.name,
  nodes: model.nodes,
  protocol: (node) => telling(protocolOf(model, node), shows),
  network: model.network,
  time: model.time,
  durability: model.durability,
  strict: model.strict,
  isCondensed: model.isCondensed,
  faults: model.faults,
  partitions: model.partitions,
  forgetful: model.forgetful,
  // requests and replies have the same types
  clients: model.clients as unknown as ReadonlyArray<Client<Telling<P, E>>>,
  history: told((event: E) => event),
  properties: [],
  fairness: model.fairness
})
