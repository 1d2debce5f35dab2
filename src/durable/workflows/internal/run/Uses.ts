/**
 * Gives each use of a name its own name in the history: `pay`, `pay #2`, `pay #3`. Results, keys and receipts all derive from
 * that name. The retry of a use is a further attempt under the same name, so it keeps them.
 *
 * A replay asks in the same order, so the body's own uses need only be counted. But it skips finished races, activities and
 * compensations. The uses inside each of those are counted by themselves, and the history records which name each has got.
 */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type { AnyFiber } from "../../../../actor/internal/fiber.js"
import { isInLoop, type Round, type Rounds, roundsAround } from "../../../actors/internal/step/Rounds.js"
import { clockPrefix, describeKey, entryOf, isSleep, keys, quote, racePrefix, retryPrefix } from "../execution/data.js"
import type { Bursts } from "./Bursts.js"
import type { Link } from "./Link.js"
import { BlockingDefect } from "./phases.js"
import type { Path } from "./Races.js"

/** One use of the name of an activity, a sleep or a race. */
export interface Use {
  /** Its name in the history, and in the code. */
  readonly name: string
  readonly plain: string
  /** It is 1 for the use that has the plain name. */
  readonly number: number
  /** The number of its latest attempt. */
  attempt: number
  outcome: "open" | "succeeded" | "failed" | "cut off"
  /** True if it may be the retry of an earlier use, or may be new. Neither that use's keys nor new ones are then safe. */
  isDoubtful: boolean
  /** `Bursts.youngest` at its end. Older fibers may have been running beside it. */
  youngestAtEnd: number
  /** The outermost loop that has led to its latest attempt, and the fiber that has asked for that. */
  retry?: { readonly loop: Round["loop"]; readonly fiber: AnyFiber } | undefined
  /** Its latest attempt, and the latest one that has succeeded. */
  latest: Attempt
  success?: Attempt & { readonly number: number }
  /** Where it was made. */
  readonly section: Section
  readonly race: string | undefined
  readonly round: Round
  readonly fiber: AnyFiber
  readonly burst: number
}

/** The round in which an attempt was asked for. `from` and `to` order the beginnings and the ends of all attempts in a run. */
interface Attempt {
  readonly round: Round
  readonly from: number
  readonly to: number
}

/** The running activity around a use. */
interface Outer {
  readonly key: string
  readonly name: string
  readonly attempt: number
}

/** Where the running fiber is. */
export interface Site {
  readonly within: Outer | undefined
  readonly races: Path
  readonly isMain: boolean
}

/** The uses of one name in a round, which include those of the rounds inside it. */
interface Made {
  readonly round: Round
  readonly uses: Set<Use>
  readonly earlier: ReadonlySet<Use>
}

/** The body, one try of an activity, or one compensation. */
class Section {
  /** The latest use of each name and their number, also for each race. */
  readonly series = new Map<string, { readonly count: number; readonly last: Use }>()
  /** The latest use of each `Activity` object. */
  readonly byObject = new WeakMap<object, Use>()
  /** By the loops, and by the plain names of activities. */
  private readonly loops = new WeakMap<Round["loop"], Map<string, Made>>()
  /** The uses that have not succeeded and have not been retried, by the rounds that have asked for them. */
  private readonly unsettled = new WeakMap<Round, Map<string, Set<Use>>>()

  constructor(readonly label: string) {}

  unsettledIn(round: Round, name: string): Set<Use> {
    return this.unsettled.getOrInsertComputed(round, () => new Map()).getOrInsertComputed(name, () => new Set())
  }

  /** Returns the uses of a name in this round, and in the last round before it that has any. */
  madeIn(round: Round, name: string): Made {
    const names = this.loops.getOrInsertComputed(round.loop, () => new Map<string, Made>())
    const last = names.get(name)
    if (last?.round === round) return last
    const { first } = round.loop
    const made = { round, uses: new Set<Use>(), earlier: last?.uses ?? new Set(first && this.madeIn(first, name).uses) }
    names.set(name, made)
    return made
  }
}

/** False for the names of sleeps and races, and of the activities with which Effect follows a Schedule. */
const isStep = (name: string): boolean => ![clockPrefix, racePrefix, retryPrefix].some((one) => name.startsWith(one))

const ownNames = "each use its own name, and pass that name to Activity.idempotencyKey too"

/** Throws if the keys of this use cannot be chosen. */
export const assertKeys = ({ isDoubtful, name }: Use): void => {
  if (!isDoubtful) return
  throw new BlockingDefect(
    `the activity ${
      quote(name)
    } needs idempotency keys, but may or may not repeat an earlier use of its name. A retry ` +
      "needs the keys of that use, and other work needs new ones. Put Effect.retry directly around the activity, or give " +
      ownNames
  )
}

export class Uses {
  /** The activity, child or queue item whose result the body has got last. Each attempt of a use gives a new object with its name. */
  lastStep: { readonly name: string } | undefined = undefined
  private section = new Section("")
  private readonly ofActivities = new WeakMap<Outer, Section>()
  /** The names that this run has given, and for each plain name a number below which none is free. */
  private readonly given = new Map<string, Use>()
  private readonly firstFree = new Map<string, number>()
  private readonly payloads = new Map<string, Effect.Effect<string>>()
  private moments = 0

