/** Checks the form of a model before a search. No compiler has checked a model that the command loads. */
import type { Vocabulary } from "../../../core/Protocol.js"
import type { ActionModel } from "../../model/ActionModel.js"
import { ofSystems } from "../../model/Fairness.js"
import type { SystemModel } from "../../model/SystemModel.js"
import { make, noFaults, protocolOf } from "../../model/SystemModel.js"
import { Refusal } from "./Refusal.js"
import { Encoder } from "./space/Encoder.js"
import { shown } from "./space/ModelError.js"

/** Throws a `Refusal` if the value at this place has another form. */
type Rule = (value: unknown, place: string) => void

type Fields = { readonly [field: string]: unknown }

const refuse = (place: string, reason: string): never => {
  throw new Refusal("invalid", place, `${place} ${reason}`)
}

const is = (expected: string, isValid: (value: unknown) => boolean): Rule => (value, place) => {
  if (!isValid(value)) refuse(place, `must be ${expected}, but is ${shown(value)}`)
}

const anything: Rule = () => {}
const text = is("a text", (value) => typeof value === "string")
const flag = is("true or false", (value) => typeof value === "boolean")
const code = is("a function", (value) => typeof value === "function")
const object = is("a record", (value) => typeof value === "object" && value !== null && !Array.isArray(value))
const oneOf = (...words: ReadonlyArray<unknown>) => is(`one of ${words.join(", ")}`, (value) => words.includes(value))
const optional = (rule: Rule): Rule => (value, place) => value === undefined ? undefined : rule(value, place)

const list = (rule: Rule): Rule => (value, place) => {
  is("a list", Array.isArray)(value, place)
  for (const [at, item] of (value as ReadonlyArray<Fields | undefined>).entries()) {
    rule(item, `${place}[${typeof item?.["name"] === "string" ? JSON.stringify(item["name"]) : at}]`)
  }
}

/** Whether two names differ only in case, in a plural, in one character, or in the order of two. */
const isSimilar = (one: string, other: string): boolean => {
  const [a, b] = [one.toLowerCase().replace(/(ies|y)$/, "i"), other.toLowerCase().replace(/(ies|y)$/, "i")]
  let start = 0
  while (start < a.length && a[start] === b[start]) start++
  let end = 0
  while (end < Math.min(a.length, b.length) - start && a.at(-1 - end) === b.at(-1 - end)) end++
  const [x, y] = [a.slice(start, a.length - end), b.slice(start, b.length - end)]
  return Math.max(x.length, y.length) <= 1 || (x.length === 2 && y === `${x[1]}${x[0]}`)
}

/** A record may have fields of its author, unless they look like a field that the checker reads. */
const record = (rules: { readonly [field: string]: Rule }, misplaced?: RegExp): Rule => (value, place) => {
  object(value, place)
  const fields = value as Fields
  const known = Object.keys(rules)
  for (const name of Object.keys(fields)) {
    if (known.includes(name) || fields[name] === undefined) continue
    if (misplaced?.test(name) === true || known.some((other) => isSimilar(name, other))) {
      refuse(place, `has the unknown field ${name}; its fields: ${known.join(", ")}`)
    }
  }
  for (const name of known) rules[name]!(fields[name], `${place}.${name}`)
}

const tagged = (tag: string, cases: { readonly [kind: string]: Rule }): Rule => (value, place) => {
  object(value, place)
  const kind = (value as Fields)[tag]
  oneOf(...Object.keys(cases))(kind, `${place}.${tag}`)
  cases[String(kind)]!(value, place)
}

const formula: Rule = (value, place) => formulas(value, place)
const atom = record({ holds: code })
const unary = record({ of: formula })
const binary = record({ left: formula, right: formula })
const formulas: Rule = tagged("_tag", {
  Constant: record({ value: flag }),
  State: atom,
  Step: atom,
  Not: unary,
  Next: unary,
  And: binary,
  Or: binary,
  Until: binary,
  Release: binary
})

const claims = (reads: Rule): Rule => {
  const claim = (rules: { readonly [field: string]: Rule }) =>
    record(
      { name: text, kind: text, reads: optional(reads), ...rules },
      /^(holds|from|to|formula|done|fairness|within|deadline|before|until)$/
    )
  const plain = claim({ holds: code })
  return list(tagged("kind", {
    always: plain,
    alwaysStep: plain,
    sometimes: plain,
    eventually: plain,
    infinitelyOften: plain,
    eventuallyAlways: plain,
    leadsTo: claim({ from: code, to: code }),
    ltl: claim({ formula }),
    noDeadlock: claim({ done: code })
  }))
}

/** The names that other checkers have for claims and boundaries. */
const foreign = "invariants?|claims?|constraints?|liveness|safety"

