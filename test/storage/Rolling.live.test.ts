/** New segments of a journal while frames are written. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import fs from "node:fs"
import os from "node:os"
import path from "node:path"
import * as NodeId from "synod/core/NodeId"
import * as Storage from "synod/storage/Storage"
import { scaled } from "../scale.js"

const options = { node: NodeId.make("a"), cluster: "c" }
const size = 60_000
const sent = 600

/**
 * Appends without waiting, up to a hundred frames ahead of the disk, so that writes start while the next segment is
 * being created.
 */
const write = Effect.scoped(Effect.gen(function*() {
  const journal = yield* (yield* Storage.Storage).open(options)
  yield* Effect.callback<void, unknown>((resume) => {
    let acknowledged = 0
    let at = 0
    const turn = () => {
      if (at - acknowledged < 100 && at < sent) {
        journal.unsafeAppend([new Uint8Array(size).fill(1 + at++ % 250)], (error) => {
          if (error !== undefined) resume(Effect.fail(error))
          else if (++acknowledged === sent) resume(Effect.void)
        })
      }
      if (at < sent) setImmediate(turn)
    }
    turn()
  })
}))

const read = Effect.scoped(Effect.gen(function*() {
  return (yield* (yield* Storage.Storage).open(options)).recovered.frames
}))

describe("new segments under load", () => {
  it.live("frames acknowledged while a segment was created are recovered completely and in order", () =>
    Effect.gen(function*() {
      for (let round = 0; round < scaled(1); round++) {
        const directory = fs.mkdtempSync(path.join(os.tmpdir(), "synod-rolling-"))
        const layer = Storage.layerFile({ directory, segmentBytes: 8 << 20 })
        yield* Effect.provide(write, layer)
        const frames = yield* Effect.provide(read, layer)
        fs.rmSync(directory, { recursive: true })
        expect(frames.length).toBe(sent)
        const wrong = frames.findIndex(([bytes], n) =>
          bytes?.length !== size || bytes.some((byte) => byte !== 1 + n % 250)
        )
        expect(wrong).toBe(-1)
      }
    }))
})

it.live("segments begin small, and grow with use up to their limit, also across restarts", () =>
  Effect.gen(function*() {
    const directory = fs.mkdtempSync(path.join(os.tmpdir(), "synod-growing-"))
    const layer = Storage.layerFile({ directory, segmentBytes: 2 << 20 })
    const kibibytesAfter = (frames: number) =>
      Effect.gen(function*() {
        const journal = yield* (yield* Storage.Storage).open(options)
        for (let i = 0; i < frames; i++) yield* journal.append([new Uint8Array(size)])
        const names = fs.readdirSync(directory).filter((name) => name.endsWith(".log")).toSorted()
        return names.map((name) => fs.statSync(path.join(directory, name)).size / 1_024)
      }).pipe(Effect.scoped, Effect.provide(layer))
    expect(yield* kibibytesAfter(1)).toEqual([256])
    expect(yield* kibibytesAfter(9)).toEqual([256, 1_024])
    expect(yield* kibibytesAfter(50)).toEqual([256, 1_024, 2_048, 2_048])
    expect(yield* Effect.provide(read, layer)).toHaveLength(60)
    fs.rmSync(directory, { recursive: true })
  }))
