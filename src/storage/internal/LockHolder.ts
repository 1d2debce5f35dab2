/**
 * The content of a lock file, and how another process learns whether its holder is alive. The first of these that can
 * tell decides:
 *
 * 1. The kernel's lock, if the other process can test the kind that the holder has (`KernelLock.ts`).
 * 2. The process id with its start time, if both run in the same PID namespace.
 * 3. The heartbeat: a holder renews the modification time of the file, and one that stops doing so has ended.
 *
 * Only the heartbeat can be wrong, because a paused process sends none. `Lock.ts` stops such a holder when it continues.
 *
 * ```
 * 4711                process id
 * 93817@3f2a...       start time and boot, or "?" without /proc
 * process             always this word
 * fcntl               the kind of lock, or "none", which also stands for a missing line
 * pid:[4026531836]    the PID namespace, or "?"
 * ```
 */
import { Buffer } from "node:buffer"
import * as fs from "node:fs"
import * as process from "node:process"
import { codeOf, type FileSystem, withFile } from "./FileSystem.js"

/** A holder counts as ended after it has missed this many heartbeats. */
const missedBeats = 10

const orUnknown = (read: () => string): string => {
  try {
    return read().trim()
  } catch {
    return "?"
  }
}

const boot = (): string => orUnknown(() => fs.readFileSync("/proc/sys/kernel/random/boot_id", "utf8"))
const namespace = (): string => orUnknown(() => fs.readlinkSync("/proc/self/ns/pid"))

/** Field 22 of /proc/pid/stat. The name in field 2 may contain spaces, and ends at the last parenthesis. */
const startOf = (pid: number): string => {
  const stat = orUnknown(() => fs.readFileSync(`/proc/${pid}/stat`, "utf8"))
  const start = stat.slice(stat.lastIndexOf(")") + 2).split(" ")[19]
  return start === undefined ? "?" : `${start}@${boot()}`
}

const isAlive = (pid: number, start: string): boolean => {
  try {
    process.kill(pid, 0)
  } catch (error) {
    if (codeOf(error) === "ESRCH") return false
  }
  const now = startOf(pid)
  return start === "?" || now === "?" || start === now
}

const kindOf = (files: FileSystem): string => files.neighbours?.lockKind() ?? "private"

/** Returns the content of this process's lock file. */
export const contentOf = (files: FileSystem, isLocked: boolean): Uint8Array => {
  const start = startOf(process.pid)
  const kind = isLocked ? kindOf(files) : "none"
  return Buffer.from(`${process.pid}\n${start}\nprocess\n${kind}\n${namespace()}\n`)
}

export interface Holder {
  /** 0 if it is unknown. */
  readonly pid: number
  /** `silent`: only its heartbeat can tell. */
  readonly is: "alive" | "silent"
}

/** Returns the process that may hold the lock of this file, or `undefined` if none does. */
export const holderOf = async (files: FileSystem, path: string): Promise<Holder | undefined> => {
  try {
    const content = Buffer.from(await files.readFile(path)).toString()
    // the file is closed immediately, which releases the locks that the checks take
    return await withFile(files, path, "r+", (fd) => judge(files, fd, content))
  } catch (error) {
    if (codeOf(error) === "ENOENT") return undefined // a later generation exists
    if (codeOf(error) === "EBUSY") return { pid: 0, is: "alive" } // on Windows, only its holder can read a locked file
    throw error
  }
}

const judge = async (files: FileSystem, fd: number, content: string): Promise<Holder | undefined> => {
  const [first, start = "?", , kind, space = "?"] = content.split("\n")
  const pid = Number(first)
  const isFree = await files.tryLock(fd)
  if (isFree === false) return { pid, is: "alive" }
  // a release empties the file, and a crash of the host may leave anything in it
  if (!Number.isSafeInteger(pid) || pid <= 0) return undefined
  const isOwnKind = isFree === true && kind === kindOf(files)
  const isLocked = isOwnKind ? false : await files.neighbours?.isLockedBy(kind || "none", fd)
  if (isLocked === false) return undefined
  if (isLocked === true || isAlive(pid, start)) return { pid, is: "alive" }
  const isVisible = start.endsWith(`@${boot()}`) && space !== "?" && space === namespace()
  return isVisible ? undefined : { pid, is: "silent" }
}

/** Sends heartbeats until the returned function is called. It resolves when the file may be closed. */
export const beat = ({ neighbours }: FileSystem, fd: number): () => Promise<void> => {
  if (neighbours === undefined) return async () => {}
  let touching: Promise<void> | undefined
  const timer = setInterval(() => {
    // a disk that fails here also fails the writes of the journal, which reports it
    touching ??= neighbours.touch(fd).catch(() => undefined).then(() => touching = undefined)
  }, neighbours.beatMillis).unref()
  return async () => {
    clearInterval(timer)
    await touching
  }
}

/** Waits for a heartbeat or another change of the file. Returns false if none comes. */
export const hasHeartbeat = async (files: FileSystem, path: string): Promise<boolean> => {
  const { neighbours } = files
  if (neighbours === undefined) return false
  // a network disk may answer from its cache unless the file is opened
  const look = () =>
    withFile(files, path, "r", neighbours.touchedAt).catch((error: unknown) => {
      if (codeOf(error) !== "ENOENT") throw error
      return NaN
    })
  const before = await look()
  for (let missed = 0; missed < missedBeats; missed++) {
    await new Promise((resolve) => setTimeout(resolve, neighbours.beatMillis))
    if (await look() !== before) return true
  }
  return false
}
