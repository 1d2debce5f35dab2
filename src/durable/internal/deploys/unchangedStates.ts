/**
 * Decides whether a step stores a state that it has not changed. The store may lack that state: it came from `initial`, from
 * a default or from a migration, which the next release may edit.
 */
import type { MailboxItem } from "../hosting/MailboxItem.js"
import type { Value } from "../rows/records.js"
import type { Subject } from "../steps/Draft.js"

interface Returned {
  readonly item: MailboxItem
  readonly state: unknown
  /** Whether the handler has returned the very value that it got. */
  readonly isPresent: boolean
}

/**
 * A handler that returns a new object has written it. A number or a string has no identity, so its message decides: only a
 * request that has an answer, no fields and no key is taken for a read.
 */
const isWrite = ({ epoch, type }: Subject, { isPresent, item, state }: Returned): boolean => {
  if (!isPresent) return true
  if (typeof state === "object" && state !== null) return false
  if (item._tag === "Wake" || type.isConstant("state", "")) return false
  if (item._tag !== "Call" || item.reservation?.isDerived === false) return true
  const { bytes, tag } = item.message
  const isQuery = type.has("success", tag) && !type.isConstant("success", tag)
  return !isQuery || (bytes.length > 0 && !epoch.env.capacity.isScarce)
}

/** `stored` has another format than that of the type. */
export const mustStore = (subject: Subject, stored: Value | undefined, returned: Returned): boolean => {
  const { epoch: { env: { capacity, carriers, formats, releases } }, type } = subject
  if (stored === undefined) return isWrite(subject, returned)
  if (carriers.isCurrent(type, stored)) return false
  const format = formats.of(type, stored)!
  const isMigrated = format.manifest.version < type.manifest.version
  // a host of the earlier version could no longer read it
  if (isMigrated && releases.hasEarlier(type)) return false
  if (isWrite(subject, returned)) return true
  return !capacity.isScarce &&
    (isMigrated ||
      (!releases.hasOther(type) && type.findings("state", "", format).some(({ change }) => change === "filled")))
}
