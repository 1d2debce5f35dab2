/** How the workers of a queue stop: with their program, or while it goes on. */
import { Effect, Exit, Fiber, Layer, Schema, Scope } from "effect"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import { DurableActors } from "synod"
import * as ActorQueues from "synod/durable/ActorQueues"
import { expect } from "vitest"
import { call, puppet, range, story, together, work } from "../stage.js"

const queueOf = (name) => PersistedQueue.make({ name, schema: Schema.String })
const [mails, videos] = ["mails", "videos"].map(queueOf)
const offer = (queue, id) => Effect.flatMap(queue, ({ offer }) => offer(id, { id }))
const loop = (take) => Effect.forever(Effect.ignore(take))
const worker = (queue, f) => Effect.flatMap(queue, ({ take }) => loop(take(f)))
const thrice = (effect) => Effect.forEach(range(3), () => Effect.delay(effect, 100))

/** `started` lists the items and the jobs that have begun. An item takes 5 seconds. */
const office = ({ start }) => {
  const started = []
  const send = (id) => Effect.suspend(() => (started.push(id), Effect.sleep(5_000)))
  const Shop = puppet("Shop", { run: (self) => self.run(work("charge")), charge: () => void started.push("job") })
  const host = (name, workers = Effect.void) =>
    start(
      name,
      Layer.provideMerge(
        Layer.effectDiscard(workers),
        DurableActors.layer([Shop, ActorQueues.store({ lease: 1_500 })], { handoverTimeout: 6_000 })
      )
    )
  return { charge: call(Shop, "x", "run"), host, send, started }
}

/** Each form starts three workers. In the last two, nothing shows their Scope, so each finishes its item in its turn. */
const forms = {
  "that are forked one after the other": (f) => thrice(Effect.forkScoped(worker(mails, f))),
  "with a Scope for each item": (f) =>
    Effect.flatMap(mails, ({ take }) => thrice(Effect.forkScoped(loop(Effect.scoped(take(f)))))),
  "with a fiber for each item": (f) =>
    Effect.flatMap(
      mails,
      ({ take }) => thrice(Effect.forkScoped(loop(Effect.flatMap(Effect.forkChild(take(f)), Fiber.join))))
    ),
  "that make their queue in a Scope of their own": (f) => thrice(Effect.forkScoped(Effect.scoped(worker(mails, f)))),
  "that make their queue for each item": (f) =>
    thrice(Effect.forkScoped(loop(Effect.scoped(Effect.flatMap(mails, ({ take }) => take(f))))))
}

Object.entries(forms).forEach(([name, form], index) => {
  story(`a stop repeats no item of workers ${name}`, function*(stage) {
    const { host, send, started } = office(stage)
    const a = yield* host("a", form(send))
    const ids = range(12).map(String)
    yield* a.run(together(ids, (id) => offer(mails, id)))
    yield* Effect.delay(a.stop, 1_000)
    if (index < 3) expect(started).toHaveLength(3)

    yield* host("b", form(send))
    yield* Effect.sleep(60_000)
    expect(started.toSorted()).toEqual(ids.toSorted())
  }, { seeds: 2 })
})

const switches = {
  "closing its Scope": (run) =>
    Effect.map(
      Effect.tap(Scope.make(), (scope) => Scope.provide(Effect.forkScoped(run), scope)),
      (scope) => Scope.close(scope, Exit.void)
    ),
  "interrupting its fiber": (run) => Effect.map(Effect.forkDetach(run), Fiber.interrupt),
  "ending its layer": (run) =>
    Effect.map(Effect.forkDetach(Layer.launch(Layer.effectDiscard(Effect.forkScoped(run)))), Fiber.interrupt)
}

for (const [name, begin] of Object.entries(switches)) {
  story(`stopping a worker by ${name} lets its item end, and delays no other work`, function*(stage) {
    const { charge, host, send, started } = office(stage)
    const a = yield* host("a", Effect.forkScoped(worker(mails, send)))
    // the second worker is idle, and follows the queue
    const pair = Effect.all([worker(videos, send), worker(videos, send)], { concurrency: 2 })
    const switchOff = yield* a.run(begin(pair))
    yield* a.run(offer(videos, "first"))
    const stop = yield* Effect.forkChild(Effect.delay(a.run(switchOff), 500))
    yield* Effect.delay(a.run(Effect.forkDetach(worker(videos, (id) => send(`${id} elsewhere`)))), 1_000)
    yield* Effect.delay(a.run(Effect.all([offer(videos, "second"), offer(mails, "mail"), charge])), 100)
    yield* Effect.sleep(500)
    expect(started.toSorted()).toEqual(["first", "job", "mail", "second elsewhere"])
    yield* Effect.andThen(Fiber.join(stop), Effect.sleep(60_000))
    expect(started).toHaveLength(4)
  })

  story(`stopping a worker by ${name} gives a hanging item back after handoverTimeout`, function*(stage) {
    const { host, send, started } = office(stage)
    const a = yield* host("a")
    const switchOff = yield* a.run(begin(worker(videos, () => Effect.never)))
    yield* a.run(offer(videos, "first"))
    yield* Effect.forkChild(Effect.delay(a.run(switchOff), 500))
    yield* Effect.delay(a.run(Effect.forkDetach(worker(videos, send))), 1_000)
    yield* Effect.sleep(6_000)
    expect(started).toEqual(["first"])
  })
}

story("a fiber that the work has forked outlasts its item", function*(stage) {
  const { host, started } = office(stage)
  const later = (id) => Effect.forkChild(Effect.delay(Effect.sync(() => started.push(id)), 5_000))
  const a = yield* host("a", Effect.forkScoped(worker(mails, later)))
  yield* a.run(offer(mails, "first"))
  yield* Effect.sleep(6_000)
  expect(started).toEqual(["first"])
})
