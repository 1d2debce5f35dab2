/** What the parts of a `Peer` need of it and of the node. */
import type * as Tracer from "effect/Tracer"
import type { NodeId } from "../../../core/NodeId.js"
import type { Config } from "../../../protocols/actor-session/Credits.js"
import type { Request } from "../../../protocols/actor-session/Types.js"
import type { SystemImpl } from "../SystemImpl.js"
import type { Tagged } from "../types.js"
import type { Frame, Payload } from "./frames.js"
import type { MessageSchemas } from "./messageCodec.js"
import type { Addressee } from "./Obstacle.js"
import type { Passage } from "./RemoteRef.js"
import type { Content, OnDrop } from "./wire.js"

/** The window of a lane is the capacity of the mailbox, within these limits. */
export const windows: Config & { readonly largestWindow: number } = { leastWindow: 128, largestWindow: 4_096 }

/** What all peers of a node share. `Remote` implements it. */
export interface Host {
  readonly system: SystemImpl
  /** Whether this connects a thread with the system that started it. */
  readonly isThreadLink: boolean
  /** Absent if the network has no limit. */
  readonly maxMessageBytes: number | undefined
  /** Calls a function after the running code. */
  soon(run: () => void): void
  /** Calls a function at short intervals, while it returns true. */
  poll(look: () => boolean): void
  /** Logs a warning, unless it was logged before. */
  warn(line: string): void
}

/** The session with another node. `Peer` implements it. */
export interface Link {
  readonly host: Host
  readonly node: NodeId
  readonly schemas: MessageSchemas
  readonly transit: Passage
  /** Whether the network could send a frame at this moment. */
  readonly isLinked: boolean
  /** Whether senders should wait: much waits to be sent, or the session has lost its connection. */
  readonly isBusy: boolean
  /** Returns the number of messages that may be told to the actor with this incarnation now. */
  creditOf(lane: number): number
  /** Whether the messages for this actor come from a topic. */
  isSubscriber(to: Addressee): boolean
  request(request: Request<Content>): void
  send(frame: Frame): void
  /** Sends a frame with an encoded message or answer, with its description and span. */
  sendPayload(message: Tagged, frame: Payload, span: Tracer.AnySpan | undefined, onDrop: OnDrop): void
}
