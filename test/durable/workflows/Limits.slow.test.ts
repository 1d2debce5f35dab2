import { expect, it } from "@effect/vitest"
import { Clock, Duration, Effect, Layer } from "effect"
import * as RateLimiter from "effect/persistence/RateLimiter"
import { Activity, DurableClock } from "effect/workflow"
import { ActorStore, DurableActor, DurableActors } from "synod"
import * as ActorRateLimits from "synod/durable/ActorRateLimits"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { Execution, Expire } from "synod/durable/workflows/internal/execution/declaration"
import { RateLimit } from "synod/durable/workflows/internal/rate-limits/RateLimit"
import { advance } from "synod/lab/testing/DurableActorTest"
import { tell } from "../actors/bank.js"
import { operatorAt } from "../actors/operations/operator.js"
import { range, together } from "../actors/stage.js"
import { all } from "../actors/worker.js"
import { body, declare, finish, interrupt, Job, resume, signal, sleep, start, stateOf, story, wait } from "./office.js"

const held = (step, workflow = Job) =>
  body(function*(id) {
    yield* step(id)
    return yield* wait("go")
  }, workflow)
const limit = (count) => ({ engine: { concurrency: { Job: count } } })
const terminate = (id) => Effect.flatMap(Job.executionId({ id }), (one) => ActorWorkflows.terminate(Job, one))
const inTurn = (node, calls) => node.run(Effect.forEach(calls, (call) => Effect.andThen(call, Effect.sleep(500))))

story(
  "the limit holds across hosts and a kill, and executions begin in the order of their starts",
  function*({ host, log, step }) {
    const Other = declare("Other")
    const [a, b] = yield* together(["a", "b"], (name) => host(name, [held(step), held(step, Other)], limit(2)))
    yield* Effect.sleep(3_000)
    yield* inTurn(a, [...[..."12345"].map((id) => start(id)), start("x", Other), resume("5"), signal("go", "", "4")])
    expect(yield* a.run(stateOf("3"))).toMatchObject({
      status: "waiting",
      job: 0,
      detail: expect.stringContaining("permit")
    })
    yield* a.kill
    yield* Effect.sleep(8_000)
    expect(log.join("")).toBe("12x")
    yield* inTurn(b, [signal("go", "", "2")])
    expect(log.join("")).toBe("12x3")
    yield* inTurn(b, [signal("go", "", "1")])
    expect(log.join("")).toBe("12x345")
    expect((yield* b.run(ActorWorkflows.list())).items).toHaveLength(6)
  }
)

story("a termination or an interruption leaks no permit, before or after the grant", function*({ host, log, step }) {
  const a = yield* host("a", held(step), limit(1))
  yield* inTurn(a, [...[..."123456"].map((id) => start(id)), terminate("2"), interrupt("3")])
  expect(yield* a.run(finish("3"))).toBe("interrupted")
  yield* inTurn(a, [terminate("1"), interrupt("4")])
  expect(log.join("")).toBe("145")
})

story("a release may raise, lower and remove the limit while executions wait", function*({ host, log, step }) {
  const counts = []
  const first = [start("first"), together(range(39), (n) => start(`${n}`))]
  for (
    const [options, calls] of [[limit(1), first], [limit(3), []], [limit(2), [signal("go", "", "first")]], [{}, []]]
  ) {
    const a = yield* host(`a${counts.length}`, held(step), options)
    yield* inTurn(a, calls)
    yield* Effect.delay(a.stop, 65_000)
    counts.push(log.length)
  }
  expect(counts).toEqual([1, 3, 3, 40])
})

story("the permit of an execution that has vanished comes back", function*({ host, log, step }) {
  const a = yield* host("a", held(step), limit(1))
  const vanish = Effect.flatMap(Job.executionId({ id: "1" }), (id) => tell(Execution, `Job/${id}`, new Expire()))
  yield* inTurn(a, [start("1"), start("2"), Effect.delay(vanish, 3_000)])
  expect(log).toEqual(["1"])
  yield* Effect.sleep(65_000)
  expect(log).toEqual(["1", "2"])
})

it("refuses an invalid limit", () => {
  for (const concurrency of [5, { Job: 0 }, { Job: 1.5 }]) {
    expect(() => ActorWorkflows.engine({ concurrency })).toThrow(RangeError)
  }
})

