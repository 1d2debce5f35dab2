/**
 * Locks that the kernel keeps for an open file. A lock ends when the file is closed, and at the latest with the
 * process. It works between threads, PID namespaces and network namespaces, and on network disks with locks also
 * between hosts. Node has no function for this.
 *
 * Linux has two kinds, which do not conflict with each other: the package `fs-native-extensions` locks with `fcntl`,
 * and the command `flock` with the system call of that name. A process takes the first kind that it has.
 */
import { spawn } from "node:child_process"
import * as fs from "node:fs"
import process from "node:process"
import { requireNative } from "./native.js"

type TryLock = (fd: number) => boolean

export interface KernelLocks {
  /**
   * Locks a file that is open for writing, until it is closed. Returns false if another open file has a lock of the
   * same kind, and `undefined` if locks are not supported.
   */
  readonly tryLock: (fd: number) => Promise<boolean | undefined>
  /** Returns the kind of lock that `tryLock` takes. */
  readonly lockKind: () => string
  /** Whether another open file has a lock of another kind. Returns `undefined` if this process cannot tell. */
  readonly isLockedBy: (kind: string, fd: number) => Promise<boolean | undefined>
}

/** The package has no binary for musl, and a bundler may leave it out. */
const loadPackage = (): TryLock | undefined => {
  // it calls functions of libuv that Deno and older versions of Bun lack, and such a call ends the process
  if ("deno" in process.versions || "bun" in process.versions) return undefined
  try {
    return (requireNative("fs-native-extensions") as { readonly tryLock: TryLock }).tryLock
  } catch {
    return undefined
  }
}

/**
 * Uses `flock` of util-linux or BusyBox, which locks the file that it inherits. The lock stays with the file, which is
 * open here too.
 */
const byCommand = (name: string, fd: number): Promise<boolean | undefined> =>
  new Promise((resolve) => {
    const command = spawn(name, ["-n", "3"], { stdio: ["ignore", "ignore", "ignore", fd] })
    command.on("error", () => resolve(undefined))
    command.on("close", (status) => resolve(status === 0 ? true : status === 1 ? false : undefined))
  })

/**
 * Linux lists the locks of the package in every container. A file that is not listed may still be locked: some file
 * systems report another device than the list has, and the locks of other hosts are missing.
 */
const isListed = (fd: number): boolean => {
  try {
    const { dev, ino } = fs.fstatSync(fd, { bigint: true })
    const [major, minor] = [(dev >> 8n) & 0xfffn, (dev & 0xffn) | ((dev >> 12n) & 0xfff00n)]
    const file = `${major.toString(16).padStart(2, "0")}:${minor.toString(16).padStart(2, "0")}:${ino}`
    return new RegExp(`OFDLCK .* ${file} `).test(fs.readFileSync("/proc/locks", "utf8"))
  } catch {
    return false
  }
}

/** Tests replace the package or the command, to act as a process that lacks it. */
export const kernelLocks = (load = loadPackage, command = "flock"): KernelLocks => {
  /** Loaded for the first lock, so programs that open no folder do not need it. */
  let loaded: { readonly tryLock: TryLock | undefined } | undefined
  const native = () => (loaded ??= { tryLock: load() }).tryLock
  return {
    tryLock: async (fd) => {
      const tryLock = native()
      if (tryLock === undefined) return byCommand(command, fd)
      try {
        return tryLock(fd)
      } catch {
        return undefined
      }
    },
    lockKind: () => native() === undefined ? "flock" : process.platform === "linux" ? "fcntl" : process.platform,
    isLockedBy: async (kind, fd) => {
      if (kind !== "flock") return kind === "fcntl" && isListed(fd) ? true : undefined
      const isFree = await byCommand(command, fd)
      return isFree === undefined ? undefined : !isFree
    }
  }
}
