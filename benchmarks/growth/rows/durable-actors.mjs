import { Array as Arrays, Effect, Stream } from "effect"
import assert from "node:assert/strict"
import { ActorNode, DurableActor, DurableActors } from "synod"
import {
  Account,
  Add,
  ask,
  Balance,
  execute,
  Publish,
  Remind,
  Run,
  Send,
  Size,
  Store,
  StoreAndRead,
  TakeFirst,
  timeout
} from "../account.mjs"
import { onCluster, onDisk, onPostgres } from "../places.mjs"
import { constant, each, keysOf, linear, timed, timedEach, until } from "../row.mjs"

const actors = ActorNode.layer([Account])
const disk = onDisk(actors, "disk")
const hour = 3_600_000

const add = (id) => ask(id, new Add())
const hasBalance = (id, balance) => until(Effect.map(ask(id, new Balance()), (found) => found === balance))

/** Gives the keys to the actor "one", in steps of 100. */
const inSteps = (Message, keys, fields) =>
  each(Arrays.chunksOf(keys, 100), (some) => execute("one", new Message({ keys: some, ...fields })), 1)

const asks = (place, size) =>
  linear("asks of new actors", place, size, function*(size) {
    assert.deepEqual(new Set(yield* timedEach(keysOf(size), add)), new Set([1]))
  })

const transactions = (place, size) =>
  linear("transactions with a common actor", place, size, function*(size) {
    const transfer = (id) =>
      DurableActor.transaction([id, "one"].map((part) => DurableActor.part(Account, part, new Add())), { timeout })
    yield* timedEach(keysOf(size), transfer, 16)
    assert.equal(yield* ask("one", new Balance()), size)
  })

const asksBeside = (things, place, size, setUp) =>
  constant(`asks beside ${things}`, place, size, function*(size) {
    yield* setUp(keysOf(size, "idle"))
    assert.equal((yield* timedEach(keysOf(150), () => add("one"), 1)).at(-1), 150)
  })

const rowsAt = (place) => [
  asks(place, 150),
  linear("keyed asks of one actor", place, 150, function*(size) {
    assert.equal(new Set(yield* timedEach(keysOf(size), (key) => ask("one", new Add(), { key }))).size, size)
  }),
  linear("sends to one actor", place, 200, function*(size) {
    yield* timed(size, Effect.andThen(inSteps(Send, Array(size).fill("other")), hasBalance("other", size)))
  }),
  linear("jobs of one actor", place, 150, function*(size) {
    yield* timed(size, Effect.andThen(inSteps(Run, keysOf(size)), hasBalance("one", size)))
  }),
  linear("reminders of one actor", place, 150, function*(size) {
    yield* timed(size, Effect.andThen(inSteps(Remind, keysOf(size), { millis: 1 }), hasBalance("one", size)))
  }),
  linear("events, published and read", place, 1_000, function*(size) {
    const events = Stream.take(DurableActor.events(yield* DurableActor.ref(Account, "one"), { after: 0 }), size)
    assert.equal(yield* timed(size, Effect.andThen(inSteps(Publish, keysOf(size)), Stream.runCount(events))), size)
  }),
  linear("rows of a collection, stored and taken from its front", place, 150, function*(size) {
    const keys = keysOf(size)
    yield* timed(size, Effect.andThen(inSteps(Store, keys), each(keys, () => ask("one", new TakeFirst()))))
    assert.equal(yield* ask("one", new Size()), 0)
  }),
  constant("queries of an index beside other entries", place, 150, function*(size) {
    yield* each([...keysOf(size), "one", "one"], add)
    const query = Stream.runCount(DurableActors.find(Account, "balance", { equals: 2 }))
    assert.deepEqual(new Set(yield* timedEach(keysOf(100), () => query, 1)), new Set([1]))
  }),
  transactions(place, 50),
  asksBeside("their actor's reminders", place, 500, (keys) => inSteps(Remind, keys, { millis: hour }))
]

export const rows = [
  ...rowsAt(disk),
  ...rowsAt(onPostgres(actors)),
  asks(onCluster(actors), 100),
  transactions(onCluster(actors, "pbft"), 5),
  linear("sends of one step to new actors", disk, 100, function*(size) {
    const keys = keysOf(size)
    yield* timed(size, Effect.andThen(execute("one", new Send({ keys })), each(keys, (id) => hasBalance(id, 1))))
  }),
  linear("writes and ranges in one step", disk, 500, function*(size) {
    yield* timed(size, execute("one", new StoreAndRead({ keys: keysOf(size) })))
    assert.equal(yield* ask("one", new Size()), size)
  }),
  linear("results of a query of an index", disk, 200, function*(size) {
    yield* each(keysOf(size), add)
    assert.equal(yield* timed(size, Stream.runCount(DurableActors.find(Account, "balance", { equals: 1 }))), size)
  }),
  asksBeside("awake actors", disk, 200, (ids) => each(ids, add, 256)),
  asksBeside("their actor's rows", disk, 1_000, (keys) => inSteps(Store, keys)),
  asksBeside("subscribers of other actors", disk, 100, (ids) =>
    Effect.gen(function*() {
      let subscribed = 0
      for (const id of ids) {
        const events = DurableActor.events(yield* DurableActor.ref(Account, id), { after: 0 })
        yield* Effect.forkScoped(Stream.runForEach(events, () => Effect.sync(() => subscribed++)))
      }
      yield* each(ids, (id) => execute(id, new Publish({ keys: [id] })))
      yield* until(() => subscribed === ids.length)
    }))
]
