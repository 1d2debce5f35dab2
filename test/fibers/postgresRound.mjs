// One start of an application on PostgreSQL, in words that both versions of Effect have. It adds 1 to each of three counters.
import { PgClient } from "@effect/sql-pg"
import { Effect, Layer, Option, Schema, Stream } from "effect"
import { Actor, DurableActor, DurableActors, KeyValue, LogConsensus, Network } from "synod"
import * as PostgresActorStore from "synod/durable/PostgresActorStore"
import * as PostgresLog from "synod/services/PostgresLog"
import * as PostgresParticipant from "synod/services/PostgresParticipant"

class Add extends Actor.Request("Add", { payload: {}, success: Schema.Int }) {}

const Counter = DurableActor.make("Counter", { messages: [Add], state: Schema.Int, initial: () => 0 }).on({
  Add: (count) => Actor.reply(count + 1, count + 1)
})

const inLog = Effect.gen(function*() {
  const count = Number(Option.getOrElse(yield* KeyValue.get("count"), () => 0)) + 1
  return yield* Effect.as(KeyValue.put("count", String(count)), count)
}).pipe(
  Effect.provide(KeyValue.layer),
  Effect.provide(LogConsensus.layer({ node: "a", cluster: "rounds", application: "rounds" })),
  Effect.provide(PostgresLog.layer({ schema: "rounds", timeout: "1 minute" }))
)

const inActor = Effect.flatMap(DurableActor.ref(Counter, "one"), (ref) => DurableActor.ask(ref, new Add({}))).pipe(
  Effect.provide(DurableActors.layer([Counter])),
  Effect.provide(PostgresActorStore.layer({ node: "a", schema: "rounds", partitions: 2, timeout: "1 minute" })),
  Effect.provide(Network.layerMemory())
)

/** Commits the branch of the previous round, and leaves one of its own. */
const inBranch = Effect.gen(function*() {
  const sql = yield* PgClient.PgClient
  yield* sql`CREATE TABLE IF NOT EXISTS round ()`
  const work = () => sql`INSERT INTO round DEFAULT VALUES`
  const participant = yield* PostgresParticipant.make({ id: "rounds", owner: "a", work })
  yield* Stream.runForEach(participant.recover, participant.commit)
  const count = (yield* sql`SELECT FROM round`).length + 1
  return yield* Effect.as(participant.prepare(`a:1:${count}`, undefined), count)
})

export const round = (port) =>
  Effect.all([inLog, inActor, inBranch]).pipe(
    Effect.provide(Layer.orDie(PgClient.layer({ host: "127.0.0.1", port, username: "synod", database: "postgres" }))),
    Effect.runPromise
  )
