/** Decodes stored values for the journal. Nothing here throws, so a journal cannot change what a node does. */
import type { Tagged } from "../../../../actor/internal/types.js"
import type { JobRecord, NoteRecord } from "../journal/Journal.js"
import type { Environment } from "../partition/Environment.js"
import * as records from "../rows/records.js"
import type { ActorType } from "../schemas/ActorType.js"
import type { Kind } from "../schemas/manifests.js"
import { readable } from "../stores/listings.js"

/** Returns undefined if this node cannot read the value. */
const decoded = ({ formats }: Environment, type: ActorType | undefined, kind: Kind, value: records.Value): unknown =>
  readable(() => type && formats.has(type, value) ? type.read(kind, value, formats.of(type, value)) : undefined)[0]

/** A message that this node cannot read has only its tag. */
export const messageOf = (env: Environment, type: ActorType | undefined, value: records.Value): Tagged =>
  decoded(env, type, "message", value) as Tagged | undefined ?? { _tag: value.tag } // it is a message class

/** Returns the key that a caller has given, without the name of its user. */
export const keyOf = (key: records.Key | undefined): string | undefined => {
  if (key === undefined || key.isDerived) return undefined
  return readable(() => key.text.startsWith("\0") ? String(JSON.parse(key.text.slice(1))[1]) : undefined)[0] ?? key.text
}

/** `sends` has the message that the actor of the job gets. */
export const jobRecordOf = (
  env: Environment,
  { id, job, key, type }: records.JobRow,
  status: JobRecord["status"],
  { detail, sends: [send] = [] }: {
    readonly detail?: string
    readonly sends?: ReadonlyArray<{ readonly body: Uint8Array }>
  } = {}
): JobRecord => {
  const read = (value: records.Value) => messageOf(env, env.types.get(type)?.type, value)
  const body = send && records.body.decode(send.body)
  const result = body?._tag === "Message" ? read(body.message) : undefined
  return {
    _tag: "Job",
    time: env.time.now(),
    actor: { type, id },
    job: read(job),
    key,
    status,
    result,
    bytes: job.bytes.length + (send?.body.length ?? 0),
    detail: detail ?? null
  }
}

const withKey = (key: records.Key | undefined): string =>
  keyOf(key) === undefined ? "" : ` with the key ${JSON.stringify(keyOf(key))}`

/** Notes a call that has failed for its caller. `reason` is that of the error. */
export const noteFailedCall = (
  env: Environment,
  bytes: Uint8Array,
  { _tag, reason }: Tagged & { readonly reason: string }
): void =>
  noteCall(env, bytes, ({ key, message }, type) => ({
    text: `is called${withKey(key)}, and the caller gets ${_tag} (${reason}) for`,
    value: messageOf(env, type, message),
    bytes: bytes.length,
    isUnusual: _tag === "OutcomeUnknown"
  }))

/** Notes a call that gets the stored `outcome` of its key. */
export const noteRepeatedKey = (env: Environment, bytes: Uint8Array, outcome: Uint8Array): void =>
  noteCall(env, bytes, ({ key, message }, type) => {
    const [stored] = readable(() => records.outcome.decode(outcome))
    const value = stored?._tag === "Success" || stored?._tag === "Failure"
      ? decoded(env, type, stored._tag === "Success" ? "success" : "failure", stored.value)
      : undefined
    const text = `gets ${message.tag} again${withKey(key)}, and only repeats its stored answer`
    return { text, value, bytes: outcome.length, isUnusual: true }
  })

const noteCall = (
  env: Environment,
  bytes: Uint8Array,
  describe: (
    body: records.BodyOf<"Message">,
    type: ActorType | undefined
  ) => Pick<NoteRecord, "bytes" | "isUnusual" | "text" | "value">
): void => {
  if (env.journal === undefined) return
  const [body] = readable(() => records.body.decode(bytes))
  if (body?._tag !== "Message") return
  const { id, type } = body
  env.journal.add({
    _tag: "Note",
    time: env.time.now(),
    kind: "call",
    who: { type, id },
    ...describe(body, env.types.get(type)?.type)
  })
}
