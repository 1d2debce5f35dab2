/** The system continues to create a file after its fiber was interrupted. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Stream from "effect/Stream"
import * as fs from "node:fs"
import { tmpdir } from "node:os"
import * as Files from "synod/cluster/internal/backup/files"
import * as Datasets from "synod/services/algorithms/Datasets"
import { turn } from "synod/time/EventLoop"

const temporary = Effect.acquireRelease(
  Effect.sync(() => fs.mkdtempSync(`${tmpdir()}/synod-interrupted-`)),
  (folder) => Effect.sync(() => fs.rmSync(folder, { recursive: true }))
)

it.live("an interrupted archive leaves no file", () =>
  Effect.scoped(Effect.gen(function*() {
    const folder = yield* temporary
    for (let round = 0; round < 20; round++) {
      const writing = yield* Effect.forkChild(Files.write(`${folder}/archive`, Stream.never))
      while (fs.readdirSync(folder).length === 0) yield* turn
      yield* Fiber.interrupt(writing)
      expect(fs.readdirSync(folder)).toEqual([])
    }
  })))

it.live("an interrupted allocation of a dataset ends before the caller can remove it", () =>
  Effect.scoped(Effect.gen(function*() {
    const name = `${yield* temporary}/dataset`
    yield* Fiber.interrupt(Effect.runFork(Datasets.files.allocate(name, 8)))
    expect(fs.statSync(name).size).toBe(8)
  })))
