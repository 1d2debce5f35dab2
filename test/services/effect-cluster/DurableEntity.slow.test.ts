/** Entities whose state is a durable actor count each request once. */
import { describe, expect, it } from "@effect/vitest"
import { Cause, Effect, Latch, Layer, Schema } from "effect"
import { Persisted } from "effect/cluster/ClusterSchema"
import * as Entity from "effect/cluster/Entity"
import * as Rpc from "effect/rpc/Rpc"
import { Actor, ActorStore, DurableActor, DurableActors, Network, NodeId } from "synod"
import * as ActorEntity from "synod/durable/ActorEntity"
import { makeMemory } from "synod/durable/actors/internal/stores/memory"
import { soleConsensus } from "../soleConsensus.js"
import { going, quiet } from "../support.js"
import { start } from "./clusterRunner.js"

const deposit = { payload: { amount: Schema.Int }, success: Schema.Int }
const Account = Entity.make("Account", [
  Rpc.make("Deposit", { ...deposit, error: Schema.String }).annotate(Persisted, true),
  Rpc.make("Double")
])

class Deposit extends Actor.Request("Deposit", { ...deposit, failure: Schema.String }) {}
class Double extends Actor.Message("Double") {}

const account = DurableActor.make("Account", { messages: [Deposit, Double], state: Schema.Int, initial: () => 0 }).on({
  Deposit: (balance, { amount }) => {
    if (amount < 0) throw new Error("a bug")
    return amount === 0 ? Effect.fail("nothing") : Actor.reply(balance + amount, balance + amount)
  },
  Double: (balance) => 2 * balance
})

/** Runners with one store. `pause` holds a runner's calls of the store, before or after they take effect. */
const cluster = Effect.gen(function*() {
  const consensus = soleConsensus()
  const shared = yield* makeMemory({ node: NodeId.make("store"), network: yield* Network.Network, partitions: 2 })
  return (port: number) =>
    Effect.gen(function*() {
      const [running, reached] = [yield* Latch.make(true), yield* Latch.make()]
      let moment: "before" | "after" | undefined
      const stopAt = (now: typeof moment, isStep: boolean) =>
        Effect.suspend(() => {
          if (!isStep || moment !== now) return running.await
          moment = undefined
          return Effect.all([running.close, reached.open, running.await])
        })
      const store: typeof shared = {
        ...shared,
        node: NodeId.make(`runner ${port}`),
        coordinate: (writes, claims) => running.whenOpen(shared.coordinate(writes, claims)),
        commit: (batches) => {
          const isStep = batches.some(({ writes }) => writes.some(({ table }) => table === "actors"))
          return Effect.andThen(stopAt("before", isStep), Effect.tap(shared.commit(batches), stopAt("after", isStep)))
        }
      }
      const application = ActorEntity.layerDurable(Account, account).pipe(
        Layer.provide(DurableActors.layer([account], { timeout: "3 seconds" })),
        Layer.provide(Layer.succeed(ActorStore.ActorStore, store))
      )
      const runner = yield* start(consensus, port, application)
      const ann = (yield* runner.run(Account.client))("ann")
      const pause = (when: typeof moment) => Effect.sync(() => void (moment = when))
      return { ...runner, ann, pause, paused: reached.await, resume: running.open }
    })
})

const run = <A, E, R>(test: Effect.Effect<A, E, R>) =>
  quiet(going(Effect.scoped(test), 250)).pipe(Effect.provide(Network.layerMemory()))

describe("ActorEntity.layerDurable", () => {
  it.effect("passes answers and failures on, and a crash changes nothing", () =>
    run(Effect.gen(function*() {
      const { ann } = yield* (yield* cluster)(1)
      expect(yield* ann.Deposit({ amount: 5 })).toBe(5)
      expect(yield* Effect.flip(ann.Deposit({ amount: 0 }))).toBe("nothing")
      expect(Cause.pretty(yield* Effect.flip(Effect.sandbox(ann.Deposit({ amount: -1 }))))).toContain("a bug")
      yield* ann.Double()
      expect(yield* ann.Deposit({ amount: 1 })).toBe(11)
    })))

  it.effect("a primary key counts once after the storage of the cluster has lost it", () =>
    run(Effect.gen(function*() {
      const rpc = Rpc.make("Deposit", { ...deposit, error: Schema.String, primaryKey: ({ amount }) => `${amount}` })
      const Keyed = Entity.make("Account", [rpc.annotate(Persisted, true)])
      const actors = yield* Layer.build(Layer.provide(DurableActors.layer([account]), ActorStore.layerMemory))
      const application = Layer.provide(ActorEntity.layerDurable(Keyed, account), Layer.succeedContext(actors))
      const answers = []
      for (const amounts of [[5], [5, 1]]) {
        const runner = yield* start(soleConsensus(), amounts.length, application)
        const ann = (yield* runner.run(Keyed.client))("ann")
        for (const amount of amounts) answers.push(yield* ann.Deposit({ amount }))
      }
      expect(answers).toEqual([5, 5, 6])
    })))

  it.effect.each(["before", "after"] as const)(
    "a request counts once if its runner is paused %s the commit, and continues after the next runner has answered",
    (moment) =>
      run(Effect.gen(function*() {
        const runner = yield* cluster
        const former = yield* runner(1)
        expect(yield* former.ann.Deposit({ amount: 1 })).toBe(1)
        yield* former.pause(moment)
        const waiting = yield* Effect.forkScoped(former.ann.Deposit({ amount: 10 }))
        yield* Effect.andThen(former.paused, former.disconnect)
        const next = yield* runner(2)
        // the storage delivers the persisted request again, before this one or after it
        expect([101, 111]).toContain(yield* next.ann.Deposit({ amount: 100 }))
        yield* former.resume
        yield* Effect.sleep("5 seconds")
        expect(yield* next.ann.Deposit({ amount: 1_000 })).toBe(1_111)
        yield* Effect.sync(() => waiting.interruptUnsafe())
      }))
  )

  it.effect("a request waits through an outage of the store that outlasts the timeout", () =>
    run(Effect.gen(function*() {
      const { ann, pause, paused, resume } = yield* (yield* cluster)(1)
      yield* pause("after")
      yield* Effect.forkChild(Effect.andThen(paused, Effect.delay(resume, "8 seconds")))
      expect(yield* ann.Deposit({ amount: 5 })).toBe(5)
      expect(yield* ann.Deposit({ amount: 1 })).toBe(6)
    })))
})
