/** A coordinator and a host with different versions of a participant's payload. */
import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as NodeId from "synod/core/NodeId"
import type { Codec } from "synod/network/Codec"
import { fromSchema } from "synod/network/Codec"
import * as Network from "synod/network/Network"
import { declare } from "synod/services/commit/internal/payloads"
import type { Participant, RemoteParticipant } from "synod/services/TwoPhaseCommit"
import { enlist, shared } from "synod/services/TwoPhaseCommit"
import { going, ground, start } from "./support.js"

const before = fromSchema(Schema.Struct({ amount: Schema.Int, cents: Schema.Int }))
const after = fromSchema(
  Schema.Struct({ cents: Schema.Int, amount: Schema.Int, note: Schema.optionalKey(Schema.String) })
)

/** Records the payloads that it receives. */
const till = <P>(payloads: Array<P>): Participant<P> => ({
  id: "till",
  prepare: (_, payload) => Effect.as(Effect.sync(() => payloads.push(payload)), "Prepared" as const),
  commit: () => Effect.void,
  abort: () => Effect.void,
  recover: Stream.empty
})

/** A node without participants, and a node whose participant reads payloads with this codec. */
const pair = <P>(codec: Codec<P>) =>
  Effect.gen(function*() {
    const memory = yield* ground
    const payloads: Array<P> = []
    const nodes = ["a", "b"]
    const a = yield* start(memory, { node: "a", nodes, participants: [] })
    const host = (codec: Codec<P>) => start(memory, { node: "b", nodes, participants: [shared(till(payloads), codec)] })
    return { a, b: yield* host(codec), host, payloads }
  })

const at = <P>(payload: Codec<P>): RemoteParticipant<P> => ({ node: NodeId.make("b"), id: "till", payload })

describe("payloads between nodes whose Schemas differ", () => {
  it.effect("keep their meaning in both directions", () =>
    Effect.gen(function*() {
      const young = yield* pair(after)
      const old = yield* pair(before)
      const sent = { amount: 70, cents: 5 }
      expect(yield* going(young.a.commit.run([enlist(at(before), sent)]))).toMatchObject({ _tag: "Committed" })
      expect(yield* going(old.a.commit.run([enlist(at(after), sent)]))).toMatchObject({ _tag: "Committed" })
      expect([young.payloads, old.payloads]).toEqual([[sent], [sent]])
    }))

  it.effect("abort the transaction with the difference if a part would be lost, before any participant prepares", () =>
    Effect.gen(function*() {
      const { a, payloads } = yield* pair(before)
      const other = fromSchema(Schema.Struct({ amount: Schema.String, cents: Schema.Int }))
      expect(yield* going(a.commit.run([enlist(at(after), { amount: 1, cents: 2, note: "rent" })]))).toMatchObject({
        reason: "VotedNo",
        culprit: {
          node: "b",
          participant: "till",
          detail: "note: string was written, and the reader has no such field " +
            "(if a later release has added it, upgrade the reader; if it was removed, put it back)"
        }
      })
      expect(yield* going(a.commit.run([enlist(at(other), { amount: "1", cents: 2 })]))).toMatchObject({
        reason: "VotedNo",
        culprit: { node: "b", participant: "till", detail: "amount: string is sent, and number is expected" }
      })
      expect(payloads).toEqual([])
    }))

  it.effect("are refused by a host whose Schema has changed since its last declaration", () =>
    Effect.gen(function*() {
      const memory = yield* ground
      const network = Context.get(memory, Network.Network)
      /** Says of b what it was before it restarted. */
      const stale: Network.NetworkService = {
        ...network,
        join: (options) =>
          Effect.map(network.join(options), (endpoint) => ({
            ...endpoint,
            peer: () => ({ protocol: 9, declaration: declare(new Map([["till", before as Codec<unknown>]])) })
          }))
      }
      const nodes = ["a", "b"]
      const payloads: Array<unknown> = []
      yield* start(memory, {
        node: "b",
        nodes,
        participants: [shared(till<unknown>(payloads), after as Codec<unknown>)]
      })
      const a = yield* start(Context.add(memory, Network.Network, stale), { node: "a", nodes, participants: [] })
      expect(yield* going(a.commit.run([enlist(at(before), { amount: 1, cents: 2 })]))).toMatchObject({
        reason: "VotedNo",
        culprit: { node: "b", detail: "its Schema changed while the payload was in transit" }
      })
      expect(payloads).toEqual([])
    }))
})