const consume = (options) => Effect.flatMap(RateLimiter.RateLimiter, (limiter) => limiter.consume(options))
const actors = [ActorRateLimits.store()]

/** What `DurableRateLimiter` of Effect 3 does. */
const throttle = (key, window, algorithm = "fixed-window") =>
  Activity.make({
    name: "limit",
    execute: Effect.flatMap(
      Effect.orDie(consume({ algorithm, key, window, limit: 1, onExceeded: "delay" })),
      ({ delay }) => sleep("limit", delay)
    )
  })

story("executions that wait for one key take no slot from those of another", function*({ host, log, step }) {
  const layer = body(function*(id) {
    yield* throttle(id.split(" ")[0], 10_000)
    return yield* step(id)
  })
  const a = yield* host("a", layer, { actors, engine: { maxRunning: 2 } })
  yield* inTurn(a, [together(range(6), (n) => start(`large ${n}`)), finish("small")])
  expect(log).toHaveLength(2)
})

story("an execution keeps its turn through a long delay and a kill", function*({ host, log, step }) {
  const layer = body(function*(id) {
    yield* throttle("key", 70_000)
    return yield* step(id)
  })
  const a = yield* host("a", layer, { actors })
  yield* inTurn(a, [start("1"), start("2"), start("3")])
  yield* a.kill
  const b = yield* host("b", layer, { actors })
  yield* Effect.sleep(80_000)
  expect(log).toEqual(["1", "2"])
  expect((yield* b.run(consume({ key: "key", window: 70_000, limit: 1, onExceeded: "delay" }))).remaining).toBe(-3)
})

for (const algorithm of ["fixed-window", "token-bucket"]) {
  for (const end of ["stop", "kill"]) {
    story(`a ${algorithm} keeps its spacing through a ${end}`, function*({ host, step }) {
      const times = []
      const layer = body(function*(id) {
        yield* throttle("key", 40_000, algorithm)
        return yield* step(id, Effect.map(Clock.currentTimeMillis, (now) => times.push(now)))
      })
      const a = yield* host("a", layer, { actors })
      yield* inTurn(a, [start("1"), start("2"), start("3")])
      yield* Effect.delay(a[end], 20_000)
      yield* host("b", layer, { actors })
      yield* Effect.sleep(90_000)
      expect(times.map((time) => Math.round((time - times[0]) / 10_000))).toEqual([0, 4, 8])
    })
  }
}

for (
  const [label, name, inMemoryThreshold] of [
    ["the recipe of the manual", "turn", 1],
    ["DurableRateLimiter", "DurableRateLimiter/turn", undefined]
  ]
) {
  story(`a wait in ${label} is no long job, and delays no stop`, function*({ host, logged, step }) {
    const times = []
    const layer = body(function*(id) {
      yield* Activity.make({
        name,
        execute: Effect.flatMap(
          Effect.orDie(consume({ key: "key", window: 20_000, limit: 1, onExceeded: "delay" })),
          ({ delay }) => DurableClock.sleep({ name, duration: delay, inMemoryThreshold })
        )
      })
      return yield* step(id, Effect.map(Clock.currentTimeMillis, (now) => times.push(now)))
    })
    const options = { actors, engine: { suspendAfter: 60_000 }, handoverTimeout: 15_000, warnAfter: 2_000 }
    const a = yield* host("a", layer, options)
    yield* inTurn(a, [start("1"), start("2"), start("3"), start("4"), interrupt("4")])
    expect((yield* a.run(stateOf("4"))).status).toBe("interrupted")
    yield* Effect.sleep(5_000)
    const { slow = [], stuck } = yield* operatorAt(a).report()
    expect([...slow, ...stuck]).toEqual([])
    const { env, hosting } = yield* a.run(DurableActors.DurableActors)
    expect([env.waits.oldest("job"), hosting.named.jobs.runner.age]).toEqual([0, 0])

    const [took] = yield* Effect.timed(a.stop)
    expect(Duration.toMillis(took)).toBeLessThan(1_000)
    yield* host("b", layer, options)
    yield* Effect.sleep(60_000)
    expect(times.map((time) => Math.round((time - times[0]) / 2_000))).toEqual([0, 10, 20])
    expect(logged(/handover|has not ended/)).toEqual([])
  })
}

