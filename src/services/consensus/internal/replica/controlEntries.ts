/**
 * Control entries are entries of the log that a node writes for the replicas themselves. They are batches without
 * commands, execute nothing and have no revision.
 *
 * A mark identifies a position at which all replicas have the same state. It has no bytes.
 *
 * @internal
 */
import { CodecError, Reader, Writer } from "../../../../network/Codec.js"
import { Batch } from "./batch.js"
import { type BatchDigest, readDigests, writeDigests } from "./outcomes/batchDigests.js"

export type Control =
  /** The states at this position are compared. */
  | { readonly _tag: "Mark" }
  /**
   * From here on `apply` receives this version, unless a higher one is in force. `migrations` are the versions up to it
   * that begin with a migration.
   */
  | { readonly _tag: "Version"; readonly version: number; readonly migrations?: ReadonlyArray<number> }
  /** If the revision is `from`, or `from` is `anyLower`, it becomes `to` (`revisionSkip.ts`). */
  | { readonly _tag: "Skip"; readonly from: number; readonly to: number }
  /** What some batches have done at a member (`outcomes/Confirmations.ts`). */
  | { readonly _tag: "Digests"; readonly member: string; readonly digests: ReadonlyArray<BatchDigest> }
  /** The votes of a member. An outcome is decided if `quorum` members have now voted for it. */
  | {
    readonly _tag: "Outcomes"
    readonly voter: string
    readonly quorum: number
    /** The last index that the voter had executed. */
    readonly applied: number
    /** The hash of `choicesOf` for the release of the voter. */
    readonly choices: number
    readonly outcomes: ReadonlyArray<BatchOutcome>
  }

/** What the filters on keys have decided in a batch (`outcomes/Outcomes.ts`). */
export interface Outcome {
  readonly digest: number
  /** For a migration, a hash of the Schema of the new state. The digests of another Schema do not compare the values. */
  readonly schema?: number | undefined
  /** The same for a digest that covers all results and the whole change of the state (`schemasOf`). */
  readonly schemas?: number | undefined
  /** Hashes of the keys that they have refused, if the voter lists them. */
  readonly refused?: ReadonlyArray<number> | undefined
}

export interface BatchOutcome extends Outcome {
  readonly index: number
}

/** The first byte of an entry. */
const VERSION = 1
const MIGRATIONS = 2
const SKIP = 3
const DIGESTS = 4
const VOTES = 5

/** An entry of outcomes without `schemas` begins like a skip from this revision, which never occurs. */
const noRevision = Number.MAX_SAFE_INTEGER

/** The `from` of a skip that takes effect at each revision below its `to`, whatever other nodes append meanwhile. */
export const anyLower = noRevision - 1

export const skipsFrom = ({ from, to }: Extract<Control, { readonly _tag: "Skip" }>, revision: number): boolean =>
  from === anyLower ? revision < to : from === revision

/** The batch with a control entry. */
export const controlBatch = (control: Control): Batch<never> => {
  const writer = new Writer(16)
  if (control._tag === "Version") {
    const { migrations = [], version } = control
    writer.u8(migrations.length === 0 ? VERSION : MIGRATIONS)
    for (const number of [version, ...migrations]) writer.varint(number)
  } else if (control._tag === "Skip") {
    writer.u8(SKIP)
    for (const number of [control.from, control.to]) writer.varint(number)
  } else if (control._tag === "Digests") {
    writer.u8(DIGESTS)
    writer.string(control.member)
    writeDigests(control.digests, writer)
  } else if (control._tag === "Outcomes") {
    const hasSchemas = control.outcomes.some(({ schemas }) => schemas !== undefined)
    writer.u8(hasSchemas ? VOTES : SKIP)
    if (!hasSchemas) writer.varint(noRevision)
    for (const number of [control.quorum, control.applied, control.choices]) writer.varint(number)
    writer.string(control.voter)
    for (const { digest, index, refused, schema = 0, schemas = 0 } of control.outcomes) {
      if (hasSchemas) writer.varint(schemas)
      for (const number of [index, digest, schema, (refused?.length ?? -1) + 1, ...refused ?? []]) writer.varint(number)
    }
  }
  return new Batch<never>([], writer.finish(), () => [])
}

const votesIn = (reader: Reader, quorum: number, hasSchemas = false): Control => {
  const [applied, choices, voter] = [reader.varint(), reader.varint(), reader.string()]
  const outcomes: Array<BatchOutcome> = []
  while (reader.remaining > 0) {
    const schemas = hasSchemas ? reader.varint() : 0
    const [index, digest, schema, length] = [reader.varint(), reader.varint(), reader.varint(), reader.varint() - 1]
    if (length > reader.remaining) reader.fail("a vote lists more keys than it has")
    const refused = length < 0 ? undefined : Array.from({ length }, () => reader.varint())
    outcomes.push({ index, digest, refused, ...schema > 0 && { schema }, ...schemas > 0 && { schemas } })
  }
  return { _tag: "Outcomes", voter, quorum, applied, choices, outcomes }
}

/** The control entry of a batch without commands. Throws `CodecError` for one that this release does not know. */
export const controlOf = (bytes: Uint8Array): Control => {
  if (bytes.length === 0) return { _tag: "Mark" }
  const reader = new Reader(bytes)
  const kind = reader.u8()
  if (kind === DIGESTS) return { _tag: "Digests", member: reader.string(), digests: readDigests(reader) }
  if (kind === VOTES) return votesIn(reader, reader.varint(), true)
  if (kind === SKIP) {
    const [from, to] = [reader.varint(), reader.varint()]
    return from === noRevision ? votesIn(reader, to) : { _tag: "Skip", from, to }
  }
  if (kind !== VERSION && kind !== MIGRATIONS) {
    throw new CodecError({ reason: `a control entry of kind ${kind}, which a later release wrote`, offset: -1 })
  }
  const version = reader.varint()
  if (kind === VERSION) return { _tag: "Version", version }
  const migrations: Array<number> = []
  while (reader.remaining > 0) migrations.push(reader.varint())
  return { _tag: "Version", version, migrations }
}
