/**
 * The folder of a runner of Effect Cluster, as 0.9.0 on Effect 3 has left it at a crash: evicted, finished and open
 * requests, executions of `ClusterWorkflowEngine`, and the keys of `ActorEntity`. Its handlers answered as "writer", and
 * hung for the id "open". The steps of `bob` and `cid` were committed, and their replies were lost.
 */
import { expect, it } from "@effect/vitest"
import { Cause, DateTime, Effect, Layer, Option, PrimaryKey, Schema, Stream } from "effect"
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
} from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Activity, DurableClock, DurableDeferred, Workflow } from "effect/workflow"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Actor, ActorStore, DurableActor, DurableActors, Network, Raft, Storage } from "synod"
import * as ActorEntity from "synod/durable/ActorEntity"
import * as ClusterStorage from "synod/services/ClusterStorage"
import { quiet } from "../services/support.js"
import { unpackData } from "./support.js"

// the names, Schemas and keys of the application must stay as they are

const texts = { success: Schema.String, error: Schema.String }
const payload = { id: Schema.String }
const keyOf = ({ id }: { readonly id: string }) => id

class Reminder extends Schema.Class<Reminder>("Reminder")({ id: Schema.String, at: Schema.Number }) {
  [PrimaryKey.symbol]() {
    return this.id
  }
  [DeliverAt.symbol]() {
    return DateTime.makeUnsafe(this.at)
  }
}

const Shop = Entity.make("Shop", [
  Rpc.make("Order", { payload, primaryKey: keyOf, ...texts }),
  Rpc.make("Note", { payload }),
  Rpc.make("Lines", { payload, primaryKey: keyOf, success: Schema.Int, stream: true }),
  Rpc.make("Remind", { payload: Reminder, ...texts })
]).annotateRpcs(ClusterSchema.Persisted, true)

const deposit = { payload: { id: Schema.String, cents: Schema.Int }, success: Schema.Int }
const Account = Entity.make("Account", [
  Rpc.make("Deposit", { ...deposit, primaryKey: keyOf }),
  Rpc.make("Tip", deposit)
])
  .annotateRpcs(ClusterSchema.Persisted, true)

class Deposit extends Actor.Request("Deposit", deposit) {}
class Tip extends Actor.Request("Tip", deposit) {}
const add = (balance: number, { cents }: Deposit | Tip) => Actor.reply(balance + cents, balance + cents)
const account = DurableActor.make("Account", { messages: [Deposit, Tip], state: Schema.Int, initial: () => 0 })
  .on({ Deposit: add, Tip: add })

const Trip = Workflow.make("Trip", { payload, idempotencyKey: keyOf, ...texts })
const Leg = Workflow.make("Leg", { payload, idempotencyKey: keyOf, ...texts })
const Go = DurableDeferred.make("go", texts)

/** `log` gets each handler and each activity that begins, as a text and a key. */
const handlersOf = (log: Array<readonly [text: string, key: string]>) => {
  const handle = (text: string, id: string, key = "") =>
    Effect.as(Effect.sync(() => log.push([`${text} ${id}`, key])), `reader ${id}`)
  const shops = Shop.toLayer(
    {
      Order: ({ payload: { id } }) => handle("order", id),
      Note: ({ payload: { id } }) => Effect.asVoid(handle("note", id)),
      Lines: ({ payload: { id } }) => Stream.unwrap(Effect.as(handle("lines", id), Stream.make(1, 2, 3))),
      Remind: ({ payload: { id } }) => handle("remind", id)
    },
    { concurrency: "unbounded" }
  )

  const activity = (name: string, id: string) =>
    Activity.make({
      name,
      ...texts,
      execute: Effect.flatMap(Activity.idempotencyKey(name), (key) => handle(name, id, key))
    })
  const restOf = Effect.fnUntraced(function*(id: string) {
    if (id === "waiting" || id === "early") return yield* DurableDeferred.await(Go)
    if (id === "parent") return yield* Leg.execute({ id: "child" })
    if (id !== "sleeping") return "done"
    return yield* Effect.as(DurableClock.sleep({ name: "night", duration: "1 day" }), "awake")
  })
  const trips = Trip.toLayer(({ id }) =>
    Effect.zipWith(activity("book", id), restOf(id), (one, rest) => `${one} ${rest}`)
  )
  const legs = Leg.toLayer(({ id }) => Effect.andThen(activity("leg", id), DurableDeferred.await(Go)))
  return Layer.mergeAll(shops, trips, legs, ActorEntity.layerDurable(Account, account))
}

