/** One process of the shop. The variables SYNOD_* make it a member of a cluster, or a host on PostgreSQL. */
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Effect, Layer } from "effect"
import * as HttpRouter from "effect/http/HttpRouter"
import { file } from "effect/http/HttpServerResponse"
import { createServer } from "node:http"
import { ActorNode } from "synod"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { gateway } from "./access.ts"
import { CustomerLive, OrderLive, RepaymentLive, ShowLive } from "./actors.ts"
import { PaymentsLive } from "./payments.ts"

const { HOST = "127.0.0.1", PORT = "3000" } = process.env
const [server, headers] = [createServer(), { "cache-control": "no-cache" }]
process.once("SIGTERM", () => setTimeout(() => server.closeAllConnections(), 3_000).unref()) // they delay a stop
const api = HttpRouter.use((router) => Effect.flatMap(gateway, (app) => router.prefixed("/api").add("*", "/*", app)))
const asset = (name: string) => HttpRouter.add("GET", `/${name}`, file(`public/${name || "index.html"}`, { headers }))

HttpRouter.serve(Layer.mergeAll(api, asset(""), asset("page.js"), asset("style.css")), { disableLogger: true }).pipe(
  Layer.provide(NodeHttpServer.layer(() => server, { host: HOST, port: Number(PORT) })),
  Layer.provide(RepaymentLive),
  Layer.provide(ActorNode.layer([ShowLive, OrderLive, CustomerLive, ActorWorkflows.engine()])),
  Layer.provide(PaymentsLive),
  Layer.launch,
  NodeRuntime.runMain
)
