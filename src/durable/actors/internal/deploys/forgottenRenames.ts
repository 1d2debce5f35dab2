/**
 * Finds a field that a release has probably renamed or moved without saying so: one field of a state or a row has vanished, and
 * another one of the same basic kind is new, at any depth. The stored value would be kept, but handlers would see the default of
 * the new field and act on it. The same holds for a new collection beside a vanished collection, record, map or array,
 * and for a new record, map or array beside a vanished collection.
 */
import { Reader, Writer } from "../../../../network/codec/bytes.js"
import { type Described, type Field, mapShape } from "../../../../network/codec/description/shape.js"
import { tagsOf } from "../../../../network/codec/description/typeNames.js"
import { isAlike, isUndeclared } from "../../../../network/codec/translation/edits.js"
import { type Finding, findingsOf, has } from "../../../../network/codec/translation/relation.js"
import { relateSides } from "../../../../network/codec/translation/sides.js"
import { relate } from "../../../../network/codec/translation/translation.js"
import type { Manifest } from "../rows/records.js"
import {
  type Chain,
  findingsBetween,
  hasRemoved,
  prefixOf,
  readerIn,
  sideOf,
  statePartsOf,
  tagIn
} from "../schemas/manifests.js"
import { hasElements, haveSameKind } from "./basicKinds.js"

export interface ForgottenRename {
  readonly former: string
  readonly advice: ReadonlyArray<string>
  /** Whether a state or a row of the format has a value in the vanished field. */
  readonly isIn: (bytes: Uint8Array) => boolean
}

/** A field that has vanished or is new, or a field within such a one. */
interface Place {
  readonly finding: Finding
  readonly names: ReadonlyArray<string>
  readonly of: Described
  /** Whether it is the field of the finding itself. */
  readonly isOutermost: boolean
}

interface Replacement {
  readonly former: Place
  readonly present: Place
  /** Whether an entry of `renamed` would bring the value there. It cannot move a value to another struct, or convert it. */
  readonly isRename: boolean
}

const pathOf = ({ names }: Place): string => names.join(".")

const parentOf = ({ names }: Place): string => names.slice(0, -1).join(".")

/** Returns the field of a finding, and the fields at any depth within it. Tags are left out, because they hold no data. */
const placesOf = (finding: Finding): ReadonlyArray<Place> => {
  const { of } = (finding.added ?? finding.skipped)!.field // the callers pass only such findings
  const places: Array<Place> = [{ finding, names: finding.fields ?? [], of, isOutermost: true }]
  const paths = new Map([[of, places[0]!.names]])
  const visit = (node: Described, names: ReadonlyArray<string>) => paths.has(node) || paths.set(node, names)
  for (const [node, path] of paths) {
    const tags = tagsOf(node)
    for (const { name, of } of node.shape.kind === "struct" ? node.shape.fields : []) {
      if (!tags.has(name)) places.push({ finding, names: [...path, name], of, isOutermost: false })
      visit(of, [...path, name])
    }
    mapShape(node.shape, (part) => visit(part, path))
  }
  return places
}

const additionsIn = (findings: ReadonlyArray<Finding>): ReadonlyArray<Place> =>
  findings.filter(({ added }) => added).flatMap(placesOf)

/** Returns the paths of the fields that a release has, and a format lacks. */
const additionsOf = (chain: Chain, written: Manifest, part: string): ReadonlyArray<string> => {
  const reader = readerIn(chain, "state", written)
  return reader === undefined ? [] : additionsIn(findingsBetween(written, reader, part)).map(pathOf)
}

/** The refusal names the likeliest replacement, which has the lowest rank. */
const rankOf = ({ former, isRename, present }: Replacement): number => {
  // the fields within a renamed struct keep their names too, but they have not moved
  if (former.names.at(-1) === present.names.at(-1) && (former.isOutermost || present.isOutermost)) return 0
  return !isRename ? 3 : isAlike(former.finding, present.finding) ? 1 : 2
}

/** `vanished` is the path of the field that the release lacks. The replaced field may be within it. */
const adviceOf = (replacement: Replacement, vanished: string, prefix: string, isMigrated: boolean) => {
  const [former, present] = [prefix + pathOf(replacement.former), prefix + pathOf(replacement.present)]
  const line = `renamed: { ${JSON.stringify(former)}: ${JSON.stringify(replacement.present.names.at(-1))} }`
  return [
    `${isMigrated ? "`migration.from`" : "This release"} lacks ${former}, ` +
    `and has a new field ${present} of the same kind, which would start without that value.`,
    replacement.isRename
      ? `If ${present} is the new name of ${former}, write \`${line}\`.`
      : isMigrated
      ? `If ${present} replaces ${former}, declare ${vanished} in \`migration.from\`, and move the value in the migration.`
      : `If ${present} replaces ${former}, raise \`version\` and declare a \`migration\` that moves the value.`
  ] as const
}

const adviceOnMove = (former: string, collection: string) =>
  [
    `This release lacks ${former}, and has a new collection ${collection}, which would start empty.`,
    `If the collection replaces ${former}, raise \`version\`, declare ${former} in \`migration.from\`, ` +
    `and move its elements in \`migration.collections.${collection}\`.`
  ] as const

const ifUnrelated = (vanished: string): string =>
  `If they are unrelated, keep ${vanished} in the Schema, for example as an optional field, ` +
  `or write \`removed: [${JSON.stringify(vanished)}]\` to delete its values.`

