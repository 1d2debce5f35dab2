/** Checks the arguments of tests. Test runners do not check types, and an option that is ignored is a missing fault. */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as SchemaParser from "effect/SchemaParser"
import { isNodeId } from "../../../../core/NodeId.js"
import { listIssues } from "../../../../network/codec/tree/issues.js"
import { defaultStrategy } from "../Order.js"
import { lies } from "./Liar.js"

const { optional, Struct, TaggedStruct } = Schema

const satisfying = (description: string, test: (value: unknown) => boolean) =>
  Schema.declare((value): value is unknown => test(value), { description, expected: description })

const oneOf = (...values: ReadonlyArray<unknown>) =>
  satisfying(`one of ${values.join(", ")}`, (value) => values.includes(value))

const number = (description: string, test: (value: number) => boolean) =>
  satisfying(description, (value) => typeof value === "number" && test(value))

/** Returns NaN for a value that is no duration. `Duration` itself would turn NaN into 0. */
const millisIn = (value: unknown): number => {
  if (typeof value === "number") return value
  const decoded = Duration.fromInput(value as Duration.Input) // it refuses other values
  // oxlint-disable-next-line house/use-fibers -- a negative duration is refused
  return Option.isSome(decoded) ? Duration.toMillis(decoded.value) : Number.NaN
}

const duration = (description: string, test: (millis: number) => boolean) =>
  satisfying(description, (value) => test(millisIn(value)))

const isMillis = (value: number) => value >= 0 && Number.isFinite(value)
const probability = number("a probability from 0 to 1", (value) => value >= 0 && value <= 1)
const millis = number("a finite number of milliseconds, at least 0", isMillis)
const integer = (min: number) => number(`an integer of at least ${min}`, (n) => Number.isSafeInteger(n) && n >= min)
const finiteDuration = duration("a finite duration of at least 0, such as 50 or \"2 seconds\"", isMillis)
const positiveDuration = duration("a duration above 0, such as 50 or \"2 seconds\"", (value) => value > 0)
const callback = satisfying("a function", (value) => typeof value === "function")
const layer = satisfying("a Layer", Layer.isLayer)

const ascending = (...keys: ReadonlyArray<string>) => (value: Readonly<Record<string, unknown>>) =>
  keys.every((key, i) => i === 0 || Number(value[keys[i - 1]!]) <= Number(value[key])) ||
  `Expected ${keys.join(" <= ")}`

const delays = {
  Constant: TaggedStruct("Constant", { millis }),
  Uniform: TaggedStruct("Uniform", { min: millis, max: millis }).check(Schema.makeFilter(ascending("min", "max"))),
  Exponential: TaggedStruct("Exponential", { min: millis, mean: millis }).check(
    Schema.makeFilter(ascending("min", "mean"))
  ),
  LongTail: TaggedStruct("LongTail", { min: millis, typical: millis, tail: millis, probability }).check(
    Schema.makeFilter(ascending("min", "typical", "tail"))
  )
}

const anyDelay: Schema.Codec<unknown> = Schema.Union(Object.values(delays))

const delay = satisfying(
  `a delay such as { _tag: "Uniform", min: 1, max: 5 }, with one of the tags ${Object.keys(delays).join(", ")}`,
  (value) => Object.hasOwn(delays, Reflect.get(Object(value), "_tag"))
).pipe(Schema.decodeTo(anyDelay))

const links = Struct({
  loss: optional(probability),
  duplication: optional(probability),
  reordering: optional(Struct({ probability, within: optional(integer(1)) })),
  delay: optional(delay)
})

const positive = number("a number above 0", (value) => value > 0)

