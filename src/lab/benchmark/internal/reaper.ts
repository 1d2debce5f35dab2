/**
 * A temporary folder, and a small process that kills the nodes and removes that folder when its standard input closes.
 * The system closes that pipe however this process ends, so even a SIGKILL leaves nothing, also no node that is paused
 * or spins.
 */
import { type ChildProcess, spawn } from "node:child_process"
import { mkdtempSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"

export interface Reaper {
  readonly folder: string
  /** Takes charge of a detached process, and of those that it starts. */
  readonly adopt: (child: ChildProcess) => void
  readonly close: () => Promise<void>
}

/** Each line of its input lists the processes that run now. A negative id names a whole group. */
const program = `
let pids = []
require("node:readline").createInterface(process.stdin).on("line", (line) => pids = JSON.parse(line)).on("close", () => {
  for (const pid of pids) try { process.kill(process.platform === "win32" ? pid : -pid, "SIGKILL") } catch {}
  const remove = (tries) => {
    try { require("node:fs").rmSync(process.argv[1], { recursive: true, force: true }) }
    catch { if (tries > 0) setTimeout(remove, 100, tries - 1) }
  }
  setTimeout(remove, pids.length > 0 ? 100 : 0, 50)
})`

/** Resolves when a process has ended, or could not start. */
export const ended = (child: ChildProcess): Promise<void> =>
  new Promise((resolve) => {
    if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return resolve()
    child.once("exit", () => resolve())
  })

export const startReaper = (parent = tmpdir()): Reaper => {
  const folder = mkdtempSync(join(parent, "synod-bench-"))
  // Ctrl-C does not reach a detached process
  const reaper = spawn(process.execPath, ["-e", program, folder], {
    detached: true,
    stdio: ["pipe", "ignore", "ignore"],
    env: { ...process.env, NODE_OPTIONS: undefined }
  })
  reaper.stdin.on("error", () => {}) // a node may end after the reaper
  const children = new Set<ChildProcess>()
  const list = () => reaper.stdin.write(`${JSON.stringify([...children].flatMap(({ pid }) => pid ?? []))}\n`)
  const close = async () => {
    reaper.stdin.end()
    await Promise.all([reaper, ...children].map(ended))
  }
  const adopt = (child: ChildProcess) => {
    children.add(child)
    list()
    child.once("exit", () => {
      try {
        process.kill(-child.pid!, "SIGKILL")
      } catch {
        // it has left no process of its own
      }
      children.delete(child)
      list()
    })
  }
  return { folder, adopt, close }
}
