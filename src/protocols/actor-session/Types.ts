/** The messages, requests, events and state of the session between two actor systems. See `Session`. */
import type { NodeId } from "../../core/NodeId.js"
import type { PersistentMap } from "../../core/PersistentMap.js"
import type { Outbox, Types } from "../../core/Protocol.js"

/** What the session carries without looking into it. */
export interface Content {
  /** Messages for actors, answers, listings and heartbeats. */
  readonly data: unknown
  /** The actor of a watch. */
  readonly target: unknown
  /** Why an actor has terminated. */
  readonly reason: unknown
}

/** The frames that open and end a session. */
export type HandshakeFrame =
  | { readonly _tag: "Hello" | "Welcome" | "Ready" }
  | { readonly _tag: "Goodbye" }
  | { readonly _tag: "Over"; readonly session: number }

export type WatchFrame<C extends Content> =
  | { readonly _tag: "Watch"; readonly id: number; readonly target: C["target"] }
  | { readonly _tag: "Watching" | "Unwatch"; readonly id: number }
  | { readonly _tag: "Ended"; readonly id: number; readonly reason: C["reason"] }

/** `count` messages for one actor. The lane identifies the actor. */
export interface Batch<C extends Content> {
  readonly lane: number
  readonly count: number
  readonly data: C["data"]
}

export type CreditFrame<C extends Content> =
  /** `position` is that of the last message in its lane. */
  | ({ readonly _tag: "Tells"; readonly position: number } & Batch<C>)
  | { readonly _tag: "Probe"; readonly lane: number; readonly position: number }
  | { readonly _tag: "Credit"; readonly lane: number; readonly settled: number; readonly window: number }

export type Frame<C extends Content> =
  | HandshakeFrame
  | WatchFrame<C>
  | CreditFrame<C>
  | { readonly _tag: "Data"; readonly data: C["data"] }

export interface Message<C extends Content> {
  /** The sender's number. */
  readonly session: number
  /** The receiver's number, or 0 if the sender does not know it. */
  readonly to: number
  readonly frame: Frame<C>
}

export type Request<C extends Content> =
  /** Sends data that needs no credit. */
  | { readonly _tag: "Send"; readonly data: C["data"] }
  /** Sends messages, at most as many as `creditOf` allows. */
  | ({ readonly _tag: "Tell" } & Batch<C>)
  /** Messages of `Told` no longer wait for the mailbox. `window` is the number that may wait for it. */
  | { readonly _tag: "Admit"; readonly lane: number; readonly count: number; readonly window: number }
  | { readonly _tag: "Watch"; readonly id: number; readonly target: C["target"] }
  | { readonly _tag: "Unwatch"; readonly id: number }
  /** The actor of `Watched` has terminated, or does not exist. */
  | { readonly _tag: "Terminate"; readonly id: number; readonly reason: C["reason"] }
  /** Repeats what may have been lost. */
  | { readonly _tag: "Repeat" }
  /** The failure detector has given up on the other node. */
  | { readonly _tag: "Lose" }
  /** This system closes. */
  | { readonly _tag: "Leave" }

export type Event<C extends Content> =
  | { readonly _tag: "Opened" }
  /** `hasLeft` is true after a `Goodbye`. */
  | { readonly _tag: "Closed"; readonly hasLeft: boolean }
  | { readonly _tag: "Received"; readonly data: C["data"] }
  | ({ readonly _tag: "Told" } & Batch<C>)
  /** Data of the other node that belongs to no open session. */
  | { readonly _tag: "Refused"; readonly data: C["data"] }
  /** Data of this node whose session never opened. */
  | { readonly _tag: "Unsent"; readonly data: C["data"] }
  | { readonly _tag: "Credited"; readonly lane: number }
  /** The other node begins or ends a watch. */
  | { readonly _tag: "Watched"; readonly id: number; readonly target: C["target"] }
  | { readonly _tag: "Unwatched"; readonly id: number }
  /** A watch of this node fires. It has no reason if the session has ended. */
  | { readonly _tag: "Notified"; readonly id: number; readonly reason: C["reason"] | undefined }

/** The frames that wait for the session to open, the last one first. */
export interface Queue<C extends Content> {
  readonly frame: Frame<C>
  readonly earlier: Queue<C> | undefined
}

/** The sender's end of a lane. All messages up to `settled` are in the mailbox, handled or lost. */
export interface Lane {
  readonly sent: number
  readonly settled: number
  readonly window: number
}

/** The receiver's end of a lane, while `waiting` messages are not in the mailbox yet. */
export interface Backlog {
  readonly position: number
  readonly waiting: number
}

export interface State<C extends Content> {
  readonly peer: NodeId
  /** This side's number. It belongs to at most one session. */
  readonly own: number
  /** The other side's number, or 0 while no session is open. */
  readonly theirs: number
  readonly queue: Queue<C> | undefined

  /** The watches of this node by their ids. `unconfirmed` has those that the other node may not know. */
  readonly watches: PersistentMap<true>
  readonly unconfirmed: PersistentMap<C["target"]>
  /** The watches of the other node by their ids, on running and on terminated actors. */
  readonly watched: PersistentMap<true>
  readonly terminated: PersistentMap<C["reason"]>

  readonly lanes: PersistentMap<Lane>
  readonly backlogs: PersistentMap<Backlog>
  /** The number of messages in all lanes. A new lane begins there, so that no earlier credit applies to it. */
  readonly told: number
}

/** The durable value is the last number that this side has used. */
export type SessionTypes<C extends Content> = Types<{
  state: State<C>
  message: Message<C>
  request: Request<C>
  event: Event<C>
  record: number
  durable: number
}>

export type Out<C extends Content> = Outbox<SessionTypes<C>>

/** Sends a frame in the session, or keeps it until the session opens. */
export const send = <C extends Content>(state: State<C>, frame: Frame<C>, out: Out<C>): State<C> => {
  if (state.theirs === 0) return { ...state, queue: { frame, earlier: state.queue } }
  out.send(state.peer, { session: state.own, to: state.theirs, frame })
  return state
}