  constructor(private readonly link: Link, private readonly bursts: Bursts, readonly rounds: Rounds) {}

  has(name: string): boolean {
    return this.given.has(name)
  }

  /** True if a loop retries the first of these activities, and the other is known to belong to a branch beside that loop. */
  isBesideRetry(name: string, otherName: string): boolean {
    const use = this.given.get(name)
    const other = this.given.get(otherName)
    if (use?.retry === undefined || other?.section !== use.section) return false
    return other.fiber !== use.retry.fiber && !isInLoop(other.round, use.retry.loop)
  }

  /**
   * Returns an activity that may have undone the success of a use which is now retried. It has run after the last failure of that
   * round, as a refund in an error handler does.
   */
  undoerOf({ latest, section, success }: Use): string | undefined {
    if (success === undefined) return undefined
    const present = roundsAround(latest.round)
    const failedRound = roundsAround(success.round).findLast((one) => !present.includes(one)) ?? success.round
    const later = [...this.given.values()].filter(({ latest: { round, to }, name, section: its }) =>
      its === section && success.to < to && to < latest.from && roundsAround(round).includes(failedRound) &&
      isStep(name)
    ).toSorted((a, b) => a.latest.to - b.latest.to)
    const failure = later.findLast(({ outcome }) => outcome !== "succeeded")
    return failure && later.find((one) => one.latest.from > failure.latest.to)?.name
  }

  /** Call it before each finalizer of an ending workflow. `label` must be the same in each replay. */
  beginFinalizer(label: string): void {
    this.section = new Section(label)
  }

  /** Call it when the code of a running activity begins again. */
  restart(within: Outer): void {
    this.ofActivities.delete(within)
  }

  /** Returns the use of a sleep or a race, which is never a retry, or why the execution must be blocked. */
  ofWait(name: string, site: Site): Use | string {
    return this.add(name, site, site.within?.key, 1)
  }

  /** The same for an activity. `attempt` is `Activity.CurrentAttempt`. */
  ofActivity(activity: { readonly name: string }, attempt: number, site: Site): Use | string {
    const { name } = activity
    if (isSleep(keys.activity(name, 1)) || !this.link.history.hasPresentRules) {
      return this.add(name, site, site.within?.key, attempt)
    }
    const section = this.sectionOf(site)
    const round = this.rounds.of(Fiber.getCurrent()!) // a fiber asks
    const found = this.findRetried(activity, attempt, site, round)
    const use = typeof found === "object" ? found : this.add(name, site, site.within?.name, attempt)
    if (typeof use === "string") return use

    if (use === found) {
      // an attempt that was cut off has no result, so its number is still free
      use.attempt = Math.max(attempt, use.attempt + Number(use.outcome !== "cut off"))
      use.outcome = "open"
      use.latest = { round, from: this.moments++, to: Infinity }
      use.youngestAtEnd = Infinity
      const loop = roundsAround(round).findLast((one) => one.repetitions > 0 && isInLoop(use.round, one.loop))?.loop
      use.retry = loop && { loop, fiber: Fiber.getCurrent()! }
      section.unsettledIn(use.round, name).delete(use)
    } else {
      use.isDoubtful = found === "doubtful"
      use.attempt = this.firstAttemptOf(use, site.within)
    }
    section.byObject.set(activity, use)
    for (let one: Round | undefined = round; one !== undefined; one = one.outer) section.madeIn(one, name).uses.add(use)
    return use
  }

  end(use: Use, outcome: Exclude<Use["outcome"], "open"> = "succeeded"): void {
    use.outcome = outcome
    use.youngestAtEnd = this.bursts.youngest
    use.latest = { ...use.latest, to: this.moments++ }
    if (outcome === "succeeded") use.success = { ...use.latest, number: use.attempt }
    else use.section.unsettledIn(use.round, use.plain).add(use)
  }

  /** A child or a queue item has a key of the application, so a second use joins the first. It dies if their payloads differ. */
  assertSamePayload(key: string, payload: Effect.Effect<string>): Effect.Effect<void> {
    const first = this.payloads.getOrInsertComputed(key, () => payload)
    if (first === payload || !this.link.history.hasPresentRules) return Effect.void
    const text = `the key of ${describeKey(key)} is used again with another payload. Give each its own idempotency key`
    return Effect.flatMap(Effect.zip(first, payload), ([a, b]) => a === b ? Effect.void : Effect.die(new Error(text)))
  }

  private sectionOf({ within }: Site): Section {
    return within === undefined ? this.section : this.ofActivities.getOrInsertComputed(within, () => new Section(""))
  }

