/**
 * What the filters on keys decide while a batch runs. The log records the keys that they refuse, so that a release with
 * other filters can execute the batch with the same verdicts (`Outcomes.ts`).
 *
 * @internal
 */
import * as Result from "effect/Result"
import type { KeyChange } from "../../../../../network/codec/conformance/conformance.js"
import { type Referee, withReferee } from "../../../../../network/codec/conformance/keyReferee.js"

/** Other releases cannot follow a batch that refuses more keys. Their list fits into the smallest append of etcd. */
const maxRefused = 8_192

/** Adds a number to a hash. */
export const mixed = (hash: number, number: number): number =>
  Math.imul((Math.imul(hash, 0x9e3779b1) >>> 1) ^ hash ^ number, 16_777_619) >>> 0

const failureAt = (position: number): number => mixed(1, -1 - position)

/** The refusals that make the commands at these positions fail. */
export const failureList = (failed: ReadonlyArray<number>): ReadonlyArray<number> => failed.map(failureAt)

/** A value as it is stored, and the measure of the keys that filters have removed from it (`Walk.lost`). */
export interface Conformed<A> {
  readonly value: A
  readonly lost: number
  /** True if it has kept refused keys of any age, because some were stored before. */
  readonly isLenient?: boolean
}

/** The check of one state. */
export interface Check<A> {
  readonly run: () => Conformed<A>
  /** Returns the refused keys that were stored before, and must stay. */
  readonly storedKeys?: () => ReadonlySet<number>
  /** Called with the result if the filters of this release alone have decided it. */
  readonly onFiltered?: (value: A) => void
}

/** The batch that is running. Its checks happen deep inside `apply` and the migrations, which are synchronous. */
let running: Verdicts | undefined

export class Verdicts {
  lost = 0
  /** A hash of the changes to the keys within classes, or undefined if no state of the batch has such keys. */
  classKeys: number | undefined
  /** A refusal holds only for the check with this number, because another command may keep the key beside older ones. */
  private checks = 0
  private readonly listed = new Set<number>()
  private isAmbiguous = false
  /** True if a constructor has refused a value in `apply`. One of another release may accept it. */
  hasInvalidValue = false

  /** `mode` says whether the filters only decide, whether their refusals are listed too, or which refusals replace theirs. */
  constructor(private readonly mode: "decide" | "list" | { readonly imposed: ReadonlySet<number> }) {}

  /**
   * The refusals with which any release repeats this execution, or undefined if they are not known. A release without the filter
   * cannot find the refused keys, so they include the positions of the commands that have failed.
   */
  refusals(failed: ReadonlyArray<number>): ReadonlyArray<number> | undefined {
    const { listed, mode } = this
    if (typeof mode === "object") return [...mode.imposed]
    if (mode === "decide" || this.isAmbiguous || listed.size > maxRefused) return undefined
    return listed.size === 0 && !this.hasInvalidValue ? [] : [...listed, ...failureList(failed)]
  }

  mustFail(position: number): boolean {
    return typeof this.mode === "object" && this.mode.imposed.has(failureAt(position))
  }

  /** True if a filter has removed a key, or a refusal was listed. */
  get hasRefused(): boolean {
    return this.listed.size > 0 || this.lost !== 0
  }

  during<A>(run: () => A): A {
    return within(this, run)
  }

  judge<A>(check: Check<A>): A {
    const { mode } = this
    this.checks++
    const { lost, value } = typeof mode === "object"
      ? withReferee(imposing(mode.imposed, this.checks), check.run)
      : this.decide(check)
    this.lost += lost
    return value
  }

  /** Takes the change that the last check has passed. Its refusal is listed like that of a key, so that others can follow it. */
  noteKeyChange({ hasLostStoredKey, sum }: KeyChange): void {
    const [{ mode }, id] = [this, mixed(0, this.checks)]
    if (typeof mode === "object" ? mode.imposed.has(id) : hasLostStoredKey) {
      this.listed.add(id)
      throw new TypeError(lostStoredKey)
    }
    if (sum !== undefined) this.classKeys = sum === 0 ? this.classKeys ?? 0 : mixed(this.classKeys ?? 0, sum)
  }

  /** Only a check in which a filter has refused something runs again under a referee, so other commands pay nothing. */
  private decide<A>({ onFiltered, run, storedKeys }: Check<A>): Conformed<A> {
    const first = attempt(run)
    const filtered = (): Conformed<A> => {
      const conformed = resultOf(first)
      if (conformed.isLenient !== true) onFiltered?.(conformed.value)
      return conformed
    }
    if (isClean(first)) return filtered()
    // a filter that has become narrower must not delete the keys that were stored before, and still holds for new ones
    const stored = storedKeys?.() ?? new Set()
    if (stored.size === 0 && this.mode !== "list") return filtered()
    const [accepted, refused] = [new Set<number>(), new Set<number>()]
    const referee: Referee = ({ id, isAccepted }) => {
      let verdict = false
      try {
        return verdict = stored.has(id) || isAccepted()
      } finally {
        ;(verdict ? accepted : refused).add(id) // a filter that throws has refused the key
      }
    }
    const second = attempt(() => withReferee(referee, run))
    if (!isClean(second)) {
      for (const id of refused) if (this.listed.size <= maxRefused) this.listed.add(mixed(id, this.checks))
      // if two filters of one name disagree, a list cannot say which record loses the key. A command fails in any case
      this.isAmbiguous ||= Result.isSuccess(second) && [...refused].some((id) => accepted.has(id))
    }
    return stored.size === 0 ? filtered() : resultOf(second)
  }
}

const lostStoredKey =
  "the command would remove a stored key that the filter of its record no longer accepts, or move or change it. The " +
  "constructors of Schemas drop such keys silently, so this may be a loss. Go back to the earlier filter, or give the " +
  "new one another `identifier` and remove the keys in a `migration`"

type Attempt<A> = Result.Result<Conformed<A>, unknown>

const attempt = <A>(run: () => Conformed<A>): Attempt<A> => Result.try({ try: run, catch: (error) => error })

const isClean = <A>(one: Attempt<A>): boolean =>
  Result.isSuccess(one) && one.success.lost === 0 && one.success.isLenient !== true

const resultOf = <A>(one: Attempt<A>): Conformed<A> => {
  if (Result.isFailure(one)) throw one.failure
  return one.success
}

const within = <A>(verdicts: Verdicts, run: () => A): A => {
  const outer = running
  running = verdicts
  try {
    return run()
  } finally {
    running = outer
  }
}

const imposing = (refused: ReadonlySet<number>, check: number): Referee => ({ id, isAccepted, isAlwaysStorable }) =>
  !refused.has(mixed(id, check)) && (isAlwaysStorable || isAccepted())

/** Runs the check of a state, as a part of the running batch if there is one. */
export const judged = <A>(check: Check<A>): A => (running ?? new Verdicts("decide")).judge(check)

/** Makes a change to the keys within classes a part of the running batch. Throws if the command must fail. */
export const noteKeyChange = (change: KeyChange | undefined): void => {
  if (change !== undefined) (running ?? new Verdicts("decide")).noteKeyChange(change)
}

export const noteInvalidValue = (): void => {
  if (running !== undefined) running.hasInvalidValue = true
}

/** True if the running batch follows a decision in which the command at this position has failed. */
export const mustFail = (position: number): boolean => running?.mustFail(position) === true

/** True if the running batch records its outcome, so that a result from an earlier execution would be missing in it. */
export const isJudging = (): boolean => running !== undefined
