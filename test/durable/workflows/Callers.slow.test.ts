/** Any node, any actor and any client of a gateway or a proxy can start an execution, signal it and get its result. */
import { Effect, Exit, Fiber, Schedule, Schema, Stream } from "effect"
import * as HttpServerRequest from "effect/http/HttpServerRequest"
import * as RpcTest from "effect/rpc/RpcTest"
import { Workflow, WorkflowEngine, WorkflowProxy, WorkflowProxyServer } from "effect/workflow"
import { Actor, DurableActor } from "synod"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { makeRoutes } from "synod/durable/gateway/internal/routes/routes"
import { makeServer } from "synod/durable/gateway/internal/server/Server"
import { expect } from "vitest"
import { call, message, notes, post, puppet, together, work } from "../actors/stage.js"
import { rules } from "../gateway/desk.js"
import { body, declare, finish, interrupt, Job, poll, resume, signal, start, stateOf, story, wait } from "./office.js"

const waiting = (step, workflow = Job) =>
  body(function*(id) {
    yield* step(id, Effect.sleep(500))
    return yield* wait("go")
  }, workflow)

story("a start gives the execution id, and a poll follows the execution to its result", function*({ host, step }) {
  const a = yield* host("a", waiting(step))
  expect(yield* a.run(Effect.all([poll(), interrupt(), resume(), stateOf()]))).toEqual(Array(4).fill(undefined))
  expect(yield* a.run(start())).toBe(yield* Job.executionId({ id: "a" }))
  expect(yield* a.run(poll())).toBeUndefined()
  expect(yield* a.run(Effect.delay(poll(), 700))).toMatchObject({ _tag: "Suspended" })
  yield* a.run(Effect.all([signal("go"), finish(), interrupt(), resume(), signal("go", "again")]))
  expect(yield* a.run(Effect.delay(poll(), 500))).toEqual(new Workflow.Complete({ exit: Exit.succeed("go") }))
})

story("callers without the workflow's code share one execution, and outwait its host", function*(office) {
  const { caller, host, log, step } = office
  const a = yield* host("a", waiting(step))
  const [p, q] = yield* together(["p", "q"], (name) => caller(name))
  const results = yield* Effect.forkChild(together([p, q], (node) => node.run(finish())))
  yield* Effect.delay(a.kill, 3_000)
  yield* Effect.delay(host("b", waiting(step)), 20_000)
  yield* q.run(signal("go"))
  expect(yield* Effect.timeout(Fiber.join(results), 10_000)).toEqual(["go", "go"])
  expect(log).toEqual(["a"])
}, { seeds: 2 })

story("a caller that gives up, or whose node stops, leaves the execution running", function*({ host, step }) {
  const a = yield* host("a", waiting(step))
  yield* a.run(Effect.ignore(Effect.timeout(Job.execute({ id: "a" }), 200)))
  // this fiber does not belong to the node, so the stop itself does not interrupt it
  const engine = yield* a.run(Effect.map(WorkflowEngine.WorkflowEngine, (found) => found))
  const outside = yield* Effect.forkChild(Effect.provideService(finish(), WorkflowEngine.WorkflowEngine, engine))
  yield* Effect.delay(a.stop, 3_000)
  expect(yield* Effect.timeout(Fiber.join(outside), 1_000)).toMatch(/^died: .*stop/)
  expect(yield* (yield* host("b", waiting(step))).run(Effect.andThen(signal("go"), finish()))).toBe("go")
}, { crashes: true })

story("suspendedRetrySchedule limits the wait of a caller, and not the execution", function*({ host, log, step }) {
  const Hasty = declare("Hasty", {
    suspendedRetrySchedule: Schedule.max([Schedule.spaced(1_000), Schedule.recurs(3)])
  })
  const a = yield* host("a", waiting(step, Hasty))
  const signalAfter = (id, millis) => Effect.forkChild(a.run(Effect.delay(signal("go", "go", id, Hasty), millis)))
  yield* signalAfter("soon", 2_000)
  const late = yield* signalAfter("late", 6_000)
  const outcomes = yield* a.run(together(["soon", "late"], (id) => finish(id, Hasty)))
  yield* Fiber.join(late)
  expect(outcomes).toEqual(["go", expect.stringMatching(/^died: .*suspendedRetrySchedule/)])
  expect(yield* a.run(finish("late", Hasty))).toBe("go")
  expect(log).toHaveLength(2)
}, { crashes: true })

