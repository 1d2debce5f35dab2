import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import * as TestClock from "effect/testing/TestClock"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Protocol from "synod/core/Protocol"
import * as Network from "synod/network/Network"
import * as ProtocolNode from "synod/node/ProtocolNode"
import * as DiskFaults from "synod/storage/DiskFaults"
import * as MemoryDisk from "synod/storage/MemoryDisk"
import * as Storage from "synod/storage/Storage"
import { a, b, json } from "./support.js"

/** Adds numbers durably, and sends each new total to the other node. */
type Sum = Protocol.Types<{
  state: { readonly total: number; readonly other: number; readonly ticks: number; readonly peer: typeof a }
  message: number
  timer: "tick"
  request: number | "arm" | "ghost" | "throw" | "persist and throw"
  reply: number
  event: string
  record: number
  durable: number
}>

const sum = Protocol.make<Sum>({
  name: "sum",
  durable: { empty: 0, fold: (total, record) => total + record },
  start: ({ id, nodes }, total, out) => {
    out.now.emit(`started with ${total}`)
    return { total, other: 0, ticks: 0, peer: nodes.find((node) => node !== id)! }
  },
  onMessage: (state, _, other) => ({ ...state, other }),
  onTimer: (state) => ({ ...state, ticks: state.ticks + 1 }),
  onRequest: (state, id, request, out) => {
    if (request === "arm") {
      out.setTimer("tick", 1_000)
      out.reply(id, 0)
      return state
    }
    if (request === "ghost") {
      out.reply(Protocol.requestId(0, 0), 0)
      out.reply(id, state.total)
      out.reply(id, state.total)
      return state
    }
    if (request === "throw") throw new Error("told to")
    const amount = request === "persist and throw" ? 1_000 : request
    out.persist(amount)
    const total = state.total + amount
    out.send(state.peer, total)
    out.reply(id, total)
    if (request === "persist and throw") throw new Error("told to")
    return { ...state, total }
  }
})

const ground = (storage: Layer.Layer<Storage.Storage>, plan: DiskFaults.Plan = {}) =>
  Layer.build(Layer.mergeAll(
    Network.layerMemory({ serialise: true }),
    Layer.provide(DiskFaults.layer(plan), storage),
    ActorSystem.layerLocal()
  ))

type Ground = Context.Context<Network.Network | Storage.Storage | ActorSystem.ActorSystem>

const node = (
  context: Ground,
  id: typeof a,
  options: Partial<ProtocolNode.NodeOptions<Sum>> = {}
) =>
  ProtocolNode.make<Sum>({
    protocol: sum,
    node: id,
    nodes: [a, b],
    cluster: "test",
    codecs: { message: json(), record: json(), durable: json() },
    seed: 1,
    ...options
  }).pipe(Effect.updateContext((scope: Context.Context<Scope.Scope>) => Context.merge(context, scope)))

/** Waits for microtasks and turns of the event loop, without a change of the time. */
const until = (condition: () => boolean) =>
  Effect.promise(async () => {
    for (let i = 0; i < 2_000 && !condition(); i++) await new Promise<void>((resolve) => setImmediate(resolve))
    expect(condition()).toBe(true)
  })

