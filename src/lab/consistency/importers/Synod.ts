/**
 * Parses and writes Synod's own format, `synod`: one JSON object per line, in real-time order. An array of objects and
 * objects over several lines are also accepted.
 *
 * ```
 * {"type":"invoke","process":1,"f":"put","key":"a","value":"x","time":3.5}
 * {"type":"ok","process":1,"value":null}
 * {"type":"invoke","process":2,"f":"cas","key":"a","from":"x","to":"y"}
 * {"type":"info","process":2}
 * {"type":"invoke","process":3,"f":"txn","value":[["r","a",null],["append","l",1]]}
 * {"type":"ok","process":3,"value":[["r","a","x"],["append","l",1]]}
 * ```
 *
 * - `type`: `invoke`, `ok`, `fail` (certainly no effect) or `info` (unknown outcome)
 * - `process`: an integer or a string
 * - `value`: on `invoke` the value to write, on `ok` the output (null, or the written value, for an operation without output)
 * - `time`: optional, in milliseconds, only for display
 *
 * Values are strings, numbers, booleans and null. Integers may have any size. Objects start as null or empty. An
 * exported history is equal after import. `f` appears only on `invoke`. The `ok` of a transaction has the steps with
 * the values that were read.
 *
 * | object | operations without a `key` |
 * |---|---|
 * | register | read, write `value`, cas `from` `to` |
 * | transaction | txn `value`: steps `["r", KEY, VALUE]`, `["w", KEY, VALUE]`, `["append", KEY, VALUE]` |
 *
 * | object | operations with a `key` |
 * |---|---|
 * | key-value | get, put `value`, append `value` (a string), delete, cas `from` `to` |
 * | queue, stack | enqueue `value`, dequeue; push `value`, pop (no null) |
 * | priority queue | insert `value` (an integer), take |
 * | set | add `value`, remove `value`, contains `value`, members (returns a list) |
 * | counter | increment `by` (an integer), count |
 * | log | append `value`, entry `index`, length, entries (returns the text of a JSON array) |
 * | lock | acquire `holder`, release `holder` (return a boolean or a token) |
 *
 * @since 0.1.0
 */
import type { Event, History, ProcessId } from "../History.js"
import { forEachObject, Inexact, parseJson } from "../internal/json.js"
import { processOf } from "../internal/numbers.js"
import { begun, complete, dataOf, isTransaction, type OpenTransaction, stepOf } from "../internal/steps.js"
import { isValue, jsonText, same } from "../internal/values.js"
import type { Value } from "../Specification.js"
import type { Step } from "../Transactions.js"
import { collect, excerpt, type Imported, ImportError, type Input, type Poll } from "./Source.js"

/**
 * Parses one file, or returns an `ImportError` with the line of the first mistake.
 *
 * @since 0.1.0
 * @category importing
 */
export const parse = (text: string, poll: Poll = () => {}): Imported | ImportError => {
  const events = new Events()
  const imported = collect(null, (emit) => {
    forEachObject(text, poll, (source, line) => emit(line, events.parse(new Fields(source, line))))
  }, poll)
  const { unread } = events
  return imported instanceof ImportError || unread === undefined ? imported : { ...imported, unread }
}

/**
 * Formats a history as text that `parse` accepts. The text ends with a newline, unless it is empty. Throws a RangeError
 * for a value that JSON cannot represent (NaN or an infinity).
 *
 * @since 0.1.0
 * @category exporting
 */
export const format = (history: History<Input, Value>): string => {
  const open = new Map<ProcessId, Input>()
  return history.events.map((event) => {
    if (event.type === "invoke") open.set(event.process, event.input)
    return `${jsonText(formatEvent(event, open.get(event.process)), finite)}\n`
  }).join("")
}

const finite = (value: number): string => {
  if (Number.isFinite(value)) return JSON.stringify(value)
  throw new RangeError(`${value} cannot be represented in JSON`)
}

const formatEvent = (event: Event<Input, Value>, open: Input | undefined): object => {
  const { process, type } = event
  const time = event.time === undefined ? {} : { time: event.time }
  if (type === "ok") {
    const value = open !== undefined && isTransaction(open) ? open.steps.map(dataOf) : event.output
    return { type, process, value, ...time }
  }
  if (type !== "invoke") return { type, process, ...time }
  const { input } = event
  if (isTransaction(input)) return { type, process, f: "txn", value: begun(input.steps).steps.map(dataOf), ...time }
  const { _tag, ...fields } = input
  return { type, process, f: _tag.toLowerCase(), ...fields, ...time }
}

