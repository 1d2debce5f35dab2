/** Checks a definition and the options of a run. Each refusal is a `RangeError` that names the field and the remedy. */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { inspect } from "node:util"
import type { Vocabulary } from "../../../core/Protocol.js"
import { clampedMillis } from "../../../fibers/clamping.js"
import type { Fault, Load, OfBroadcast, OfLayer, Variant, WithVariants } from "./definition.js"
import { maxInFlight } from "./generator.js"
import { ofProtocol } from "./protocolNode.js"

/** A definition of any kind. */
export type Given = OfLayer<unknown, unknown> & OfBroadcast<Vocabulary>

const common = ["nodes", "check", "load", "duration", "timeout", "faults"]
const fields = {
  layer: ["layer", "operation", "caller", ...common],
  protocol: ["protocol", "request", "operationOf", "isRefusal", "codecs", ...common]
}
const faultKinds = ["kill", "pause", "cut", "delay"]
const maxNodes = 100

export const variantsOf = (definition: WithVariants<Given>): ReadonlyArray<Variant> => {
  expect(isObject(definition), "the argument of Benchmark.make", "an object", definition)
  const { name, variants = { default: {} }, ...base } = definition
  expect(typeof name === "string" && name !== "", "`name`", "the name of the benchmark", name)
  const hasVariants = isObject(variants) && Object.keys(variants).length > 0 && Object.values(variants).every(isObject)
  expect(hasVariants, "`variants`", "like { small: { nodes: 3 }, large: { nodes: 5 } }", variants)
  onlyKnown(definition, "the benchmark", ["name", "variants", ...new Set([...fields.layer, ...fields.protocol])])

  return Object.entries(variants).map(([variant, own]) => {
    try {
      return variantOf(variant, { ...base, ...own } as Given)
    } catch (error) {
      if (error instanceof RangeError && definition.variants !== undefined) {
        throw new RangeError(`in the variant "${variant}": ${error.message}`, { cause: error })
      }
      throw error
    }
  })
}

const variantOf = (name: string, given: Given): Variant => {
  const kind = given.protocol === undefined ? "layer" : "protocol"
  onlyKnown(given, `a benchmark of a ${kind}`, fields[kind])
  expect(typeof given.check === "function", "`check`", "a function (result, n) => boolean", given.check)
  const nodes = namesOf(given.nodes ?? 3)
  const faults = given.faults ?? []
  expect(Array.isArray(faults), "`faults`", "a list", faults)
  for (const fault of faults) checkFault(fault, nodes, kind)
  const durationMillis = given.duration === undefined ? undefined : millisOf("`duration`", given.duration, 1)
  if (durationMillis !== undefined) checkFaultsFit(faults, durationMillis)

  return {
    name,
    nodes,
    kind,
    ...kind === "layer" ? layerPart(given) : protocolPart(given, nodes),
    caller: given.caller,
    check: given.check as Variant["check"],
    loads: loadsOf(given.load ?? { inFlight: 16 }),
    durationMillis,
    timeoutMillis: millisOf("`timeout`", given.timeout ?? 5_000, 1),
    faults
  }
}

const layerPart = ({ caller, layer, operation }: Given) => {
  expect(Layer.isLayer(layer), "`layer`", "the Layer of a node, unless there is a `protocol`", layer)
  expect(caller === undefined || Layer.isLayer(caller), "`caller`", "a Layer", caller)
  expect(typeof operation === "function", "`operation`", "a function (n) => Effect", operation)
  const checked: typeof operation = (n) => {
    const effect = operation(n)
    expect(Effect.isEffect(effect), "the result of `operation`", "an Effect, such as Effect.promise(...)", effect)
    return effect
  }
  return { layerOf: () => layer, operation: checked, event: undefined }
}

const protocolPart = (given: Given, nodes: ReadonlyArray<string>) => {
  const { operationOf, protocol, request } = given
  expect(typeof protocol?.onRequest === "function", "`protocol`", "a Protocol with `onRequest`", protocol)
  expect(typeof request === "function", "`request`", "a function (n) => request", request)
  const isValid = operationOf === undefined || typeof operationOf === "function"
  expect(isValid, "`operationOf`", "a function (event) => n", operationOf)
  return ofProtocol(given, nodes)
}

