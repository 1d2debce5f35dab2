/** The queue of a lock over HTTP, which consists of keys with leases. */
import { assert, describe, it, vi } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { PersistentMap } from "synod/core/PersistentMap"
import { CountingStore } from "synod/protocols/key-value/Entries"
import { guardClaims } from "synod/server/routes/claimGuard"
import { LockQueue } from "synod/server/routes/lockQueue"
import { sole } from "synod/services/consensus/internal/replica/soleReplica"
import * as KeyValue from "synod/services/KeyValue"

/** The queues of a store in this process. */
const open = () => {
  const replica = sole(KeyValue.KeyValue.machine)
  const store = KeyValue.make(
    {
      ...replica,
      propose: (command) => Effect.callback((resume) => replica.unsafePropose(command, resume))
    } as KeyValue.KeyValueService["replica"]
  )
  const queue = new LockQueue(store)
  const claim = (name: string) =>
    Effect.flatMap(store.leases.grant("1 minute"), ({ lease }) => queue.enter(name, lease, ""))
  return { claim, queue, store }
}

/** Counts the entries that maps return while an effect runs. */
const reading = <A, E>(effect: Effect.Effect<A, E>) =>
  Effect.gen(function*() {
    let count = 0
    const entries = PersistentMap.prototype[Symbol.iterator]
    const spies = [
      vi.spyOn(CountingStore.prototype, "entry"),
      vi.spyOn(PersistentMap.prototype, Symbol.iterator).mockImplementation(function*(this: PersistentMap<unknown>) {
        for (const entry of entries.call(this)) {
          count++
          yield entry
        }
      })
    ]
    yield* effect
    count += spies[0]!.mock.calls.length
    for (const spy of spies) spy.mockRestore()
    return count
  })

describe("the queue of a lock", () => {
  it.effect("law: the cost of reading a queue does not depend on other locks", () =>
    Effect.gen(function*() {
      const { claim, queue } = open()
      const first = yield* claim("a")
      const second = yield* claim("a")
      assert.deepEqual(yield* queue.look("a"), [first, second])
      const alone = yield* reading(queue.look("a"))
      assert.isAbove(alone, 0)
      for (let i = 0; i < 500; i++) yield* claim(`${i % 100}`)
      assert.strictEqual(yield* reading(queue.look("a")), alone)
      assert.strictEqual(yield* reading(queue.turn("a", first.lease)), alone)
    }))
})

describe("a member that lags", () => {
  const lagging = (keys: ReadonlyArray<string> = []) =>
    Effect.gen(function*() {
      const { claim, queue, store } = open()
      yield* store.transact({ success: keys.map((key) => ({ _tag: "Put", key, value: "" })) })
      const { replica } = store
      const seen = yield* replica.read((data, revision) => [data, revision] as const)
      yield* store.transact({ success: keys.map((key) => ({ _tag: "Delete", key })) })
      const unsafeRead: typeof replica.unsafeRead = (f, onDone, level) =>
        replica.unsafeRead(level === "stale" ? () => f(...seen) : f, onDone)
      return { claim, queue, store: guardClaims(KeyValue.make({ ...replica, unsafeRead })) }
    })
  const never = [{ key: "other", target: "version", value: 9 }] as const

  it.effect("law: does not replace or delete a claim that it has not seen", () =>
    Effect.gen(function*() {
      const { claim, queue, store } = yield* lagging()
      const holder = yield* claim("a")
      const put = { _tag: "Put", key: `a/${holder.lease}`, value: "mine" } as const
      const deletion = { _tag: "Delete", key: put.key } as const
      const writes: ReadonlyArray<Effect.Effect<unknown, unknown>> = [
        store.put(put.key, "mine"),
        store.compareAndSet(put.key, "", "mine"),
        store.putBytes(put.key, { bytes: Uint8Array.of(255) }),
        store.transact({ success: [put] }),
        store.transact({ compare: never, failure: [put] }),
        Effect.callback<unknown, unknown>((resume) => store.replica.unsafePropose(put, resume)),
        store.delete(put.key),
        store.transact({ success: [deletion] }),
        store.transact({ compare: never, failure: [deletion] }),
        Effect.callback<unknown, unknown>((resume) => store.replica.unsafePropose(deletion, resume))
      ]
      for (const write of writes) assert.include(String(yield* Effect.flip(write)), "is a claim")
      assert.deepEqual(yield* queue.look("a"), [holder])
    }))

  it.effect("law: executes the writes of failed comparisons, if the key is no claim", () =>
    Effect.gen(function*() {
      const { store } = yield* lagging()
      const failure = [{ _tag: "Put", key: "a/90", value: "z" }] as const
      const { results, succeeded } = yield* store.transact({ compare: never, failure })
      assert.deepEqual([succeeded, results], [false, [{ _tag: "Put", key: "a/90" }]])
      assert.strictEqual((yield* store.compareAndSet("a/90", "z", "")).written, true)
    }))

  it.effect("law: does not take a claim for a deleted key of that name", () =>
    Effect.gen(function*() {
      const { claim, store } = yield* lagging(["a/2", "a/3", "a/4"])
      const { lease } = yield* claim("a")
      assert.include(String(yield* Effect.flip(store.put(`a/${lease}`, "mine"))), "is a claim")
    }))

  it.effect("law: gives ordinary keys with such names the results of a plain store", () =>
    Effect.gen(function*() {
      const resultsAt = (store: KeyValue.KeyValueService) => {
        const success = [{ _tag: "Put", key: "a/90", value: "z" }] as const
        return Effect.all([
          store.compareAndSet("a/90", "", "x"),
          store.compareAndSet("a/90", null, "x"),
          store.compareAndSet("a/90", null, "y"),
          store.compareAndSet("a/90", "x", "y"),
          store.transact({ compare: never, success, failure: [{ _tag: "Get", key: "a/90" }] }),
          store.transact({ success }),
          store.delete("a/90"),
          store.delete("a/90"),
          Effect.flatMap(store.leases.grant("1 minute"), ({ lease }) => {
            const key = `a/${lease}`
            return Effect.all([
              store.putBytes(key, { bytes: Uint8Array.of(1), lease }),
              store.put(key, "v"),
              store.get(key)
            ])
          })
        ])
      }
      const { store } = open()
      yield* Effect.all([store.transact({}), store.transact({})])
      assert.deepEqual(yield* resultsAt((yield* lagging()).store), yield* resultsAt(store))
    }))
})
