/**
 * Encodes the results of asks and the reasons of terminations for other nodes. A cause is reduced to the name and
 * message of its most important error.
 */
import * as Cause from "effect/Cause"
import * as Exit from "effect/Exit"
import * as Inspectable from "effect/Inspectable"
import * as Option from "effect/Option"
import { ActorTerminated, AskTimeout, MailboxFull } from "../../ActorError.js"
import type { Address, Reason } from "../../DeathWatch.js"
import type { Tagged } from "../types.js"
import type { Fault, Outcome, WrittenReason } from "./frames.js"
import { readAnswer, type SenderSchema, writeAnswer } from "./messageCodec.js"

/** The maximum length of an encoded error message, in characters. */
const longest = 4_096

const faultOf = (cause: Cause.Cause<unknown>): Fault => {
  const squashed = Cause.squash(cause)
  const { message, name } = squashed instanceof Error
    ? squashed
    : { name: "Error", message: Inspectable.toStringUnknown(squashed, 0) }
  return { name, message: message.slice(0, longest) }
}

const causeOf = ({ message, name }: Fault): Cause.Cause<unknown> =>
  Cause.die(Object.assign(new Error(message), { name }))

export const writeReason = (reason: Reason): WrittenReason =>
  reason._tag === "Failed" ? { _tag: "Failed", fault: faultOf(reason.cause) } : reason

export const readReason = (reason: WrittenReason): Reason =>
  reason._tag === "Failed" ? { _tag: "Failed", cause: causeOf(reason.fault) } : reason

/**
 * Encodes the result of an ask to the actor with the number `incarnation`. The error of an ask to another actor keeps
 * its address.
 */
export const writeOutcome = (
  request: Tagged,
  exit: Exit.Exit<unknown, unknown>,
  incarnation: number
): Outcome => {
  if (Exit.isSuccess(exit)) return written(request, "Success", exit.value)
  const failure = Cause.findErrorOption(exit.cause)
  if (Option.isNone(failure)) return { _tag: "Defect", fault: faultOf(exit.cause) }
  const error = failure.value
  if (!(error instanceof ActorTerminated || error instanceof AskTimeout || error instanceof MailboxFull)) {
    return written(request, "Failure", error)
  }
  const part = writeError(error)
  if (part._tag !== "Timeout" && error.address.incarnation === incarnation) return part
  return { _tag: "Relayed", ...error.address, error: part }
}

type AskError = ActorTerminated | AskTimeout | MailboxFull
type WrittenError = Extract<Outcome, { readonly _tag: "Relayed" }>["error"]

export const writeEnd = (reason: Reason, mayHaveRun: boolean): Extract<Outcome, { readonly _tag: "Terminated" }> => ({
  _tag: "Terminated",
  reason: writeReason(reason),
  mayHaveRun
})

const writeError = (error: AskError): WrittenError => {
  const { mayHaveRun } = error
  switch (error._tag) {
    case "ActorTerminated":
      return writeEnd(error.reason, mayHaveRun)
    case "AskTimeout":
      return { _tag: "Timeout", millis: error.millis, mayHaveRun }
    case "MailboxFull":
      return { _tag: "Full", capacity: error.capacity, mayHaveRun }
  }
}

const readError = (address: Address, error: WrittenError): AskError => {
  const { mayHaveRun } = error
  switch (error._tag) {
    case "Terminated":
      return new ActorTerminated({ address, reason: readReason(error.reason), mayHaveRun })
    case "Timeout":
      return new AskTimeout({ address, millis: error.millis, mayHaveRun })
    case "Full":
      return new MailboxFull({ address, capacity: error.capacity, mayHaveRun })
  }
}

/** Encodes an answer. If its Schema rejects it, the ask fails as if the actor had crashed. */
const written = (request: Tagged, _tag: "Success" | "Failure", value: unknown): Outcome => {
  try {
    return { _tag, bytes: writeAnswer(request, _tag === "Success" ? "success" : "failure", value) }
  } catch (error) {
    return writeEnd({ _tag: "Failed", cause: Cause.die(error) }, true)
  }
}

export const readOutcome = (
  request: Tagged,
  address: Address,
  outcome: Outcome,
  senderSchema: SenderSchema | undefined
): Exit.Exit<unknown, unknown> => {
  switch (outcome._tag) {
    case "Success":
    case "Failure":
      try {
        return outcome._tag === "Success"
          ? Exit.succeed(readAnswer(request, "success", outcome.bytes, senderSchema))
          : Exit.fail(readAnswer(request, "failure", outcome.bytes, senderSchema))
      } catch (error) {
        return Exit.fail(new ActorTerminated({ address, reason: { _tag: "Failed", cause: Cause.die(error) } }))
      }
    case "Defect":
      return Exit.failCause(causeOf(outcome.fault))
    case "Terminated":
    case "Full":
      return Exit.fail(readError(address, outcome))
    case "Relayed": {
      const { error, incarnation, node, path } = outcome
      return Exit.fail(readError({ node, path, incarnation }, error))
    }
  }
}