const namesOf = (nodes: number | ReadonlyArray<string>): ReadonlyArray<string> => {
  if (isCount(nodes, maxNodes)) {
    return Array.from({ length: nodes }, (_, i) => nodes > 26 ? `n${i + 1}` : String.fromCodePoint(97 + i))
  }
  const isValid = Array.isArray(nodes) && isCount(nodes.length, maxNodes) && new Set(nodes).size === nodes.length &&
    nodes.every((name) => typeof name === "string" && /^\w[\w.-]*$/.test(name) && name !== "leader")
  expect(isValid, "`nodes`", `a number from 1 to ${maxNodes}, or distinct words other than "leader"`, nodes)
  return nodes as ReadonlyArray<string>
}

export const loadsOf = (load: Load | ReadonlyArray<Load>): ReadonlyArray<Load> => {
  const loads = [load].flat()
  const isLoad = (one: Load) =>
    isObject(one) && Object.keys(one).length === 1 &&
    ("rate" in one
      ? typeof one.rate === "number" && one.rate > 0 && one.rate <= 1e6
      : isCount(one.inFlight, maxInFlight))
  const wanted = `{ inFlight: 1 to ${maxInFlight} }, { rate: up to 1000000 a second }, or a list of these`
  expect(loads.length > 0 && loads.every(isLoad), "`load`", wanted, load)
  return loads
}

const checkFault = (fault: Fault, nodes: ReadonlyArray<string>, kind: Variant["kind"]): void => {
  const hasOneKind = isObject(fault) && faultKinds.filter((one) => one in fault).length === 1
  expect(hasOneKind, "each of `faults`", `an object with \`at\` and one of ${faultKinds.join(", ")}`, fault)
  onlyKnown(fault, "a fault", ["at", "for", ...faultKinds])
  millisOf("`at` of a fault", fault.at, 0)
  if (fault.for !== undefined) millisOf("`for` of a fault", fault.for, 1)
  const needsLinks = "delay" in fault || "cut" in fault
  expect(!needsLinks || nodes.length > 1, "`nodes`", "at least two for a fault of the network", nodes)
  if ("delay" in fault) {
    millisOf("`delay` of a fault", fault.delay, 1)
    return
  }
  const node = "kill" in fault ? fault.kill : "pause" in fault ? fault.pause : fault.cut
  const names = kind === "layer" ? [...nodes, "leader"] : nodes
  expect(names.includes(node), "the node of a fault", `one of ${names.join(", ")}`, node)
}

export const checkFaultsFit = (faults: ReadonlyArray<Fault>, durationMillis: number): void => {
  for (const { at } of faults) {
    const wanted = `before the end of a round at ${durationMillis} ms, or \`duration\` must be longer`
    expect(clampedMillis(at) < durationMillis, "`at` of a fault", wanted, at)
  }
}

const maxMillis = 7 * 24 * 3_600_000

export const millisOf = (field: string, input: Duration.Input, least: number): number => {
  const decoded = Duration.fromInput(input)
  // oxlint-disable-next-line house/use-fibers -- a negative duration is refused
  const millis = decoded._tag === "None" || Number.isNaN(input) ? Number.NaN : Duration.toMillis(decoded.value)
  const wanted = `a duration from ${least} ms to a week, such as "2 seconds"`
  expect(millis >= least && millis <= maxMillis, field, wanted, input)
  return millis
}

export const onlyKnown = (given: object, owner: string, known: ReadonlyArray<string>): void => {
  const unknown = Object.keys(given).find((key) => !known.includes(key))
  if (unknown !== undefined) throw new RangeError(`${owner} has no option \`${unknown}\`: use ${known.join(", ")}`)
}

export const expect = (isValid: boolean, field: string, wanted: string, value: unknown): void => {
  if (isValid) return
  const found = value === undefined ? "missing" : inspect(value, { depth: 1, breakLength: Infinity }).slice(0, 200)
  throw new RangeError(`${field} must be ${wanted}, but is ${found}`)
}

export const isCount = (value: unknown, most: number): value is number =>
  typeof value === "number" && Number.isInteger(value) && value >= 1 && value <= most

const isObject = (value: unknown): boolean => typeof value === "object" && value !== null && !Array.isArray(value)
