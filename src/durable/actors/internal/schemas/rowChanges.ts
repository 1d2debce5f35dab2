/** Which changes of a collection a migration can make, and what to write for the others. A row never leaves its key. */
import { isUnsafe } from "../../../../network/codec/translation/differences.js"
import { adviceOn, isUndeclared } from "../../../../network/codec/translation/edits.js"
import type { Finding } from "../../../../network/codec/translation/relation.js"
import type { Manifest } from "../rows/records.js"
import { findingsBetween, partOf, prefixOf, tagIn } from "./manifests.js"

/** Whether a result of `findingsBetween` says that a collection refuses stored keys. */
export const refusesKeys = (part: string, finding: Finding): boolean =>
  part !== "state" && isUnsafe(finding) && finding.path.startsWith(`${tagIn(part)}[key]`)

export const keyAdvice =
  "No migration changes keys: keep their Schema, or declare another collection and move the rows in steps of your own."

export const gapAdvice = (name: string): string =>
  `\`migration.from\` lacks the collection ${name}. Declare it there as it was stored, or give the new one another name.`

/** Returns why a migration could not bring each row of a collection to the next version, if there is a reason. */
export const rowsProblem = (from: Manifest, to: Manifest, name: string, hasFunction: boolean): string | undefined => {
  const part = partOf("collection", name)
  const findings = findingsBetween(from, to, part)
  const ofKey = findings.find((one) => refusesKeys(part, one))
  if (ofKey !== undefined) return `${adviceOn(ofKey, findings)} ${keyAdvice}`
  const ofValue = hasFunction ? undefined : findings.find(isUnsafe) ?? findings.find(isUndeclared)
  return ofValue &&
    `${adviceOn(ofValue, findings, prefixOf(part), false)} A function \`migration.rows.${name}\` can convert the rows.`
}