describe("ProtocolNode", () => {
  it.effect("answers when the record is durable, and informs its peers", () =>
    Effect.gen(function*() {
      const context = yield* ground(Storage.layerMemory)
      const first = yield* node(context, a)
      const second = yield* node(context, b)
      expect(yield* first.request(3)).toBe(3)
      expect(yield* first.request(4)).toBe(7)
      yield* until(() => second.unsafeState()?.other === 7)
      const stats = yield* first.stats
      expect(stats).toMatchObject({ restarts: 0, frames: 2, requests: 0, droppedReplies: 0 })
    }))

  it.effect("law: an exception is a crash: supervision restarts the node from storage, with a new incarnation", () =>
    Effect.gen(function*() {
      const context = yield* ground(Storage.layerMemory)
      const events: Array<string> = []
      const first = yield* node(context, a, { onEvent: (event) => void events.push(event) })
      const second = yield* node(context, b)
      yield* first.request(3)
      expect(first.unsafeIncarnation()).toBe(1)
      const lost = yield* Effect.flip(first.request("throw"))
      expect(lost._tag).toBe("RequestLost")
      yield* until(() => first.unsafeState() !== undefined)
      expect(first.unsafeIncarnation()).toBe(2)
      expect(events).toEqual(["started with 0", "started with 3"])
      expect(yield* first.request(1)).toBe(4)
      yield* until(() => second.unsafeState()?.other === 4) // the node left the network and joined again
      expect((yield* first.stats).restarts).toBe(1)
    }))

  it.effect("law: a step that throws has no effect: no record, no message, no answer", () =>
    Effect.gen(function*() {
      const context = yield* ground(Storage.layerMemory)
      const first = yield* node(context, a)
      const second = yield* node(context, b)
      expect((yield* Effect.flip(first.request("persist and throw")))._tag).toBe("RequestLost")
      yield* until(() => first.unsafeState() !== undefined)
      expect(yield* first.request(1)).toBe(1)
      yield* until(() => second.unsafeState()?.other === 1)
    }))

  it.effect("law: effects that were not durable at a crash are lost, and were never sent", () =>
    Effect.gen(function*() {
      const disk = MemoryDisk.make({ sync: "manual" })
      const context = yield* ground(Storage.layerMemoryDisk(disk))
      const first = yield* node(context, a)
      const second = yield* node(context, b)
      const waiting = yield* Effect.forkChild(Effect.flip(first.request(5)))
      yield* until(() => first.unsafeState()?.total === 5)
      disk.crash(a)
      expect((yield* Fiber.join(waiting))._tag).toBe("RequestLost")
      yield* until(() => first.unsafeIncarnation() === 2)
      expect(first.unsafeState()?.total).toBe(0)
      expect(second.unsafeState()?.other).toBe(0)
    }))

  it.effect("law: a failed disk ends the node; nothing is retried", () =>
    Effect.gen(function*() {
      const context = yield* ground(Storage.layerMemory)
      const faults = Context.get(context, DiskFaults.DiskFaults)
      const first = yield* node(context, a)
      yield* first.request(3)
      yield* faults.setNode(a, { failure: { code: "EIO" } })
      expect((yield* Effect.flip(first.request(4)))._tag).toBe("RequestLost")
      const { reason } = yield* first.await
      expect(reason._tag).toBe("Failed")
      expect(yield* Effect.flip(first.request(5))).toMatchObject({ _tag: "RequestRefused", reason: "stopped" })
      expect((yield* first.stats).restarts).toBe(0)
      expect((yield* faults.stats).failedOpens).toBe(0)
    }))

  it.effect("law: a full disk queue stops the mailbox, which continues when there is room", () =>
    Effect.gen(function*() {
      const disk = MemoryDisk.make({ sync: "manual", maxQueuedBytes: 150 })
      const context = yield* ground(Storage.layerMemoryDisk(disk))
      const first = yield* node(context, a)
      const second = yield* node(context, b)
      const turn = Effect.promise(() => new Promise<void>((resolve) => setImmediate(resolve)))
      let answered = 0
      for (let round = 0; round < 40; round++) { // there is no sync, so the queue is full after a few rounds
        yield* Effect.forkChild(Effect.tap(first.request(1), () => Effect.sync(() => answered++)))
        yield* turn
      }
      yield* until(() => answered === 0)
      const total = first.unsafeState()!.total
      expect(total).toBeGreaterThan(2)
      expect(total).toBeLessThan(30)
      for (let round = 0; round < 100; round++) {
        disk.sync(a)
        yield* turn
      }
      expect(answered).toBe(40)
      expect(first.unsafeState()?.total).toBe(40)
      expect((yield* first.stats).restarts).toBe(0)
      yield* Effect.forkChild(second.request(5)) // the network was paused together with the mailbox, and has resumed
      yield* until(() => second.unsafeState()?.total === 5)
      disk.sync(b)
      yield* until(() => first.unsafeState()?.other === 5)
    }))

  it.effect("law: a large frame is written in pieces, and after a crash between them it does not exist", () =>
    Effect.gen(function*() {
      type Blob = Protocol.Types<{ state: number; request: number; reply: number; record: string; durable: number }>
      const blob = Protocol.make<Blob>({
        name: "blob",
        durable: { empty: 0, fold: (total, record) => total + record.length },
        start: (_, total) => total,
        onMessage: (state) => state,
        onRequest: (state, id, size, out) => {
          out.persist("x".repeat(size))
          out.reply(id, state + size)
          return state + size
        }
      })
      const disk = MemoryDisk.make({ sync: "manual", maxQueuedBytes: 5_000_000 })
      const context = yield* ground(Storage.layerMemoryDisk(disk))
      const options = {
        node: a,
        nodes: [a],
        cluster: "blob",
        codecs: { message: json<never>(), record: json<string>(), durable: json<number>() }
      }
      const first = yield* ProtocolNode.make<Blob>({ protocol: blob, seed: 1, ...options }).pipe(
        Effect.updateContext((scope: Context.Context<Scope.Scope>) => Context.merge(context, scope))
      )
      const large = yield* Effect.forkChild(first.request(9_000_000)) // five pieces, of which two fit the queue
      yield* until(() => first.unsafeState() === 9_000_000)
      const small = yield* Effect.forkChild(first.request(7))
      for (let round = 0; round < 50 && small.pollUnsafe() === undefined; round++) {
        disk.sync(a)
        yield* Effect.promise(() => new Promise<void>((resolve) => setImmediate(resolve)))
      }
      expect([yield* Fiber.join(large), yield* Fiber.join(small)]).toEqual([9_000_000, 9_000_007])
      const torn = yield* Effect.forkChild(Effect.flip(first.request(3_000_000)))
      yield* until(() => first.unsafeState() === 12_000_007)
      disk.crash(a, 1) // the first of two pieces survives
      expect((yield* Fiber.join(torn))._tag).toBe("RequestLost")
      yield* until(() => first.unsafeIncarnation() === 2)
      expect(first.unsafeState()).toBe(9_000_007)
      const after = yield* Effect.forkChild(first.request(1))
      yield* until(() => first.unsafeState() === 9_000_008)
      disk.crash(a, 1)
      yield* Fiber.await(after)
      yield* TestClock.adjust("10 millis") // the second restart in succession is delayed
      yield* until(() => first.unsafeIncarnation() === 3)
      expect(first.unsafeState()).toBe(9_000_008)
    }))

  it.effect("law: a frame that is larger than the disk queue causes a crash, instead of waiting forever", () =>
    Effect.gen(function*() {
      const disk = MemoryDisk.make({ maxQueuedBytes: 3 })
      const first = yield* node(yield* ground(Storage.layerMemoryDisk(disk)), a)
      expect((yield* Effect.flip(first.request(1)))._tag).toBe("RequestLost")
      yield* until(() => first.unsafeIncarnation() === 2)
    }))

  it.effect("law: the node writes checkpoints by itself, and recovers the fold of its records", () =>
    Effect.gen(function*() {
      const disk = MemoryDisk.make()
      const context = yield* ground(Storage.layerMemoryDisk(disk))
      const life = yield* Scope.make()
      const first = yield* Scope.provide(node(context, a, { checkpointBytes: 100 }), life)
      for (let i = 0; i < 200; i++) yield* first.request(1)
      expect((yield* first.stats).checkpoints).toBeGreaterThan(2)
      yield* Scope.close(life, Exit.void)
      const journal = yield* disk.storage.open({ node: a, cluster: "test" }).pipe(
        Effect.map(({ recovered }) => recovered),
        Effect.scoped
      )
      expect(journal.checkpointUpTo).toBeGreaterThan(100)
      expect(journal.frames.length).toBeLessThan(100)
      const second = yield* node(context, a)
      expect(yield* second.request(1)).toBe(201)
    }))

  describe("with records beside a checkpoint that exceed a frame", () => {
    /** Each checkpoint leaves out 1,000 zeros. Returns what a restart finds after 200 additions. */
    const addAndRestart = (limits = {}) =>
      Effect.gen(function*() {
        const context = yield* ground(Storage.layerMemoryDisk(MemoryDisk.make({ maxFrameBytes: 512, ...limits })))
        const codecs = { message: json<number>(), record: json<number>(), durable: json<number>() }
        const uncheckpointed = () => Array.from({ length: 1_000 }, () => 0)
        const stats = yield* Effect.scoped(Effect.gen(function*() {
          const first = yield* node(context, a, { checkpointBytes: 100, codecs: { ...codecs, uncheckpointed } })
          for (let i = 0; i < 200; i++) yield* first.request(1)
          return yield* first.stats
        }))
        let zeros = 0
        const decode = (reader) => {
          const found = codecs.record.decode(reader)
          if (found === 0) zeros++
          return found
        }
        const second = yield* node(context, a, { codecs: { ...codecs, record: { ...codecs.record, decode } } })
        return { checkpoints: stats.checkpoints, total: yield* second.request(1), zeros }
      })

    it.effect("writes checkpoints", () =>
      Effect.gen(function*() {
        const { checkpoints, total, zeros } = yield* addAndRestart()
        expect(checkpoints).toBeGreaterThan(2)
        expect([total, zeros > 0, zeros % 1_000]).toEqual([201, true, 0])
      }))

    it.effect("recovers no part of them if the disk has refused a piece", () =>
      Effect.gen(function*() {
        // the queue takes two full pieces and the short last one
        expect(yield* addAndRestart({ maxQueuedBytes: 1_100 })).toEqual({ checkpoints: 0, total: 201, zeros: 0 })
      }))
  })

  it.effect("writes no checkpoint while it would be large and save nothing", () =>
    Effect.gen(function*() {
      const codecs = {
        message: json<number>(),
        record: json<number>(),
        durable: json<number>(),
        sizeOf: (total: number) => total < 100 ? 1e9 : 1
      }
      const first = yield* node(yield* ground(Storage.layerMemory), a, { checkpointBytes: 100, codecs })
      for (let i = 0; i < 99; i++) yield* first.request(1)
      expect((yield* first.stats).checkpoints).toBe(0)
      for (let i = 0; i < 20; i++) yield* first.request(1)
      expect((yield* first.stats).checkpoints).toBeGreaterThan(0)
    }))

  it.effect("data that the codecs cannot read are refused and not changed", () =>
    Effect.gen(function*() {
      const disk = MemoryDisk.make()
      const context = yield* ground(Storage.layerMemoryDisk(disk))
      yield* Effect.scoped(Effect.flatMap(
        disk.storage.open({ node: a, cluster: "test" }),
        (journal) => journal.append([new Uint8Array([200, 1, 2])])
      ))
      const error = yield* Effect.flip(node(context, a))
      expect(error).toMatchObject({ _tag: "RecoveryFailed", node: a })
    }))

  it.effect("law: timers run on the Clock, and those of an earlier incarnation never fire", () =>
    Effect.gen(function*() {
      const context = yield* ground(Storage.layerMemory)
      const first = yield* node(context, a)
      yield* first.request("arm")
      yield* TestClock.adjust("999 millis")
      expect(first.unsafeState()?.ticks).toBe(0)
      yield* TestClock.adjust("1 millis")
      yield* until(() => first.unsafeState()?.ticks === 1)
      yield* first.request("arm")
      yield* first.crash(new Error("told to"))
      yield* until(() => first.unsafeIncarnation() === 2)
      yield* TestClock.adjust("5 seconds")
      expect(yield* first.request(0)).toBe(0)
      expect(first.unsafeState()?.ticks).toBe(0)
    }))

  it.effect("law: the node ends if it restarts more often than its supervision allows", () =>
    Effect.gen(function*() {
      const first = yield* node(yield* ground(Storage.layerMemory), a, {
        restarts: { intensity: 3, period: "1 minute" }
      })
      for (let life = 2; life <= 4; life++) {
        yield* first.crash(new Error("told to"))
        if (life > 2) { // the first restart is immediate
          yield* until(() => first.unsafeState() === undefined)
          yield* TestClock.adjust("1 seconds")
        }
        yield* until(() => first.unsafeIncarnation() === life)
      }
      yield* first.crash(new Error("told to"))
      expect((yield* first.await).reason._tag).toBe("Failed")
      expect(yield* Effect.flip(first.request(1))).toMatchObject({ reason: "stopped" })
    }))

  it.effect("law: answers to unknown and to finished requests are dropped and counted", () =>
    Effect.gen(function*() {
      const first = yield* node(yield* ground(Storage.layerMemory), a)
      expect(yield* first.request("ghost")).toBe(0)
      expect((yield* first.stats).droppedReplies).toBe(2)
    }))

  it.effect("law: requests above the limit are refused immediately", () =>
    Effect.gen(function*() {
      const disk = MemoryDisk.make({ sync: "manual" })
      const first = yield* node(yield* ground(Storage.layerMemoryDisk(disk)), a, { maxRequests: 2 })
      const one = yield* Effect.forkChild(first.request(1))
      const two = yield* Effect.forkChild(first.request(1))
      yield* until(() => first.unsafeState()?.total === 2)
      expect(yield* Effect.flip(first.request(1))).toMatchObject({ _tag: "RequestRefused", reason: "overloaded" })
      disk.sync(a)
      expect([yield* Fiber.join(one), yield* Fiber.join(two)]).toEqual([1, 2])
    }))

  it.effect("law: after its Scope has closed, the node has left the network, the storage and the actor system", () =>
    Effect.gen(function*() {
      const context = yield* ground(Storage.layerMemory)
      for (let life = 1; life <= 3; life++) {
        yield* Effect.scoped(Effect.gen(function*() {
          const first = yield* node(context, a)
          expect(first.unsafeIncarnation()).toBe(life)
          expect(yield* first.request(1)).toBe(life)
        }))
      }
    }))
})