const schemas = {
  "check": Struct({
    seeds: optional(positive),
    from: optional(number("a safe integer", Number.isSafeInteger)),
    strategy: optional(oneOf("mixed", "random", "pct")),
    depth: optional(positive),
    preemption: optional(probability),
    stall: optional(Struct({ chance: probability, upTo: finiteDuration })),
    reduceFor: optional(duration("a duration of at least 0, such as 50 or \"2 seconds\"", (value) => value >= 0)),
    internals: optional(Schema.Boolean),
    onFailure: optional(callback),
    onSuccess: optional(callback),
    allowsDefect: optional(callback),
    maxTurns: optional(positive)
  }),
  "explore": Struct({
    maxDelays: optional(number("a number of at least 0", (count) => count >= 0)),
    maxRuns: optional(number("a number of at least 1", (count) => count >= 1)),
    internals: optional(Schema.Boolean),
    allowsDefect: optional(callback),
    maxTurns: optional(positive)
  }),
  "Nodes.make": Struct({
    links: optional(links),
    disks: optional(Struct({
      maxFrameBytes: optional(integer(1)),
      maxQueuedBytes: optional(integer(1)),
      maxCheckpointBytes: optional(integer(1))
    })),
    network: optional(Struct({ maxFrameBytes: optional(integer(1)), maxBufferedBytes: optional(integer(1)) })),
    maxSyncMillis: optional(integer(0)),
    onEvent: optional(callback),
    allowsDefect: optional(callback)
  }),
  "TestCluster.make": Struct({
    nodes: satisfying(
      "an array of different names, such as [\"a\", \"b\", \"c\"]",
      (names) =>
        Array.isArray(names) && names.length > 0 && names.every(isNodeId) && new Set(names).size === names.length
    ),
    links: optional(links),
    allowsDefect: optional(callback)
  }),
  "TestCluster restart": Struct({ disk: optional(oneOf("same", "blank")), layer: optional(layer) }),
  "TestCluster add": Struct({
    name: satisfying("1 to 255 printable characters", isNodeId),
    layer: optional(layer)
  }),
  "start": layer,
  "restart": Struct({ disk: optional(oneOf("same", "blank", "damaged")), layer: optional(layer) }),
  "skew": Struct({
    offsetMillis: optional(number("a finite number", Number.isFinite)),
    rate: optional(number("a finite number above 0", (rate) => rate > 0 && Number.isFinite(rate)))
  }),
  "setDiskFaults": Struct({
    failure: optional(Struct({ code: oneOf("ENOSPC", "EDQUOT", "EIO", "EROFS"), probability: optional(probability) })),
    delay: optional(Struct({ min: millis, max: millis }).check(Schema.makeFilter(ascending("min", "max"))))
  }),
  "lie": oneOf(...lies),
  "twin": Struct({
    talksTo: optional(satisfying("a node, or an array of at least one", (group) => [group].flat().length > 0))
  }),
  "setLinks": links,
  "slow": finiteDuration,
  "direction": Struct({ oneWay: optional(Schema.Boolean) }),
  "nemesis": Struct({
    duration: positiveDuration,
    nodes: optional(satisfying(
      "an array of at least one node, or a function",
      (nodes) => typeof nodes === "function" || (Array.isArray(nodes) && nodes.length > 0)
    )),
    faults: optional(satisfying("an array of at least one fault", (all) => Array.isArray(all) && all.length > 0)),
    interval: optional(duration("a finite duration of at least 1 ms", (value) => value >= 1 && isMillis(value))),
    maxLostDisks: optional(number("a number of at least 0", (count) => count >= 0)),
    maxLiars: optional(number("a number of at least 1", (count) => count >= 1)),
    allows: optional(callback),
    maxSkew: optional(finiteDuration),
    maxDrift: optional(number("a number of at least 0 and less than 1", (drift) => drift >= 0 && drift < 1))
  }),
  "eventually": Struct({ within: positiveDuration, interval: optional(finiteDuration) })
}

/** Returns the argument of a call. Throws a RangeError that names the first invalid or unknown option. */
export const valid = <A>(
  call: keyof typeof schemas,
  argument: A,
  onExcessProperty: "error" | "ignore" = "error"
): A => {
  const schema: Schema.Codec<unknown, unknown> = schemas[call]
  const result = SchemaParser.decodeUnknownResult(schema)(argument, { onExcessProperty })
  if (Result.isSuccess(result)) return argument
  const { message, path } = listIssues(result.failure)[0]! // each issue has a message
  throw new RangeError([call, path.join("."), message].filter(Boolean).join(": "))
}

/** Whether a value is an Effect that nobody has run. A Ref, a Fiber or an Option can be an Effect too, but is a result. */
export const isPendingEffect = (value: unknown): value is Effect.Effect<unknown, unknown> =>
  Effect.isEffect(value) && "toJSON" in value && typeof value.toJSON === "function" &&
  Reflect.get(Object(value.toJSON()), "_id") === "Effect"

/** Names the options of `check` that have no effect. Released programs may pass them, so they are not refused. */
export const warnOfIgnored = (options: { readonly strategy?: string }, own: ReadonlyArray<string> = []): void => {
  const { strategy = defaultStrategy } = options
  const unused = strategy === "pct" ? "preemption" : "depth"
  const used = [...own, ...Object.keys(schemas.check.fields)].filter((name) => name !== unused)
  const known = new Set([...used, "timeout", "page"]) // a program may pass the options of `it.sim`
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || known.has(name)) continue
    process.stderr.write(
      `the simulation ignores the option \`${name}\`: the strategy ${strategy} takes ${used.join(", ")}\n`
    )
  }
}
