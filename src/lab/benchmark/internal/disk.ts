/** The place for the data of nodes. Many systems keep their temporary folder in memory, where a sync costs nothing. */
import { accessSync, constants, statfsSync } from "node:fs"
import { tmpdir } from "node:os"
import process from "node:process"

/** The numbers by which Linux names tmpfs and ramfs. */
const typesInMemory = [0x01021994, 0x858458f6]

/** Returns the first of these folders that is on a disk and writable. Throws if no folder is. */
export const folderOnDisk = (folders: ReadonlyArray<string> = [tmpdir(), "/var/tmp"]): string => {
  const found = folders.find(isOnDisk)
  if (found !== undefined) return found
  throw new Error(
    `the nodes need a disk, but ${
      folders.join(" and ")
    } are in memory or not writable: set TMPDIR to a folder on a disk`
  )
}

const isOnDisk = (folder: string): boolean => {
  try {
    accessSync(folder, constants.W_OK)
    return process.platform !== "linux" || !typesInMemory.includes(statfsSync(folder).type)
  } catch {
    return false
  }
}
