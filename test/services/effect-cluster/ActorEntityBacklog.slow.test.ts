/** An entity finishes the messages that it has acknowledged, and no message blocks it. */
import { describe, expect, it } from "@effect/vitest"
import { Persisted } from "effect/cluster/ClusterSchema"
import * as Entity from "effect/cluster/Entity"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Rpc from "effect/rpc/Rpc"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Choice from "synod/core/Choice"
import * as ActorEntity from "synod/durable/ActorEntity"
import { seedsTo } from "../../scale.js"
import { soleConsensus } from "../soleConsensus.js"
import { going, quiet } from "../support.js"
import { lease, start } from "./clusterRunner.js"

const job = { millis: Schema.Int }
const End = Schema.Literals(["interrupt", "stop and interrupt", "stop and owe"])
const Worker = Entity.make("Worker", [
  Rpc.make("Work", { payload: job }),
  Rpc.make("Plan", { payload: job }),
  Rpc.make("Quit", { payload: { end: End } }).annotate(Persisted, true),
  Rpc.make("Count", { success: Schema.Int }).annotate(Persisted, true)
])
class Work extends Actor.Message("Work", job) {}
class Plan extends Actor.Request("Plan", { payload: job, success: Schema.Void }) {}
class Quit extends Actor.Request("Quit", { payload: { end: End }, success: Schema.Void }) {}
class Count extends Actor.Request("Count", { success: Schema.Int }) {}

const world = (options?: ActorEntity.Options, stopMillis = 0) => {
  const shared = soleConsensus()
  const log: Array<string> = []
  const note = (entry: string) => Effect.sync(() => void log.push(entry))
  const worker = Actor.make("worker", {
    messages: [Work, Plan, Quit, Count],
    initial: () => Effect.as(note("start"), 0),
    stopping: () => stopMillis > 0 ? Effect.delay(note("stop"), stopMillis) : note("stop")
  }).on((self) => ({
    Work: (count, { millis }) => Effect.as(Effect.delay(note("work"), millis), count + 1),
    Plan: (count, { millis }) => (ActorRef.unsafeTell(self.ref, new Work({ millis })), Actor.reply(undefined, count)),
    Quit: (count, { end }) => {
      log.push("quit")
      if (end !== "interrupt") self.stop()
      return end === "stop and owe" ? Actor.later(count) : Effect.interrupt
    },
    Count: (count) => Actor.reply(count, count)
  }))
  const runner = (port: number, system: Layer.Layer<ActorSystem.ActorSystem> = ActorSystem.layerLocal()) =>
    Effect.gen(function*() {
      const application = Layer.provide(ActorEntity.layer(Worker, worker, options), system)
      const { disconnect, leave, run } = yield* start(shared, port, application)
      return { disconnect, leave, clientOf: yield* run(Worker.client) }
    })
  return { log, runner, times: (entry: string) => log.filter((one) => one === entry).length }
}

const story = (says: string, tell: () => Effect.Effect<unknown, unknown, Scope.Scope>) =>
  it.effect(says, () => quiet(going(Effect.scoped(tell()), 500)))

describe("ActorEntity: an acknowledged message", () => {
  for (const tag of ["Work", "Plan"] as const) {
    story(`keeps its entity from being idle (${tag})`, () =>
      Effect.gen(function*() {
        const { log, runner } = world({ maxIdleTime: "2 seconds" })
        const client = (yield* runner(1)).clientOf("one")
        yield* client[tag]({ millis: 20_000 })
        expect(log).toEqual(["start"])
        yield* Effect.sleep("35 seconds")
        expect(log).toEqual(["start", "work", "stop"])
      }))
  }

  story("is handled before its shard moves", () =>
    Effect.gen(function*() {
      const { runner, times } = world()
      const { clientOf } = yield* runner(1)
      for (const id of "aaabbbcccdddeeefff") yield* clientOf(id).Work({ millis: 3_000 })
      yield* runner(2)
      yield* Effect.sleep("15 seconds")
      expect(times("stop")).toBeGreaterThan(0)
      expect(times("work")).toBe(18)
    }))

  story("does not keep its actor running beyond the lease of its shard", () =>
    Effect.gen(function*() {
      const { log, runner } = world()
      const { clientOf, disconnect } = yield* runner(1)
      yield* clientOf("one").Work({ millis: 60_000 })
      yield* Effect.andThen(disconnect, Effect.sleep(lease - 4_000))
      expect(log).toEqual(["start", "stop"])
    }))

  for (const seed of seedsTo(4)) {
    story(
      `law: is handled once, through idle times, ends of the actor and a stop (seed ${seed})`,
      () =>
        Effect.gen(function*() {
          const choice = Choice.random(seed)
          const pick = <A>(all: ReadonlyArray<A>) => all[choice.below(all.length, "pick")]!
          const { runner, times } = world({ maxIdleTime: pick([1, 2_000]), mailboxCapacity: pick([1, 3, 64]) })
          const { clientOf, leave } = yield* runner(1)
          for (let sent = 0; sent < 8; sent++) {
            yield* Effect.retry(Effect.delay(clientOf("one").Work({ millis: pick([500, 1_500]) }), 1), { times: 20 })
            if (sent === 2) yield* clientOf("one").Quit({ end: "interrupt" }, { discard: true })
          }
          yield* Effect.andThen(Effect.sleep(pick([0, 6_000])), leave)
          expect(times("work")).toBe(8)
        })
    )
  }
})

describe("ActorEntity", () => {
  for (const end of End.literals) {
    story(
      `answers a persisted request whose handler ends the actor, and continues (${end})`,
      () =>
        Effect.gen(function*() {
          const { runner, times } = world()
          const client = (yield* runner(1)).clientOf("one")
          const exit = yield* Effect.exit(Effect.timeout(client.Quit({ end }), "20 seconds"))
          expect(String(exit)).toContain("ActorTerminated")
          expect(times("quit")).toBe(end === "stop and owe" ? 3 : 1)
          expect(yield* client.Count()).toBe(0)
        })
    )
  }

  story("refuses a message after its actor system has ended", () =>
    Effect.gen(function*() {
      const scope = yield* Scope.make()
      const system = Layer.succeedContext(yield* Layer.buildWithScope(ActorSystem.layerLocal(), scope))
      const client = (yield* world().runner(1, system)).clientOf("one")
      yield* Effect.andThen(client.Count(), Scope.close(scope, Exit.void))
      const exit = yield* Effect.exit(Effect.timeout(client.Work({ millis: 0 }), "10 seconds"))
      expect(String(exit)).toContain("SystemClosing")
    }))

  story("starts the next actor of an idle entity after the last one has stopped", () =>
    Effect.gen(function*() {
      const { log, runner } = world({ maxIdleTime: 1 }, 4_000)
      const client = (yield* runner(1)).clientOf("one")
      for (let round = 0; round < 4; round++) yield* Effect.delay(client.Plan({ millis: 0 }), "3 seconds")
      expect(log.join(" ")).toContain("stop start")
      expect(log.filter((entry) => entry !== "work").join(" ")).not.toContain("start start")
    }))
})
