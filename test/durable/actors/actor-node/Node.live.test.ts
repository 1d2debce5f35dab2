/** `ActorNode` with real files, sockets and PostgreSQL. */
import { Effect } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { ActorStore, DurableActors } from "synod/durable"
import { describe, expect, it, onTestFinished } from "vitest"
import { binaries, start as startPostgres } from "../../../../benchmarks/suites/commit/postgres.js"
import { authority, member } from "../../../network/certificates.js"
import { addresses, folder, start } from "./live.js"
import { add, roster } from "./support.js"

describe("a node", () => {
  it("begins alone, and grows into a cluster with TLS on the same folder", async () => {
    const root = folder()
    const data = join(root, "a")
    const alone = start({ data })
    expect(await alone.runPromise(add())).toBe(1)
    await expect(start({ data }).runPromise(add())).rejects.toThrow(/is held by/)
    await alone.dispose()
    await expect(start({ data, id: "b" }).runPromise(add())).rejects.toThrow(/SYNOD_ID=a and SYNOD_CLUSTER=synod:/)

    const pems = { memberCaFile: authority, memberCertFile: member.cert, memberKeyFile: member.key }
    for (const [name, text] of Object.entries(pems)) writeFileSync(join(root, name), text)
    const tls = Object.fromEntries(Object.keys(pems).map((name) => [name, join(root, name)]))
    const peers = await addresses("a", "b", "c")
    const nodeOf = (id: string) =>
      start({ id, data: join(root, id), peers, join: true, secret: "shared-0123456789abcdef", ...tls })
    const [a, b, c] = [nodeOf("a"), nodeOf("b"), nodeOf("c")]
    await Promise.all([a, b, c].map((node) => node.runPromise(DurableActors.ready)))
    await expect.poll(() => b.runPromise(roster), { timeout: 60_000 }).toBe("a b c")
    await a.dispose()
    expect(await c.runPromise(add())).toBe(2)
    await expect(start({ data }).runPromise(add())).rejects.toThrow(/belongs to a cluster of a, b, c/)
  })

  it.skipIf(binaries() === undefined)("finds the other hosts on PostgreSQL with a URL and a secret", async () => {
    const { port, stop, username } = await startPostgres()
    onTestFinished(() => void stop())
    const postgresUrl = `postgres://${username}@127.0.0.1:${port}/postgres`
    const host = (cluster?: string) =>
      start({ cluster, postgresUrl, secret: "shared-0123456789abcdef", listen: "127.0.0.1:0" })
    const all = Effect.forEach([..."abcdefgh"], (id) => add(id), { concurrency: "unbounded" })
    const [first, second] = [host(), host()]
    for (const [i, node] of [first, second, first].entries()) {
      expect(new Set(await node.runPromise(all))).toEqual(new Set([i + 1]))
    }
    await expect(host("green").runPromise(Effect.void)).rejects.toThrow(/with SYNOD_CLUSTER=synod:/)
    expect(await first.runPromise(ActorStore.members)).toEqual([])
    await expect(first.runPromise(ActorStore.removeMember("b"))).rejects.toThrow(/has no replica/)
  })
})
