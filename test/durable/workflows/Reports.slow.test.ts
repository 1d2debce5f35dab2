/** Faults that users of other workflow engines have reported in public. Each group names its report below github.com. */
import { Effect, Fiber, Random } from "effect"
import { DurableClock } from "effect/workflow"
import { ActorStore, DurableActors } from "synod"
import { describe, expect } from "vitest"
import { scaled, sized } from "../../scale.js"
import { range, together } from "../actors/stage.js"
import { all } from "../actors/worker.js"
import { body, capturing, declare, finish, interrupt, race, signal, start, stateOf, story, wait } from "./office.js"

const [Child, Late] = [declare("Child"), declare("Late")]
const timer = (name, duration) => DurableClock.sleep({ name, duration, inMemoryThreshold: 1 })

const waiter = body(function*() {
  return yield* wait("go")
})

describe("every completion wakes its waiter (Effect-TS/effect/issues/6318)", () => {
  story("a signal, a timer or a child may end at each moment of a suspension", function*({ host }) {
    const runs = new Map()
    const a = yield* host("a", [
      body(function*(id) {
        runs.set(id, (runs.get(id) ?? 0) + 1)
        const [kind, millis] = id.split(" ")
        if (kind === "timer") yield* timer("t", Number(millis))
        else yield* kind === "signal" ? wait("go") : Child.execute({ id: millis })
        return id
      }),
      body(function*(id) {
        return yield* Effect.delay(Effect.succeed(id), Number(id))
      }, Child)
    ], { engine: { suspendAfter: 100 } })
    const kinds = ["signal", "timer", "child"]
    const ids = kinds.flatMap((kind) => range(sized(9, 81)).map((n) => `${kind} ${70 + sized(10, 1) * n}`))
    const play = (id) =>
      Effect.all([
        start(id),
        id.startsWith("signal") ? Effect.delay(signal("go", "", id), Number(id.split(" ")[1])) : Effect.void
      ])
    yield* a.run(Effect.andThen(together(ids, play), Effect.sleep(1_000)))
    // a further start might wake an execution, so this only reads
    const states = yield* a.run(together(ids, (id) => stateOf(id)))
    expect(ids.filter((_, n) => states[n].status !== "succeeded")).toEqual([])
    // the moments lie on both sides of the suspension
    for (const kind of kinds) {
      expect(new Set(ids.filter((id) => id.startsWith(kind)).map((id) => runs.get(id))), kind).toEqual(new Set([1, 2]))
    }
  }, { seeds: scaled(1) })
})

describe("a deploy changes no result (Effect-TS/effect/pull/7485)", () => {
  story("a stop that cuts off a race, an activity and a child stores no failure", function*({ host, log, undoable }) {
    const layers = [
      body(function*() {
        const raced = race("r", [wait("never"), undoable("long", Effect.sleep(5_000))])
        return (yield* together([raced, Child.execute({ id: "a" })], (one) => one)).join()
      }),
      body(function*() {
        return yield* undoable("of the child", Effect.sleep(5_000))
      }, Child)
    ]
    for (const name of ["a", "b", "c", "d"]) {
      const node = yield* host(name, layers, { handoverTimeout: 200 })
      yield* Effect.andThen(node.run(start()), Effect.delay(node.stop, 1_000))
    }
    expect(yield* (yield* host("e", layers)).run(finish())).toBe("long,of the child")
    expect(log.toSorted()).toEqual(["long", "of the child"].flatMap((name) => Array(5).fill(name)))
  })
})

describe("unchanged code is never blocked (temporalio/sdk-typescript/issues/1744)", () => {
  story("nested parallel work with signals and timers replays in its first order", function*({ host, log, step }) {
    const orders = []
    const layer = body(function*() {
      const order = []
      orders.push(order)
      const leaf = (name) =>
        Effect.gen(function*() {
          yield* step(name, Effect.flatMap(Random.nextIntBetween(0, 50, { halfOpen: true }), Effect.sleep))
          order.push(name)
          yield* name.endsWith("0") ? wait(name) : timer(name, 2_000 * name[0] + 100)
          // its name depends on the order of all results so far
          order.push(yield* step(`${name} as number ${order.length}`))
        })
      const tree = (name) =>
        name.length === 3 ? leaf(name) : together(range(3 - name.length % 2), (n) => tree(name + n))
      yield* tree("")
      return yield* wait("end")
    })
    const a = yield* host("a", layer, { engine: { suspendAfter: 20 } })
    yield* a.run(start())
    for (const names of [["200", "210"], ["000", "010"], ["100", "110"], ["end"]]) {
      yield* a.run(Effect.delay(together(names, (name) => signal(name)), 1_500))
    }
    expect(yield* a.run(Effect.timeout(finish(), 5_000))).toBe("end")
    expect(orders.length).toBeGreaterThan(4)
    for (const order of orders) expect(order).toEqual(orders.at(-1).slice(0, order.length))
    expect(log).toHaveLength(36)
  }, { seeds: scaled(1) })
})

