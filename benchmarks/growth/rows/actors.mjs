import { Effect, Layer, Stream } from "effect"
import assert from "node:assert/strict"
import { ActorRef, ActorSystem, Receptionist, Router, Topic } from "synod"
import { Add, Count, Counter, CounterOnThread, Remind } from "../counter.mjs"
import { Members, onCluster } from "../places.mjs"
import { constant, each, keysOf, linear, timed, timedEach, until } from "../row.mjs"

const local = { through: "in memory", layer: ActorSystem.layerLocal() }
// a node is ready only if it has an actor
const tcp = onCluster(Layer.effectDiscard(ActorSystem.spawn(Counter)), "raft", "TCP")
const counters = Receptionist.key("counters", Counter)
const news = Topic.make("news", [Add])

const countOf = (ref) => ActorRef.ask(ref, new Count(), { timeout: "1 minute" })
const totalOf = (refs) => Effect.map(each(refs, countOf), (counts) => counts.reduce((sum, count) => sum + count, 0))
const spawnMany = (count) => Effect.replicateEffect(ActorSystem.spawn(Counter), count)
const tellAll = (ref, keys) => each(keys, (key) => ActorRef.tell(ref, new Add({ key })), 1)
const publishAll = (keys) => each(keys, (key) => Topic.publish(news, new Add({ key })), 1)

/** An ask is refused at a full mailbox, so this one is repeated. */
const drained = (ref) =>
  Effect.retry(countOf(ref), { while: ({ _tag }) => _tag === "MailboxFull" && Effect.as(Effect.sleep(1), true) })

const spawnRemote = Effect.gen(function*() {
  const [, other] = yield* Members
  yield* Effect.provide(
    Effect.flatMap(ActorSystem.spawn(Counter), (ref) => Receptionist.register(counters, ref)),
    other
  )
  yield* until(Effect.map(Receptionist.find(counters), (refs) => refs.length > 0))
  return (yield* Receptionist.find(counters))[0]
})

const talking = (place, size, spawn) => [
  linear("tells", place, 4 * size, function*(size) {
    const ref = yield* spawn
    assert.equal(yield* timed(size, Effect.andThen(tellAll(ref, keysOf(size)), drained(ref))), size)
  }),
  linear("asks", place, size, function*(size) {
    const ref = yield* spawn
    assert.deepEqual(new Set(yield* timedEach(keysOf(size), () => countOf(ref))), new Set([0]))
  })
]

export const rows = [
  ...talking(local, 5_000, ActorSystem.spawn(Counter)),
  ...talking(tcp, 1_000, spawnRemote),
  ...talking({ ...local, through: "thread" }, 50, ActorSystem.spawn(CounterOnThread)),
  linear("spawns and stops", local, 2_000, function*(size) {
    const refs = yield* timed(size, Effect.tap(spawnMany(size), (all) => each(all, (ref) => ActorSystem.stop(ref), 1)))
    assert.equal((yield* Effect.flip(countOf(refs.at(-1))))._tag, "ActorTerminated")
  }),
  linear("timers of one actor", local, 3_000, function*(size) {
    const ref = yield* ActorSystem.spawn(Counter)
    const setAll = each(keysOf(size), (key) => ActorRef.tell(ref, new Remind({ key })), 1)
    yield* timed(size, Effect.andThen(setAll, until(Effect.map(drained(ref), (count) => count === size))))
  }),
  constant("asks beside idle actors", local, 2_000, function*(size) {
    const [ref] = yield* spawnMany(size)
    assert.equal((yield* timedEach(keysOf(10_000), () => countOf(ref)))[0], 0)
  }),
  linear("registrations under one key", local, 1_000, function*(size) {
    yield* timedEach(yield* spawnMany(size), (ref) => Receptionist.register(counters, ref), 1)
    assert.equal((yield* Receptionist.find(counters)).length, size)
  }),
  linear("registrations under one key", tcp, 300, function*(size) {
    const [, other] = yield* Members
    const registerAll = each(yield* spawnMany(size), (ref) => Receptionist.register(counters, ref), 1)
    const isKnown = Effect.map(Receptionist.find(counters), (refs) => refs.length === size)
    yield* timed(size, Effect.andThen(registerAll, Effect.provide(until(isKnown), other)))
  }),
  linear("subscribers of a topic, with 20 messages each", local, 500, function*(size) {
    const refs = yield* spawnMany(size)
    const subscribeAll = each(refs, (ref) => Topic.subscribe(news, ref), 1)
    const [, , total] = yield* timed(size, Effect.all([subscribeAll, publishAll(keysOf(20)), totalOf(refs)]))
    assert.equal(total, 20 * size)
  }),
  constant("messages of a topic beside idle topics", local, 500, function*(size) {
    const [ref, ...others] = yield* spawnMany(size + 1)
    yield* Topic.subscribe(news, ref)
    yield* each(others, (other, i) => Topic.subscribe(Topic.make(`idle ${i}`, [Add]), other), 1)
    assert.equal(yield* timed(10_000, Effect.andThen(publishAll(keysOf(10_000)), drained(ref))), 10_000)
  }),
  constant("messages through a pool that hashes, by its routees", local, 50, function*(size) {
    const pool = yield* Router.pool(Counter, { size, strategy: { hash: ({ key = "" }) => key } })
    yield* timed(20_000, tellAll(pool, keysOf(20_000)))
    assert.ok((yield* drained(pool)) < 20_000)
  }),
  ...Object.entries({ "in turns": "round-robin", "by hash": { hash: ({ key }) => key } }).map(([name, strategy]) =>
    constant(`messages through a group ${name}, by its routees`, local, 30, function*(size) {
      const refs = yield* spawnMany(size)
      yield* each(refs, (ref) => Receptionist.register(counters, ref), 1)
      const group = yield* Router.group(counters, { strategy })
      assert.equal(yield* timed(20_000, Effect.andThen(tellAll(group, keysOf(20_000)), totalOf(refs))), 20_000)
    })
  ),
  linear("a stream into an actor", local, 10_000, function*(size) {
    const ref = yield* ActorSystem.spawn(Counter)
    const messages = Stream.map(Stream.fromIterable(keysOf(size)), (key) => new Add({ key }))
    assert.equal(yield* timed(size, Effect.andThen(Stream.run(messages, ActorRef.sink(ref)), drained(ref))), size)
  })
]
