/**
 * Opens a folder. It takes the lock, checks the identity, recovers the journal, removes what a crash interrupted, and
 * only then increases the incarnation.
 */
import * as Effect from "effect/Effect"
import { Buffer } from "node:buffer"
import { createHash, randomBytes } from "node:crypto"
import { isAbsolute, resolve } from "node:path"
import * as process from "node:process"
import * as Metrics from "../../fibers/Metrics.js"
import * as Microtask from "../../fibers/Microtask.js"
import {
  type AppendError,
  type CheckpointError,
  type OpenError,
  StorageClosed,
  StorageCorrupt,
  StorageFailed,
  StorageForeign,
  StorageLocked,
  StorageTooLarge
} from "../StorageError.js"
import { type Bounds, FileJournal } from "./FileJournal.js"
import { FilePages } from "./FilePages.js"
import { codeOf, type FileSystem, replaceFile, writePromise } from "./FileSystem.js"
import { type FolderHeader, formatVersion, getFolderHeader, putFolderHeader, segmentHeaderBytes } from "./Format.js"
import { limitsOf, readableBytes } from "./limits.js"
import { acquire } from "./Lock.js"
import { overlay } from "./Overlay.js"
import { packNumber } from "./PageFormat.js"
import { pagesOf } from "./pageStore.js"
import { type Found, headerName, indexOf, readIfThere, recover } from "./Recovery.js"
import { toleratesDamage } from "./Salvage.js"
import { type Active, closeActive, isTemporary, openActive } from "./Segments.js"
import type { FileOptions, Journal, OpenOptions, StorageService } from "./types.js"

/** The folder in which a replica keeps its states on disk. */
export const statesName = "state"

/**
 * Whether a name in the folder of a journal has data. A new journal would take them for garbage. A file that another
 * program has renamed or compressed, such as `CHECKPOINT.gz`, also shows that the folder is not new.
 */
export const isData = (name: string): boolean =>
  name === statesName || packNumber(name) !== undefined ||
  (/^(HEADER\.|CHECKPOINT(\.|$)|segment-.*\.log(\.|$))/.test(name) && !isTemporary(name))

/** Returns the header of the folder, or `undefined` if the folder is new. */
const identify = async (
  files: FileSystem,
  directory: string,
  options: OpenOptions
): Promise<FolderHeader | undefined> => {
  const file = `${directory}/${headerName}`
  const bytes = await readIfThere(files, file)
  if (bytes === undefined) {
    const names = await files.readdir(directory)
    const data = names.find(isData)
    if (data === undefined) return undefined
    const detail = `it is missing, but ${data} exists; put the files of the journal back, or move the folder away`
    throw new StorageCorrupt({ file, offset: 0, detail })
  }
  const header = getFolderHeader(bytes)
  if (header === undefined) throw new StorageCorrupt({ file, offset: 0, detail: "the folder header is damaged" })
  if (header.cluster !== options.cluster || header.node !== options.node || header.version !== formatVersion) {
    throw new StorageForeign({
      file,
      expected: { cluster: options.cluster, node: options.node, version: formatVersion },
      found: { cluster: header.cluster, node: header.node, version: header.version }
    })
  }
  return header
}

/**
 * Writes and syncs the last batch again, without what a crash interrupted. What was read may exist only in the page
 * cache, and must be on disk before anything depends on it.
 */
const makeDurable = async (files: FileSystem, fd: number, { position, tail, tornEnd }: Found): Promise<void> => {
  if (tornEnd > position) await writePromise(files, fd, Buffer.alloc(tornEnd - position), position)
  const isMarked = tornEnd === position
  await writePromise(files, fd, isMarked ? tail.bytes : tail.bytes.subarray(0, position - tail.at), tail.at)
  await files.fsync(fd)
}

const openFolder = async (disk: FileSystem, directory: string, bounds: Bounds, options: OpenOptions) => {
  await disk.mkdir(directory)
  const { files, release } = await acquire(disk, directory)
  let active: Active | undefined
  try {
    const header = await identify(files, directory, options) ??
      {
        node: options.node,
        cluster: options.cluster,
        version: formatVersion,
        salt: randomBytes(4).readUInt32LE(0),
        incarnation: 0,
        segment: 0,
        durable: 0
      }
    const found = await recover(files, directory, header)
    const segment = found.segments.at(-1)
    if (segment !== undefined) {
      if (found.position === segmentHeaderBytes) {
        // If its name had been synced, it would have frames. So no frame is lost if a crash leaves the temporary name.
        await files.rename(segment.path, `${segment.path}.tmp`)
        await files.rename(`${segment.path}.tmp`, segment.path)
      }
      active = await openActive(files, segment.path)
      await makeDurable(files, active.marks, found)
    }
    const oldest = found.segments[0]?.index ?? 0
    for (const name of await files.readdir(directory)) {
      if (isTemporary(name) || (indexOf(name) ?? oldest) < oldest) await files.unlink(`${directory}/${name}`)
    }
    const incarnation = header.incarnation + 1
    const known = { ...header, incarnation, segment: segment?.index ?? 0, durable: found.last }
    await replaceFile(files, directory, headerName, putFolderHeader(known))
    const journal = new FileJournal(files, directory, known, bounds, found, active)
    const recovered = { checkpoint: found.checkpoint, checkpointUpTo: found.upTo, frames: found.frames, incarnation }
    const pages = Effect.map(
      Effect.acquireRelease(
        Effect.flatMap(
          toleratesDamage,
          (tolerates) =>
            Effect.tryPromise({
              try: () => FilePages.open(files, directory, options.node, tolerates),
              catch: openError(directory)
            })
        ),
        (store) => Effect.promise(() => store.close())
      ),
      pagesOf
    )
    return { directory, journal, recovered, release, pages }
  } catch (error) {
    if (active !== undefined) await closeActive(files, active).catch(() => undefined)
    await release().catch(() => undefined)
    throw error
  }
}

