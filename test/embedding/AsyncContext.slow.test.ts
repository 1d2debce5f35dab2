/** The simulator calls timers and promises in its own async context, so these tests need the real event loop. */
import { describe, expect, it } from "@effect/vitest"
import { Deferred, Effect, Fiber, Layer, Schema, Stream } from "effect"
import { HttpClient, HttpClientResponse } from "effect/http"
import {
  Actor,
  ActorRef,
  ActorSystem,
  DistributedLock,
  DurableActor,
  DurableActors,
  KeyValue,
  Mailbox,
  MutualExclusion,
  TransactionalStore,
  TwoPhaseCommit
} from "synod"
import { Client } from "synod/client"
import {
  ask,
  Chain,
  durable,
  hosting,
  inMemory,
  onRaft,
  places,
  plain,
  Poke,
  remote,
  Run,
  run,
  Step,
  until
} from "./actors.js"
import { as, expectOwnContexts, makeStorage } from "./requests.js"

const provide = (layer, wait) =>
  Effect.map(Layer.build(layer), (services) => (user) => Effect.provide(wait(user), services))

class Echo extends Actor.Request("Echo", { success: Schema.Void }) {}
const echo = Actor.make("echo", { messages: [Echo], initial: () => 0 }).on({ Echo: (n) => Actor.reply(undefined, n) })
const slow = plain(() => Effect.sleep(1))
const Counter = durable((_, self) => Effect.sync(() => self.publish(1)))

const local = (make) => Effect.flatMap(Layer.build(ActorSystem.layerLocal()), (system) => Effect.provide(make, system))
const onActor = (spawn, wait) => Effect.map(spawn, (ref) => () => wait(ref))
const onDurable = (wait) =>
  provide(hosting([Counter]), (user) => Effect.flatMap(DurableActor.ref(Counter, user), (ref) => wait(ref)))
const onKeys = (wait) => provide(onRaft(KeyValue.layer), wait)
const onLocks = (wait) => provide(onRaft(DistributedLock.layer()), wait)
const twice = (effect) => Effect.andThen(effect, effect)

const onCommit = (count: number) =>
  Effect.gen(function*() {
    const base = yield* Layer.build(inMemory())
    const names = ["east", "west"].slice(0, count)
    const make = Effect.forEach(names, (name) => TransactionalStore.make({ node: "a", name }))
    const participants = yield* Effect.provide(make, base)
    const layer = TwoPhaseCommit.layer({ node: "a", nodes: ["a"], participants })
    return yield* provide(
      Layer.provide(layer, Layer.succeedContext(base)),
      (key) =>
        TwoPhaseCommit.run(participants.map((one) => TwoPhaseCommit.enlist(one, [{ _tag: "Add", key, amount: 1 }])))
    )
  })

const member = HttpClient.make((request) => {
  const { operations } = JSON.parse(new TextDecoder().decode(request.body.body))
  const body = JSON.stringify({ outcomes: operations.map(({ _tag, key }) => ({ _tag, key })) })
  const response = new Response(body, { headers: { "content-type": "application/json" } })
  return Effect.succeed(HttpClientResponse.fromWeb(request, response))
})

