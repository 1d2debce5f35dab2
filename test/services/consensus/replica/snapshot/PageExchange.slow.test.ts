/** Members that fetch the pages of a state from each other, over links that fail. */
import { assert, describe, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as NodeId from "synod/core/NodeId"
import type { PageName } from "synod/core/Pages"
import { PersistentMap } from "synod/core/PersistentMap"
import { onlyError } from "synod/fibers/Causes"
import * as Codec from "synod/network/Codec"
import { fromPages, toPages } from "synod/network/Paging"
import type { PageExchange } from "synod/services/consensus/internal/replica/snapshot/pageExchange"
import { make } from "synod/services/consensus/internal/replica/snapshot/pageExchange"
import { PageFetch } from "synod/services/consensus/internal/replica/snapshot/PageFetch"
import type { PageMessage } from "synod/services/consensus/internal/replica/snapshot/pageMessages"
import { withPages } from "synod/services/consensus/internal/replica/snapshot/pageMessages"
import * as MemoryDisk from "synod/storage/MemoryDisk"
import type { Pages } from "synod/storage/Pages"
import { going } from "../../../../virtualTime.js"

const state = Codec.persistentMap(Codec.fromSchema(Schema.String))
const mapOf = (size: number) =>
  PersistentMap.from(Array.from({ length: size }, (_, i) => [`key ${i}`, `value ${i} `.repeat(10)]))

const messages = withPages<never>({
  encode: () => {},
  decode: (reader) => reader.fail("no message")
})

interface Member {
  readonly pages: Pages
  readonly exchange: PageExchange
}

/** Members with a disk each. Their messages are encoded, and arrive if `travels` returns true. */
const meeting = Effect.gen(function*() {
  const clock = yield* Clock.Clock
  const members = new Map<string, Member>()
  const disks = new Map<string, MemoryDisk.MemoryDisk>()
  const scopes = new Map<string, Scope.Closeable>()
  const sent: Array<number> = []
  const told: Array<string> = []
  const links = { travels: (_from: string, _to: string): boolean => true }
  const start = (name: string, changed: (pages: Pages) => Pages = (pages) => pages) =>
    Effect.gen(function*() {
      const disk = disks.get(name) ?? MemoryDisk.make()
      disks.set(name, disk)
      const scope = yield* Scope.make()
      scopes.set(name, scope)
      const node = NodeId.make(name)
      const journal = yield* Scope.provide(disk.storage.open({ node, cluster: "test" }), scope)
      const pages = changed(yield* Scope.provide(journal.pages!, scope))
      const send = (to: string, message: PageMessage): void => {
        const bytes = Codec.encodeSync(messages, message as never)
        sent.push(bytes.length)
        if (!links.travels(name, to)) return
        queueMicrotask(() => members.get(to)?.exchange.received(node, messages.decode(new Codec.Reader(bytes))))
      }
      const exchange = yield* Scope.provide(
        make({
          pages: () => pages,
          send,
          members: () => [...members.keys()].filter((id) => id !== name && links.travels(name, id)).map(NodeId.make),
          tell: (text) => void told.push(text),
          now: () => clock.currentTimeMillisUnsafe()
        }),
        scope
      )
      const member = { pages, exchange }
      members.set(name, member)
      return member
    })
  const crash = (name: string) =>
    Effect.suspend(() => {
      members.delete(name)
      disks.get(name)!.crash(NodeId.make(name), 0, (page) => page % 8 !== 0)
      return Scope.close(scopes.get(name)!, Exit.void)
    })
  yield* Effect.addFinalizer(() => Effect.forEach(scopes.values(), (scope) => Scope.close(scope, Exit.void)))
  return { crash, links, sent, start, told }
})

const write = ({ pages }: Member, map: PersistentMap<string>): Effect.Effect<PageName> =>
  Effect.sync(() => {
    const steps = toPages(state, map, pages)
    for (;;) {
      const step = steps.next()
      if (step.done === true) return step.value
    }
  }).pipe(Effect.tap(Effect.orDie(pages.flush)))

const wish = (root: PageName, from: string) => ({ root, size: 1_000_000, from: NodeId.make(from) })

const bytesOf = ({ sent }: { readonly sent: ReadonlyArray<number> }): number =>
  sent.reduce((all, bytes) => all + bytes, 0)

const large = mapOf(8_000)

describe("a node that lacks the pages of a state", () => {
  it.effect("gets pages that the sender has loaded before it reads them", () =>
    going(Effect.gen(function*() {
      const all = yield* meeting
      const loaded = new Set<PageName>()
      const wereLoaded = new Set<boolean>()
      const a = yield* all.start("a", (pages) => ({
        ...pages,
        preload: (names) => Effect.delay(Effect.sync(() => names.forEach((name) => loaded.add(name))), 20),
        readUnchecked: (name) => (wereLoaded.add(loaded.has(name)), pages.readUnchecked(name))
      }))
      const b = yield* all.start("b")
      yield* b.exchange.fetch(b.pages, wish(yield* write(a, large), "a"))
      assert.deepStrictEqual([...wereLoaded], [true])
    })))

  it.effect("fetches them, and later only those that have changed", () =>
    going(Effect.gen(function*() {
      const all = yield* meeting
      const [a, b] = [yield* all.start("a"), yield* all.start("b")]
      const first = yield* write(a, large)
      yield* b.exchange.fetch(b.pages, wish(first, "a"))
      assert.strictEqual(fromPages(state, first, b.pages).size, large.size)
      assert.deepStrictEqual([...fromPages(state, first, b.pages)], [...large])
      const before = bytesOf(all)
      assert.isBelow(Math.max(...all.sent), 600_000)
      assert.match(
        all.told.join("\n"),
        /^receives the state of a: 0 of at most 1000000 bytes\n(.*\n)*received the state of a: /u
      )
      const second = yield* write(a, large.set("key 7", "another"))
      yield* b.exchange.fetch(b.pages, wish(second, "a"))
      assert.strictEqual(fromPages(state, second, b.pages).get("key 7"), "another")
      assert.isBelow(bytesOf(all) - before, before / 20)
    })))

  it.effect("continues where it stopped when the connection was lost", () =>
    going(Effect.gen(function*() {
      const all = yield* meeting
      const [a, b] = [yield* all.start("a"), yield* all.start("b")]
      const larger = mapOf(40_000) // up to 2 MiB is in transit, and is lost with the connection
      const root = yield* write(a, larger)
      const size = a.pages.stats().bytes
      all.links.travels = () => bytesOf(all) < size / 2
      const fetching = yield* Effect.forkChild(b.exchange.fetch(b.pages, wish(root, "a")))
      yield* Effect.sleep("8 seconds")
      const { bytes, from } = b.exchange.progress!
      assert.strictEqual(from, "a")
      assert.isAbove(bytes, size / 4)
      all.links.travels = () => true
      yield* Fiber.join(fetching)
      assert.deepStrictEqual([...fromPages(state, root, b.pages)], [...larger])
      assert.isBelow(bytesOf(all), 1.5 * size)
      assert.isUndefined(b.exchange.progress)
    })))

  it.effect("receives the other pages while one request is unanswered, and names few pages in vain", () =>
    going(Effect.gen(function*() {
      const all = yield* meeting
      const [a, b] = [yield* all.start("a"), yield* all.start("b")]
      const long = PersistentMap.from(Array.from({ length: 100 }, (_, i) => [`key ${i}`, `${i}`.padEnd(100_000)]))
      const root = yield* write(a, long)
      // the first long answer is lost
      all.links.travels = (from) => from === "b" || all.sent.findIndex((bytes) => bytes > 1e5) !== all.sent.length - 1
      const fetching = yield* Effect.forkChild(b.exchange.fetch(b.pages, wish(root, "a")))
      yield* Effect.sleep("1 second")
      assert.isAbove(b.exchange.progress!.bytes, 5_000_000)
      yield* Fiber.join(fetching)
      assert.deepStrictEqual([...fromPages(state, root, b.pages)], [...long])
      assert.isBelow(bytesOf({ sent: all.sent.filter((bytes) => bytes < 1e5) }), 10_000) // 11,947 with 128 names
    })))

  it.effect("does not fetch pages again after a crash if they are on its disk", () =>
    going(Effect.gen(function*() {
      const all = yield* meeting
      const [a, b] = [yield* all.start("a"), yield* all.start("b")]
      const root = yield* write(a, large)
      const size = a.pages.stats().bytes
      const fetching = yield* Effect.forkChild(b.exchange.fetch(b.pages, wish(root, "a")))
      while (bytesOf(all) < size * 0.8) yield* Effect.sleep(1)
      yield* Fiber.interrupt(fetching)
      yield* all.crash("b")
      const before = bytesOf(all)
      const again = yield* all.start("b")
      yield* again.exchange.fetch(again.pages, wish(root, "a"))
      assert.deepStrictEqual([...fromPages(state, root, again.pages)], [...large])
      assert.isBelow(bytesOf(all) - before, size * 0.6)
    })))

  it.effect("fetches the rest from another member when the sender of the snapshot crashes", () =>
    going(Effect.gen(function*() {
      const all = yield* meeting
      const [a, b, c] = [yield* all.start("a"), yield* all.start("b"), yield* all.start("c")]
      const root = yield* write(a, large)
      assert.strictEqual(yield* write(c, large), root)
      const fetching = yield* Effect.forkChild(b.exchange.fetch(b.pages, wish(root, "a")))
      while (bytesOf(all) < a.pages.stats().bytes / 2) yield* Effect.sleep(1)
      yield* all.crash("a")
      yield* Fiber.join(fetching)
      assert.deepStrictEqual([...fromPages(state, root, b.pages)], [...large])
    })))

  it.effect("fetches a page from another member if the disk of the sender has damaged it", () =>
    going(Effect.gen(function*() {
      const all = yield* meeting
      const [a, b, c] = [yield* all.start("a"), yield* all.start("b"), yield* all.start("c")]
      const root = yield* write(a, large)
      yield* write(c, large)
      // a page of a memory disk is a view of what the disk holds
      for (const name of [root, a.pages.read(root).children[1]!]) a.pages.read(name).bytes[2]! ^= 1
      yield* b.exchange.fetch(b.pages, wish(root, "a"))
      assert.deepStrictEqual([...fromPages(state, root, b.pages)], [...large])
    })))

  it.effect("gets the pages of the snapshot that it fetches, although the sender has made a later one and deletes what only earlier ones need", () =>
    going(Effect.gen(function*() {
      const all = yield* meeting
      const [a, b] = [yield* all.start("a"), yield* all.start("b")]
      const root = yield* write(a, large)
      const fetching = yield* Effect.forkChild(b.exchange.fetch(b.pages, wish(root, "a")))
      while (bytesOf(all) < a.pages.stats().bytes / 4) yield* Effect.sleep(1)
      yield* a.pages.retain([yield* write(a, mapOf(10))])
      yield* Fiber.join(fetching)
      assert.deepStrictEqual([...fromPages(state, root, b.pages)], [...large])
    })))

  it.effect("does not request pages that only a false page refers to", () =>
    Effect.gen(function*() {
      const { start } = yield* meeting
      const { pages } = yield* start("a")
      const root = "0".repeat(32)
      const fetch = new PageFetch(root, pages)
      assert.deepStrictEqual(fetch.next(9), [root])
      assert.isFalse(fetch.take(root, { children: ["1".repeat(32), "2".repeat(32)], bytes: new Uint8Array(0) }))
      assert.deepStrictEqual(fetch.next(9), [root])
      assert.strictEqual(fetch.bytes, 36)
    }))

  it.effect("ends with the defect if a request cannot be sent", () =>
    going(Effect.gen(function*() {
      const all = yield* meeting
      const [a, b] = [yield* all.start("a"), yield* all.start("b")]
      const root = yield* write(a, large)
      const defect = new Error("a bug in the network")
      all.links.travels = (from) => {
        if (from === "b" && all.sent.length > 0) throw defect
        return true
      }
      const fetching = Effect.timeout(b.exchange.fetch(b.pages, wish(root, "a")), "5 seconds")
      assert.strictEqual(yield* Effect.catchDefect(fetching, Effect.succeed), defect)
    })))

  it.effect("fails with PageLost if no member has a page any more", () =>
    going(
      Effect.gen(function*() {
        const all = yield* meeting
        const [a, b] = [yield* all.start("a"), yield* all.start("b")]
        const root = yield* write(a, large)
        yield* a.pages.retain([yield* write(a, mapOf(10))])
        const exit = yield* Effect.exit(b.exchange.fetch(b.pages, wish(root, "a")))
        assert.isTrue(Exit.isFailure(exit) && onlyError(exit.cause)?._tag === "PageLost")
      }),
      100
    ))
})
