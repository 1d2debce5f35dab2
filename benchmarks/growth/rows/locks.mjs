import { Effect, Latch, Layer, Option, Stream } from "effect"
import assert from "node:assert/strict"
import { DistributedLock, KeyValue, MutualExclusion } from "synod"
import { Client } from "synod/client"
import { atServer, onCluster, onDisk, onPostgres } from "../places.mjs"
import { closingTogether, constant, each, keysOf, linear, timed, timedEach, value } from "../row.mjs"

const locks = DistributedLock.layer()
const oneNode = onDisk(locks)
const client = atServer("synod/client")

const tokenOf = (name) => DistributedLock.withLock(name)(({ token }) => Effect.succeed(token))
const tokenAtServer = (name) => Client.withLock(name, ({ token }) => Effect.succeed(token))

const uncontended = (place, size, lock = tokenOf) =>
  linear("uncontended locks", place, size, function*(size) {
    assert.ok((yield* timedEach(keysOf(size), lock)).every((token) => token > 0))
  })

const waiters = (place, size, lock = tokenOf) =>
  linear("waiters for one lock", place, size, function*(size) {
    assert.equal(new Set(yield* timedEach(keysOf(size), () => lock("one"), size)).size, size)
  })

const locksBeside = (things, size, setUp) =>
  constant(`locks beside ${things}`, oneNode, size, function*(size) {
    yield* closingTogether(each(keysOf(size, "idle"), setUp, size))
    yield* Effect.sleep(50)
    assert.equal(new Set(yield* timedEach(keysOf(150), () => tokenOf("one"), 1)).size, 150)
  })

export const rows = [
  uncontended(oneNode, 500),
  uncontended(onCluster(locks), 300),
  uncontended(onPostgres(locks), 300),
  uncontended(client, 50, tokenAtServer),
  waiters(oneNode, 200),
  waiters(client, 20, tokenAtServer),
  waiters(
    onCluster(MutualExclusion.layerRicartAgrawala(), "raft", "MutualExclusion"),
    50,
    () => MutualExclusion.withLock(Effect.succeed)
  ),
  linear("readers of one lock", { through: "in memory", layer: DistributedLock.layerMemory }, 1_500, function*(size) {
    const allHold = yield* Latch.make()
    let readers = 0
    const read = DistributedLock.withLock("one", { mode: "shared" })(() =>
      ++readers === size ? allHold.open : allHold.await
    )
    yield* timedEach(keysOf(size), () => read, size)
  }),
  linear("fenced writes", onDisk(Layer.merge(locks, KeyValue.layer)), 300, function*(size) {
    yield* timedEach(keysOf(size), (key) => DistributedLock.withLock(key)(() => KeyValue.put(key, value)))
    assert.equal((yield* KeyValue.list("key-")).entries.length, size)
  }),
  locksBeside("held locks", 300, (name) => DistributedLock.acquire(name)),
  locksBeside(
    "watchers of locks",
    100,
    (name) =>
      Effect.flatMap(DistributedLock.DistributedLock, ({ watch }) => Effect.forkScoped(Stream.runDrain(watch(name))))
  ),
  linear("elections", client, 50, function*(size) {
    const { elections } = yield* Client.Client
    const leaders = yield* timed(
      size,
      each(keysOf(size), (key) => elections.whileLeading(key, value, elections.leader(key)))
    )
    assert.ok(leaders.every((leader) => Option.getOrThrow(leader).value === value))
  })
]
