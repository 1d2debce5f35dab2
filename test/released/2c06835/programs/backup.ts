// One backup of three services, which the command restores into a new folder. All imports come from `synod`.
import { Console, Effect, Layer, Logger, LogLevel, Option, Schema } from "effect"
import { execFileSync } from "node:child_process"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Actor, ActorNode, ClusterNode, DistributedLock, DurableActor, KeyValue } from "synod"

class Ring extends Actor.Request("Ring", { success: Schema.Int }) {}
const Bell = DurableActor.make("Bell", { messages: [Ring], state: Schema.Int, initial: () => 0 })
  .on({ Ring: (count) => Actor.reply(count + 1, count + 1) })

const folder = mkdtempSync(join(tmpdir(), "synod-program-"))
const [file, restored] = [join(folder, "hotel.backup"), join(folder, "restored")]
const timeout = "2 minutes"
const nodeOn = (data: string) =>
  Layer.provideMerge(
    Layer.mergeAll(
      KeyValue.layer,
      DistributedLock.layer({ lease: timeout }),
      ActorNode.layer([Bell], { partitions: 2, timeout })
    ),
    ClusterNode.layer({ id: "hotel", data, replicas: { timeout } })
  )

let lastToken = -1n
const visit = (guest: string) =>
  Effect.gen(function*() {
    const { token } = yield* Effect.scoped(DistributedLock.acquire("desk"))
    const last = Option.getOrNull(yield* KeyValue.get("last"))
    yield* KeyValue.put("last", guest)
    const rings = yield* DurableActor.ask(yield* DurableActor.ref(Bell, "door"), new Ring())
    yield* Console.log(`${guest} after ${last}, ring ${rings}, a higher token: ${token > lastToken}`)
    lastToken = token
  })

const { bin } = JSON.parse(readFileSync("node_modules/synod/package.json", "utf8")) as { bin: { synod: string } }
const admin = (...words: Array<string>) =>
  Effect.sync(() => {
    const command = [join("node_modules/synod", bin.synod), "admin", ...words, "--json"]
    const report = JSON.parse(execFileSync(process.execPath, command, { encoding: "utf8" })) as { omitted?: [] }
    console.log(`${words[0]} has omitted ${report.omitted?.length ?? 0} services`)
  })

const program = Effect.gen(function*() {
  const before = Effect.all([visit("ann"), ClusterNode.backupFile(file), visit("bob")])
  yield* Effect.provide(before, nodeOn(join(folder, "data")))
  yield* admin("verify", file)
  yield* admin("restore", file, "--data", restored, "--id", "hotel")
  yield* Effect.provide(visit("cid"), nodeOn(restored))
})
await Effect.runPromise(Logger.withMinimumLogLevel(program, LogLevel.None))
  .finally(() => rmSync(folder, { recursive: true }))
/* prints
ann after null, ring 1, a higher token: true
bob after ann, ring 2, a higher token: true
verify has omitted 0 services
restore has omitted 0 services
cid after ann, ring 2, a higher token: true
*/
