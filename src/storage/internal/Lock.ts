/**
 * Ensures that a folder has only one open journal. The holder keeps a file `LOCK.<generation>` locked in the kernel.
 *
 * Guarantee: at most one journal writes. The newest generation decides. A process takes the lock by creating the next
 * generation, which fails if another process was faster. The newest generation is never removed, so a process that read
 * an older one always notices. (The folder is small enough to be listed in one system call, which never sees half of a
 * change.)
 *
 * `LockHolder.ts` tells whether the holder is alive, whichever kind of lock each process has. Without a common kind, a
 * holder in another container may be taken for dead while it is paused. So a holder checks before and after each change
 * that its generation exists, and stops if it does not: a replaced journal acknowledges nothing more.
 *
 * Limit of this second check: a process that is paused between the check and its write, until the next holder has
 * written, can damage the data of that holder.
 */
import { Buffer } from "node:buffer"
import { randomBytes } from "node:crypto"
import { dirname } from "node:path"
import * as process from "node:process"
import { StorageLocked } from "../StorageError.js"
import { codeOf, type FileSystem, staleFile, writePromise } from "./FileSystem.js"
import { beat, contentOf, hasHeartbeat, holderOf } from "./LockHolder.js"
import { replacedFolder } from "./pinnedFolder.js"

/** The folders that journals of this thread have open. */
const heldHere = new Set<string>()

/** Generations are numbers of 16 digits, so that the names sort like the numbers. */
const lockPattern = /^LOCK\.(\d{16})$/
/** The file of a process that is taking the lock. */
const temporaryPattern = /^LOCK\..*\.tmp$/
const lockName = (generation: number): string => `LOCK.${String(generation).padStart(16, "0")}`
/** If the folder changes hands this often during an attempt, it is in use. */
const maxAttempts = 16
/** A process that was just killed keeps its lock until it has ended, so the lock is checked for half a second. */
const maxLooks = 20
const lookMillis = 25

const generations = async (files: FileSystem, folder: string): Promise<ReadonlyArray<number>> =>
  (await files.readdir(folder)).flatMap((name) => {
    const digits = lockPattern.exec(name)?.[1]
    return digits === undefined ? [] : [Number(digits)]
  }).toSorted((a, b) => a - b)

const removeIfThere = async (files: FileSystem, path: string): Promise<void> => {
  try {
    await files.unlink(path)
  } catch (error) {
    if (codeOf(error) !== "ENOENT") throw error
  }
}

export interface Claim {
  /** The file system for the holder. It rejects every change after another process has taken the folder. */
  readonly files: FileSystem
  readonly release: () => Promise<void>
}

export const acquire = async (files: FileSystem, directory: string): Promise<Claim> => {
  const folder = await files.realpath(directory)
  if (heldHere.has(folder)) throw new StorageLocked({ file: folder, pid: process.pid })
  heldHere.add(folder)
  const own = `${folder}/LOCK.${randomBytes(8).toString("hex")}.tmp`
  let fd: number | undefined
  let endBeats: (() => Promise<void>) | undefined
  try {
    fd = await files.open(own, "wx")
    const isLocked = await files.tryLock(fd)
    // the holder is checking whether it may remove this file
    if (isLocked === false) throw new StorageLocked({ file: folder, pid: 0 })
    const content = contentOf(files, isLocked === true)
    await writePromise(files, fd, content, 0)
    endBeats = beat(files, fd)
    // the journal reaches its files through `directory`, which may be a link that another program switches
    const path = `${directory}/${await take(files, folder, own)}`
    await files.unlink(own)
    return { files: guarded(files, path, content), release: () => endBeats!().then(() => release(files, folder, fd!)) }
  } catch (error) {
    heldHere.delete(folder)
    await endBeats?.()
    if (fd !== undefined) await files.close(fd).catch(() => undefined)
    await files.unlink(own).catch(() => undefined)
    throw error
  }
}

