/** The public observations of a system: its tree and its metrics. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Metric from "effect/Metric"
import * as Schedule from "effect/Schedule"
import * as ActorMetrics from "synod/actor/ActorMetrics"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Supervision from "synod/actor/Supervision"
import * as NodeId from "synod/core/NodeId"
import { crash, Do, local, pass, Say, scribe, settle } from "./instances.js"

const { tell } = ActorRef

describe("observing a system", () => {
  it.effect("tree shows the children of each actor, its activity and the number of its messages", () =>
    Effect.gen(function*() {
      const { tree } = yield* ActorSystem.ActorSystem
      const outline = (nodes: ReadonlyArray<ActorSystem.TreeNode>): ReadonlyArray<unknown> =>
        nodes.map(({ address, children, does, life: instance, waiting }) => [
          address.path,
          instance,
          does,
          waiting,
          ...outline(children)
        ])
      const parent = scribe([], "parent", {
        initial: (_, self) => Effect.orDie(Effect.as(self.spawn(scribe([], "child"), { name: "child" }), 0))
      })
      const backoff = Schedule.spaced("1 second")
      const a = yield* ActorSystem.spawn(parent, { name: "a" })
      const b = yield* ActorSystem.spawn(scribe([], "b"), { name: "b", supervision: Supervision.restart({ backoff }) })
      const c = yield* ActorSystem.spawn(scribe([], "c"), { name: "c" })
      const nap = new Do({ step: (n) => Effect.as(Effect.sleep("2 seconds"), n) })
      for (const message of [nap, new Say({ word: "1" }), new Say({ word: "2" })]) yield* tell(a, message)
      yield* tell(b, crash())
      yield* tell(c, nap)
      yield* settle
      const stop = yield* Effect.forkChild(ActorSystem.stop(c))
      yield* settle
      expect(outline(yield* tree)).toEqual([
        ["/a", 1, "working", 2, ["/a/child", 1, "waiting", 0]],
        ["/b", 1, "restarting", 0],
        ["/c", 1, "stopping", 0]
      ])
      yield* pass("2 seconds")
      yield* Fiber.join(stop)
      yield* tell(a, new Say({ word: "3" }))
      expect(outline(yield* tree)).toEqual([
        ["/a", 1, "ready", 1, ["/a/child", 1, "waiting", 0]],
        ["/b", 2, "waiting", 0]
      ])
    }).pipe(local))

  it.effect("the metrics are read from the counters at intervals, with one series for each node", () =>
    Effect.gen(function*() {
      const read = (name: string) =>
        Effect.map(
          Metric.snapshot,
          (all) =>
            all.filter(({ attributes, id }) => id === name && attributes?.["node"] === "measured").map(({ state }) =>
              state
            )
        )
      const ref = yield* ActorSystem.spawn(scribe([], "a"))
      yield* ActorSystem.spawn(scribe([], "b"))
      yield* tell(ref, crash())
      yield* tell(ref, new Say({ word: "late" }))
      yield* settle
      expect(yield* read("synod_actors")).toMatchObject([{ value: 0 }])
      yield* pass("1 second")
      expect(yield* read("synod_actors")).toMatchObject([{ value: 1 }])
      expect(yield* read("synod_actors_ready")).toMatchObject([{ value: 0 }])
      yield* pass("1 second")
      expect(yield* read("synod_actors_started_total")).toMatchObject([{ count: 2 }])
      expect(yield* read("synod_actor_crashes_total")).toMatchObject([{ count: 1 }])
      expect(yield* read("synod_actor_dead_letters_total")).toMatchObject([{ count: 2 }])
    }).pipe(
      Effect.provide(
        ActorMetrics.layer("1 second").pipe(
          Layer.provideMerge(ActorSystem.layerLocal({ node: NodeId.make("measured") }))
        )
      )
    ))
})
