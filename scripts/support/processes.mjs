// The child processes of the checks.
import { spawn } from "node:child_process"
import { once } from "node:events"
import { createServer } from "node:net"
import process from "node:process"

const pause = (millis) => new Promise((done) => setTimeout(done, millis))

const running = new Set()

// only npm needs these certificates, and Node.js reads them at each start
const plain = () => ({ ...process.env, NODE_EXTRA_CA_CERTS: undefined })

/** Starts a program. Its `stdout` and its whole `output` grow while it runs. */
export const start = (command, args, cwd, env = plain()) => {
  const child = spawn(command, args, {
    cwd,
    env: { NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE, ...env, NO_COLOR: "1" }
  })
  const started = { child, stdout: "", output: "", isOver: false }
  running.add(child)
  child.stdin.on("error", () => {}) // the process was killed
  child.stdout.on("data", (text) => started.stdout += text)
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => started.output += text)
  started.ended = once(child, "close").then(([status, signal]) => {
    running.delete(child)
    started.isOver = true
    return status ?? signal
  })
  return started
}

export const kill = ({ child, ended }) => {
  child.kill("SIGKILL")
  return ended
}

export const stopAll = () => running.forEach((child) => child.kill("SIGKILL"))

/** Returns the standard output of a program. Throws if it fails, or does not end in time. */
export const run = async (command, args, cwd, env, millis = 1_800_000) => {
  const started = start(command, args, cwd, env)
  const timer = setTimeout(kill, millis, started)
  const status = await started.ended.finally(() => clearTimeout(timer))
  if (status !== 0) throw new Error(`${args.join(" ")} ended with ${status}:\n${started.output}`)
  return started.stdout
}

export const node = (args, cwd, millis) => run(process.execPath, args, cwd, plain(), millis)

/** Waits until `find` returns a value. Throws with the output of the processes if one ends, or after five minutes. */
export const until = async (what, processes, find) => {
  for (const end = performance.now() + 300_000;; await pause(20)) {
    const found = await find()
    if (found) return found
    if (performance.now() > end || processes.some(({ isOver }) => isOver)) {
      throw new Error(`expected ${what}:\n${processes.map(({ output }) => output.slice(-3_000)).join("\n---\n")}`)
    }
  }
}

/** The system gives none of these ports to another process, and the tests take theirs from 10,000 on. */
const [lowestPort, portCount] = [7_000, 3_000]

let nextPort = process.pid * 101

export const freePorts = async (count) => {
  const ports = []
  for (let tried = 0; ports.length < count; tried++) {
    if (tried === portCount) throw new Error(`no free port from ${lowestPort} on`)
    const port = lowestPort + nextPort++ % portCount
    const server = createServer().listen(port, "127.0.0.1")
    if (await once(server, "listening").then(() => once(server.close(), "close"), () => false)) ports.push(port)
  }
  return ports
}
