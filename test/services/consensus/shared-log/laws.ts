/** The laws of `SharedLog`, for every engine. An engine's test file calls `laws` with a way to connect to it. */
import { describe, expect } from "@effect/vitest"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as Choice from "synod/core/Choice"
import type { Log, SharedLogService } from "synod/services/consensus/SharedLog"

/** A running engine, which only the tests use. */
export interface Engine {
  /** A new client with a connection of its own. */
  readonly connect: Effect.Effect<SharedLogService, unknown, Scope.Scope>
  /** A name that no other test uses. */
  readonly name: (test: string) => string
}

const bytes = (text: string) => new TextEncoder().encode(text)
const text = (data: Uint8Array) => new TextDecoder().decode(data)

/** All entries after a position, page by page. */
export const readAll = (log: Log, after = 0, limit = 3) =>
  Effect.gen(function*() {
    const found: Array<readonly [position: number, data: string]> = []
    const head = yield* log.head
    for (let from = after; from < head;) {
      const page = yield* log.read(from, limit)
      expect(page.entries.length).toBeLessThanOrEqual(limit)
      expect(page.through).toBeGreaterThan(from)
      for (const { data, position } of page.entries) {
        expect(position).toBeGreaterThan(from)
        expect(position).toBeLessThanOrEqual(page.through)
        found.push([position, text(data)])
      }
      from = page.through
    }
    return found
  })

const load = (log: Log) =>
  Effect.gen(function*() {
    const found = Option.getOrThrow(yield* log.snapshot.load)
    const pieces = yield* Stream.runCollect(found.pieces)
    return { position: found.position, text: pieces.map(text).join("") }
  })

const snapshot = (position: number, ...pieces: ReadonlyArray<string>) => ({
  position,
  pieces: Stream.fromIterable(pieces.map(bytes))
})

