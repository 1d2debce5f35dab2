/** A node with counters behind HTTP. The arguments are the kind, its folder, its number, and the ports. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import { Actor, ActorRef, ActorStore, ActorSystem, DurableActors, KeyValue, Network, Raft, Storage } from "synod"
import { Add, add, Counter } from "./counter.js"
import { serve } from "./serve.js"

const [kind, directory, index, ...ports] = process.argv.slice(2)
const node = `n${index}`
const peers = Object.fromEntries(
  ports.slice(ports.length / 2).map((port, i) => [`n${i}`, { host: "127.0.0.1", port: Number(port) }])
)
const port = Number(ports[Number(index)])

const durable = Effect.provide(
  serve(port, add),
  Layer.provide(DurableActors.layer([Counter]), ActorStore.layerConsensus)
)

/** It has no fence, no retries and no removal of duplicates. */
const byHand = Effect.suspend(() => {
  const refs = new Map<string, ActorRef.ActorRef<Add>>()
  const spawn = (id: string) =>
    ActorSystem.spawn(
      Actor.make("Counter", { messages: [Add], initial: () => 0 }).on({
        Add: (count) => Effect.as(Effect.orDie(KeyValue.put(id, String(count + 1))), Actor.reply(count + 1, count + 1))
      })
    )
  const names = ["probe", ...Array.from({ length: 1_000 }, (_, i) => String(i))]
  return Effect.zipRight(
    Effect.forEach(names, (id) => Effect.map(spawn(id), (ref) => refs.set(id, ref))),
    serve(port, (id) => ActorRef.ask(refs.get(id)!, new Add()))
  )
}).pipe(Effect.provide([KeyValue.layer, ActorSystem.layerLocal()]))

const program: Effect.Effect<never, unknown, Effect.Effect.Context<typeof durable> | Scope.Scope> = kind === "durable"
  ? durable
  : byHand

await Effect.scoped(program).pipe(
  Effect.provide(Raft.layer({ node, nodes: Object.keys(peers) })),
  Effect.provide([
    Network.layerTcp({ cluster: "bench", secret: "bench", node, listen: peers[node]!, peers }),
    Storage.layerFile({ directory: directory! })
  ]),
  Effect.runPromise
)
