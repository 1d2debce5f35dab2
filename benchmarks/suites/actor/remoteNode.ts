/** What the two processes of the remote cases share: the actor, and a node on loopback. */
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Actor from "synod/actor/Actor"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Receptionist from "synod/actor/Receptionist"
import * as Network from "synod/network/Network"
import { fold } from "./state.js"

export class Mix extends Actor.Request("Mix", { payload: { n: Schema.Int }, success: Schema.Int }) {}
export class Note extends Actor.Message("Note", { n: Schema.Int }) {}
/** Returns the fold of the numbers that were told after the last report. */
export class Report extends Actor.Request("Report", { success: Schema.Int }) {}

export const Server = Actor.make("server", { messages: [Mix, Note, Report], initial: () => 0 }).on({
  Mix: (hash, { n }) => Actor.reply(fold(1, n), hash),
  Note: (hash, { n }) => fold(hash, n),
  Report: (hash) => Actor.reply(hash, 0)
})

export const servers = Receptionist.key("servers", Server)

/** The other process may be silent for long, while other implementations have their turn on a busy machine. */
export const nodeLayer = (node: "client" | "server", [client, server]: ReadonlyArray<number>) => {
  const peers = { client: { host: "127.0.0.1", port: client! }, server: { host: "127.0.0.1", port: server! } }
  const limits = { silenceTimeoutMillis: 60_000 }
  return Layer.provide(
    ActorSystem.layer({ node, nodes: Object.keys(peers), lostAfter: "1 minute" }),
    Network.layerTcp({ cluster: "bench", secret: "of the benchmark", node, listen: peers[node], peers, limits })
  )
}
