/** Decodes stored values for the journal. Nothing here throws, so a journal cannot change what a node does. */
import type { Tagged } from "../../../actor/internal/types.js"
import { readable } from "../rows/listings.js"
import * as records from "../rows/records.js"
import type { Environment } from "../runtime/Environment.js"
import type { ActorType } from "../schemas/ActorType.js"
import type { JobRecord } from "./Journal.js"

/** A message that this node cannot read has only its tag. */
export const messageOf = ({ formats }: Environment, type: ActorType | undefined, value: records.Value): Tagged =>
  readable(() =>
    type !== undefined && formats.has(type, value)
      ? type.read("message", value, formats.of(type, value)) as Tagged // it is a message class
      : undefined
  )[0] ?? { _tag: value.tag }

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
    detail: detail ?? null
  }
}
