/**
 * The file beside the journal of a member of `synod node` that says which cluster its data belong to, beyond the name.
 * Data without it are those of a cluster that began empty.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { codeOf, nodeFileSystem, replaceFile } from "../../../storage/internal/FileSystem.js"
import { readIfThere } from "../../../storage/internal/Recovery.js"
import { StorageCorrupt, StorageFailed } from "../../../storage/StorageError.js"

/** The folder of the store's journal, within the data folder. */
export const journal = "journal-key-value"

const name = "identity.json"

/** How a restored cluster began. */
const Backup = Schema.Struct({
  /** From the last line of the backup. */
  sha256: Schema.String,
  revision: Schema.Number,
  /** The first members, sorted. */
  members: Schema.Array(Schema.String),
  /** The revision to which the cluster has skipped, if this member has seen that. It tells two restores apart. */
  skippedTo: Schema.optional(Schema.Number)
})

export const StoredIdentity = Schema.Struct({
  /** Set until a member without data has begun a cluster, or was admitted to one. */
  isBlank: Schema.optional(Schema.Boolean),
  backup: Schema.optional(Backup),
  /** Set when the member has worked with another one that has this kind of store. */
  store: Schema.optional(Schema.String)
})

export interface StoredIdentity extends Schema.Schema.Type<typeof StoredIdentity> {}

const decode = Schema.decodeUnknownEffect(Schema.fromJsonString(StoredIdentity))

const attempt = <A>(operation: string, data: string, run: (folder: string) => Promise<A>) =>
  Effect.tryPromise({
    try: () => run(`${data}/${journal}`),
    catch: (cause) => new StorageFailed({ operation, file: `${data}/${journal}/${name}`, code: codeOf(cause), cause })
  })

/** Returns `undefined` if the data folder has no journal. */
export const readIdentity = (data: string): Effect.Effect<StoredIdentity | undefined, StorageCorrupt | StorageFailed> =>
  Effect.gen(function*() {
    const folder = `${data}/${journal}`
    if (!(yield* attempt("read", data, async () => nodeFileSystem.exists(folder)))) return undefined
    const file = `${folder}/${name}`
    const bytes = yield* attempt("read", data, () => readIfThere(nodeFileSystem, file))
    if (bytes === undefined) return (yield* attempt("read", data, nodeFileSystem.readdir)).length === 0 ? undefined : {}
    const detail = "it is damaged; copy it from another member, or move the data folder away"
    return yield* Effect.mapError(decode(bytes.toString()), () => new StorageCorrupt({ file, offset: 0, detail }))
  })

export const writeIdentity = (data: string, identity: StoredIdentity): Effect.Effect<void, StorageFailed> =>
  Effect.uninterruptible(attempt("write", data, async (folder) => {
    await nodeFileSystem.mkdir(folder)
    await replaceFile(nodeFileSystem, folder, name, new TextEncoder().encode(`${JSON.stringify(identity)}\n`))
  }))
