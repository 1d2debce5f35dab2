/** Looks at the journals of a data folder without opening them. It creates nothing, and takes no lock. */
import { existsSync, readdirSync, readFileSync, realpathSync } from "node:fs"
import { basename, dirname, join, resolve } from "node:path"
import { isData } from "./FileStorage.js"
import { codeOf } from "./FileSystem.js"
import { type FolderHeader, getFolderHeader } from "./Format.js"
import { headerName } from "./Recovery.js"

/** Only these errors mean that nothing is there. */
const absent = ["ENOENT", "ENOTDIR", "ENAMETOOLONG"]

const namesIn = (folder: string): ReadonlyArray<string> => {
  try {
    return readdirSync(folder)
  } catch (error) {
    if (absent.includes(codeOf(error))) return []
    throw error
  }
}

const journalsIn = (folder: string): ReadonlyArray<string> =>
  namesIn(folder).filter((name) => name.startsWith("journal-")).map((name) => join(folder, name))

/** A folder that cannot be read does not count as empty. Whoever opens it then reports the cause. */
const isAnyUsed = (journals: () => ReadonlyArray<string>): boolean => {
  try {
    return journals().some((journal) => namesIn(journal).some((name) => name === headerName || isData(name)))
  } catch {
    return true
  }
}

/** The names in `except` must need no escapes in a path. */
export const hasJournals = (folder: string, except: ReadonlyArray<string> = []): boolean =>
  isAnyUsed(() => journalsIn(folder).filter((path) => !except.includes(basename(path).slice("journal-".length))))

/** The name must be one that needs no escapes in a path, as those of Synod's own machines. */
export const hasJournal = (folder: string, name: string): boolean => isAnyUsed(() => [join(folder, `journal-${name}`)])

/** Returns the folder of the journal that a path names or lies in, also through a link. The path need not exist. */
export const journalAround = (path: string): string | undefined => {
  const folder = existsSync(path) ? realpathSync(path) : resolve(path)
  if (basename(folder).startsWith("journal-") && existsSync(join(folder, headerName))) return folder
  return dirname(folder) === folder ? undefined : journalAround(dirname(folder))
}

/** Returns the node and the cluster that each journal records. Whoever opens a damaged journal reports that. */
export const ownersOf = (folder: string): ReadonlyArray<Pick<FolderHeader, "cluster" | "node">> => {
  const orNone = <A>(read: () => ReadonlyArray<A>): ReadonlyArray<A> => {
    try {
      return read()
    } catch {
      return []
    }
  }
  return orNone(() => journalsIn(folder)).flatMap((journal) =>
    orNone(() => [getFolderHeader(readFileSync(join(journal, headerName))) ?? []].flat())
  )
}
