/**
 * The ways in which a message disappears without being a fault of the network: a crash loses it, or its receiver
 * consumes it without effect.
 *
 * Without a clock or an order, a lost message looks to the nodes like one that is late forever. So these steps are left
 * out if no claim of the model can tell the two apart, which saves a state for each subset of the messages.
 */
import type { Vocabulary } from "../../../core/Protocol.js"
import type { SystemModel } from "../SystemModel.js"
import { asksProgress } from "./progress.js"

export interface Losses {
  /** Whether a message can be lost while its sender is down, or while its receiver waits for a restart. */
  readonly byCrash: boolean
  /** Whether it can also be lost if its receiver stays down. Otherwise such messages pile up until the `boundary`. */
  readonly toDeadNodes: boolean
  /**
   * Whether a crash marks the messages of its node with `mayBeLost`. A set network does this instead of removing them,
   * because claims read a set as all that was ever sent.
   */
  readonly byMark: boolean
  /**
   * When a message that its receiver ignores can leave an unordered network. `beforeHeeded` is only in a state from
   * which one step lets the receiver heed it. That suffices, unless such messages can pile up until the `boundary`, or
   * outlast a crash.
   */
  readonly byIgnoring: "never" | "beforeHeeded" | "always"
}

export const lossesOf = <P extends Vocabulary, H>(model: SystemModel<P, H>): Losses => {
  const { boundary, faults, inFlightAtCrash, network, properties, time } = model
  const isSet = network.kind === "set"
  const isAsynchronous = time.kind === "asynchronous"
  const isForced = asksProgress(model) || !isAsynchronous
  const lossMatters = isForced || model.ending !== undefined
  // a clock removes the messages that nobody takes
  const mayPileUp = boundary !== undefined && isAsynchronous
  const isSeen = mayPileUp ||
    properties.some(({ kind, reads = "system" }) => kind === "alwaysStep" || reads === "system")
  const losesAnyway = network.lossy && faults.drops === 0 && isAsynchronous
  const isKept = inFlightAtCrash === "kept"
  const mayLose = faults.crashes > 0 && !isKept && !losesAnyway
  const mayIgnore = isForced && network.kind !== "ordered" && time.kind !== "synchronous"
  const mayOutlastCrash = isKept && faults.crashes > 0 && faults.restarts > 0
  return {
    byCrash: mayLose && !isSet && (lossMatters || isSeen || network.kind === "ordered"),
    toDeadNodes: mayPileUp,
    byMark: mayLose && isSet && lossMatters,
    byIgnoring: !mayIgnore ? "never" : mayPileUp || mayOutlastCrash ? "always" : "beforeHeeded"
  }
}
