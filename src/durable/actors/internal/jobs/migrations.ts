/**
 * A migration of messages can turn a job's deposit of 5 euros into one of 500 cents, which has another key. The earlier content
 * cannot be computed from the later one. So a job that has called on one side of a migration makes no attempt on the other.
 */
import type { Environment } from "../partition/Environment.js"
import { isMigrated } from "../rows/jobNotes.js"
import type { ActorType } from "../schemas/ActorType.js"
import { ageOf } from "../schemas/manifests.js"
import type { Job } from "./Job.js"

type Formats = Job["formats"]

const formatOf = ({ format, manifest, name }: ActorType): Formats[number] => [name, format, manifest.version]

/** The content of a call comes from the fields of the job, so a migration of the job's own type can change it too. */
export const formatsOfCall = ({ epoch, row }: Job, callee: ActorType): Formats =>
  (callee.name === row.type ? [callee] : [callee, epoch.env.unknown.typeOf(row.type)]).map(formatOf)

/** Returns why only an operator may let a job run again, if it has called before a migration. */
export const migrationSince = ({ types }: Environment, formats: Formats = []): string | undefined => {
  const found = formats.find((one) => isMigrated(types, one))
  const names = formats.map(([name]) => name).join(", ")
  return found &&
    `the job has called actors under version ${found[2]} of ${found[0]}, whose messages have been migrated since, ` +
      `so its calls cannot be recognized. The called types and its own are: ${names}. In a retry with force, each ` +
      "call with an automatic key takes effect again. Discard it, or undo the effects of those calls and then retry " +
      "it with force"
}

/** Returns why a job must wait for a later release, if it has called after a migration. `fetchFormats` has read the Schemas. */
export const missingMigration = ({ epoch: { env }, formats }: Job): string | undefined => {
  const found = formats.find(([name, format]) => {
    const type = env.types.get(name)?.type
    return type && ageOf("message", (env.formats.of(type, { format }) ?? type).manifest, type.manifest) === "later"
  })
  return found && `it has called actors under version ${found[2]} of ${found[0]}, and needs a host with that version`
}

/** Returns the formats of a job whose retry an operator has forced. Its further attempts recognize each other's calls. */
export const acceptMigrations = ({ types }: Environment, formats: Formats = []): Formats =>
  formats.map((one) => isMigrated(types, one) ? formatOf(types.get(one[0])!.type) : one)
