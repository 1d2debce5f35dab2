/** The machines of the runbook, as folders and ports of this one. Their commands come from the page. */
import { build } from "esbuild"
import { spawn } from "node:child_process"
import { once } from "node:events"
import fs from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { expect, vi } from "vitest"
import { freePorts } from "../../benchmarks/harness/Ports.js"
import { binaries, type Server } from "../../benchmarks/suites/commit/postgres.js"
import { aliasesTo } from "../../scripts/package/manifest.mjs"

const root = fileURLToPath(new URL("../..", import.meta.url))
const token = "the-token-of-the-operator"

/** These processes end before optimized code repays its cost. */
const flags = ["--no-opt", "--single-threaded-gc", "--min-semi-space-size=16"]

type Variables = Readonly<Record<string, string | undefined>>

/** The limit only ends a test that hangs. */
export const until = <A>(check: () => A | Promise<A>): Promise<A> =>
  vi.waitFor(check, { timeout: 120_000, interval: 500 })

/** Returns a folder with `bank.js` and `synod`. As bundles they start in a third of the time. */
export const buildPrograms = async (): Promise<string> => {
  const outdir = fs.mkdtempSync(join(root, "build/runbook-"))
  await build({
    absWorkingDir: root,
    entryPoints: { bank: "test/runbook/bank.fixture.ts", main: "build/src/cli/main.js" },
    outdir,
    bundle: true,
    splitting: true,
    minifyWhitespace: true,
    platform: "node",
    format: "esm",
    alias: aliasesTo("./build/src"),
    external: ["esbuild", "lmdb", "pg"],
    banner: {
      js: `import { createRequire as requireOf } from "node:module"; const require = requireOf(import.meta.url);`
    },
    logLevel: "error"
  })
  fs.writeFileSync(
    join(outdir, "synod"),
    `#!/bin/sh\nexec "${process.execPath}" ${flags.join(" ")} "${outdir}/main.js" "$@"\n`,
    {
      mode: 0o755
    }
  )
  return outdir
}

