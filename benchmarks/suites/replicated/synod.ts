/** The store of this package: member processes, and this process as a client of the leader. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import { rmSync } from "node:fs"
import { join } from "node:path"
import { NodeId } from "synod"
import * as Network from "synod/network/Network"
import { temporaryFolder } from "../../harness/Machine.js"
import { freePorts } from "../../harness/Ports.js"
import type { Algorithm } from "./algorithms.js"
import type { Client, Embedded } from "./Client.js"
import type { Called } from "./fibers.js"
import { forkMember } from "./processes.js"
import { type Reply, type Request, talk } from "./wire.js"

const pause = (millis: number): Promise<void> => Effect.runPromise(Effect.sleep(millis))

/** The members of a program, and the way to their leader. */
export interface Members {
  readonly ask: (make: (id: number) => Request, done: (reply: Reply) => void) => void
  readonly askFollower: Members["ask"]
  readonly stop: () => Promise<void>
}

export const failure = (reply: Reply): Error | undefined => reply.error === "" ? undefined : new Error(reply.error)

/** A process a node; each is told its name, its folder, the ports of all and the client's, and what `settings` adds. */
export const start = async (
  program: URL,
  nodes: ReadonlyArray<string> = ["a", "b", "c"],
  settings: (node: string) => ReadonlyArray<string> = () => []
): Promise<Members> => {
  const folder = temporaryFolder("members")
  const ports = await freePorts(nodes.length + 1)
  const members = await Promise.all(
    nodes.map((node) => forkMember(program, [node, join(folder, node), ...ports.map(String), ...settings(node)]))
  )
  const scope = Effect.runSync(Scope.make())
  const node = NodeId.make("client")
  const peers = Object.fromEntries([...nodes, node].map((id, i) => [id, { host: "127.0.0.1", port: ports[i]! }]))
  const waiting = new Map<number, (reply: Reply) => void>()
  const endpoint = await Layer.buildWithScope(
    Network.layerTcp({ cluster: "bench", secret: "bench-0123456789abcdef", node, listen: peers["client"]!, peers }),
    scope
  ).pipe(
    Effect.flatMap((context) =>
      Context.get(context, Network.Network).join({
        node,
        channel: "bench",
        codec: talk,
        receive: (_, message) => {
          if (message._tag !== "Answer") return
          waiting.get(message.reply.id)?.(message.reply)
          waiting.delete(message.reply.id)
        }
      })
    ),
    Effect.provideService(Scope.Scope, scope),
    Effect.runPromise
  )
  let ids = 0
  const ask = (to: NodeId.NodeId, make: (id: number) => Request, done: (reply: Reply) => void): void => {
    const id = ids++
    waiting.set(id, done)
    endpoint.send(to, { _tag: "Ask", request: make(id) })
  }
  const findLeader = async (): Promise<NodeId.NodeId> => {
    for (;;) {
      for (const id of nodes) {
        let found: string | undefined
        ask(NodeId.make(id), (id) => ({ _tag: "Leader", id }), ({ value }) => {
          found = value
        })
        await pause(20)
        if (found !== undefined && endpoint.reachable(NodeId.make(found))) return NodeId.make(found)
      }
    }
  }
  const leader = await findLeader()
  return {
    ask: (make, done) => ask(leader, make, done),
    askFollower: (make, done) => ask(NodeId.make(nodes.find((id) => id !== leader)!), make, done),
    stop: async () => {
      await Effect.runPromise(Scope.close(scope, Exit.void))
      await Promise.all(members.map((member) => member.stop()))
      rmSync(folder, { recursive: true })
    }
  }
}

export const connect = async (algorithm: Algorithm): Promise<Client> =>
  clientOf(await start(new URL("member.js", import.meta.url), undefined, () => [algorithm]))

/** A client of members that `serve`. */
export const clientOf = ({ ask, stop }: Members): Client => ({
  put: (key, value, done) => ask((id) => ({ _tag: "Put", id, key, value }), (reply) => done(failure(reply))),
  get: (key, done) => ask((id) => ({ _tag: "Get", id, key }), (reply) => done(failure(reply), reply.value)),
  embedded: (n, inFlight, round) =>
    new Promise((resolve, reject) =>
      ask((id) => ({ _tag: "Embedded", id, n, inFlight, round }), (reply) => {
        const error = failure(reply)
        if (error !== undefined) reject(error)
        else resolve(JSON.parse(reply.value ?? "{}") as Embedded)
      })
    ),
  fibers: (asked) =>
    new Promise((resolve, reject) =>
      ask((id) => ({ _tag: "Fibers", id, asked }), (reply) => {
        const error = failure(reply)
        if (error !== undefined) reject(error)
        else resolve(JSON.parse(reply.value ?? "{}") as Called)
      })
    ),
  stop
})
