/**
 * Counters without durable actors: they have no fence, no retries and no removal of duplicates. The arguments are those
 * of `server.ts`, for one node.
 */
import * as Effect from "effect/Effect"
import { Actor, ActorRef, ActorSystem, KeyValue } from "synod"
import { Add } from "./counter.js"
import { raftIn } from "./raft.js"
import { serve } from "./serve.js"

const [directory, , port] = process.argv.slice(2)

const counter = (id: string) =>
  Actor.make("Counter", { messages: [Add], initial: () => 0 }).on({
    Add: (count) => Effect.as(Effect.orDie(KeyValue.put(id, String(count + 1))), Actor.reply(count + 1, count + 1))
  })

await Effect.gen(function*() {
  const refs = new Map<string, ActorRef.ActorRef<Add>>()
  for (const id of ["probe", ...Array.from({ length: 1_000 }, (_, i) => String(i))]) {
    refs.set(id, yield* ActorSystem.spawn(counter(id)))
  }
  return yield* serve(Number(port), (id) => ActorRef.ask(refs.get(id)!, new Add()))
}).pipe(
  Effect.scoped,
  Effect.provide([KeyValue.layer, ActorSystem.layerLocal()]),
  Effect.provide(raftIn(directory!)),
  Effect.runPromise
)
