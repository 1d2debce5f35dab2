/** Defects as the history stores them. */
import { shortened } from "../../actors/internal/errorReasons.js"
import { textOf } from "../../actors/internal/errors.js"

interface StoredError {
  readonly name: string
  readonly message: string
  readonly stack?: string | undefined
  readonly fields?: object | undefined
  readonly cause?: unknown
}

/** How much of an error is kept. A model check keeps no frames, because two ways to one failure would give two states. */
export interface Detail {
  readonly frames: number
  readonly fields: number
  readonly causes: number
}

export const details = {
  full: { frames: 10, fields: 16, causes: 4 },
  withoutStack: { frames: 0, fields: 16, causes: 4 },
  short: { frames: 3, fields: 4, causes: 1 },
  none: { frames: 0, fields: 0, causes: 0 }
} as const

const [maxTextLength, maxLineLength, maxFieldsLength] = [4_000, 300, 2_000]

/** The error of an HTTP client often has the whole request. */
const secret = /auth|cookie|credential|header|passw|secret|token|api.?key/i

const ownParts = new Set(["name", "message", "stack", "cause", "__proto__"])

const fieldOf = (given: unknown, count: number, depth: number): unknown => {
  // `toJSON` may hide a secret
  const toJSON: unknown = Object(given).toJSON
  const value: unknown = given instanceof Error
    ? textOf(given)
    : typeof toJSON === "function"
    ? toJSON.call(given)
    : given
  if (typeof value === "string" || typeof value === "bigint") return String(value).slice(0, maxLineLength)
  if (typeof value === "number" || typeof value === "boolean" || value === null) return value
  if (typeof value !== "object" || depth === 0 || ArrayBuffer.isView(value)) return undefined
  return Array.isArray(value)
    ? value.slice(0, count).map((one) => fieldOf(one, count, depth - 1))
    : fieldsOf(value, Object.keys(value), count, depth - 1)
}

const fieldsOf = (of: object, names: ReadonlyArray<string>, count: number, depth: number): object =>
  Object.fromEntries(
    names.slice(0, count).map((name) => [
      name.slice(0, maxLineLength),
      secret.test(name) ? "<redacted>" : fieldOf(Reflect.get(of, name), count, depth)
    ])
  )

const ownFields = (error: Error, count: number): object | undefined => {
  const names = [
    ...Object.keys(error).filter((name) => !ownParts.has(name)),
    ...error instanceof AggregateError ? ["errors"] : []
  ]
  if (names.length === 0 || count === 0) return undefined
  const deep = fieldsOf(error, names, count, 1)
  return JSON.stringify(deep).length <= maxFieldsLength ? deep : fieldsOf(error, names, count, 0)
}

/** These frames run a fiber, and are the same for each error. */
const runtime =
  /node_modules.effect[/\\]|node:(internal|async_hooks)|fibers.Surroundings|effectWorkflows|step.asyncContext/

const framesOf = (stack: unknown): ReadonlyArray<string> =>
  String(stack).split("\n").filter((line) => /^\s+at /.test(line) && !runtime.test(line))

const jsonOfError = (error: Error, detail: Detail): StoredError => {
  const { cause } = error
  // Effect decodes the defect of an activity into a copy, whose cause is the original
  if (cause instanceof Error && cause !== error && cause.stack === error.stack && cause.message === error.message) {
    return jsonOfError(cause, detail)
  }
  const [name, message] = [error.name, shortened(error.message, maxTextLength)]
  const frames = framesOf(error.stack).slice(0, detail.frames)
  const lines = [`${name}: ${message}`, ...frames].map((line) => line.slice(0, maxLineLength))
  return {
    name,
    message,
    stack: frames.length === 0 ? undefined : lines.join("\n"),
    fields: ownFields(error, detail.fields),
    cause: detail.causes === 0
      ? undefined
      : cause instanceof Error
      ? jsonOfDefect(cause, { ...detail, causes: detail.causes - 1 })
      : fieldOf(cause, detail.fields, 1)
  }
}

/** Any value can be a defect, so this must not throw. */
export const jsonOfDefect = (defect: unknown, detail: Detail): unknown => {
  try {
    if (defect instanceof Error) return jsonOfError(defect, detail)
    const text = JSON.stringify(defect)
    return text.length <= maxTextLength ? JSON.parse(text) : textOf(defect)
  } catch {
    return defect instanceof Error && detail.fields > 0
      ? jsonOfDefect(defect, { ...detail, fields: 0 })
      : textOf(defect)
  }
}

const isStoredError = (json: unknown): json is StoredError =>
  typeof Object(json).name === "string" && typeof Object(json).message === "string"

export const defectOf = (json: unknown): unknown => {
  if (!isStoredError(json)) return json
  const { cause, fields, message, name, stack = `${name}: ${message}` } = json
  return Object.assign(new Error(message, cause === undefined ? {} : { cause: defectOf(cause) }), fields, {
    name,
    stack
  })
}

/** Returns all that is stored of a defect, on several lines. */
export const printDefect = (json: unknown): string => {
  if (!isStoredError(json)) return textOf(json)
  const { cause, fields, message, name, stack } = json
  return [
    `${name}: ${message}${fields === undefined ? "" : ` ${JSON.stringify(fields)}`}`,
    ...framesOf(stack),
    ...cause === undefined ? [] : [`caused by: ${printDefect(cause)}`]
  ].join("\n")
}
