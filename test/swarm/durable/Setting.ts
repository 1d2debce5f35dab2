/** What a seed of the durable profile draws before its nodes start, and what the parts of its run share. */
import type * as Effect from "effect/Effect"
import type { Options } from "../../../src/durable/actors/DurableActors.js"
import type { Process } from "../../../src/lab/testing/internal/Process.js"
import type { Draws } from "../Draws.js"
import type { Run } from "../Workload.js"

export const [minute, hour, day] = [60_000, 3_600_000, 86_400_000]

/** The ways in which an application harms its neighbours. */
const abuses = [
  "backlog",
  "stuck send",
  "flood of sends",
  "flood of reminders",
  "silent service",
  "overload",
  "cycle of asks",
  "poison",
  "poison"
] as const

/** The faults of one machine whose harm has a bound. They need a second host. */
const incidents = ["lost host", "rolling restart", "wrong clock"] as const

export type Abuse = (typeof abuses)[number]
export type Incident = (typeof incidents)[number] | "failing commits"

export interface Setting {
  readonly hosts: ReadonlyArray<string>
  /** The nodes that only call. */
  readonly callers: ReadonlyArray<string>
  /** The nodes that reach the store through another node. */
  readonly remote: ReadonlyArray<string>
  readonly partitions: number
  /** A quarter of `lostAfter`, in milliseconds. Faults, delays and most options scale with it. */
  readonly tempo: number
  /** Whether the run lasts for days. */
  readonly isLong: boolean
  /** Whether it waits for what the runtime does after a fixed minute. That takes too many heartbeats at a fast tempo. */
  readonly isPatient: boolean
  /** The time of day at the start. */
  readonly beginning: number
  /** A run has at most one of these two, after the healing. */
  readonly abuse: Abuse | undefined
  readonly incident: Incident | undefined
  readonly keptEvents: number
  /** How often a stored message may crash before it becomes a dead letter. */
  readonly attempts: 1 | 5
  readonly maxCommitBytes: number
  readonly options: ReturnType<typeof drawOptions> & { readonly transactionTimeout?: number }
}

export interface Stage extends Pick<Run, "allows" | "count" | "draws" | "now" | "tell" | "used" | "violation"> {
  readonly setting: Setting
  readonly eventually: (
    property: string | (() => string),
    obstacle: Effect.Effect<string | undefined>
  ) => Effect.Effect<void>
  /** Calls a function after this time, outside of any node. */
  readonly after: (millis: number, run: () => void) => void
  /** Whether the faults have ended. */
  readonly isHealed: () => boolean
}

/** The virtual time that a process has reached. */
export const timeAt = ({ now }: Stage, { clock }: Process): number => now() + clock.lead

/** Noon before the nights in which summer time begins and ends in Europe, and an ordinary one. */
const beginnings = [Date.UTC(2026, 2, 28, 12), Date.UTC(2026, 9, 24, 12), Date.UTC(2026, 5, 1, 12)]

export const drawSetting = (draws: Draws, allows: Run["allows"]): Setting => {
  const isLong = allows("days") && draws.chance(0.15)
  const tempo = isLong ? draws.between(10, 20) * minute : draws.size(250, 4_000)
  const hosts = ["a", "b", "c", "d"].slice(0, draws.pick([1, 2, 2, 3, 3, 3, 4]))
  const callers = allows("callers") ? ["x", "y"].slice(0, draws.between(1, 2)) : []
  const wanted = draws.pick(abuses)
  const abuse = !isLong && allows(wanted) ? wanted : undefined
  const ofMachine = draws.pick(incidents)
  const mishap = draws.fork("sick host").chance(0.25) ? "failing commits" : ofMachine
  const incident = !isLong && abuse === undefined && hosts.length > 1 && allows(mishap) ? mishap : undefined
  // a remote store and a full outbox are polled at fixed intervals, of which days have too many
  const limits = (feature: string) => !isLong && allows(feature)
  return {
    hosts,
    callers,
    remote: limits("remote store") && incident === undefined
      ? [...hosts.slice(2), ...callers].filter(() => draws.chance(0.5))
      : [],
    partitions: draws.pick([1, 2, 3, 4, 4, 8]),
    tempo,
    isLong,
    isPatient: tempo >= 1_500,
    beginning: draws.pick(beginnings),
    abuse,
    incident,
    keptEvents: allows("few kept events") ? draws.size(1, 20) : 1_000,
    attempts: draws.pick([1, 5]),
    maxCommitBytes: allows("small commits") ? draws.size(16_000, 24_000) : 1_000_000,
    options: drawOptions(
      draws,
      tempo,
      abuse ?? incident,
      (feature) => feature.includes("outbox") ? limits(feature) : allows(feature)
    )
  }
}

/** Each abuse gets a limit that it can reach, and that leaves room to divide. */
const drawOptions = (draws: Draws, tempo: number, abuse: Abuse | Incident | undefined, allows: Run["allows"]) => {
  const small = (feature: string, least: number, most: number) => allows(feature) ? draws.size(least, most) : undefined
  const narrow = (feature: string, least: number, most: number) =>
    abuse === undefined ? small(feature, least, most) : undefined
  // in a run of days, the default limits of time are shorter than the waits of well-behaved handlers and jobs
  const ifLong = (limit: number) => tempo >= minute ? limit : undefined
  return {
    timeout: tempo * draws.size(abuse === undefined ? 3 : 14, 40),
    keyLifetime: small("short keys", 4 * tempo, 60 * tempo) ?? day,
    lostAfter: 4 * tempo,
    sessionLifetime: small("short sessions", tempo / 2, 4 * tempo) ?? 12 * tempo,
    stepTimeout: small("step timeout", 3 * tempo, 12 * tempo) ?? ifLong(12 * tempo),
    jobTimeout: ifLong(150 * tempo),
    warnAfter: small("early warnings", tempo, 3 * tempo),
    handoverTimeout: draws.size(1, 3 * tempo),
    sleepAfter: small("sleep", 1, 4 * tempo),
    maxAwakeActors: small("few awake actors", 1, 4),
    maxAwakeBytes: small("few awake bytes", 10, 1_000),
    mailboxCapacity: narrow("small mailboxes", 1, 12),
    outboxCapacity: narrow("small outboxes", 3, 20),
    maxOutboxBytes: abuse === "flood of sends" ? draws.size(20_000, 50_000) : narrow("few outbox bytes", 8_000, 40_000),
    maxCalls: narrow("few calls", 8, 40),
    maxStepBytes: small("small steps", 9_000, 11_000),
    maxRemindersPerSecond: abuse === "flood of reminders"
      ? Math.ceil(8_000 / tempo)
      : narrow("slow reminders", Math.ceil(8_000 / tempo), 200),
    maxRunningJobs: abuse === "silent service" ? draws.between(4, 12) : narrow("few running jobs", 1, 4),
    maxJobAttempts: small("few job attempts", 1, 3),
    tracing: allows("tracing") && draws.chance(0.3)
  } satisfies Options
}

/** Returns the time and a random id, so that no two attempts send the same message. */
export const stampOf = ({ draws, now }: Stage): string => `${Math.floor(now())}-${draws.between(0, 1e9).toString(36)}`
