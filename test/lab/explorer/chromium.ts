/** Runs a headless Chromium by its command line. */
import { spawn } from "node:child_process"
import { accessSync, constants } from "node:fs"
import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { delimiter, join } from "node:path"
import process from "node:process"

const isProgram = (path: string): boolean => {
  try {
    accessSync(path, constants.X_OK)
    return true
  } catch {
    return false
  }
}

/** SYNOD_CHROMIUM, or the first of the usual names on the PATH. Undefined if none is found. */
export const chromium: string | undefined = [
  process.env["SYNOD_CHROMIUM"] ?? "",
  ...["chromium", "chromium-browser", "google-chrome"].flatMap((name) =>
    (process.env["PATH"] ?? "").split(delimiter).map((folder) => join(folder, name))
  )
].find((path) => path !== "" && isProgram(path))

/** Added to the name of a test group, so that a report shows why its tests did not run. */
export const skipped = chromium === undefined ? " (skipped: no chromium here)" : ""

const options = [
  "--headless",
  "--no-sandbox",
  "--disable-gpu",
  "--disable-quic",
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
  "--disable-dev-shm-usage",
  "--enable-logging=stderr",
  "--window-size=1280,800",
  "--dump-dom"
]

export interface Page {
  readonly dom: string
  /** The output of its scripts, including errors. */
  readonly console: ReadonlyArray<string>
}

/**
 * Opens a page of a server, and returns the document after some seconds of the page's own time. `load` waits for
 * everything that the page loads instead, in real time.
 */
export const visit = async (url: string, until: "load" | "seconds" = "seconds"): Promise<Page> => {
  const profile = await mkdtemp(join(tmpdir(), "synod-visit-"))
  try {
    const time = until === "load" ? [] : ["--virtual-time-budget=5000"]
    const { stderr, stdout } = await run([...options, ...time, `--user-data-dir=${profile}`, url])
    return { dom: stdout, console: stderr.split("\n").filter((line) => line.includes("CONSOLE")) }
  } finally {
    await rm(profile, { recursive: true, force: true, maxRetries: 5 })
  }
}

const run = (args: ReadonlyArray<string>): Promise<{ readonly stdout: string; readonly stderr: string }> =>
  new Promise((resolve, reject) => {
    const child = spawn(chromium!, args, { stdio: ["ignore", "pipe", "pipe"], timeout: 50_000, killSignal: "SIGKILL" })
    let stdout = ""
    let stderr = ""
    child.stdout.setEncoding("utf8").on("data", (text: string) => {
      stdout += text
    })
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      stderr += text
    })
    child.on("error", reject)
    child.on(
      "close",
      (status, signal) =>
        status === 0
          ? resolve({ stdout, stderr })
          : reject(new Error(`chromium ended with ${status ?? signal}: ${stderr.slice(-2000)}`))
    )
  })
