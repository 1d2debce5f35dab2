/** What the checks of a release share: their input, the refusal, and the advice that it gives. */
import * as Effect from "effect/Effect"
import { isMerge, isUnsafe } from "../../../../network/codec/translation/differences.js"
import { adviceOn } from "../../../../network/codec/translation/edits.js"
import { IncompatibleActor } from "../errors.js"
import type { Environment } from "../partition/Environment.js"
import type * as records from "../rows/records.js"
import type { ActorType } from "../schemas/ActorType.js"
import {
  ageOf,
  type Chain,
  findingsBetween,
  hasGap,
  isOfTask,
  prefixOf,
  readerIn,
  sideOf,
  tagIn
} from "../schemas/manifests.js"
import { gapAdvice, keyAdvice, refusesKeys } from "../schemas/rowChanges.js"
import type { ActorStoreError } from "../stores/types.js"

/** A type of a starting release, and the other releases of that type. */
export interface Candidate {
  readonly env: Environment
  readonly type: ActorType
  /** The releases that hosts may run. */
  readonly running: ReadonlyArray<Chain>
  /** The release that has started last, and the running ones. */
  readonly others: ReadonlyArray<Chain>
  /** The other formats that hosts have run, the earliest first. */
  readonly formats: ReadonlyArray<records.Manifest>
}

export type Failure = ActorStoreError | IncompatibleActor

export const refuse = (
  { name }: ActorType,
  differences: ReadonlyArray<string>
): Effect.Effect<never, IncompatibleActor> => Effect.fail(new IncompatibleActor({ type: name, differences }))

export const lacks = ([own]: Chain, part: string): boolean => own !== undefined && sideOf(own, part) === undefined

/** Says for how long the stored values need a migration or a rename. */
export const untilConverted = ({ manifest }: ActorType): string =>
  `until ${isOfTask(manifest) ? "the earlier tasks have run, and " : ""}DurableActors.migrate has finished`

export const versionAdvice = (type: ActorType, written: records.Manifest): string =>
  ageOf("state", written, type.manifest) === "later"
    ? `Deploy a release with version ${written.version} or a later one.`
    : `Declare a \`migration\` from version ${written.version}, and keep it ${untilConverted(type)}.`

/** Says what to write so that a type reads the states or rows of a format, beyond what its `problem` says. */
export const adviceFor = (
  type: ActorType,
  written: records.Manifest,
  part: string,
  problem: string
): ReadonlyArray<string> => {
  const [reader, tag] = [readerIn(type.chain, "state", written), tagIn(part)]
  if (reader === undefined) return [versionAdvice(type, written)]
  if (hasGap(type.chain, written, part)) return [gapAdvice(tag)]
  const findings = findingsBetween(written, reader, part)
  const [merges, others] = [findings.filter(isMerge), findings.filter((one) => isUnsafe(one) && !isMerge(one))]
  const textsOf = (some: typeof findings) =>
    [...new Set(some.map((one) => adviceOn(one, findings, prefixOf(part))))].filter((text) => !problem.includes(text))
  const remedy = findings.some((one) => refusesKeys(part, one))
    ? keyAdvice
    : reader === type.manifest
    ? "Choose one of two remedies: change the Schema so that it accepts the stored values, " +
      `or raise \`version\` and convert them in a \`migration${tag && `.rows.${tag}`}\`.`
    : `Correct \`migration\`: its \`from\` must accept the stored values, and its result must fit ${
      tag || "the state"
    }.`
  const hasOwnRemedy = others.length > 0 && others.every(({ before }) => before === "a renamed field")
  const ofOthers = hasOwnRemedy ? textsOf(others) : [...textsOf(others), remedy]
  if (merges.length === 0) return ofOthers
  // no change of the Schema makes one value of two, so the usual remedy does not apply to a merge
  const howToMerge = `To write that migration, ${reader === type.manifest ? "raise `version`, " : ""}` +
    `declare both fields in \`migration.from\` without the entry of \`renamed\`, ` +
    `and combine their values in \`migration.${tag === "" ? "state" : `rows.${tag}`}\`.`
  return [...textsOf(merges), howToMerge, ...others.length === 0 ? [] : ofOthers]
}
