/**
 * What an edit of a machine's Schemas needs besides a translation: a declaration, or a new version.
 *
 * @internal
 */
import * as Result from "effect/Result"
import type { NodeId } from "../../../../../core/NodeId.js"
import type { Codec } from "../../../../../network/Codec.js"
import type { Description } from "../../../../../network/codec/description/description.js"
import { uncomparedFilters } from "../../../../../network/codec/description/ownFilters.js"
import { placesIn } from "../../../../../network/codec/description/places.js"
import type { Described } from "../../../../../network/codec/description/shape.js"
import { bare } from "../../../../../network/codec/description/typeNames.js"
import { keyTestOf } from "../../../../../network/codec/schema/recordKeys.js"
import {
  declaring,
  editedSideOf,
  editsOf,
  readEdited,
  undeclaring
} from "../../../../../network/codec/translation/declared.js"
import {
  type Difference,
  differenceOf,
  isMerge,
  isUnsafe
} from "../../../../../network/codec/translation/differences.js"
import {
  adviceOn,
  checkEdits,
  type Edits,
  isUndeclared,
  timesRemoved
} from "../../../../../network/codec/translation/edits.js"
import { type Finding, findingsOf, some } from "../../../../../network/codec/translation/relation.js"
import { type EditedSide, relateSides } from "../../../../../network/codec/translation/sides.js"
import { InvalidDescription, isDescribed } from "../../../../../network/SchemaChange.js"
import { acceptance } from "../../../../../node/internal/identity/policy.js"
import type { Machine } from "../machine.js"
import { describe } from "./otherSchema.js"

/** Returns the codec of a state with what its definition declares. Throws a `RangeError` if that does not fit. */
export const withDeclared = <S>(name: string, state: Codec<S>, { removed, renamed }: Edits): Codec<S> => {
  if (removed === undefined && renamed === undefined) return state
  const problem = isDescribed(state)
    ? checkEdits(editedSideOf(state).node, { removed, renamed })
    : "`removed` and `renamed` need a state with a Schema"
  if (problem !== undefined) throw new RangeError(`machine ${JSON.stringify(name)}: ${problem}`)
  return declaring(state, {
    removed: (removed ?? []).toSorted(),
    renamed: Object.fromEntries(Object.entries(renamed ?? {}).toSorted(([a], [b]) => a < b ? -1 : 1))
  })
}

/** Throws a `RangeError` for a default whose two evaluations in a description differ. Each replica would fill in another value. */
export const assertFixedDefaults = <S, C, R>({ command, name, state }: Machine<S, C, R>): void => {
  for (const [part, description] of [["command", describe(command)], ["state", describe(state)]] as const) {
    if (description === null || !description.includes("null]")) continue // the notation of such a field
    for (const { node, path } of placesIn(nodeOf(description))) {
      const { shape } = bare(node).base
      const field = shape.kind === "struct" ? shape.fields.find((one) => one.default === null) : undefined
      if (field === undefined) continue
      throw new RangeError(
        `machine ${JSON.stringify(name)}: the default of ${path && `${path}.`}${field.name} in the ${part} varies or ` +
          "throws, so the replicas would differ. Give it a constant default. Let the caller put a time or a random " +
          "value into the command"
      )
    }
  }
}

export type Stored = Description | string

const sideOf = <A>(side: Codec<A> | Stored): EditedSide =>
  typeof side !== "string" && "encode" in side
    ? editedSideOf(side)
    : Result.getOrThrowWith(readEdited(side), (reason) => new InvalidDescription({ reason }))

/** The shape that a description stands for. */
export const nodeOf = (description: Stored): Described => sideOf(description).node

export const relationOf = <A>(before: Codec<A> | Stored, after: Codec<A> | Stored) =>
  relateSides(sideOf(before), sideOf(after), { isDry: true })

export const findingsBetween = <A>(before: Stored, after: Codec<A> | Stored): ReadonlyArray<Finding> =>
  findingsOf(relationOf(before, after))

/** Whether a state under this description has fields that the codec lacks, with or without a declaration. */
export const hasSkippedFields = <A>(written: string, codec: Codec<A>): boolean =>
  findingsBetween(written, codec).some(({ change }) => change === "skipped")

export const widenedIn = <A>(before: Codec<A> | Stored, after: Codec<A> | Stored): ReadonlyArray<Finding> =>
  findingsOf(relationOf(before, after)).filter(({ change }) => change === "widened")

