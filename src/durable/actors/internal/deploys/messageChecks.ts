/** Checks that a starting release can handle the stored sends, reminders, jobs and tasks. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { isUnsafe } from "../../../../network/codec/translation/differences.js"
import { isUndeclared } from "../../../../network/codec/translation/edits.js"
import type * as records from "../rows/records.js"
import { nameOf as actorName } from "../runtime/Waits.js"
import type { Start } from "../schemas/Formats.js"
import {
  adviceIn,
  canRead,
  type Chain,
  findingsBetween,
  isInPayload,
  messagePartsOf,
  partOf,
  readerIn,
  tagIn
} from "../schemas/manifests.js"
import { hasClass, moveAdvice, movedTags } from "../schemas/roles.js"
import { pendingMessages } from "./pending.js"
import { type Candidate, type Failure, refuse, versionAdvice } from "./refusals.js"

/** The message of an actor that has only lost its class or a field becomes a dead letter, and refuses no start. */
export const admitMessages = ({ env, formats, others, type }: Candidate): Effect.Effect<void, Failure> => {
  const { chain, name } = type
  const adviceOf = (reading: Chain, written: records.Manifest, part: string): ReadonlyArray<string> => {
    const reader = readerIn(reading, "message", written)
    if (reader === undefined) return written.version < type.manifest.version ? [versionAdvice(type, written)] : []
    const findings = findingsBetween(written, reader, part)
    return findings.filter((one) => isUnsafe(one) || (isUndeclared(one) && isInPayload(written, part)))
      .map((one) => adviceIn(written, part, one, findings))
  }
  const isSuspect = (written: records.Manifest) =>
    messagePartsOf(written).some((part) =>
      adviceOf(chain, written, part).some((text) =>
        others.some((other) => readerIn(other, "message", written) && !adviceOf(other, written, part).includes(text))
      )
    )
  if (!formats.some(isSuspect)) return Effect.void
  return Stream.runForEach(
    pendingMessages(env, type),
    ({ id, kind, message }) =>
      Effect.flatMap(env.formats.manifestOf(message.format), (written) => {
        const isLost = !canRead(chain, "message", written, message) &&
          others.some((other) => canRead(other, "message", written, message))
        const advice = isLost ? adviceOf(chain, written, partOf("message", message.tag)) : []
        const subject = `The ${kind} ${message.tag} for ${
          actorName(name, id)
        } has version ${written.version}, and cannot be read.`
        return advice.length === 0 ? Effect.void : refuse(type, [subject, ...advice])
      })
  )
}

/** Returns the classes that may be stored in another role, because the last release that had them differs. */
const movedSince = Effect.fnUntraced(function*({ env: { formats }, type }: Candidate, starts: ReadonlyArray<Start>) {
  const moved = new Set<string>()
  let open = messagePartsOf(type.manifest).map(tagIn)
  for (const { formats: [format], jobs, number } of starts.toReversed()) {
    if (open.length === 0 || number === 0) break
    const manifest = yield* formats.manifestOf(format!)
    // A stored start may lack its jobs. With the same Schemas, this is taken to be the same program.
    const tags = jobs === undefined && format !== type.format
      ? open.filter((tag) => hasClass(manifest, tag))
      : movedTags({ manifest, jobs }, type).filter((tag) => open.includes(tag))
    for (const tag of tags) moved.add(tag)
    open = open.filter((tag) => !hasClass(manifest, tag))
  }
  return moved
})

/** Fails if a stored job has the class of a message of this release, or the reverse. */
export const admitRoles = Effect.fnUntraced(function*(candidate: Candidate, starts: ReadonlyArray<Start>) {
  const { env, type } = candidate
  const moved = yield* movedSince(candidate, starts)
  if (moved.size === 0) return
  yield* Stream.runForEach(pendingMessages(env, type), ({ id, kind, message: { tag } }) => {
    if (!moved.has(tag) || type.jobs.includes(tag) === (kind === "job" || kind === "task")) return Effect.void
    const subject = `The ${kind} ${tag} for ${actorName(type.name, id)} is stored.`
    return refuse(type, [subject, moveAdvice(tag, kind === "job")])
  })
})
