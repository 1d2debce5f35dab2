/**
 * Keeps a node in the folder in which it has opened its first journal. It opens some journals again for each write. If
 * the folder was moved meanwhile, that would begin a new store at its path, or write into the one that has taken its place.
 */
import * as Effect from "effect/Effect"
import * as Scope from "effect/Scope"
import * as fsp from "node:fs/promises"
import { dirname } from "node:path"
import { absolute, makeFile } from "../../storage/internal/FileStorage.js"
import {
  closeToOthers,
  codeOf,
  type FileSystem,
  modes,
  nodeFileSystem,
  syncDirectory
} from "../../storage/internal/FileSystem.js"
import { pinFolder, replacedFolder } from "../../storage/internal/pinnedFolder.js"
import type { StorageService } from "../../storage/Storage.js"
import { StorageFailed } from "../../storage/StorageError.js"

/** Creates no parent, so it fails if the folder of the node is gone. No earlier check could rule that out. */
const createInside = async (disk: FileSystem, folder: string): Promise<void> => {
  if (disk.exists(folder)) return closeToOthers(folder)
  await fsp.mkdir(folder, modes.folder).catch((error: unknown) =>
    codeOf(error) === "EEXIST" ? undefined : Promise.reject(error)
  )
  await syncDirectory(disk, dirname(folder))
}

/** The storage of `Storage.layerFile` in this folder. */
export const inOneFolder = (path: string, disk = nodeFileSystem): Effect.Effect<StorageService, never, Scope.Scope> =>
  Effect.map(Effect.scope, (scope) => {
    const file = absolute(path)
    let isSame: (() => boolean) | undefined
    const mkdir = async (folder: string): Promise<void> =>
      isSame === undefined ? disk.mkdir(folder) : folder === file ? undefined : createInside(disk, folder)
    const storage = makeFile({ directory: file }, { ...disk, mkdir })
    const pin = Effect.suspend(() =>
      isSame === undefined ? Effect.map(Scope.provide(pinFolder(file), scope), (one) => isSame = one) : Effect.void
    )
    const check = Effect.suspend(() =>
      isSame?.() === false
        ? new StorageFailed({ operation: "the opening", file, code: "ELOCKED", cause: replacedFolder(file) })
        : Effect.void
    )
    // the folder may also be replaced during the opening. After that, the lock of the journal notices it
    const open: StorageService["open"] = (options) =>
      check.pipe(Effect.andThen(storage.open(options)), Effect.tap(check), Effect.tap(pin))
    return { ...storage, open }
  })