describe("batches split, and oversized values fail visibly (temporalio/sdk-typescript/issues/1499)", () => {
  // a value may have a quarter of this size
  const small = { maxStepBytes: 80_000 }

  for (const [kind, large] of [["letters", "x".repeat(19_000)], ["quotes", "\"".repeat(9_500)]]) {
    story(`results and payloads of ${kind} that together exceed a step are all stored`, function*({ host, step }) {
      const a = yield* host("a", [
        body(function*(id) {
          const made = yield* together(range(5), (n) => step(`${n}`, Effect.succeed(large)))
          const echoed = yield* together(range(5), (n) => Child.execute({ id: `${n}${large}` }))
          yield* timer("replay", 5_000)
          return `${id} ${[...made, ...echoed].filter((text) => text === large).length}`
        }),
        body(function*(id) {
          yield* timer("for all parents", 1_000)
          return id.slice(1)
        }, Child)
      ], small)
      const results = together(["a", "b"], (id) => finish(id))
      expect(yield* a.run(Effect.timeout(results, 20_000))).toEqual(["a 10", "b 10"])
    })
  }

  story("an oversized signal fails its sender, and the execution takes the next one", function*({ host }) {
    const a = yield* host("a", waiter, small)
    yield* a.run(start())
    const refusal = yield* a.run(Effect.catchDefect(signal("go", "x".repeat(20_000)), Effect.succeed))
    expect(refusal.message).toMatch(/has not got the signal go, because .*the maximum is 20000/)
    expect(yield* a.run(Effect.andThen(signal("go"), finish()))).toBe("go")
  }, { crashes: true })
})

describe("each suspension has something that can end it (restatedev/restate/issues/5196)", () => {
  story("an execution that awaits itself dies, also from an activity", function*({ host, step }) {
    const a = yield* host(
      "a",
      body(function*(id) {
        return yield* id === "body" ? Child.execute({ id }) : step("call", Child.execute({ id }))
      }, capturing(Child))
    )
    for (const id of ["body", "activity"]) expect(yield* a.run(finish(id, Child))).toMatch(/^died: .*itself/)
  }, { crashes: true })

  story("an interruption ends executions that await each other", function*({ host }) {
    const a = yield* host(
      "a",
      body(function*(id) {
        return yield* Child.execute({ id: id === "hen" ? "egg" : "hen" })
      }, Child)
    )
    yield* a.run(Effect.andThen(start("hen", Child), Effect.delay(interrupt("hen", Child), 3_000)))
    expect(yield* a.run(together(["hen", "egg"], (id) => finish(id, Child)))).toEqual(["interrupted", "interrupted"])
  })

  story("any of more waits than the state can list wakes the execution", function*({ host }) {
    const a = yield* host(
      "a",
      body(function*() {
        return yield* race("r", range(100).map((n) => wait(`${n}`)))
      })
    )
    yield* a.run(Effect.andThen(start(), Effect.sleep(3_000)))
    expect(yield* a.run(stateOf())).toMatchObject({ status: "waiting", job: 0 })
    expect(yield* a.run(Effect.andThen(signal("99"), Effect.timeout(finish(), 1_000)))).toBe("99")
  })
})

describe("early signals are bounded and expire (restatedev/restate/issues/4909)", () => {
  story("the sender of one too many learns of it, and a start lifts the limit", function*({ host }) {
    const a = yield* host("a", waiter, { engine: { maxEarlySignals: 2 } })
    yield* a.run(Effect.all([signal("x"), signal("y"), signal("x")]))
    const refusal = yield* a.run(Effect.catchDefect(signal("go", "refused"), Effect.succeed))
    expect(refusal.message).toMatch(/it has not started, and has 2 signals \(maxEarlySignals\)/)
    expect(yield* a.run(Effect.all([start(), signal("z"), signal("go"), finish()]))).toContain("go")
  }, { crashes: true })

  story("signals without a start leave nothing, and further ones do not prolong them", function*({ host, keys }) {
    const a = yield* host("a", waiter, { engine: { earlySignalLifetime: 5_000 } })
    yield* a.run(Effect.andThen(signal("go", "stale"), Effect.delay(signal("other"), 4_000)))
    expect(yield* a.run(stateOf())).toMatchObject({ status: "early", signals: 2 })
    yield* Effect.sleep(2_000)
    expect(yield* a.run(Effect.all([stateOf(), all(DurableActors.reminders)]))).toEqual([undefined, []])
    expect((yield* keys("actors")).filter((key) => key.includes("Job"))).toEqual([])
    expect(yield* a.run(Effect.all([start(), signal("go", "fresh"), finish()]))).toContain("fresh")
  })
})

