/** The sketch of an error is JSON with the few fields by which a Schedule tells errors apart. A replay gets it in place of the error. */
import { readable } from "../stores/listings.js"

type Sketch = { readonly [field: string]: unknown }

const fields = [
  "_tag",
  "name",
  "code",
  "status",
  "statusCode",
  "reason",
  "response",
  "cause",
  "isRetryable",
  "retryable"
]
const maxDepth = 2
const maxTextLength = 100
const maxLength = 400

/** The field for the name of the class, and the value for a field that the sketch leaves out. */
const classField = ""
const omitted = [] as const

/** The classes of the errors that this process has seen, by their names. Only those can answer `instanceof`. */
const classes = new Map<string, object | null>()
const maxClasses = 1_000

const isPlain = (value: unknown): boolean =>
  value === null || typeof value === "boolean" || Number.isFinite(value) ||
  (typeof value === "string" && value.length <= maxTextLength)

const sketch = (value: unknown, depth: number): unknown => {
  if (isPlain(value)) return value
  if (typeof value !== "object" || value === null || depth > maxDepth) return omitted
  const name = String(value.constructor?.name)
  if (classes.size < maxClasses) classes.set(name, Object.getPrototypeOf(value))
  const present = fields.filter((field) => Reflect.get(value, field) !== undefined)
  const parts = present.map((field) => [field, sketch(Reflect.get(value, field), depth + 1)])
  return Object.fromEntries([[classField, name], ...parts])
}

/** Returns undefined if it would be too large, or if a getter throws. */
export const sketchOf = (error: unknown): string | undefined => {
  const [json] = readable(() => JSON.stringify(sketch(error, 0)))
  return json !== undefined && json.length <= maxLength ? json : undefined
}

/** Returns a value that acts as the error. It calls `onUnknown` at each use that the sketch cannot answer. */
export const standInFor = (json: string | undefined, onUnknown: () => void): unknown => {
  // each operation on a proxy first looks for its trap
  const traps = (own: ProxyHandler<object>) =>
    new Proxy(own, { get: (_, trap) => Reflect.get(own, trap) ?? void onUnknown() })
  const revive = (value: unknown): unknown => {
    if (Array.isArray(value)) return new Proxy({}, traps({}))
    if (typeof value !== "object" || value === null) return value
    const known = value as Sketch // `sketch` has written it
    const isAnswered = (field: string | symbol): field is string => {
      if (typeof field === "string" && fields.includes(field)) return true
      onUnknown()
      return false
    }
    return new Proxy(
      {},
      traps({
        has: (_, field) => isAnswered(field) && field in known,
        get: (_, field) => {
          if (!isAnswered(field)) return undefined
          // it may have been a long text
          if (Array.isArray(known[field])) onUnknown()
          return revive(known[field])
        },
        getPrototypeOf: () => classes.get(String(known[classField])) ?? (onUnknown(), null)
      })
    )
  }
  return revive(json === undefined ? omitted : JSON.parse(json))
}