/** Returns the name of a collection that a release has, and that a format and the releases before it lack. */
const newCollectionOf = ([own]: Chain, others: ReadonlyArray<Chain>, written: Manifest): string | undefined =>
  statePartsOf(own!)
    .filter((part) => [[written], ...others].every(([other]) => !other || sideOf(other, part) === undefined))
    .map(tagIn).find((name) => name !== "")

/** Returns the paths of the records, maps and arrays in a state that a format and the releases before it lack. */
const newContainersOf = ([own]: Chain, others: ReadonlyArray<Chain>, written: Manifest): ReadonlyArray<string> =>
  [written, ...others.flatMap((other) => other.slice(0, 1))]
    .map((other) => additionsIn(findingsBetween(other, own!, "state")).filter(({ of }) => hasElements(of)).map(pathOf))
    .reduce((common, paths) => common.filter((path) => paths.includes(path)))

/** A migration cannot read rows, and `removed` cannot list a name that the state has. */
const adviceOnMoveBack = (former: string, field: string) => [
  `This release lacks the collection ${former}, and has a new field ${field}, which would start without its rows.`,
  `If the field replaces ${former}, keep ${former} in \`collections\` until a handler has copied the rows of each actor.`,
  `If they are unrelated, keep ${former} in \`collections\`, or ${
    field === former ? "give the field another name and " : ""
  }` +
  `write \`removed: [${JSON.stringify(former)}]\` to delete the rows.`
]

/** `part` is a collection that the release lacks. */
const replacedCollection = (
  chain: Chain,
  others: ReadonlyArray<Chain>,
  written: Manifest,
  part: string
): ReadonlyArray<ForgottenRename> => {
  const former = tagIn(part)
  if (chain.some((stage) => hasRemoved(stage, former))) return []
  const present = newCollectionOf(chain, others, written)
  if (present === undefined) {
    const fields = newContainersOf(chain, others, written)
    const field = fields.includes(former) ? former : fields[0]
    return field === undefined ? [] : [{ former, advice: adviceOnMoveBack(former, field), isIn: () => true }]
  }
  const advice = [
    `This release lacks the collection ${former}, and has a new collection ${present}, which would start empty.`,
    `If it is the same collection, keep the name ${former}, because rows are stored under that name.`,
    `If they are unrelated, keep ${former} in \`collections\`, ` +
    `or write \`removed: [${JSON.stringify(former)}]\` to delete its rows.`
  ]
  return [{ former, advice, isIn: () => true }]
}

/**
 * Compares the states or rows of one format with a release. `others` are the releases before it. A field that one of them
 * already has is not new, although values that have not been written since still lack it.
 */
export const forgottenRenames = (
  chain: Chain,
  others: ReadonlyArray<Chain>,
  written: Manifest,
  part: string
): ReadonlyArray<ForgottenRename> => {
  if (sideOf(written, part) === undefined) return []
  if (sideOf(chain[0]!, part) === undefined) return replacedCollection(chain, others, written, part)
  const collection = newCollectionOf(chain, others, written)
  const reader = readerIn(chain, "state", written)
  if (reader === undefined || !findingsBetween(written, reader, part).some(isUndeclared)) return []
  const [from, to] = [sideOf(written, part)!, sideOf(reader, part)!] // without them there would be no findings
  const lost = new Set<Field<Described>>()
  const relation = relateSides(from, to, { isDry: true, onLoss: (field) => lost.add(field) })
  const findings = findingsOf(relation)
  const known = new Set(others.flatMap((other) => additionsOf(other, written, part)))
  const additions = additionsIn(findings).filter((place) => !known.has(pathOf(place)))
  const isRename = (former: Place, present: Place): boolean =>
    former.isOutermost && present.isOutermost && parentOf(former) === parentOf(present) &&
    former.finding.skipped!.reader === present.finding.added!.reader &&
    !has(relate(former.of, present.of, { defaults: to.defaults, isDry: true }), ["refused"])
  const replacementsOf = (former: Place): ReadonlyArray<Replacement> =>
    additions.filter(({ of }) => haveSameKind(former.of, of))
      .map((present) => ({ former, present, isRename: isRename(former, present) }))
  const last = readerIn(others[0] ?? [], "state", written)
  const goneEarlier = last === undefined ? [] : findingsBetween(written, last, part).filter(isUndeclared)
  return findings.filter(isUndeclared).flatMap((finding) => {
    const places = placesOf(finding)
    const [likeliest] = places.flatMap(replacementsOf).sort((a, b) => rankOf(a) - rankOf(b))
    const former = prefixOf(part) + pathOf(places[0]!)
    const advice = collection !== undefined && likeliest?.isRename !== true && places.some(({ of }) => hasElements(of))
      ? adviceOnMove(former, collection)
      : likeliest && adviceOf(likeliest, former, prefixOf(part), reader !== chain[0])
    if (advice === undefined) return []
    const isIn = (bytes: Uint8Array): boolean => {
      lost.clear()
      try {
        relation.run(new Reader(bytes), new Writer())
      } catch {
        return true // a description alone cannot read a part with a handwritten codec, so the value may have the field
      }
      return lost.has(finding.skipped!.field)
    }
    const remedies = [advice[1], ifUnrelated(former)]
    // a field that has vanished in an earlier deploy was hardly renamed in this one
    if (goneEarlier.some(({ path }) => path === tagIn(part) + finding.path)) remedies.reverse()
    return [{ former, advice: [advice[0], ...remedies], isIn }]
  })
}