/** Makes this process's file the newest generation, and returns its name. */
const take = async (files: FileSystem, folder: string, own: string): Promise<string> => {
  let looks = 0
  let beating: string | undefined
  for (let attempt = 0; attempt < maxAttempts; attempt++) {
    const newest = (await generations(files, folder)).at(-1) ?? 0
    const before = `${folder}/${lockName(newest)}`
    const holder = newest === 0 ? undefined : await holderOf(files, before)
    // only the first look waits for a heartbeat, and the later ones see whether the holder has released the folder
    const isHeld = holder !== undefined &&
      (holder.is !== "silent" || before === beating || await hasHeartbeat(files, before))
    if (isHeld) {
      if (holder.is === "silent") beating = before
      if (++looks > maxLooks) throw new StorageLocked({ file: before, pid: holder.pid })
      await new Promise((resolve) => setTimeout(resolve, lookMillis))
      attempt = -1
      continue
    }
    const mine = newest + 1
    const path = `${folder}/${lockName(mine)}`
    try {
      await files.link(own, path)
    } catch (error) {
      if (codeOf(error) === "EEXIST") continue
      // a process that has just taken the folder found this file before it was locked, and removed it
      throw codeOf(error) === "ENOENT" ? new StorageLocked({ file: folder, pid: 0 }) : error
    }
    const now = await generations(files, folder)
    if (now.at(-1) !== mine) {
      // this generation was created and removed before we created it again, so a later one holds the lock
      await removeIfThere(files, path)
      continue
    }
    // before anything else in the folder is read: a holder that is still alive notices, and what it acknowledged before
    // is then read
    for (const old of now) if (old < mine) await removeIfThere(files, `${folder}/${lockName(old)}`)
    await sweep(files, folder, own)
    return lockName(mine)
  }
  throw new StorageLocked({ file: folder, pid: 0 })
}

/** Removes the files of processes that died while they were taking the lock. One that is still alive is refused. */
const sweep = async (files: FileSystem, folder: string, own: string): Promise<void> => {
  for (const name of await files.readdir(folder)) {
    const path = `${folder}/${name}`
    if (temporaryPattern.test(name) && path !== own && (await holderOf(files, path))?.is !== "alive") {
      await removeIfThere(files, path)
    }
  }
}

/**
 * Checks before each change that the lock file exists, and after each commit that its file still has its name. A check
 * takes a few microseconds, and a commit at least 100.
 */
const guarded = (files: FileSystem, path: string, content: Uint8Array): FileSystem => {
  const [lockInode, folderInode] = [files.inodeOf?.(path), files.inodeOf?.(dirname(path))]
  const lost = (): Error | null => {
    try {
      if (files.exists(path)) return null
      const cause = files.exists(dirname(path))
        ? "another process has taken over the folder, or has deleted files in it"
        : "another program has deleted or moved the folder"
      return Object.assign(new Error(`${cause} (${path} is gone)`), { code: "ELOCKED" })
    } catch (error) {
      return error instanceof Error ? error : new Error(String(error))
    }
  }
  /** Another store may have been moved into the place of the folder, with a lock file of the same name. */
  const assertNotReplaced = async (): Promise<void> => {
    const isSameFolder = files.inodeOf?.(dirname(path)) === folderInode
    // if copies have replaced only its files, the journal must still record what these lack
    if (!isSameFolder || Buffer.compare(await files.readFile(path), content) !== 0) throw replacedFolder(dirname(path))
  }
  const whileHeld = <A>(change: () => Promise<A>): Promise<A> => {
    const error = lost()
    if (error !== null) return Promise.reject(error)
    return files.inodeOf?.(path) === lockInode ? change() : assertNotReplaced().then(change)
  }
  const opened = new Map<number, { readonly name: string; readonly inode: bigint | undefined }>()
  const unlinked = (fd: number) => {
    const file = opened.get(fd)
    return file === undefined || files.inodeOf?.(file.name) === file.inode ? null : staleFile()
  }
  return {
    ...files,
    open: async (name, flags) => {
      if (flags === "r") return files.open(name, flags)
      if (flags !== "r+d") return whileHeld(() => files.open(name, flags))
      const inode = files.inodeOf?.(name)
      const fd = await whileHeld(() => files.open(name, flags))
      opened.set(fd, { name, inode })
      return fd
    },
    close: (fd) => {
      opened.delete(fd)
      return files.close(fd)
    },
    rename: (from, to) => whileHeld(() => files.rename(from, to)),
    unlink: (name) => whileHeld(() => files.unlink(name)),
    write: (fd, bytes, offset, length, position, done) => {
      const error = lost()
      if (error === null) files.write(fd, bytes, offset, length, position, done)
      else done(error, 0)
    },
    commit: (fd, bytes, offset, length, position, done) => {
      const error = lost()
      if (error !== null) return done(error, 0)
      files.commit(
        fd,
        bytes,
        offset,
        length,
        position,
        (error, written) => done(error ?? lost() ?? unlinked(fd), written)
      )
    }
  }
}

/**
 * Releases the lock. The lock file stays, and an empty one means that the folder is free. This needs no space, so a
 * full disk does not keep the folder locked.
 */
const release = async (files: FileSystem, folder: string, fd: number): Promise<void> => {
  try {
    await files.truncate(fd)
  } finally {
    await files.close(fd)
    heldHere.delete(folder)
  }
}