/** Each entry gives the wait of one user. `look` reads the storage. */
const waits = {
  "an ask": () => local(onActor(ActorSystem.spawn(echo), (ref) => ActorRef.ask(ref, new Echo()))),
  "an ask that times out": () =>
    local(onActor(
      ActorSystem.spawn(plain(() => Effect.never), { shutdown: 0 }),
      (ref) => Effect.flip(ActorRef.ask(ref, new Run(), { timeout: 2 }))
    )),
  "a tell to a full mailbox": () =>
    local(onActor(ActorSystem.spawn(slow, { mailbox: Mailbox.bounded(1) }), (ref) => ActorRef.tell(ref, new Poke()))),
  "the stop of an actor": () =>
    provide(ActorSystem.layerLocal(), () => Effect.flatMap(ActorSystem.spawn(echo), (ref) => ActorSystem.stop(ref))),
  "an ask of a remote actor": () => onActor(remote(echo), (ref) => ActorRef.ask(ref, new Echo())),
  "an ask of a durable actor": () => onDurable(DurableActor.ask(new Step())),
  "a tell to a durable actor": () => onDurable(DurableActor.tell(new Step())),
  "the start of a host": () => provide(hosting([Counter]), () => DurableActors.ready),
  "an event of a durable actor": () =>
    onDurable((ref) =>
      Effect.andThen(DurableActor.execute(ref, new Step()), Stream.runHead(DurableActor.events(ref, { after: 0 })))
    ),
  "a proposal": () => onKeys((user) => KeyValue.put(user, "1")),
  "a read": () => onKeys((user) => KeyValue.get(user)),
  "a change of a key": () =>
    onKeys((user) =>
      Effect.gen(function*() {
        const change = yield* Effect.forkChild(Stream.runHead(KeyValue.watch({ prefix: user, from: 1 })))
        yield* Effect.andThen(KeyValue.put(user, "1"), Fiber.join(change))
      })
    ),
  "a lock": (look) => onLocks(() => DistributedLock.withLock("one")(() => look)),
  "the release of a lock": () => onLocks(() => Effect.scoped(DistributedLock.acquire("one"))),
  "a lock that a cohort hands over": (look) =>
    onLocks(() => DistributedLock.withLock("one", { fairness: { cohort: 8 } })(() => twice(look))),
  "a permit": (look) =>
    onLocks(() =>
      Effect.flatMap(DistributedLock.DistributedLock, (locks) => locks.semaphore("s", 2).withPermits(1)(look))
    ),
  "mutual exclusion": (look) =>
    provide(
      Layer.provide(MutualExclusion.layerRicartAgrawala({ node: "a", nodes: ["a"] }), inMemory()),
      () => MutualExclusion.withLock(() => look)
    ),
  "a commit in two phases": () => onCommit(2),
  "a commit in one phase": () => onCommit(1),
  "a batch of the HTTP client": () =>
    Effect.map(
      Effect.provideService(Client.make({ endpoints: ["http://a:1"] }), HttpClient.HttpClient, member),
      (client) => (user) => client.put(user, "1")
    )
}

describe("a caller continues in its own async context after", () => {
  for (const [name, prepare] of Object.entries(waits)) {
    it.live(name, () => expectOwnContexts(prepare))
  }
})

describe("no async context of a request reaches", () => {
  it.live("a plain actor: its start, its handlers, its timers and its finalizers", () =>
    Effect.scoped(Effect.gen(function*() {
      const [storage, gate, seen] = [yield* makeStorage, yield* Deferred.make(), {}]
      const look = (place) => void (seen[place] = storage.getStore() ?? "none")
      const looking = (place) => Effect.sync(() => look(place))
      const [Plain, Wait, Tick] = ["Plain", "Wait", "Tick"].map((tag) => Actor.Message(tag))
      const behavior = Actor.make("one", {
        messages: [Plain, Wait, Tick],
        initial: (self) => {
          look("initial")
          self.timers.once("tick", 1, new Tick())
          return Effect.as(Effect.acquireRelease(looking("initial effect"), () => looking("finalizer")), 0)
        }
      }).on({
        Plain: (n) => (look("handler"), n),
        Tick: (n) => (look("timer"), n),
        Wait: (n) => Effect.as(Effect.all([looking("before a wait"), Deferred.await(gate), looking("after a wait")]), n)
      })
      yield* local(Effect.gen(function*() {
        const ref = yield* as(storage, "ann", ActorSystem.spawn(behavior))
        yield* until(() => "timer" in seen)
        yield* as(storage, "bob", Effect.andThen(ActorRef.tell(ref, new Plain()), ActorRef.tell(ref, new Wait())))
        yield* until(() => "before a wait" in seen)
        yield* as(storage, "cy", Deferred.succeed(gate, undefined))
        yield* until(() => "after a wait" in seen)
        yield* as(storage, "di", ActorSystem.stop(ref))
      }))
      expect(Object.values(seen)).toEqual(Array(7).fill("none"))
    })))

  it.live("a handler whose predecessor has entered a context", () =>
    Effect.scoped(Effect.gen(function*() {
      const storage = yield* makeStorage
      const enter = Effect.sync(() => [storage.getStore(), storage.enterWith("ann")][0])
      const actors = Effect.all([ActorSystem.spawn(plain(() => enter)), ActorSystem.spawn(plain(() => enter))])
      expect(yield* local(Effect.flatMap(actors, Effect.forEach(run)))).toEqual([undefined, undefined])
    })))

  it.live("a durable handler, a send, a job or a reminder, even if that request has built the layer", () =>
    Effect.scoped(Effect.gen(function*() {
      const [storage, seen] = [yield* makeStorage, {}]
      const type = durable((place) => Effect.sync(() => seen[place] = storage.getStore() ?? "none"))
      const services = yield* as(storage, "ann", Layer.build(hosting([type])))
      yield* as(storage, "bob", Effect.provide(ask(type, "x", new Chain()), services))
      yield* until(() => places.every((place) => place in seen))
      expect(Object.values(seen)).toEqual(places.map(() => "none"))
    })))
})