/** The wider types. `apply` may depend on what the Schema refuses, in ways that no replica can see. */
export const widenedTypes = (before: Stored, after: Stored, isSigned: boolean): ReadonlyArray<Difference> => {
  const condition = isSigned
    ? "Over Pbft, a member that is outvoted stops. If `apply` validates with this Schema, as `make` and `Schema.is` " +
      "do, send none of the new values until all members have the release."
    : "If `apply` tests values with this Schema, as `Schema.is` or a `make` in a `try` does, this edit changes " +
      "`apply`, and needs a higher `version`."
  return widenedIn(before, after).map(differenceOf).map((one) => ({ ...one, message: `${one.message} ${condition}` }))
}

export const filtersBetween = (before: Stored, after: Stored): ReadonlyArray<Difference> =>
  uncomparedFilters(sideOf(before).node, sideOf(after).node).map((one) => ({
    ...one,
    message:
      `${one.message} Then declare a \`migration\`, because a new \`version\` alone does not make the edit safe.`,
    before: "a filter",
    after: "a filter"
  }))

/** Whether a codec needs its `renamed` to read what was written under a description. */
export const isRenaming = <A>(written: string, codec: Codec<A>): boolean =>
  editsOf(codec) !== undefined &&
  some(relationOf(written, codec), ({ names = [] }) => [...names].some(([former, present]) => former !== present))

/** The differences of some findings, each with what to write. */
const advised = (found: ReadonlyArray<Finding>, is: (one: Finding) => boolean): ReadonlyArray<Difference> => {
  const all = found.filter(is).map((one) => ({ ...differenceOf(one), message: adviceOn(one, found, "", false) }))
  return all.filter(({ message }, i) => all.findIndex((other) => other.message === message) === i)
}

/** The fields of a state that have vanished without a declaration. */
export const undeclaredIn = (found: ReadonlyArray<Finding>): ReadonlyArray<Difference> => advised(found, isUndeclared)

export const namesOf = (lost: ReadonlyArray<Difference>): string => lost.map(({ path }) => path).join(", ")

/** Why a node takes no part while another one has these fields. */
export const stillInUse = (node: NodeId, lost: ReadonlyArray<Difference>): string =>
  `${node} runs a release whose state has ${namesOf(lost)}, and this release would drop its values. Nothing was ` +
  `dropped: start this node with the release of ${node}, or with one that has the fields of both. ` +
  lost.map(({ message }) => message).join(" ")

/** Why a node does not start that would apply commands again without these fields, which their release had. */
export const replayRefusal = (lost: ReadonlyArray<Difference>, token: string): string =>
  `the commands after the last snapshot may have stored ${namesOf(lost)} in the state, and this release would lose ` +
  `those values. Nothing was dropped: start this node with the release that has ${namesOf(lost)}, and stop it ` +
  `cleanly. ${lost.map(({ message }) => message).join(" ")} If the release with the field cannot start and stop, ` +
  `copy the data, and accept the loss by starting this node once with ${acceptance}=${token}`

/** Why a node on a shared log saves no snapshot. */
export const heldSnapshots = (lost: ReadonlyArray<Difference>, token: string): string =>
  `this node saves no snapshot, so the shared log grows: commands of another release may have stored ${
    namesOf(lost)
  } ` +
  "in the state, and a snapshot of this release would erase those values. To go forward, give this node that release. " +
  "To go back and delete the values, declare that in this release, and restart its nodes: " +
  `${lost.map(({ message }) => message).join(" ")} ` +
  "Only if the state has no such value, you can instead start one node with that release and stop it cleanly. If it has " +
  "one, a node of this release that starts afterwards halts until it has the field or the declaration. " +
  `If that release was killed and cannot start, you can also accept the loss by starting one node once with ${acceptance}=${token}`

/** Whether a line of `removed` has run in one of these descriptions. A path that is listed once more is a new line. */
export const hasRunIn = (
  earlier: ReadonlyArray<Stored | null>,
  removed: ReadonlyArray<string>,
  path: string
): boolean => earlier.some((one) => timesRemoved(removedIn(one), path) >= timesRemoved(removed, path))

/** Returns a codec without the lines of `removed` that have run in `earlier`. Returns `undefined` if none has. */
export const withoutRemovals = <S>(state: Codec<S>, earlier: ReadonlyArray<string | null>): Codec<S> | undefined => {
  const edits = editsOf(state)
  const isSpent = (path: string) => hasRunIn(earlier, edits!.removed!, path)
  return edits?.removed?.some(isSpent) === true
    ? declaring(undeclaring(state), { ...edits, removed: edits.removed.filter((path) => !isSpent(path)) })
    : undefined
}

