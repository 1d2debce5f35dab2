/**
 * The session between the actor systems of two nodes: its handshake, its watches (`Watches`) and its flow control
 * (`Credits`).
 *
 * Guarantee: a frame is handled only in the session in which it was sent. When a session ends on one side, it ends on
 * the other, and each of its watches fires once. After the faults have ended, both sides agree on a session.
 * Model: nodes restart without a disk. The network loses frames and keeps their order. If it also repeats and reorders
 * them, the driver drops those that are late within their session. The driver requests `Repeat` at intervals, and sends
 * heartbeats in an open session.
 * Non-goals: sending lost messages again; deciding when a node is lost.
 * ```
 * a -> b  Hello      a's number; repeated until a session opens
 * a <- b  Welcome    both numbers. b stores nothing, because the Hello may be outdated
 * a -> b  Ready      a has opened. Like any frame with both numbers, it opens b
 * a <- b  Over       answers a frame of a session that b does not have; a ends it, and says Hello again
 * a -> b  Goodbye    a closes
 * ```
 * A side takes a new number when its session ends. A new number of the other side does not end a session: if it did,
 * each new number would cause the next one. An open side answers an unexpected `Hello` with `Ready`, and learns from
 * `Over` that its session has ended.
 *
 * Source: the three-way handshake of TCP (RFC 9293), with the challenge of RFC 5961.
 */
import type { NodeId } from "../../core/NodeId.js"
import { PersistentMap } from "../../core/PersistentMap.js"
import type { Protocol } from "../../core/Protocol.js"
import * as Credits from "./Credits.js"
import {
  type Content,
  type Frame,
  type Message,
  type Out,
  type Request,
  send,
  type SessionTypes,
  type State
} from "./Types.js"
import * as Watches from "./Watches.js"

export type Session<C extends Content> =
  & Protocol<SessionTypes<C>>
  & Required<Pick<Protocol<SessionTypes<C>>, "onRequest">>

/** Creates the protocol for two nodes. */
export const protocol = <C extends Content>(config: Credits.Config): Session<C> => ({
  name: "actor session",
  durable: { empty: 0, fold: (_, own) => own },
  start: ({ id, nodes }, last, out) => closed(nodes.find((node) => node !== id) ?? id, last + 1, out),
  onMessage: (state, _, message, out) => receive(state, message, out),
  onRequest: (state, _, request, out) => perform(config, state, request, out)
})

const closed = <C extends Content>(peer: NodeId, own: number, out: Out<C>): State<C> => {
  out.persist(own)
  const none = PersistentMap.empty<never>()
  return {
    peer,
    own,
    theirs: 0,
    queue: undefined,
    watches: none,
    unconfirmed: none,
    watched: none,
    terminated: none,
    lanes: none,
    backlogs: none,
    told: 0
  }
}

const perform = <C extends Content>(
  config: Credits.Config,
  state: State<C>,
  request: Request<C>,
  out: Out<C>
): State<C> => {
  switch (request._tag) {
    case "Send":
      return greetFor(state, send(state, { _tag: "Data", data: request.data }, out), out)
    case "Tell":
      return greetFor(state, Credits.tell(config, state, request, out), out)
    case "Admit":
      return Credits.admit(config, state, request, out)
    case "Watch":
      return greetFor(state, Watches.watch(state, request.id, request.target, out), out)
    case "Unwatch":
      return Watches.unwatch(state, request.id, out)
    case "Terminate":
      return Watches.terminate(state, request.id, request.reason, out)
    case "Repeat":
      if (state.theirs === 0) return greet(state, out)
      Watches.repeat(state, out)
      return Credits.repeat(state, out)
    case "Lose":
      return close(state, false, out)
    case "Leave":
      if (state.theirs !== 0) send(state, { _tag: "Goodbye" }, out)
      return close(state, false, out)
  }
}

const receive = <C extends Content>(state: State<C>, message: Message<C>, out: Out<C>): State<C> => {
  const { frame, session, to } = message
  const { own, theirs } = state
  switch (frame._tag) {
    case "Hello":
      return theirs === 0 ? answer(state, session, { _tag: "Welcome" }, out) : send(state, { _tag: "Ready" }, out)
    case "Welcome":
      return theirs === 0 && to === own ? send(open(state, session, out), { _tag: "Ready" }, out) : state
    case "Over":
      return frame.session === own && theirs !== 0 ? greet(close(state, false, out), out) : state
  }
  if (session === theirs && to === own) return handle(state, frame, out)
  if (theirs === 0 && to === own) return handle(open(state, session, out), frame, out)
  if ("data" in frame) out.emit({ _tag: "Refused", data: frame.data })
  return frame._tag === "Goodbye" ? state : answer(state, session, { _tag: "Over", session }, out)
}

/** Handles a frame of the open session. */
const handle = <C extends Content>(state: State<C>, frame: Frame<C>, out: Out<C>): State<C> => {
  switch (frame._tag) {
    case "Data":
      out.emit({ _tag: "Received", data: frame.data })
      return state
    case "Tells":
    case "Probe":
    case "Credit":
      return Credits.receive(state, frame, out)
    case "Watch":
    case "Watching":
    case "Ended":
    case "Unwatch":
      return Watches.receive(state, frame, out)
    case "Goodbye":
      return close(state, true, out)
    default:
      return state
  }
}

const open = <C extends Content>(state: State<C>, theirs: number, out: Out<C>): State<C> => {
  const next = { ...state, theirs, queue: undefined }
  for (const frame of queued(state)) send(next, frame, out)
  out.emit({ _tag: "Opened" })
  return next
}

/** Ends the session, or the attempt to open one. A number that has had no session stays in use. */
const close = <C extends Content>(state: State<C>, hasLeft: boolean, out: Out<C>): State<C> => {
  const { own, peer, theirs } = state
  out.emit({ _tag: "Closed", hasLeft })
  for (const frame of queued(state)) if ("data" in frame) out.emit({ _tag: "Unsent", data: frame.data })
  Watches.end(state, out)
  return closed(peer, theirs === 0 ? own : own + 1, out)
}

const queued = <C extends Content>({ queue }: State<C>): ReadonlyArray<Frame<C>> => {
  const frames: Array<Frame<C>> = []
  for (let rest = queue; rest !== undefined; rest = rest.earlier) frames.push(rest.frame)
  return frames.toReversed()
}

const greet = <C extends Content>(state: State<C>, out: Out<C>): State<C> => answer(state, 0, { _tag: "Hello" }, out)

/** Begins the handshake for the first frame that has to wait. */
const greetFor = <C extends Content>(before: State<C>, after: State<C>, out: Out<C>): State<C> =>
  before.queue === undefined && after.queue !== undefined ? greet(after, out) : after

/** Sends a frame outside of a session. */
const answer = <C extends Content>(state: State<C>, to: number, frame: Frame<C>, out: Out<C>): State<C> => {
  out.send(state.peer, { session: state.own, to, frame })
  return state
}
