/** Finds the lines of `renamed` that a release has dropped too early. A field would get its default, and hide its value. */
import * as Stream from "effect/Stream"
import { namesIn } from "../../../../network/codec/translation/edits.js"
import type { Environment } from "../partition/Environment.js"
import * as records from "../rows/records.js"
import { part as escaped } from "../rows/rowKeys.js"
import { nameOf } from "../runtime/Waits.js"
import type { ActorType } from "../schemas/ActorType.js"
import { isDeletedSinceRename } from "../schemas/history.js"
import {
  type Chain,
  editsOf,
  findingsBetween,
  isInPayload,
  isState,
  kindOf,
  partsOf,
  prefixOf,
  readerIn,
  sideOf,
  tagIn
} from "../schemas/manifests.js"
import { expand, readable, rowsOf } from "../stores/listings.js"
import type { ActorStoreError } from "../stores/types.js"
import { haveSameKind } from "./basicKinds.js"
import { contentsOf, pendingMessages } from "./pending.js"

export interface LostRename {
  /** The path of the field in the stored value, and its name in the release. */
  readonly stored: string
  readonly present: string
  readonly line: string
}

const lastOf = (path: string): string => namesIn(path).at(-1)!

/** Returns the line that a chain lacks for one Schema of a format. `history` has the releases that have run. */
const lineFor = (chain: Chain, history: ReadonlyArray<records.Manifest>, written: records.Manifest, part: string) => {
  const reader = readerIn(chain, kindOf(part), written)
  const findings = reader === undefined ? [] : findingsBetween(written, reader, part)
  const renames = [...history, ...chain].flatMap((one) => Object.entries(editsOf(one, part).renamed ?? {}))
  for (const { fields = [], isDeclared, skipped } of findings.filter(({ change }) => change === "skipped")) {
    const names = new Set(fields.slice(-1))
    for (const name of names) {
      for (const pair of renames.map((paths) => paths.map(lastOf))) {
        if (pair.includes(name)) pair.forEach((one) => names.add(one))
      }
    }
    const present = findings.find((one) =>
      one.before === "nothing" && one.fields!.slice(0, -1).join() === fields.slice(0, -1).join() &&
      names.has(one.fields!.at(-1)!)
    )
    if (present === undefined) continue
    // A line of `removed` for one of the names separates the two fields only if a release has really deleted the renamed one.
    const hasRemoval = isDeclared === true || editsOf(written, part).removed?.includes(present.fields!.join("."))
    const mayBeSame = skipped && present.added && haveSameKind(skipped.field.of, present.added.field.of)
    if (hasRemoval && (!mayBeSame || [...names].some((name) => isDeletedSinceRename(history, part, name)))) continue
    const stored = isInPayload(written, part) ? fields.slice(1).join(".") : prefixOf(part) + fields.join(".")
    const name = present.fields!.at(-1)!
    const line = `\`renamed: { ${JSON.stringify(stored)}: ${JSON.stringify(name)} }\``
    return { stored, present: name, line: reader === chain[0] ? line : `${line} in \`migration.from\`` }
  }
  return undefined
}

/**
 * Returns the lines that a chain lacks, by the parts of a format. A value matters only if one of the `others` has its field: a
 * release that lacks it too has looked for such values already.
 */
export const lostRenames = (
  chain: Chain,
  others: ReadonlyArray<Chain>,
  history: ReadonlyArray<records.Manifest>,
  written: records.Manifest
): ReadonlyMap<string, LostRename> =>
  new Map(
    partsOf(written).flatMap((part) => {
      const isUnread = isState(part) && sideOf(chain[0]!, part) === undefined
      const line = isUnread ? undefined : lineFor(chain, history, written, part)
      const isKnown = (other: Chain) =>
        // a release without a collection keeps its rows, and has not looked at them
        other[0] !== undefined && (isState(part) || sideOf(other[0], part) !== undefined) &&
        lineFor(other, history, written, part) === undefined
      return line !== undefined && others.some(isKnown) ? [[part, line] as const] : []
    })
  )

/** Lists the stored values of one kind or one collection, and says what each is. The keys of all types share a table. */
export const valuesOf = (
  env: Environment,
  owner: ActorType,
  part: string
): Stream.Stream<readonly [records.Value, string], ActorStoreError> => {
  const store = env.reads.patient
  const type = owner.name
  const kind = kindOf(part)
  const tag = tagIn(part)
  if (isState(part)) {
    return Stream.map(
      contentsOf(store, type, tag),
      ({ id, state }) => [state, (tag && `A row of ${tag} of `) + nameOf(type, id)]
    )
  }
  if (kind === "message") {
    return Stream.map(
      pendingMessages(env, owner),
      ({ id, kind, message }) => [message, `The ${kind} ${message.tag} for ${nameOf(type, id)}`]
    )
  }
  return expand(
    kind === "event" ? rowsOf(store, "events", escaped(type)) : rowsOf(store, "keys"),
    ([, , row]) =>
      readable((): ReadonlyArray<readonly [records.Value, string]> => {
        if (kind === "event") return [[records.eventRow.decode(row), "A kept event"] as const]
        const outcome = records.outcome.decode(
          (row[0] === 2 ? records.keyRow : records.namedKeyRow).decode(row).outcome
        )
        return (outcome._tag === "Transacted" ? records.outcomesIn(outcome.result) : [outcome]).flatMap((one) =>
          "value" in one && one._tag.toLowerCase() === kind ? [[one.value, "The answer of a key"] as const] : []
        )
      }).flat()
  )
}