/** The paths that a description declares as removed. */
export const removedIn = (description: Stored | null): ReadonlyArray<string> =>
  description === null || (typeof description === "string" && !description.includes(`"declares"`))
    ? []
    : sideOf(description).edits?.removed ?? []

/** The fields that `spent` lacks since `withoutRemovals` has made it from `state`. */
export const returnedIn = <S>(written: string, state: Codec<S>, spent: Codec<S>): ReadonlyArray<Difference> => {
  const others = undeclaredIn(findingsBetween(written, state))
  return undeclaredIn(findingsBetween(written, spent))
    .filter(({ path }) => !others.some((other) => other.path === path))
    .map((one) => ({
      ...one,
      message: `${one.path} was stored after a release had declared it as removed, so \`removed\` may not mean these ` +
        "values. If a later release needs it again, keep it in the Schema. Only to delete them for good, list its path " +
        "once more in `removed`."
    }))
}

/** Why a line of `renamed` keeps a node from reading a state that has both of its names, if it does. */
export const mergeRefusal = (found: ReadonlyArray<Finding>): string | undefined => {
  const merge = found.find(isMerge)
  return merge &&
    `${merge.path} may have ${merge.before}, which a later release keeps apart and \`renamed\` would merge. ` +
      "Delete that line, and keep both fields in the Schema"
}

/** Why some states would be refused. */
export const refusalsIn = (found: ReadonlyArray<Finding>): ReadonlyArray<Difference> => advised(found, isUnsafe)

const widenings: ReadonlyArray<Finding["change"]> = ["widened", "absent", "filled", "skipped"]

/** The edits of a result on disk that could make two releases undo different commands (`DiskResults.ts`). */
export const resultEdits = (before: Stored, after: Stored, hasNewVersion: boolean): ReadonlyArray<Difference> => {
  const found = findingsBetween(before, after)
  const others = found.filter(({ change }) => !widenings.includes(change))
  const advice = others.length > 0
    ? "Declare a `migration` from the earlier machine, with a higher `version`."
    : "Raise `version`, and while the lower one is in force, let `apply` behave as the earlier release does, and throw " +
      "where that has returned an invalid result."
  return (others.length > 0 || hasNewVersion ? others : found).map(differenceOf).map((one) => ({
    ...one,
    message:
      `${one.message} With a state on disk, an invalid result undoes its command, so the two releases could get ` +
      `different states, and a node refuses to start. ${advice}`
  }))
}

const removedKeyFilters = (before: Stored, after: Stored): ReadonlyArray<Finding> =>
  findingsBetween(before, after).filter((one) => one.change === "widened" && losesKeyFilter(one, before))

const withoutKeyFilter = "Without the filter on these keys, the two releases disagree about each command with a key " +
  "that it refuses"

const advice = {
  keys: `${withoutKeyFilter}, and the cluster may pause until a majority has decided. If such commands can come ` +
    "during the deploy, raise `version`, and let `apply` throw for those keys in the lower version.",
  signedKeys: `${withoutKeyFilter}. Over Pbft, a member that is outvoted stops, so send no such key during the deploy.`,
  signedResult: "Over Pbft, all members must give equal results, so return the new values only for new commands."
}

/** The edits that put a condition on `apply`, because replicas of two releases might otherwise disagree about a command. */
export const uncoveredEdits = (
  part: "result" | "state",
  before: Stored,
  after: Stored,
  isSigned: boolean
): ReadonlyArray<Difference> => {
  const adding = (text: string) => (one: Difference) => ({ ...one, message: `${one.message} ${text}` })
  if (part === "state") {
    return removedKeyFilters(before, after).map(differenceOf).map(adding(isSigned ? advice.signedKeys : advice.keys))
  }
  const widened = isSigned ? widenedIn(before, after) : []
  return widened.map(differenceOf).map(adding(advice.signedResult))
}

/** True if a record of one state has a filter of the application on its keys, and lacks it in the other. */
export const removesKeyFilter = (before: Stored | null, after: Stored | null): boolean =>
  before !== null && after !== null && removedKeyFilters(before, after).length > 0

/** Whether the keys of a record lose a filter that a replica cannot test by its description. */
const losesKeyFilter = ({ after, before, path }: Finding, written: Stored): boolean =>
  path.endsWith("[key]") && placesIn(sideOf(written).node).some((place) =>
    place.path.endsWith("[key]") &&
    bare(place.node).rules.some((rule) =>
      "name" in rule && keyTestOf(rule) === undefined && before.includes(rule.name) && !after.includes(rule.name)
    )
  )
