/**
 * Copies the error of a crash from a thread to its proxy, so that the supervision can examine it. Both have loaded the
 * module of the behaviour, so a class that this module exports can be named.
 */
import * as Cause from "effect/Cause"
import * as Inspectable from "effect/Inspectable"
import * as Schema from "effect/Schema"
import { deserialize, serialize } from "node:v8"

export const Fault = Schema.Struct({
  /** The name under which the nearest known class of an `Error` is found. Undefined for any other value. */
  className: Schema.UndefinedOr(Schema.String),
  /** The value, or the fields of an `Error`. */
  bytes: Schema.Uint8Array
})
export type Fault = typeof Fault.Type

/** The classes of errors by their names. */
export type ErrorClasses = ReadonlyMap<string, { readonly prototype: object }>

export const builtIn: ErrorClasses = new Map(
  [Error, AggregateError, EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError]
    .map((Class) => [`global ${Class.name}`, Class])
)

/** Returns the built-in classes and those that a module exports. */
export const errorClassesOf = (exports: object): ErrorClasses =>
  new Map([
    ...builtIn,
    ...Object.entries(exports).filter(([, value]) => typeof value === "function" && value.prototype instanceof Error)
  ])

const canCopy = (value: unknown): boolean => {
  try {
    serialize(value)
    return true
  } catch {
    return false
  }
}

export const faultOf = (cause: Cause.Cause<unknown>, classes: ErrorClasses): Fault => {
  const error = Cause.squash(cause)
  if (!(error instanceof Error)) {
    if (canCopy(error)) return { className: undefined, bytes: serialize(error) }
    return faultOf(Cause.die(new Error(Inspectable.toStringUnknown(error, 0))), classes)
  }
  const keys = new Set(["name", "message", "stack", "cause", "_tag", ...Object.keys(error)])
  const fields = [...keys].map((key) => [key, Reflect.get(error, key)] as const)
    .filter(([, value]) => value !== undefined && canCopy(value))
    .map(([key, value]) => [key, value, Object.prototype.propertyIsEnumerable.call(error, key)])
  return { className: nearestClass(error, classes), bytes: serialize(fields) }
}

const nearestClass = (value: object, classes: ErrorClasses): string => {
  const prototype: object = Object.getPrototypeOf(value) // the search ends at `Error`
  return [...classes].find(([, Class]) => Class.prototype === prototype)?.[0] ?? nearestClass(prototype, classes)
}

/** Returns a copy of the error. The constructor of its class does not run. */
export const errorOf = ({ bytes, className }: Fault, classes: ErrorClasses): unknown => {
  if (className === undefined) return deserialize(bytes)
  const error = Object.setPrototypeOf(new Error("a thread has crashed"), (classes.get(className) ?? Error).prototype)
  delete error.message
  for (const [key, value, enumerable] of deserialize(bytes)) {
    Object.defineProperty(error, key, { value, enumerable, configurable: true, writable: true })
  }
  return error
}
