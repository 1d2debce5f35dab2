/** The work of all kinds that waits for a slot or a worker: its entries in the report of a host, its gauges and its warnings. */
import * as Effect from "effect/Effect"
import type { Feature, Host, Partition } from "../Feature.js"
import { type Backlog, backlogReporter } from "../metrics.js"
import type { Environment } from "../partition/Environment.js"
import type { Epoch } from "../partition/Epoch.js"
import type { BacklogSource, WorkKind } from "../runtime/backlog.js"
import { secondsOf } from "../runtime/Waits.js"
import { type Ages, BacklogAges } from "./BacklogAges.js"

const surveyMillis = 5_000

/** The waiting work of one class, at one survey. Times are monotonic. */
interface Sum {
  readonly kind: WorkKind
  readonly name: string
  waiting: number
  since: number
  /** Like `since`, without the intended waits. Infinity if there are no others. */
  unintendedSince: number
}

/** A backlog, from its first survey until it has drained. */
interface Episode {
  hasWarned: boolean
  /** The time before this does not count for the warning. It is Infinity while all waits are intended. */
  countsFrom: number
}

/** Work that is slow because of what it calls fills any number of slots, and then takes the connections of all else. */
const unlessOverloaded = "If the running ones wait for a database or its pool, more at once make that worse. Otherwise"

const warnings: Record<WorkKind, (name: string, figures: string) => string> = {
  job: (name, figures) =>
    `the jobs ${name} wait for a concurrency slot (${figures}). ${unlessOverloaded} raise maxRunningJobs, or add hosts`,
  task: (name, figures) =>
    `the tasks ${JSON.stringify(name)} wait for a concurrency slot (${figures}). ` +
    `${unlessOverloaded} raise maxRunningJobs, or add hosts`,
  workflow: (name, figures) =>
    `executions of the workflow ${name} wait for a concurrency slot (${figures}). ` +
    `${unlessOverloaded} raise maxRunning of the engine, or add hosts`,
  queue: (name, figures) =>
    `items of the queue ${
      JSON.stringify(name)
    } wait for a worker (${figures}). Start a worker, or raise its concurrency`
}

export class Backlogs implements Feature {
  /** By the kinds and the names of their classes. */
  private readonly episodes = new Map<string, Episode>()
  private readonly export: (backlogs: ReadonlyArray<Backlog>) => void
  private readonly env: Environment
  private readonly ages = new BacklogAges()
  /** True if an inherited note of ages awaits a survey, which may remove it. */
  private hasNewNote = false
  private surveyedAt = -Infinity
  private stepsAtSurvey = 0
  private nextWarning = Infinity

  constructor(private readonly host: Host, private readonly sources: ReadonlyArray<BacklogSource>) {
    this.env = host.env
    this.export = backlogReporter(host.env.store.node)
  }

  open({ epoch }: Partition): void {
    this.hasNewNote ||= this.ages.hasNote(epoch)
  }

  tick(): number {
    const { counters, settings, tasks } = this.env
    const isIdle = this.episodes.size === 0 && !this.hasNewNote
    if (isIdle && !this.sources.some(({ hasBacklog }) => hasBacklog)) return Infinity

    const now = tasks.now()
    const interval = Math.min(surveyMillis, settings.warnAfter)
    if (now >= Math.min(this.surveyedAt + interval, this.nextWarning)) this.survey()

    // without a step only the ages change, for which a test that passes days need not stop
    const isKnown = this.episodes.size > 0 && counters.steps === this.stepsAtSurvey
    const rest = this.surveyedAt + interval - now
    return Math.min(isKnown ? tasks.leisurely(rest) : rest, this.nextWarning - now)
  }

  /** Returns the backlogs, the oldest first. It also sets the gauges, and logs the warnings that are due. */
  survey(): ReadonlyArray<Backlog> {
    const { counters, tasks } = this.env
    const now = tasks.now()
    const { ages, sums } = this.sums()
    this.hasNewNote = false
    for (const { epoch } of this.host.partitions.values()) {
      this.ages.store(epoch, ages.get(epoch) ?? new Map())
    }

    const hadBacklogs = this.episodes.size > 0
    for (const key of this.episodes.keys()) {
      // if all of its work is new, it has drained between two surveys
      if ((sums.get(key)?.since ?? Infinity) > this.surveyedAt) this.episodes.delete(key)
    }

    this.surveyedAt = now
    this.stepsAtSurvey = counters.steps
    this.nextWarning = Infinity
    for (const [key, sum] of sums) {
      this.follow(this.episodes.getOrInsertComputed(key, () => ({ hasWarned: false, countsFrom: -Infinity })), sum, now)
    }

    const backlogs = Array.from(
      sums.values(),
      ({ kind, name, since, waiting }): Backlog => ({
        ...kind === "task" ? { kind: "job", task: {} } : { kind },
        name,
        waiting,
        oldestSeconds: (now - since) / 1_000
      })
    ).sort((a, b) => b.oldestSeconds - a.oldestSeconds)
    // only a fiber knows the registry of the metrics
    if (hadBacklogs || backlogs.length > 0) tasks.run(Effect.sync(() => this.export(backlogs)))
    return backlogs
  }

  private sums(): { readonly sums: ReadonlyMap<string, Sum>; readonly ages: ReadonlyMap<Epoch, Ages> } {
    const sums = new Map<string, Sum>()
    const ages = new Map<Epoch, Map<string, number>>()
    for (const source of this.sources) {
      for (const { count, isIntended, kind, name, partition, since: seen } of source.backlog()) {
        const epoch = partition === undefined ? undefined : this.host.partitions.get(partition)?.epoch
        const key = `${kind} ${name}`
        const since = epoch === undefined ? seen : this.ages.beginningOf(epoch, key, seen)
        if (epoch !== undefined) {
          const own = ages.getOrInsertComputed(epoch, () => new Map<string, number>())
          own.set(key, Math.min(own.get(key) ?? since, since))
        }

        const sum = sums.getOrInsertComputed(key, () => ({ kind, name, waiting: 0, since, unintendedSince: Infinity }))
        sum.waiting += count
        sum.since = Math.min(sum.since, since)
        if (!isIntended) sum.unintendedSince = Math.min(sum.unintendedSince, since)
      }
    }
    return { sums, ages }
  }

  /** After a pause the work is old at once, so it first gets `warnAfter` to drain. */
  private follow(episode: Episode, { kind, name, since, unintendedSince, waiting }: Sum, now: number): void {
    const { settings, tasks } = this.env
    episode.countsFrom = unintendedSince === Infinity ? Infinity : Math.min(episode.countsFrom, now)
    if (episode.hasWarned) return

    const dueAt = Math.max(unintendedSince, episode.countsFrom) + settings.warnAfter
    if (now < dueAt) {
      this.nextWarning = Math.min(this.nextWarning, dueAt)
      return
    }
    episode.hasWarned = true
    const figures = `${waiting} waiting, the oldest for ${secondsOf(now - since)}`
    tasks.log(warnings[kind](name, figures))
  }
}
