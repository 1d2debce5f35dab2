/**
 * The laws of actors that a sender can observe, with the actor in the same system, behind the network in memory, on a
 * worker thread, behind TCP, and where nodes pass on the messages of their threads. Where a test reads `isLocal`, docs/services/remote-actors.md states the difference.
 */
import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as References from "effect/References"
import * as Schedule from "effect/Schedule"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { isDeepStrictEqual } from "node:util"
import { Worker } from "node:worker_threads"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Mailbox from "synod/actor/Mailbox"
import * as Receptionist from "synod/actor/Receptionist"
import * as Router from "synod/actor/Router"
import * as Supervision from "synod/actor/Supervision"
import * as Topic from "synod/actor/Topic"
import * as Network from "synod/network/Network"
import { a, b, freePort, tcp } from "../network/support.js"
import { quick } from "../network/tcpSupport.js"
import { isDone } from "./instances.js"
import { reasonOf, told } from "./remoteSupport.js"
import * as S from "./subject.fixture.mjs"
import { onThread, threadOf } from "./threadSupport.js"

const { await: end, stop } = ActorSystem
const { tell } = ActorRef
type Ref = ActorRef.ActorRef<Actor.Tagged>
const ask = (ref: Ref, request: Actor.Tagged, timeout = 150_000) => ActorRef.ask(ref, request as never, { timeout })

const node = <E>(name: string, network: Layer.Layer<Network.Network, E>) =>
  Layer.build(Layer.provide(ActorSystem.layer({ node: name, nodes: [a, b], lostAfter: "5 minutes" }), network))
const hosting = Effect.tap((context: Context.Context<ActorSystem.ActorSystem>) => Effect.provide(S.host, context))

/** Each starts the host of the subjects, and returns the system of the test. */
const placements = {
  local: hosting(Layer.build(ActorSystem.layerLocal())),
  memory: Effect.gen(function*() {
    const network = Layer.succeedContext(yield* Layer.build(Network.layerMemory({ serialise: true })))
    yield* hosting(node(b, network))
    return yield* node(a, network)
  }),
  threads: Effect.gen(function*() {
    const ports = Network.mesh([a, b])
    const options = { workerData: { subjects: ports.get(b) }, transferList: Object.values(ports.get(b)!) }
    yield* Effect.acquireRelease(
      Effect.sync(() => new Worker(new URL("./subject.fixture.mjs", import.meta.url), options)),
      (worker) => Effect.promise(() => worker.terminate())
    )
    return yield* node(a, Network.layerWorkers({ node: a, peers: ports.get(a)! }))
  }),
  "from the thread of one node to that of another": Effect.gen(function*() {
    const network = Layer.succeedContext(yield* Layer.build(Network.layerMemory({ serialise: true })))
    yield* hosting(Effect.flatMap(node(b, network), threadOf))
    return yield* Effect.flatMap(node(a, network), threadOf)
  }),
  TCP: Effect.gen(function*() {
    const ports = { a: yield* freePort, b: yield* freePort }
    const options = { ...quick, limits: { silenceTimeoutMillis: 300_000 } }
    yield* hosting(node(b, tcp(b, ports, options)))
    return yield* node(a, tcp(a, ports, options))
  })
}

/** Repeats an effect until it returns the expected value. */
const eventually = <A, E, R>(effect: Effect.Effect<A, E, R>, expected: A) =>
  Effect.gen(function*() {
    const until = (value: A) => isDeepStrictEqual(value, expected)
    yield* Effect.timeoutOption(Effect.repeat(effect, { until, schedule: Schedule.spaced(2) }), "150 seconds")
    expect(yield* effect).toEqual(expected)
  })

const range = (length: number) => Array.from({ length }, (_, i) => i + 1)
const add = (ref: Ref, numbers: ReadonlyArray<number>) => Effect.forEach(numbers, (n) => tell(ref, new S.Add({ n })))
const list = (ref: Ref) => ask(ref, new S.List())
const outcome = <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.map(Effect.exit(effect), told)