story("the RPCs of WorkflowProxy start, resume and await an execution", function*({ host, step }) {
  let isBroken = true
  const Fragile = declare("Fragile").annotate(Workflow.SuspendOnFailure, true)
  const a = yield* host("a", [
    body(function*() {
      return yield* step("work", Effect.suspend(() => isBroken ? Effect.fail("down") : Effect.void))
    }, Fragile),
    body(function*(id) {
      return yield* Effect.fail(id)
    })
  ])
  const session = Effect.gen(function*() {
    const client = yield* RpcTest.makeClient(WorkflowProxy.toRpcGroup([Job, Fragile]))
    expect(yield* Effect.flip(client.Job({ id: "no" }))).toBe("no")
    yield* client.FragileDiscard({ id: "a" })
    expect(yield* Effect.delay(stateOf("a", Fragile), 500)).toMatchObject({ status: "suspended" })
    isBroken = false
    yield* client.FragileResume({ executionId: yield* Fragile.executionId({ id: "a" }) })
    expect(yield* client.Fragile({ id: "a" })).toBe("work")
  })
  yield* a.run(Effect.scoped(Effect.provide(session, WorkflowProxyServer.layerRpcHandlers([Job, Fragile]))))
})

story("a handler starts one execution, however often its step is repeated", function*({ host, log, step }) {
  let crashes = 1
  const Shop = puppet("Shop", {
    order: (_, id) => Effect.flatMap(start(id), () => crashes-- > 0 ? Effect.die("boom") : Effect.succeed("ordered"))
  })
  const a = yield* host("a", waiting(step), { actors: [Shop] })
  yield* a.run(Effect.exit(call(Shop, "s", "order a")))
  // the start is a send of the step, so the crash has undone it
  expect(yield* a.run(Effect.delay(stateOf(), 1_000))).toBeUndefined()
  expect(yield* a.run(call(Shop, "s", "order a"))).toBe("ordered")
  expect(yield* a.run(Effect.andThen(signal("go"), finish()))).toBe("go")
  expect(log).toEqual(["a"])
}, { crashes: true })

story("a job awaits an execution that calls the job's actor, and joins it after a kill", function*(office) {
  const { host, log, step } = office
  const Shop = puppet("Shop", {
    order: (self, id) => void self.run(work(`await ${id}`)),
    await: (_, id) => finish(id)
  })
  const layer = body(function*() {
    yield* step("report", Effect.orDie(call(Shop, "s", "note begun", { once: "report" })))
    return yield* wait("go")
  })
  const a = yield* host("a", layer, { actors: [Shop] })
  yield* Effect.andThen(a.run(post(Shop, "s", "order a")), Effect.delay(a.kill, 3_000))
  const b = yield* host("b", layer, { actors: [Shop] })
  yield* b.run(Effect.delay(signal("go"), 10_000))
  expect(yield* b.run(Effect.delay(notes(Shop, "s"), 1_000))).toEqual(["begun", "go"])
  expect(log).toEqual(["report"])
})

story("each attempt of a job polls the present status", function*({ host, step }) {
  const Shop = puppet(
    "Shop",
    {
      order: (self, id) => void self.run(work(`check ${id}`)),
      check: (_, id) =>
        Effect.flatMap(
          Effect.andThen(start(id), poll(id)),
          (found) => found?._tag === "Complete" ? Effect.succeed("complete") : Effect.fail("not yet")
        )
    },
    { jobOptions: { Work: { retry: Schedule.spaced(1_000) } } }
  )
  const a = yield* host("a", waiting(step), { actors: [Shop] })
  yield* a.run(Effect.andThen(post(Shop, "s", "order a"), Effect.delay(signal("go"), 3_000)))
  expect(yield* a.run(Effect.delay(notes(Shop, "s"), 3_000))).toEqual(["complete"])
}, { crashes: true })

