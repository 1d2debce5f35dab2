/**
 * The folders in which a replica keeps its states on disk. They are those of the machine, unless the journal comes from
 * a simulated disk.
 *
 * @internal
 */
import { nodeFileSystem, removeAll, setAside, syncDirectory } from "../../../../storage/internal/FileSystem.js"
import type { Journal } from "../../../../storage/Storage.js"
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

/** Deletes and moves nothing after another program has put another folder, with its own states, in the place of this one. */
const inFolder = (folder: string): Medium => {
  const inode = nodeFileSystem.inodeOf?.(folder)
  const whileOwn = <A>(change: () => Promise<A>): Promise<A> =>
    (nodeFileSystem.inodeOf?.(folder) ?? inode) === inode
      ? change()
      : Promise.reject(
        Object.assign(new Error(`another program has replaced the folder ${folder}`), { code: "ELOCKED" })
      )
  return {
    ...fileMedium,
    removeAll: (path) => whileOwn(() => fileMedium.removeAll(path)),
    setAside: (path, stem) => whileOwn(() => fileMedium.setAside(path, stem))
  }
}

export const mediumOf = (journal: Placed, folder: string): Medium => journal[key] ?? inFolder(folder)