/** Maximum length of a folder name in bytes. */
const maxNameBytes = 255

/** The prefix ensures that a journal named ".." does not become a path. */
const folderName = (journal: string): string => `journal-${encodeURIComponent(journal)}`

/**
 * Returns the folder of a journal with a name. On some disks, names that differ only in case are the same. The listing
 * then shows the first of them. The others get a hash at the end, and so do names that are too long.
 */
const folderOf = async (files: FileSystem, folder: string, journal: string): Promise<string> => {
  const name = folderName(journal)
  if (name.length <= maxNameBytes) {
    await files.mkdir(`${folder}/${name}`)
    if ((await files.readdir(folder)).includes(name)) return `${folder}/${name}`
  }
  return `${folder}/${hashedName(journal)}`
}

const hashedName = (journal: string): string => {
  const hash = `+${createHash("sha256").update(journal).digest("hex").slice(0, 32)}`
  return `${folderName(journal).slice(0, maxNameBytes - hash.length)}${hash}`
}

/** The names are those of the folders, since a shortened one cannot be decoded. */
const journalsIn = async (files: FileSystem, folder: string, except: ReadonlyArray<string>) => {
  if (!files.exists(folder)) return []
  const known = new Set(except.flatMap((journal) => [folderName(journal), hashedName(journal)]))
  return (await files.readdir(folder)).filter((name) => name.startsWith(folderName("")) && !known.has(name))
}

const openError = (directory: string) => (error: unknown): OpenError =>
  error instanceof StorageCorrupt || error instanceof StorageForeign || error instanceof StorageLocked
    ? error
    : new StorageFailed({ operation: "the opening", file: directory, code: codeOf(error), cause: error })

const isCheckpointError = (error: unknown): error is CheckpointError =>
  error instanceof StorageFailed || error instanceof StorageClosed || error instanceof StorageTooLarge

/** Makes relative paths absolute, so that a later `process.chdir` does not lead an open journal to another folder. */
export const anchored = (options: FileOptions): FileOptions => {
  const { directory } = options
  if (typeof directory === "string") return { ...options, directory: absolute(directory) }
  const base = process.cwd()
  return { ...options, directory: (node) => absolute(directory(node), base) }
}

export const absolute = (path: string, base?: string): string => {
  if (path === "" || isAbsolute(path)) return path
  const from = base ?? process.cwd()
  // elsewhere, a ".." after a link leads to the parent of its target, which `resolve` does not know
  return process.platform === "win32" || !path.includes("..") ? resolve(from, path) : `${from}/${path}`
}

/** Creates the service on any file system. Tests pass one that fails at the nth operation. */
export const makeFile = (options: FileOptions, files: FileSystem): StorageService => {
  const bounds: Bounds = {
    ...limitsOf(options),
    segmentBytes: Math.min(Math.max(4096, options.segmentBytes ?? 16 * 1024 * 1024), readableBytes)
  }
  const directoryOf = (node: OpenOptions["node"]) =>
    typeof options.directory === "string" ? options.directory : options.directory(node)
  return {
    limits: bounds,
    journals: (node, except) =>
      Effect.tryPromise({
        try: () => journalsIn(files, directoryOf(node), except),
        catch: openError(directoryOf(node))
      }),
    openUnchanged: (whose) => Effect.suspend(() => makeFile(options, overlay(files).files).open(whose)),
    open: (whose) => {
      const folder = directoryOf(whose.node)
      const { journal } = whose
      const opened = async () =>
        openFolder(files, journal === undefined ? folder : await folderOf(files, folder, journal), bounds, whose)
      const text = journal === undefined ? folder : `${folder}/${folderName(journal)}`
      return Effect.map(
        Effect.acquireRelease(
          Effect.tap(
            Effect.tryPromise({ try: opened, catch: openError(text) }),
            ({ journal }) => Effect.sync(() => journal.metrics = Metrics.recorder())
          ),
          ({ journal, release }) => Effect.promise(() => journal.close().then(() => release().catch(() => undefined)))
        ),
        ({ directory, journal, pages, recovered }): Journal => ({
          recovered,
          pages,
          folder: directory,
          unsafeAppend: (frame, onDurable) => journal.append(frame, onDurable),
          append: (frame) =>
            Microtask.callback<void, AppendError>((resume) => {
              journal.append(frame, (error) => resume(error === undefined ? Effect.void : Effect.fail(error)))
            }),
          checkpoint: (bytes, upTo) =>
            Effect.catch(
              Effect.tryPromise({ try: () => journal.checkpoint(bytes, upTo), catch: (error) => error }),
              (error) => isCheckpointError(error) ? Effect.fail(error) : Effect.die(error)
            ),
          id: journal.id,
          scrub: () => journal.scrub(),
          isRepairedBy: (upTo) => journal.isRepairedBy(upTo),
          size: () => journal.size(),
          stats: () => journal.stats()
        })
      )
    }
  }
}
