/**
 * The file operations on the data of a node. No other module changes a data folder through `node:fs`. Tests replace the
 * operations to make one of them fail.
 */
import { Buffer } from "node:buffer"
import { randomBytes } from "node:crypto"
import * as fs from "node:fs"
import * as fsp from "node:fs/promises"
import { constants } from "node:os"
import * as nodePath from "node:path"
import process from "node:process"
import { type KernelLocks, kernelLocks } from "./KernelLock.js"
import { isNoRoom } from "./noRoom.js"

// Reads a file of any size that fits into a buffer. One call of Node reads at most 2^31 - 1 bytes, and `readFile`
// rejects larger files.

export const readWhole = async (path: string, pieceBytes = 1 << 30): Promise<Buffer> => {
  const file = await fsp.open(path, "r")
  try {
    const { size } = await file.stat()
    const buffer = Buffer.allocUnsafeSlow(size)
    let length = 0
    while (length < size) {
      const { bytesRead } = await file.read(buffer, length, Math.min(pieceBytes, size - length), length)
      if (bytesRead === 0) break // the file became shorter
      length += bytesRead
    }
    return buffer.subarray(0, length)
  } finally {
    await file.close()
  }
}

/** "r+d" opens a file for `commit`. */
export type Flags = "r" | "r+" | "r+d" | "wx" | "w" | "w+"

/** How processes with different kinds of lock notice each other. */
export interface Neighbours extends Omit<KernelLocks, "tryLock"> {
  /** The time between two heartbeats. All versions must agree on it. */
  readonly beatMillis: number
  /** Renews the modification time of a file. This needs no space. */
  readonly touch: (fd: number) => Promise<void>
  readonly touchedAt: (fd: number) => Promise<number>
}

export interface FileSystem {
  /** Creates a folder and its parents durably, for this user alone. An existing folder is closed to other users. */
  readonly mkdir: (path: string) => Promise<void>
  readonly readdir: (path: string) => Promise<ReadonlyArray<string>>
  /** Returns the path without symbolic links. */
  readonly realpath: (path: string) => Promise<string>
  /** Whether this name exists now, also as a link without a target. Throws if the system cannot tell. */
  readonly exists: (path: string) => boolean
  /** Returns the inode that has this name now, or `undefined` if the file is missing or out of reach. */
  readonly inodeOf?: (path: string) => bigint | undefined
  readonly readFile: (path: string) => Promise<Uint8Array>
  /** Reads synchronously. Returns the number of bytes, which is 0 at the end of the file. */
  readonly read: (fd: number, into: Uint8Array, position: number) => number
  /** Brings a part of a file into the page cache, outside the event loop. It never fails. */
  readonly preload?: (fd: number, position: number, length: number) => Promise<void>
  readonly open: (path: string, flags: Flags) => Promise<number>
  readonly close: (fd: number) => Promise<void>
  readonly rename: (from: string, to: string) => Promise<void>
  /** Creates a second name for a file. Fails with EEXIST if the name is taken, which makes it an atomic claim. */
  readonly link: (from: string, to: string) => Promise<void>
  readonly unlink: (path: string) => Promise<void>
  readonly fsync: (fd: number) => Promise<void>
  /** False on Windows, which refuses `fsync` for a folder that is open for reading. */
  readonly syncsFolders?: boolean
  /** Removes the content of a file. */
  readonly truncate: (fd: number) => Promise<void>
  readonly tryLock: KernelLocks["tryLock"]
  /** Absent if no other process can see the files. */
  readonly neighbours?: Neighbours
  /** May write less than requested, and may call back before it returns. */
  readonly write: (
    fd: number,
    bytes: Uint8Array,
    offset: number,
    length: number,
    position: number,
    done: (error: Error | null, written: number) => void
  ) => void
  /** Like `write`, for a file that was opened with "r+d". The written data survives a crash of the host. */
  readonly commit: FileSystem["write"]
}

const settled = (run: (done: (error: Error | null) => void) => void): Promise<void> =>
  new Promise((resolve, reject) => run((error) => error === null ? resolve() : reject(error)))