class Settled extends Actor.Message("Settled", { outcome: Schema.String }) {}
const Hook = DurableActor.make("Hook", { messages: [Settled], state: Schema.Null, initial: () => null })
const Hooks = DurableActor.expose(Hook, { messages: [Settled] })
const HookLive = Hook.on((self) => ({
  Settled: (state, { outcome }) => Effect.as(signal("go", outcome, self.id), state)
}))

story("a webhook through the gateway is stored when it is answered, at any stage", function*({ host, step }) {
  const a = yield* host("a", waiting(step), { actors: [HookLive] })
  const routes = makeRoutes([Hooks], yield* a.run(makeServer([Hooks], rules)))
  const deliver = (id, outcome) =>
    Effect.provideService(routes, HttpServerRequest.HttpServerRequest, {
      method: "POST",
      url: `/Hook/${id}/Settled`,
      headers: { authorization: "Bearer provider" },
      stream: Stream.succeed(Buffer.from(JSON.stringify({ outcome })))
    }).pipe(Effect.scoped, Effect.tap(({ status }) => Effect.sync(() => expect(status).toBe(200))))
  const ids = ["absent", "running", "waiting", "suspended"]
  yield* deliver("absent", "absent")
  yield* a.run(together(ids, (id) => start(id)))
  for (const [id, millis] of [["running", 100], ["waiting", 700], ["suspended", 3_000]]) {
    yield* Effect.sleep(millis)
    yield* Effect.andThen(deliver(id, id), deliver(id, "repeated"))
  }
  yield* a.kill
  const b = yield* host("b", waiting(step), { actors: [HookLive] })
  expect(yield* b.run(together(ids, (id) => finish(id)))).toEqual(ids)
})

story("an activity is in the trace of its start, also after a signal from another trace", function*({ host, step }) {
  const traceId = Effect.map(Effect.orDie(Effect.currentSpan), (span) => span.traceId)
  const a = yield* host(
    "a",
    body(function*() {
      const first = yield* step("first", traceId)
      yield* wait("go")
      return `${first} ${yield* step("second", traceId)}`
    }),
    { tracing: true }
  )
  const traced = (effect) => a.run(Effect.withSpan(Effect.andThen(effect, traceId), "request", { root: true }))
  const ids = [yield* traced(start()), yield* Effect.delay(traced(signal("go")), 3_000)]
  expect(yield* a.run(finish())).toBe(`${ids[0]} ${ids[0]}`)
})

story(
  "a handler that runs again with another version starts only that one",
  function*({ host, step }) {
    const versions = [Job, Job.annotate(ActorWorkflows.Version, 2)]
    let attempts = 0
    const Desk = puppet("Desk", {
      open: () =>
        Effect.suspend(() => {
          const isFirst = attempts++ === 0
          return Effect.andThen(
            start("a", versions[isFirst ? 0 : 1]),
            isFirst ? Effect.die("once") : Effect.succeed("opened")
          )
        }),
      pass: (self) => self.send(Desk, "b", message("open"))
    })
    const a = yield* host(
      "a",
      versions.map((workflow, i) =>
        body(function*() {
          return yield* step(`${i + 1}`)
        }, workflow)
      ),
      { actors: [Desk] }
    )
    yield* a.run(Effect.andThen(post(Desk, "a", "pass"), Effect.sleep(5_000)))
    expect(yield* a.run(Effect.all([notes(Desk, "b"), finish()]))).toEqual([["opened"], "2"])
  },
  { crashes: true }
)

story("the longest name of a workflow fits into the index, and a longer one is refused", function*({ host }) {
  const longest = declare("\u{20ac}".repeat(100))
  const a = yield* host(
    "a",
    body(function*() {
      return yield* Effect.succeed("done")
    }, longest)
  )
  expect(yield* a.run(finish("a", longest))).toBe("done")
  expect(yield* a.run(finish("a", declare("x".repeat(101))))).toMatch(/has 101 characters, and the maximum is 100/)
}, { crashes: true })
