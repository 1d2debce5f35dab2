/** Nodes with cron tasks on virtual time. Times are seconds since the start of the test, which is a midnight in UTC. */
import { Clock, Effect, Layer, Logger, Stream } from "effect"
import { ActorNode, DurableActors } from "synod"
import { operatorOf } from "synod/durable/actors/internal/operations/operator"
import { TestCluster } from "synod/testing"
import { it } from "../../simulated.js"

const day = 86_400_000

export const operator = Effect.map(DurableActors.DurableActors, (node) => operatorOf(node, "test"))

export const all = (stream) => Stream.runCollect(stream)

const makeWorld = Effect.gen(function*() {
  yield* Effect.sleep((day - (yield* Clock.currentTimeMillis) % day) % day)
  const start = yield* Clock.currentTimeMillis
  const secondsOf = (time: Date | number) => (Number(time) - start) / 1_000
  const warnings: Array<string> = []
  const begun: Array<number> = []
  const ended: Array<number> = []
  const logger = Logger.layer([Logger.make(({ message }) => warnings.push(String(message)))])
  const layerOf = (tasks, options = {}) => Layer.provide(ActorNode.layer(tasks, { partitions: 2, ...options }), logger)
  return {
    begun,
    ended,
    warnings,
    secondsOf,
    layerOf,
    until: (seconds: number) =>
      Effect.flatMap(Clock.currentTimeMillis, (now) => Effect.sleep(Math.max(0, start + seconds * 1_000 - now))),
    /** Returns a task that notes the scheduled time of each attempt before and after `work`. */
    task: (work: (seconds: number) => Effect.Effect<unknown, unknown> = () => Effect.void) => (time: Date) => {
      begun.push(secondsOf(time))
      return Effect.map(work(secondsOf(time)), () => ended.push(secondsOf(time)))
    },
    alone: (tasks) =>
      Effect.map(
        TestCluster.make(layerOf(tasks), { nodes: ["a"], allowsDefect: (defect) => defect instanceof TypeError }),
        ({ nodes }) => nodes.a
      )
  }
})

export const story = (name: string, body, seeds = 1) =>
  it.sim(name, { seeds }, Effect.scoped(Effect.flatMap(makeWorld, (world) => Effect.gen(() => body(world)))))
