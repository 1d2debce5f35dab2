/**
 * The ways in which a message disappears without being a fault of the network: a crash loses it, or its receiver
 * consumes it without effect.
 *
 * Without a clock or an order, a lost message looks to the nodes like one that is late forever. So these steps are left
 * out if no claim of the model can tell the two apart, which saves a state for each subset of the messages.
 */
import type { Vocabulary } from "../../../core/Protocol.js"
import { isLiveness } from "../Property.js"
import type { SystemModel } from "../SystemModel.js"

export interface Losses {
  /** Whether a message can be lost while its sender is down, or while its receiver waits for a restart. */
  readonly byCrash: boolean
  /**
   * Whether a crash marks the messages of its node with `mayBeLost`. A set network does this instead of removing them,
   * because claims read a set as all that was ever sent.
   */
  readonly byMark: boolean
  /**
   * Whether a message that its receiver ignores can leave an unordered network. That makes a difference only if the
   * receiver heeds it later, so it is a step only in a state from which one step leads there.
   */
  readonly byIgnoring: boolean
}

/** Whether a claim of the model says that something must happen. */
export const asksProgress = <P extends Vocabulary, H>({ properties }: SystemModel<P, H>): boolean =>
  properties.some((property) => property.kind === "noDeadlock" || isLiveness(property))

/** Whether the model's crashes can lose messages. */
export const crashesLose = <P extends Vocabulary, H>({ faults, inFlightAtCrash }: SystemModel<P, H>): boolean =>
  faults.crashes > 0 && inFlightAtCrash !== "kept"

export const lossesOf = <P extends Vocabulary, H>(model: SystemModel<P, H>): Losses => {
  const { faults, network, properties, time } = model
  const isSet = network.kind === "set"
  const isAsynchronous = time.kind === "asynchronous"
  const isForced = asksProgress(model) || !isAsynchronous
  const isSeen = properties.some(({ kind, reads = "system" }) => kind === "alwaysStep" || reads === "system")
  const losesAnyway = network.lossy && faults.drops === 0 && isAsynchronous
  const mayLose = crashesLose(model) && !losesAnyway
  return {
    byCrash: mayLose && !isSet && (isForced || isSeen || network.kind === "ordered"),
    byMark: mayLose && isSet && isForced,
    byIgnoring: isForced && network.kind !== "ordered" && time.kind !== "synchronous"
  }
}