const actionModel = record({
  name: text,
  initial: list(object),
  actions: list(
    record({ name: text, reads: list(text), step: code }, /^(guard|when|enabled|precondition|fair|fairness)$/)
  ),
  properties: claims(list(text)),
  boundary: optional(code),
  strict: optional(flag),
  symmetry: optional(list(list(text))),
  fairness: optional(list(record({ kind: oneOf("weak", "strong"), actions: list(text) })))
}, new RegExp(`^(${foreign}|faults|network)$`))

/** Throws a `Refusal` that names the first invalid part of the model. */
export const validateActions = <V extends Fields>(model: ActionModel<V>): void => {
  const place = nameOf(model)
  if (kindOf(model) === "system") {
    refuse(place, "is a system of nodes: use `Checker.checkSystem` or `Checker.startSystem`")
  }
  actionModel(model, place)
  for (const [at, state] of model.initial.entries()) {
    try {
      new Encoder(false).text(state)
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error)
      refuse(`${model.name}.initial[${at}]`, `is not data: ${reason}. Use a record, a Data.Class or a Schema.Class`)
    }
    const name = Object.keys(state).find((variable) => !Object.hasOwn(model.initial[0]!, variable))
    if (name === undefined) continue
    refuse(`${model.name}.initial[${at}]`, `has the variable ${name}, which the first initial state must have too`)
  }
}

const options = record(Object.fromEntries(
  "order lean exact exhaustive symmetry coverage purity strict maxStates maxDepth maxBytes isInterrupted".split(" ")
    .map((name) => [name, anything])
))

/** Throws a `Refusal` for a field that is almost the name of an option. Other fields belong to the caller. */
export const validateOptions = (given: object): void => options(given, "options")

const nameOf = (model: unknown): string => {
  record({ name: text })(model, "model")
  return String((model as Fields)["name"])
}

const kindOf = (model: object): "actions" | "system" | "unclear" => {
  const hasActions = "actions" in model
  const hasProtocol = "protocol" in model
  return hasActions === hasProtocol ? "unclear" : hasActions ? "actions" : "system"
}

const handler = /^on[A-Z]/

const protocol = record({
  start: code,
  onMessage: optional(code),
  onTimer: optional(code),
  onRequest: optional(code),
  onDurable: optional(code),
  durable: optional(record({ fold: code }))
}, handler)

const systemModel = (node: Rule): Rule => {
  const cut: Rule = (value, place) => {
    is("a Map, such as Partition.between returns", (map) => map instanceof Map)(value, place)
    for (const [to, senders] of value as Map<unknown, Set<unknown>>) {
      is("a Map of Sets", (set) => set instanceof Set)(senders, place)
      for (const name of [to, ...senders]) node(name, `a node in ${place}`)
    }
  }
  const duration = is("a number that is not negative", (value) => typeof value === "number" && value >= 0)
  const hooks = ["onSendFrom", "onEmit", "onRequest", "onReply", "onLost"].map((name) => [name, optional(code)])
  const strengths = Object.keys(ofSystems).map((name) => [name, oneOf("weak", "strong", "none")])
  return record({
    name: text,
    nodes: list(text),
    protocol: anything,
    network: record(
      { kind: oneOf("unordered", "set", "ordered"), lossy: optional(flag), remembersLast: optional(flag) },
      /./
    ),
    time: optional(tagged("kind", {
      asynchronous: anything,
      synchronous: anything,
      partiallySynchronous: record({ delta: duration, tick: duration })
    })),
    durability: optional(oneOf("atomic", "delayed")),
    faults: optional(object),
    inFlightAtCrash: optional(oneOf("lost", "kept")),
    partitions: optional(record({ cuts: list(cut), blocked: optional(oneOf("delay", "drop")) })),
    forgetful: optional(list(node)),
    clients: optional(list(record({ asks: code, onReply: code, onLost: optional(code) }, handler))),
    history: record({ initial: anything, onDeliver: code, onSend: code, ...Object.fromEntries(hooks) }, handler),
    properties: claims(oneOf("history", "nodes", "system")),
    boundary: optional(code),
    nodeBoundary: optional(code),
    strict: optional(flag),
    fairness: optional(record(Object.fromEntries(strengths))),
    symmetry: optional(record({ classes: list(list(text)), inNodeOrder: optional(list(text)) }))
  }, new RegExp(`^(${foreign}|lossy|${Object.keys(noFaults).join("|")})$`))
}

/** Returns the model with its defaults. Throws a `Refusal` that names its first invalid part. */
export const validSystem = <P extends Vocabulary, H>(given: SystemModel<P, H>): SystemModel<P, H> => {
  const name = nameOf(given)
  if (kindOf(given) === "actions") {
    refuse(name, "is a model of actions: use `Checker.check` or `Checker.start`")
  }
  list(text)(given.nodes, `${name}.nodes`)
  systemModel(oneOf(...given.nodes))(given, name)
  for (const node of given.nodes) protocol(protocolOf(given, node), `${name}.protocol(${node})`)
  try {
    return make(given)
  } catch (error) {
    throw error instanceof RangeError ? new Refusal("invalid", name, error.message, { cause: error }) : error
  }
}
