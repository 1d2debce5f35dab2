/** The connections between the runners of an Effect cluster, in memory. */
import * as RunnerHealth from "effect/cluster/RunnerHealth"
import { RpcClientProtocol } from "effect/cluster/Runners"
import * as RunnerServer from "effect/cluster/RunnerServer"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Mailbox from "effect/Mailbox"
import * as Option from "effect/Option"
import * as Queue from "effect/Queue"
import * as RpcClient from "effect/rpc/RpcClient"
import { RpcClientError } from "effect/rpc/RpcClientError"
import type { FromClientEncoded, FromServerEncoded } from "effect/rpc/RpcMessage"
import * as RpcServer from "effect/rpc/RpcServer"
import * as Scope from "effect/Scope"

/** A queue whose messages a fiber of the current Scope handles. The reader of a `Mailbox` can miss its wake-up. */
const inboxOf = <A>(handle: (message: A) => Effect.Effect<void>) =>
  Effect.tap(
    Queue.unbounded<A>(),
    (inbox) => Effect.forkScoped(Effect.interruptible(Effect.forever(Effect.flatMap(inbox.take, handle))))
  )

/** Returns the layer of `Sharding` for each port. `onKills` gets a function that ends the connections to a port. */
export const makeConnections = (onKills?: (end: (port: number) => void) => void) => {
  const servers = new Map<number, Queue.Queue<readonly [number, FromClientEncoded]>>()
  const clients: Array<{ readonly port: number; readonly inbox: Queue.Queue<FromServerEncoded> }> = []
  const error = new RpcClientError({ reason: "Protocol", message: "the connection is closed" })
  const features = { supportsAck: true, supportsTransferables: false }

  const end = (port: number): void => {
    servers.delete(port)
    for (const client of clients) {
      if (client.port === port) client.inbox.unsafeOffer({ _tag: "ClientProtocolError", error })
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
          disconnects: yield* Mailbox.make<number>(),
          send: (id, response) => Effect.asVoid(clients[id]!.inbox.offer(response)),
          end: () => Effect.void,
          clientIds: Effect.succeed(new Set()),
          initialMessage: Effect.succeed(Option.none()),
          supportsSpanPropagation: false
        }
      })
    )

  const connect = ({ port }: { readonly port: number }) =>
    RpcClient.Protocol.make((write) =>
      Effect.map(inboxOf(write), (inbox) => {
        const id = clients.push({ port, inbox }) - 1
        const send = (request: FromClientEncoded) =>
          Effect.asVoid(
            Effect.suspend((): Effect.Effect<boolean, RpcClientError> =>
              servers.get(port)?.offer([id, request]) ?? Effect.fail(error)
            )
          )
        return { ...features, send }
      })
    )

  /** If two calls connect at once, Effect's `RcMap` forgets one connection. It ends with its runner, as a socket would. */
  const connector = Effect.map(
    Effect.scope,
    (runner) => (address: { readonly port: number }) =>
      Effect.flatMap(Effect.scope, (own) =>
        Effect.andThen(
          Scope.addFinalizerExit(runner, (exit) => Scope.close(own as Scope.Closeable, exit)), // of `RcMap`
          connect(address)
        ))
  )

  return (port: number) =>
    Layer.provide(RunnerServer.layerWithClients, [
      Layer.effect(RpcServer.Protocol, listen(port)),
      Layer.effect(RpcClientProtocol, connector),
      RunnerHealth.layerNoop
    ])
}
