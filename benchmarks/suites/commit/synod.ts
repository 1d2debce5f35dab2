/**
 * Ours: two transactional stores and their coordinator, each with a journal of its own on disk.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import { rmSync } from "node:fs"
import * as Network from "synod/network/Network"
import * as TransactionalStore from "synod/services/TransactionalStore"
import * as TwoPhaseCommit from "synod/services/TwoPhaseCommit"
import * as Storage from "synod/storage/Storage"
import { temporaryFolder } from "../../harness/Machine.js"
import type { Started } from "../../harness/Suite.js"
import { closedLoop, keyOf, keys, percentiles } from "./transfers.js"

const ground = (directory: string) => Layer.merge(Storage.layerFile({ directory }), Network.layerMemory())

const round = (n: number, inFlight: number) =>
  Effect.gen(function*() {
    const [left, right] = [
      yield* TransactionalStore.make({ node: "bench", name: "left" }),
      yield* TransactionalStore.make({ node: "bench", name: "right" })
    ]
    const options = { node: "bench", nodes: ["bench"], participants: [left, right] }
    const commit = Context.get(yield* Layer.build(TwoPhaseCommit.layer(options)), TwoPhaseCommit.TwoPhaseCommit)
    const fork = Effect.runCallbackWith(yield* Effect.context<never>())
    const measured = yield* Effect.promise(() =>
      closedLoop(n, inFlight, (i, done) => {
        const add = [{ _tag: "Add", key: keyOf(i), amount: 1 } as const]
        const work = [TwoPhaseCommit.enlist(left, add), TwoPhaseCommit.enlist(right, add)]
        fork(commit.run(work), {
          onExit: (exit) =>
            exit._tag === "Success" && exit.value._tag === "Committed" ? done() : done(new Error(JSON.stringify(exit)))
        })
      })
    )
    // reads wait for what is still being committed
    const all = Array.from({ length: keys }, (_, i) => keyOf(i))
    const sums = yield* Effect.forEach(
      [left, right],
      (store) =>
        Effect.map(
          store.getAll(all),
          (values) => values.reduce((sum, value) => sum + Number(Option.getOrElse(value, () => "0")), 0)
        )
    )
    return {
      operations: n,
      checksum: sums.join(" "),
      wallSeconds: measured.seconds,
      latency: percentiles(measured.latencies)
    }
  })

export const startSynod = (inFlight: number) => (): Promise<Started> =>
  Promise.resolve({
    run: async (n) => {
      const directory = temporaryFolder("commit")
      try {
        return await round(n, inFlight).pipe(Effect.scoped, Effect.provide(ground(directory)), Effect.runPromise)
      } finally {
        rmSync(directory, { recursive: true })
      }
    }
  })