/** What each test has: an actor that hears the subjects, and the means to start and to block them. */
const makeStage = Effect.gen(function*() {
  const [host] = yield* Effect.repeat(Effect.delay(Receptionist.find(S.hosts), 1), { until: (refs) => refs.length > 0 })
  const events: Array<string> = []
  const [isBlocked, gate] = [yield* Latch.make(), yield* Latch.make()]
  const test: Ref = yield* ActorSystem.spawn(
    Actor.make("test", { messages: [S.Event, S.Pass, S.Who], initial: () => 0 }).on((self) => ({
      Event: (n, { text }) => (events.push(text), n),
      Pass: (n) => Effect.as(Effect.andThen(isBlocked.open, gate.await), Actor.reply(undefined, n)),
      Who: (n) => Actor.reply(self.ref, n)
    }))
  )
  const spawn = (options = {}): Effect.Effect<Ref, unknown> => ask(host!, new S.Spawn({ test, ...options }))
  return {
    test,
    spawn,
    heard: (...expected: ReadonlyArray<string>) => eventually(Effect.sync(() => [...events]), expected),
    letters: (ref: Ref, ...expected: ReadonlyArray<string>) => eventually(ask(host!, new S.Letters({ ref })), expected),
    /** Returns a subject in a handler that waits for `unblock`. */
    blocked: (options = {}) =>
      Effect.tap(spawn(options), (ref) => Effect.andThen(tell(ref, new S.Block()), isBlocked.await)),
    unblock: gate.open,
    /** Returns when the forked fibers have sent their messages, and these have reached the node of the subjects. */
    arrived: Effect.delay(Effect.replicateEffect(ask(host!, new S.Letters({ ref: test })), 2), 1)
  }
})
type Stage = Effect.Success<typeof makeStage> & { readonly isLocal: boolean }

/** More results than a mailbox and a window hold. */
const results = 300
const produce = (to: Ref, first = 1) => new S.Produce({ to, first, last: first + results - 1 })
const draining = { drain: "process", shutdown: "2 minutes" } as const

/** Each makes a producer send its results, and then terminate. */
const endings = {
  stop: (producer: Ref, to: Ref) => Effect.andThen(ask(producer, produce(to)), stop(producer)),
  halt: (producer: Ref, to: Ref) => Effect.andThen(tell(producer, produce(to)), tell(producer, new S.Halt())),
  crash: (producer: Ref, to: Ref) => Effect.andThen(tell(producer, produce(to)), tell(producer, new S.Boom())),
  drain: (producer: Ref, to: Ref) => Effect.andThen(tell(producer, produce(to)), stop(producer))
}

/** Expects that a slow watcher handles all results of a producer in order, and then the notification. */
const collects = (
  spawnCollector: Effect.Effect<Ref, unknown>,
  producer: Ref,
  ending: (producer: Ref, to: Ref) => Effect.Effect<unknown, unknown>,
  count = results
) =>
  Effect.gen(function*() {
    const collector = yield* spawnCollector
    yield* ask(collector, new S.Follow({ ref: producer }))
    yield* Effect.andThen(ending(producer, collector), end(producer))
    const all = Effect.delay(Effect.orElseSucceed(list(collector), () => []), 50)
    yield* eventually(Effect.map(all, ({ length }) => length), count + 1)
    expect(yield* all).toEqual([...range(count), 0])
  })