  /** Returns the use that this question tries again. It is `doubtful` if there may be one. */
  private findRetried(
    activity: { readonly name: string },
    attempt: number,
    site: Site,
    round: Round
  ): Use | "doubtful" | undefined {
    const { name } = activity
    const section = this.sectionOf(site)
    const hasFailed = ({ outcome }: Use) => outcome === "failed" || outcome === "cut off"
    // a use in another race is known to a replay only if that runs the race again, as it does for those of the body's loops
    const isKnown = (use: Use) =>
      use.race === site.races.at(-1) || (site.within === undefined && use.round.outer !== undefined)

    const same = section.byObject.get(activity)
    const rounds = roundsAround(round)
    const isOfFinishedRound = (use: Use) =>
      rounds.some((one) => one.follows !== "failure" && section.madeIn(one, name).earlier.has(use))
    if (same !== undefined && hasFailed(same) && isKnown(same) && !isOfFinishedRound(same)) return same

    // the round of `Activity.retry` is the innermost one that fits the attempt
    let retries = attempt - 1
    for (const one of rounds) {
      const { earlier, uses } = section.madeIn(one, name)
      const isCounted = retries > 0 && one.repetitions === retries && one.follows === "failure"
      if (isCounted) retries = 0
      for (const use of earlier) {
        if (one.follows === "failure" && use.outcome !== "open") {
          // a first round that Effect does not show cannot be told from the code before its loop
          const isInside = hasFailed(use) || isCounted || one.loop.first === undefined ||
            roundsAround(use.round).some(({ loop }) => loop === one.loop)
          return earlier.size === 1 && uses.size === 0 && isKnown(use) && isInside ? use : "doubtful"
        }
        if (one.follows === "failure as a value" && hasFailed(use)) return "doubtful"
        // its round has handled its failure
        section.unsettledIn(use.round, name).delete(use)
      }
      if (section.unsettledIn(one, name).size > 0) return "doubtful"
    }
    return undefined
  }

  /** A further attempt of the outer activity must not get the results of the earlier ones. */
  private firstAttemptOf({ attempt, name }: Use, within: Outer | undefined): number {
    if (within === undefined) return attempt
    const positionOf = (activity: string, number: number) =>
      this.link.history.results.get(keys.activity(activity, number))?.position
    const before = positionOf(within.name, within.attempt - 1) ?? -1
    let first = attempt
    while ((positionOf(name, first) ?? Infinity) < before) first++
    return first
  }

  /** `outer` names the activity around it. An execution that has started under the former rules has only the plain names. */
  private add(plain: string, site: Site, outer: string | undefined, attempt: number): Use | string {
    const { bursts, link: { history } } = this
    const fiber = Fiber.getCurrent()! // a fiber asks
    const section = this.sectionOf(site)
    const race = site.races.at(-1)
    const isCounted = section.label === "" && outer === undefined && race === undefined
    const series = JSON.stringify([outer ?? section.label, race ?? "", plain])
    const { count = 0, last } = section.series.get(series) ?? {}
    if (history.hasPresentRules && last !== undefined && !this.follows(last, fiber, site)) {
      return `concurrent branches use the name ${quote(plain)} in no fixed order, as after a promise or inside an ` +
        `activity, so a replay could mix their results up. Give ${ownNames}`
    }

    const slot = `${count + 1}${series}`
    const recorded = history.hasPresentRules ? history.uses.get(slot) : plain
    const name = recorded ?? this.freeName(plain)
    if (recorded === undefined && !isCounted) this.record(slot, name, site)

    const round = this.rounds.of(fiber)
    const use: Use = {
      name,
      plain,
      number: name === plain ? 1 : Number(name.slice(name.lastIndexOf("#") + 1)),
      attempt,
      outcome: "open",
      isDoubtful: false,
      youngestAtEnd: Infinity,
      latest: { round, from: this.moments++, to: Infinity },
      section,
      race,
      round,
      fiber,
      burst: bursts.number
    }
    this.given.set(name, use)
    section.series.set(series, { count: count + 1, last: use })
    return use
  }

  /** True if this fiber comes after that use in each replay. The fibers inside an activity have no fixed order. */
  private follows(last: Use, fiber: AnyFiber, { isMain, within }: Site): boolean {
    const { isPrompted, number } = this.bursts
    if (last.fiber === fiber || (within === undefined && (isPrompted || last.burst === number))) return true
    const id = fiber.id
    // a timeout runs its activity on a fiber of its own, which is younger than the one that goes on
    return id > last.youngestAtEnd || (last.outcome !== "open" && (isMain || id < last.fiber.id))
  }

  private freeName(plain: string): string {
    for (let number = this.firstFree.get(plain) ?? 1;; number++) {
      const name = number === 1 ? plain : `${plain} #${number}`
      if (this.given.has(name) || this.link.history.namesOfUses.has(name)) continue
      this.firstFree.set(plain, number + 1)
      return name
    }
  }

  /** The name must be stored before its keys are used. An activity inside another one has no start whose write it could share. */
  private record(slot: string, name: string, { within }: Site): void {
    const { link } = this
    const entry = entryOf("use", { name: slot, value: name })
    link.history.uses.set(slot, name)
    if (within === undefined || isSleep(keys.deferred(name))) link.defer(entry)
    else link.addUrgent(entry)
  }
}