/** The commands of each section of the pages. */
const procedures = new Map(
  ["backups", "membership", "postgresql", "runbook"].flatMap((page) =>
    fs.readFileSync(join(root, `docs/operations/${page}.md`), "utf8").split(/^## /m)
  ).map((section) => [
    /\w.*/.exec(section)![0],
    [...section.matchAll(/```sh\n(.*?)```/gs)].flatMap(([, block]) => block!.match(/^\w.*/gm) ?? [])
  ])
)

const ofAnyNode = /^(status|members|remove|backup|verify|restore)\b/

const assignmentsOf = (line: string): Variables =>
  Object.fromEntries([...line.matchAll(/\b(SYNOD_\w+)=(\S+)/g)].map(([, name, value]) => [name, value]))

export type Site = Awaited<ReturnType<typeof makeSite>>

export const makeSite = async (programs: string, database: Server | undefined, lostAfter: number) => {
  const folder = fs.mkdtempSync(join(programs, "site-"))
  const outage = join(folder, "outage")
  const mailOutage = join(folder, "mail-outage")
  const ports = new Map<string, ReadonlyArray<number>>()
  for (const machine of "abcde") {
    // each machine has a project of its own, and with it a data folder
    fs.mkdirSync(join(folder, machine))
    fs.writeFileSync(join(folder, machine, "package.json"), `{ "type": "module" }`)
    fs.writeFileSync(join(folder, machine, "bank.js"), `import "../../bank.js"`)
    ports.set(machine, await freePorts(3))
  }
  const portOf = (machine: string, port: number) => ports.get(machine)![[3000, 7000, 8080].indexOf(port)]
  /** The ports of the database servers, by their names on the page. */
  const servers = new Map(database === undefined ? [] : [["db", database.port]])
  const local = (text: string) =>
    text.replaceAll("https://bank-", "http://bank-") // on loopback the nodes need no certificates
      .replaceAll(/bank-(\w+):(\d+)/g, (_, machine, port) => `127.0.0.1:${portOf(machine, Number(port))}`)
      .replaceAll(/postgres:\/\/\w+@(\w+)\//g, (_, name) => `postgres://synod@127.0.0.1:${servers.get(name)}/`)

  const log: Array<string> = []
  const note = (who: string, text: string) => log.push(`${who}: ${text.trimEnd()}`)
  const closing = new AbortController()
  const ends: Array<Promise<unknown>> = []
  const launch = (machine: string, program: string, args: ReadonlyArray<string>, env: Variables) => {
    closing.signal.throwIfAborted()
    const child = spawn(program, args, { cwd: join(folder, machine), env })
    let output = ""
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding("utf8").on("data", (text: string) => {
        output += text
        note(machine, text)
      })
    }
    const kill = () => child.kill("SIGKILL")
    closing.signal.addEventListener("abort", kill)
    const ended = once(child, "close").then(([status]) => {
      closing.signal.removeEventListener("abort", kill)
      return { status, output }
    })
    ends.push(ended)
    return { child, ended }
  }

  const exported = assignmentsOf(local(procedures.get("Runbook")!.join(" ")))
  const running = new Map<string, ReturnType<typeof launch>>()

  const start = (machine: string, line = "") => {
    note(machine, `$ ${line}`)
    const given = { ...exported, ...assignmentsOf(local(line)) }
    running.set(
      machine,
      launch(machine, process.execPath, [...flags, "bank.js"], {
        ...given,
        SYNOD_SECRET: (given["SYNOD_PEERS"] ?? given["SYNOD_POSTGRES_URL"]) && "the secret of the bank",
        SYNOD_ADVERTISE: given["SYNOD_POSTGRES_URL"] && local(`bank-${machine}:7000`),
        SYNOD_HTTP: local(`bank-${machine}:8080`),
        SYNOD_TOKENS: JSON.stringify([{ name: "operator", token, grants: [{ role: "admin" }] }]),
        BANK_PORT: String(portOf(machine, 3000)),
        BANK_LOST_AFTER: String(lostAfter),
        BANK_OUTAGE: outage,
        BANK_MAIL_OUTAGE: mailOutage
      })
    )
  }

  const stop = async (machine: string, signal: "SIGTERM" | "SIGKILL" = "SIGTERM") => {
    note(machine, signal)
    const { child, ended } = running.get(machine)!
    running.delete(machine)
    child.kill(signal)
    // `runMain` ends with 130 if the program was only interrupted, and with 1 after a failure
    expect((await ended).status, `the exit status of ${machine}`).toBe(signal === "SIGTERM" ? 130 : null)
  }

  /** Runs a script on the machine `a`. It must succeed. */
  const shell = async (script: string, expected = 0): Promise<string> => {
    note("a", `$ ${script}`)
    const env = {
      ...exported,
      PATH: [programs, binaries() ?? [], process.env["PATH"]].flat().join(":"),
      SYNOD_TOKEN: token
    }
    const { output, status } = await launch("a", "sh", ["-ec", local(script)], env).ended
    expect(status, `${script}\n${output}`).toBe(expected)
    return output
  }

  /** The story must run each command of the section, in the order of the page. */
  const follow = async (title: string, story: (page: Page) => Promise<void>) => {
    const lines = [...procedures.get(title)!]
    const takeExports = () => {
      while (lines[0]?.startsWith("export ")) Object.assign(exported, assignmentsOf(local(lines.shift()!)))
    }
    const next = (command: string) => {
      takeExports()
      expect(lines[0], `the next command of "${title}"`).toContain(command)
      return lines.shift()!
    }
    const run: Page["run"] = (part, { check, fill = {}, status } = {}) => {
      const line = Object.entries(fill).reduce((text, [name, value]) => text.replace(name, () => value), next(part))
      const attempt = async () => {
        const output = await shell(line, status)
        if (line.endsWith("# until it prints t")) expect(output.trim(), line).toBe("t")
        check?.(output)
        return output
      }
      return line.includes("# until") ? until(attempt) : attempt()
    }
    await story({
      start: (...machines) => {
        const line = next("node bank.js")
        for (const machine of machines) start(machine, line)
      },
      run: (action, options) => run(`synod ${ofAnyNode.test(action) ? "admin" : "actors"} ${action}`, options),
      command: (part) => run(part)
    })
    takeExports()
    expect(lines, `the rest of "${title}"`).toEqual([])
  }

  const request = (machine: string, port: number, path: string, method = "GET") =>
    fetch(`http://127.0.0.1:${portOf(machine, port)}/${path}`, {
      method,
      headers: { authorization: `Bearer ${token}` }
    })

  /** Waits poll the API, because a process for each look would cost more than the rest of the test. */
  const look = async (path: string, machine = [...running.keys()][0]!) =>
    (await request(machine, 8080, `api/${path}`)).json()

  const probe = async (machine: string, path: string) => (await request(machine, 8080, path)).status

  const close = async () => {
    closing.abort()
    await Promise.all(ends)
  }

  return {
    database,
    servers,
    folder,
    outage,
    mailOutage,
    log,
    note,
    running,
    closed: closing.signal,
    start,
    stop,
    shell,
    follow,
    request,
    look,
    probe,
    close
  }
}

export interface Page {
  readonly start: (...machines: ReadonlyArray<string>) => void
  /** Runs the next command, which is not one of Synod and has this part. */
  readonly command: (part: string) => Promise<string>
  /** Repeats the command only where the page says "until". `fill` has the values of its placeholders. */
  readonly run: (
    action: string,
    options?: {
      readonly check?: (output: string) => void
      readonly fill?: Readonly<Record<string, string>>
      readonly status?: number
    }
  ) => Promise<string>
}
