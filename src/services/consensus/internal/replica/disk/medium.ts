/**
 * The folders in which a replica keeps its states on disk. They are those of the machine, unless the journal comes from
 * a simulated disk.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { nodeFileSystem, removeAll, setAside, syncDirectory } from "../../../../../storage/internal/FileSystem.js"
import { pinFolder, replacedFolder } from "../../../../../storage/internal/pinnedFolder.js"
import type { Journal } from "../../../../../storage/Storage.js"
import type { Device } from "./lmdb/device.js"
import { type Stamp, stampOf } from "./stamp.js"

/** The operations are those of `storage/internal/FileSystem`. */
export interface Medium {
  readonly exists: (path: string) => boolean
  readonly mkdir: (path: string) => Promise<void>
  readonly readdir: (path: string) => Promise<ReadonlyArray<string>>
  readonly syncDirectory: (path: string) => Promise<void>
  readonly removeAll: (path: string) => Promise<void>
  readonly setAside: (path: string, stem: string) => Promise<string>
  readonly stampOf: (folder: string, journal: Journal) => Promise<(() => Stamp) | undefined>
  /** Absent if LMDB uses its own files. */
  readonly device?: Device
  readonly isReadOnly?: boolean
}

export const fileMedium: Medium = {
  exists: (path) => nodeFileSystem.exists(path),
  mkdir: (path) => nodeFileSystem.mkdir(path),
  readdir: (path) => nodeFileSystem.readdir(path),
  syncDirectory: (path) => syncDirectory(nodeFileSystem, path),
  removeAll,
  setAside: (path, stem) => setAside(nodeFileSystem, path, stem),
  stampOf
}

/** Leaves out the changes that opening and closing a state would make. */
export const unchanging = (medium: Medium): Medium => ({
  ...medium,
  mkdir: async () => {},
  syncDirectory: async () => {},
  removeAll: async () => {},
  isReadOnly: true
})

const key = Symbol("medium")

type Placed = Journal & { readonly [key]?: Medium }

/** Returns the journal with a folder on another medium. */
export const onMedium = (journal: Journal, folder: string, medium: Medium): Placed => ({
  ...journal,
  folder,
  [key]: medium
})

/** Changes nothing after another program has put another folder, with its own states, in the place of this one. */
const inFolder = (folder: string): Effect.Effect<Medium, never, Scope.Scope> =>
  Effect.map(pinFolder(folder), (isSame) => ({
    ...fileMedium,
    // it precedes each opening of a state
    mkdir: (path) => isSame() ? fileMedium.mkdir(path) : Promise.reject(replacedFolder(folder)),
    removeAll: (path) => isSame() ? fileMedium.removeAll(path) : Promise.reject(replacedFolder(folder)),
    setAside: (path, stem) => isSame() ? fileMedium.setAside(path, stem) : Promise.reject(replacedFolder(folder))
  }))

export const mediumOf = (journal: Placed, folder: string): Effect.Effect<Medium, never, Scope.Scope> =>
  journal[key] === undefined ? inFolder(folder) : Effect.succeed(journal[key])
