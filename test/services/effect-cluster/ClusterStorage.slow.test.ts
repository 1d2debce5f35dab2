/** The properties of a storage that users of Effect Cluster rely on. The three nodes share one state. */
import { describe, expect, it } from "@effect/vitest"
import type * as Message from "effect/cluster/Message"
import { MessageStorage } from "effect/cluster/MessageStorage"
import { Runner } from "effect/cluster/Runner"
import { RunnerAddress } from "effect/cluster/RunnerAddress"
import { RunnerStorage } from "effect/cluster/RunnerStorage"
import * as ShardId from "effect/cluster/ShardId"
import * as ShardingConfig from "effect/cluster/ShardingConfig"
import * as Snowflake from "effect/cluster/Snowflake"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import * as TestClock from "effect/testing/TestClock"
import * as ClusterStorage from "synod/services/ClusterStorage"
import * as Messages from "synod/services/effect-cluster/internal/messages"
import { Consensus } from "synod/services/ReplicatedStateMachine"
import { adjust } from "../../virtualTime.js"
import { soleConsensus } from "../soleConsensus.js"
import { acknowledge, answer, chunk, count, interrupt, order, question } from "./clusterSupport.js"

type Storages = MessageStorage | RunnerStorage | Snowflake.Generator
type At = <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, Exclude<R, Storages>>

const lease = 36_000_000

/** A story whose parts happen at different nodes. */
const story = (
  says: string,
  tell: (a: At, b: At) => Effect.Effect<unknown, unknown, Scope.Scope | Snowflake.Generator>,
  options?: ClusterStorage.Options
) =>
  it.effect(says, () =>
    Effect.gen(function*() {
      const consensus = Layer.succeed(Consensus, soleConsensus())
      const node = Effect.map(
        Layer.build(
          Layer.merge(ClusterStorage.layer(options), Snowflake.layerGenerator).pipe(
            Layer.provide([consensus, ShardingConfig.layer({ shardLockExpiration: lease })])
          )
        ),
        (context): At => (effect) => Effect.provide(effect, context)
      )
      yield* tell(yield* node, yield* node)
    }).pipe(Effect.provide(Snowflake.layerGenerator)))

const shard = (id: number) => ShardId.make("default", id)
type Runners = RunnerStorage["Service"]
const call =
  <Args extends Array<unknown>, A, E>(of: (runners: Runners) => (...args: Args) => Effect.Effect<A, E>) =>
  (...args: Args) => RunnerStorage.use((runners) => of(runners)(...args))
const acquire = call((runners) => runners.acquire)
const refresh = call((runners) => runners.refresh)
const register = call((runners) => runners.register)
const release = call((runners) => runners.release)
const releaseAll = call((runners) => runners.releaseAll)
const setRunnerHealth = call((runners) => runners.setRunnerHealth)
const unregister = call((runners) => runners.unregister)
const getRunners = Effect.flatMap(RunnerStorage, (storage) => storage.getRunners)

const storage = <A, E>(use: (storage: MessageStorage["Service"]) => Effect.Effect<A, E>) =>
  Effect.flatMap(MessageStorage, use)
type Sent = Effect.Success<ReturnType<typeof question>>
const save = (request: Sent) => storage((all) => all.saveRequest(request))
const send = (envelope: Effect.Effect<Message.OutgoingEnvelope, never, Snowflake.Generator>) =>
  Effect.flatMap(envelope, (message) => storage((all) => all.saveEnvelope(message)))
const repliesFor = (...requests: ReadonlyArray<Sent>) =>
  Effect.map(
    storage((all) => all.repliesFor(requests)),
    (replies) => replies.map(({ _tag, requestId }) => [_tag, requestId])
  )
const respond = (reply: ReturnType<typeof answer> | ReturnType<typeof chunk>) =>
  Effect.flatMap(reply, (one) => Effect.as(storage((all) => all.saveReply(one)), one))

/** The messages for the entities of these shards: payloads of requests, and tags of other messages. */
const receive = (...shards: ReadonlyArray<number>) =>
  Effect.map(
    storage((all) => all.unprocessedMessages(shards.map(shard))),
    (all) => all.map(({ envelope }) => envelope._tag === "Request" ? envelope.payload : envelope._tag)
  )

