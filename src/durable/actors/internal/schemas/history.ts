/**
 * Decides which field a line of `removed` or `renamed` means, from the order in which hosts have run the releases of a type.
 *
 * A line means the field as it was before any release had this line. A later release may give the name to another
 * field. The line is then spent in every release that still has it, such as a hotfix of an old branch. To remove the new field
 * too, a release lists the name once more. That is a new line, so it means all that was stored before it.
 */
import { isMerge } from "../../../../network/codec/translation/differences.js"
import { type Edits, isUndeclared, namesIn, timesRemoved } from "../../../../network/codec/translation/edits.js"
import { type Finding, findingsOf } from "../../../../network/codec/translation/relation.js"
import { relateSides } from "../../../../network/codec/translation/sides.js"
import type { Manifest } from "../rows/records.js"
import {
  type Chain,
  editsOf,
  findingsBetween,
  isState,
  kindOf,
  partsOf,
  prefixOf,
  readerIn,
  sideOf,
  tagIn
} from "./manifests.js"

/** The Schemas of a release that hosts have run. */
export interface Run {
  readonly format: string
  /** Its own manifest, and then those from which it has migrated. */
  readonly stages: Chain
  /** Its place in the order of first starts. */
  readonly rank: number
  /** Its place in that order when it last came back after a removal of one of its fields, or else its `rank`. */
  readonly latestRank: number
}

/** The spent lines of `removed`, each with the number of times that a release must list its path to remove the new field. */
export type Spent = ReadonlyMap<string, number>

/** Returns the lines of `removed` as the application has written them. */
export const removalsOf = (one: Manifest): ReadonlyArray<string> =>
  partsOf(one).flatMap((part) => editsOf(one, part).removed?.map((path) => prefixOf(part) + path) ?? [])

const timesIn = (stages: Chain, path: string): number =>
  Math.max(0, ...stages.map((one) => timesRemoved(removalsOf(one), path)))

/** Compares one Schema of two releases as if the reader had other declarations. */
const findingsUnder = (written: Manifest, reader: Manifest, part: string, edits: Edits): ReadonlyArray<Finding> =>
  findingsOf(relateSides(sideOf(written, part)!, { ...sideOf(reader, part)!, edits }, { isDry: true }))

const countRemoved = (findings: ReadonlyArray<Finding>): number => findings.filter((one) => one.isDeclared).length

/** Returns the parts of a format from which a line of a chain would delete a field, or which it would delete whole. */
const partsHitBy = (chain: Chain, path: string, written: Manifest): ReadonlyArray<string> =>
  partsOf(written).filter((part) => {
    const kind = kindOf(part)
    if (!isState(part) && kind !== "message") return false // events and answers are never rewritten
    if (part !== "state" && tagIn(part) === path) return true
    const reader = readerIn(chain, kind, written)
    if (reader === undefined) return false
    const { removed = [], renamed } = editsOf(reader, part)
    const others = removed.filter((one) => prefixOf(part) + one !== path)
    const count = others.length === removed.length ? 0 : countRemoved(findingsBetween(written, reader, part))
    // a path does not show what it hits, because renames and recursive Schemas extend it
    return count > 0 && countRemoved(findingsUnder(written, reader, part, { removed: others, renamed })) < count
  })

/**
 * Whether a release has deleted a field since it got this name by a rename. Its former name then means another field. `releases`
 * are in the order of their first starts.
 */
export const isDeletedSinceRename = (releases: ReadonlyArray<Manifest>, part: string, name: string): boolean => {
  const isNamed = (path: string) => namesIn(path).at(-1) === name
  const first = releases.findIndex((one) => Object.values(editsOf(one, part).renamed ?? {}).some(isNamed))
  return first >= 0 && releases.some((reader, at) =>
    editsOf(reader, part).removed?.some(isNamed) === true &&
    releases.slice(first, at).some((written) =>
      findingsBetween(written, reader, part).some(({ fields, isDeclared }) => isDeclared && fields?.at(-1) === name)
    )
  )
}

export class History {
  private readonly runs: ReadonlyArray<Run>

