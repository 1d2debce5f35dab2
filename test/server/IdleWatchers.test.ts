/** Watchers of keys that nobody writes, at a store that keeps only a few commands. */
import { expect, it, vi } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Stream from "effect/Stream"
import * as TestClock from "effect/testing/TestClock"
import { type Request, writerOf } from "synod/server/http/routing"
import { LockQueue } from "synod/server/routes/lockQueue"
import * as Streams from "synod/server/routes/streams"
import { Cursor } from "synod/services/consensus/internal/replica/client/Cursor"
import { sole } from "synod/services/consensus/internal/replica/soleReplica"
import * as KeyValue from "synod/services/KeyValue"

const request = { headers: {} } as Request

/** Lets other fibers run until they wait. */
const settled = Effect.repeat(Effect.yieldNow, { times: 300 })

const open = () => {
  const local = sole(KeyValue.KeyValue.machine, 4)
  const replica = {
    ...local,
    propose: (command) => Effect.callback((resume) => local.unsafePropose(command, resume))
  } as KeyValue.KeyValueService["replica"]
  const store = KeyValue.make(replica)
  const source = {
    replica,
    gate: { markStream: () => {}, closing: Effect.never, draining: Effect.never } as unknown as Streams.Source["gate"],
    freshness: { confirm: Effect.orDie(replica.read((_, revision) => revision)), lost: Effect.never }
  }
  const writeOthers = Effect.replicateEffect(store.put("other", ""), 100, { discard: true })
  return { source, store, writeOthers }
}

/** Collects the data of the events of a response. */
const dataOf = (response) => {
  const data: Array<unknown> = []
  const collect = (text: string) =>
    Effect.sync(() => {
      for (const [, json] of text.matchAll(/^data: (.*)$/gm)) data.push(JSON.parse(json!))
    })
  return Effect.as(Effect.forkScoped(writerOf(response)(collect)), data)
}

it.effect("law: writes of other keys wake no watch, observer or claim, and leave none behind", () =>
  Effect.gen(function*() {
    const { source, store, writeOthers } = open()
    const queue = new LockQueue(store)
    const claim = Effect.flatMap(store.leases.grant("1 minute"), ({ lease }) => queue.enter("lock", lease, ""))
    const first = yield* claim
    const second = yield* claim
    const turn = yield* Effect.forkChild(queue.turn("lock", second.lease))
    const direct = yield* Effect.forkChild(Stream.runHead(store.watch({ prefix: "lock/" })))
    const watched = yield* Effect.flatMap(Streams.watch(source, request, { prefix: "lock/" }), dataOf)
    const observed = yield* Effect.flatMap(Streams.observe(source, request, queue, "lock"), dataOf)
    yield* settled

    const take = vi.spyOn(Cursor.prototype, "take")
    yield* writeOthers
    yield* settled
    const takes = take.mock.calls.length
    take.mockRestore()
    expect(takes).toBe(0)

    yield* queue.leave("lock", first.lease)
    yield* settled
    const change = { revision: 105, events: [{ _tag: "Delete", key: `lock/${first.lease}` }] }
    yield* Fiber.join(turn)
    expect(yield* Fiber.join(direct)).toMatchObject({ value: change })
    expect(watched).toEqual([{ revision: 4 }, change])
    expect(observed).toEqual([first, second].map((leader) => ({ key: "lock", leader })))
  }))

it.effect("law: the periodic progress of an idle watch is the revision of the store", () =>
  Effect.gen(function*() {
    const { source, writeOthers } = open()
    const now = yield* Effect.flatMap(Streams.watch(source, request, { key: "mine" }), dataOf)
    const later = yield* Effect.flatMap(Streams.watch(source, request, { key: "mine", from: 150 }), dataOf)
    for (let round = 0; round < 2; round++) {
      yield* settled
      yield* writeOthers
      yield* TestClock.adjust("10 seconds")
      yield* settled
    }
    expect(now).toEqual([0, 100, 200].map((revision) => ({ revision })))
    expect(later).toEqual(now)
  }))
