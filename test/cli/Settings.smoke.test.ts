/** The commands read their flags and variables as a node does. */
import { Effect, Option } from "effect"
import { readdirSync, renameSync } from "node:fs"
import { join } from "node:path"
import { urlsOf } from "synod/cli/internal/admin/connection"
import { configure } from "synod/cli/internal/node/settings"
import { readSetting } from "synod/cluster/input/settings"
import * as NodeId from "synod/core/NodeId"
import type { Given } from "synod/server/config"
import * as Storage from "synod/storage/Storage"
import { describe, expect, it } from "vitest"
import { folder } from "../durable/actors/actor-node/live.js"
import { type Environment, withVariables } from "../durable/actors/actor-node/written.js"

const flags = { id: "a", listen: "127.0.0.1:1", peers: "a=127.0.0.1:1,b=127.0.0.1:2", http: "127.0.0.1:0" }

const node = (given: Given, environment: Environment = {}) =>
  withVariables({}, configure({ ...flags, ...given }, undefined, environment))

describe("synod node", () => {
  it("reads each flag and each variable in other forms", async () => {
    const clean = { ...flags, data: folder(), cluster: "shop", algorithm: "multi-paxos", store: "disk" }
    const odd = Object.fromEntries(Object.entries(clean).map(([name, text]) => [name, `"${text}," `]))
    const expected = await node(clean, { SYNOD_SECRET: "s-0123456789abcdef", SYNOD_TOKENS: "[]" })
    expect(expected.result).toMatchObject({ secret: "s-0123456789abcdef", tokens: "[]", store: "disk" })
    expect(await node(odd, { "\ufeffSYNOD_SECRET": "s-0123456789abcdef", SYNOD_TOKENS: "'[]'\n" })).toEqual(expected)
    expect((await node({ data: "$(VOLUME)/a" })).result).toMatch(/^--data is .* nothing has expanded/)
    expect((await node({ data: "\r" })).result).toMatch(/^--data is empty/)
  })

  it("creates no store with SYNOD_CREATE=false, unless it joins", async () => {
    const root = folder()
    const [data, forbidden] = [join(root, "a"), { SYNOD_CREATE: "False" }]
    expect((await node({ data }, forbidden)).result).toMatch(/has no store, and SYNOD_CREATE is false.* --join/)
    expect(readdirSync(root)).toEqual([])
    expect((await node({ data, join: true }, forbidden)).result).toMatchObject({ data })
  })

  it("creates a store for members beyond loopback only on request", async () => {
    const member = { data: folder(), peers: "a=127.0.0.1:7000,b=kv-b:7000" }
    const secret = { SYNOD_SECRET: "a secret that is long enough" }
    expect((await node(member, secret)).result).toMatch(/has no store, .* kv-b is not on loopback.* --join/)
    expect((await node(member, { ...secret, SYNOD_CREATE: "true" })).result).toMatchObject({ id: "a" })
  })

  it("creates no store beside other services with SYNOD_CREATE=false, and none within a journal", async () => {
    const data = folder()
    const owner = { node: NodeId.make("a"), cluster: "synod/actor-store", journal: "actor-store" }
    await Effect.flatMap(Storage.Storage, (storage) => storage.open(owner))
      .pipe(Effect.scoped, Effect.provide(Storage.layerFile({ directory: data })), Effect.runPromise)
    expect((await node({ data }, { SYNOD_CREATE: "false" })).result).toMatch(/other services.* is false.* --join/)
    expect((await node({ data: join(data, "journal-actor-store") })).result).toMatch(/is a part of the store in/)
  })

  it("creates no folder beside one whose odd name an earlier release took literally", async () => {
    const data = join(folder(), "a,")
    const owner = { node: NodeId.make("a"), cluster: "'shop'/key-value", journal: "key-value" }
    await Effect.flatMap(Storage.Storage, (storage) => storage.open(owner))
      .pipe(Effect.scoped, Effect.provide(Storage.layerFile({ directory: data })), Effect.runPromise)
    expect((await node({ data, cluster: "'shop'" })).result).toMatch(/a," has a store. To open that store, rename it/)
    renameSync(data, data.slice(0, -1))
    expect((await node({ data, cluster: "'shop'" })).result).toMatch(/records the name "'shop'".* --config/)
    const file = { name: "node.json", content: { cluster: "'shop'" } }
    expect((await withVariables({}, configure({ ...flags, data }, file, {}))).result).toMatchObject(file.content)
  })
})

describe("synod admin and synod actors", () => {
  it("read their endpoints and their token in other forms", async () => {
    const none = Option.none<string>()
    const urls = Effect.suspend(() => urlsOf({ endpoint: [], tokenFile: none, ca: none, cert: none, key: none }))
    const read = async (text: string) => (await withVariables({ "\ufeffSYNOD_ENDPOINTS": text }, urls)).result
    expect(await read("\"http://a:1, http://b:1,\" # both\r")).toEqual(["http://a:1", "http://b:1"])
    expect(await read("${ENDPOINTS}")).toMatch(/^SYNOD_ENDPOINTS .* nothing has expanded/)
    expect(await read("'http://a:1/#token=pa$word'")).toEqual(["http://a:1/#token=pa$word"])
    expect(await read("http://$HOST/#token=hunter")).toMatch(/^(?!.*hunter).*nothing has expanded/)
    expect(readSetting("tokens", "'a$b#c,'\r\n")).toBe("a$b#c,")
  })
})
