/** Replies that the storage does not take. */
import { describe, expect, it } from "@effect/vitest"
import { Persisted } from "effect/cluster/ClusterSchema"
import * as Entity from "effect/cluster/Entity"
import * as Effect from "effect/Effect"
import * as Rpc from "effect/rpc/Rpc"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import type { Command } from "synod/services/effect-cluster/internal/messages"
import type { ConsensusService } from "synod/services/ReplicatedStateMachine"
import { OutcomeUnknown, Unavailable } from "synod/services/ReplicatedStateMachine"
import { soleConsensus } from "../soleConsensus.js"
import { going, quiet } from "../support.js"
import { start } from "./clusterRunner.js"

const Bank = Entity.make("Bank", [Rpc.make("Ask", { success: Schema.String, payload: {}, primaryKey: () => "" })])
  .annotateRpcs(Persisted, true)
const bankOf = (answer: string) => Bank.toLayer({ Ask: () => Effect.succeed(answer) })
const ask = Effect.timeout(Effect.flatMap(Bank.client, (bank) => bank("one").Ask({})), "1 minute")

type Reply = Extract<Command, { readonly _tag: "Reply" }>

/** A consensus that proposes the commands of `before` ahead of each reply. */
const intercepted = (
  shared: ConsensusService,
  before: (reply: Reply) => Effect.Effect<ReadonlyArray<Reply>, Unavailable | OutcomeUnknown>
): ConsensusService => ({
  ...shared,
  replicate: (machine) =>
    Effect.map(shared.replicate(machine), (replica) => ({
      ...replica,
      propose: (command) =>
        Effect.gen(function*() {
          const others = (command as Command)._tag === "Reply" ? yield* before(command as Reply) : []
          for (const other of others) yield* replica.propose(other as typeof command)
          return yield* replica.propose(command)
        })
    }))
})

const story = (says: string, tell: () => Effect.Effect<unknown, unknown, Scope.Scope>) =>
  it.effect(says, () => quiet(going(Effect.scoped(tell()), 1_000)))

describe("A reply", () => {
  story(
    "that waits for room does not hold up the stop of its runner, and the next runner answers",
    () =>
      Effect.gen(function*() {
        const shared = soleConsensus()
        const first = yield* start(intercepted(shared, () => new Unavailable({ reason: "Full" })), 1, bankOf("first"))
        yield* first.run(Effect.flatMap(Bank.client, (bank) => bank("one").Ask({}, { discard: true })))
        yield* Effect.andThen(Effect.sleep("5 seconds"), first.leave)
        expect(yield* (yield* start(shared, 1, bankOf("second"))).run(ask)).toBe("second")
      })
  )

  for (const error of [new Unavailable({ reason: "NoLeader" }), new OutcomeUnknown({ reason: "Deadline" })]) {
    story(`is not proposed again after a timeout (${error.reason}) if its runner stops`, () =>
      Effect.gen(function*() {
        const shared = soleConsensus()
        let attempts = 0
        const timeOut = () => (attempts++, Effect.delay(Effect.fail(error), "40 seconds"))
        const first = yield* start(intercepted(shared, timeOut), 1, bankOf("first"))
        yield* first.run(Effect.flatMap(Bank.client, (bank) => bank("one").Ask({}, { discard: true })))
        yield* Effect.andThen(Effect.sleep("5 seconds"), first.leave)
        expect(attempts).toBe(1)
        expect(yield* (yield* start(shared, 1, bankOf("second"))).run(ask)).toBe("second")
      }))
  }

  story("of another runner that was stored first reaches the caller", () =>
    Effect.gen(function*() {
      const late = (reply: Reply) => [{ ...reply, reply: "1", body: reply.body.replace("second", "first") }]
      const runner = yield* start(
        intercepted(soleConsensus(), (reply) => Effect.succeed(late(reply))),
        1,
        bankOf("second")
      )
      yield* Effect.sleep("5 seconds")
      expect(yield* runner.run(ask)).toBe("first")
    }))
})
