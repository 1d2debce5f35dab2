/** `synod node` and etcd with their defaults, over HTTP. One client has connections to all members. */
import * as Cause from "effect/Cause"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import * as Option from "effect/Option"
import { rmSync } from "node:fs"
import type { Socket } from "node:net"
import process from "node:process"
import { Client as SynodClient } from "synod/client"
import * as NodeHttp from "synod/client/NodeHttp"
import { temporaryFolder } from "../../harness/Machine.js"
import { freePorts } from "../../harness/Ports.js"
import type { Client } from "./Client.js"
import type { Dialect } from "./dialects.js"
import * as Dialects from "./dialects.js"
import type { Members } from "./etcd.js"
import * as Etcd from "./etcd.js"
import { callAll } from "./fibers.js"
import { open, openStream } from "./httpClient.js"
import { commandOf, memoryOf, nodes, ready, spawnLeashed } from "./processes.js"

const startNodes = async (): Promise<Members> => {
  const folder = temporaryFolder("nodes")
  const ports = await freePorts(6)
  const members = nodes.map((_, i) => spawnLeashed(process.execPath, commandOf(i, folder, ports)))
  return {
    clientPorts: ports.slice(3),
    pids: await Promise.all(members.map(({ pid }) => pid)),
    stop: async () => {
      await Promise.all(members.map((member) => member.stop()))
      rmSync(folder, { recursive: true, force: true })
    }
  }
}

const clientOf = async (
  { clientPorts, pids, stop }: Members,
  inFlight: number,
  watchers: number,
  dialect: Dialect
): Promise<Client> => {
  await Promise.all(clientPorts.map(ready))
  const { ask, close } = open(clientPorts, inFlight)
  // one at a time, because a burst can cost a new cluster its leader; no workload writes their prefixes
  const watches: Array<Socket> = []
  for (let i = 0; i < watchers; i++) {
    watches.push(await openStream(clientPorts[i % clientPorts.length]!, dialect.watch(`idle/${i}/`)))
  }
  return {
    put: (key, value, done) => ask(dialect.put({ key, value }), (error) => done(error)),
    get: (key, done) =>
      ask(dialect.get(key), (error, body) => done(error, error === undefined ? dialect.valueOf(body) : undefined)),
    figures: () => ({ "peak MB a node": pids.reduce((sum, pid) => sum + memoryOf(pid).peak, 0) / pids.length / 1e6 }),
    stop: async () => {
      const ended = watches.filter((watch) => watch.destroyed).length
      close()
      for (const watch of watches) watch.destroy()
      await stop()
      if (ended > 0) throw new Error(`${ended} watches have ended before the last round`)
    }
  }
}

export const connectNodes = async (inFlight: number, watchers = 0): Promise<Client> =>
  clientOf(await startNodes(), inFlight, watchers, Dialects.synod)

export const connectEtcd = async (inFlight: number, watchers = 0): Promise<Client> =>
  clientOf(await Etcd.startMembers(), inFlight, watchers, Dialects.etcd)

/** `synod/client` in this process. It stays with the leader, whose own calls are the other side of the comparison. */
export const connectEffect = async (): Promise<Client> => {
  const { clientPorts, stop } = await startNodes()
  await Promise.all(clientPorts.map(ready))
  const origins = clientPorts.map((port) => `http://127.0.0.1:${port}`)
  const status = await fetch(`${origins[0]}/status`).then((answer) => answer.json()) as { readonly leader: string }
  const leader = nodes.indexOf(status.leader)
  const runtime = ManagedRuntime.make(
    SynodClient.layer({ endpoints: [...origins.slice(leader), ...origins.slice(0, leader)] }).pipe(
      Layer.provide(NodeHttp.layer())
    )
  )
  const store = await runtime.runPromise(SynodClient.Client)
  const asError = (cause: Cause.Cause<unknown>) => new Error(Cause.pretty(cause))
  return {
    put: (key, value, done) =>
      runtime.runCallback(store.put(key, value), {
        onExit: (exit) => Exit.isSuccess(exit) ? done() : done(asError(exit.cause))
      }),
    get: (key, done) =>
      runtime.runCallback(store.get(key), {
        onExit: (exit) =>
          Exit.isSuccess(exit)
            ? done(undefined, Option.getOrUndefined(exit.value))
            : done(asError(exit.cause), undefined)
      }),
    fibers: (asked) => runtime.runPromise(callAll(store, asked)),
    stop: async () => {
      await runtime.dispose()
      await stop()
    }
  }
}
