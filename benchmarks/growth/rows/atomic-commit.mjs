import { PgClient } from "@effect/sql-pg"
import { Context, Effect, Layer, Option, Redacted } from "effect"
import { SqlClient } from "effect/sql"
import assert from "node:assert/strict"
import { TransactionalStore, TwoPhaseCommit } from "synod"
import * as PostgresParticipant from "synod/services/PostgresParticipant"
import { newName, onCluster, onDisk, onPostgres, postgresUrl } from "../places.mjs"
import { constant, keysOf, linear, timed, timedEach } from "../row.mjs"

class Participants extends Context.Service()("Participants") {}

const coordinating = (layerOf, make) =>
  Layer.unwrap(Effect.map(
    Effect.forEach(["east", "west"], make),
    (participants) => Layer.merge(layerOf({ participants }), Layer.succeed(Participants, participants))
  ))

const ownStore = (name) => TransactionalStore.make({ name })
const replicatedStore = (name) => TransactionalStore.makeReplicated({ name })
const ownStores = onDisk(coordinating(TwoPhaseCommit.layer, ownStore), "stores on disk")

/** A table that takes the payloads of a `TransactionalStore`. */
const table = (id) =>
  Effect.gen(function*() {
    const sql = Context.get(
      yield* Layer.build(PgClient.layer({ url: Redacted.make(postgresUrl), maxConnections: 16 })),
      PgClient.PgClient
    )
    const name = sql(newName())
    yield* sql`CREATE TABLE ${name} (key text PRIMARY KEY, amount int)`
    const work = (rows) => sql`INSERT INTO ${name} ${sql.insert(rows.map(({ amount, key }) => ({ key, amount })))}`
    return yield* Effect.provide(PostgresParticipant.make({ id, work }), Context.make(SqlClient.SqlClient, sql))
  })

const addToAll = (keys) =>
  Effect.gen(function*() {
    const payload = keys.map((key) => ({ _tag: "Add", key, amount: 1 }))
    const outcome = yield* TwoPhaseCommit.run((yield* Participants).map((one) => TwoPhaseCommit.enlist(one, payload)))
    assert.equal(outcome._tag, "Committed")
  })

const transactions = (place, size) =>
  linear("transactions", place, size, function*(size) {
    yield* timedEach(keysOf(size), (key) => addToAll([key]), 16)
  })

export const rows = [
  transactions(ownStores, 200),
  transactions(
    onCluster(coordinating(TwoPhaseCommit.layerReplicated, replicatedStore), "raft", "replicated stores"),
    50
  ),
  transactions(onCluster(coordinating(TwoPhaseCommit.layerPaxosCommit, ownStore), "raft", "Paxos Commit"), 50),
  transactions(onPostgres(coordinating(TwoPhaseCommit.layerReplicated, table)), 50),
  linear("keys of one transaction", ownStores, 2_000, function*(size) {
    const keys = keysOf(size)
    yield* timed(size, addToAll(keys))
    assert.deepEqual(yield* (yield* Participants)[1].get(keys.at(-1)), Option.some("1"))
  }),
  constant("transactions beside stored keys", ownStores, 2_000, function*(size) {
    yield* addToAll(keysOf(size, "idle"))
    yield* timedEach(keysOf(100), (key) => addToAll([key]), 1)
  })
]
