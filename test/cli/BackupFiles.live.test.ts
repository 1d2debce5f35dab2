/** The commands read backups as people keep them. */
import { Effect, Schema, Stream } from "effect"
import { execFileSync, spawn } from "node:child_process"
import * as fs from "node:fs"
import { join } from "node:path"
import * as zlib from "node:zlib"
import { Actor, ActorArchive, ActorNode, ActorStore, DurableActor } from "synod/durable"
import { describe, expect, it } from "vitest"
import { Decoder, makeEncoder } from "../../src/cluster/internal/backup/format.js"
import { folder } from "../durable/actors/actor-node/live.js"
import { startReady } from "../durable/actors/operations/services.js"
import { unpackData } from "../released/support.js"
import { call, refusal } from "./support.js"

const released = () => {
  const root = folder()
  unpackData("6cd13a3", root, "formats.json.br")
  const write = (name: string, bytes: Uint8Array | string) => {
    fs.writeFileSync(join(root, name), bytes)
    return join(root, name)
  }
  const read = (name: string) => fs.readFileSync(join(root, name))
  return { root, write, archive: read("actors.archive"), ofServer: read("node.backup") }
}

const verify = (file: string) => call(["admin", "verify", file, "--json"])
const ofMember = ["--id", "a", "--peers", "a", "--cluster", "second"]

