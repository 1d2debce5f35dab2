import { Effect, Schema } from "effect"
import assert from "node:assert/strict"
import { Codec, DiskMap, DiskState, PersistentMap, ReplicatedStateMachine } from "synod"
import { onCluster, onDisk, onPostgres } from "../places.mjs"
import { constant, each, keysOf, linear, timedEach, value } from "../row.mjs"

const schemas = { command: Schema.Struct({ key: Schema.String, text: Schema.String }), result: Schema.Int }

class InMemory extends ReplicatedStateMachine.Tag()("InMemory", {
  ...schemas,
  state: Codec.persistentMap(Codec.fromSchema(Schema.String)),
  initial: PersistentMap.empty(),
  apply: (map, { key, text }) => [map.set(key, text), text.length]
}) {}

class OnDisk extends DiskState.Tag()("OnDisk", {
  ...schemas,
  engine: DiskMap.engine,
  apply: (map, { key, text }) => {
    map.set(key, text)
    return text.length
  }
}) {}

const set = (Machine) => (key) => Effect.flatMap(Machine, (machine) => machine.propose({ key, text: value }))

const commands = (Machine, place, size) =>
  linear("commands that add a key", place, size, function*(size) {
    const keys = keysOf(size)
    yield* timedEach(keys, set(Machine))
    assert.equal(yield* (yield* Machine).read((map) => map.get(keys.at(-1))), value)
  })

export const rows = [
  commands(InMemory, onDisk(InMemory.layer, "PersistentMap"), 1_000),
  commands(OnDisk, onDisk(OnDisk.layer, "DiskState"), 1_000),
  commands(InMemory, onCluster(InMemory.layer), 500),
  commands(InMemory, onCluster(InMemory.layer, "pbft"), 200),
  commands(InMemory, onPostgres(InMemory.layer), 500),
  constant("commands beside stored keys", onDisk(InMemory.layer, "PersistentMap"), 2_000, function*(size) {
    yield* each(keysOf(size, "idle"), set(InMemory), 256)
    yield* timedEach(keysOf(200), set(InMemory), 1)
    assert.equal(yield* (yield* InMemory).read((map) => map.size), size + 200)
  })
]
