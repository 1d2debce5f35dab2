/** The stored collections that a release does not declare. */
import { spentAdvice } from "../../../../network/codec/translation/edits.js"
import type { CollectionHead } from "../rows/records.js"
import { reminderNames } from "../rows/rowKeys.js"
import type { ActorType } from "../schemas/ActorType.js"
import type { Formats } from "../schemas/Formats.js"
import { hasRemoved } from "../schemas/manifests.js"

export const undeclaredIn = (
  type: ActorType,
  heads: ReadonlyArray<CollectionHead> = []
): ReadonlyArray<CollectionHead> => heads.filter(({ name }) => name !== reminderNames && !type.has("collection", name))

/** Says what to write so that this release may delete the rows of a collection. It requires `formats.has`. */
export const removalAdvice = (formats: Formats, type: ActorType, head: CollectionHead): string => {
  const times = formats.of(type, head)?.spent?.get(head.name)
  return times === undefined
    ? `Declare that collection, or write \`removed: [${JSON.stringify(head.name)}]\` in a new release`
    : spentAdvice(head.name, times)
}

/** Whether its rows may be deleted. A later release may have used a removed name again. It requires `formats.has`. */
export const isRemoved = (formats: Formats, type: ActorType, head: CollectionHead): boolean => {
  const writer = formats.of(type, head)
  return writer?.isEarlier === true && writer.spent?.has(head.name) !== true &&
    type.chain.some((stage) => hasRemoved(stage, head.name))
}
