/**
 * Replicas compare the keys that the filtered records within classes gain and lose (`network/codec/conformance/classKeys.ts`). These are the
 * edits after which two releases would count different keys for the same command, so that they cannot run together.
 *
 * @internal
 */
import { hasDescribedKeyFilter, isFilteredRecord, sumsIn } from "../../../../../network/codec/description/ownFilters.js"
import type { Described, Struct } from "../../../../../network/codec/description/shape.js"
import type { Difference } from "../../../../../network/codec/translation/differences.js"

const records = (struct: Struct<Described>): number => Number(isFilteredRecord(struct))

/** A named field beside a record is no key of that record. */
const namedFields = (struct: Struct<Described>): number => isFilteredRecord(struct) ? struct.fields.length : 0

/** The encoding of an empty collection, or of a missing value. */
const empty = "00"

const defaultsWithKeys = ({ fields }: Struct<Described>): number =>
  fields.filter((field) => field.default !== undefined && field.default !== empty && hasDescribedKeyFilter(field.of))
    .length

const editOf = (before: Described, after: Described): string | undefined => {
  const [old, next] = [sumsIn(before, records), sumsIn(after, records)]
  const growthOf = (weigh: typeof records) => sumsIn(after, weigh).inClasses - sumsIn(before, weigh).inClasses
  if (next.inClasses < old.inClasses) return "has left its class or lost the filter"
  if (next.inClasses > old.inClasses && next.elsewhere < old.elsewhere) return "has moved into a class"
  if (old.inClasses > 0 && growthOf(namedFields) !== 0) return "has other named fields beside it in a class"
  return growthOf(defaultsWithKeys) === 0 ? undefined : "has a default with keys in a class"
}

export const classKeyEdits = (before: Described, after: Described): ReadonlyArray<Difference> => {
  const edit = editOf(before, after)
  return edit === undefined ? [] : [{
    path: "",
    before: "a record with a filter on its keys",
    after: `a record that ${edit}`,
    message: `A record with a filter on its keys ${edit}. Replicas compare the keys of such records, so the nodes of ` +
      "one release would stop while both run."
  }]
}