const laws: Record<string, (stage: Stage) => Generator<never, void>> = {
  *"laws 1 to 5, 8: more messages than a mailbox holds are handled once each, in the order of each sender"({ spawn }) {
    const ref = yield* spawn({ capacity: 7 })
    yield* Effect.all([add(ref, range(200)), add(ref, range(200).map((n) => -n))], { concurrency: 2 })
    yield* eventually(Effect.map(Effect.orElseSucceed(list(ref), () => []), ({ length }) => length), 400)
    const all: Array<number> = yield* list(ref)
    expect([all.filter((n) => n > 0), all.filter((n) => n < 0).map((n) => -n)]).toEqual([range(200), range(200)])
  },
  *"laws 6, 7, 34: after the termination a tell is one dead letter, and an ask fails"({ isLocal, letters, spawn }) {
    const ref = yield* spawn()
    yield* stop(ref)
    yield* add(ref, [1])
    expect(yield* outcome(list(ref))).toBe(`! ActorTerminated ${isLocal ? "Stopped" : "NotFound"}`)
    yield* letters(ref, "terminated Add", "terminated List")
  },
  *"law 10: a full mailbox with `drop-newest` refuses tells and asks"({ blocked, letters, unblock }) {
    const ref = yield* blocked({ capacity: 2, overflow: "drop-newest" })
    yield* add(ref, range(3))
    expect(yield* outcome(list(ref))).toBe("! MailboxFull")
    yield* letters(ref, "overflow Add", "overflow List")
    yield* unblock
    yield* eventually(Effect.orElseSucceed(list(ref), () => []), [1, 2])
  },
  *"law 10: a full mailbox with `drop-oldest` keeps the last messages"({ blocked, letters, unblock }) {
    const ref = yield* blocked({ capacity: 2, overflow: "drop-oldest" })
    yield* add(ref, range(3))
    const asker = yield* Effect.forkChild(list(ref))
    yield* letters(ref, "overflow Add", "overflow Add")
    expect(yield* Effect.andThen(unblock, Fiber.join(asker))).toEqual([3])
  },
  *"laws 11, 45: a sender waits for a full mailbox, and continues when a stop interrupts the receiver"(stage) {
    const ref = yield* stage.blocked({ capacity: 1 })
    const sender = yield* Effect.forkChild(add(ref, range(400)))
    yield* stage.arrived
    expect(yield* isDone(sender)).toBe(false)
    yield* Effect.all([stop(ref, { within: 1 }), stop(ref, { within: 1 })], { concurrency: 2 })
    yield* Fiber.join(sender)
    yield* stage.unblock
  },
  *"laws 38, 46: without a drain, the waiting asks fail at a stop, and the messages are dead letters"(stage) {
    const ref = yield* stage.blocked({ drain: "dead-letter" })
    yield* add(ref, [1])
    const asker = yield* Effect.forkChild(outcome(list(ref)))
    yield* stage.arrived
    const stopper = yield* Effect.forkChild(stop(ref, { within: "1 minute" }))
    yield* Effect.andThen(stage.arrived, stage.unblock)
    expect(yield* Fiber.join(asker)).toBe("! ActorTerminated Stopped")
    yield* Fiber.join(stopper)
    yield* stage.letters(ref, "terminated Add", "terminated List")
  },
  *"laws 31, 46: a stop that drains handles all that was sent before it"({ heard, letters, spawn }) {
    const ref = yield* spawn({ capacity: 2 })
    yield* add(ref, range(200))
    yield* stop(ref)
    yield* heard("released")
    yield* letters(ref)
  },
  *"laws 14 to 18, 29: a crash loses only its message, also with a backoff, and notifies no watcher"(stage) {
    const ref = yield* stage.spawn({ restarts: 2, backoff: 5 })
    const watcher = yield* Effect.forkChild(end(ref))
    for (const n of [1, 2]) yield* Effect.andThen(tell(ref, new S.Boom()), add(ref, [n, n]))
    expect(yield* list(ref)).toEqual([2, 2])
    yield* stage.letters(ref, "poison Boom", "poison Boom")
    yield* stage.heard("released", "released")
    expect(yield* isDone(watcher)).toBe(false)
  },
  *"laws 19, 27: one crash more than the intensity fails the asker and notifies each watcher"({ arrived, spawn }) {
    const ref = yield* spawn({ restarts: 1 })
    const watchers = yield* Effect.forkChild(Effect.replicateEffect(end(ref), 3, { concurrency: 3 }))
    yield* arrived
    for (const _ of [1, 2]) {
      expect(yield* outcome(ask(ref, new S.Break()))).toBe("! ActorTerminated Failed TypeError: broken")
    }
    for (const { address, reason } of yield* Fiber.join(watchers)) {
      expect([address, reasonOf(reason)]).toEqual([ref.address, "Failed TypeError: broken"])
    }
  },
  *"law 24: a declared failure arrives as an instance of its class, and keeps the state"({ spawn }) {
    const ref = yield* spawn()
    yield* add(ref, [1])
    const error = yield* Effect.flip(ask(ref, new S.Refuse({ why: "no" })))
    expect([error instanceof S.Refused, error.why, yield* list(ref)]).toEqual([true, "no", [1]])
  },
  *"laws 27, 28, 30: an actor that watches hears of a termination once, unless it has ended the watch"(stage) {
    const ref = yield* stage.spawn()
    const idle = ActorSystem.spawn(Actor.make("idle", { messages: [], initial: () => 0 }).on({}))
    const [gone, unwatched, watched] = yield* Effect.replicateEffect(idle, 3)
    yield* stop(gone!)
    for (const other of [gone, unwatched, watched]) yield* tell(ref, new S.Watch({ ref: other }))
    yield* tell(ref, new S.Unwatch({ ref: unwatched }))
    yield* Effect.all([stage.heard("NotFound"), list(ref), stage.arrived, stop(unwatched!), stop(watched!)])
    yield* stage.heard("NotFound", "Stopped")
  },
  *"laws 34, 35, 37: an ask times out, a late answer is dropped, and a second answer is reported"(stage) {
    const ref = yield* stage.spawn()
    expect(yield* outcome(ask(ref, new S.Later(), 20))).toBe("! AskTimeout")
    const asker = yield* Effect.forkChild(ask(ref, new S.Later()))
    yield* Effect.andThen(stage.arrived, tell(ref, new S.Open()))
    expect(yield* Fiber.join(asker)).toBe("first")
    yield* stage.letters(ref, "answered-twice Later")
  },
  *"law 36: an interruption withdraws a queued request, and reaches an interruptible handler"(stage) {
    const ref = yield* stage.blocked()
    const queued = yield* Effect.forkChild(ask(ref, new S.Break()))
    yield* Effect.all([stage.arrived, Fiber.interrupt(queued), stage.arrived, stage.unblock])
    const running = yield* Effect.forkChild(ask(ref, new S.Endless()))
    yield* Effect.all([stage.heard("began"), Fiber.interrupt(running), stage.heard("began", "left")])
    expect(yield* list(ref)).toEqual([])
  },
  *"law 39: an actor that asks itself crashes, wherever its ref came from"({ spawn }) {
    const ref = yield* spawn()
    expect(yield* outcome(ask(ref, new S.Call({ ref })))).toContain("actors wait for each other")
  },
  *"law 41: only the last timer of a key fires, with a private message"({ heard, spawn }) {
    const ref = yield* spawn()
    for (const text of ["cancelled", "fired"]) yield* tell(ref, new S.Arm({ text }))
    yield* heard("fired")
  },
  *"laws 43, 59: a stash keeps the order, and asks that were given up leave it"({ arrived, spawn }) {
    const ref = yield* spawn({ capacity: 3 })
    for (const n of range(5)) yield* Effect.andThen(Effect.ignore(ask(ref, new S.Stashed({ n }), 5)), arrived)
    const askers = yield* Effect.forEach(
      [6, 7],
      (n) => Effect.tap(Effect.forkChild(ask(ref, new S.Stashed({ n }))), arrived)
    )
    yield* Effect.andThen(tell(ref, new S.Open()), Fiber.joinAll(askers))
    expect(yield* list(ref)).toEqual([6, 7])
  },
  *"laws 48, 62: a listed actor is the same object as its ref, and leaves before its watchers hear of its end"(
    { spawn }
  ) {
    const ref = yield* spawn()
    const key = { id: ref.address.path, messages: S.messages }
    yield* ask(ref, new S.Register({ key: key.id }))
    expect((yield* Receptionist.find(key)).map((found) => found === ref)).toEqual([true])
    yield* stop(ref)
    expect(yield* Receptionist.find(key)).toEqual([])
  },
  *"law 50: a pool spreads messages evenly, applies back-pressure, and stops its routees"({ heard, spawn }) {
    const pool = yield* spawn({ pool: 2, capacity: 3 })
    const routees: Array<Ref> = yield* Effect.replicateEffect(ask(pool, new S.Who()), 2)
    yield* add(pool, range(200))
    for (const [i, routee] of routees.entries()) {
      yield* eventually(Effect.orElseSucceed(list(routee), () => []), range(100).map((n) => 2 * n - 1 + i))
    }
    yield* Effect.andThen(stop(pool), heard("released", "released"))
  },
  *"laws 51, 62: a ref reaches its actor from anywhere, and works in a Set"({ spawn, test }) {
    const [ref, other] = [yield* spawn(), yield* spawn()]
    for (const member of [test, other, ref, test, other, test]) yield* tell(ref, new S.Toggle({ ref: member }))
    expect((yield* ask(ref, new S.Refs())).map((member: Ref) => [ref, test].indexOf(member))).toEqual([0, 1])
    expect(yield* ask(ref, new S.Call({ ref: test }))).toBe("answered")
  },
  *"law 53: a message without a handler is a dead letter, and crashes nothing"({ letters, spawn }) {
    const ref = yield* spawn()
    yield* tell(ref, new S.Unknown())
    expect(yield* list(ref)).toEqual([])
    yield* letters(ref, "undecodable Unknown")
  },
  *"law 65: a forwarded request keeps its asker, also if the forwarder crashes"({ heard, spawn }) {
    const Relay = Actor.make("relay", { messages: [S.Via], initial: () => 0 }).on((self) => ({
      Via: (n, via) => (self.forward(via.route[via.route.indexOf(self.ref) + 1], via), Actor.later(n))
    }))
    const route = [yield* spawn(), yield* ActorSystem.spawn(Relay), yield* spawn()]
    expect(yield* ask(route[0], new S.Via({ route }))).toBe(route[2])
    const asker = yield* Effect.forkChild(ask(route[0], new S.Via({ route, hop: "never" })))
    yield* Effect.all([heard("began"), Fiber.interrupt(asker), heard("began", "left")])
    expect(yield* ask(route[0], new S.Via({ route, hop: "crash" }))).toBe(route[2])
    yield* stop(route[2])
    expect(yield* outcome(ask(route[1], new S.Via({ route })))).toContain("ActorTerminated")
  },
  *"law 66: a stream answer delivers each element in order, and then its end or its failure"({ spawn }) {
    const ref = yield* spawn()
    for (const [to, fails] of [[0, false], [200, false], [0, true], [200, true]]) {
      const got: Array<unknown> = []
      const read = Stream.runForEach(
        ActorRef.stream(ref, new S.Numbers({ to, fails })),
        (n) => Effect.sync(() => got.push(n))
      )
      const exit = yield* Effect.exit(read)
      expect([got, Exit.isFailure(exit) && Cause.squash(exit.cause) instanceof S.Refused]).toEqual([range(to), fails])
    }
    // one chunk that is larger than a frame
    expect(yield* Stream.runCount(ActorRef.stream(ref, new S.Blobs({ count: 10 })))).toBe(10)
  },
  *"law 66: a stream waits for its reader, and ends with the reader or the actor"({ arrived, heard, spawn }) {
    const ref = yield* spawn()
    const endless = ActorRef.stream(ref, new S.Numbers({ to: 1e9, fails: false }))
    yield* Effect.scoped(Effect.gen(function*() {
      expect([...yield* Effect.flatten(Stream.toPull(endless))][0]).toBe(1)
      yield* Effect.delay(arrived, 20)
      expect(yield* ask(ref, new S.Produced())).toBeLessThanOrEqual(128)
    }))
    yield* heard("closed")
    const error = yield* Effect.flip(Stream.runForEach(endless, () => stop(ref)))
    expect(error).toMatchObject({ _tag: "ActorTerminated", address: ref.address, reason: { _tag: "Stopped" } })
    yield* heard("closed", "closed", "released")
  },
  *"law 66: a Sink waits for the mailbox, and fails when its actor terminates"({ arrived, blocked, unblock }) {
    const ref = yield* blocked({ capacity: 4 })
    const run = (to: number) => Stream.run(Stream.map(Stream.range(1, to), (n) => new S.Add({ n })), ActorRef.sink(ref))
    const sender = yield* Effect.forkChild(run(400))
    yield* arrived
    expect(yield* isDone(sender)).toBe(false)
    yield* Effect.andThen(unblock, Fiber.join(sender))
    yield* eventually(Effect.orElseSucceed(list(ref), () => []), range(400))
    yield* tell(ref, new S.Halt())
    expect(yield* outcome(run(1e9))).toContain("ActorTerminated")
  },
  *"law 67: each subscriber of a topic receives all messages in order, however small its mailbox"({ spawn }) {
    const refs = [yield* spawn({ capacity: 50 }), yield* spawn()]
    const topic = Topic.make(refs[0].address.path, [S.Add])
    for (const ref of refs) yield* ask(ref, new S.Subscribe({ topic: topic.id }))
    for (const n of range(1_100)) yield* Topic.publish(topic, new S.Add({ n }))
    for (const ref of refs) yield* eventually(Effect.orElseSucceed(list(ref), () => []), range(1_100))
  },
  *"law 67: an actor that has unsubscribed receives nothing more, until it subscribes again"({ spawn }) {
    const ref = yield* spawn()
    const topic = Topic.make(ref.address.path, [S.Add])
    yield* ask(ref, new S.Subscribe({ topic: topic.id }))
    yield* Topic.publish(topic, new S.Add({ n: 1 }))
    yield* ask(ref, new S.Unsubscribe({ topic: topic.id }))
    yield* Topic.publish(topic, new S.Add({ n: 2 }))
    yield* ask(ref, new S.Subscribe({ topic: topic.id }))
    yield* Topic.publish(topic, new S.Add({ n: 3 }))
    yield* eventually(list(ref), [1, 3])
  },
  *"law 69: the messages of one sender keep their order, whether they are told, published or routed"({ spawn }) {
    const pool = yield* spawn({ pool: 1, capacity: 2 })
    const ref: Ref = yield* ask(pool, new S.Who())
    const topic = Topic.make(ref.address.path, [S.Add])
    yield* ask(ref, new S.Subscribe({ topic: topic.id }))
    for (const n of range(400)) {
      const message = new S.Add({ n })
      yield* n % 30 === 0 ? tell(ref, message) : n % 7 === 0 ? tell(pool, message) : Topic.publish(topic, message)
    }
    yield* eventually(Effect.map(Effect.orElseSucceed(list(ref), () => []), ({ length }) => length), 400)
    expect(yield* list(ref)).toEqual(range(400))
  },
  *"law 71: a watcher handles the last messages of an actor or a pool before the notification"({ spawn, test }) {
    const collector = ActorSystem.spawn(S.subject(test), { mailbox: Mailbox.bounded(4) })
    const cases = [
      [{}, endings.stop],
      [{}, endings.halt],
      [{}, endings.crash],
      [{ drain: "process" }, endings.drain],
      [{ drain: "process", pool: 2 }, endings.drain]
    ] as const
    yield* Effect.forEach(cases, ([options, ending]) =>
      Effect.flatMap(
        spawn({ ...options, isProducer: true }),
        (producer) => collects(collector, producer, ending)
      ), { concurrency: "unbounded" })
  },
  *"law 71: so it does if the actor has a thread, also after a restart or the death of the thread"({ spawn }) {
    const pool = (behavior: never) => Router.pool(behavior, { size: 2, strategy: "round-robin", ...draining })
    const restart = { supervision: Supervision.restart({ intensity: 1, period: "1 hour" }) }
    const collector = spawn({ capacity: 4 })
    const cases = [
      ...Object.values(endings).map((ending) =>
        Effect.flatMap(onThread(S.Producer, draining), ({ ref }) => collects(collector, ref, ending))
      ),
      Effect.flatMap(onThread(S.Producer, {}, pool), ({ ref }) => collects(collector, ref, endings.drain)),
      Effect.flatMap(
        onThread(S.Producer),
        ({ kill, ref }) => collects(collector, ref, (_, to) => Effect.andThen(ask(ref, produce(to)), kill))
      ),
      Effect.flatMap(onThread(S.Producer, restart), ({ ref }) => {
        const twice = (_: Ref, to: Ref) =>
          Effect.all([endings.crash(ref, to), ask(ref, produce(to, results + 1)), stop(ref)])
        return collects(collector, ref, twice, 2 * results)
      })
    ]
    const exits = yield* Effect.forEach(cases, Effect.exit, { concurrency: "unbounded" })
    expect(exits.map((exit) => told(exit).slice(0, 60))).toEqual(cases.map(() => "= undefined"))
  }
}

describe.each(Object.entries(placements))("%s", (name, start) => {
  const scope = Effect.runSync(Scope.make())
  const run = <A, E>(effect: Effect.Effect<A, E>) =>
    Effect.runPromise(Effect.provideService(effect, References.MinimumLogLevel, "None"))
  let system: Context.Context<ActorSystem.ActorSystem>
  beforeAll(async () => void (system = await run(Scope.provide(start, scope))))
  afterAll(() => run(Scope.close(scope, Exit.void)))

  it.each(Object.entries(laws))("%s", (_, law) =>
    run(makeStage.pipe(
      Effect.flatMap((stage) => Effect.gen(() => law({ ...stage, isLocal: name === "local" }))),
      Effect.provide(system)
    )))
})