/**
 * Writes up to this size are copied into the page cache on the event loop. This takes 2-15 us, and the threadpool takes
 * 30-60 us.
 */
const copiedBytes = 65_536

const writeNow = (fd: number, bytes: Uint8Array, offset: number, length: number, position: number) => {
  try {
    return { error: null, written: fs.writeSync(fd, bytes, offset, length, position) }
  } catch (error) {
    return { error: error instanceof Error ? error : new Error(String(error)), written: 0 }
  }
}

const write: FileSystem["write"] = (fd, bytes, offset, length, position, done) => {
  if (length > copiedBytes) return fs.write(fd, bytes, offset, length, position, done)
  const { error, written } = writeNow(fd, bytes, offset, length, position)
  done(error, written)
}

const writeAndSync: FileSystem["write"] = (fd, bytes, offset, length, position, done) =>
  write(
    fd,
    bytes,
    offset,
    length,
    position,
    (error, written) => error === null ? fs.fdatasync(fd, (error) => done(error, written)) : done(error, written)
  )

/** Receives bytes that nobody looks at. */
let discarded: Uint8Array | undefined

const preload = async (fd: number, position: number, length: number): Promise<void> => {
  const into = discarded ??= new Uint8Array(1_048_576)
  for (let at = 0; at < length; at += into.length) {
    await new Promise((resolve) => fs.read(fd, into, 0, Math.min(into.length, length - at), position + at, resolve))
  }
}

/** The permissions of data, which only their user may read. */
export const modes = { file: 0o600, folder: 0o700 }

const stickyBit = 0o1000

/**
 * Takes the permissions of other users from a folder, if this user owns it. A folder such as /tmp stays as it is, and
 * so does one in a file system without permissions.
 */
export const closeToOthers = async (path: string): Promise<void> => {
  const { mode, uid } = await fsp.stat(path)
  if ((mode & 0o077) === 0 || (mode & stickyBit) !== 0 || uid !== process.geteuid?.()) return
  await fsp.chmod(path, mode & 0o7700).catch(() => undefined)
}

const isOfData = (name: string): boolean => /^(journal-|addresses\.json|lost\+found$)/.test(name)

/** The folder above a journal is closed only if nothing else is in it, since it may be a project or a home folder. */
const closeWithDataFolder = async (path: string): Promise<void> => {
  await closeToOthers(path)
  const parent = nodePath.dirname(path)
  const names = await fsp.readdir(parent).catch(() => [])
  if (names.length > 0 && names.every(isOfData)) await closeToOthers(parent)
}

const mkdir = async (files: FileSystem, path: string): Promise<void> => {
  const first = await fsp.mkdir(path, { recursive: true, mode: modes.folder })
  await closeWithDataFolder(path)
  if (first === undefined || files.syncsFolders === false) return
  // a new folder is durable once its parent is synced, so sync every parent of the new folders, from the innermost
  // outwards
  const outermost = nodePath.dirname(nodePath.resolve(first))
  for (let made = nodePath.resolve(path);; made = nodePath.dirname(made)) {
    const parent = nodePath.dirname(made)
    await syncDirectory(files, parent)
    if (parent === outermost) return
  }
}

/** `existsSync` is faster, but answers false to every error. */
const exists = (path: string): boolean => {
  try {
    return fs.existsSync(path) || fs.lstatSync(path, { throwIfNoEntry: false }) !== undefined
  } catch (error) {
    if (codeOf(error) === "ENOTDIR") return false // nothing exists below a file
    throw error
  }
}

