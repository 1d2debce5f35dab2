/**
 * Gives each use of a name its own name in the history: `pay`, `pay #2`, `pay #3`. Results, keys and receipts all derive from
 * that name. Only a retry repeats a use: the n-th use of a name in its round is a further attempt of the n-th use of the rounds
 * before. Every other use is new work. A round may skip elements of a loop, so only its first use of a name may have keys.
 *
 * A replay asks in the same order, so the body's own uses need only be counted. But it skips finished races, activities and
 * compensations. The uses inside each of those are counted by themselves, and the history records which name each has got.
 */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type { AnyFiber } from "../../../../actor/internal/fiber.js"
import { type Round, Rounds, roundsAround } from "../../../actors/internal/step/Rounds.js"
import { describeKey, entryOf, isSleep, keys, quote } from "../execution/data.js"
import type { Bursts } from "./Bursts.js"
import type { Link } from "./Link.js"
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
  /** `Bursts.youngest` at its end. Older fibers may have been running beside it. */
  youngestAtEnd: number
  /** This use or the one around it, if a retry could tell that from other uses of its name only by their order. */
  ambiguous: Use | undefined
  /** Where it was made. */
  readonly section: Section
  readonly round: Round
  readonly fiber: AnyFiber
  readonly burst: number
}

/** The running activity around a use. */
interface Outer {
  readonly key: string
  readonly name: string
  readonly attempt: number
  readonly isRepeated: boolean
  readonly use: Use
}

/** Where the running fiber is. */
export interface Site {
  readonly within: Outer | undefined
  readonly races: Path
  readonly isMain: boolean
}

/** The uses of one name in a loop, which include those of the loops inside it. */
interface Made {
  round: Round
  /** Those that this round has asked for. */
  readonly asked: Set<Use>
  /** Those of all attempts, in their order. */
  readonly all: Array<Use>
}

/** The body, one try of an activity, or one compensation. */
class Section {
  /** The latest use of each name and their number, also for each race. */
  readonly series = new Map<string, { readonly count: number; readonly last: Use }>()
  /** The last use of each name, if it has failed or was cut off. */
  readonly failed = new Map<string, Use>()
  private readonly loops = new WeakMap<Round["loop"], Map<string, Made>>()

  constructor(readonly label: string) {}

  madeIn(round: Round, name: string): Made {
    const names = this.loops.getOrInsertComputed(round.loop, () => new Map<string, Made>())
    const made = names.getOrInsertComputed(name, () => ({ round, asked: new Set(), all: [] }))
    // a fiber that has outlived its round takes no part in the later ones
    if (round.repetitions < made.round.repetitions) return { round, asked: new Set(), all: [] }
    if (made.round !== round) {
      made.round = round
      made.asked.clear()
      if (round.follows !== "failure") made.all.length = 0
    }
    return made
  }
}

/** An attempt that was cut off has no result, so its number is still free. */
const nextAttemptOf = ({ attempt, outcome }: Use): number =>
  attempt + Number(outcome === "succeeded" || outcome === "failed")

/** The history has the names of uses under these texts. */
const seriesOf = (place: string, race: string | undefined, plain: string) => JSON.stringify([place, race ?? "", plain])
const slotOf = (series: string, count = 0): string => `${count + 1}${series}`

const ownNames = "each use its own name, and pass that name to Activity.idempotencyKey too"

export const ambiguity = ({ plain }: Use, place: string): string =>
  `the activity ${quote(plain)} is used several times inside ${place}. A further attempt might skip one use, and ` +
  `mistake the others for it. Give ${ownNames}`

/** A try of an activity is a round, and so is the activity itself. */
const roundsOfActivity = 2

export class Uses {
  readonly rounds = new Rounds()
  /** The activity, child or queue item whose result the body has got last. Each attempt of a use gives a new object with its name. */
  lastStep: { readonly name: string; readonly use?: Use } | undefined = undefined
  private section = new Section("")
  private readonly ofActivities = new WeakMap<Outer, Section>()
  /** The names that this run has given, and for each plain name a number below which none is free. */
  private readonly given = new Map<string, Use>()
  private readonly firstFree = new Map<string, number>()
  private readonly payloads = new Map<string, Effect.Effect<string>>()

  constructor(private readonly link: Link, private readonly bursts: Bursts) {}

