/** The messages of a cluster when the consensus refuses, delays or loses something. */
import { describe, expect, it } from "@effect/vitest"
import { MessageStorage } from "effect/cluster/MessageStorage"
import * as ShardId from "effect/cluster/ShardId"
import * as Snowflake from "effect/cluster/Snowflake"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import * as ClusterStorage from "synod/services/ClusterStorage"
import type { Command, State } from "synod/services/effect-cluster/internal/messages"
import * as Raft from "synod/services/Raft"
import type { ConsensusService, Replica } from "synod/services/ReplicatedStateMachine"
import { Consensus, OutcomeUnknown, Unavailable } from "synod/services/ReplicatedStateMachine"
import { soleConsensus } from "../soleConsensus.js"
import { going, memoryGrounds, quiet } from "../support.js"
import { answer, chunk, count, order, question } from "./clusterSupport.js"

type Messages = Replica<State, Command, unknown>

/** A storage whose replica is changed by `alter`. */
const storageOf = (alter: (replica: Messages) => Partial<Messages> = () => ({}), maxBytes = 20_000) =>
  Effect.gen(function*() {
    const shared = soleConsensus()
    let replica!: Messages
    const replicate: ConsensusService["replicate"] = (machine) =>
      Effect.map(shared.replicate(machine), (one) => ({ ...one, ...alter(replica = one as never) as object }))
    const layer = Layer.provide(
      ClusterStorage.layerMessages({ maxBytes }),
      Layer.succeed(Consensus, { ...shared, replicate })
    )
    const storage = Context.get(yield* Layer.build(layer), MessageStorage)
    return { storage, state: Effect.suspend(() => replica.read((state) => state)) }
  })

const story = (
  says: string,
  tell: () => Effect.Effect<unknown, unknown, Scope.Scope | Snowflake.Generator>,
  step = 1_000
) => it.effect(says, () => quiet(going(Effect.provide(Effect.scoped(tell()), Snowflake.layerGenerator), step)))

const shards = [ShardId.make("default", 1)]

describe("ClusterStorage", () => {
  story(
    "keeps an evicted reply for its sender, and later tells it that the reply is gone",
    () =>
      Effect.gen(function*() {
        const { state, storage } = yield* storageOf()
        const request = yield* question({ text: "x".repeat(15_000) })
        yield* storage.saveRequest(request)
        yield* storage.saveReply(yield* answer(request, 7))
        expect((yield* state).bytes).toBe(0)
        yield* Effect.sleep("55 seconds")
        expect(yield* storage.repliesFor([request])).toMatchObject([{ exit: { value: 7 } }])
        yield* Effect.sleep("75 seconds")
        expect((yield* state).requests.size).toBe(0)
        const poll = Effect.delay(storage.repliesFor([request]), "1 second")
        expect(yield* Effect.timeout(Effect.repeat(poll, { until: ({ length }) => length > 0 }), "1 minute"))
          .toMatchObject([{
            exit: { cause: { reasons: [{ defect: { message: expect.stringContaining("no longer has request") } }] } }
          }])
      })
  )

  story("stores a chunk once if the outcome of its command is unknown", () =>
    Effect.gen(function*() {
      let replies = 0
      const { storage } = yield* storageOf(({ propose }) => ({
        propose: (command) =>
          Effect.filterOrFail(
            propose(command),
            () => command._tag !== "Reply" || ++replies > 1,
            () => new OutcomeUnknown({ reason: "Deadline" })
          )
      }))
      const request = yield* count(3)
      yield* storage.saveRequest(request)
      yield* storage.saveReply(yield* chunk(request, 0))
      expect(yield* storage.repliesFor([request])).toHaveLength(1)
    }))

  story(
    "delivers a request that was reset during a read, and again if its runner gives it back",
    () =>
      Effect.gen(function*() {
        const { storage } = yield* storageOf(({ read }) => ({ read: (f) => Effect.delay(read(f), "5 seconds") }))
        const request = yield* order(1)
        yield* storage.saveRequest(request)
        expect(yield* storage.unprocessedMessages(shards)).toHaveLength(1)
        const reading = yield* Effect.forkChild(storage.unprocessedMessages(shards))
        yield* Effect.sleep("1 second")
        yield* storage.saveReply(yield* answer(request, 1))
        yield* storage.clearReplies(request.envelope.requestId)
        expect(yield* Fiber.join(reading)).toHaveLength(1)
        expect(yield* storage.unprocessedMessages(shards)).toHaveLength(0)
        yield* storage.resetRequests([request.envelope.requestId])
        expect(yield* storage.unprocessedMessages(shards)).toHaveLength(1)
      })
  )

  story(
    "upgrades the state before its first request, also if the consensus has yet to meet its members",
    () =>
      Effect.gen(function*() {
        let refusals = 3
        const proposed: Array<string> = []
        const { state, storage } = yield* storageOf(({ propose }) => ({
          propose: (command) =>
            Effect.suspend(() => {
              if (refusals-- > 0) return new Unavailable({ reason: "Unsupported" })
              proposed.push(command._tag)
              return propose(command)
            })
        }))
        yield* storage.saveRequest(yield* order(1))
        expect(yield* storage.saveRequest(yield* order(1))).toMatchObject({ _tag: "Duplicate" })
        expect(proposed).toEqual(["Upgrade", "KeepKeys", "Tick", "Inherit", "Submit", "Submit"])
        expect((yield* state).reserve).toBeGreaterThan(0)
      })
  )

  story(
    "stays within small limits of the consensus, with messages of any size, through restarts",
    () =>
      Effect.gen(function*() {
        const { a: ground } = yield* memoryGrounds()
        const node = ClusterStorage.layerMessages().pipe(
          Layer.provide(Raft.layer({ node: "a", nodes: ["a"], maxCommandBytes: 2_000, maxStateBytes: 200_000 })),
          Layer.provide(Layer.succeedContext(ground))
        )
        let last: Effect.Success<ReturnType<typeof question>> | undefined
        const session = Effect.gen(function*() {
          const storage = yield* MessageStorage
          for (let size = 0; size < 2_400; size += 100) {
            if (last !== undefined) {
              const waiting = yield* storage.unprocessedMessages(shards)
              expect(waiting).toMatchObject([{ envelope: { payload: last.envelope.payload } }])
              yield* storage.saveReply(yield* answer(last, size))
            }
            yield* storage.saveRequest(last = yield* question({ text: "\ufeff😀".repeat(size) }))
          }
        })
        yield* Effect.repeat(Effect.provide(session, node), { times: 1 })
      }),
    50
  )
})
