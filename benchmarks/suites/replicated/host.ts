/**
 * What all members of ours have in common: a service over a consensus algorithm, TCP and files in a process of its own.
 * The bench's client talks to it over the same network.
 *
 * usage: node member.js NODE DIRECTORY PORT... PORT_CLIENT
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import process from "node:process"
import { NodeId } from "synod"
import * as Network from "synod/network/Network"
import * as Raft from "synod/services/Raft"
import { Consensus } from "synod/services/ReplicatedStateMachine"
import * as Storage from "synod/storage/Storage"
import { type Request, talk } from "./wire.js"

export type Asked = Exclude<Request, { readonly _tag: "Leader" }>
export type Answer = (exit: Exit.Exit<string | undefined, Error>) => void

export interface Place {
  readonly node: string
  readonly nodes: ReadonlyArray<string>
  readonly directory: string
  /** One a node, and the client's. */
  readonly ports: ReadonlyArray<string>
}

/** The arguments of this process: its place among the members, and the remaining ones. */
export const placeAmong = (
  nodes: ReadonlyArray<string>
): { readonly place: Place; readonly rest: ReadonlyArray<string> } => {
  const [node, directory, ...given] = process.argv.slice(2)
  const ports = given.slice(0, nodes.length + 1)
  if (node === undefined || directory === undefined || ports.length !== nodes.length + 1) {
    throw new Error("wrong arguments")
  }
  return { place: { node, nodes, directory, ports }, rest: given.slice(ports.length) }
}

/** As etcd's defaults: elections after a second, heartbeats each 100 ms. */
export const raft = ({ node, nodes }: Place) =>
  Raft.layer({ node, nodes, electionTimeout: "1 second", heartbeatInterval: "100 millis", cluster: "bench" })

/**
 * Serves until the parent disconnects; then the process ends. `open` returns the function that answers the requests of
 * the client, except those for the leader.
 */
export const host = <I, E>(
  { directory, node, nodes, ports }: Place,
  algorithm: Layer.Layer<Consensus, never, Network.Network | Storage.Storage>,
  service: Layer.Layer<I, E, Consensus | Network.Network>,
  open: Effect.Effect<(request: Asked, answer: Answer) => void, never, I>
): void => {
  const peers = Object.fromEntries(
    [...nodes, "client"].map((id, i) => [id, { host: "127.0.0.1", port: Number(ports[i]) }])
  )
  let leader: Effect.Effect<string | undefined> = Effect.succeed(undefined)
  const observed = Layer.effect(
    Consensus,
    Effect.map(Consensus, (consensus) => ({
      ...consensus,
      replicate: (machine) =>
        Effect.tap(consensus.replicate(machine), ({ status }) => Effect.sync(() => {
          leader = Effect.map(status, (one) => one.leader)
        }))
    }))
  ).pipe(Layer.provide(algorithm))
  const live = service.pipe(
    Layer.provide(observed),
    Layer.provideMerge(
      Network.layerTcp({
        cluster: "bench",
        secret: "bench-0123456789abcdef",
        node: NodeId.make(node),
        listen: peers[node]!,
        peers
      })
    ),
    Layer.provide(Storage.layerFile({ directory }))
  )
  const program = Effect.gen(function*() {
    const serve = yield* open
    const network = yield* Network.Network
    const client = NodeId.make("client")
    const endpoint = yield* network.join({
      node: NodeId.make(node),
      channel: "bench",
      codec: talk,
      receive: (_, message) => {
        if (message._tag !== "Ask") return
        const { request } = message
        const answer: Answer = (exit) => {
          const { id } = request
          const reply = Exit.isSuccess(exit)
            ? { id, error: "", value: exit.value }
            : { id, error: String(Cause.squash(exit.cause)), value: undefined }
          endpoint.send(client, { _tag: "Answer", reply })
        }
        if (request._tag === "Leader") Effect.runFork(Effect.map(leader, (id) => answer(Exit.succeed(id))))
        else serve(request, answer)
      }
    })
    process.send?.("ready")
    yield* Effect.callback<void>((resume) => {
      process.once("disconnect", () => resume(Effect.void))
    })
  })
  Effect.runPromise(Effect.scoped(Effect.provide(program, live))).then(
    () => process.exit(0),
    (error: unknown) => {
      process.stderr.write(`${String(error)}\n`)
      process.exit(1)
    }
  )
}