const plain: Omit<FileSystem, "mkdir" | "open" | "commit" | "tryLock"> = {
  readdir: (path) => fsp.readdir(path),
  realpath: (path) => fsp.realpath(path),
  exists,
  inodeOf: (path) => {
    try {
      return fs.statSync(path, { bigint: true }).ino
    } catch {
      return undefined
    }
  },
  readFile: readWhole,
  read: (fd, into, position) => fs.readSync(fd, into, 0, into.length, position),
  preload,
  close: (fd) => settled((done) => fs.close(fd, (error) => done(error ?? null))),
  rename: (from, to) => fsp.rename(from, to),
  link: (from, to) => fsp.link(from, to),
  unlink: (path) => fsp.unlink(path),
  fsync: (fd) => settled((done) => fs.fsync(fd, done)),
  truncate: (fd) => settled((done) => fs.ftruncate(fd, done)),
  write
}

const heartbeats: Omit<Neighbours, keyof KernelLocks> = {
  beatMillis: 500,
  // oxlint-disable-next-line house/no-wall-clock -- other processes only look whether the time of the file changes
  touch: (fd) => settled((done) => fs.futimes(fd, new Date(), new Date(), done)),
  touchedAt: async (fd) => fs.fstatSync(fd).mtimeMs
}

const open = (path: string, flags: string | number): Promise<number> =>
  new Promise((resolve, reject) =>
    fs.open(path, flags, modes.file, (error, fd) => error === null ? resolve(fd) : reject(error))
  )

/**
 * If the system syncs each write (O_DSYNC), a commit is a single call in the threadpool. Measured with 2.4 KB: 5.5 k
 * commits/s. Writing on the event loop and then syncing gave 5.1 k, and a call for each 4.0 k. Other systems do not
 * have this flag, or it does not reach the disk (macOS).
 */
export const fileSystemOf = (platform: NodeJS.Platform, { tryLock, ...locks } = kernelLocks()): FileSystem => {
  const synced = platform === "linux" ? fs.constants.O_RDWR | fs.constants.O_DSYNC : undefined
  const files: FileSystem = {
    ...plain,
    tryLock,
    neighbours: { ...locks, ...heartbeats },
    syncsFolders: platform !== "win32",
    mkdir: (path) => mkdir(files, path),
    open: (path, flags) => open(path, flags === "r+d" ? synced ?? "r+" : flags),
    commit: synced === undefined ? writeAndSync : fs.write
  }
  return files
}

export const nodeFileSystem = fileSystemOf(process.platform)

/** One call of Node writes at most 2^31 - 1 bytes. */
const writableBytes = 1 << 30

/** Writes a whole range, in several calls if necessary. */
export const writeAll = (
  write: FileSystem["write"],
  fd: number,
  bytes: Uint8Array,
  length: number,
  position: number,
  done: (error: Error | null) => void,
  most = writableBytes
): void => {
  const from = (offset: number): void =>
    write(fd, bytes, offset, Math.min(length - offset, most), position + offset, (error, written) => {
      if (error !== null) return done(error)
      if (written <= 0) return done(Object.assign(new Error("the write made no progress"), { code: "EIO" }))
      return offset + written < length ? from(offset + written) : done(null)
    })
  from(0)
}

export const writePromise = (files: FileSystem, fd: number, bytes: Uint8Array, position: number): Promise<void> =>
  bytes.length === 0
    ? Promise.resolve()
    : settled((done) => writeAll(files.write, fd, bytes, bytes.length, position, done))

/** Opens a file, uses it and closes it. An error of the use takes precedence over one of the close. */
export const withFile = async <A>(
  files: FileSystem,
  path: string,
  flags: Flags,
  use: (fd: number) => Promise<A>
): Promise<A> => {
  const fd = await files.open(path, flags)
  let result: A
  try {
    result = await use(fd)
  } catch (error) {
    await files.close(fd).catch(() => undefined)
    throw error
  }
  await files.close(fd)
  return result
}

export const syncDirectory = (files: FileSystem, path: string): Promise<void> =>
  files.syncsFolders === false ? Promise.resolve() : withFile(files, path, "r", (fd) => files.fsync(fd))

