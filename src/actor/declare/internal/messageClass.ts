/**
 * Creates the classes of messages at runtime. `Actor.Message` and `Actor.Request` declare their types.
 *
 * @internal
 */
import * as Schema from "effect/Schema"
import { isRequired } from "../../../network/codec/tree/Schemas.js"

/** Marks the prototypes of the classes that `Actor.Request` creates. */
export const requestMark = Symbol.for("synod/Request")

/** The method by which Node prints a value. Without it Node would omit the tag, which is on the prototype. */
const inspect = Symbol.for("nodejs.util.inspect.custom")

type Constructor = new(values?: object) => object

/**
 * Generates a class with one assignment for each field. V8 can then compile `new` into the sender's handler;
 * `Object.assign` costs 30 ns per message. The generated text contains only JSON-quoted field names from the program's
 * own Schema. Returns undefined where the process forbids code from strings, and where a field may be absent.
 */
const written = (fields: Schema.Struct.Fields): Constructor | undefined => {
  const names = Object.keys(fields)
  if (names.includes("__proto__") || !names.every((name) => isRequired(fields[name]))) return undefined
  try {
    const text = names.map((name) => `this[${JSON.stringify(name)}] = values[${JSON.stringify(name)}]`).join(";")
    // `text` defines such a class
    return new Function(`return class { constructor(values) { ${text} } }`)() as Constructor
  } catch {
    return undefined
  }
}

/**
 * Returns a class that assigns any fields. Each call creates a new function, so that each message class has its own
 * prototype.
 */
const assigning = (): Constructor =>
  function(this: object, values?: object): void {
    Object.assign(this, values)
  } as unknown as Constructor // TypeScript does not type a function as a constructor

const hidden = (value: unknown): PropertyDescriptor => ({ value, configurable: true, writable: true })

/**
 * Creates the class of messages with the tag `tag`. `result` has the Schemas of the answer, if the message is a request.
 */
export const makeClass = (tag: string, fields: Schema.Struct.Fields, result?: object): unknown => {
  const Base = written(fields) ?? assigning()
  const toJSON = function(this: object): object {
    return { _tag: tag, ...this }
  }
  Object.defineProperties(Base.prototype, {
    _tag: { value: tag, enumerable: true },
    toJSON: hidden(toJSON),
    [inspect]: hidden(toJSON),
    ...(result === undefined ? {} : { [requestMark]: { value: true } })
  })
  return Object.assign(Base, { _tag: tag, schema: Schema.Struct(fields) }, result)
}
