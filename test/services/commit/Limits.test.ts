/** Work that is too large for a message is refused before any participant is asked. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as NodeId from "synod/core/NodeId"
import { enlist, shared } from "synod/services/commit/AtomicCommit"
import * as TransactionalStore from "synod/services/TransactionalStore"
import * as Storage from "synod/storage/Storage"
import { limited } from "../support.js"
import { going, start } from "./support.js"

it.effect("law: work for another node is done, or refused with its size and the limit", () =>
  going(Effect.gen(function*() {
    const ground = yield* Layer.build(Layer.merge(limited(8_192), Storage.layerMemory))
    const { payload } = TransactionalStore
    const stores = yield* Effect.forEach(
      ["a", "b"],
      (node) => Effect.provide(TransactionalStore.make({ node, name: "store" }), ground)
    )
    const [a] = yield* Effect.forEach(
      ["a", "b"],
      (node, i) => start(ground, { node, nodes: ["a", "b"], participants: [shared(stores[i]!, payload)] })
    )
    const there = { node: NodeId.make("b"), id: "store", payload }
    const put = (length: number) => {
      const operations = [{ _tag: "Put" as const, key: "key", value: "x".repeat(length) }]
      return a!.commit.run([enlist(stores[0]!, operations), enlist(there, operations)])
    }
    expect(yield* put(7_000)).toMatchObject({ _tag: "Committed" })
    for (const isOnePhase of [false, true]) {
      const operations = [{ _tag: "Put" as const, key: "key", value: "y".repeat(7_200) }]
      expect(yield* a!.commit.run([enlist({ ...there, isOnePhase }, operations)])).toMatchObject({
        _tag: "Aborted",
        culprit: {
          node: "b",
          participant: "store",
          detail: expect.stringMatching(
            /^the work for the node has 72\d\d bytes, and the limit is 7168 \(maxFrameBytes/
          )
        }
      })
    }
    expect(yield* put(7_200)).toMatchObject({ _tag: "Aborted", reason: "VotedNo" })
    for (const store of stores) expect(yield* store.get("key")).toEqual(Option.some("x".repeat(7_000)))
  })))
