/**
 * Random inputs for every parser that reads what a client, a peer or a disk delivers. The fuzzers run in a thread with a
 * small heap, which an input cannot outgrow unnoticed. `SYNOD_SCALE=100` tries a hundred seeds.
 */
import { afterAll, beforeAll, expect, it } from "@effect/vitest"
import { buildSync } from "esbuild"
import { once } from "node:events"
import { rmSync } from "node:fs"
import process from "node:process"
import { Worker } from "node:worker_threads"
import { onTestFailed } from "vitest"
import { aliasesTo } from "../../scripts/package/manifest.mjs"
import { seedsTo } from "../scale.js"
import type { Order } from "./fuzzers.fixture.js"

const outfile = `./build/fuzzers-${process.pid}.mjs`
let thread: Worker | undefined

beforeAll(() => {
  const entryPoints = ["test/fuzz/fuzzers.fixture.ts"]
  buildSync({
    entryPoints,
    outfile,
    bundle: true,
    packages: "external",
    platform: "node",
    format: "esm",
    alias: aliasesTo("./src")
  })
})

afterAll(async () => {
  await thread?.terminate()
  rmSync(outfile, { force: true })
})

const fuzz = async (order: Order): Promise<Record<string, number>> => {
  thread ??= new Worker(outfile, { resourceLimits: { maxOldGenerationSizeMb: 256 } }).on(
    "exit",
    () => thread = undefined
  )
  thread.postMessage(order, [])
  const [result] = await once(thread, "message")
  if (typeof result === "string") throw new Error(result)
  return result
}

/** Each of the verdicts must occur, so that the inputs reach every part. */
const fuzzers: ReadonlyArray<readonly [Order["name"], law: string, count: number, verdicts: string]> = [
  ["requests", "are served, or refused without an effect", 250, "served refused"],
  ["twins", "answer alike", 60, "served refused"],
  ["routes", "of a gateway execute only what they answer", 300, "served refused streamed"],
  ["sockets", "of a gateway execute only what they answer", 150, "Answer View GatewayRefused closed"],
  ["frames", "are read or refused", 4_000, "waits refused malformed oversized corrupted undecodable delivered"],
  ["messages", "are read or refused", 4_000, "read refused"],
  ["backups", "are whole or refused", 600, "whole refused"],
  ["journals", "are whole or refused", 40, "whole refused"]
]

it.each(fuzzers)("%s %s", async (name, _, count, verdicts) => {
  onTestFailed(async () => void await thread?.terminate()) // it may still be busy
  const seen = new Set<string>()
  for (const seed of seedsTo(1)) for (const verdict in await fuzz({ name, seed, count })) seen.add(verdict)
  expect([...seen]).toEqual(expect.arrayContaining(verdicts.split(" ")))
})
