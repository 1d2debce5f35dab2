/** Checks the options of a type of virtual actors, and fills in their defaults. */
import type * as Duration from "effect/Duration"
import type { Definition } from "../../actor/internal/types.js"
import * as Mailbox from "../../actor/Mailbox.js"
import * as Supervision from "../../actor/Supervision.js"
import { clampedMillis } from "../../fibers/clamping.js"
import type { Declared } from "./types.js"

/**
 * The options that a singleton shares with other virtual actors.
 *
 * @since 0.10.0
 * @category models
 */
export interface SingletonOptions {
  /** Defaults to 1,024 messages. Then the sender waits. */
  readonly mailbox?: Mailbox.Mailbox | undefined
  /**
   * What follows the crash of a handler. `restart`, the default, runs `stopping` with the last state, and then `initial`.
   * `resume` keeps the state. The waiting messages stay in both cases.
   */
  readonly onCrash?: "restart" | "resume" | undefined
  /** How long `stopping` may take before it is interrupted. Defaults to 30 seconds. */
  readonly shutdown?: Duration.Input | undefined
}

/**
 * @since 0.10.0
 * @category models
 */
export interface Options extends SingletonOptions {
  /** An actor without a message for this time stops, until its next one. Defaults to 1 minute. */
  readonly sleepAfter?: Duration.Input | undefined
  /** The maximum number of these actors at one node. A message for a further one is a dead letter. Defaults to 1,000,000. */
  readonly maxActive?: number | undefined
}

interface Given extends Options, Pick<Declared, "initial" | "messages"> {
  readonly private?: Definition["messages"] | undefined
  readonly stopping?: Declared["stopping"]
}

const common = ["messages", "private", "initial", "stopping", "mailbox", "onCrash", "shutdown"]

export const declare = (name: string, isSingleton: boolean, given: Given): Declared => {
  const refuse = (problem: string): never => {
    throw new RangeError(`virtual actor ${JSON.stringify(name)}: ${problem}`)
  }
  const known = isSingleton ? common : [...common, "sleepAfter", "maxActive"]
  const unknown = Object.keys(given).find((option) => !known.includes(option))
  if (unknown !== undefined) refuse(`there is no option ${unknown}. The options are ${known.join(", ")}`)
  if (name === "" || !name.isWellFormed()) refuse("the name must be a text that is not empty")

  const { initial, mailbox = Mailbox.standard, maxActive = 1_000_000, onCrash = "restart", stopping } = given
  const sleepMillis = isSingleton ? Infinity : clampedMillis(given.sleepAfter ?? "1 minute")
  if (!(sleepMillis >= 1)) refuse(`sleepAfter must be at least 1 ms, got ${sleepMillis}`)
  if (!(maxActive >= 1)) refuse(`maxActive must be at least 1, got ${maxActive}`)
  if (onCrash !== "restart" && onCrash !== "resume") refuse(`onCrash is "restart" or "resume", got ${String(onCrash)}`)

  const options = {
    mailbox,
    supervision: onCrash === "resume" ? Supervision.resume : Supervision.stop,
    drain: undefined,
    shutdownMillis: clampedMillis(given.shutdown ?? "30 seconds")
  }
  const messages = [...given.messages, ...given.private ?? []]
  return { name, isSingleton, messages, initial, stopping, handlers: undefined, options, sleepMillis, maxActive }
}

/** Stands for a type that only other nodes have in their lists. */
export const unlisted = (name: string): Declared => ({
  ...declare("?", false, { messages: [], initial: () => 0 }),
  name
})
