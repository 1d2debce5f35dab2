/**
 * Two-phase commit together with an application as a state machine, in one `Protocol` with one journal.
 *
 * This is for the checker and the simulator, which then see the whole system. In production the application is a set of
 * Effects with the same duties: prepare, then vote; carry out the decision, then confirm it. An application prepares in
 * a step of its own, so a decision may arrive first.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { Outbox, Protocol, RequestId, Types } from "../../core/Protocol.js"
import { requestId } from "../../core/Protocol.js"
import type * as Durable from "./Durable.js"
import { set, without } from "./Durable.js"
import type { TxId } from "./TxId.js"
import type { Event, Message, Refusal, Reply, Request, State, Timer, Vote, Words } from "./Types.js"

/**
 * The answer of an application: its vote, with a record that must be durable. `undefined` means that it has to wait,
 * for example for a lock, and is asked again.
 *
 * @since 0.1.0
 * @category models
 */
export interface Ballot<R> {
  readonly vote: Vote
  readonly refusal?: Refusal | undefined
  readonly record?: R | undefined
}

/**
 * An application with state A and records R that does work W. Its whole state is durable.
 *
 * @since 0.1.0
 * @category models
 */
export interface Application<W, A, R> {
  readonly empty: A
  readonly fold: (state: A, record: R) => A
  readonly prepare: (
    state: A,
    transaction: TxId,
    work: W,
    choose: (n: number, label: string) => number
  ) => Ballot<R> | undefined
  /** Returns the record that carries out a decision, or `undefined` if there is nothing to do. */
  readonly decide: (state: A, transaction: TxId, decision: Durable.Decision) => R | undefined
}

/**
 * The vocabulary of a node with its application.
 *
 * @since 0.1.0
 * @category models
 */
export type Hosted<W, A, R> = Types<{
  state: { readonly commit: State<W>; readonly application: A; readonly wanted: ReadonlyMap<TxId, W> }
  message: Message<W>
  timer: Timer | readonly [name: "prepare", transaction: TxId]
  request: Request<W>
  reply: Reply
  event: Event<W>
  record: { readonly commit: Durable.Record } | { readonly application: R }
  durable: { readonly commit: Durable.Durable; readonly application: A }
}>

/**
 * The id of requests that a node makes to itself, and whose replies it ignores. No client has this id.
 *
 * @since 0.1.0
 * @category constants
 */
export const own: RequestId = requestId(0, 0xffffffff)

/** The delay in milliseconds before the application is asked, or asked again. */
const patience = { min: 1, max: 20 }

/**
 * Combines the protocol with an application at each node.
 *
 * @since 0.1.0
 * @category transformers
 */
export const hosted = <W, A, R>(
  protocol: Protocol<Words<W>>,
  application: Application<W, A, R>
): Protocol<Hosted<W, A, R>> => {
  const host = new Host(protocol, application)
  return {
    name: protocol.name,
    durable: {
      empty: { commit: protocol.durable!.empty, application: application.empty },
      fold: (durable, record) =>
        "commit" in record
          ? { ...durable, commit: protocol.durable!.fold(durable.commit, record.commit) }
          : { ...durable, application: application.fold(durable.application, record.application) }
    },
    start: (self, durable, out) => {
      // replaced by the start
      const before = { commit: undefined as unknown as State<W>, application: durable.application, wanted: new Map() }
      return host.run(before, out, (out) => protocol.start(self, durable.commit, out))
    },
    onMessage: (state, from, message, out) =>
      host.run(state, out, (out) => protocol.onMessage(state.commit, from, message, out)),
    onRequest: (state, id, request, out) =>
      host.run(state, out, (out) => protocol.onRequest!(state.commit, id, request, out)),
    onTimer: (state, timer, out) =>
      timer[0] === "prepare"
        ? host.prepare(state, timer[1], out)
        : host.run(state, out, (out) => protocol.onTimer!(state.commit, timer, out)),
    onDurable: (state, durable, out) =>
      host.run(state, out, (out) => protocol.onDurable!(state.commit, durable.commit, out))
  }
}

type Out<W, A, R> = Outbox<Hosted<W, A, R>>
type Whole<W, A, R> = Hosted<W, A, R>["state"]

/** Runs the protocol and the application of a node side by side. */
class Host<W, A, R> {
  constructor(private readonly protocol: Protocol<Words<W>>, private readonly application: Application<W, A, R>) {}

  /** Runs a handler of the protocol, and then does what its events ask of the application. */
  run(state: Whole<W, A, R>, out: Out<W, A, R>, handle: (out: Outbox<Words<W>>) => State<W>): Whole<W, A, R> {
    const events: Array<Event<W>> = []
    const heard = <P extends Pick<Out<W, A, R>, "send" | "reply" | "emit">>(via: P) => ({
      send: (to: NodeId, message: Message<W>) => via.send(to, message),
      reply: (id: RequestId, reply: Reply) => {
        if (id !== own) via.reply(id, reply)
      },
      emit: (event: Event<W>) => {
        events.push(event)
        via.emit(event)
      }
    })
    const { emit, reply, send } = heard(out) // object spread took a quarter of a simulation's time here
    const commit = handle({
      send,
      reply,
      emit,
      now: heard(out.now),
      persist: (record) => out.persist({ commit: record }),
      setTimer: (timer, min, max) => out.setTimer(timer, min, max),
      cancelTimer: (timer) => out.cancelTimer(timer),
      choose: (n, label) => out.choose(n, label)
    })
    const next = commit === state.commit ? state : { ...state, commit }
    return events.reduce((state, event) => this.obey(state, event, out), next)
  }

  private obey(state: Whole<W, A, R>, event: Event<W>, out: Out<W, A, R>): Whole<W, A, R> {
    switch (event._tag) {
      case "PrepareWanted":
        out.setTimer(["prepare", event.transaction], patience.min, patience.max)
        return { ...state, wanted: set(state.wanted, event.transaction, event.work) }
      case "Decided": {
        const { decision, transaction } = event
        const left = state.wanted.has(transaction)
          ? { ...state, wanted: without(state.wanted, transaction) }
          : state
        const done = this.keep(left, this.application.decide(state.application, transaction, decision), out)
        return decision === "abort" ? done : this.ask(done, { _tag: "Done", transaction }, out)
      }
      default:
        return state
    }
  }

  private keep(state: Whole<W, A, R>, record: R | undefined, out: Out<W, A, R>): Whole<W, A, R> {
    if (record === undefined) return state
    out.persist({ application: record })
    return { ...state, application: this.application.fold(state.application, record) }
  }

  private ask(state: Whole<W, A, R>, request: Request<W>, out: Out<W, A, R>): Whole<W, A, R> {
    return this.run(state, out, (out) => this.protocol.onRequest!(state.commit, own, request, out))
  }

  prepare(state: Whole<W, A, R>, transaction: TxId, out: Out<W, A, R>): Whole<W, A, R> {
    const work = state.wanted.get(transaction)
    if (!state.wanted.has(transaction)) return state
    // the key was found above
    const ballot = this.application.prepare(
      state.application,
      transaction,
      work as W,
      (n, label) => out.choose(n, label)
    )
    if (ballot === undefined) {
      out.setTimer(["prepare", transaction], patience.min, patience.max)
      return state
    }
    const { record, refusal, vote } = ballot
    const prepared = this.keep({ ...state, wanted: without(state.wanted, transaction) }, record, out)
    return this.ask(prepared, { _tag: "Vote", transaction, vote, refusal }, out)
  }
}
