// Runs nodes on Bun and on Deno.
import { deepEqual, equal, match } from "node:assert/strict"
import { cpSync, mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { loadPostgres } from "../support/postgres.mjs"
import { freePorts, kill, run, start, until } from "../support/processes.mjs"

/** The packages of their makers. docs/guide/getting-started.md names these versions. */
const packages = ["bun@1.5.0", "deno@2.9.6"]

/** Returns the command of each runtime. */
const install = async (folder) => {
  mkdirSync(folder)
  writeFileSync(join(folder, "package.json"), "{}")
  // their scripts put the program for this system in its place
  await run("npm", ["install", ...packages, "--ignore-scripts=false", "--no-audit", "--no-fund"], folder, process.env)
  const program = (name) => join(folder, "node_modules", name, name === "bun" ? "bin/bun.exe" : "deno")
  return { Bun: [program("bun"), "--no-install"], Deno: [program("deno"), "run", "-A", "--cached-only"] }
}

const launch = ([command, ...args], folder, variables) =>
  start(command, [...args, "host.mjs"], folder, { ...process.env, DENO_NO_UPDATE_CHECK: "1", ...variables })

/** Starts host.mjs. Returns its process, with the addresses of its two gateways. */
const host = async (...given) => {
  const started = launch(...given)
  const [, ...ports] = await until("the ports", [started], () => /^ports (\d+) (\d+)$/m.exec(started.stdout))
  return Object.assign(started, { urls: ports.map((port) => `http://127.0.0.1:${port}`) })
}

const deposit = async (url) => {
  const headers = { "content-type": "application/json", "synod-timeout": "60000" }
  return (await fetch(`${url}/Account/ann/Deposit`, { method: "POST", headers, body: "{}" })).json()
}

/** Stops a host while each gateway has a stream and a WebSocket. A stream that is cut off rejects its text. */
const stopWithStreams = async (node) => {
  const responses = await Promise.all(node.urls.map((url) => fetch(`${url}/Account/ann/Balance/watch`)))
  deepEqual(responses.map(({ status }) => status), [200, 200])
  const texts = Promise.allSettled(responses.map((response) => response.text()))
  for (const url of node.urls) {
    const socket = new WebSocket(`${url.replace("http", "ws")}/socket`)
    await until("an answer to a WebSocket", [node], () => socket.readyState !== WebSocket.CONNECTING)
    equal(socket.readyState, WebSocket.OPEN, node.output)
  }

  node.child.kill("SIGTERM")
  await until("a stop with open streams", [], () => node.isOver)
  deepEqual((await texts).map(({ status }) => status), ["fulfilled", "fulfilled"], node.output)
}

const isRefused = async (...given) => {
  const second = launch(...given)
  await until("the end of a second process", [], () => second.isOver || second.stdout.includes("ports"))
  match(second.output, /StorageLocked/)
}

/** The folder changes hands with Node.js, whose lock is of another kind. */
const onFolder = async (runtime, folder, name) => {
  const variables = { SYNOD_DATA: `data-${name}` }
  const first = await host(runtime, folder, variables)
  deepEqual([await deposit(first.urls[0]), await deposit(first.urls[1])], [1, 2])
  await isRefused(runtime, folder, variables)
  await isRefused([process.execPath], folder, variables)
  await kill(first)

  const onNode = await host([process.execPath], folder, variables)
  equal(await deposit(onNode.urls[0]), 3)
  await isRefused(runtime, folder, variables)
  await kill(onNode)

  const restarted = await host(runtime, folder, variables)
  equal(await deposit(restarted.urls[0]), 4)
  await stopWithStreams(restarted)
}

/** Two nodes share the actor, so one of them calls the other. */
const onPostgres = async (runtime, folder, { port, username }, schema) => {
  const nodes = []
  for (const listen of await freePorts(2)) {
    nodes.push(
      await host(runtime, folder, {
        SYNOD_POSTGRES_URL: `postgres://${username}@127.0.0.1:${port}/postgres`,
        SYNOD_POSTGRES_SCHEMA: schema,
        SYNOD_CREATE: "true",
        SYNOD_ADVERTISE: `127.0.0.1:${listen}`,
        SYNOD_LISTEN: `127.0.0.1:${listen}`
      })
    )
  }
  deepEqual([await deposit(nodes[0].urls[0]), await deposit(nodes[1].urls[0])], [1, 2])
  await stopWithStreams(nodes[0])
  equal(await deposit(nodes[1].urls[0]), 3)
  await kill(nodes[1])
}

/** Without the hooks of Node.js, a simulation could pass although its program does real work. */
const refusesSimulations = async ([command, ...args], folder) => {
  const program = `
    import { Effect } from "effect"
    import { Deterministic } from "synod/lab"
    const simulate = () => Effect.runPromise(Deterministic.run(Effect.void, { seed: 1 })).catch(String)
    console.log(await simulate(), await simulate())`
  writeFileSync(join(folder, "simulation.mjs"), program)
  match(await run(command, [...args, "simulation.mjs"], folder), /need Node\.js[^]*need Node\.js/)
}

export const otherRuntimes = async (folder, tools) => {
  const runtimes = await install(tools)
  const postgres = await (await loadPostgres()).start()
  try {
    cpSync(join(import.meta.dirname, "host.mjs"), join(folder, "host.mjs"))
    for (const [name, runtime] of Object.entries(runtimes)) {
      console.log(name)
      await refusesSimulations(runtime, folder)
      await onFolder(runtime, folder, name)
      await onPostgres(runtime, folder, postgres, name.toLowerCase())
    }
  } finally {
    postgres.stop()
  }
  return packages.join(" and ")
}
