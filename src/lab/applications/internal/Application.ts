/** The options of a check, validated and with their defaults. */
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type { Code, Type } from "../../../actor/declare/internal/types.js"
import { attachmentOf, type Presentation } from "../../../durable/actors/internal/attachments.js"
import { type ActorType, typeOf } from "../../../durable/actors/internal/schemas/ActorType.js"
import { assertKnown } from "../../../durable/actors/internal/stores/options.js"
import { assertDurable } from "../../../durable/actors/internal/virtual.js"
import { clampedMillis } from "../../../fibers/clamping.js"
import { type Doubt, doubts, type Options, type Problem, problems, type View } from "./types.js"

const kinds = ["always", "atEnd", "eventually", "sometimes"] as const

export interface Claim {
  readonly name: string
  readonly kind: typeof kinds[number]
  readonly holds: (view: View) => boolean
}

const limits = { maxFaults: 1, maxClockJumps: 2, maxReminders: Infinity, maxResends: 1, maxStates: 5_000_000 }

export interface Application extends Readonly<typeof limits> {
  readonly actors: Options<unknown, unknown>["actors"]
  readonly types: ReadonlyMap<string, { readonly type: ActorType; readonly code: Code }>
  readonly services: Layer.Layer<never, unknown>
  /** Set if the actors include the engine of workflows. */
  readonly engine: Pick<Type<never>, "name"> & Presentation | undefined
  readonly clients: Options<unknown>["clients"]
  readonly claims: ReadonlyArray<Claim>
  readonly allow: ReadonlyArray<Problem | Doubt>
  /** Durations are in milliseconds. */
  readonly clock: "stored" | ReadonlyArray<number> | undefined
  /** The dates in the option `clock`, and the time before them at which each run begins. */
  readonly dates: ReadonlyArray<number>
  readonly start: number
  readonly random: Options["random"]
  readonly symmetry: ReadonlyArray<string>
  readonly timeout: number
  /** The types whose events somebody reads. The events of the others would only tell equal states apart. */
  readonly keptEvents: ReadonlyArray<string>
  /** The types whose handlers change an outside system. Only there does it show that a step can begin before a commit. */
  readonly outwardTypes: ReadonlyArray<string>
  /** The types that a query reads. Only their ids are listed in a state. */
  readonly queriedTypes: ReadonlyArray<string>
  /** False once the search must tell equivalent states of workflows apart. */
  readonly mergesExecutions: boolean
  readonly forceResends: boolean
  /** True without the option `clock`. The search then begins with a clock that stands still, and moves it if that matters. */
  readonly isClockGuessed: boolean
  /** True without the option `symmetry`. The search then tries the names of the clients. */
  readonly isSymmetryGuessed: boolean
  /** True if the user has set `maxClockJumps`, which then also limits the jumps to a boundary. */
  readonly countsAllJumps: boolean
  /** False if the search cannot run the reactions of promises, and must refuse them. */
  readonly followsPromises: boolean
}

/** The time of day at which each run begins, unless `clock` has an earlier date. */
export const startTime = Date.UTC(2030, 0, 1)

/** Thrown when the search has learnt that it needs other settings. It begins again with them. */
export class Restart {
  constructor(readonly change: Partial<Application>, readonly note?: string) {}
}

/** Throws a `Restart` unless the states have the events of a type. */
export const needEvents = ({ keptEvents }: Application, type: string): void => {
  if (!keptEvents.includes(type)) throw new Restart({ keptEvents: [...keptEvents, type] })
}

function demand(holds: boolean, text: string): asserts holds {
  if (!holds) throw new RangeError(`ActorCheck: ${text}`)
}

const entriesOf = <A>(name: string, record: Readonly<Record<string, A>> = {}) => {
  const isRecord = typeof record === "object" && record !== null && record.constructor === Object
  demand(isRecord, `${name} must be an object with a name for each member`)
  return Object.entries(record)
}

/** Returns NaN for what is no duration. */
const millisOf = (duration: Duration.Input): number => {
  try {
    return clampedMillis(duration)
  } catch {
    return NaN
  }
}

const clockOf = ({ clock }: Pick<Options, "clock">): Pick<Application, "clock" | "dates" | "start"> => {
  if (clock === undefined || clock === "stored") return { clock, dates: [], start: startTime }
  demand(Array.isArray(clock), "clock must be \"stored\" or an array of durations and dates")
  const millis = clock.filter((one) => !(one instanceof Date)).map(millisOf)
  demand(millis.every((one) => one > 0 && one < Infinity), "the durations of clock must be positive and finite")
  const dates = clock.filter((one) => one instanceof Date).map(Number)
  demand(dates.every((one) => one > 0), "the dates of clock must be valid, and after the start of 1970")
  return { clock: millis, dates, start: Math.min(startTime, ...dates.map((one) => one - 1)) }
}

