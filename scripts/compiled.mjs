// Keeps the code that V8 compiles while a command runs, so that the command starts faster. The build runs it.
// usage: node scripts/compiled.mjs check|node
import { once } from "node:events"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { createServer } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import v8 from "node:v8"

const folder = new URL("../dist/cli/", import.meta.url)
const command = process.argv[2]
// compiled code is valid only with the same flags, and a command loads it before it sets any
v8.setFlagsFromString = () => {}
const { load } = await import(new URL("compiled.js", folder).href)
const { run, script } = load(command)
const synod = (...words) => run([process.execPath, "synod", command, ...words])

const check = async () => {
  const checks = [["two-phase-commit", "--resource-managers", "5"], ["paxos"], ["linearizable-register"]]
  for (const words of checks) await synod(...words, "--json")
}

/** Returns two free addresses on the loopback interface. */
const freeAddresses = async () => {
  const servers = [createServer(), createServer()]
  await Promise.all(servers.map((server) => once(server.listen(0, "127.0.0.1"), "listening")))
  const addresses = servers.map((server) => `127.0.0.1:${server.address().port}`)
  await Promise.all(servers.map((server) => once(server.close(), "close")))
  return addresses
}

/** Runs a cluster of one member until it has answered a put. */
const node = async () => {
  for (const name of Object.keys(process.env)) if (name.startsWith("SYNOD_")) delete process.env[name]
  const data = mkdtempSync(join(tmpdir(), "synod-build-"))
  process.once("exit", () => rmSync(data, { recursive: true, force: true, maxRetries: 5 }))
  const [listen, http] = await freeAddresses()
  void synod("--id", "a", "--listen", listen, "--peers", `a=${listen}`, "--http", http, "--data", data)
  const put = () => fetch(`http://${http}/kv/key`, { method: "PUT", body: "value" }).then(({ ok }) => ok, () => false)
  for (let tries = 0; tries < 100 && !await put(); tries++) await new Promise((resolve) => setTimeout(resolve, 100))
}

// a machine that permits no sockets keeps less code
await (command === "check" ? check() : node().catch(() => {}))
writeFileSync(new URL(`${command}.cjs.code`, folder), script.createCachedData())
process.exit(0)
