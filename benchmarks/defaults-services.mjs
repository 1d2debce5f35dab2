// A node of defaults.mjs with one service, or with plain actors. It takes the same arguments as defaults-node.mjs.
import { createRequire } from "node:module"
import process from "node:process"

const inFlight = 64
const itemCount = 1_000
const messagesPerRally = 1_000
const ringSize = 100
const hopsPerRun = 10_000

const require = createRequire(`${process.argv[2]}/`)
const load = (name) => import(require.resolve(name))
const { Context, Deferred, Effect, Layer, Logger, ManagedRuntime, Queue, Schema } = await load("effect")
const Synod = await load("./dist/index.js")
const { Actor, ActorRef, ActorSystem, ClusterNode, DistributedLock, KeyValue, ReplicatedStateMachine } = Synod
const { data, workload } = JSON.parse(process.argv[3])

const onNode = (layer) => Layer.provideMerge(layer, ClusterNode.layer({ data }))

const proposing = (definition) => {
  class Machine extends ReplicatedStateMachine.Tag()("Machine", {
    command: Schema.Struct({ n: Schema.Int }),
    result: Schema.Int,
    ...definition
  }) {}
  return { layer: onNode(Machine.layer), prepare: Effect.map(Machine, (machine) => (n) => machine.propose({ n })) }
}

class Ball extends Actor.Message("Ball", { left: Schema.Int }) {}

/** Two actors that tell each other a ball until its count is used up. */
const makeRally = Effect.gen(function*() {
  const players = []
  let done
  for (const other of [1, 0]) {
    const Player = Actor.make("Player", { messages: [Ball], initial: () => 0 }).on({
      Ball: (hits, { left }) =>
        Effect.as(
          left === 1 ? Deferred.succeed(done, undefined) : ActorRef.tell(players[other], new Ball({ left: left - 1 })),
          hits + 1
        )
    })
    players.push(yield* ActorSystem.spawn(Player))
  }
  return Effect.gen(function*() {
    done = yield* Deferred.make()
    yield* ActorRef.tell(players[0], new Ball({ left: messagesPerRally }))
    yield* Deferred.await(done)
  })
})

class Meter extends Context.Service()("Meter") {}

/** The ways to write the handler of a ring. It reads a service, and passes the ball on with `pass`. */
const stylesOf = (pass) => {
  function* method(place, { left }) {
    const meter = yield* Meter
    meter.hops++
    yield* pass(place, left)
    return place
  }
  const gen = (place, { left }) =>
    Effect.gen(function*() {
      const meter = yield* Meter
      meter.hops++
      yield* pass(place, left)
      return place
    })
  return { method, untraced: Effect.fnUntraced(method), gen, fn: Effect.fn("Ball")(method) }
}

/** Two kinds of members of a ring. `start` returns the address to which `send` sends. */
const actors = {
  start: (place, handler) =>
    ActorSystem.spawn(Actor.make("Member", { messages: [Ball], initial: () => place }).on({ Ball: handler })),
  send: ActorRef.tell
}
const queueLoops = {
  start: (place, handler) =>
    Effect.tap(
      Queue.unbounded(),
      (queue) => Effect.forkDetach(Effect.forever(Effect.flatMap(Queue.take(queue), (ball) => handler(place, ball))))
    ),
  send: Queue.offer
}

/** One ball goes round a ring until its count is used up. */
const ring = (style, { send, start } = actors) => {
  const members = []
  let done
  const pass = (place, left) =>
    left === 1 ? Deferred.succeed(done, undefined) : send(members[(place + 1) % ringSize], new Ball({ left: left - 1 }))
  const handler = stylesOf(pass)[style]
  const run = Effect.gen(function*() {
    done = yield* Deferred.make()
    yield* send(members[0], new Ball({ left: hopsPerRun }))
    yield* Deferred.await(done)
  })
  const prepare = Effect.gen(function*() {
    for (let place = 0; place < ringSize; place++) members.push(yield* start(place, handler))
    return () => run
  })
  const layer = Layer.merge(ActorSystem.layerLocal(), Layer.succeed(Meter, { hops: 0 }))
  return { layer, prepare, weight: hopsPerRun, callers: 1 }
}

class Add extends Actor.Request("Add", { success: Schema.Int }) {}

const Counter = Actor.make("Counter", { messages: [Add], initial: () => 0 }).on({
  Add: (count) => Actor.reply(count + 1, count + 1)
})

/** `prepare` returns the operation of one caller, which counts `weight` times. */
const workloads = {
  put: () => ({
    layer: onNode(KeyValue.layer),
    prepare: Effect.succeed((n) => KeyValue.put(`key ${n % itemCount}`, `value ${n}`))
  }),
  lock: () => ({
    layer: onNode(DistributedLock.layer()),
    prepare: Effect.succeed((_, caller) => DistributedLock.withLock(`lock ${caller}`)(() => Effect.void))
  }),
  messages: () => ({
    layer: ActorSystem.layerLocal(),
    prepare: Effect.map(makeRally, (rally) => () => rally),
    weight: messagesPerRally
  }),
  asks: () => ({
    layer: ActorSystem.layerLocal(),
    prepare: Effect.map(ActorSystem.spawn(Counter), (ref) => () => ActorRef.ask(ref, new Add()))
  }),
  "ring-method": () => ring("method"),
  "ring-untraced": () => ring("untraced"),
  "ring-gen": () => ring("gen"),
  "ring-fn": () => ring("fn"),
  "ring-fn-queue": () => ring("fn", queueLoops),
  propose: () =>
    proposing({
      state: Schema.Struct({ total: Schema.Int, last: Schema.Int }),
      initial: { total: 0, last: 0 },
      apply: ({ total }, { n }) => [{ total: total + 1, last: n }, total + 1]
    }),
  "propose-array": () =>
    proposing({
      state: Schema.Array(Schema.Struct({ id: Schema.Int, count: Schema.Int })),
      initial: Array.from({ length: itemCount }, (_, id) => ({ id, count: 0 })),
      apply: (items, { n }) => [
        items.map((item) => item.id === n % itemCount ? { ...item, count: item.count + 1 } : item),
        n
      ]
    })
}

const { callers = inFlight, layer, prepare, weight = 1 } = workloads[workload]()
const node = ManagedRuntime.make(Layer.provideMerge(layer, Logger.layer([])))
const operations = await node.runPromise(Effect.all(Array.from({ length: callers }, () => prepare)))
await node.runPromise(Effect.eventually(operations[0](0, 0)))

const measure = async (millis) => {
  const start = performance.now()
  const usage = process.cpuUsage()
  let count = 0
  const loopOf = (operation, caller) =>
    Effect.whileLoop({
      while: () => performance.now() - start < millis,
      body: () => operation(count++, caller),
      step: () => {}
    })
  await node.runPromise(Effect.all(operations.map(loopOf), { concurrency: "unbounded" }))

  const { system, user } = process.cpuUsage(usage)
  return { rate: 1_000 * weight * count / (performance.now() - start), cpuMicros: (user + system) / (weight * count) }
}

process.on("message", async ({ millis }) => process.send(await measure(millis)))
process.on("disconnect", () => node.dispose())
process.send("ready")
