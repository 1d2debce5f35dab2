/** Translates between the frames of `protocols/actor-session` and those on the network. */
import type * as Session from "../../../protocols/actor-session/Types.js"
import type { Frame, Of, WrittenReason } from "./frames.js"
import type { Obstacle } from "./Obstacle.js"

/** A frame that the session carries as data. */
export interface Parcel {
  readonly frame: Frame
  readonly onDrop?: OnDrop
  /** Whether the network has dropped it, and `onDrop` was called. */
  isDropped?: boolean
}

/** Called if this node drops a frame. */
export type OnDrop = (obstacle: Obstacle) => void

export interface Content {
  readonly data: Parcel
  readonly target: Pick<Of<"Watch">, "path" | "incarnation" | "stop">
  readonly reason: WrittenReason
}

/** The first version of the network protocol in which nodes send descriptions of their encodings. */
export const describingVersion = 4
/** The first version with the handshake, credits, traces, and changes of listings. */
export const currentVersion = 5

/** A frame that every release knows, and that has no effect: no ask has this id. */
const nothing: Frame = { _tag: "Withdraw", id: 0 }

/** A node that is not current gets only frames that it knows. `heard` is the number of its last frame. */
export const toWire = (
  { frame, to }: Session.Message<Content>,
  link: { readonly isCurrent: boolean },
  heard: number
): Frame => {
  switch (frame._tag) {
    case "Data":
      return frame.data.frame
    case "Tells":
      return { ...frame.data.frame as Of<"Tells">, position: frame.position } // only `Tells` are sent with credit
    case "Watch":
      return { _tag: "Watch", id: frame.id, ...frame.target }
    case "Watching":
    case "Unwatch":
    case "Ended":
    case "Over":
      return frame
    case "Goodbye":
      return link.isCurrent ? { _tag: "Goodbye", heard } : { _tag: "Over", session: to }
    default:
      return link.isCurrent ? frame : nothing
  }
}

export const fromWire = (frame: Frame): Session.Frame<Content> => {
  switch (frame._tag) {
    case "Tells":
      return { _tag: "Tells", lane: frame.incarnation, position: frame.position, count: frame.count, data: { frame } }
    case "Watch":
      return { _tag: "Watch", id: frame.id, target: frame }
    case "Hello":
    case "Welcome":
    case "Ready":
    case "Goodbye":
    case "Over":
    case "Watching":
    case "Unwatch":
    case "Ended":
    case "Probe":
    case "Credit":
      return frame
    default:
      return { _tag: "Data", data: { frame } }
  }
}