  has(name: string): boolean {
    return this.given.has(name)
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

  /** The same for an activity. `attempt` is `Activity.CurrentAttempt`. With `isForced`, an operator accepts the name. */
  ofActivity(plain: string, attempt: number, site: Site, isForced: boolean): Use | string {
    const { link: { history } } = this
    const { within } = site
    if (isSleep(keys.activity(plain, 1)) || !history.hasPresentRules) return this.add(plain, site, within?.key, attempt)
    if (!isForced && this.isInSkippedRace(site)) {
      return `the activity ${quote(plain)} is in a race, in a loop inside another activity. A replay skips such a ` +
        "race, so a retry could not find the keys of its uses. Move the loop out of the activity"
    }

    const section = this.sectionOf(site)
    const loops = roundsAround(this.rounds.of(Fiber.getCurrent()!)) // a fiber asks
      .filter(({ outer }) => outer !== undefined)
      .map((round) => section.madeIn(round, plain))
    const retried = loops.map(({ all, asked }) => all[asked.size]).find((one) => one !== undefined)
    const use = retried ?? this.add(plain, site, within?.name, attempt)
    if (typeof use === "string") return use

    if (retried === undefined) use.attempt = this.firstAttemptOf(use, within)
    else {
      Object.assign(use, { attempt: Math.max(attempt, nextAttemptOf(use)), outcome: "open", youngestAtEnd: Infinity })
    }
    for (const made of loops) {
      const { all, asked } = made
      if (all.length === asked.size && !asked.has(use)) all.push(use)
      if (this.isAmbiguous(use, made)) use.ambiguous = use
      asked.add(use)
    }
    // the code of an activity may take another path when it runs again, and would get the recorded results
    if (use.ambiguous === use && within !== undefined && !isForced) return ambiguity(use, "another activity")
    if (!history.hasGuessedRetries || !this.wasNamedOtherwise(use, retried !== undefined, site) || isForced) return use
    return `an earlier version of Synod has told the retries of ${quote(plain)} from its other uses in another way. ` +
      "A resume with force runs this use again, and it may get new idempotency keys"
  }

  end(use: Use, outcome: Exclude<Use["outcome"], "open"> = "succeeded"): void {
    use.outcome = outcome
    use.youngestAtEnd = this.bursts.youngest
    if (outcome !== "succeeded") use.section.failed.set(use.plain, use)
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

  /** A use after failed ones is a fallback, which a run without failures would not show. */
  private isAmbiguous(use: Use, { asked, round }: Made): boolean {
    // Synod 0.9.0 has let the first round pass
    const isRetried = this.link.history.hasGuessedRetries ? round.follows === "failure" : this.rounds.isOfRetry(round)
    return isRetried && asked.values().some((one) => one !== use && ["open", "succeeded"].includes(one.outcome))
  }

  private isInSkippedRace(site: Site): boolean {
    if (site.within === undefined) return false
    const race = this.given.get(site.races.at(-1)?.slice(keys.deferred("").length) ?? "")
    return race?.section === this.sectionOf(site) && roundsAround(race.round).length > roundsOfActivity
  }

  /**
   * True if the history has a retry where this is a new use, or the reverse. A replay would notice that only in the body, and
   * there only after a recorded failure.
   */
  private wasNamedOtherwise(use: Use, isRetry: boolean, { races, within }: Site): boolean {
    const { firstStarts, results, uses } = this.link.history
    const { attempt, name, plain, section } = use
    const endOf = (activity: string, number: number) => results.get(keys.activity(activity, number))?.position
    const own = firstStarts.get(keys.activity(name, attempt)) ?? endOf(name, attempt) ?? Infinity
    const failed = section.failed.get(plain)
    section.failed.delete(plain)
    if (isRetry) {
      const series = seriesOf(within?.name ?? section.label, races.at(-1), plain)
      const next = uses.get(slotOf(series, section.series.get(series)?.count))
      return next !== undefined && (endOf(next, attempt) ?? endOf(next, 1) ?? Infinity) < own
    }
    if (failed === undefined) return false
    // an attempt inside an activity has no start, so an unfinished one leaves no trace
    const retry = endOf(failed.name, nextAttemptOf(failed))
    return retry === undefined ? within?.isRepeated === true && own === Infinity : retry < own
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
    const series = seriesOf(outer ?? section.label, race, plain)
    const { count = 0, last } = section.series.get(series) ?? {}
    if (history.hasPresentRules && last !== undefined && !this.follows(last, fiber, site)) {
      return `concurrent branches use the name ${quote(plain)} in no fixed order, as after a promise or inside an ` +
        `activity, so a replay could mix their results up. Give ${ownNames}`
    }

    const slot = slotOf(series, count)
    const recorded = history.hasPresentRules ? history.uses.get(slot) : plain
    const name = recorded ?? this.freeName(plain)
    if (recorded === undefined && !isCounted) this.record(slot, name, site)

    const use: Use = {
      name,
      plain,
      number: name === plain ? 1 : Number(name.slice(name.lastIndexOf("#") + 1)),
      attempt,
      outcome: "open",
      youngestAtEnd: Infinity,
      ambiguous: site.within?.use.ambiguous,
      section,
      round: this.rounds.of(fiber),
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
