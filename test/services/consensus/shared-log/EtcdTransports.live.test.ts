/** Clients of one log in etcd may use different transports. */
import { afterAll, beforeAll, describe, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer, Scope } from "effect"
import { FetchHttpClient } from "effect/http"
import { SharedLog } from "synod/services/consensus/SharedLog"
import * as EtcdLog from "synod/services/EtcdLog"
import { quiet } from "../../support.js"
import { type EtcdServer, etcdServer, isInstalled } from "./etcdServer.js"
import { laws } from "./laws.js"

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