describe("ClusterStorage: messages", () => {
  story("are read up to a limit and by entity, and the others stay unread", (a) =>
    a(Effect.gen(function*() {
      const all = yield* MessageStorage
      const sent = yield* Effect.forEach(
        ["1", "2", "3", "4"],
        (text) => Effect.tap(question({ text }, { entity: text, shard: 1 + Number(text) % 2 }), save)
      )
      const [first, , third] = sent.map(({ envelope }) => envelope.address)
      const read = (options?: Parameters<typeof all.unprocessedMessages>[1]) =>
        Effect.map(
          all.unprocessedMessages([shard(1), shard(2)], options),
          (found) => found.map(({ envelope }) => envelope.address.entityId)
        )
      expect(yield* read({ addresses: [third!] })).toEqual(["3"])
      expect(yield* read({ limit: 2 })).toEqual(["1", "2"])
      expect(yield* read()).toEqual(["4"])
      yield* all.resetAddresses([first!, third!])
      expect(yield* read()).toEqual(["1", "3"])
    })))

  story("are listed by entity and tag, finished or not", (a) =>
    a(Effect.gen(function*() {
      const first = yield* Effect.tap(order(1), save)
      yield* respond(answer(first, 1))
      for (const other of [order(2), order(3, 0, { entity: "One" }), question({ text: "?" })]) yield* save(yield* other)
      const found = yield* storage((all) => all.requestsForAddress({ address: first.envelope.address, tag: "Order" }))
      expect(found.map(({ payload }) => (payload as { number: number }).number).toSorted()).toEqual([1, 2])
    })))

  story("keep their reply if a reset expects another one", (a) =>
    a(Effect.gen(function*() {
      const request = yield* Effect.tap(order(1), save)
      const reset = (expectedReplyId: Snowflake.Snowflake) =>
        storage((all) => all.clearReplies(request.envelope.requestId, { expectedReplyId }))
      const { reply: first } = yield* respond(answer(request, 1))
      yield* reset(first.id)
      expect(yield* repliesFor(request)).toEqual([])
      yield* respond(answer(request, 2))
      yield* reset(first.id)
      expect(yield* repliesFor(request)).toHaveLength(1)
    })))

  story("are deleted with their keys if they have finished before a time", (a) =>
    a(Effect.gen(function*() {
      const sent = yield* Effect.forEach([0, 1, 2, 3, 4], (number) => Effect.tap(order(number), save))
      for (const [number, request] of sent.slice(0, 4).entries()) {
        yield* Effect.andThen(TestClock.setTime(number), respond(answer(request, number)))
      }
      const remove = (entityType: string, limit: number) =>
        storage((all) => all.deleteProcessed({ entityType, completedBefore: 3, limit }))
      expect([yield* remove("Sho", 9), yield* remove("Shop", 2), yield* remove("Shop", 9)]).toEqual([0, 2, 1])
      const again = yield* Effect.forEach([0, 1, 2, 3, 4], (number) => Effect.flatMap(order(number), save))
      expect(again.map(({ _tag }) => _tag)).toEqual(["Success", "Success", "Success", "Duplicate", "Duplicate"])
    })))

  story("are delivered once, in the order in which any node saved them", (a, b) =>
    Effect.gen(function*() {
      for (const text of ["1", "2", "3"]) yield* a(save(yield* question({ text })))
      yield* b(save(yield* question({ text: "elsewhere" }, { shard: 2 })))
      expect(yield* b(receive(1))).toEqual([{ text: "1" }, { text: "2" }, { text: "3" }])
      expect(yield* b(receive(1))).toEqual([])
      yield* a(save(yield* question({ text: "4" })))
      expect(yield* b(receive(1, 2))).toEqual([{ text: "elsewhere" }, { text: "4" }])
    }))

  story(
    "are delivered again to the next runner of a shard, after a reset, and after ten minutes",
    (a, b) =>
      Effect.gen(function*() {
        const request = yield* question({ text: "?" })
        yield* a(save(request))
        expect(yield* a(receive(1))).toHaveLength(1)
        expect(yield* b(receive(1))).toHaveLength(1)
        yield* a(storage((all) => all.resetShards([shard(2)])))
        expect(yield* a(receive(1))).toHaveLength(0)
        yield* a(storage((all) => all.resetShards([shard(1)])))
        expect(yield* a(receive(1))).toHaveLength(1)
        yield* a(storage((all) => all.resetAddress(request.envelope.address)))
        expect(yield* a(receive(1))).toHaveLength(1)
        yield* adjust("9 minutes")
        expect(yield* a(receive(1))).toHaveLength(0)
        yield* adjust("61 seconds")
        expect(yield* a(receive(1))).toHaveLength(1)
      })
  )

  story("wait until their time has come", (a) =>
    Effect.gen(function*() {
      yield* a(save(yield* order(7, 60_000)))
      expect(yield* a(receive(1))).toHaveLength(0)
      yield* TestClock.setTime(60_000)
      expect(yield* a(receive(1))).toMatchObject([{ number: 7 }])
    }))

  story("with a primary key are saved once, and repeated ones get the reply", (a, b) =>
    Effect.gen(function*() {
      const [first, again] = [yield* order(7), yield* order(7)]
      const { requestId: originalId } = first.envelope
      expect(yield* a(save(first))).toEqual({ _tag: "Success" })
      expect(yield* b(save(again))).toMatchObject({ _tag: "Duplicate", originalId, lastReceivedReply: Option.none() })
      const { address, tag } = first.envelope
      expect(yield* b(storage((all) => all.requestIdForPrimaryKey({ address, tag, id: "7" })))).toEqual(
        Option.some(originalId)
      )
      expect(yield* b(storage((all) => all.requestIdForPrimaryKey({ address, tag, id: "8" })))).toEqual(Option.none())
      yield* a(respond(answer(first, 40)))
      expect(yield* b(save(again))).toMatchObject({
        _tag: "Duplicate",
        originalId,
        lastReceivedReply: { value: { _tag: "WithExit", exit: { value: 40 } } }
      })
      expect(yield* b(save(yield* order(7, 0, { entity: "two" })))).toEqual({ _tag: "Success" })
    }))

  story("have one final reply, which a repeated write does not change", (a, b) =>
    Effect.gen(function*() {
      const request = yield* question({ text: "?" })
      yield* a(save(request))
      expect(yield* a(repliesFor(request))).toEqual([])
      const reply = yield* b(respond(answer(request, 1)))
      yield* b(respond(Effect.succeed(reply)))
      expect(yield* a(repliesFor(request))).toEqual([["WithExit", request.envelope.requestId]])
      expect(yield* a(receive(1))).toEqual([])
      expect(yield* a(storage((all) => all.unprocessedMessagesById([request.envelope.requestId])))).toEqual([])
      expect(yield* Effect.flip(b(respond(answer(request, 2))))).toMatchObject({ _tag: "PersistenceError" })
    }))

  story("of streams wait for the acknowledgement of each chunk", (a, b) =>
    Effect.gen(function*() {
      const request = yield* count(3)
      yield* a(save(request))
      expect(yield* b(receive(1))).toHaveLength(1)
      const first = yield* b(respond(chunk(request, 0)))
      // the runner crashed: the next one continues after the client has received the chunk
      expect(yield* a(receive(1))).toEqual([])
      expect(yield* a(repliesFor(request))).toEqual([["Chunk", request.envelope.requestId]])
      yield* a(send(acknowledge(request, first)))
      expect(yield* a(repliesFor(request))).toEqual([])
      const [resumed, acknowledged] = yield* a(storage((all) => all.unprocessedMessages([shard(1)])))
      expect(resumed).toMatchObject({ lastSentReply: { value: { _tag: "Chunk", sequence: 0 } } })
      expect(acknowledged).toMatchObject({ envelope: { _tag: "AckChunk", replyId: first.reply.id } })
      expect(yield* b(receive(1))).toEqual(["AckChunk"])
      yield* b(respond(chunk(request, 1)))
      expect(yield* Effect.flip(a(respond(chunk(request, 1))))).toMatchObject({ _tag: "PersistenceError" })
      expect(yield* b(save(yield* count(3)))).toMatchObject({ lastReceivedReply: { value: { sequence: 1 } } })
      yield* b(respond(answer(request)))
      expect(yield* b(save(yield* count(3)))).toMatchObject({ lastReceivedReply: { value: { _tag: "WithExit" } } })
    }))

  story(
    "that were interrupted reach the entity, also while a chunk is not acknowledged",
    (a, b) =>
      Effect.gen(function*() {
        const request = yield* count(3)
        yield* a(save(request))
        yield* b(receive(1))
        yield* b(respond(chunk(request, 0)))
        yield* a(send(interrupt(request)))
        expect(yield* b(receive(1))).toEqual(["Interrupt"])
        expect(yield* a(receive(1))).toMatchObject([{ to: 3 }, "Interrupt"])
      })
  )

  story(
    "are handled again after their replies were cleared, and are gone with their entity",
    (a, b) =>
      Effect.gen(function*() {
        const [request, other] = [yield* order(7), yield* order(7, 0, { entity: "two" })]
        const { address, requestId } = request.envelope
        yield* a(save(request))
        yield* a(save(other))
        expect(yield* b(receive(1))).toHaveLength(2)
        yield* b(respond(answer(request, 40)))
        yield* a(storage((all) => all.clearReplies(requestId)))
        expect(yield* a(storage((all) => all.repliesForUnfiltered([requestId])))).toEqual([])
        expect(yield* b(receive(1))).toMatchObject([{ number: 7 }])
        yield* a(storage((all) => all.clearAddress(address)))
        yield* b(respond(answer(request, 41)))
        expect(yield* a(repliesFor(request))).toEqual([])
        yield* b(storage((all) => all.resetShards([shard(1)])))
        expect(yield* b(receive(1))).toMatchObject([{ number: 7 }])
        expect(yield* a(save(yield* order(7)))).toEqual({ _tag: "Success" })
      })
  )

  story("of this process get their replies without polling", (a) =>
    Effect.gen(function*() {
      const request = yield* question({ text: "?" })
      yield* a(save(request))
      const waiter = yield* Effect.forkChild(a(storage((all) => all.registerReplyHandler(request))))
      yield* Effect.yieldNow
      yield* a(respond(answer(request, 1)))
      yield* Fiber.join(waiter)
    }))

  story("take at most maxBytes: finished ones make room, unfinished ones do not", (a) =>
    Effect.gen(function*() {
      const text = "x".repeat(1_000)
      for (let number = 0; number < 40; number++) {
        const request = yield* order(number)
        expect(yield* a(save(request))).toEqual({ _tag: "Success" })
        yield* a(respond(answer(request, number)))
      }
      expect(yield* a(save(yield* order(39)))).toMatchObject({ _tag: "Duplicate" })
      expect(yield* a(save(yield* order(0)))).toMatchObject({ _tag: "Duplicate" })
      const fill = Effect.forever(Effect.flatMap(question({ text }), save))
      expect(yield* Effect.flip(a(fill))).toMatchObject({
        _tag: "PersistenceError",
        cause: { message: expect.stringMatching(/^the messages have \d+ bytes, and the limit is 20000 \(maxBytes/) }
      })
      expect((yield* a(receive(1))).length).toBeGreaterThan(10)
    }), { maxBytes: 20_000 })
})

describe("ClusterStorage: the messages of a workflow", () => {
  /**
   * Requests of one size, which finish at once. `run` is the request of a workflow that is suspended, and `step` one
   * that it needs.
   */
  const finish = (state: Messages.State, id: string, heldBy?: string, isSuspended = false): Messages.State => {
    const key = heldBy === undefined ? undefined : `workflow/${id}`
    const text = { shard: "default:1", address: id, envelope: "x".repeat(500), deliverAt: undefined, maxBytes }
    const [saved] = Messages.apply(state, { _tag: "Save", id, key, heldBy, ...text })
    const reply = { reply: `${id} reply`, sequence: undefined, isSuspended, body: "y" }
    return Messages.apply(saved, { _tag: "Reply", id, ...reply, maxBytes })[0]
  }
  const maxBytes = 20_000
  const others = (state: Messages.State) => {
    for (let i = 0; i < 100; i++) state = finish(state, `other ${state.revision}`)
    return state
  }

  it("are kept while it is suspended, and make room after it has finished", () => {
    const suspended = finish(finish(Messages.initial, "run", "workflow/run", true), "step", "workflow/run")
    const later = others(suspended)
    expect(later.requests.size).toBeLessThan(20)
    expect([later.requests.has("run"), later.requests.has("step")]).toEqual([true, true])
    const [resumed] = Messages.apply(later, { _tag: "Reset", id: "run" })
    expect([...resumed.unfinished.get("default:1")!]).toEqual([["run", true]])
    const last = others(finish(others(resumed), "run", "workflow/run"))
    expect([last.requests.has("run"), last.requests.has("step"), last.keys.size]).toEqual([false, false, 0])
    const all = [...last.requests].map(([id]) => id)
    for (const id of all) expect([...last.addresses.get(id)!]).toEqual([[id, true]])
    expect([last.finished.size, last.unfinished.size, last.addresses.size]).toEqual([all.length, 0, all.length])
  })
})

const address = (port: number) => RunnerAddress.make({ host: "localhost", port })
const runner = (port: number) => Runner.make({ address: address(port), groups: ["default"], weight: 1 })
const shards = (...ids: ReadonlyArray<number>) => ids.map(shard)

describe("ClusterStorage: runners", () => {
  story("are registered with a machine id and their health", (a, b) =>
    Effect.gen(function*() {
      expect(yield* a(register(runner(1), true))).toBe(1)
      expect(yield* b(register(runner(2), true))).toBe(2)
      expect(yield* a(register(runner(1), true))).toBe(1)
      expect(yield* b(getRunners)).toEqual([[runner(1), true], [runner(2), true]])
      yield* b(setRunnerHealth(address(1), false))
      yield* b(setRunnerHealth(address(3), false))
      expect(yield* a(getRunners)).toEqual([[runner(1), false], [runner(2), true]])
      yield* a(unregister(address(1)))
      expect(yield* b(getRunners)).toEqual([[runner(2), true]])
      expect(yield* a(register(runner(1), true))).toBe(3)
    }))

  story("hold shards that no other one gets until they are released", (a, b) =>
    Effect.gen(function*() {
      expect(yield* a(acquire(address(1), shards(3, 1, 2)))).toEqual(shards(3, 1, 2))
      expect(yield* a(acquire(address(1), shards(1, 2)))).toEqual(shards(1, 2))
      expect(yield* b(acquire(address(2), shards(1, 4)))).toEqual(shards(4))
      expect(yield* b(refresh(address(2), shards(1, 4)))).toEqual(shards(4))
      yield* b(release(address(2), shard(1)))
      expect(yield* a(refresh(address(1), shards(2, 1, 3)))).toEqual(shards(2, 1, 3))
      yield* a(release(address(1), shard(1)))
      expect(yield* b(acquire(address(2), shards(1, 2)))).toEqual(shards(1))
      yield* a(releaseAll(address(1)))
      expect(yield* b(acquire(address(2), shards(2, 3)))).toEqual(shards(2, 3))
      expect(yield* a(acquire(address(1), []))).toEqual([])
    }))

  story("lose a lock that they no longer name, and a look at a lock renews nothing", (a, b) =>
    Effect.gen(function*() {
      yield* a(acquire(address(1), shards(1, 2)))
      yield* b(acquire(address(3), shards(3)))
      for (let round = 0; round < 4; round++) {
        expect(yield* a(refresh(address(1), shards(1)))).toEqual(shards(1))
        if (round < 3) {
          expect(yield* b(refresh(address(3), shards(1, 3), { heartbeat: false }))).toEqual(shards(3))
          expect(yield* b(acquire(address(2), shards(1, 2, 3)))).toEqual([])
        }
        yield* adjust(lease / 3)
      }
      expect(yield* b(acquire(address(2), shards(1, 2, 3)))).toEqual(shards(2, 3))
    }))

  story("that crashed lose their shards and their place when the lease has run out", (a, b) =>
    Effect.gen(function*() {
      yield* a(register(runner(1), true))
      yield* a(acquire(address(1), shards(1)))
      yield* b(register(runner(2), true))
      for (let passed = 0; passed < lease; passed += lease / 3) {
        expect(yield* b(acquire(address(2), shards(1)))).toEqual([])
        yield* adjust(lease / 3)
      }
      yield* adjust(lease / 10)
      expect(yield* b(getRunners)).toEqual([[runner(2), true]])
      expect(yield* b(acquire(address(2), shards(1)))).toEqual(shards(1))
      expect(yield* a(refresh(address(1), shards(1)))).toEqual([])
    }))
})