describe("a signal may precede its wait (inngest/inngest/issues/1433)", () => {
  story("it stays through the start, a kill, and a sleep beyond earlySignalLifetime", function*({ host }) {
    const layer = body(function*() {
      yield* timer("first", 15_000)
      return `${yield* wait("before the start")}, ${yield* wait("in the sleep")}`
    })
    const options = { engine: { earlySignalLifetime: 5_000 } }
    const a = yield* host("a", layer, options)
    yield* a.run(Effect.all([signal("before the start"), start(), Effect.delay(signal("in the sleep"), 3_000)]))
    yield* a.kill
    const b = yield* host("b", layer, options)
    expect(yield* b.run(Effect.timeout(finish(), 20_000))).toBe("before the start, in the sleep")
  })
})

/** A store whose `methods` fail while `isDown` is set. */
const flaky = (methods) => {
  const disk = { isDown: false, failures: 0 }
  const failing = (store, method) => (...given) =>
    Effect.suspend(() => {
      if (!disk.isDown) return store[method](...given)
      disk.failures++
      return Effect.delay(Effect.fail(new ActorStore.ActorStoreError({ detail: "the database restarts" })), 2)
    })
  const wrap = (store) => ({ ...store, ...Object.fromEntries(methods.map((one) => [one, failing(store, one)])) })
  return { disk, wrap }
}

describe("recovery outlives errors of the store (dbos-inc/dbos-transact-py/issues/716)", () => {
  for (const methods of [["commit"], ["get", "scan"]]) {
    const { disk, wrap } = flaky(methods)
    story(`all executions finish, though each ${methods.join(" and ")} fails for a while`, function*(office) {
      const { host, log, undoable } = office
      let replays = -Infinity
      const layer = body(function*(id) {
        // the first replay takes the store down, while most executions are still to be recovered
        if (++replays === 1) disk.isDown = true
        yield* undoable(`${id} one`)
        yield* undoable(`${id} two`, Effect.sleep(1_000))
        return id
      })
      const ids = range(6).map(String)
      const a = yield* host("a", layer)
      yield* Effect.andThen(a.run(together(ids, (id) => start(id))), Effect.delay(a.kill, 500))
      replays = disk.failures = 0
      const restarted = yield* Effect.forkChild(host("b", layer, { engine: { maxRunning: 2 } }))
      yield* Effect.sleep(40_000)
      disk.isDown = false
      expect(disk.failures).toBeGreaterThan(0)
      const b = yield* Fiber.join(restarted)
      const states = yield* b.run(Effect.delay(together(ids, (id) => stateOf(id)), 30_000))
      expect(states.map(({ status }) => status)).toEqual(ids.map(() => "succeeded"))
      expect(log.filter((label) => !label.endsWith("two") || label.startsWith("undo"))).toHaveLength(ids.length)
    }, { wrap })
  }
})

describe("a blocked execution says why (dbos-inc/dbos-transact-golang/issues/479)", () => {
  story("a sleeper whose workflow is gone names it, and continues when it is back", function*({ host, logged }) {
    const layer = body(function*() {
      return yield* Effect.as(timer("night", 5_000), "awake")
    })
    const a = yield* host("a", layer)
    yield* Effect.andThen(a.run(start()), Effect.delay(a.stop, 3_000))
    const b = yield* host("b", [])
    const detail = expect.stringContaining("no version 1 of the workflow Job")
    expect(yield* b.run(Effect.delay(stateOf(), 12_000))).toMatchObject({ status: "blocked", detail })
    expect(logged(/is blocked/)).toContainEqual(detail)
    yield* b.stop
    const c = yield* host("c", layer)
    expect(yield* c.run(Effect.delay(stateOf(), 1_000))).toMatchObject({ status: "succeeded" })
  })
})

describe("a result and its notification commit together (inngest/inngest/pull/4269)", () => {
  // the host is lost after this many further commits
  const fuse = { commits: Infinity }
  const wrap = (store) => ({
    ...store,
    commit: (batches) => Effect.suspend(() => fuse.commits-- > 0 ? store.commit(batches) : Effect.never)
  })
  story("a parent gets the result, whichever commit of the child's end is the last", function*({ host }) {
    const layers = [
      body(function*(id) {
        return yield* Child.execute({ id })
      }),
      body(function*() {
        return yield* wait("go")
      }, Child),
      body(function*(id) {
        return yield* Child.execute({ id })
      }, Late)
    ]
    const options = { lostAfter: 1_000, engine: { suspendAfter: 20 } }
    let node = yield* host("first", layers, options)
    // each round allows one more commit, until all of them fit
    for (let n = 0, wasCut = true; wasCut; n++) {
      expect(n).toBeLessThan(30)
      const id = `${n}`
      yield* node.run(Effect.all([start(id), Effect.delay(signal("go", id, id, Child), 200)]))
      fuse.commits = n
      yield* Effect.delay(node.kill, 100)
      wasCut = fuse.commits < 0
      if (n === 0) expect(wasCut).toBe(true)
      fuse.commits = Infinity
      node = yield* host(id, layers, options)
      expect(yield* node.run(Effect.delay(stateOf(id), 3_000))).toMatchObject({ status: "succeeded" })
    }
    // this parent comes after the end of its child
    expect(yield* node.run(finish("0", Late))).toBe("0")
  }, { wrap })
})
