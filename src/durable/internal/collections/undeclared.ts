/** The stored collections that a release does not declare. */
import type { CollectionHead } from "../rows/records.js"
import { reminderNames } from "../rows/rowKeys.js"
import type { ActorType } from "../schemas/ActorType.js"
import type { Formats } from "../schemas/Formats.js"
import { hasRemoved } from "../schemas/manifests.js"

export const undeclaredIn = (
  type: ActorType,
  heads: ReadonlyArray<CollectionHead> = []
): ReadonlyArray<CollectionHead> => heads.filter(({ name }) => name !== reminderNames && !type.has("collection", name))

/** Whether its rows may be deleted. A later release may have used a removed name again. It requires `formats.has`. */
export const isRemoved = (formats: Formats, type: ActorType, head: CollectionHead): boolean => {
  const writer = formats.of(type, head)
  return writer?.isEarlier === true && writer.removedBefore?.has(head.name) !== true &&
    type.chain.some((stage) => hasRemoved(stage, head.name))
}
