/** What a member keeps in its data folder beside the store. */
import * as Effect from "effect/Effect"
import { existsSync } from "node:fs"
import { join } from "node:path"
import type { StoredIdentity } from "../services/key-value/internal/identityFile.js"
import { journal, readIdentity, writeIdentity } from "../services/key-value/internal/identityFile.js"
import type { StorageCorrupt, StorageFailed } from "../storage/StorageError.js"

export interface DataFolder {
  readonly path: string
  readonly hasJournal: Effect.Effect<boolean>
  /** `undefined` if the folder has no journal. */
  readonly readIdentity: Effect.Effect<StoredIdentity | undefined, StorageCorrupt | StorageFailed>
  readonly writeIdentity: (identity: StoredIdentity) => Effect.Effect<void, StorageFailed>
}

export const dataFolder = (path: string): DataFolder => ({
  path,
  hasJournal: Effect.sync(() => existsSync(join(path, journal))),
  readIdentity: readIdentity(path),
  writeIdentity: (identity) => writeIdentity(path, identity)
})
