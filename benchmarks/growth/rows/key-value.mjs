import { Effect, Option, Stream } from "effect"
import assert from "node:assert/strict"
import { DiskKeyValue, KeyValue } from "synod"
import { Client } from "synod/client"
import { atServer, onCluster, onDisk, onPostgres, open, request, requestJson } from "../places.mjs"
import { constant, each, keysOf, linear, timed, timedEach, until, value } from "../row.mjs"

const inMemory = onDisk(KeyValue.layer, "state in memory")
const inDatabase = onDisk(DiskKeyValue.layer, "state on disk")
const http = atServer("HTTP")

const fill = (store, keys) => each(keys, (key) => store.put(key, value), 256)
const countOf = (store) => Effect.map(store.list("key-"), ({ entries }) => entries.length)
const attach = (store, key, lease) => store.transact({ success: [{ _tag: "Put", key, value, lease }] })
const leased = (store, key, time) => Effect.tap(store.leases.grant(time), ({ lease }) => attach(store, key, lease))
const putOverHttp = (key) => request(`/kv/${key}`, { method: "PUT", body: value })

const putsAndGets = (place, size, service = KeyValue.KeyValue) =>
  linear("puts, each with a get", place, size, function*(size) {
    const store = yield* service
    const found = yield* timedEach(keysOf(size), (key) => Effect.andThen(store.put(key, value), store.get(key)))
    assert.ok(found.every(Option.contains(value)))
  })

/** One put at a time, because a commit of many would share the cost of the idle things. */
const putsBeside = (things, place, size, setUp) =>
  constant(`puts beside ${things}`, place, size, function*(size) {
    const store = yield* KeyValue.KeyValue
    yield* setUp(store, keysOf(size, "idle"))
    yield* timedEach(keysOf(200), (key) => store.put(key, value), 1)
    assert.equal(yield* countOf(store), 200)
  })

const putsOverHttpBeside = (things, pathOf) =>
  constant(`puts beside ${things}`, http, 20, function*(size) {
    const streams = yield* each(keysOf(size, "idle"), (key) => open(pathOf(key)))
    yield* timedEach(keysOf(150), putOverHttp, 1)
    assert.equal((yield* requestJson("/kv?prefix=key-")).count, 150)
    yield* each(streams, ({ body }) => Effect.promise(() => body.cancel()))
  })

/** Returns the fibers of watchers, which end after `count` changes. */
const watchAll = (store, prefixes, count) =>
  Effect.gen(function*() {
    const { revision } = yield* store.list("none")
    const watch = (prefix) => Stream.runCount(Stream.take(store.watch({ prefix, from: revision + 1 }), count))
    return yield* Effect.tap(
      Effect.forEach(prefixes, (prefix) => Effect.forkScoped(watch(prefix))),
      Effect.sleep(50)
    )
  })

const stateRows = (place) => [
  putsAndGets(place, 1_000),
  putsBeside("stored keys", place, 2_000, fill),
  linear("a listing in pages of 100", place, 2_000, function*(size) {
    const store = yield* KeyValue.KeyValue
    yield* fill(store, keysOf(size))
    const pages = Stream.paginate(
      {},
      (position) =>
        Effect.map(store.list("key-", { limit: 100, ...position }), ({ entries, more, revision }) => [
          [entries.length],
          more ? Option.some({ revision, after: entries.at(-1).key }) : Option.none()
        ])
    )
    assert.equal(yield* timed(size, Stream.runSum(pages)), size)
  }),
  constant("a put and a first page of 10, by stored keys", place, 2_000, function*(size) {
    const store = yield* KeyValue.KeyValue
    yield* fill(store, keysOf(size))
    const putAndList = (key) => Effect.andThen(store.put(key, value), store.list("key-", { limit: 10 }))
    const pages = yield* timedEach(keysOf(100, "key-new"), putAndList, 1)
    assert.ok(pages.every(({ entries }) => entries.length === 10))
  }),
  linear("keys of one lease", place, 300, function*(size) {
    const store = yield* KeyValue.KeyValue
    const { lease } = yield* store.leases.grant("1 hour")
    yield* timedEach(keysOf(size), (key) => attach(store, key, lease))
    assert.equal(yield* countOf(store), size)
  })
]

export const rows = [
  ...stateRows(inMemory),
  ...stateRows(inDatabase),
  putsAndGets(onCluster(KeyValue.layer), 500),
  putsAndGets(onCluster(KeyValue.layer, "multi-paxos"), 500),
  putsAndGets(onCluster(KeyValue.layer, "pbft"), 100),
  putsAndGets(onPostgres(KeyValue.layer), 500),
  putsAndGets(atServer("synod/client"), 500, Client.Client),
  linear("puts, each with a get", http, 100, function*(size) {
    const found = yield* timedEach(
      keysOf(size),
      (key) => Effect.andThen(putOverHttp(key), requestJson(`/kv/${key}`)),
      16
    )
    assert.ok(found.every((entry) => entry.value === value))
  }),
  putsBeside("watchers", inMemory, 100, (store, prefixes) => watchAll(store, prefixes, 1)),
  putsBeside("leases", inMemory, 500, (store, keys) => each(keys, (key) => leased(store, key, "1 hour"), 256)),
  putsOverHttpBeside("watchers", (key) => `/watch?prefix=${key}`),
  putsOverHttpBeside("observers of elections", (key) => `/elections/${key}/watch`),
  linear("watchers that each get one change", inMemory, 100, function*(size) {
    const store = yield* KeyValue.KeyValue
    const keys = keysOf(size)
    const watchers = yield* watchAll(store, keys, 1)
    yield* timed(size, Effect.andThen(each(keys, (key) => store.put(key, value)), Effect.all(watchers)))
  }),
  linear("changes for one watcher", atServer("synod/client"), 500, function*(size) {
    const store = yield* Client.Client
    const [watcher] = yield* watchAll(store, ["key-"], size)
    assert.equal(yield* timed(size, Effect.andThen(fill(store, keysOf(size)), watcher)), size)
  }),
  linear("leases that are granted and run out", inMemory, 200, function*(size) {
    const store = yield* KeyValue.KeyValue
    const grantAll = each(keysOf(size), (key) => leased(store, key, "1 second"))
    const isEmpty = Effect.map(store.list("key-", { limit: 1 }), ({ entries }) => entries.length === 0)
    yield* timed(size, Effect.all([grantAll, Effect.sleep("1 second"), until(isEmpty)]))
  })
]
