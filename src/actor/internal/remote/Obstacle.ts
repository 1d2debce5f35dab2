/** Why this node does not send a message to another node, and what its sender sees. */
import * as Cause from "effect/Cause"
import * as Exit from "effect/Exit"
import type { DropReason } from "../../../network/Network.js"
import { MailboxFull } from "../../ActorError.js"
import type { DeadLetterReason } from "../../DeadLetters.js"
import type { Address, Reason } from "../../DeathWatch.js"
import type { System } from "../Cell.js"
import type { Ask } from "../Envelope.js"
import { endAsk } from "../MailboxSlowPath.js"
import type { Tagged, Verdict } from "../types.js"

/** The actor to which a message is sent. */
export interface Addressee {
  readonly address: Address
  /** Whether the messages come from a topic. */
  readonly isSubscriber?: boolean
  /** Takes the message of a sender that has waited, and returns true, if the actor has moved meanwhile. */
  divert?(message: Tagged): boolean
}

export class Obstacle {
  /** `reason` is what an asker or a watcher learns. */
  constructor(readonly deadLetterReason: DeadLetterReason, readonly reason: Reason) {}

  dropTell(system: System, to: Addressee, message: Tagged): Verdict {
    system.deadLetter(to, message, this.deadLetterReason)
    return this === terminated ? "terminated" : "dropped"
  }

  dropAsk(system: System, to: Addressee, ask: Ask): void {
    system.deadLetter(to, ask.message, this.deadLetterReason)
    // the asker may try again, as after any request that found no room
    if (this !== overflow) return endAsk(ask, this.reason)
    ask.end(Exit.fail(new MailboxFull({ address: to.address, capacity: 0, mayHaveRun: ask.mayHaveRun })))
  }
}

const failed = (error: unknown): Reason => ({ _tag: "Failed", cause: Cause.die(error) })

export const terminated = new Obstacle("terminated", { _tag: "NotFound" })
export const unreachable = new Obstacle("unreachable", { _tag: "NodeLost" })
export const overflow = new Obstacle("overflow", failed("the buffer for the node is full"))

export const unencodable = (error: unknown): Obstacle => new Obstacle("undecodable", failed(error))

/** Returns the obstacle for a frame that the network has dropped. */
export const obstacleOf = (reason: DropReason, maxMessageBytes: number | undefined): Obstacle => {
  if (reason === "buffer-full") return overflow
  if (reason === "unencodable") return unencodable(new Error("the network cannot encode the message"))
  if (reason !== "oversized") return unreachable
  return unencodable(new RangeError(`the message is larger than the network's limit of ${maxMessageBytes} bytes`))
}
