/** Nodes and TCP networks for tests. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as Ports from "../../benchmarks/harness/Ports.js"
import * as NodeId from "../../src/core/NodeId.js"
import * as Codec from "../../src/network/Codec.js"
import * as Network from "../../src/network/Network.js"

export { turn } from "../virtualTime.js"

export const [a, b, c] = [NodeId.make("a"), NodeId.make("b"), NodeId.make("c")]
export const text = Codec.fromSchema(Schema.String)

/** Waits in turns of the event loop until the condition holds. The time limit of the test ends an endless wait. */
export const until = (condition: () => boolean): Effect.Effect<void> =>
  Effect.suspend(() =>
    condition() ? Effect.void : Effect.flatMap(
      Effect.callback<void>((resume) => {
        setImmediate(() => resume(Effect.void))
      }),
      () => until(condition)
    )
  )

export const freePort: Effect.Effect<number> = Effect.promise(Ports.freePort)

export const serviceOf = <E>(
  layer: Layer.Layer<Network.Network, E>
): Effect.Effect<Network.NetworkService, E, Scope.Scope> => Effect.map(Layer.build(layer), Context.get(Network.Network))

export const at = (port: number): Network.Address => ({ host: "127.0.0.1", port })

export const tcp = (
  node: NodeId.NodeId,
  ports: { readonly [node: string]: number },
  options: Partial<Network.TcpOptions> = {}
): Layer.Layer<Network.Network, Network.NetworkListenError> =>
  Network.layerTcp({
    cluster: "test",
    secret: "secret-0123456789abcdef",
    node,
    listen: at(ports[node]!),
    peers: Object.fromEntries(Object.entries(ports).map(([id, port]) => [id, at(port)])),
    ...options
  })