const nodeOf = (directory: string, log: Parameters<typeof handlersOf>[0]) =>
  handlersOf(log).pipe(
    Layer.provideMerge(ClusterWorkflowEngine.layer),
    Layer.provideMerge(Sharding.layer),
    Layer.provide([Runners.layerNoop, RunnerHealth.layerNoop]),
    Layer.provide(ClusterStorage.layer()),
    Layer.provideMerge(DurableActors.layer([account], { timeout: "90 seconds" })),
    Layer.provide(ActorStore.layerConsensusWith({ partitions: 2 })),
    Layer.provide(ShardingConfig.layer({
      runnerAddress: Option.some(RunnerAddress.make("localhost", 1)),
      shardsPerGroup: 4,
      entityMessagePollInterval: 500,
      entityReplyPollInterval: 200,
      refreshAssignmentsInterval: 500
    })),
    Layer.provide(Raft.layer({ node: "a", nodes: ["a"], timeout: 90_000 })),
    Layer.provide([Storage.layerFile({ directory, segmentBytes: 262_144 }), Network.layerMemory()])
  )

const trips = {
  finished: "writer finished done",
  waiting: "writer waiting approved",
  open: "reader open done",
  sleeping: "writer sleeping awake",
  parent: "writer parent back",
  early: "reader early in time"
}

const isEvicted = <A, E, R>(call: Effect.Effect<A, E, R>) =>
  Effect.map(
    Effect.flip(Effect.sandbox(call)),
    (cause) => expect(Cause.pretty(cause)).toMatch(/no longer has the reply/)
  )

const balanceOf = (id: string) =>
  Effect.flatMap(DurableActor.ref(account, id), (ref) => DurableActor.ask(ref, new Tip({ id: "", cents: 0 })))

/** A repeated request gets its first reply, or a defect if that is gone. */
const hasReplies = Effect.gen(function*() {
  const shops = yield* Shop.client
  const accounts = yield* Account.client
  yield* isEvicted(shops("old").Order({ id: "evicted" }))
  yield* isEvicted(accounts("ann").Deposit({ id: "evicted", cents: 1 }))
  yield* isEvicted(Trip.execute({ id: "evicted" }))

  const shop = shops("shop")
  expect(yield* shop.Order({ id: "finished" })).toBe("writer finished")
  expect(yield* Effect.flip(shop.Order({ id: "failed" }))).toBe("sold out")
  expect(yield* shop.Order({ id: "open" })).toBe("reader open")
  yield* Stream.runDrain(shop.Lines({ id: "finished" }))

  expect(yield* accounts("ann").Deposit({ id: "finished", cents: 10 })).toBe(11)
  expect(yield* accounts("bob").Deposit({ id: "unanswered", cents: 100 })).toBe(100)
  // the entity takes its requests in order, so this one follows the stored one
  expect(yield* accounts("cid").Tip({ id: "", cents: 0 })).toBe(1_000)
  expect(yield* Effect.forEach(["ann", "bob", "cid"], balanceOf)).toEqual([11, 100, 1_000])

  for (const [id, value] of Object.entries(trips)) {
    expect(yield* Trip.execute({ id })).toBe(value)
    expect(yield* Trip.poll(yield* Trip.executionId({ id }))).toMatchObject({ value: { exit: { value } } })
  }
})

it.live(
  "Effect Cluster finishes the work that it had on Effect 3, and repeats none",
  () =>
    quiet(Effect.gen(function*() {
      const folder = yield* Effect.acquireRelease(
        Effect.sync(() => mkdtempSync(join(tmpdir(), "synod-bridge-"))),
        (folder) => Effect.sync(() => rmSync(folder, { recursive: true, force: true }))
      )
      unpackData("b86f029", folder, "bridge.json.br")
      const recorded = JSON.parse(readFileSync(join(folder, "expected.json"), "utf8"))
      const log: Parameters<typeof handlersOf>[0] = []
      const atNode = Effect.provide(nodeOf(join(folder, "cluster"), log))
      const begun = () => log.map(([text]) => text).toSorted()

      // only unfinished work runs again, and it does so by itself
      const open = ["book open", "note open", "order open", "remind due"]
      yield* atNode(Effect.gen(function*() {
        yield* Effect.repeat(Effect.sleep(100), { until: () => log.length >= open.length })
        expect(begun()).toEqual(open)
        expect(Object.fromEntries(log)["book open"]).toBe(recorded.keys["book open"])

        // a token of Effect 3 has the earlier id of its execution, and a new token has the new one
        yield* DurableDeferred.succeed(Go, { token: recorded.token, value: "approved" })
        const token = yield* DurableDeferred.tokenFromPayload(Go, { workflow: Leg, payload: { id: "child" } })
        yield* DurableDeferred.succeed(Go, { token, value: "back" })
        yield* hasReplies
      }))
      yield* atNode(hasReplies)
      expect(begun()).toEqual(["book early", ...open])
    })),
  120_000
)
