/** The HTTP server of `synod node` over a store on a shared log. Arguments: the node, its port, and the URL of the engine. */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Effect, Layer, Redacted } from "effect"
import process from "node:process"
import * as Network from "../../../src/network/Network.js"
import * as Server from "../../../src/server/http/server.js"
import * as EtcdLog from "../../../src/services/consensus/EtcdLog.js"
import * as LogConsensus from "../../../src/services/consensus/LogConsensus.js"
import * as PostgresLog from "../../../src/services/consensus/PostgresLog.js"
import { KeyValue } from "../../../src/services/key-value/KeyValue.js"

const [node = "", port, url = "", maxValueBytes] = process.argv.slice(2)

const engine = url.startsWith("postgres:")
  ? PostgresLog.layerConnect({ url: Redacted.make(url) }, { lease: "3 seconds" })
  : EtcdLog.layer({ endpoints: [url], lease: "3 seconds" })

const store = KeyValue.layer.pipe(
  Layer.provide(LogConsensus.layer({ node, cluster: "swarm", snapshotEvery: 32 })),
  Layer.provide(engine)
)

Effect.gen(function*() {
  yield* Server.make({
    listen: { host: "127.0.0.1", port: Number(port) },
    algorithm: "shared-log",
    store: yield* KeyValue,
    network: yield* Network.Network,
    maxValueBytes: Number(maxValueBytes),
    maxInFlight: 64
  })
  return yield* Effect.never
}).pipe(Effect.scoped, Effect.provide([store, Network.layerMemory()]), NodeRuntime.runMain)
