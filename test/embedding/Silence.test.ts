import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as Codec from "synod/network/Codec"
import * as FaultInjection from "synod/network/FaultInjection"
import * as Network from "synod/network/Network"
import * as TwoPhaseCommit from "synod/services/TwoPhaseCommit"
import * as Storage from "synod/storage/Storage"
import { going, id, quiet } from "../services/support.js"

const nodes = ["a", "b", "c"]
const payload = Codec.fromSchema(Schema.Boolean)

const participantOf = (name: string): TwoPhaseCommit.Participant<boolean> => ({
  id: name,
  prepare: (_, isSilent) => isSilent ? Effect.never : Effect.succeed("Prepared"),
  commit: () => Effect.void,
  abort: () => Effect.void,
  recover: Stream.empty
})
const participants = ["orders", "stock", "ledger"].map((name) => TwoPhaseCommit.shared(participantOf(name), payload))

/** `stock@b?` is the participant stock at the node b, which stays silent. The coordinator is a. */
const cases: ReadonlyArray<readonly [work: string, culprit: object]> = [
  ["orders@a stock@a? ledger@a", { node: "a", participant: "stock" }],
  ["orders@a stock@a? ledger@a? orders@b", {
    node: "a",
    participant: "stock",
    detail: "stock, ledger have not voted in time"
  }],
  ["orders@a ledger@b stock@c?", { node: "c", participant: "stock" }],
  ["orders@a ledger@b stock@b?", { node: "b", detail: "at least one of ledger, stock has not voted in time" }]
]

describe("an abort by timeout names the silent participant, as far as the coordinator knows it", () => {
  for (
    const [name, layer] of Object.entries({
      "two-phase commit": TwoPhaseCommit.layer,
      "Paxos Commit": TwoPhaseCommit.layerPaxosCommit
    })
  ) {
    it.effect(name, () =>
      Effect.gen(function*() {
        const [first] = yield* Effect.forEach(nodes, (node) => Layer.build(layer({ node, nodes, participants })))
        const culpritOf = (work: string) =>
          Context.get(first!, TwoPhaseCommit.TwoPhaseCommit).run(
            work.split(" ").map((part) => {
              const [participant, node, mark] = part.split(/@|(?=\?)/)
              return TwoPhaseCommit.enlist({ node: id(node!), id: participant!, payload }, mark === "?")
            }),
            { prepareTimeout: 1_000 }
          ).pipe(
            Effect.map((outcome) =>
              outcome._tag === "Aborted" && outcome.reason === "PrepareTimeout" ? outcome.culprit : outcome
            )
          )
        for (const [work, culprit] of cases) {
          expect(yield* culpritOf(work)).toEqual({ detail: "it has not voted in time", ...culprit })
        }
        yield* (yield* FaultInjection.FaultInjection).isolate(id("c"))
        expect(yield* culpritOf("orders@a stock@c")).toEqual({
          node: "c",
          participant: "stock",
          detail: "it cannot be reached"
        })
      }).pipe(
        Effect.scoped,
        Effect.provide([Layer.provide(FaultInjection.layer(), Network.layerMemory()), Storage.layerMemory]),
        quiet,
        (test) => going(test, 100)
      ))
  }
})
