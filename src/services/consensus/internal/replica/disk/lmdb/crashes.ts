/**
 * Counts the processes that have ended while a map was open, by two empty files beside it. Damage can end a process with
 * a signal, at each start again. One crash proves nothing, and its restart must be fast.
 *
 * The files are not synced, because they must outlive only the process.
 *
 * @internal
 */
import { nodeFileSystem, withFile } from "../../../../../../storage/internal/FileSystem.js"

/** Whether the last two processes have not closed the map, and nothing has checked it since. */
export const hasCrashedTwice = (path: string): boolean => nodeFileSystem.exists(`${path}-crashed`)

/** A full disk does not prevent the start. */
export const noteOpen = (path: string): Promise<void> => {
  const mark = nodeFileSystem.exists(`${path}-open`) ? "crashed" : "open"
  return withFile(nodeFileSystem, `${path}-${mark}`, "w", async () => {}).catch(() => {})
}

export const noteChecked = (path: string): Promise<void> => nodeFileSystem.unlink(`${path}-crashed`).catch(() => {})

export const noteClosed = (path: string): Promise<void> =>
  noteChecked(path).then(() => nodeFileSystem.unlink(`${path}-open`)).catch(() => {})
