/** etcd and NATS in a plain Effect 4 application. */
import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer, References, Schedule, Scope } from "effect"
import { FetchHttpClient } from "effect/http"
import { spawnSync } from "node:child_process"
import * as Codec from "synod/network/Codec"
import * as Network from "synod/network/Network"
import { SharedLog } from "synod/services/consensus/SharedLog"
import * as EtcdLog from "synod/services/EtcdLog"
import { nats, natsServer } from "../network/natsServer.js"
import { a, b } from "../network/support.js"
import { type EtcdServer, etcdServer, isInstalled } from "../services/consensus/shared-log/etcdServer.js"
import { laws } from "../services/consensus/shared-log/laws.js"

const quiet = Effect.provideService(References.MinimumLogLevel, "None")

describe.skipIf(!isInstalled)("etcd", () => {
  const scope = Scope.makeUnsafe()
  let server: EtcdServer
  beforeAll(async () => void (server = await Effect.runPromise(Scope.provide(etcdServer(), scope))))
  afterAll(() => Effect.runPromise(Scope.close(scope, Exit.void)))

  const transports = [
    (options: EtcdLog.Options) => EtcdLog.layer(options),
    (options: EtcdLog.Options) => EtcdLog.layer({ ...options, grpc: false }),
    (options: EtcdLog.Options) => Layer.provide(EtcdLog.layerWithoutClient(options), FetchHttpClient.layer)
  ]
  // the clients of the laws take turns with the transports
  let clients = 0
  const connect = Effect.suspend(() =>
    Layer.build(transports[clients++ % 3]!({ endpoints: server.url, timeout: "1 minute", lease: "1 minute" }))
  ).pipe(Effect.map(Context.get(SharedLog)))
  laws("etcd", (law, test) => it.live(law, () => quiet(test({ connect, name: (test) => test }))))
})

it.live.skipIf(spawnSync("nats-server", ["--version"]).error)(
  "NATS carries messages, also after its restart",
  () =>
    quiet(Effect.gen(function*() {
      const server = yield* natsServer()
      const networkOf = (node: typeof a) =>
        Effect.map(Layer.build(nats(node, server.url)), Context.get(Network.Network))
      const until = (is: () => boolean) =>
        Effect.repeat(Effect.sync(is), { until: (is) => is, schedule: Schedule.spaced(10) })
      const got: Array<Uint8Array> = []
      yield* (yield* networkOf(b)).join({ node: b, codec: Codec.bytes, receive: (_, bytes) => got.push(bytes) })
      const endpoint = yield* (yield* networkOf(a)).join({ node: a, codec: Codec.bytes, receive: () => {} })
      const send = (byte: number) =>
        Effect.gen(function*() {
          yield* until(() => endpoint.reachable(b))
          endpoint.send(b, Uint8Array.of(byte))
          yield* until(() => got.length === byte)
        })
      yield* send(1)
      yield* server.kill
      yield* until(() => !endpoint.reachable(b))
      yield* server.start
      yield* send(2)
      expect(got.map(([byte]) => byte)).toEqual([1, 2])
    }))
)
