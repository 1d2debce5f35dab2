/**
 * Parses histories of Jepsen and Knossos: `history.edn` (maps, bare or in a vector or list) or `history.txt` (one entry
 * per line). Entries whose process is a keyword, such as `:nemesis`, are skipped.
 *
 * | operation | `:f` | `:value` |
 * |---|---|---|
 * | on one register | `:read`, `:write`, `:cas` | nothing, `VALUE`, `[FROM TO]` |
 * | on a register by key (`jepsen.independent`) | the same | `[KEY nil]`, `[KEY VALUE]`, `[KEY [FROM TO]]` |
 * | transaction | `:txn`, or nothing | `[[:r KEY nil] [:w KEY VALUE] [:append KEY VALUE]]` |
 *
 * `:fail` means that the operation had no effect. (In the etcd logs of Porcupine, a failed cas is a result instead.)
 * The `:invoke` of a read may contain a value, but only the value of the `:ok` counts.
 *
 * @since 0.1.0
 */
import { type Edn, isKeyword, isVector } from "../internal/edn.js"
import { forEachJsonEntry } from "../internal/jepsenJson.js"
import { keyOf, scalar, withoutDrains, workloadOf, wrong } from "../internal/jepsenWorkloads.js"
import { begun, complete, isTransaction, type OpenTransaction, stepOf } from "../internal/steps.js"
import { jsonText } from "../internal/values.js"
import type { KeyValueInput, RegisterInput, Value } from "../Specification.js"
import type { Step } from "../Transactions.js"
import { type EdnMap, forEachEntry } from "./edn.js"
import { type EdnFormat, parseEdn } from "./ednHistory.js"
import type { Imported, ImportError, Poll } from "./Source.js"

type JepsenInput = RegisterInput | KeyValueInput | OpenTransaction

/**
 * Parses one history. An error names the line of the entry.
 *
 * @since 0.1.0
 * @category importing
 */
export const parse = (text: string, poll?: Poll): Imported<JepsenInput> | ImportError =>
  parseEdn<JepsenInput>(text, registers, poll)

/**
 * Parses a history of any workload, in EDN or JSON. `model` names the object that the clients used.
 *
 * @internal
 */
export const parseWorkload = (
  text: string,
  syntax: "edn" | "json",
  model: string,
  poll?: Poll
): Imported | ImportError => {
  const entries = syntax === "edn" ? forEachEntry : forEachJsonEntry
  const drained: typeof entries = (text, poll, visit) => {
    const all: Array<EdnMap> = []
    entries(text, poll, (entry) => all.push(entry))
    for (const entry of withoutDrains(all)) visit(entry)
  }
  return parseEdn(text, workloadOf(model, registers), poll, model === "queue" ? drained : entries)
}

/** Returns the value of an entry. With a field `:key` it is `[KEY VALUE]`. */
const valueOf = (map: EdnMap): Edn | undefined => {
  const [key, value, f] = [map.get("key"), map.get("value"), map.get("f")]
  const isPair = isVector(value) && (!isKeyword(f) || f.keyword !== "cas" || isVector(value[1]))
  if (key === undefined) return value
  if (!isPair) return [key, value ?? null]
  const isOfRegister = isKeyword(f) && f.keyword !== "txn"
  if (isOfRegister && keyOf(map, value[0] ?? null) !== keyOf(map, key)) {
    throw wrong(map, "a :value that is no vector, or [KEY VALUE] with the KEY of :key")
  }
  return value
}

const inputOf = (f: string, map: EdnMap): JepsenInput => {
  const value = valueOf(map) ?? null
  if (f === "txn" || (f === "" && isVector(value))) return begun(stepsOf(map, value))
  const [first = null, second = null] = isVector(value) && value.length === 2 ? value : []
  if (isVector(value) && (f === "read" || f === "write") && value.length !== 2) {
    throw wrong(map, `:${f} with a single value, or [KEY VALUE]`)
  }
  switch (f) {
    case "read":
      return isVector(value) ? { _tag: "Get", key: keyOf(map, first) } : { _tag: "Read" }
    case "write":
      return isVector(value)
        ? { _tag: "Put", key: keyOf(map, first), value: scalar(map, second) }
        : { _tag: "Write", value: scalar(map, value) }
    case "cas":
      if (!isVector(value) || value.length !== 2) throw wrong(map, ":cas with [FROM TO], or [KEY [FROM TO]]")
      if (!isVector(second)) return { _tag: "Cas", from: scalar(map, first), to: scalar(map, second) }
      if (second.length !== 2) throw wrong(map, ":cas with [KEY [FROM TO]]")
      return { _tag: "Cas", key: keyOf(map, first), from: scalar(map, second[0]!), to: scalar(map, second[1]!) }
    default:
      throw wrong(map, ":f :read, :write, :cas or :txn")
  }
}

const functions: { readonly [tag in JepsenInput["_tag"]]?: string } = {
  Read: "read",
  Get: "read",
  Write: "write",
  Put: "write",
  Cas: "cas"
}

const misfit = (input: JepsenInput, f: string): string | undefined => {
  const name = functions[input._tag]
  if (name === undefined) return f === "txn" || f === "" ? undefined : "the completion of a transaction"
  return name === f ? undefined : `the completion of a :${name}`
}

const outputOf = (f: string, map: EdnMap, input: JepsenInput): Value => {
  const value = valueOf(map)
  if (isTransaction(input)) {
    if (complete(input, stepsOf(map, value ?? null))) return null
    throw wrong(map, "the steps that the process invoked")
  }
  if (input._tag === "Cas" || input._tag === "Write" || input._tag === "Put") {
    const isEcho = (value ?? null) === null || value === true || jsonText(inputOf(f, map)) === jsonText(input)
    if (!isEcho) throw wrong(map, "the :value that the process invoked")
  }
  if (input._tag === "Cas") return true
  if (input._tag === "Read") return value === undefined ? missing(map) : scalar(map, value)
  if (input._tag !== "Get") return null
  const [key, read] = isVector(value) && value.length === 2 ? value : []
  if (key === undefined || read === undefined || keyOf(map, key) !== input.key) {
    throw wrong(map, `a :value [KEY VALUE] of key ${input.key}`)
  }
  return scalar(map, read)
}

const missing = (map: EdnMap): never => {
  throw wrong(map, "a :value that was read")
}

const stepsOf = (map: EdnMap, value: Edn): ReadonlyArray<Step> => {
  const expected = "a transaction: a vector of [:r KEY VALUE], [:w KEY VALUE] and [:append KEY VALUE]"
  if (!isVector(value)) throw wrong(map, expected)
  return value.map((each) => {
    const [f, key, given] = isVector(each) && each.length <= 3 ? each : []
    if (!isKeyword(f) || key === undefined || (given === undefined && f.keyword !== "r")) throw wrong(map, expected)
    const answer = isVector(given) ? given.map((item) => scalar(map, item)) : scalar(map, given ?? null)
    const step = stepOf(f.keyword, keyOf(map, key), answer)
    if (step === undefined) throw wrong(map, expected)
    return step
  })
}

const registers: EdnFormat<JepsenInput> = { initial: null, inputOf, misfit, outputOf }
