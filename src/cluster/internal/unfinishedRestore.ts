/**
 * Marks a folder from before `synod admin restore` creates the store in it, until that store itself records the
 * unfinished import. A node must not open the store meanwhile, even only to find it unused. It would record its own
 * number of partitions, and the backup might then no longer fit.
 */
import { existsSync } from "node:fs"
import { mkdir, readdir, rm } from "node:fs/promises"
import { join } from "node:path"
import { nodeFileSystem, syncDirectory } from "../../storage/internal/FileSystem.js"
import { describeFolder, hasActorStore, hasStore } from "./storeFolder.js"

/** It differs from the other marks, which a restore takes as the permission to delete a journal. */
const mark = "actors-restore.tmp"

/** A folder that has a store gets no mark. The restore may be a mistake, and that store must then still open. */
export const markRestore = async (data: string): Promise<void> => {
  if (hasActorStore(data)) return
  await mkdir(join(data, mark), { recursive: true, mode: 0o700 })
  await syncDirectory(nodeFileSystem, data)
}

/** Marks the restore of a whole node, until its end. It says that the folder had no journal before. */
const wholeMark = "node-restore.tmp"

/** Whether a folder has data that are not those of an interrupted restore. */
export const isUsed = (data: string): boolean => hasStore(data) && !existsSync(join(data, wholeMark))

/** Marks a folder that is not used, and deletes what an interrupted restore has written. */
export const beginWholeRestore = async (data: string): Promise<void> => {
  await mkdir(join(data, wholeMark), { recursive: true, mode: 0o700 })
  await syncDirectory(nodeFileSystem, data)
  for (const name of await readdir(data)) {
    if (name.startsWith("journal-") || name === mark) await rm(join(data, name), { recursive: true })
  }
}

export const endWholeRestore = (data: string): Promise<void> => unmarkRestore(data, wholeMark)

export const unmarkRestore = async (data: string, name = mark): Promise<void> => {
  await rm(join(data, name), { recursive: true, force: true })
  await syncDirectory(nodeFileSystem, data)
}

/** Returns the refusal of a marked folder. */
export const unfinishedRestoreIn = (data: string): string | undefined =>
  existsSync(join(data, wholeMark))
    ? `a restore into ${describeFolder(data)} has not finished. Repeat \`synod admin restore\`. To give up the ` +
      "restore instead, delete the folder"
    : existsSync(join(data, mark))
    ? `a restore into ${describeFolder(data)} has not finished. Repeat \`synod admin restore\`. To give up the ` +
      `restore instead, remove ${mark} from that folder`
    : undefined
