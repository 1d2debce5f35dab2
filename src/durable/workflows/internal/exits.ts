/** Exits as the history stores them: JSON whose frame does not depend on the version of Effect. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schema from "effect/Schema"
import { Buffer } from "node:buffer"
import { defectsOf, errorsOf } from "../../../fibers/Causes.js"
import { decodeJson, decodeStored, jsonOf } from "../../../network/codec/effect3/decoding.js"
import { briefOf, textOf } from "../../actors/internal/errors.js"
import { defectOf, type Detail, details, jsonOfDefect, printDefect } from "./defects.js"
import { type AnyWorkflow, interruption } from "./effectWorkflows.js"

export type AnyExit = Exit.Exit<unknown, unknown>

/** A failure without errors and defects is an interruption. */
type Stored =
  | { readonly value?: unknown }
  | { readonly errors: ReadonlyArray<{ readonly error?: unknown }>; readonly defects: ReadonlyArray<unknown> }

export const voidExit = "{}"
export const interruptedExit = JSON.stringify({ errors: [], defects: [] })

/** The state of a suspended execution keeps no larger failure. */
const maxFailureBytes = 2_000

/** Leaves out details of the defects until the failure fits. */
const storedFailure = (
  errors: ReadonlyArray<unknown>,
  defects: ReadonlyArray<unknown>,
  maxBytes: number,
  most: Detail
): Stored => {
  const stored = { errors: errors.map((error) => ({ error })), defects: defects.map((one) => jsonOfDefect(one, most)) }
  return defects.length === 0 || most === details.none || Buffer.byteLength(JSON.stringify(stored)) <= maxBytes
    ? stored
    : storedFailure(errors, defects, maxBytes, most === details.full ? details.short : details.none)
}

export const defectExit = (message: string): string =>
  JSON.stringify({ errors: [], defects: [{ name: "Error", message }] })

/** Returns the exit that stands for the failure of a suspended execution. Effect reports any such failure as a defect. */
export const failureText = (cause: Cause.Cause<unknown>, detail: Detail): string =>
  JSON.stringify(storedFailure([], [Cause.squash(cause)], maxFailureBytes, detail))

/** Returns the JSON of an encoded value. Throws unless it has one of at most `maxBytes`. */
export const jsonWithin = (value: unknown, maxBytes: number): string => {
  const text = JSON.stringify(value)
  const bytes = Buffer.byteLength(text)
  if (bytes <= maxBytes) return text
  throw new RangeError(
    `it has ${bytes} bytes, and the maximum is ${maxBytes}. Store the data elsewhere, and pass a reference`
  )
}

/** Returns the text of an exit whose value and errors are encoded. It throws like `jsonWithin`. */
export const textOfExit = (exit: AnyExit, maxBytes: number, detail: Detail = details.none): string => {
  const stored: Stored = exit._tag === "Success"
    ? { value: exit.value }
    : storedFailure([...errorsOf(exit.cause)], [...defectsOf(exit.cause)], maxBytes, detail)
  return jsonWithin(stored, maxBytes)
}

export const causeOf = (errors: ReadonlyArray<unknown>, defects: ReadonlyArray<unknown>): Cause.Cause<unknown> => {
  const parts: Array<Cause.Cause<unknown>> = [
    ...errors.map((one) => Cause.fail(one)),
    ...defects.map((one) => Cause.die(one))
  ]
  return parts.length === 0 ? interruption : parts.reduce((all, one) => Cause.combine(all, one))
}

/** Returns an exit whose value and errors are still encoded. Effect decodes the defects of a deferred itself. */
export const exitOf = (text: string, defects: "decoded" | "encoded" = "decoded"): AnyExit => {
  const stored = JSON.parse(text) as Stored // `textOfExit` has written it
  if (!("errors" in stored)) return Exit.succeed(stored.value)
  const all = defects === "decoded" ? stored.defects.map(defectOf) : stored.defects
  return Exit.failCause(causeOf(stored.errors.map(({ error }) => error), all))
}

export const isSuccess = (text: string): boolean => !text.startsWith("{\"errors\":")

export const hasDefects = (text: string): boolean => !isSuccess(text) && !text.endsWith("\"defects\":[]}")

/** Returns a short text of a failure, for operators. */
export const describeExit = (text: string): string => {
  const exit = exitOf(text)
  return exit._tag === "Success" ? "" : Cause.hasInterruptsOnly(exit.cause) ? "it was interrupted" : briefOf(exit.cause)
}

const maxPrinted = 5

/** Returns the errors and defects of a failure with their fields, stacks and causes, on several lines. */
export const detailOfCause = (cause: Cause.Cause<unknown>): string =>
  [...errorsOf(cause), ...defectsOf(cause)].slice(0, maxPrinted)
    .map((one) => one instanceof Error ? printDefect(jsonOfDefect(one, details.full)) : textOf(one)).join("\n")

/** The same for a stored exit. It is empty for a success. */
export const detailOfExit = (text: string): string => {
  const exit = exitOf(text)
  return exit._tag === "Success" ? "" : detailOfCause(exit.cause)
}

const convert = (
  { errorSchema, successSchema }: AnyWorkflow,
  exit: AnyExit,
  by: (schema: unknown, value: unknown) => Effect.Effect<unknown, unknown>
): Effect.Effect<AnyExit, unknown> =>
  exit._tag === "Success"
    ? Effect.map(by(successSchema, exit.value), Exit.succeed)
    : Effect.map(
      Effect.forEach([...errorsOf(exit.cause)], (error) => by(errorSchema, error)),
      (errors) => Exit.failCause(causeOf(errors, [...defectsOf(exit.cause)]))
    )

export const encodeValue = (schema: unknown, value: unknown): Effect.Effect<unknown, unknown> =>
  Effect.suspend(() => Schema.encodeUnknownEffect(jsonOf(schema))(value))

export const decodeResult = (workflow: AnyWorkflow, text: string): Effect.Effect<AnyExit, unknown> =>
  convert(workflow, exitOf(text), decodeStored)

/** Fails unless the text can be stored, and can be decoded again. */
export const encodeResult = (
  workflow: AnyWorkflow,
  exit: AnyExit,
  maxBytes: number,
  detail: Detail
): Effect.Effect<string, unknown> =>
  convert(workflow, exit, (schema, value) => Schema.encodeUnknownEffect(jsonOf(schema))(value)).pipe(
    Effect.flatMap((encoded) =>
      Effect.try({ try: () => textOfExit(encoded, maxBytes, detail), catch: (error) => error })
    ),
    Effect.tap((text) => convert(workflow, exitOf(text), decodeJson))
  )

/** `edition` is that of its start. */
export const decodePayload = (
  { payloadSchema }: AnyWorkflow,
  text: string,
  edition: number
): Effect.Effect<unknown, unknown> =>
  decodeStored(payloadSchema, JSON.parse(text), edition === 3 ? "Effect 3" : "unknown")

/** Fails unless the text can be stored, and can be decoded again. */
export const encodePayload = (
  workflow: AnyWorkflow,
  payload: object,
  maxBytes: number
): Effect.Effect<string, unknown> =>
  Schema.encodeUnknownEffect(jsonOf(workflow.payloadSchema))(payload).pipe(
    Effect.flatMap((encoded) => Effect.try({ try: () => jsonWithin(encoded, maxBytes), catch: (error) => error })),
    Effect.tap((text) => decodeJson(workflow.payloadSchema, JSON.parse(text)))
  )
