/** The queue of a lock over HTTP, which consists of keys with leases. */
import { assert, describe, it, vi } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { PersistentMap } from "synod/core/PersistentMap"
import { CountingStore } from "synod/protocols/key-value/Entries"
import { LockQueue } from "synod/server/routes/lockQueue"
import { sole } from "synod/services/internal/replica/soleReplica"
import * as KeyValue from "synod/services/KeyValue"

/** The queues of a store in this process. */
const open = () => {
  const replica = sole(KeyValue.KeyValue.machine)
  const store = KeyValue.make(
    {
      ...replica,
      propose: (command) => Effect.async((resume) => replica.unsafePropose(command, resume))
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
