/** Runs the command `synod` in its own process. */
import { beforeAll, vi } from "@effect/vitest"
import { spawn } from "node:child_process"
import { join } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { childFlags } from "../flags.js"
import { repository } from "../repository.js"

/** The compiled command. SYNOD_MAIN names another build. */
export const built = process.env["SYNOD_MAIN"] ?? fileURLToPath(new URL("../../dist/cli/main.js", import.meta.url))

/** The script of the checkout builds the command when src is newer. */
const main = built === join(repository, "dist/cli/main.js") ? join(repository, "scripts/synod.mjs") : built

export interface Ended {
  readonly status: number | null
  readonly stdout: string
  readonly stderr: string
}

interface RunOptions {
  readonly env?: { readonly [name: string]: string }
  readonly timeout?: number
}

/** Runs `synod` to its end. Needs `buildFirst`. */
export const synod = (args: ReadonlyArray<string>, options: RunOptions = {}): Promise<Ended> =>
  run(process.execPath, [...childFlags, built, ...args], options)

/**
 * Runs the command as a function of this process, which costs a fraction of a start. Run one command at a time.
 * Signals, standard input, `-` as an output, and threads need `synod`.
 */
export const call = async (args: ReadonlyArray<string>): Promise<Ended> => {
  const { run } = await import("../../src/cli/internal/commandLine.js")
  const written = { stdout: "", stderr: "" }
  const spies = (["stdout", "stderr"] as const).map((name) =>
    vi.spyOn(process[name], "write").mockImplementation((text) => {
      written[name] += typeof text === "string" ? text : Buffer.from(text).toString()
      return true
    })
  )
  try {
    const status = await run([process.execPath, "synod", ...args])
    return { status, ...written }
  } finally {
    for (const spy of spies) spy.mockRestore()
  }
}

/** Puts the command before the words of an action on an application. */
export const operating = (...words: ReadonlyArray<string>): ReadonlyArray<string> => [
  /^(status|members|add|remove|replace|backup|verify|restore)$/.test(words[0]!) ? "admin" : "actors",
  ...words
]

/** Runs a program to its end. */
export const run = (program: string, args: ReadonlyArray<string>, options: RunOptions = {}): Promise<Ended> =>
  new Promise((resolve, reject) => {
    const child = spawn(program, args, {
      stdio: ["ignore", "pipe", "pipe"],
      env: { ...process.env, ...options.env },
      timeout: options.timeout ?? 120_000,
      killSignal: "SIGKILL"
    })
    let stdout = ""
    let stderr = ""
    child.stdout.setEncoding("utf8").on("data", (text: string) => {
      stdout += text
    })
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      stderr += text
    })
    child.on("error", reject)
    child.on("close", (status) => resolve({ status, stdout, stderr }))
  })

let build: Promise<Ended> | undefined

/** Builds the command before the tests of a file, so that no test of them pays for it with its own time. */
export const buildFirst = (): void =>
  beforeAll(async () => {
    const { status, stderr } = await (build ??= run(process.execPath, [main, "--version"], { timeout: 280_000 }))
    if (status !== 0) throw new Error(`the command does not run: ${stderr}`)
  }, 300_000)

/** Bad input: exit status 2, nothing on standard output, and one line on standard error. */
export const refusal = ({ status, stderr, stdout }: Ended): string => {
  const lines = stderr.split("\n").filter((line) => line !== "")
  return status === 2 && stdout === "" && lines.length === 1
    ? lines[0]!
    : `not a refusal: status ${status}, standard output ${JSON.stringify(stdout)}, standard error ${
      JSON.stringify(stderr)
    }`
}
