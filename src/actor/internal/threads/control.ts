/**
 * What an actor on a thread and its proxy say to each other. The proxy is the actor that users see. It has the mailbox
 * and the supervision, and passes one message at a time to the thread:
 *
 * ```
 * proxy -> the user's message, Confirm      as actor messages
 *       <- the answer to Confirm            the handler has returned; it fails if the actor crashed
 *
 *       <- Ready | Failed                   on the port of the Worker, like the following
 *       <- Changed                          the actor crashed or stopped: send a Confirm
 *       <- DeadLetter
 *       <- Crowded                          the stash has exceeded the capacity of the mailbox
 *       <- Enlist | Delist | Unsubscribe    the actor registers or subscribes `self.ref`, which is the proxy
 *       -> Done
 *       <- Mark                             a watch has fired, and must not overtake the mailbox of the proxy
 *       -> Done                             the messages before the mark have been handled
 *       -> Close
 *       <- Unhandled                        at a restart: a message for the next instance
 *       <- Forwarding                       the actor has ended; the thread stays for the requests that it forwarded
 * ```
 */
import * as Schema from "effect/Schema"
import { type MessagePort, workerData } from "node:worker_threads"
import type { DeadLetterReason } from "../../DeadLetters.js"
import type { Address } from "../../DeathWatch.js"
import { makeClass } from "../../declare/internal/messageClass.js"
import type { List } from "../Cell.js"
import type { Written } from "../remote/messageCodec.js"
import type { Tagged } from "../types.js"
import { Fault } from "./faults.js"

/** What a thread has to run. */
export interface Assignment {
  readonly module: string
  readonly behavior: string
  readonly node: string
  readonly proxy: Address
  readonly port: MessagePort
  readonly shutdownMillis: number
  /** Whether the proxy handles its remaining messages after a stop. */
  readonly drains: boolean
  /** The capacity of the proxy's mailbox. */
  readonly capacity: number
  /** The memory of a `Tally`. */
  readonly counts: Int32Array
}

export const assignmentKey = "synod/ActorThread"

/** Returns the assignment of this thread, if a proxy started it. */
export const ownAssignment = (): Assignment | undefined => workerData?.[assignmentKey]

/**
 * `tag` is that of the message whose handler crashed. It may be a timer's, which the proxy has not passed. `isEarlier`
 * says that the crash came before the message of the proxy, which takes it back.
 */
const Crash = Schema.Struct({ fault: Fault, tag: Schema.UndefinedOr(Schema.String), isEarlier: Schema.Boolean })
export type Crash = typeof Crash.Type

/** The answer is whether the actor wants to stop after the messages that wait at its proxy. */
export const Confirm = makeClass("synod/Confirm", {}, { success: Schema.Boolean, failure: Crash }) as new() => Tagged

export type Report =
  | { readonly _tag: "Ready"; readonly address: Address; readonly exportsErrors: boolean }
  | { readonly _tag: "Failed"; readonly fault: Fault }
  | { readonly _tag: "Changed" }
  | { readonly _tag: "Forwarding" | "Crowded" }
  | { readonly _tag: "Unhandled"; readonly message: Written }
  | { readonly _tag: "Enlist"; readonly number: number; readonly list: List }
  | { readonly _tag: "Unsubscribe"; readonly number: number; readonly topic: string }
  | { readonly _tag: "Delist" | "Mark"; readonly number: number }
  | { readonly _tag: "DeadLetter"; readonly to: Address; readonly tag: string; readonly reason: DeadLetterReason }

/** `restart` skips `stopping`. A fault is the cause of a termination. */
export interface Close {
  readonly _tag: "Close"
  readonly why: "restart" | "stop" | Fault
}

/** `changes` is the number of the frame after which the listings of the thread have the proxy. */
export type Command = Close | { readonly _tag: "Done"; readonly number: number; readonly changes: number }

/** The options of the connection. The proxy knows when its thread ends, so silence means nothing. */
export const link = { interval: 1_000, lostAfter: Number.POSITIVE_INFINITY, isThreadLink: true }
