/**
 * Finds the fields and collections of a stored format that a release cannot give their meaning. It may lack one without declaring it
 * as renamed or removed: handlers would then act on the default of whatever replaces it. Or it may have a new one under the name of
 * a removed one: handlers would then find the former value there.
 */
import { Reader, Writer } from "../../../../network/codec/bytes.js"
import type { Described, Field } from "../../../../network/codec/description/shape.js"
import { isUndeclared } from "../../../../network/codec/translation/edits.js"
import { type Finding, findingsOf } from "../../../../network/codec/translation/relation.js"
import { type EditedSide, relateSides } from "../../../../network/codec/translation/sides.js"
import type { Manifest } from "../rows/records.js"
import {
  type Chain,
  editsOf,
  findingsBetween,
  hasRemoved,
  prefixOf,
  readerIn,
  sideOf,
  tagIn
} from "../schemas/manifests.js"

export interface Dropped {
  /** The field or the collection, as `removed` names it. */
  readonly path: string
  readonly advice: ReadonlyArray<string>
  /** Whether a state or a row of the format has a value in it. */
  readonly isIn: (bytes: Uint8Array) => boolean
}

/** Returns what a release lacks of one part of a format, and has not declared. */
export const undeclaredDrops = (chain: Chain, written: Manifest, part: string): ReadonlyArray<Dropped> => {
  if (sideOf(written, part) === undefined) return []
  if (sideOf(chain[0]!, part) === undefined) {
    const name = tagIn(part)
    if (chain.some((stage) => hasRemoved(stage, name))) return []
    const advice = [
      `This release lacks the collection ${name}.`,
      `Keep it in \`collections\` under that name, or write ${removalOf(name)} to delete its rows.`
    ]
    return [{ path: name, advice, isIn: () => true }]
  }
  const reader = readerIn(chain, "state", written)
  const findings = reader === undefined ? [] : findingsBetween(written, reader, part)
  if (reader === undefined || !findings.some(isUndeclared)) return []
  return droppedBy(sideOf(reader, part)!, written, part).map(({ finding, isIn, path }) => {
    const present = newNameOf(finding, findings) ?? "newName"
    const isMigrated = reader !== chain[0]
    const advice = [
      `${isMigrated ? "`migration.from`" : "This release"} lacks ${path}, and does not say what has become of it.`,
      `If it has a new name, write \`renamed: { ${JSON.stringify(path)}: ${JSON.stringify(present)} }\`.`,
      `If it has moved or has another type, ${
        isMigrated ? "" : "raise `version`, "
      }declare it in \`migration.from\`, ` +
      "and convert it in the migration.",
      `To delete its values, write ${
        removalOf(path)
      }. To keep them, keep it in the Schema, for example as an optional field.`
    ]
    return { path, advice, isIn }
  })
}

/** Returns what `remover` has removed from one part of a format, and a release has again. */
export const reusedNames = (
  chain: Chain,
  remover: Manifest,
  written: Manifest,
  part: string
): ReadonlyArray<Dropped> => {
  const reader = readerIn(chain, "state", written)
  if (reader === undefined || sideOf(written, part) === undefined) return []
  const adviceOn = (path: string) => [
    `An earlier release has removed ${path}, and this one uses that name again, so it would find the former value.`,
    `Take another name, or first run DurableActors.migrate under a release with ${removalOf(path)}.`
  ]
  const name = tagIn(part)
  if (sideOf(remover, part) === undefined) {
    const isReused = hasRemoved(remover, name) && sideOf(chain[0]!, part) !== undefined
    return isReused ? [{ path: name, advice: adviceOn(name), isIn: () => true }] : []
  }
  if (remover.version !== written.version) return []
  const { removed = [], renamed } = editsOf(remover, part)
  const own = editsOf(reader, part)
  const added = findingsBetween(remover, reader, part).filter(({ before }) => before === "nothing").map(pathOf)
  const moved = Object.entries(own.renamed ?? {})
    .map(([former, present]) => former.replace(/[^.]*$/, () => present.split(".").at(-1)!))
  const reused = removed.filter((path) => [...added, ...moved].includes(path) && own.removed?.includes(path) !== true)
  if (reused.length === 0) return []
  // a translation reports the loss of a value only if it is undeclared
  return droppedBy({ ...sideOf(remover, part)!, edits: { renamed } }, written, part)
    .filter(({ finding }) => reused.includes(pathOf(finding)))
    .map(({ isIn, path }) => ({ path, advice: adviceOn(path), isIn }))
}

const removalOf = (path: string): string => `\`removed: [${JSON.stringify(path)}]\``

const pathOf = ({ fields = [] }: Finding): string => fields.join(".")

/** Returns the fields of a format that a reader skips without a declaration. */
const droppedBy = (reader: EditedSide, written: Manifest, part: string) => {
  const lost = new Set<Field<Described>>()
  const onLoss = (field: Field<Described>) => lost.add(field)
  const relation = relateSides(sideOf(written, part)!, reader, { isDry: true, onLoss })
  return findingsOf(relation).filter(isUndeclared).map((finding) => {
    const isIn = (bytes: Uint8Array): boolean => {
      lost.clear()
      try {
        relation.run(new Reader(bytes), new Writer())
      } catch {
        return true // a description alone cannot read a part with a handwritten codec, so the value may have the field
      }
      return lost.has(finding.skipped!.field)
    }
    return { finding, path: prefixOf(part) + pathOf(finding), isIn }
  })
}

/** Returns the name for the example in the advice, if the struct of a dropped field has exactly one new field. */
const newNameOf = (dropped: Finding, all: ReadonlyArray<Finding>): string | undefined => {
  const parentOf = ({ fields = [] }: Finding) => fields.slice(0, -1).join(".")
  const siblings = all.filter((one) => one.added !== undefined && parentOf(one) === parentOf(dropped))
  return siblings.length === 1 ? siblings[0]!.fields!.at(-1) : undefined
}
