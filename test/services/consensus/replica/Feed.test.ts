import { describe, expect, it } from "@effect/vitest"
import * as Chunk from "effect/Chunk"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Stream from "effect/Stream"
import { Batch, Results, Thrown } from "../../../../src/services/consensus/internal/replica/batch.js"
import { Feed } from "../../../../src/services/consensus/internal/replica/client/Feed.js"

const batch = (revision: number, ...commands: ReadonlyArray<string>) => {
  const results = commands.map((command) => command === "throws" ? new Thrown("bad") : command.toUpperCase())
  const executed = results.filter((result) => !(result instanceof Thrown)).length
  return {
    index: revision + 100,
    command: new Batch(commands, new Uint8Array(), () => commands),
    result: new Results(revision, executed, results)
  }
}
/** Lets other fibers run until they wait. */
const settled = Effect.repeatN(Effect.yieldNow(), 100)

const take = (feed: Feed<string, string>, from: number | undefined, count: number) =>
  Effect.map(
    Stream.runCollect(Stream.take(feed.watch(from), count)),
    (applied) => Chunk.toReadonlyArray(applied).map(({ command, revision }) => `${revision}${command}`)
  )

describe("Feed", () => {
  it.effect("law: a replay after a crash repeats nothing and loses nothing", () =>
    Effect.gen(function*() {
      const feed = new Feed<string, string>(100)
      feed.push(batch(1, "a", "b"))
      feed.push(batch(3, "c"))
      feed.push(batch(1, "a", "b"))
      feed.push(batch(3, "c"))
      feed.push(batch(4, "d"))
      expect(yield* take(feed, 1, 4)).toEqual(["1a", "2b", "3c", "4d"])
      expect(yield* take(feed, 2, 3)).toEqual(["2b", "3c", "4d"])
    }))

  it.effect("law: a command that threw has no revision", () =>
    Effect.gen(function*() {
      const feed = new Feed<string, string>(100)
      feed.push(batch(1, "throws"))
      feed.push(batch(1, "a", "throws", "b"))
      expect(yield* take(feed, 2, 1)).toEqual(["2b"])
      expect(yield* take(feed, 1, 2)).toEqual(["1a", "2b"])
    }))

  it.effect("law: a gap that a snapshot leaves is reported, never skipped", () =>
    Effect.gen(function*() {
      const feed = new Feed<string, string>(100)
      feed.push(batch(1, "a"))
      const watcher = yield* Effect.fork(Effect.flip(take(feed, 1, 2)))
      yield* settled
      feed.push(batch(9, "i"))
      expect(yield* Fiber.join(watcher)).toMatchObject({ _tag: "Compacted", wanted: 2, floor: 8 })
      expect(yield* take(feed, 9, 1)).toEqual(["9i"])
    }))

  it.effect("law: the synchronous function reports the same as a Stream, and its end", () =>
    Effect.gen(function*() {
      const feed = new Feed<string, string>(100)
      const heard: Array<string> = []
      const ends: Array<number | undefined> = []
      const listen = (from: number) =>
        feed.listen(
          from,
          (applied) => {
            for (const { command, revision } of applied) heard.push(`${revision}${command}`)
          },
          (compacted) => ends.push(compacted?.floor)
        )
      feed.push(batch(1, "a", "throws", "b"))
      const stop = listen(2)
      feed.push(batch(3, "c"))
      yield* settled
      expect(heard).toEqual(["2b", "3c"])
      stop()
      feed.push(batch(4, "d"))
      yield* settled
      expect(heard).toEqual(["2b", "3c"])
      listen(5)
      feed.push(batch(9, "i"))
      yield* settled
      listen(10)
      feed.close()
      yield* settled
      expect(ends).toEqual([8, undefined])
      expect(heard).toEqual(["2b", "3c"])
    }))

  it.effect("law: it keeps at least as many events as its capacity, and at most about twice as many", () =>
    Effect.gen(function*() {
      const feed = new Feed<string, string>(10)
      for (let revision = 1; revision <= 99; revision += 2) feed.push(batch(revision, "x", "y"))
      const { floor } = yield* Effect.flip(Effect.map(take(feed, 1, 1), () => ({ floor: -1 })))
      expect(floor).toBeGreaterThanOrEqual(100 - 22)
      expect(floor).toBeLessThanOrEqual(100 - 10)
    }))

  it.effect("without a first revision it begins with the next event; it fails when the node stops", () =>
    Effect.gen(function*() {
      const feed = new Feed<string, string>(100)
      feed.begin(41)
      const watcher = yield* Effect.fork(take(feed, undefined, 1))
      const longer = yield* Effect.fork(Effect.flip(take(feed, undefined, 9)))
      yield* settled
      feed.push(batch(42, "z"))
      yield* settled
      feed.close()
      expect(yield* Fiber.join(watcher)).toEqual(["42z"])
      expect(yield* Fiber.join(longer)).toMatchObject({ _tag: "Unavailable", reason: "Stopped" })
    }))
})
