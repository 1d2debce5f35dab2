/** The messages that a step stores: in sends, reminders, jobs and dead letters. */
import type { Tagged } from "../../../../actor/internal/types.js"
import type { Epoch } from "../partition/Epoch.js"
import type * as records from "../rows/records.js"
import type { ActorType } from "../schemas/ActorType.js"
import { maxNameLength } from "../settings.js"
import { readable } from "../stores/listings.js"
import type { Draft } from "./Draft.js"
import type { Subject } from "./Subject.js"

export const assertName = (what: string, name: string): void => {
  if (typeof name !== "string") throw new TypeError(`${what} must be a string, got ${typeof name}`)
  if (name.length > maxNameLength) {
    throw new RangeError(`${what} has ${name.length} characters, and the maximum is ${maxNameLength}`)
  }
}

/** A message that has been encoded before, perhaps by another release. A step stores it as it is. */
export class EncodedMessage implements Tagged {
  readonly _tag: string

  constructor(readonly value: records.Value) {
    this._tag = value.tag
  }
}

/** Encodes a message in the format that most hosts read. Throws if a later step could not store it as a dead letter. */
export const encodeMessage = ({ env }: Epoch, type: ActorType, message: Tagged): records.Value => {
  if (message instanceof EncodedMessage) return message.value
  const value = env.releases.forAll(type, type.write("message", message._tag, message))
  const most = Math.floor(env.settings.maxStepBytes / 2)
  if (value.bytes.length <= most) return value
  throw new RangeError(`${message._tag} has ${value.bytes.length} bytes, and the maximum is ${most} (maxStepBytes / 2)`)
}

/** Migrates a stored message of an earlier version, unless a running host could then no longer read it. */
export const migrated = ({ epoch: { env: { formats, releases } }, type }: Subject, message: records.Value) => {
  if (formats.versionOf(type, message) >= type.manifest.version || releases.hasEarlier(type)) return message
  return readable(() => type.convert(message, formats.of(type, message)))[0] ?? message
}

/** Returns the field of a row that continues the trace of a step. */
export const storedTrace = ({ trace }: Draft): { readonly trace?: records.Trace } =>
  trace === undefined ? {} : { trace }
