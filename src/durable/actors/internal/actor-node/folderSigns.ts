/**
 * What tells a journal's folder from its copies. A rename, a change of owner and a new mount are no copies.
 *
 * The inode alone is no sign, because some file systems do not keep it, and ext4 gives that of a deleted folder to the next one.
 * A real time of birth is a sign by itself. So are the times of a file that never changes, which also show that an archive was
 * unpacked into the former folder.
 */
import { closeSync, existsSync, fsyncSync, openSync, type Stats, statSync } from "node:fs"
import { dirname, join } from "node:path"
import process from "node:process"

const markName = "ORIGIN"

export interface FolderSigns {
  /** The inode and the time of birth of the folder, and then the times of birth and of modification of its mark. */
  readonly parts: ReadonlyArray<string>
  readonly hasRealBirths: boolean
}

export const signsOf = (journal: string): FolderSigns => {
  const mark = markOf(journal)
  const folder = statSync(journal)
  // a fresh copy may be within one tick of its birth, but the folder above has got a lock since
  const above = statSync(dirname(journal))
  const times = [folder.birthtimeMs, ...mark === undefined ? [] : [mark.birthtimeMs, mark.mtimeMs]]
  return {
    parts: [folder.ino, ...times.map(Math.floor)].map(String),
    hasRealBirths: hasRealBirth(folder) || above.dev === folder.dev && hasRealBirth(above)
  }
}

/** `former` are the parts from an earlier start. They may lack those of the mark. */
export const isOtherFolder = ({ hasRealBirths, parts }: FolderSigns, former: ReadonlyArray<string>): boolean => {
  const differs = (at: number): boolean => at < Math.min(parts.length, former.length) && parts[at] !== former[at]
  return hasRealBirths && former[1] !== "0" ? [1, 2, 3].some(differs) : [0, 1].every(differs)
}

/** Where the system has no time of birth, Node.js gives 0 or the time of the last change. */
const hasRealBirth = ({ birthtimeMs, ctimeMs }: Stats): boolean => birthtimeMs > 0 && birthtimeMs !== ctimeMs

/** Creates the mark if it is missing. It is durable before the store notes it, so that a power loss does not look like a copy. */
const markOf = (journal: string): Stats | undefined => {
  const path = join(journal, markName)
  try {
    if (!existsSync(path)) closeSync(openSync(path, "wx", 0o600))
    // Windows cannot sync a folder
    if (process.platform !== "win32") [path, journal].forEach(sync)
    return statSync(path)
  } catch {
    return undefined // a node also starts on a full disk, and the folder has signs of its own
  }
}

const sync = (path: string): void => {
  const fd = openSync(path, "r")
  try {
    fsyncSync(fd)
  } finally {
    closeSync(fd)
  }
}