for (const algorithm of ["fixed-window", "token-bucket"]) {
  for (
    const [end, outages] of [["stop", [60_000]], ["kill", [60_000]], ["stop", [9_000]], ["stop", [60_000, 60_000]]]
  ) {
    story(`a ${algorithm} keeps its limit after a ${end} for ${outages} ms`, function*({ host, step }) {
      const times = []
      const layer = body(function*(id) {
        yield* Activity.make({
          name: "turn",
          execute: Effect.flatMap(
            Effect.orDie(consume({ algorithm, key: "key", window: 4_000, limit: 5, onExceeded: "delay" })),
            ({ delay }) => DurableClock.sleep({ name: "turn", duration: delay, inMemoryThreshold: 1 })
          )
        })
        return yield* step(id, Effect.map(Clock.currentTimeMillis, (now) => times.push(now)))
      })
      let node = yield* host("a", layer, { actors })
      yield* node.run(together(range(25), (n) => start(`${n}`)))
      for (const [i, millis] of outages.entries()) {
        yield* Effect.all([Effect.sleep(500), node[end], Effect.sleep(millis)])
        node = yield* host(`b${i}`, layer, { actors })
      }
      yield* Effect.sleep(60_000)
      expect(times).toHaveLength(25)
      // a bucket refills once within this time
      const bursts = times.map((from) => times.filter((time) => time >= from && time < from + 800).length)
      expect(Math.max(...bursts)).toBeLessThanOrEqual(algorithm === "token-bucket" ? 6 : 5)
    })
  }
}

for (const [algorithm, id] of [["fixed-window", "FixedWindow/key"], ["token-bucket", "TokenBucket/key"]]) {
  story(`a purge of ${id} frees the turns of an interrupted backlog`, function*({ host, log, step }) {
    const layer = body(function*(name) {
      yield* throttle("key", 70_000, algorithm)
      return yield* step(name)
    })
    const a = yield* host("a", layer, { actors })
    yield* inTurn(a, [start("1"), start("2"), start("3"), interrupt("2"), interrupt("3")])
    yield* a.run(Effect.flatMap(DurableActor.ref(RateLimit, id), DurableActors.purge))
    yield* inTurn(a, [start("4"), start("5")])
    expect(log).toEqual(["1", "4"])
  })
}

story("each attempt of an activity takes its own tokens", function*({ host, step }) {
  const layer = body(function*() {
    const work = Effect.flatMap(
      consume({ key: "key", window: "1 day", limit: 9 }),
      (one) => Effect.fail(`${one.remaining}`)
    )
    return yield* Activity.retry(step("call", work), { times: 2 })
  })
  expect(yield* (yield* host("a", layer, { actors })).run(finish())).toBe("failed: 6")
})

it.effect("answers as Effect's store in memory does, and keeps no idle key", () =>
  Effect.gen(function*() {
    const twin = yield* Layer.build(Layer.provide(RateLimiter.layer, RateLimiter.layerStoreMemory))
    const answer = (options) =>
      Effect.match(consume(options), {
        onFailure: (error) => Duration.toMillis(error.retryAfter ?? error.reason.retryAfter),
        onSuccess: ({ delay, remaining, resetAfter }) => [remaining, ...[delay, resetAfter].map(Duration.toMillis)]
      })
    for (const [i, millis] of [0, 0, 0, 500, 0, 1_500, 1_000, 0, 20_000, 0, 2_000, 0].entries()) {
      yield* advance(millis)
      for (const algorithm of ["fixed-window", "token-bucket"]) {
        for (const key of ["fail", "delay"]) {
          const call = answer({ algorithm, key, onExceeded: key, limit: 4, window: 4_000, tokens: 1 + i % 3 })
          expect(yield* call, `${i} ${algorithm} ${key}`).toEqual(yield* Effect.provide(call, twin))
        }
      }
    }
    const count = Effect.map(all(DurableActors.ids(actors[0])), ({ length }) => length)
    expect([yield* count, yield* Effect.andThen(advance("2 minutes"), count)]).toEqual([4, 0])
  }).pipe(Effect.scoped, Effect.provide(Layer.provide(DurableActors.layer(actors), ActorStore.layerMemory))))
