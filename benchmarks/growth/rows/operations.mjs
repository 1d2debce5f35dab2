import { Effect, Layer } from "effect"
import assert from "node:assert/strict"
import { statSync } from "node:fs"
import { join } from "node:path"
import { ActorNode, ClusterNode, KeyValue } from "synod"
import { Account, Add, ask, execute, Remind } from "../account.mjs"
import { countListed, newFolder, onDisk, onPostgres, request, timedCommand, withAdminApi } from "../places.mjs"
import { constant, each, keysOf, linear, timed, timedEach, value } from "../row.mjs"

const services = Layer.merge(ActorNode.layer([Account]), KeyValue.layer)
const admin = withAdminApi(services)

const fill = (count) => each(keysOf(count), (key) => Effect.zip(ask(key, new Add()), KeyValue.put(key, value)), 256)

export const rows = [
  ...[onDisk(services, "disk"), onPostgres(services)].map((place) =>
    linear("a backup, by actors and keys", place, 300, function*(size) {
      const file = join(newFolder(), "backup")
      yield* fill(size)
      yield* timed(size, ClusterNode.backupFile(file))
      assert.ok(statSync(file).size > size * value.length)
    })
  ),
  linear("a restore, by actors and keys", onDisk(services, "synod admin"), 300, function*(size) {
    const folder = newFolder()
    yield* fill(size)
    yield* ClusterNode.backupFile(join(folder, "backup"))
    yield* timedCommand(size, folder, [
      "admin",
      "restore",
      "backup",
      "--data",
      "restored",
      "--id",
      "a",
      "--cluster",
      "new"
    ])
    assert.ok(statSync(join(folder, "restored")).isDirectory())
  }),
  linear("a listing of actors", admin, 300, function*(size) {
    yield* fill(size)
    assert.equal(yield* timed(size, countListed("/api/list?type=Account")), size)
  }),
  constant("status and metrics beside actors with reminders", admin, 300, function*(size) {
    yield* each(keysOf(size), (id) => execute(id, new Remind({ keys: ["later"], millis: 3_600_000 })), 256)
    const status = Effect.forEach(["/api/overview", "/api/health", "/metrics"], (path) => request(path))
    assert.match((yield* timedEach(keysOf(15), () => status, 1))[0].join(), /Account/)
  })
]
