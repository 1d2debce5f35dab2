/**
 * Jepsen's workloads on containers, counters and locks. The model decides what `:add` and `:read` mean.
 *
 * An operation names its object by `:key`, or by a value `[KEY VALUE]` as in `jepsen.independent`. The `:ok` of an
 * update repeats the value of its invocation.
 */
import type { EdnMap } from "../importers/edn.js"
import type { EdnFormat } from "../importers/ednHistory.js"
import { excerpt, ImportError, type Input } from "../importers/Source.js"
import { type Edn, isKeyword, isVector, MapForm } from "./edn.js"
import { holderName, keyName } from "./ednNames.js"
import { isValue, jsonText, same, type Value } from "./values.js"

export const wrong = (map: EdnMap, expected: string) => new ImportError(map.line, expected, excerpt(map.source))

export const scalar = (map: EdnMap, value: Edn): Value => {
  if (isValue(value)) return value
  throw wrong(map, "a :value of numbers (no ratios, and no digits that a double would lose), strings, booleans or nil")
}

const keyKinds = "a number, a string, a keyword, a symbol, a character or a #uuid"

/** Different keys get different names. */
export const keyOf = (map: EdnMap, key: Edn): string => {
  const name = keyName(key)
  if (name === undefined) throw wrong(map, `a key that is ${keyKinds}`)
  return name
}

interface Operation {
  readonly input: (key: string, value: Edn, map: EdnMap) => Input
  /** Returns the result for the value of an `:ok`. Absent for an update, which repeats its value. */
  readonly output?: (value: Edn, map: EdnMap) => Value
  /** The result is a list, so a pair is `[KEY VALUE]` only if the invocation had a key. */
  readonly isList?: true
}

const integer = (map: EdnMap, value: Edn): number => {
  if (typeof value === "number" && Number.isSafeInteger(value)) return value
  throw wrong(map, "a :value that is an integer below 2^53")
}

const item = (map: EdnMap, value: Edn): Exclude<Value, null> => {
  if (value === null) throw wrong(map, "a :value that is not nil")
  return scalar(map, value)!
}

/** A set has no order, so it cannot stand for a list. */
const list = (value: Edn, map: EdnMap): string => {
  const items = value ?? []
  if (!isVector(items)) throw wrong(map, "a :value that is a vector")
  return jsonText(items.map((each) => scalar(map, each)))
}

const members = (value: Edn, map: EdnMap): string => {
  const items = typeof value === "object" && value !== null && "members" in value ? value.members : value ?? []
  if (!isVector(items)) throw wrong(map, "a :value that is a vector or a set")
  return list(items, map)
}

