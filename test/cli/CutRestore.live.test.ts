import { Effect, Layer } from "effect"
import { mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { ClusterNode, KeyValue } from "synod/cluster"
import { expect, it } from "vitest"
import { folder } from "../durable/actors/actor-node/live.js"
import { backUp, countWith, withVariables } from "../durable/actors/actor-node/written.js"
import { call } from "./support.js"

const forbidden = { SYNOD_CREATE: "false" }

it("no node opens a folder in which a restore could not create its store, until the restore is repeated", async () => {
  const [file, data] = [join(folder(), "backup"), join(folder(), "data")]
  writeFileSync(file, await backUp(folder()))
  const restore = () => call(["admin", "restore", file, "--data", data, "--cluster", "second"])
  const variables = { SYNOD_DATA: data, SYNOD_CLUSTER: "second" }
  mkdirSync(data)
  writeFileSync(join(data, "journal-actor-store"), "")
  expect((await restore()).stderr).toContain("was not restored")
  rmSync(join(data, "journal-actor-store"))
  for (const more of [{}, forbidden, { SYNOD_ID: "a", SYNOD_PEERS: "a=127.0.0.1:1", SYNOD_JOIN: "true" }]) {
    expect((await countWith({ ...variables, ...more })).result).toContain("has not finished. Repeat `synod admin")
  }
  expect(await restore()).toMatchObject({ status: 0 })
  // a restore that is refused does not block the store
  expect((await restore()).stderr).toContain("the store has rows")
  expect((await countWith({ ...variables, ...forbidden })).result).toBe(2)
}, 60_000)

it("a restore beside other services needs the names of their node, and leaves that node a way to start", async () => {
  const [file, data] = [join(folder(), "backup"), folder()]
  writeFileSync(file, await backUp(folder()))
  const variables = { SYNOD_DATA: data, SYNOD_CLUSTER: "second" }
  const values = Layer.provide(KeyValue.layer, ClusterNode.layer())
  const start = async () => (await withVariables(variables, Effect.provide(Effect.succeed("runs"), values))).result
  const restore = (id: string, cluster: string) =>
    call(["admin", "restore", file, "--data", data, "--id", id, "--cluster", cluster])
  await start()
  const before = readdirSync(data)
  for (const [id, cluster] of [["a", "other"], ["b", "second"]] as const) {
    expect((await restore(id, cluster)).stderr).toContain("SYNOD_ID=a and SYNOD_CLUSTER=second")
  }
  expect(readdirSync(data)).toEqual(before)

  writeFileSync(join(data, "journal-actor-store"), "")
  expect((await restore("a", "second")).stderr).toContain("was not restored")
  rmSync(join(data, "journal-actor-store"))
  expect(await start()).toContain("remove actors-restore.tmp")
  rmSync(join(data, "actors-restore.tmp"), { recursive: true })
  expect(await start()).toBe("runs")

  expect(await restore("a", "second")).toMatchObject({ status: 0 })
  expect([await start(), (await countWith(variables)).result]).toEqual(["runs", 2])
}, 60_000)
