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

/** `heard` is the number of the last frame of the other node. */
export const toWire = (frame: Session.Frame<Content>, heard: number): Frame => {
  switch (frame._tag) {
    case "Data":
      return frame.data.frame
    case "Tells":
      return { ...frame.data.frame as Of<"Tells">, position: frame.position } // only `Tells` are sent with credit
    case "Watch":
      return { _tag: "Watch", id: frame.id, ...frame.target }
    case "Goodbye":
      return { _tag: "Goodbye", heard }
    default:
      return frame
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