/** `run` gives the engine to a test: on virtual time, or on real time with `it.live`. */
export const laws = (
  name: string,
  run: (law: string, test: (engine: Engine) => Effect.Effect<void, unknown, Scope.Scope>) => void
): void => {
  /** Two clients with the same log open. */
  const law = (title: string, test: (a: Log, b: Log, engine: Engine) => Effect.Effect<void, unknown, Scope.Scope>) =>
    run(title, (engine) =>
      Effect.gen(function*() {
        const log = engine.name(title)
        const [a, b] = yield* Effect.all([engine.connect, engine.connect])
        yield* test(yield* a.open(log), yield* b.open(log), engine)
      }))

  describe(`the laws of SharedLog: ${name}`, () => {
    law(
      "an append keeps its entries together and in order, also among concurrent ones",
      (a, b) =>
        Effect.gen(function*() {
          const groups = Array.from({ length: 12 }, (_, group) => [0, 1, 2].map((i) => `${group}.${i}`))
          const appended = yield* Effect.forEach(
            groups,
            (group, i) => (i % 2 === 0 ? a : b).append(group.map(bytes)),
            { concurrency: "unbounded" }
          )
          const seen = yield* readAll(b)
          expect(seen).toHaveLength(36)
          expect(yield* readAll(a, 0, 100)).toEqual(seen)
          appended.forEach(({ positions, previous }, i) => {
            const at = seen.findIndex(([position]) => position === positions[0])
            expect(seen.slice(at, at + 3)).toEqual(groups[i]!.map((data, j) => [positions[j], data]))
            if (previous === undefined) return
            expect(previous).toBeLessThan(positions[0]!)
            expect(previous).toBeGreaterThanOrEqual(at === 0 ? 0 : seen[at - 1]![0])
          })
        })
    )

    law("no entry appears below a position that a reader has passed", (a, b) =>
      Effect.gen(function*() {
        let isDone = false
        const seen: Array<string> = []
        const reader = Effect.gen(function*() {
          for (let from = 0;;) {
            const isLast = isDone
            const page = yield* b.read(from, 5)
            for (const { data } of page.entries) seen.push(text(data))
            if (isLast && page.through === from) return
            from = page.through
            yield* Effect.yieldNow
          }
        })
        const writers = Effect.forEach(
          [0, 1, 2, 3],
          (writer) => Effect.forEach([0, 1, 2, 3, 4, 5], (i) => a.append([bytes(`${writer}.${i}`)])),
          { concurrency: "unbounded" }
        )
        yield* Effect.all([reader, Effect.tap(writers, () => Effect.sync(() => void (isDone = true)))], {
          concurrency: "unbounded"
        })
        expect(seen).toEqual((yield* readAll(a)).map(([, data]) => data))
        expect(seen).toHaveLength(24)
      }))

    law("the head is at least what was appended or read anywhere before", (a, b) =>
      Effect.gen(function*() {
        expect(yield* a.head).toBe(0)
        expect(yield* a.read(0, 10)).toEqual({ entries: [], through: 0 })
        for (const [writer, other] of [[a, b], [b, a], [a, b]] as const) {
          const { positions } = yield* writer.append([bytes("x"), bytes("")])
          expect(yield* other.head).toBeGreaterThanOrEqual(positions[1]!)
        }
      }))

    law(
      "answers that overtake each other do not make the log look as if it had gone back",
      (a) =>
        Effect.gen(function*() {
          let isDone = false
          const looking = Effect.repeat(Effect.andThen(a.head, a.read(0, 1)), { until: () => isDone })
          const writing = Effect.forEach(
            Array.from({ length: 15 }, (_, i) => bytes(`${i}`)),
            (data) => a.append([data])
          )
          yield* Effect.all([
            ...Array.from({ length: 4 }, () => looking),
            Effect.tap(writing, () => Effect.sync(() => void (isDone = true)))
          ], { concurrency: "unbounded" })
        })
    )

    law("a snapshot is all or nothing, and the newest one counts", (a, b) =>
      Effect.gen(function*() {
        expect(Option.isNone(yield* a.snapshot.load)).toBe(true)
        const { positions } = yield* a.append([bytes("1"), bytes("2"), bytes("3")])
        yield* a.snapshot.save(snapshot(positions[1]!, "one ", "and ", "two"))
        const broken = {
          position: positions[2]!,
          pieces: Stream.concat(snapshot(0, "no").pieces, Stream.fail("broken"))
        }
        expect(yield* Effect.flip(a.snapshot.save(broken))).toBe("broken")
        yield* b.snapshot.save(snapshot(positions[0]!, "older"))
        expect(yield* load(b)).toEqual({ position: positions[1], text: "one and two" })
        yield* b.snapshot.save(snapshot(positions[2]!, ""))
        expect(yield* load(a)).toEqual({ position: positions[2], text: "" })
      }))

    law(
      "clients that save at the same time leave a whole snapshot, and the highest one",
      (a, b, engine) =>
        Effect.gen(function*() {
          const choice = Choice.random(13)
          const clients = [a, b, yield* Effect.flatMap(engine.connect, (client) => client.open(a.name))]
          for (let round = 0; round < 15; round++) {
            const { positions } = yield* a.append(["1", "2", "3"].map(bytes))
            const saves = clients.map((log, client) => {
              const position = positions[choice.below(3, "position")]!
              const length = 1 + choice.below(3, "length")
              return { log, position, pieces: Array.from({ length }, (_, i) => `${position}.${client}.${i} `) }
            })
            yield* Effect.forEach(
              saves,
              ({ log, pieces, position }) =>
                Effect.andThen(log.snapshot.save(snapshot(position, ...pieces)), log.compact(position)),
              { concurrency: "unbounded" }
            )
            const highest = Math.max(...saves.map(({ position }) => position))
            const expected = saves.map(({ pieces, position }) => ({ position, text: pieces.join("") }))
            expect(expected.filter(({ position }) => position === highest)).toContainEqual(yield* load(b))
          }
        })
    )

    law(
      "a save that another one overtakes counts if it is higher, and does no harm otherwise",
      (a, b) =>
        Effect.gen(function*() {
          for (const slow of [2, 1, 0]) {
            const { positions } = yield* a.append(["1", "2", "3"].map(bytes))
            const [begun, overtaken] = [yield* Deferred.make<void>(), yield* Deferred.make<void>()]
            const pause = Stream.fromEffectDrain(
              Effect.andThen(Deferred.succeed(begun, undefined), Deferred.await(overtaken))
            )
            const pieces = snapshot(0, "s", "l").pieces.pipe(
              Stream.concat(pause),
              Stream.concat(snapshot(0, "ow").pieces)
            )
            const saving = yield* Effect.forkChild(a.snapshot.save({ position: positions[slow]!, pieces }))
            yield* Deferred.await(begun)
            yield* b.snapshot.save(snapshot(positions[1]!, "fa", "st"))
            yield* Deferred.succeed(overtaken, undefined)
            yield* Fiber.join(saving)
            expect(yield* load(b)).toEqual({ position: positions[Math.max(slow, 1)], text: slow > 1 ? "slow" : "fast" })
          }
        })
    )

    law("a snapshot needs neither entries nor pieces", (a, b) =>
      Effect.gen(function*() {
        for (const position of [2, 700, 3]) yield* a.snapshot.save({ position, pieces: Stream.empty })
        expect(yield* load(b)).toEqual({ position: 700, text: "" })
      }))

    law("compaction removes what a snapshot covers, and nothing else", (a, b) =>
      Effect.gen(function*() {
        const { positions } = yield* a.append(["1", "2", "3", "4"].map(bytes))
        const early = yield* Effect.flip(a.compact(positions[1]!))
        expect(early).toMatchObject({ _tag: "LogRefused", reason: "NotCovered" })
        yield* a.snapshot.save(snapshot(positions[2]!, "three"))
        yield* a.compact(positions[1]!)
        expect(yield* Effect.flip(b.read(0, 10))).toMatchObject({ _tag: "LogCompacted", floor: positions[1] })
        expect((yield* readAll(b, positions[1])).map(([, data]) => data)).toEqual(["3", "4"])
        yield* a.compact(positions[2]!)
        yield* a.compact(positions[0]!)
        const next = yield* b.append([bytes("5")])
        expect(next.positions[0]).toBeGreaterThan(positions[3]!)
        expect((yield* readAll(a, positions[2])).map(([, data]) => data)).toEqual(["4", "5"])
      }))

    law("a request above a limit is refused and writes nothing", (a) =>
      Effect.gen(function*() {
        const { appendBytes, appendEntries, pieceBytes } = a.limits
        const tooLarge = { _tag: "LogRefused", reason: "TooLarge" }
        expect(yield* Effect.flip(a.append([new Uint8Array(appendBytes + 1)]))).toMatchObject(tooLarge)
        const many = Array.from({ length: appendEntries + 1 }, () => bytes(""))
        expect(yield* Effect.flip(a.append(many))).toMatchObject(tooLarge)
        const piece = { position: 0, pieces: Stream.make(new Uint8Array(pieceBytes + 1)) }
        expect(yield* Effect.flip(a.snapshot.save(piece))).toMatchObject(tooLarge)
        expect(yield* a.head).toBe(0)
        yield* a.append([new Uint8Array(appendBytes)])
        expect((yield* a.read(0, 1)).entries[0]!.data.length).toBe(appendBytes)
      }))

    law("logs with different names share nothing, and a name is any text", (a, _, engine) =>
      Effect.gen(function*() {
        const client = yield* engine.connect
        const names = [
          "",
          "/",
          "%",
          "_",
          "'; DROP TABLE x; --",
          "\\",
          "a/b",
          "a",
          "ä",
          "\n",
          "\"$1\"",
          "\u0000",
          "x".repeat(300)
        ]
          .map((name) => a.name + name)
        const logs = yield* Effect.forEach(names.slice(1), (name) => client.open(name))
        yield* a.append([bytes("own")])
        yield* Effect.forEach(logs, (log) => log.append([bytes(log.name)]))
        for (const log of logs) expect((yield* readAll(log)).map(([, data]) => data)).toEqual([log.name])
        const [first] = logs
        yield* first!.snapshot.save(snapshot(yield* first!.head, "s"))
        yield* first!.compact(yield* first!.head)
        expect(Option.isNone(yield* a.snapshot.load)).toBe(true)
        expect(yield* readAll(a)).toHaveLength(1)
      }))

    law("news tells of an append", (a, b) =>
      Effect.gen(function*() {
        const heard = yield* Deferred.make<number>()
        yield* Effect.forkScoped(Stream.runForEach(b.news, (position) => Deferred.succeed(heard, position)))
        // the listener may not have started yet, and notifications may be lost, but a later append is reported
        yield* Effect.raceFirst(
          Deferred.await(heard),
          Effect.forever(Effect.andThen(a.append([bytes("x")]), Effect.sleep(20)))
        )
        expect(yield* Deferred.await(heard)).toBeGreaterThan(0)
      }))

    law("one candidate leads at a time, and each term is higher", (a, b) =>
      Effect.gen(function*() {
        const terms: Array<number> = []
        let leaders = 0
        const lead = (log: Log, candidate: string) =>
          Effect.scoped(Effect.gen(function*() {
            const { lost, term } = yield* log.campaign(candidate)
            const isLost = yield* Effect.forkChild(lost)
            terms.push(term)
            leaders++
            // the other candidate sent its request at the same time, so the engine has answered it before all of these
            yield* Effect.repeat(log.head, { times: 9 })
            expect(leaders).toBe(1)
            expect(isLost.pollUnsafe()).toBeUndefined()
            leaders--
          }))
        yield* Effect.all([lead(a, "a"), lead(b, "b")], { concurrency: "unbounded" })
        expect(terms).toHaveLength(2)
        expect(terms[1]).toBeGreaterThan(terms[0]!)
      }))
  })
}
