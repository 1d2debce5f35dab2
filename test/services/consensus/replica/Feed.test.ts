import { describe, expect, it, vi } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Stream from "effect/Stream"
import { Batch, Results, Thrown } from "../../../../src/services/consensus/internal/replica/batch.js"
import type { Cursor } from "../../../../src/services/consensus/internal/replica/client/Cursor.js"
import { Feed } from "../../../../src/services/consensus/internal/replica/client/Feed.js"
import { scaled } from "../../../scale.js"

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
const settled = Effect.repeat(Effect.yieldNow, { times: 100 })

const take = (feed: Feed<string, string>, from: number | undefined, count: number) =>
  Effect.map(
    Stream.runCollect(Stream.take(feed.watch(from), count)),
    (applied) => applied.map(({ command, revision }) => `${revision}${command}`)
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
      const watcher = yield* Effect.forkChild(Effect.flip(take(feed, 1, 2)))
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
        feed.cursor(from).listen(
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
      const watcher = yield* Effect.forkChild(take(feed, undefined, 1))
      const longer = yield* Effect.forkChild(Effect.flip(take(feed, undefined, 9)))
      yield* settled
      feed.push(batch(42, "z"))
      yield* settled
      feed.close()
      expect(yield* Fiber.join(watcher)).toEqual(["42z"])
      expect(yield* Fiber.join(longer)).toMatchObject({ _tag: "Unavailable", reason: "Stopped" })
    }))
})

describe("watchers of some keys", () => {
  /** A command is a list of keys. */
  const keysOf = (command: string) => command.split(" ")
  const names = (taken: ReturnType<Cursor<string, string>["take"]>) =>
    Array.isArray(taken) ? taken.map(({ command, revision }) => `${revision}${command}`) : taken

  it("law: a command costs nothing for watchers of other keys", () => {
    const feed = new Feed<string, string>(100)
    const counted = vi.fn(keysOf)
    const cursors = Array.from(
      { length: 200 },
      (_, n) => feed.cursor(1, n % 2 === 0 ? { keysOf: counted, prefix: `${n}/` } : { keysOf: counted, keys: [`${n}`] })
    )
    const notified = cursors.map((cursor) => vi.spyOn(cursor, "notify"))
    for (let revision = 1; revision <= 50; revision++) feed.push(batch(revision, "other"))
    feed.push(batch(51, "4/x 7 70 9/"))
    expect(counted).toHaveBeenCalledTimes(51)
    expect(notified.flatMap((spy, n) => spy.mock.calls.map(() => n))).toEqual([4, 7])

    for (const cursor of cursors) cursor.close()
    feed.push(batch(52, "7"))
    expect(counted).toHaveBeenCalledTimes(51)
  })

  it("law: commands of other keys never leave a watcher behind, but a gap does", () => {
    const feed = new Feed<string, string>(4)
    const cursor = feed.cursor(1, { keysOf, keys: ["a"] })
    for (let revision = 1; revision <= 100; revision++) feed.push(batch(revision, "b"))
    expect(cursor.reached).toBe(100)
    feed.push(batch(101, "a", "b"))
    expect(cursor.reached).toBe(100)
    expect(names(cursor.take())).toEqual(["101a"])
    feed.push(batch(110, "b"))
    expect(cursor.take()).toMatchObject({ _tag: "Compacted", wanted: 103, floor: 109 })
  })

  it("law: each watcher gets what a filter of all commands gives, or fails at a command that it may need", () => {
    const keys = ["", "a", "ab", "abc", "b", "ba", "c"]
    for (let seed = 1; seed <= scaled(40); seed++) {
      let state = seed
      const below = (limit: number) => (state = state * 48_271 % 2_147_483_647) % limit
      const someKey = () => keys[below(keys.length)]!
      const feed = new Feed<string, string>(6)
      /** The command of each revision. Those in a gap are missing. */
      const log = new Map<number, string>()
      const open = () => {
        const key = someKey()
        const kind = below(3)
        const interest = [{ keysOf, keys: [key] }, { keysOf, prefix: key }, undefined][kind]
        const concerns = (command: string) =>
          kind === 2 || keysOf(command).some((one) => kind === 0 ? one === key : one.startsWith(key))
        const from = Math.max(1, feed.last + 5 - below(12))
        return { cursor: feed.cursor(from, interest), concerns, next: from, opened: feed.last }
      }
      const watchers = Array.from({ length: 8 }, open)

      for (let step = 0; step < 400; step++) {
        if (below(4) === 0) {
          if (below(40) === 0) feed.skip(feed.last + 2)
          const first = feed.last + (below(40) === 0 ? 3 : 1)
          const commands = Array.from({ length: 1 + below(3) }, () => `${someKey()} ${someKey()}`)
          commands.forEach((command, i) => log.set(first + i, command))
          feed.push(batch(first, ...commands.toSpliced(below(3), 0, "throws")))
          continue
        }
        const at = below(watchers.length)
        const watcher = watchers[at]!
        const taken = watcher.cursor.take()
        const { reached } = watcher.cursor
        const expected: Array<string> = []
        for (; watcher.next <= reached; watcher.next++) {
          const command = log.get(watcher.next)
          if (command === undefined || watcher.concerns(command)) expected.push(`${watcher.next}${command}`)
        }
        expect(Array.isArray(taken) ? names(taken) : [], `seed ${seed}`).toEqual(expected)
        if (Array.isArray(taken)) {
          if (taken.length === 0) expect(reached, `seed ${seed}`).toBeGreaterThanOrEqual(feed.last)
          continue
        }

        expect(taken, `seed ${seed}`).toMatchObject({ _tag: "Compacted", wanted: watcher.next })
        const mayNeed = (revision: number) =>
          revision <= watcher.opened || !log.has(revision) || watcher.concerns(log.get(revision)!)
        const unread = Array.from({ length: feed.last - reached }, (_, i) => reached + 1 + i)
        expect(reached < feed.floor && unread.some(mayNeed), `seed ${seed}`).toBe(true)
        watcher.cursor.close()
        watchers[at] = open()
      }
    }
  })
})
