/** One process of the chat. The variables SYNOD_* make it a member of a cluster, or a host on PostgreSQL. */
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Effect, Layer, Option, Schema } from "effect"
import { HttpRouter, HttpServerResponse } from "effect/http"
import { createServer } from "node:http"
import { ActorGateway, ActorNode, DurableActor } from "synod"
import { providerOf } from "./provider.ts"
import { RoomLive } from "./room.ts"
import { ScriptedModel } from "./scripted.ts"
import { Members, Name, Room, Rooms } from "./shared.ts"

const { HOST = "127.0.0.1", MODEL = "", PORT = "3000" } = process.env

const nameIn = Schema.decodeUnknownOption(Schema.StringFromUriComponent.pipe(Schema.decodeTo(Name)))

const gateway = ActorGateway.make([Rooms], {
  // the token is just a name, so anybody can be anybody; check your own sessions here
  authenticate: ({ token }) => Option.getOrUndefined(Option.map(nameIn(token), (id) => ({ id }))),
  authorize: ({ action, id, user }) =>
    Effect.gen(function*() {
      if (!Schema.is(Name)(id)) return false
      const members = yield* DurableActor.ask(yield* DurableActor.ref(Room, id), new Members())
      // anybody may claim a new room, but not watch it, or they would go on watching when another claims it
      return members.length === 0 ? action === "call" : members.includes(user.id)
    })
})

const asset = (path: `/${string}`, file: string) =>
  HttpRouter.add("GET", path, HttpServerResponse.file(file, { headers: { "cache-control": "no-cache" } }))

const routes = Layer.mergeAll(
  HttpRouter.use((router) => Effect.flatMap(gateway, (app) => router.prefixed("/api").add("*", "/*", app))),
  HttpRouter.add("GET", "/model", HttpServerResponse.text(MODEL)),
  asset("/", "public/index.html"),
  asset("/style.css", "public/style.css"),
  asset("/page.js", "dist/page.js")
)

HttpRouter.serve(routes, { disableLogger: true }).pipe(
  Layer.provide(NodeHttpServer.layer(createServer, { host: HOST, port: Number(PORT) })),
  Layer.provide(ActorNode.layer([RoomLive])),
  Layer.provide(MODEL === "" ? ScriptedModel : providerOf(MODEL)),
  Layer.launch,
  NodeRuntime.runMain
)
