/**
 * Three processes of `synod node`, with defaults unless options say otherwise.
 */
import { type ChildProcess, fork } from "node:child_process"
import { rmSync } from "node:fs"
import { join } from "node:path"
import { temporaryFolder } from "../../harness/Machine.js"
import { freePorts } from "../../harness/Ports.js"
import * as Dialects from "../replicated/dialects.js"
import { commandOf, nodes } from "../replicated/processes.js"
import { json, type Store, until } from "./Store.js"

interface Status {
  readonly node: string
  readonly leader: string | null
  readonly term: number
  readonly applied: number
  readonly commitIndex: number
  readonly members: ReadonlyArray<{ readonly node: string; readonly role: string }>
}

const killed = (child: ChildProcess): Promise<void> =>
  new Promise((resolve) => {
    if (child.exitCode !== null || child.signalCode !== null) return resolve()
    child.once("exit", () => resolve())
    child.kill("SIGKILL")
  })

const longestTurn = (child: ChildProcess): Promise<number> =>
  new Promise((resolve, reject) => {
    const gone = (code: number | null): void => reject(new Error(`a member ended with ${code}`))
    child.once("exit", gone).once("message", (millis) => {
      child.off("exit", gone)
      resolve(millis as number)
    })
    child.send("turns")
  })

export const startNodes = async (options: ReadonlyArray<string>): Promise<Store> => {
  const folder = temporaryFolder("state")
  const ports = await freePorts(6)
  const start = (i: number): ChildProcess => {
    const [program, ...given] = commandOf(i, folder, ports)
    return fork(program!, [...given, ...options], {
      execArgv: ["--import", new URL("turns.js", import.meta.url).href],
      stdio: ["ignore", "ignore", "ignore", "ipc"]
    })
  }
  const members = nodes.map((_, i) => start(i))
  const clientPorts = ports.slice(3)
  const status = (i: number): Promise<Status> => json(clientPorts[i]!, "/status")
  const leading = () =>
    until(async () => {
      const { leader, term } = await Promise.any(nodes.map((_, i) => status(i)))
      return leader === null ? undefined : { leader: nodes.indexOf(leader), term }
    })
  return {
    dialect: Dialects.synod,
    ports: clientPorts,
    pid: (i) => members[i]!.pid!,
    standing: leading,
    longestTurn: async () => Math.max(...await Promise.all(members.map(longestTurn))),
    kill: (i) => killed(members[i]!),
    start: async (i) => {
      members[i] = start(i)
    },
    replace: async (i) => {
      rmSync(join(folder, nodes[i]!), { recursive: true })
      members[i] = start(i)
      // few requests, because they take processor time from the members
      await until(async () => (await status(i)).applied > 0 || undefined)
      const { leader } = await leading()
      // it counts again when it has the whole log, in which it is a voter
      await until(async () => {
        const { commitIndex } = await status(leader)
        const { applied, members } = await status(i)
        return applied >= commitIndex && members.some(({ node, role }) => node === nodes[i] && role === "voter")
          ? true
          : undefined
      })
    },
    stop: async () => {
      await Promise.all(members.map(killed))
      rmSync(folder, { recursive: true, force: true })
    }
  }
}
