/**
 * The text of anything that was thrown. It is often the only trace of a failure, so no part of an error may cost the rest its
 * text: not a circular reference, not a getter that throws, and not a huge object beside the message.
 */
import * as Cause from "effect/Cause"
import { defectsOf, errorsOf } from "../../../fibers/Causes.js"
import { causedBy, joinReasons, reasonsIn, shortened } from "./errorReasons.js"

const maxTextLength = 2_000
const maxBriefLength = 300
/** Maximum number of errors in a chain of causes. */
const maxErrors = 20

/** Returns the text of an error, with those of its causes. */
export const textOf = (error: unknown): string => shortened(chainOf(error, new Set()), maxTextLength)

/** Like `textOf`, for a text that stays in memory. If that is too long, and its reason is not in its first line, only the reasons stay. */
export const briefOf = (error: unknown): string => {
  const text = textOf(error)
  const reasons = text.length > maxBriefLength ? reasonsIn(text) : []
  const isReasonLater = reasons.some((reason, i) => i > 0 || !text.includes(reason))
  const brief = isReasonLater ? joinReasons(reasons, maxBriefLength) : text.slice(0, maxBriefLength)
  return Array.from(brief).join("") // a slice would keep the whole text alive
}

const orElse = <A>(read: () => A, otherwise: A): A => {
  try {
    return read()
  } catch {
    return otherwise
  }
}

const fieldOf = (value: object, name: string): unknown => orElse(() => Reflect.get(value, name), undefined)

const isError = (value: unknown): value is Error => orElse(() => value instanceof Error, false)

/** A decoded defect has its own encoded form as its cause, which would repeat its message. */
const isEncodedFormOf = (error: object, cause: unknown): cause is object =>
  isError(error) && typeof cause === "object" && cause !== null && !isError(cause)
  && fieldOf(cause, "message") === error.message
  && Object.keys(cause).every((name) => ["name", "message", "stack", "cause"].includes(name))

const unprintable = "an error that cannot be printed"

const chainOf = (error: unknown, seen: Set<unknown>): string =>
  orElse(() => {
    if (typeof error !== "object" || error === null) return String(error)
    if (seen.has(error) || seen.size >= maxErrors) return ""
    seen.add(error)
    const all = (errors: ReadonlyArray<unknown>) =>
      errors.slice(0, maxErrors).map((one) => chainOf(one, seen)).filter(Boolean).join("; ")
    if (Cause.isCause(error)) return all([...errorsOf(error), ...defectsOf(error)]) || "it was interrupted"
    const given = fieldOf(error, "cause")
    const cause = isEncodedFormOf(error, given) ? fieldOf(given, "cause") : given
    const errors = error instanceof AggregateError ? fieldOf(error, "errors") : undefined
    const causes = all([...Array.isArray(errors) ? errors : [], ...cause === undefined ? [] : [cause]])
    // a long text leaves room for its causes
    const own = ownText(error, causes === "" ? maxTextLength : maxTextLength / 4)
    return own.includes(causes) ? own : shortened(own, maxTextLength / 4) + causedBy + causes
  }, unprintable)

const ownText = (error: object, room: number): string => {
  const [tag, message] = [fieldOf(error, "_tag"), isError(error) ? fieldOf(error, "message") : undefined]
  if (typeof message === "string" && message !== "") {
    // the default message of a tagged error says nothing, or has only its fields
    if (typeof tag !== "string" || !/^(\{|An error has occurred$)/.test(message)) return message
    if (/^\{\s*\}$/.test(message)) return tag
    if (message.startsWith("{") && message.length <= room) return `${tag}: ${message}`
  }
  const fields = fieldsOf(error, room)
  return isError(error) && fields === "{}" ? String(fieldOf(error, "name")) : fields
}

/** The limits of the attempts to print an object. Its text is near the top, so the depth goes first. */
const details = [
  { depth: 8, entries: 50, length: maxTextLength / 2 },
  { depth: 3, entries: 20, length: 300 },
  { depth: 2, entries: 20, length: 300 },
  { depth: 1, entries: 20, length: 300 },
  { depth: 1, entries: 20, length: 80 }
]

/** Prints an object like JSON, with as much detail as fits. */
const fieldsOf = (value: object, room: number): string => {
  let text = ""
  for (const detail of details) {
    text = new Printer(detail).print(value, [])
    if (text.length <= room) break
  }
  return text
}

class Printer {
  /** The number of objects that it may still enter. Shared references would otherwise multiply the work at each level. */
  private budget = 500

  constructor(private readonly limits: typeof details[number]) {}

  print(given: unknown, ancestors: ReadonlyArray<unknown>): string {
    const { depth, length } = this.limits
    if (ancestors.includes(given)) return "[circular]"
    const value = this.shown(given, ancestors.length === 0)
    if (typeof value === "string") return JSON.stringify(value.length > length ? `${value.slice(0, length)}...` : value)
    if (typeof value === "function") return "[function]"
    if (typeof value !== "object" || value === null) return String(value)
    if (ancestors.length >= depth || this.budget-- <= 0) return "[...]"
    return orElse(() => this.members(value, [...ancestors, given]), "[unreadable]")
  }

  /** `toJSON` comes before the fields, because it may hide secrets. An error in a field is shown by its message. */
  private shown(value: unknown, isRoot: boolean): unknown {
    if (typeof value !== "object" || value === null) return value
    if (ArrayBuffer.isView(value)) return `${value.byteLength} bytes`
    const message = !isRoot && isError(value) ? fieldOf(value, "message") : undefined
    if (typeof message === "string" && message !== "") return message
    const toJSON = fieldOf(value, "toJSON")
    return typeof toJSON === "function" ? orElse(() => toJSON.call(value), value) : value
  }

  private members(value: object, ancestors: ReadonlyArray<unknown>): string {
    const { entries } = this.limits
    const list = (texts: ReadonlyArray<string>, count: number) =>
      [...texts, ...count > entries ? ["..."] : []].join(",")
    if (Array.isArray(value)) {
      return `[${list(value.slice(0, entries).map((one) => this.print(one, ancestors)), value.length)}]`
    }
    const fields = Object.keys(value).map((name) => [name, fieldOf(value, name)] as const)
      .filter(([, field]) => field !== undefined && typeof field !== "function")
    // of too many fields, the strings are the likeliest to say what has happened
    if (fields.length > entries) {
      fields.sort(([, a], [, b]) => Number(typeof b === "string") - Number(typeof a === "string"))
    }
    const texts = fields.slice(0, entries).map(([name, field]) =>
      `${JSON.stringify(name)}:${this.print(field, ancestors)}`
    )
    return `{${list(texts, fields.length)}}`
  }
}