const areExchangeable = (names: ReadonlyArray<string>): boolean =>
  names.length <= 4 && new Set(names).size === names.length &&
  names.every((name) => /^[\w-]{2,}$/.test(name) && name.length === names[0]!.length)

const engineIn = (actors: ReadonlyArray<Type<never>>): Application["engine"] =>
  actors.flatMap((actor) => {
    const presentation = attachmentOf(actor)?.presentation
    return presentation === undefined ? [] : { ...presentation, name: actor.name }
  })[0]

/** Throws a `RangeError` for an unknown or invalid option. */
export const applicationOf = <R, P>(options: Options<R, P>): Application => {
  const others = ["actors", "services", "clients", "allow", "clock", "forceResends", "random", "symmetry", "timeout"]
  assertKnown("ActorCheck", options, [...others, ...kinds, ...Object.keys(limits)])
  const { actors, allow = [], clients, random, services = Layer.empty, symmetry = [], timeout = 120_000 } = options
  demand(Array.isArray(actors) && actors.length > 0, "actors must list at least one type with its handlers")
  for (const actor of actors) {
    demand(
      !Object.hasOwn(actor ?? {}, "definition") || actor.hasHandlers,
      `${actor?.name} is a plain actor, and this checks durable actors. Give plain ones to a workload: ` +
        "Workload.log({ actors, request }) or Workload.ofActors"
    )
    demand(actor?.hasHandlers === true, `${actor?.name} has no handlers: pass the result of its \`on\``)
    assertDurable(actor, "A check has no model of it. Test it with TestCluster in it.sim")
  }
  const types = new Map(actors.map(({ code, declared, name }) => [name, { type: typeOf(declared), code }]))
  demand(types.size === actors.length, "two actors have the same name")
  demand(Layer.isLayer(services), "services must be a Layer")
  demand(clients !== undefined, "clients is missing")
  for (const [name, client] of entriesOf("clients", clients)) {
    demand(Effect.isEffect(client), `the client ${name} must be an Effect`)
  }
  const claims = kinds.flatMap((kind) => entriesOf(kind, options[kind]).map(([name, holds]) => ({ name, kind, holds })))
  for (const { holds, name } of claims) demand(typeof holds === "function", `the claim "${name}" must be a function`)
  demand(new Set(claims.map(({ name }) => name)).size === claims.length, "two claims have the same name")
  demand(millisOf(timeout) > 0, "timeout must be a positive duration")
  const allowed = [...problems, ...doubts]
  demand(Array.isArray(allow) && allow.every((one) => allowed.includes(one)), `allow can list ${allowed.join(", ")}`)
  const isFractions = Array.isArray(random) && random.length > 0 && random.every((one) => one >= 0 && one < 1)
  demand(
    random === undefined || random === "ids" || isFractions,
    "random must be \"ids\" or an array of numbers in [0, 1)"
  )
  demand(
    Array.isArray(symmetry) && areExchangeable(symmetry),
    "symmetry takes up to four different words of equal length, such as ann, bob and cyd"
  )
  const { forceResends = false } = options
  demand(typeof forceResends === "boolean", "forceResends must be true or false")
  const names = Object.keys(clients)
  // with two clients, to verify a symmetry costs as much as it saves
  const isSymmetryGuessed = options.symmetry === undefined && names.length > 2 && areExchangeable(names)
  const bounds = { ...limits }
  for (const name of Object.keys(limits) as Array<keyof typeof limits>) { // it has no other keys
    const value = options[name]
    demand(value === undefined || (Number.isSafeInteger(value) && value >= 0), `${name} must be a whole number`)
    bounds[name] = value ?? limits[name]
  }
  return {
    ...bounds,
    actors,
    types,
    services: services as Application["services"], // the actors bring along what it needs
    engine: engineIn(actors),
    clients,
    claims,
    allow,
    ...clockOf(options),
    random,
    symmetry: isSymmetryGuessed ? names : symmetry,
    isSymmetryGuessed,
    isClockGuessed: options.clock === undefined,
    countsAllJumps: options.maxClockJumps !== undefined,
    forceResends,
    followsPromises: false,
    mergesExecutions: true,
    queriedTypes: [],
    timeout: millisOf(timeout),
    keptEvents: [],
    outwardTypes: []
  }
}