/** Returns the first of these fields if the value is a map, and otherwise the value. */
const field = (value: Edn, names: ReadonlyArray<string>): Edn => {
  if (!(value instanceof MapForm)) return value
  // a field may be named by a keyword, a symbol or a string
  const isWanted = (form: Edn): boolean => names.includes(keyName(form)?.replace(/^[:']/, "") ?? "")
  const at = value.forms.findIndex((form, at) => at % 2 === 0 && isWanted(form))
  return at < 0 ? null : value.forms[at + 1]!
}

const read = (_tag: "Get" | "Dequeue" | "Pop" | "Take" | "Count"): Operation => ({
  input: (key) => ({ _tag, key }),
  output: (value, map) => scalar(map, value)
})

const update = (_tag: "Put" | "Add" | "Remove"): Operation => ({
  input: (key, value, map) => ({ _tag, key, value: scalar(map, value) })
})

const append: Operation = { input: (key, value, map) => ({ _tag: "Append", key, value: scalar(map, value) }) }

const increment = (sign: number, otherwise: Edn): Operation => ({
  input: (key, value, map) => ({ _tag: "Increment", key, by: sign * integer(map, value ?? otherwise) })
})

const insert: Operation = { input: (key, value, map) => ({ _tag: "Insert", key, value: integer(map, value) }) }

/** Returns the client that the value of an invocation names. A bare number may be a token, so it names nobody. */
const clientOf = (value: Edn, map: EdnMap): string | undefined => {
  if (isValue(value) && typeof value !== "string") return undefined
  const client = field(value, ["client", "holder"])
  if (client === null) return undefined
  const name = holderName(client)
  if (name === undefined) throw wrong(map, `a holder that is ${keyKinds}`)
  return name
}

/** The holder is the client that the invocation names. Without one it is the process, or anybody as in Knossos's mutex. */
const locks = (isOwned: boolean, grant: NonNullable<Operation["output"]>) => {
  const of = (_tag: "Acquire" | "Release"): Operation["input"] => (key, value, map) => ({
    _tag,
    key,
    holder: clientOf(value, map) ?? (isOwned ? String(map.get("process") ?? null) : "")
  })
  return { acquire: { input: of("Acquire"), output: grant }, release: { input: of("Release"), output: granted } }
}

const granted = (value: Edn): boolean => value !== false

const workloads: { readonly [model: string]: { readonly [f: string]: Operation } | undefined } = {
  counter: {
    add: increment(1, null),
    incr: increment(1, 1),
    inc: increment(1, 1),
    decr: increment(-1, 1),
    dec: increment(-1, 1),
    read: read("Count")
  },
  set: {
    add: update("Add"),
    remove: update("Remove"),
    read: { input: (key) => ({ _tag: "Members", key }), output: members, isList: true }
  },
  queue: {
    enqueue: { input: (key, value, map) => ({ _tag: "Enqueue", key, value: item(map, value) }) },
    dequeue: read("Dequeue")
  },
  stack: { push: { input: (key, value, map) => ({ _tag: "Push", key, value: item(map, value) }) }, pop: read("Pop") },
  "priority-queue": { insert, enqueue: insert, take: read("Take"), dequeue: read("Take") },
  log: { append, read: { input: (key) => ({ _tag: "Entries", key }), output: list, isList: true } },
  lock: locks(false, granted),
  "reentrant-lock": locks(true, granted),
  "fenced-lock": locks(true, (value, map) => value === false ? value : integer(map, field(value, ["fence", "token"]))),
  kv: {
    get: read("Get"),
    put: update("Put"),
    append,
    delete: { input: (key) => ({ _tag: "Delete", key }), output: (value, map) => scalar(map, value) }
  }
}

/** Returns the key of an entry, which is "" if it has none, and its value without the key. */
const split = (map: EdnMap, mayBePair: boolean): readonly [key: string, value: Edn] => {
  const [key, value = null] = [map.get("key"), map.get("value")]
  if (key !== undefined) return [keyOf(map, key), value]
  return mayBePair && isVector(value) && value.length === 2 ? [keyOf(map, value[0]!), value[1]!] : ["", value]
}

/** Returns the format for a model. `registers` has the operations on registers, and transactions. */
export const workloadOf = <I extends Input>(model: string, registers: EdnFormat<I>): EdnFormat<Input> => {
  const table = new Map(Object.entries(workloads[model] ?? {}))
  const invoked = new WeakMap<Input, { readonly f: string; readonly key: string; readonly value: Edn }>()
  // `registers` made each input that is not in `invoked`
  const own = (input: Input) => input as I
  return {
    initial: registers.initial,
    inputOf: (f, map) => {
      const operation = table.get(f)
      if (operation === undefined) {
        if (table.size === 0 || model === "kv") return registers.inputOf(f, map)
        throw wrong(map, `:f ${[...table.keys()].map((name) => `:${name}`).join(", ")} (model ${model})`)
      }
      const [key, value] = split(map, true)
      const input = operation.input(key, value, map)
      invoked.set(input, { f, key, value })
      return input
    },
    misfit: (input, f, map) => {
      const call = invoked.get(input)
      if (call === undefined) return registers.misfit(own(input), f, map)
      return call.f === f ? undefined : `the completion of a :${call.f}`
    },
    outputOf: (f, map, input) => {
      const call = invoked.get(input)
      if (call === undefined) return registers.outputOf(f, map, own(input))
      const { isList, output } = table.get(f)!
      const [key, value] = split(map, isList === undefined || call.key !== "")
      if (key !== call.key && (key !== "" || isVector(value))) {
        throw wrong(map, `a :value [KEY VALUE] of key ${call.key}`)
      }
      if (output === undefined) {
        if (value === null || (isValue(value) && isValue(call.value) && same(value, call.value))) return null
        throw wrong(map, "the :value that the process invoked")
      }
      if (map.get("value") === undefined && !["Acquire", "Release", "Delete"].includes(input._tag)) {
        throw wrong(map, "a :value that was read")
      }
      return output(value, map)
    }
  }
}

/**
 * Replaces each `:drain` of a queue by a dequeue for each of its values, and one that finds the queue empty. They
 * follow each other if no other entry lies within the drain. Otherwise each may happen at any time of the drain.
 */
export const withoutDrains = (entries: ReadonlyArray<EdnMap>): ReadonlyArray<EdnMap> => {
  const is = (entry: EdnMap, name: string, keyword: string): boolean => {
    const form = entry.get(name)
    return isKeyword(form) && form.keyword === keyword
  }
  const replaced = entries.map((entry): ReadonlyArray<EdnMap> => [entry])
  const open = new Map<Edn | undefined, number>()
  let process = 0
  entries.forEach((entry, at) => {
    if (!is(entry, "f", "drain")) return
    if (is(entry, "type", "invoke")) return void open.set(entry.get("process"), at)
    const start = open.get(entry.get("process"))
    open.delete(entry.get("process"))
    if (start === undefined) throw wrong(entry, "an open :drain of this process")
    const values = is(entry, "type", "fail") ? undefined : entry.get("value")
    replaced[start] = replaced[at] = []
    if (is(entry, "type", "fail")) return
    if (!is(entry, "type", "ok") || !isVector(values)) {
      throw wrong(entry, "the vector of the values that the :drain took")
    }
    const dequeues = [...values, null].map((value) => {
      const fields = { f: { keyword: "dequeue" }, process: --process }
      return [
        changed(entries[start]!, "invoke", { ...fields, value: null }),
        changed(entry, "ok", { ...fields, value })
      ]
    })
    replaced[start] = start + 1 === at ? [] : dequeues.map(([call]) => call!)
    replaced[at] = start + 1 === at ? dequeues.flat() : dequeues.map(([, end]) => end!)
  })
  const [unfinished] = open.values()
  if (unfinished !== undefined) throw wrong(entries[unfinished]!, "a :drain that ends, with the values that it took")
  return replaced.flat()
}

const changed = (entry: EdnMap, type: string, fields: { readonly [name: string]: Edn }): EdnMap => ({
  line: entry.line,
  source: entry.source,
  get: (name) => name === "type" ? { keyword: type } : name in fields ? fields[name] : entry.get(name)
})
