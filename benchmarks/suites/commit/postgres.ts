/**
 * Private PostgreSQL servers for tests and benchmarks: a cluster in a temporary folder, on a free loopback port, that
 * prepares transactions.
 */
import { execFileSync, spawn, spawnSync } from "node:child_process"
import { chownSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, realpathSync } from "node:fs"
import { renameSync, rmSync } from "node:fs"
import { delimiter, dirname, join } from "node:path"
import process from "node:process"
import { temporaryFolder } from "../../harness/Machine.js"
import { freePort } from "../../harness/Ports.js"

const versions = "/usr/lib/postgresql" // where Debian keeps them, out of the PATH

/** Returns the folder of PostgreSQL's programs, or undefined if it is not installed. `SYNOD_POSTGRES_BIN` chooses it. */
export const binaries = (): string | undefined => {
  const chosen = process.env["SYNOD_POSTGRES_BIN"]
  if (chosen !== undefined && chosen !== "") return chosen
  const newest = existsSync(versions)
    ? readdirSync(versions).toSorted((a, b) => Number(b) - Number(a)).map((version) => join(versions, version, "bin"))
    : []
  const found = [...(process.env["PATH"] ?? "").split(delimiter), ...newest].find((folder) =>
    folder !== "" && existsSync(join(folder, "initdb")) && existsSync(join(folder, "pg_ctl"))
  )
  return found && dirname(realpathSync(join(found, "initdb"))) // the PATH may have links to only some of them
}

export const requires = {
  installed: () => binaries() !== undefined,
  hint: "PostgreSQL is not installed (Debian: postgresql)"
}

/** "15.13"; empty if it is not installed. */
export const version = (): string => {
  const folder = binaries()
  const said = folder && spawnSync(join(folder, "postgres"), ["--version"], { encoding: "utf8" }).stdout
  return /\d+(\.\d+)?/.exec(said ?? "")?.[0] ?? ""
}

/** The server refuses root: then it runs as nobody. */
const nobody = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : {}

/**
 * Fills the empty folder `data` for a new server. `initdb` takes nine times as long as a copy, so its first result is
 * kept in the folder `POSTGRES_TEMPLATES`, if that is set.
 */
const initialize = (data: string, programs: string, initdb: () => void): void => {
  const templates = process.env["POSTGRES_TEMPLATES"]
  if (templates === undefined || templates === "") return initdb()
  const template = join(templates, encodeURIComponent(programs))
  // unlike `cpSync`, this keeps the owner of the files
  const copy = (from: string, to: string): void => void execFileSync("cp", ["-a", `${from}/.`, to])
  if (existsSync(template)) return copy(template, data)
  initdb()
  mkdirSync(templates, { recursive: true })
  const draft = mkdtempSync(`${template}-`)
  copy(data, draft)
  try {
    renameSync(draft, template)
  } catch (error) {
    rmSync(draft, { recursive: true })
    if (!existsSync(template)) throw error // otherwise another process was faster
  }
}

/** A server that was started. */
export interface Server {
  readonly host: string
  readonly port: number
  readonly username: string
  /** The id of its first process. */
  readonly pid: () => number
  /** Kills the server and its children immediately, like a power failure. */
  readonly kill: () => void
  /** Pauses all its processes until `resume`. Its connections stay open. */
  readonly pause: () => void
  readonly resume: () => void
  /** Starts the server again after `kill`. Returns when it accepts connections. */
  readonly restart: () => void
  /** Ends it, and removes its files. */
  readonly stop: () => void
}

/**
 * Starts a server. `prepared`: how many transactions it prepares at a time. `folder`: where its own folder is made.
 * `standbyOf`: the server that it copies and follows. Throws if a program fails, with its output.
 */
export const start = async (
  options: {
    readonly prepared?: number
    readonly fsync?: boolean
    readonly folder?: string
    readonly standbyOf?: Server
    /** A server whose files it copies, to start as a primary on the same timeline. */
    readonly copyOf?: Server
    /** Further settings, each as `name=value` without blanks. */
    readonly settings?: ReadonlyArray<string>
  } = {}
): Promise<Server> => {
  const folder = binaries()
  if (folder === undefined) throw new Error("PostgreSQL is not installed")
  const home = options.folder === undefined
    ? temporaryFolder("postgres")
    : mkdtempSync(join(options.folder, "postgres-"))
  const data = join(home, "data")
  mkdirSync(data, { mode: 0o700 })
  for (const path of [home, data]) if (nobody.uid !== undefined) chownSync(path, nobody.uid, nobody.gid)
  const lock = join(data, "postmaster.pid")
  const run = (program: string, args: ReadonlyArray<string>): void => {
    // its children would keep pipes open
    const { error, status } = spawnSync(join(folder, program), args, { ...nobody, cwd: home, stdio: "ignore" })
    const log = join(home, "log")
    if (status !== 0) {
      const said = existsSync(log) ? readFileSync(log, "utf8").slice(-2_000) : String(error ?? `status ${status}`)
      throw new Error(`${program} failed: ${said}`)
    }
  }
  const port = await freePort()
  const settings = [
    `-p ${port}`,
    "-c listen_addresses=127.0.0.1",
    "-c unix_socket_directories=",
    `-c max_prepared_transactions=${options.prepared ?? 64}`,
    options.fsync === true ? "-c fsync=on" : "-c fsync=off -c synod.may_lose_commits=on",
    ...(options.settings ?? []).map((setting) => `-c ${setting}`)
  ]
  const control = (...args: ReadonlyArray<string>): void => run("pg_ctl", ["-D", data, "-w", "-t", "60", ...args])
  const begin = (): void => control("-l", join(home, "log"), "-o", settings.join(" "), "start")
  const original = options.standbyOf ?? options.copyOf
  if (original === undefined) {
    const args = ["-D", data, "-U", "synod", "-A", "trust", "-E", "UTF8", "--locale=C", "--no-sync"]
    initialize(data, folder, () => run("initdb", args))
  } else {
    const source = ["-h", original.host, "-p", String(original.port), "-U", "synod"]
    run("pg_basebackup", ["-D", data, ...source, ...options.standbyOf ? ["-R"] : [], "-c", "fast", "--no-sync"])
  }
  begin()
  // this process may be killed: then the standard input of the shell closes
  const end = "cat >/dev/null; [ -d \"$1\" ] && \"$0\" -D \"$1/data\" -m immediate stop >/dev/null 2>&1; rm -rf \"$1\""
  const leash = spawn("sh", ["-c", end, join(folder, "pg_ctl"), home], {
    ...nobody,
    stdio: ["pipe", "ignore", "ignore"]
  })
  leash.unref()
  const pid = (): number => Number(readFileSync(lock, "utf8").split("\n")[0])
  const signal = (name: NodeJS.Signals): void => {
    const first = pid()
    const children = readFileSync(`/proc/${first}/task/${first}/children`, "utf8").split(" ").filter((id) => id !== "")
    process.kill(first, name)
    for (const id of children) {
      try {
        process.kill(Number(id), name)
      } catch {
        // the backend of a client that has just left may have ended
      }
    }
  }
  return {
    host: "127.0.0.1",
    port,
    username: "synod",
    pid,
    kill: () => {
      signal("SIGKILL")
      rmSync(lock) // the dead process stays visible until its parent has waited for it
    },
    pause: () => signal("SIGSTOP"),
    resume: () => signal("SIGCONT"),
    restart: begin,
    stop: () => {
      control("-m", "immediate", "stop")
      rmSync(home, { recursive: true, force: true })
      leash.stdin.end()
    }
  }
}
