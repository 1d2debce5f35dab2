// Synod inside the real Next.js and Fastify. Their application is in the folder `frameworks`.
import assert from "node:assert/strict"
import { cpSync, existsSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { root } from "../package/manifest.mjs"
import { installed } from "../support/applications.mjs"
import { loadPostgres } from "../support/postgres.mjs"
import { freePorts, kill, node, run, start, until } from "../support/processes.mjs"

const packages = ["next@16.5.3", "react@19.3.1", "react-dom@19.3.1", "fastify@5.12.10", "@fastify/websocket@11.3.8"]

const next = "node_modules/next/dist/bin/next"

const env = { ...process.env, NEXT_TELEMETRY_DISABLED: "1" }

/** `home` is an empty folder without `node_modules` above it, so that the standalone output finds only its own packages. */
export const frameworks = async (home, tarball) => {
  const app = await installed(join(home, "app"), tarball)
  await run(
    "npm",
    ["install", ...packages, "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund"],
    app,
    env
  )
  return checkFrameworks(home, app)
}

const checkFrameworks = async (home, app) => {
  cpSync(new URL("frameworks", import.meta.url), app, { recursive: true })
  await node(["fastify.js"], app, 120_000)

  const manual = readFileSync(join(root, "docs/guide/node.md"), "utf8")
  writeFileSync(join(app, "next.config.mjs"), /^\/\/ next\.config\.ts\n[^`]+/m.exec(manual)[0])
  await run(process.execPath, [next, "build"], app, env)
  const standalone = join(home, "standalone")
  renameSync(join(app, ".next/standalone"), standalone)

  const data = join(home, "data")
  await expectCounts([next, "start", "--hostname", "127.0.0.1"], app, { SYNOD_DATA: data, SYNOD_CREATE: "true" }, 1)
  await expectCounts(["server.js"], standalone, { SYNOD_DATA: data }, 3)

  const postgres = await loadPostgres()
  if (postgres.binaries() === undefined) return "SKIPPED on PostgreSQL, which is not installed"
  // the manual says that only a folder needs the files of its recipe
  for (const name of ["lmdb", "fs-native-extensions"]) {
    rmSync(join(standalone, "node_modules", name), { recursive: true })
  }
  const server = await postgres.start()
  try {
    const SYNOD_POSTGRES_URL = `postgres://${server.username}@127.0.0.1:${server.port}/postgres`
    await expectCounts(["server.js"], standalone, {
      SYNOD_POSTGRES_URL,
      SYNOD_CREATE: "true",
      SYNOD_LISTEN: "127.0.0.1:0"
    }, 1)
  } finally {
    server.stop()
  }
  assert(!existsSync(join(standalone, "data")))
  return "Fastify, and Next.js on a folder and on PostgreSQL"
}

/** Counts through a route, and then through a page. */
const expectCounts = async (args, folder, settings, first) => {
  const [port] = await freePorts(1)
  const server = start(process.execPath, args, folder, { ...env, ...settings, HOSTNAME: "127.0.0.1", PORT: port })
  const url = `http://127.0.0.1:${port}`
  await until("a server", [server], () => fetch(`${url}/nothing`).catch(() => undefined))
  for (const [path, method, count] of [["/count", "POST", first], ["/", "GET", first + 1]]) {
    const text = await (await fetch(url + path, { method })).text()
    assert(text.includes(`count ${count}`), `${args.join(" ")}: expected ${count} at ${path}:\n${server.output}`)
  }
  await kill(server)
}
