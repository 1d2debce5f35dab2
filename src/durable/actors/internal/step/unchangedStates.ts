/**
 * Decides whether a step stores a state that it has not changed. The store may lack that state: it came from `initial`, from
 * a default or from a migration, which the next release may edit.
 */
import { isUndeclared } from "../../../../network/codec/translation/edits.js"
import type { Value } from "../rows/records.js"
import type { Input } from "./Input.js"
import type { Subject } from "./Subject.js"

interface Returned {
  readonly input: Input
  readonly state: unknown
  readonly bytes: Uint8Array
  /** Whether the handler has returned the very value that it got. */
  readonly isPresent: boolean
  /** The size of the rows that a migration has moved out of the state. They are stored with it. */
  readonly movedBytes: number
}

/**
 * A handler that returns a new object has written it. A number, a string or `Option.none()` has no identity, so its message decides: only a
 * request that has an answer, no fields and no key is taken for a read.
 */
const isWrite = ({ epoch, type }: Subject, { bytes, input, isPresent, movedBytes, state }: Returned): boolean => {
  if (!isPresent) return true
  const isShared = () =>
    bytes.length <= 2 && type.read("state", { format: type.format, tag: "", bytes }, undefined) === state
  if (typeof state === "object" && state !== null && !isShared()) return false
  if (input.source === "wake" || type.isConstant("state", "")) return false
  if (input.call === undefined || input.call.key?.isDerived === false) return true
  const { bytes: fields, tag } = input.call.body.message
  const isQuery = type.has("success", tag) && !type.isConstant("success", tag)
  if (!isQuery) return true
  // it may be a read, which must neither need room nor take the actor from the hosts of an earlier version
  const { capacity, releases } = epoch.env
  return fields.length > 0 && capacity.canSpare(movedBytes) &&
    (type.chain.length === 1 || !releases.hasEarlier(type))
}

/** `stored` has another format than that of the type. */
export const mustStore = (subject: Subject, stored: Value | undefined, returned: Returned): boolean => {
  const { epoch: { env: { capacity, carriers, formats, releases } }, type } = subject
  if (stored === undefined) return isWrite(subject, returned)
  if (carriers.isCurrent(type, stored)) return false
  const format = formats.of(type, stored)!
  const isMigrated = format.manifest.version < type.manifest.version
  // a host of an earlier version could no longer read the actor
  if (isMigrated && releases.hasEarlier(type)) return false
  if (isWrite(subject, returned)) return true
  if (capacity.isScarce || isMigrated) return capacity.canSpare(returned.movedBytes)
  // a default beside an unknown field may stand for that field under a new name
  const findings = type.findings("state", "", format)
  return !releases.hasOther(type) && findings.some(({ change }) => change === "filled") && !findings.some(isUndeclared)
}
