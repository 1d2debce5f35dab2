/** Clusters of three real processes on the loopback interface. Each ends with its Scope. */
import { Effect, type Scope } from "effect"
import { type ChildProcess, spawn } from "node:child_process"
import { openSync, renameSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import * as Postgres from "../../../benchmarks/suites/commit/postgres.js"
import { authority, loopback, member } from "../../network/certificates.js"
import { freePort } from "../../network/support.js"
import { type EtcdServer, etcdServer } from "../../services/consensus/shared-log/etcdServer.js"
import { maxValueBytes } from "../workloads/http/Keys.js"

export const nodes = ["a", "b", "c"]

/** What a fault can hit. */
type Victim = Pick<EtcdServer, "kill" | "pause" | "resume" | "start">

export interface System {
  readonly origins: ReadonlyMap<string, string>
  readonly members: ReadonlyMap<string, Member>
  readonly engine?: Victim
  /** Absent if its servers take no tokens. */
  readonly setTokens?: (text: string) => void
}

export interface Place {
  /** For data and logs. */
  readonly folder: string
  readonly commandLine: string
  readonly logMember: string
}

class Member implements Victim {
  private child: ChildProcess | undefined

  constructor(private readonly args: ReadonlyArray<string>, private readonly log: number) {}

  /** The exit status, if the process has ended by itself. */
  get exit(): number | string | undefined {
    return this.child?.exitCode ?? this.child?.signalCode ?? undefined
  }

  readonly start = Effect.sync(() => {
    this.child = spawn(process.execPath, this.args, { stdio: ["ignore", this.log, this.log] })
  })
  readonly kill = this.end("SIGKILL")
  readonly stop = this.end("SIGTERM")
  readonly pause = Effect.sync(() => void this.child?.kill("SIGSTOP"))
  readonly resume = Effect.sync(() => void this.child?.kill("SIGCONT"))

  private end(signal: NodeJS.Signals): Effect.Effect<void> {
    return Effect.callback((resume) => {
      const { child, exit } = this
      if (child === undefined || exit !== undefined) return resume(Effect.void)
      child.prependOnceListener("exit", () => {
        this.child = undefined
        resume(Effect.void)
      }).kill(signal)
    })
  }
}

const membersOf = (folder: string, scheme: string, argsOf: (node: string, port: number) => ReadonlyArray<string>) =>
  Effect.gen(function*() {
    const [origins, members] = [new Map<string, string>(), new Map<string, Member>()]
    for (const node of nodes) {
      const port = yield* freePort
      const one = new Member(argsOf(node, port), openSync(join(folder, `${node}.log`), "a"))
      yield* Effect.addFinalizer(() => one.kill)
      origins.set(node, `${scheme}://127.0.0.1:${port}`)
      members.set(node, one)
    }
    return { origins, members }
  })

/** `synod node` with tokens, HTTPS, and TLS between its members. */
const ownCluster = (algorithm: string, store: string) => ({ commandLine, folder }: Place) =>
  Effect.gen(function*() {
    const file = (name: string, text: string) => {
      writeFileSync(join(folder, "new"), text)
      renameSync(join(folder, "new"), join(folder, name))
      return join(folder, name)
    }
    const ports = yield* Effect.forEach(nodes, () => freePort)
    const config = file(
      "node.json",
      JSON.stringify({
        maxValueBytes,
        snapshotEvery: 32,
        tokensFile: join(folder, "tokens.json"),
        tlsCertFile: file("server.pem", loopback.cert),
        tlsKeyFile: file("server.key", loopback.key),
        memberCertFile: file("member.pem", member.cert),
        memberKeyFile: file("member.key", member.key),
        memberCaFile: file("ca.pem", authority)
      })
    )
    const peers = nodes.map((node, i) => `${node}=127.0.0.1:${ports[i]}`).join()
    const processes = yield* membersOf(folder, "https", (id, port) => {
      const [listen, http] = [`127.0.0.1:${ports[nodes.indexOf(id)]}`, `127.0.0.1:${port}`]
      const options = { algorithm, config, data: join(folder, id), http, id, listen, peers, store }
      return [commandLine, "node", ...Object.entries(options).flatMap(([name, value]) => [`--${name}`, value])]
    })
    return { ...processes, setTokens: (text: string) => void file("tokens.json", text) }
  })

const onLog = ({ folder, logMember }: Place, url: string, engine: Victim) =>
  Effect.map(
    membersOf(folder, "http", (node, port) => [logMember, node, String(port), url, String(maxValueBytes)]),
    (processes) => ({ ...processes, engine })
  )

export const systems: { readonly [name: string]: (place: Place) => Effect.Effect<System, never, Scope.Scope> } = {
  lmdb: ownCluster("raft", "disk"),
  files: ownCluster("multi-paxos", "memory"),
  postgres: (place) =>
    Effect.flatMap(
      Effect.acquireRelease(Effect.promise(() => Postgres.start({ fsync: true })), ({ stop }) => Effect.sync(stop)),
      ({ host, kill, pause, port, restart, resume, username }) =>
        onLog(place, `postgres://${username}@${host}:${port}/postgres`, {
          kill: Effect.sync(kill),
          start: Effect.sync(restart),
          pause: Effect.sync(pause),
          resume: Effect.sync(resume)
        })
    ),
  etcd: (place) => Effect.flatMap(etcdServer(), (server) => onLog(place, server.url, server))
}