const common = new Set(["type", "process", "f", "value", "time"])

/** One JSON object, whose fields are checked when they are read. */
class Fields {
  private readonly record: object
  constructor(private readonly source: string, private readonly line: number) {
    const parsed = parseJson(source)
    if (typeof parsed !== "object" || parsed === null || Array.isArray(parsed)) throw this.wrong("one JSON object")
    this.record = parsed
  }
  wrong(expected: string): ImportError {
    return new ImportError(this.line, expected, excerpt(this.source))
  }
  /** Returns a field that is neither common to all events nor a part of this input. */
  unread(input: Input): Imported["unread"] {
    const field = Object.keys(this.record).find((name) => !common.has(name) && !(name in input))
    return field === undefined ? undefined : { field, line: this.line }
  }
  has(name: string): boolean {
    return Object.hasOwn(this.record, name)
  }
  get(name: string): unknown {
    return this.has(name) ? Reflect.get(this.record, name) : undefined
  }
  value(name: string): Value {
    const value = this.get(name)
    if (isValue(value)) return value
    if (value instanceof Inexact) throw this.wrong(`"${name}": ${exactOnly}`)
    throw this.wrong(`"${name}": a string, number, boolean or null`)
  }
  key(): string {
    const key = this.get("key")
    if (typeof key === "string") return key
    if (typeof key === "number" || typeof key === "bigint") return String(key)
    throw this.wrong("\"key\": a string")
  }
  steps(): ReadonlyArray<Step> {
    const steps = this.get("value")
    if (!Array.isArray(steps)) throw this.wrong(`"value": ${stepsOnly}`)
    return steps.map((each: unknown) => {
      const [f, key, value]: ReadonlyArray<unknown> = Array.isArray(each) && each.length <= 3 ? each : []
      const isKey = typeof key === "string" || typeof key === "number" || typeof key === "bigint"
      const isRead = value === undefined || isValue(value) || (Array.isArray(value) && value.every(isValue))
      const step = typeof f === "string" && isKey && isRead ? stepOf(f, String(key), value) : undefined
      if (step === undefined) throw this.wrong(`"value": ${stepsOnly}`)
      return step
    })
  }
  item(name: string): Exclude<Value, null> {
    const value = this.value(name)
    if (value === null) throw this.wrong(`"${name}": a string, number or boolean`)
    return value
  }
  integer(name: string): number {
    const value = this.get(name)
    if (typeof value !== "number" || !Number.isSafeInteger(value)) throw this.wrong(`"${name}": an integer below 2^53`)
    return value
  }
  string(name: string): string {
    const value = this.get(name)
    if (typeof value !== "string") throw this.wrong(`"${name}": a string`)
    return value
  }
}

const exactOnly = "a number without digits that a double would lose, or a string"
const stepsOnly = "steps [\"r\", KEY, VALUE], [\"w\", KEY, VALUE] or [\"append\", KEY, VALUE]"

/** Parses events. The meaning of their fields depends on what their process invoked. */
class Events {
  unread: Imported["unread"]
  private readonly open = new Map<ProcessId, Input>()
  /** Sum over all counters. A sum above 2^53 would be rounded and judged wrong. */
  private incremented = 0

  parse(fields: Fields): Event<Input, Value> {
    const process = fields.get("process")
    if (typeof process !== "string" && typeof process !== "bigint" && !Number.isInteger(process)) {
      throw fields.wrong("\"process\": an integer or a string")
    }
    // an integer or a bigint, as checked above
    const event = this.eventOf(fields, typeof process === "string" ? process : processOf(process as number | bigint))
    const time = fields.get("time")
    if (time === undefined || time === null) return event
    if (typeof time === "number" || typeof time === "bigint") return { ...event, time: Number(time) }
    if (time instanceof Inexact) return { ...event, time: Number(time.text) }
    throw fields.wrong("\"time\": milliseconds")
  }

  private eventOf(fields: Fields, process: ProcessId): Event<Input, Value> {
    const type = fields.get("type")
    switch (type) {
      case "invoke": {
        const input = parseInput(fields)
        if (input._tag === "Increment" && (this.incremented += Math.abs(input.by)) > Number.MAX_SAFE_INTEGER) {
          throw fields.wrong("increments with a sum below 2^53")
        }
        this.unread ??= fields.unread(input)
        this.open.set(process, input)
        return { type, process, input }
      }
      case "ok":
        return { type, process, output: this.outputOf(fields, this.open.get(process)) }
      case "fail":
      case "info":
        return { type, process }
      default:
        throw fields.wrong("\"type\": invoke, ok, fail or info")
    }
  }

