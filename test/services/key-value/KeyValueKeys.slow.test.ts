/** Lists, watches and leases of the key-value store. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Stream from "effect/Stream"
import * as TestClock from "effect/testing/TestClock"
import { EntryStore } from "synod/protocols/key-value/Entries"
import * as Semantics from "synod/protocols/key-value/KeyValue"
import type { LeaseRequest } from "synod/protocols/key-value/Leases"
import { expire } from "synod/services/key-value/internal/leases"
import type { Status } from "synod/services/ReplicatedStateMachine"
import { Unavailable } from "synod/services/ReplicatedStateMachine"
import { going, memoryCluster } from "../support.js"

const leasesOf = (store: Semantics.Store) =>
  store instanceof EntryStore ? [...store.leases()].map(([id]) => Number(id)).sort() : []

const keysOf = ({ entries }: { readonly entries: ReadonlyArray<{ readonly key: string }> }) =>
  entries.map(({ key }) => key)

describe("the keys of a KeyValue store", () => {
  it.effect("law: a reader can keep the state, and later commands do not change it", () =>
    going(Effect.gen(function*() {
      const { stores } = yield* memoryCluster()
      const success = Array.from({ length: 50 }, (_, i) => ({ _tag: "Put", key: `k${i}`, value: "old" }) as const)
      yield* stores.a.transact({ success })
      for (const level of ["linearizable", "stale"] as const) {
        yield* stores.a.put("k7", level)
        const store = yield* stores.a.replica.read((store) => store, { level })
        yield* stores.a.get("k7")
        yield* stores.a.put("k7", "new")
        expect(store.get("k7")).toBe(level)
      }
    })))

  it.effect("law: all pages of a listing show one revision, whatever is written meanwhile", () =>
    going(Effect.gen(function*() {
      const { stores } = yield* memoryCluster()
      for (const key of ["b", "a/2", "a/1", "a/3", "a", "c"]) yield* stores.b.put(key, `${key}!`)
      const first = yield* stores.a.list("a/", { limit: 2 })
      expect(first).toMatchObject({ revision: 6, count: 3, more: true })
      expect(first.entries).toEqual([{ key: "a/1", value: "a/1!" }, { key: "a/2", value: "a/2!" }])
      yield* stores.a.delete("a/3")
      yield* stores.a.put("a/4", "later")
      const rest = yield* stores.a.list("a/", { after: "a/2", revision: first.revision })
      expect(rest).toEqual({ revision: 6, count: 3, more: false, entries: [{ key: "a/3", value: "a/3!" }] })
      expect(keysOf(yield* stores.a.list("a/"))).toEqual(["a/1", "a/2", "a/4"])
      expect(keysOf(yield* stores.c.list(""))).toEqual(["a", "a/1", "a/2", "a/4", "b", "c"])
      const gone = yield* Effect.flip(stores.c.list("a/", { after: "a/2", revision: first.revision }))
      expect(gone).toMatchObject({ _tag: "Compacted", wanted: 6, floor: 7 })
    })))

  it.effect("law: a listing without a limit has all keys, at one revision", () =>
    going(Effect.gen(function*() {
      const { stores } = yield* memoryCluster()
      const keys = Array.from({ length: 2_500 }, (_, i) => `k${10_000 + i}`)
      const { revision } = yield* stores.a.transact({ success: keys.map((key) => ({ _tag: "Put", key, value: "" })) })
      const all = yield* stores.b.list("k")
      expect({ ...all, entries: keysOf(all) }).toEqual({ revision, count: 2_500, more: false, entries: keys })
    })))

  it.effect("a watch fails when its store stops", () =>
    going(Effect.gen(function*() {
      const { stores } = yield* Effect.scoped(memoryCluster())
      const error = yield* Effect.flip(Stream.runDrain(stores.a.watch()))
      expect(error).toMatchObject({ _tag: "Unavailable", reason: "Stopped" })
    })))

  it.effect("a page ends early if its values are long", () =>
    going(Effect.gen(function*() {
      const { stores } = yield* memoryCluster()
      for (const key of ["a", "b", "c"]) yield* stores.a.put(key, "v".repeat(700_000))
      const first = yield* stores.a.list("", { limit: 10 })
      expect([keysOf(first), first.more]).toEqual([["a", "b"], true])
      const rest = yield* stores.a.list("", { after: "b", revision: first.revision })
      expect([keysOf(rest), rest.more]).toEqual([["c"], false])
    })))

  it.effect("a watch from the revision after a listing sees every later change of its keys, and no other", () =>
    going(Effect.gen(function*() {
      const { stores } = yield* memoryCluster({ watchCapacity: 10 })
      yield* stores.a.put("a/1", "old")
      const { revision } = yield* stores.b.list("a/")
      const watching = yield* Effect.forkChild(
        Stream.runCollect(Stream.take(stores.b.watch({ prefix: "a/", from: revision + 1 }), 3))
      )
      const one = yield* Effect.forkChild(Stream.runHead(stores.c.watch({ key: "a/1", from: revision + 1 })))
      yield* stores.a.put("a/2", "new")
      yield* stores.a.put("b", "another")
      yield* stores.a.delete("a/absent")
      yield* stores.a.compareAndSet("a/1", "wrong", "never")
      yield* stores.a.compareAndSet("a/1", "old", "newer")
      yield* stores.a.delete("a/2")
      expect(yield* Fiber.join(watching)).toEqual([
        { revision: 2, events: [{ _tag: "Put", key: "a/2", value: "new" }] },
        { revision: 6, events: [{ _tag: "Put", key: "a/1", value: "newer" }] },
        { revision: 7, events: [{ _tag: "Delete", key: "a/2" }] }
      ])
      expect(yield* Fiber.join(one)).toMatchObject({ value: { revision: 6 } })
      for (let i = 0; i < 40; i++) yield* stores.a.put("b", String(i))
      const gone = yield* Effect.flip(Stream.runDrain(stores.a.watch({ prefix: "a/", from: 1 })))
      expect(gone).toMatchObject({ _tag: "Compacted", wanted: 1 })
    })))
})

describe("leases of a KeyValue store", () => {
  it.effect.each([1_000, 10_000])(
    "law: %i leases that run out together share commits, and end within a second",
    (count) =>
      going(Effect.gen(function*() {
        const cluster = yield* memoryCluster({}, { faults: { delay: { _tag: "Constant", millis: 2 } } })
        const { leases, replica } = cluster.stores[yield* cluster.leader]
        yield* Effect.replicateEffect(leases.grant("2 seconds"), count, { concurrency: "unbounded", discard: true })
        const before = yield* replica.stats
        yield* Effect.sleep("3 seconds")
        expect((yield* replica.read(leasesOf)).length).toBe(0)
        expect((yield* replica.stats).entries - before.entries).toBeLessThan(count / 50)
      }))
  )

  it.effect("are ended by the leader alone, which reads only those that have changed", () =>
    Effect.gen(function*() {
      let role: "leader" | "follower" = "follower"
      let store = Semantics.initial
      let revision = 0
      let reads = 0
      let isRefusing = true
      const asked: Array<number> = []
      const execute = (command: Semantics.Command) => {
        const [next, result] = Semantics.apply(store, command, ++revision)
        store = next
        return result
      }
      const lease = (request: LeaseRequest) => execute({ _tag: "Lease", key: "", request })
      const replica = {
        status: Effect.sync(() => ({ role }) as Status),
        read: <A>(f: (store: Semantics.Store, revision: number) => A) =>
          Effect.sync(() => {
            reads++
            return f(store, revision)
          }),
        propose: (command: Semantics.Command) =>
          Effect.suspend(() => {
            if (command._tag === "Lease" && command.request._tag === "Expire") asked.push(command.request.lease)
            return isRefusing ? Effect.fail(new Unavailable({ reason: "NoLeader" })) : Effect.succeed(execute(command))
          })
      }
      for (const ttl of [2, 4, 7]) lease({ _tag: "Grant", ttl })
      yield* Effect.forkScoped(expire(replica))
      yield* TestClock.adjust("10 seconds")
      expect({ reads, asked }).toEqual({ reads: 0, asked: [] })
      role = "leader"
      yield* TestClock.adjust("2 seconds")
      lease({ _tag: "Renew", lease: 2 })
      yield* TestClock.adjust("1 second")
      expect(new Set(asked)).toEqual(new Set([1]))
      isRefusing = false // the leader asks until the lease has ended
      yield* TestClock.adjust("2500 millis")
      expect(leasesOf(store)).toEqual([2, 3])
      yield* TestClock.adjust("1 second")
      expect(leasesOf(store)).toEqual([3])
      yield* TestClock.adjust("1 second")
      expect(leasesOf(store)).toEqual([])
      const before = asked.length
      yield* TestClock.adjust("10 seconds")
      expect(asked.length).toBe(before)
    }))

  it.effect("law: keys end with their lease, at the earliest after its time without a renewal, also if the leader is lost", () =>
    going(Effect.gen(function*() {
      const cluster = yield* memoryCluster()
      const { stores } = cluster
      const { lease } = yield* stores.a.leases.grant("3 seconds")
      yield* stores.a.putBytes("session/1", { bytes: new TextEncoder().encode("here"), lease })
      yield* stores.a.put("other", "stays")
      for (let i = 0; i < 4; i++) {
        yield* Effect.sleep("2 seconds")
        yield* stores.b.leases.keepAlive(lease)
      }
      // counts from the renewal, because virtual time passes while a node stops
      const almostOver = yield* Effect.forkChild(Effect.sleep("2900 millis"))
      const leader = yield* cluster.leader
      yield* cluster.stop(leader)
      const name = leader === "a" ? "b" : "a"
      const ended = yield* Effect.forkChild(Stream.runHead(stores[name].watch({ prefix: "session/" })))
      yield* Fiber.join(almostOver)
      expect(keysOf(yield* stores[name].list(""))).toEqual(["other", "session/1"])
      yield* Effect.sleep("5 seconds")
      expect(keysOf(yield* stores[name].list(""))).toEqual(["other"])
      expect(yield* Fiber.join(ended)).toMatchObject({ value: { events: [{ _tag: "Delete", key: "session/1" }] } })
      expect(yield* Effect.flip(stores[name].leases.keepAlive(lease))).toMatchObject({ _tag: "LeaseNotFound", lease })
    })))
})
