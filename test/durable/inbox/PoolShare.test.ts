/** The permits for the application's pool, on virtual time. */
import { Effect, Fiber, Layer, Schema } from "effect"
import { Activity } from "effect/workflow"
import { DurableActors, Task } from "synod"
import { withFiber } from "synod/actor/internal/fiber"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { PoolShare } from "synod/durable/inbox/internal/PoolShare"
import { runningIn } from "synod/durable/inbox/internal/work"
import { expect } from "vitest"
import { range, story, together } from "../actors/stage.js"
import { body, Job } from "../workflows/office.js"

/** `use` holds a permit while its effect runs. `begun` lists those that have got one. */
const shareOf = function*({ host }, poolSize) {
  const node = yield* host(`pool-${poolSize}`, [])
  const { env } = yield* node.run(DurableActors.DurableActors)
  const share = new PoolShare(poolSize)
  const begun = []
  const use = (name, effect) => share.withPermit(env, Effect.suspend(() => (begun.push(name), effect)))
  const fork = (effect) => Effect.tap(Effect.forkChild(effect), Effect.sleep(1))
  return { begun, fork, use }
}

story("a loop of changes does not overtake those that wait", function*(stage) {
  const { begun, fork, use } = yield* shareOf(stage, 3)
  yield* fork(Effect.forEach(range(3), () => use("loop", Effect.sleep(100))))
  yield* fork(use("first", Effect.sleep(100)))
  yield* fork(use("second", Effect.sleep(100)))
  yield* Effect.sleep(1_000)
  expect(begun).toEqual(["loop", "first", "second", "loop", "loop"])
})

story("no permit is lost to a failure or an interruption", function*(stage) {
  const { begun, fork, use } = yield* shareOf(stage, 2)
  const holder = yield* fork(use("holder", Effect.never))
  const waiter = yield* fork(use("waiter", Effect.never))
  yield* fork(Effect.ignore(use("failing", Effect.fail("declined"))))
  yield* fork(use("last", Effect.void))
  yield* Fiber.interrupt(waiter)
  yield* Fiber.interrupt(holder)
  yield* Effect.sleep("1 minute")
  expect(begun).toEqual(["holder", "failing", "last"])
  expect(stage.logged(/wait for a connection/)).toEqual([])
})

story("work that has a permit never waits for a second one", function*(stage) {
  const { begun, fork, use } = yield* shareOf(stage, 2)
  const other = yield* shareOf(stage, 1)
  const holder = yield* fork(other.use("holder", Effect.never))
  const forked = Effect.flatMap(Effect.forkChild(use("forked", use("inner", Effect.void))), Fiber.join)
  yield* fork(use("outer", Effect.all([use("nested", Effect.void), forked, other.use("other pool", Effect.void)])))
  yield* fork(use("next", Effect.void))
  yield* Effect.sleep(100)
  expect(begun).toEqual(["outer", "nested", "forked", "inner", "next"])
  expect(other.begun).toEqual(["holder", "other pool"])
  yield* Fiber.interrupt(holder)
})

story("an attempt with a stream gets one spare permit, and no more", function*(stage) {
  const share = new PoolShare(2)
  const load = { now: 0, most: 0, ended: 0 }
  const statement = Effect.gen(function*() {
    load.most = Math.max(load.most, ++load.now)
    yield* Effect.sleep(100)
    load.now--
    load.ended++
  })
  const Export = Task.make("Export", { payload: {} })
  const code = withFiber((fiber) => {
    const running = runningIn(fiber)
    return Effect.andThen(share.reserve(running), together(range(5), () => share.withPermit(running.env, statement)))
  })
  const a = yield* stage.host("a", [Export.on(() => Effect.scoped(code))])
  yield* a.run(Task.add(Export, {}))
  yield* Effect.sleep(1_000)
  expect(load).toEqual({ now: 0, most: 1, ended: 5 })
})

story("a fiber that outlives its permit is limited again", function*(stage) {
  const { begun, fork, use } = yield* shareOf(stage, 2)
  const child = Effect.andThen(use("within", Effect.sleep(200)), use("afterwards", Effect.void))
  yield* fork(use("parent", Effect.andThen(Effect.forkDetach(child), Effect.sleep(100))))
  yield* fork(use("waiter", Effect.sleep(500)))
  yield* Effect.sleep(150)
  expect(begun).toEqual(["parent", "within"])
  yield* Effect.sleep(150)
  expect(begun).toEqual(["parent", "within", "waiter"])
  yield* Effect.sleep(500)
  expect(begun).toEqual(["parent", "within", "waiter", "afterwards"])
})

story("changes that hang get one spare permit, never the last connection, and are logged", function*(stage) {
  for (const [poolSize, most] of [[1, 1], [2, 1], [3, 2], [10, 6]]) {
    const { begun, fork, use } = yield* shareOf(stage, poolSize)
    yield* fork(together(range(20), (n) => use(n, Effect.never)))
    yield* Effect.sleep("1 minute")
    expect(begun).toHaveLength(most)
    expect(stage.logged(new RegExp(`They use ${most} of ${poolSize},.*pg_stat_activity`))).toHaveLength(1)
  }
})

story("a long wait behind quick changes advises a larger pool", function*(stage) {
  const { use } = yield* shareOf(stage, 3)
  yield* together(range(35), (n) => use(n, Effect.sleep(1_000)))
  expect(stage.logged(/They use 1 of 3,.*raise maxConnections/)).toHaveLength(1)
})

story("a backlog in which one activity after the other gets slow does not flood the log", function*({ logged, start }) {
  const slow = body(function*() {
    return yield* Activity.make({ name: "ship", success: Schema.String, execute: Effect.never })
  })
  const node = yield* start("a", Layer.provideMerge(slow, DurableActors.layer([ActorWorkflows.engine()])))
  for (const n of range(15)) yield* Effect.delay(node.run(Job.execute({ id: `${n}` }, { discard: true })), 1_500)
  yield* Effect.sleep(35_000)
  expect(logged(/has not ended after/)).toHaveLength(10)
  expect(logged(/further jobs take long/)).toHaveLength(1)
})