/** Replaces a file atomically: what `write` writes appears under the name completely and durably, or not at all. */
export const replaceFileBy = async (
  files: FileSystem,
  directory: string,
  name: string,
  write: (fd: number) => Promise<void>
): Promise<void> => {
  const path = `${directory}/${name}`
  await withFile(files, `${path}.tmp`, "w", async (fd) => {
    await write(fd)
    await files.fsync(fd)
  })
  await files.rename(`${path}.tmp`, path)
  await syncDirectory(files, directory)
}

export const replaceFile = (files: FileSystem, directory: string, name: string, bytes: Uint8Array): Promise<void> =>
  replaceFileBy(files, directory, name, (fd) => writePromise(files, fd, bytes, 0))

/** The error for an open file that has lost its name. Writes to it still succeed, but no later start would find them. */
export const staleFile = (): Error =>
  Object.assign(
    new Error("another program has deleted or replaced the open file; keep such programs away from the folder"),
    { code: "ESTALE" }
  )

/** Renames a file or a folder to `<stem>.damaged-<number>`, durably, so that no start finds it. Returns the new path. */
export const setAside = async (files: FileSystem, path: string, stem = path): Promise<string> => {
  let number = 1
  while (files.exists(`${stem}.damaged-${number}`)) number++
  const aside = `${stem}.damaged-${number}`
  await files.rename(path, aside)
  for (const folder of new Set([aside, path].map((one) => nodePath.dirname(one)))) await syncDirectory(files, folder)
  return aside
}

/** Removes a file, or a folder with its content, durably. Does nothing if it does not exist. */
export const removeAll = async (path: string): Promise<void> => {
  if (!exists(path)) return
  await fsp.rm(path, { recursive: true, force: true })
  await syncDirectory(nodeFileSystem, nodePath.dirname(path))
}

/** Removes a folder if it is empty, and fails otherwise. */
export const removeEmpty = (path: string): Promise<void> => fsp.rmdir(path)

/** Returns the size of a file, and the time of its last change. */
export const statOf = (path: string): Promise<{ readonly size: number; readonly mtimeMs: number }> => fsp.stat(path)

/** A disk that cannot take this many bytes counts as full. */
const probeBytes = 65_536

/**
 * Tests whether a file could grow, by writing another one beside it. Returns the code of the refusal if there is no
 * room. The free space of the disk cannot tell, because it knows no quota.
 */
export const lackOfRoom = async (path: string): Promise<string | undefined> => {
  const probe = `${path}-probe`
  try {
    // the hole before this position takes no space, and a limit on the size of files refuses it
    const position = process.platform === "linux" ? fs.statSync(path, { throwIfNoEntry: false })?.size ?? 0 : 0
    // zeros would take no space on a disk that compresses
    await withFile(
      nodeFileSystem,
      probe,
      "w",
      (fd) => writePromise(nodeFileSystem, fd, randomBytes(probeBytes), position)
    )
    return undefined
  } catch (error) {
    return isNoRoom(codeOf(error)) ? codeOf(error) : undefined
  } finally {
    await fsp.unlink(probe).catch(() => undefined)
  }
}

/** The names of the system's error numbers. Native code on Windows reports those of Win32. */
const errorNames: ReadonlyMap<number, string> = new Map(
  process.platform === "win32"
    ? [[5, "EACCES"], [28, "ENOSPC"], [39, "ENOSPC"], [112, "ENOSPC"], [223, "EFBIG"], [1295, "EDQUOT"]]
    : Object.entries(constants.errno).toReversed().map(([name, number]) => [number, name])
)

/**
 * Returns the name of a system error, such as `ENOSPC`. LMDB gives the number as the code. Node.js gives only the
 * negative number for an error that libuv does not know, and a used-up quota is one of these.
 */
export const codeOf = (error: unknown): string => {
  if (typeof error !== "object" || error === null) return "EUNKNOWN"
  const code = "code" in error ? error.code : undefined
  if (typeof code === "number") return errorNames.get(code) ?? String(code)
  const name = typeof code === "string" ? code : "EUNKNOWN"
  const isUnnamed = /unknown/i.test(name) && "errno" in error
  return (isUnnamed ? errorNames.get(-Number(error.errno)) : undefined) ?? name
}
