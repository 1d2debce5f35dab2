/**
 * The sentences that tell people how two Schemas differ.
 */
import { type Finding, pathOf, type Refusal } from "./relation.js"

/**
 * A difference between the written type and the type that reads it. `path` names the field. It is empty for the whole
 * value.
 *
 * @since 0.2.0
 * @category models
 */
export interface Difference {
  readonly path: string
  /** The type that was written, and the type that reads it. */
  readonly before: string
  readonly after: string
  /** The difference in one sentence. */
  readonly message: string
}

const ofUnknownField = "if a later release has added it, upgrade the reader; if it was removed, put it back"

/** Says why a single value was refused. */
export const refusalOf = (refusal: Refusal): string => {
  const { after, before } = refusal
  const path = pathOf(refusal)
  const at = path === "" ? "" : `${path}: `
  if (after === "one field") return `${at}two values are stored for this field, under the names ${before}`
  if (after === "nothing") return `${at}${before} was written, and the reader has no such field (${ofUnknownField})`
  return `${at}${before === "optional" ? "a value without it" : before} was written, and ${after} does not accept it`
}

/** Whether old values would be refused. */
export const isUnsafe = ({ change }: Finding): boolean =>
  change === "refused" || change === "removed" || change === "narrowed"

/** Whether two written fields are one in the reader. */
export const isMerge = ({ after }: Finding): boolean => after === "one field"

/** Describes a finding in one sentence. */
export const differenceOf = ({ after, before, change, path }: Finding): Difference => ({
  path,
  before,
  after,
  message: sentences[change](path === "" ? "The value" : path, before, after)
})

const notEvery = (path: string, before: string, after: string): string =>
  `${path} was ${before} and is ${after}, which does not accept every old value.`

const sentences: Record<Finding["change"], (path: string, before: string, after: string) => string> = {
  filled: (path) => `${path} is new: old values get its default.`,
  absent: (path) => `${path} is new and optional: old values do not have it.`,
  skipped: (path) => `${path} was removed: it is skipped in old values.`,
  widened: (path, before, after) => `${path} was ${before} and accepts ${after}.`,
  narrowed: notEvery,
  removed: (path, before, after) =>
    before === "optional"
      ? `${path} was optional and is required: old values without it are refused. Give it a default.`
      : after === "one field"
      ? `\`renamed\` makes ${before} one field, but a release has stored them as two. Data that have a value in both cannot be read, because one value would be lost. Merge them in a migration from a Schema that has both fields.`
      : `${path} could be ${before}, which ${after} does not accept: old values that have it are refused.`,
  refused: (path, before, after) =>
    before === "no fixed default"
      ? `${path} is new, and its default is another one each time: old values would be read as different ones. Give it a fixed default.`
      : before === "a renamed field"
      ? `${path} is the field that was called ${after}, and the Schema now has both. Stored values still take ${after} for the old name of ${path}, so give the new field another name than ${after}.`
      : before === "one field"
      ? `${path} cannot be matched: its name and its encoded name now belong to different fields.`
      : before === "nothing"
      ? `${path} is new and required: old values do not have it. Make it optional, or give it a default.`
      : notEvery(path, before, after) + (isOtherForm(before, after) ? otherForm : "")
}

/** How messages name the encoded form of a type, and its bare form. */
const forms = [
  ["BigInt", "bigint"],
  ["Uint8Array", "bytes"],
  ["DateFromString", "date"],
  ["Option", "option"],
  ["Either", "either"],
  ["ReadonlyMap", "map"],
  ["ReadonlySet", "set"]
]

const isOtherForm = (before: string, after: string): boolean =>
  before !== after && forms.some((names) => names.includes(before) && names.includes(after))

const otherForm = " Within a collection of Effect, a Schema and its FromSelf form have other bytes. " +
  "Use the form that wrote the values. docs/operations/upgrades.md has the equivalents of the forms of Effect 3."
