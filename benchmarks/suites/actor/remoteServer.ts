/** The process with the actor of the remote cases. It ends with its parent. usage: node remoteServer.js PORT PORT */
import * as Effect from "effect/Effect"
import process from "node:process"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Receptionist from "synod/actor/Receptionist"
import { nodeLayer, Server, servers } from "./remoteNode.js"

process.once("disconnect", () => process.exit(0))

await Effect.flatMap(ActorSystem.spawn(Server), (ref) => Receptionist.register(servers, ref)).pipe(
  Effect.andThen(Effect.never),
  Effect.scoped,
  Effect.provide(nodeLayer("server", process.argv.slice(2).map(Number))),
  Effect.runPromise
)