describe("a backup", { concurrent: false }, () => {
  it("is restored for all members of --peers, or not at all", async () => {
    const { root } = released()
    const restore = (peers: string, data = join(folder(), "new")) =>
      call([
        "admin",
        "restore",
        join(root, "node.backup"),
        "--id",
        "a",
        "--cluster",
        "second",
        "--data",
        data,
        "--peers",
        peers,
        "--json"
      ])
    for (const peers of ["a=h:1 b=h:2 c=h:3", "a=h:1;b=h:2", "a=h:1,b=h:2 c=h:3", "a,b c", "a,b;c", "a=h:1,b=h:1"]) {
      const data = join(root, "refused")
      expect(await restore(peers, data)).toMatchObject({ status: 2, stderr: expect.stringContaining("--peers") })
      expect(fs.existsSync(data)).toBe(false)
    }
    for (const peers of ["a=h:1,b=h:2,c=h:3", "a=h:1, b=h:2\nc=h:3", "a, b, c"]) {
      expect(JSON.parse((await restore(peers)).stdout).nodes).toEqual(["a", "b", "c"])
    }
  })

  it("is the same whether it is plain, compressed or piped", async () => {
    const { archive, ofServer, root, write } = released()
    const { sha256 } = JSON.parse((await verify(write("plain", archive))).stdout)
    const gzip = zlib.gzipSync(archive)
    const inTwoParts = Buffer.concat([zlib.gzipSync(archive.subarray(0, 5)), zlib.gzipSync(archive.subarray(5))])
    const zstd = zlib.zstdCompressSync(archive)
    for (const bytes of [gzip, zlib.gzipSync(gzip), inTwoParts, zstd]) {
      expect(JSON.parse((await verify(write("packed", bytes))).stdout).sha256).toBe(sha256)
    }

    execFileSync("mkfifo", [join(root, "pipe")])
    spawn("cp", [write("packed", gzip), join(root, "pipe")])
    const restored = await call(["admin", "restore", join(root, "pipe"), "--data", join(root, "new"), "--cluster", "b"])
    expect(restored).toMatchObject({ status: 0, stdout: expect.not.stringContaining("SqlInbox") })
    const server = write("server", zlib.gzipSync(ofServer))
    expect((await call(["admin", "restore", server, "--data", join(root, "kv"), ...ofMember])).status).toBe(0)
    const partitions = JSON.parse((await verify(join(root, "plain"))).stdout).partitions
    await Effect.runPromise(
      Effect.provide(ActorArchive.importFile(join(root, "packed")), ActorStore.layerMemoryWith({ partitions }))
    )
  })

  it("that cannot be read is named, and only a damaged one is called damaged", async () => {
    const { archive, ofServer, root, write } = released()
    const tar = execFileSync("tar", ["-cC", root, "actors.archive"])
    const cases = [
      ...[tar, zlib.gzipSync(tar), "BZh91AY&SY", "<html>\r\n<head><title>502 Bad Gateway"]
        .map((bytes) => [bytes, /is not a backup.* pipe its plain content/] as const),
      [zlib.gzipSync(zlib.gzipSync(zlib.gzipSync(archive))), /compressed more than 2 times/],
      [Buffer.from(`\ufeff${ofServer}`, "utf16le"), /key-value server/],
      [Buffer.from(`\ufeff${archive.toString("latin1").replaceAll("\n", "\r\n")}`, "utf16le"), /PowerShell/],
      [ofServer, /key-value server/],
      [zlib.gzipSync(archive).subarray(0, -20), /cannot be decompressed as gzip: unexpected end/],
      ["", /is empty/]
    ] as const
    for (const [bytes, reason] of cases) {
      const { status, stderr } = await verify(write("file", bytes))
      expect(stderr).toMatch(reason)
      expect(stderr).not.toContain("damaged")
      expect(status).toBe(1)
    }
    expect((await verify(write("file", zlib.gzipSync(archive.subarray(0, -1))))).stderr).toContain("is damaged")
    expect(refusal(await verify(join(root, "missing")))).toContain("ENOENT")
  })

  it("in zstd may have several frames, and none may be cut off", async () => {
    const { archive, write } = released()
    const frames = [archive.subarray(0, 600), archive.subarray(600)].map((part) => zlib.zstdCompressSync(part))
    expect(JSON.parse((await verify(write("file", Buffer.concat(frames)))).stdout)).toHaveProperty("sha256")
    expect((await verify(write("file", zlib.zstdCompressSync(archive).subarray(0, 40)))).stderr).toContain(
      "end of file"
    )
  })

  it("of an application with the SQL inbox is restored with a warning", async () => {
    const { archive, root, write } = released()
    const rows = ["rank/SqlInbox/format", "#outlived"].map((key) => [key, Uint8Array.of(1, 0)] as const)
    const frames = new Decoder().push(archive).toSpliced(-1, 0, { _tag: "Rows", table: "schemas", partition: 0, rows })
    const file = write("inbox", Buffer.concat(frames.map(makeEncoder())))
    const { stdout } = await call(["admin", "restore", file, "--data", join(root, "new"), "--cluster", "second"])
    expect(stdout).toMatch(/repeats its changes to your tables when you resume/)
  })

  it("of an earlier release gives its states", async () => {
    const { archive, write } = released()
    const file = write("file", archive)
    const [, types] = /it has (.*)/.exec(refusal(await call(["actors", "states", file, "Unknown"])))!
    const lines: Array<string> = []
    for (const type of types!.split(", ")) {
      const { status, stdout } = await call(["actors", "states", file, type, "--json"])
      expect(status).toBe(0)
      for (const line of stdout.match(/.+/g) ?? []) lines.push(line)
    }
    expect(lines.map((line) => JSON.parse(JSON.parse(line).state)).length).toBeGreaterThan(0)
  })

  it("gives states that set-state puts back", async () => {
    const State = Schema.Struct({ cents: Schema.BigInt, at: Schema.Date, since: Schema.DateFromString })
    class Put extends Actor.Request("Put", { payload: { next: Schema.UndefinedOr(State) }, success: State }) {}
    const Wallet = DurableActor.make("Wallet", {
      messages: [Put],
      state: State,
      initial: () => ({ cents: 0n, at: new Date(0), since: new Date(0) }),
      collections: { notes: DurableActor.map(Schema.String, Schema.String) }
    }).on((self) => ({
      Put: (state, { next = state }) => {
        self.collections.notes.set("one", "note")
        return Actor.reply(next, next)
      }
    }))
    const node = await startReady(ActorNode.layer([Wallet], { partitions: 4, timeout: "1 minute" }))
    const put = (id: string, next?) =>
      node.run(Effect.flatMap(DurableActor.ref(Wallet, id), DurableActor.ask(new Put({ next }))))
    const good = { cents: 2n ** 70n + 1n, at: new Date(1_700_000_000_123), since: new Date(5) }
    const ids = ["ann", "ann/2", "bob"]
    for (const id of ids) await put(id, good)
    const file = join(folder(), "file")
    const pieces = await node.run(Stream.runCollect(ActorArchive.backupStream()))
    fs.writeFileSync(file, zlib.gzipSync(Buffer.concat([...pieces])))
    await put("ann", { ...good, cents: 0n, at: new Date(1) })

    const states = (...words: Array<string>) => call(["actors", "states", file, "Wallet", ...words])
    const one = await states("ann")
    expect(one.stderr).toMatch(/collections.*: ann\n/)
    const { revision } = JSON.parse((await node.synod("describe", "Wallet", "ann", "--json")).stdout)
    expect((await node.synod("set-state", "Wallet", "ann", one.stdout, "--revision", revision)).status).toBe(0)
    expect(await put("ann")).toEqual(good)
    const all = (await states("--json")).stdout.trim().split("\n").map((line) => JSON.parse(line))
    expect(all.map(({ id }) => id).toSorted()).toEqual(ids)
    const present = (await node.synod("list", "Wallet", "--all", "--json")).stdout.trim().split("\n")
    expect(all.map(({ id, state }) => JSON.stringify({ id, state })).toSorted()).toEqual(present.toSorted())
    expect(await states("an")).toMatchObject({ status: 1, stdout: "" })
    fs.writeFileSync(file, Buffer.concat([...pieces]).subarray(0, -1))
    expect(await states()).toMatchObject({ status: 1, stdout: "", stderr: expect.stringContaining("damaged") })
  })
})
