/**
 * What the filters on keys decide while a batch runs. A shared log records the keys that they refuse, so that a release with
 * other filters can execute the batch with the same verdicts (`Outcomes.ts`).
 *
 * @internal
 */
import { type Referee, withReferee } from "../../../../codec/conformance/keyReferee.js"

/** Other releases cannot follow a batch that refuses more keys. Their list fits into the smallest append of etcd. */
const maxRefused = 8_192

/** Adds a number to a hash. */
export const mixed = (hash: number, number: number): number =>
  Math.imul((Math.imul(hash, 0x9e3779b1) >>> 1) ^ hash ^ number, 16_777_619) >>> 0

/** A value as it is stored, and the measure of the keys that filters have removed from it (`Walk.lost`). */
export interface Conformed<A> {
  readonly value: A
  readonly lost: number
}

/** The batch that is running. Its checks happen deep inside `apply` and the migrations, which are synchronous. */
let running: Verdicts | undefined

export class Verdicts {
  lost = 0
  /** A refusal holds only for the check with this number, because another command may keep the key beside older ones. */
  private checks = 0
  private readonly listed = new Set<number>()
  private isAmbiguous = false

  /** `mode` says whether the filters only decide, whether their refusals are listed too, or which refusals replace theirs. */
  constructor(private readonly mode: "decide" | "list" | { readonly imposed: ReadonlySet<number> }) {}

  /** The refusals with which any release repeats this execution, or undefined if they are not known. */
  get refused(): ReadonlyArray<number> | undefined {
    const { listed, mode } = this
    if (typeof mode === "object") return [...mode.imposed]
    return mode === "decide" || this.isAmbiguous || listed.size > maxRefused ? undefined : [...listed]
  }

  during<A>(run: () => A): A {
    return within(this, run)
  }

  judge<A>(check: () => Conformed<A>): A {
    const { mode } = this
    this.checks++
    const { lost, value } = typeof mode === "object"
      ? withReferee(imposing(mode.imposed, this.checks), check)
      : mode === "list"
      ? this.listing(check)
      : check()
    this.lost += lost
    return value
  }

  /** Only a check that fails or loses a key runs again under a referee, so other commands pay nothing. */
  private listing<A>(check: () => Conformed<A>): Conformed<A> {
    let conformed: Conformed<A> | undefined
    try {
      return conformed = check()
    } finally {
      if (conformed?.lost !== 0) this.list(check)
    }
  }

  private list(check: () => unknown): void {
    const accepted = new Set<number>()
    const watching: Referee = ({ id, isAccepted }) => {
      let verdict = false
      try {
        return verdict = isAccepted()
      } finally {
        if (verdict) accepted.add(mixed(id, this.checks))
        else if (this.listed.size <= maxRefused) this.listed.add(mixed(id, this.checks))
      }
    }
    try {
      withReferee(watching, check)
    } catch {
      return // the command fails, whichever record has refused the key
    }
    // two filters of one name disagree, and a list cannot say which record loses the key
    this.isAmbiguous ||= [...this.listed].some((id) => accepted.has(id))
  }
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
export const judged = <A>(check: () => Conformed<A>): A => running === undefined ? check().value : running.judge(check)

/** True if the running batch records its outcome, so that a result from an earlier execution would be missing in it. */
export const isJudging = (): boolean => running !== undefined
