/** The connections between the runners of an Effect cluster, in memory. */
import * as RunnerHealth from "effect/cluster/RunnerHealth"
import { RpcClientProtocol } from "effect/cluster/Runners"
import * as RunnerServer from "effect/cluster/RunnerServer"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Queue from "effect/Queue"
import * as RpcClient from "effect/rpc/RpcClient"
import { RpcClientDefect, RpcClientError } from "effect/rpc/RpcClientError"
import type { FromClientEncoded, FromServerEncoded } from "effect/rpc/RpcMessage"
import type { CodecFor } from "effect/rpc/RpcSerialization"
import * as RpcServer from "effect/rpc/RpcServer"
import * as Schema from "effect/Schema"

/** A queue whose messages a fiber of the current Scope handles. */
const inboxOf = <A>(handle: (message: A) => Effect.Effect<void>) =>
  Effect.tap(
    Queue.unbounded<A>(),
    (inbox) => Effect.forkScoped(Effect.forever(Effect.flatMap(Queue.take(inbox), handle)))
  )

/** Returns the layer of `Sharding` for each port. `onKills` gets a function that ends the connections to a port. */
export const makeConnections = (onKills?: (end: (port: number) => void) => void) => {
  const servers = new Map<number, Queue.Queue<readonly [number, FromClientEncoded]>>()
  const clients: Array<{ readonly port: number; readonly inbox: Queue.Queue<FromServerEncoded> }> = []
  const error = new RpcClientError({
    reason: new RpcClientDefect({ message: "the connection is closed", cause: undefined })
  })
  const codecFor = Schema.toCodecJson as CodecFor
  const features = { supportsAck: true, supportsTransferables: false, codecFor }

  const end = (port: number): void => {
    servers.delete(port)
    for (const client of clients) {
      if (client.port === port) Queue.offerUnsafe(client.inbox, { _tag: "ClientProtocolError", error })
    }
  }
  onKills?.(end)

  const listen = (port: number) =>
    RpcServer.Protocol.make((write) =>
      Effect.gen(function*() {
        servers.set(port, yield* inboxOf(([id, request]: readonly [number, FromClientEncoded]) => write(id, request)))
        yield* Effect.addFinalizer(() => Effect.sync(() => end(port)))
        return {
          ...features,
          disconnects: yield* Queue.make<number>(),
          send: (id, response) => Effect.asVoid(Queue.offer(clients[id]!.inbox, response)),
          end: () => Effect.void,
          clientIds: Effect.succeed(new Set()),
          initialMessage: Effect.succeed(Option.none()),
          supportsSpanPropagation: false,
          supportsNotifications: false
        }
      })
    )

  const connect = ({ port }: { readonly port: number }) =>
    RpcClient.Protocol.make((write) => {
      // `Runners` makes one client for each connection
      let client = 0
      const receive = (response: FromServerEncoded) => write(client, response)
      return Effect.map(inboxOf(receive), (inbox) => {
        const id = clients.push({ port, inbox }) - 1
        const send = (sender: number, request: FromClientEncoded) =>
          Effect.suspend(() => {
            client = sender
            const server = servers.get(port)
            return server === undefined ? Effect.fail(error) : Effect.asVoid(Queue.offer(server, [id, request]))
          })
        return { ...features, send }
      })
    })

  return (port: number) =>
    Layer.provide(RunnerServer.layerWithClients, [
      Layer.effect(RpcServer.Protocol, listen(port)),
      Layer.succeed(RpcClientProtocol, { make: connect, codecFor }),
      RunnerHealth.layerNoop
    ])
}