  /** `chain` is the release of this node. */
  constructor(private readonly chain: Chain, runs: ReadonlyArray<Run>) {
    this.runs = runs.toSorted((a, b) => a.rank - b.rank)
  }

  /** Returns the lines of this release that do not apply to the values of a format. */
  spentFor(format: string): Spent {
    const { chain, runs } = this
    const rank = runs.find((run) => run.format === format)?.rank ?? Infinity
    const spent = new Map<string, number>()
    for (const path of new Set(chain.flatMap(removalsOf))) {
      const since = runs.find(({ stages }) => timesIn(stages, path) >= timesIn(chain, path))?.rank ?? Infinity
      // Any release may have carried the new field into a state, so the line is spent for all states and rows. A message keeps
      // its format, and those from before the removal must stay readable, also after a rollback.
      const isReused = (run: Run) =>
        run.latestRank >= since &&
        partsHitBy(chain, path, run.stages[0]!).some((part) => isState(part) || Math.min(run.rank, rank) >= since)
      if (runs.some(isReused)) spent.set(path, 1 + Math.max(...runs.map(({ stages }) => timesIn(stages, path))))
    }
    return spent
  }

  /** Whether this release has a field or a collection that a release has removed since it last came back. */
  undoesRemoval(format: string): boolean {
    const own = this.runs.find((run) => run.format === format)
    return own !== undefined && this.runs.some(({ rank, stages }) =>
      rank > own.latestRank &&
      stages.flatMap(removalsOf).some((path) => partsHitBy(stages, path, this.chain[0]!).some(isState))
    )
  }

  /**
   * Returns the former path in a line of `renamed` that would take another field for the renamed one, in one Schema of a format.
   * That format may also be one that only carries the other field.
   */
  staleRenameFor(written: Manifest, part: string): string | undefined {
    const reader = readerIn(this.chain, kindOf(part), written)
    const former = Object.keys(reader === undefined ? {} : editsOf(reader, part).renamed ?? {}).find((line) => {
      const hasLine = (one: Manifest) => Object.hasOwn(editsOf(one, part).renamed ?? {}, line)
      const since = this.runs.find(({ stages }) => stages.some(hasLine))?.rank ?? Infinity
      const releases = this.runs.flatMap(({ stages }) => stages.toReversed())
      const confuses = (other: Manifest) => confusesFields(other, reader!, part, line, releases)
      return this.runs.some(({ rank, stages }) => rank >= since && confuses(stages[0]!)) && confuses(written)
    })
    return former && prefixOf(part) + former
  }
}

/** Whether a format has the former name of a line of `renamed`, and also has the present one or has removed it. */
const confusesFields = (
  written: Manifest,
  reader: Manifest,
  part: string,
  former: string,
  releases: ReadonlyArray<Manifest>
): boolean => {
  if (sideOf(written, part) === undefined) return false
  const { removed, renamed: { [former]: present, ...renamed } = {} } = editsOf(reader, part)
  const findings = findingsBetween(written, reader, part)
  const without = findingsUnder(written, reader, part, { removed, renamed })
  const hasFormer = without.filter(isUndeclared).length > findings.filter(isUndeclared).length
  const presentPath = former.replace(/[^.]*$/, () => present!.split(".").at(-1)!)
  const isDeleted = editsOf(written, part).removed?.includes(presentPath) === true &&
    isDeletedSinceRename(releases, part, namesIn(presentPath).at(-1)!)
  return hasFormer && (findings.some(isMerge) || isDeleted)
}

/** Returns the declarations of one Schema without its spent lines. */
export const editsInForce = (reader: Manifest, part: string, spent: Spent | undefined): Edits => {
  const edits = editsOf(reader, part)
  return { ...edits, removed: edits.removed?.filter((path) => spent?.has(prefixOf(part) + path) !== true) }
}

/** Returns the differences that a reader finds when it leaves out its spent lines. */
export const findingsInForce = (written: Manifest, reader: Manifest, part: string, spent: Spent) =>
  findingsUnder(written, reader, part, editsInForce(reader, part, spent))
