/**
 * Keeps a node in the folder in which it has opened its first journal. It opens some journals again for each write. If
 * the folder was moved meanwhile, that would begin a new store at its path, or write into the one that has taken its place.
 */
import * as Effect from "effect/Effect"
import * as Scope from "effect/Scope"
import { absolute } from "../../storage/internal/FileStorage.js"
import { pinFolder, replacedFolder } from "../../storage/internal/pinnedFolder.js"
import type { StorageService } from "../../storage/Storage.js"
import { StorageFailed } from "../../storage/StorageError.js"

export const inOneFolder = (storage: StorageService, path: string): Effect.Effect<StorageService, never, Scope.Scope> =>
  Effect.map(Effect.scope, (scope) => {
    const file = absolute(path)
    let isSame: (() => boolean) | undefined
    const pin = Effect.suspend(() =>
      isSame === undefined ? Effect.map(Scope.extend(pinFolder(file), scope), (one) => isSame = one) : Effect.void
    )
    const check = Effect.suspend(() =>
      isSame?.() === false
        ? new StorageFailed({ operation: "the opening", file, code: "ELOCKED", cause: replacedFolder(file) })
        : Effect.void
    )
    // the folder may also be replaced during the opening. After that, the lock of the journal notices it
    const open: StorageService["open"] = (options) =>
      check.pipe(Effect.zipRight(storage.open(options)), Effect.zipLeft(check), Effect.zipLeft(pin))
    return { ...storage, open }
  })