  private outputOf(fields: Fields, input: Input | undefined): Value {
    if (input !== undefined && fields.has("f") && fields.get("f") !== input._tag.toLowerCase()) {
      throw fields.wrong(`the completion of ${input._tag.toLowerCase()}`)
    }
    if (input !== undefined && fields.has("key") && !("key" in input && input.key === fields.key())) {
      throw fields.wrong("the key that the process invoked")
    }
    if (input?._tag === "Txn") {
      if (complete(input as OpenTransaction, fields.steps())) return null // `parseInput` created it
      throw fields.wrong("the steps that the process invoked")
    }
    if (input?._tag !== "Entries" && input?._tag !== "Members") {
      const output = fields.value("value")
      return input !== undefined && isEcho(input, output) ? null : output
    }
    const entries = fields.get("value")
    const list = typeof entries === "string" ? parseJson(entries) : entries
    return Array.isArray(list) ? jsonText(list) : fields.value("value")
  }
}

/** Whether a result only repeats the value of an update. A boolean of a set and an index of a log are results. */
const isEcho = (input: Input, output: Value): boolean =>
  "value" in input && input._tag !== "Contains" && same(input.value, output) &&
  typeof output !==
    (input._tag === "Append" ? "number" : input._tag === "Add" || input._tag === "Remove" ? "boolean" : "")

/** All operations by their `f`: those without a key, and those with one. */
const keyless: { readonly [f: string]: (fields: Fields) => Input } = {
  read: () => ({ _tag: "Read" }),
  write: (fields) => ({ _tag: "Write", value: fields.value("value") }),
  cas: (fields) => ({ _tag: "Cas", from: fields.value("from"), to: fields.value("to") }),
  txn: (fields) => begun(fields.steps())
}

const keyed: { readonly [f: string]: (fields: Fields, key: string) => Input } = {
  get: (_, key) => ({ _tag: "Get", key }),
  put: (fields, key) => ({ _tag: "Put", key, value: fields.value("value") }),
  append: (fields, key) => ({ _tag: "Append", key, value: fields.value("value") }),
  delete: (_, key) => ({ _tag: "Delete", key }),
  cas: (fields, key) => ({ _tag: "Cas", key, from: fields.value("from"), to: fields.value("to") }),
  enqueue: (fields, key) => ({ _tag: "Enqueue", key, value: fields.item("value") }),
  dequeue: (_, key) => ({ _tag: "Dequeue", key }),
  push: (fields, key) => ({ _tag: "Push", key, value: fields.item("value") }),
  pop: (_, key) => ({ _tag: "Pop", key }),
  insert: (fields, key) => ({ _tag: "Insert", key, value: fields.integer("value") }),
  take: (_, key) => ({ _tag: "Take", key }),
  add: (fields, key) => ({ _tag: "Add", key, value: fields.value("value") }),
  remove: (fields, key) => ({ _tag: "Remove", key, value: fields.value("value") }),
  contains: (fields, key) => ({ _tag: "Contains", key, value: fields.value("value") }),
  members: (_, key) => ({ _tag: "Members", key }),
  increment: (fields, key) => ({ _tag: "Increment", key, by: fields.integer("by") }),
  count: (_, key) => ({ _tag: "Count", key }),
  entry: (fields, key) => ({ _tag: "Entry", key, index: fields.integer("index") }),
  length: (_, key) => ({ _tag: "Length", key }),
  entries: (_, key) => ({ _tag: "Entries", key }),
  acquire: (fields, key) => ({ _tag: "Acquire", key, holder: fields.string("holder") }),
  release: (fields, key) => ({ _tag: "Release", key, holder: fields.string("holder") })
}

const parseInput = (fields: Fields): Input => {
  const f = fields.get("f")
  const name = typeof f === "string" ? f : ""
  if (!fields.has("key")) {
    if (Object.hasOwn(keyless, name)) return keyless[name]!(fields)
    if (Object.hasOwn(keyed, name)) throw fields.wrong(`"key": the name of the object on which ${name} works`)
    throw fields.wrong(`"f": ${Object.keys(keyless).join(", ")} (or add a "key")`)
  }
  const key = fields.key()
  if (Object.hasOwn(keyed, name)) return keyed[name]!(fields, key)
  throw fields.wrong(`"f": ${Object.keys(keyed).join(", ")} (or remove "key")`)
}
