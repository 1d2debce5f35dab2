// The application on Effect Cluster whose data writeBridge.mjs has written, and bridge.mjs opens. Its names, Schemas and keys
// must stay as they are. One node has the storages of the cluster, a runner, and a store of durable actors.
import {
  ClusterSchema,
  ClusterWorkflowEngine,
  DeliverAt,
  Entity,
  RunnerAddress,
  RunnerHealth,
  Runners,
  Sharding,
  ShardingConfig
} from "@effect/cluster"
import { Rpc } from "@effect/rpc"
import { Activity, DurableClock, DurableDeferred, Workflow } from "@effect/workflow"
import { DateTime, Effect, Layer, Logger, LogLevel, ManagedRuntime, Option, PrimaryKey, Schema, Stream } from "effect"
import { Actor, ActorStore, DurableActor, DurableActors, Network, Raft, Storage } from "synod"
import * as ActorEntity from "synod/durable/ActorEntity"
import * as ClusterStorage from "synod/services/ClusterStorage"

const texts = { success: Schema.String, error: Schema.String }
const byId = { payload: { id: Schema.String }, primaryKey: ({ id }) => id }
const persisted = (rpc) => rpc.annotate(ClusterSchema.Persisted, true)

class Reminder extends Schema.Class("Reminder")({ id: Schema.String, at: Schema.Number }) {
  [PrimaryKey.symbol]() {
    return this.id
  }
  [DeliverAt.symbol]() {
    return DateTime.unsafeMake(this.at)
  }
}

const Shop = Entity.make(
  "Shop",
  [
    Rpc.make("Order", { ...byId, ...texts }),
    Rpc.make("Note", { payload: { id: Schema.String } }),
    Rpc.make("Lines", { ...byId, success: Schema.Int, stream: true }),
    Rpc.make("Remind", { payload: Reminder, ...texts })
  ].map(persisted)
)

const deposit = { payload: { id: Schema.String, cents: Schema.Int }, success: Schema.Int }
const Account = Entity.make(
  "Account",
  [
    Rpc.make("Deposit", { ...deposit, primaryKey: ({ id }) => id }),
    Rpc.make("Tip", deposit)
  ].map(persisted)
)

class Deposit extends Actor.Request("Deposit", deposit) {}
class Tip extends Actor.Request("Tip", deposit) {}
const add = (balance, { cents }) => Actor.reply(balance + cents, balance + cents)
const account = DurableActor.make("Account", { messages: [Deposit, Tip], state: Schema.Int, initial: () => 0 })
  .on({ Deposit: add, Tip: add })

const declare = (name) =>
  Workflow.make({ name, payload: { id: Schema.String }, idempotencyKey: ({ id }) => id, ...texts })
export const [Trip, Leg] = [declare("Trip"), declare("Leg")]
export const Go = DurableDeferred.make("go", texts)

export const shopOf = (id) => Effect.map(Shop.client, (client) => client(id))
export const accountOf = (id) => Effect.map(Account.client, (client) => client(id))
export const balanceOf = (id) =>
  Effect.flatMap(DurableActor.ref(account, id), DurableActor.ask(new Tip({ id: "", cents: 0 })))
export const signal = (workflow, id, value) =>
  Effect.flatMap(
    DurableDeferred.tokenFromPayload(Go, { workflow, payload: { id } }),
    (token) => DurableDeferred.succeed(Go, { token, value })
  )

/** `log` gets each handler and each activity that begins, as a text and a key. At the writer, some of them hang. */
const handlersOf = (log, author) => {
  const begin = (text, key = "") => Effect.sync(() => void log.push([text, key]))
  const hold = (id) => author === "writer" && id.startsWith("open") ? Effect.never : Effect.void
  const handle = (text, id, key) => Effect.as(Effect.zipRight(begin(`${text} ${id}`, key), hold(id)), `${author} ${id}`)

  const shops = Shop.toLayer(
    {
      Order: ({ payload: { id } }) =>
        id === "failed" ? Effect.zipRight(begin("order failed"), Effect.fail("sold out")) : handle("order", id),
      Note: ({ payload: { id } }) => Effect.asVoid(handle("note", id)),
      Lines: ({ payload: { id } }) =>
        Stream.unwrap(Effect.as(begin(`lines ${id}`), Stream.rechunk(Stream.make(1, 2, 3), 2))),
      Remind: ({ payload: { id } }) => handle("remind", id)
    },
    { concurrency: "unbounded" }
  )

  const activity = (name, id) =>
    Activity.make({
      name,
      ...texts,
      execute: Effect.flatMap(Activity.idempotencyKey(name), (key) => handle(name, id, key))
    })
  const rests = {
    waiting: DurableDeferred.await(Go),
    early: DurableDeferred.await(Go),
    sleeping: Effect.as(DurableClock.sleep({ name: "night", duration: "1 day" }), "awake"),
    parent: Leg.execute({ id: "child" })
  }
  const trips = Trip.toLayer(({ id }) =>
    Effect.zipWith(activity("book", id), rests[id] ?? Effect.succeed("done"), (booked, rest) => `${booked} ${rest}`)
  )
  const legs = Leg.toLayer(({ id }) => Effect.zipRight(activity("leg", id), DurableDeferred.await(Go)))
  return Layer.mergeAll(shops, trips, legs, ActorEntity.layerDurable(Account, account))
}

/** `storage` replaces the storages of the cluster. It gets their layer. */
export const start = (directory, { author = "reader", maxBytes, replicas, storage = (layer) => layer } = {}) => {
  const log = []
  const runtime = ManagedRuntime.make(
    handlersOf(log, author).pipe(
      Layer.provideMerge(ClusterWorkflowEngine.layer),
      Layer.provideMerge(Sharding.layer),
      Layer.provide([Runners.layerNoop, RunnerHealth.layerNoop]),
      Layer.provideMerge(storage(ClusterStorage.layer({ maxBytes }))),
      Layer.provideMerge(DurableActors.layer([account], { timeout: "90 seconds" })),
      Layer.provide(ActorStore.layerConsensusWith({ partitions: 2 })),
      Layer.provide(ShardingConfig.layer({
        runnerAddress: Option.some(RunnerAddress.make("localhost", 1)),
        shardsPerGroup: 4,
        entityMessagePollInterval: 500,
        entityReplyPollInterval: 200,
        refreshAssignmentsInterval: 500
      })),
      Layer.provide(Raft.layer({ node: "a", nodes: ["a"], timeout: 90_000, ...replicas })),
      Layer.provide([Storage.layerFile({ directory, segmentBytes: 262_144 }), Network.layerMemory()]),
      Layer.provide(Logger.minimumLogLevel(LogLevel.None))
    )
  )
  return {
    log,
    run: (effect) => runtime.runPromise(Effect.timeout(effect, "90 seconds")),
    stop: () => runtime.dispose()
  }
}
