/** Reads the row of a dead letter, and its cause. */
import * as records from "../rows/records.js"
import { timeOf } from "../rows/rowKeys.js"
import { decodeOr, unreadableDeadLetter } from "../rows/unreadable.js"
import { type Failure, failureOf } from "./causes.js"

export const letterIn = (value: Uint8Array) => decodeOr(records.deadLetterRow, value, unreadableDeadLetter)

export const failureOfLetter = (key: string, { cause, message, type }: records.DeadLetterRow): Failure =>
  failureOf([type, message.tag], cause, timeOf(key))
