/** A member whose state differs from that of the majority halts while its disk is slow. */
import { Context, Effect, Latch, Schema } from "effect"
import { ReplicatedStateMachine, Storage } from "synod"
import { expect } from "vitest"
import { it } from "../../../simulated.js"
import { changing } from "../../layers.js"
import { quiet } from "../../support.js"
import { cluster, memory } from "./upgrade/upgrades.js"

const sum = (factor) =>
  ReplicatedStateMachine.machine("sum", {
    command: Schema.Int,
    result: Schema.Void,
    state: Schema.Int,
    initial: 0,
    isInitialFixed: true, // its batches have no digests, so the comparison of states finds the difference
    apply: (total, by) => [total + factor * by, undefined]
  })

for (const [closing, stopAfter] of [[3, 1], [10, 7], [30, 40]]) {
  it.sim(
    `its data stay refused if they take ${closing} seconds to close, and it is stopped after ${stopAfter}`,
    { seeds: 1, allowsDefect: () => true },
    quiet(Effect.scoped(Effect.gen(function*() {
      const [{ ground }, isClosing] = [yield* memory, yield* Latch.make()]
      const slowly = Effect.addFinalizer(() => Effect.andThen(isClosing.open, Effect.sleep(1_000 * closing)))
      const slow = (context) => {
        const storage = Context.get(context, Storage.Storage)
        const open = (whose) => Effect.tap(storage.open(whose), whose.journal === "sum" ? slowly : Effect.void)
        return Context.add(context, Storage.Storage, { ...storage, open })
      }
      const nodes = yield* cluster("Raft", (node) => node === "c" ? changing(ground(), slow) : ground())
      for (const node of ["a", "b", "c"]) yield* nodes.start(node, sum(node === "c" ? 100 : 1))
      yield* Effect.all([nodes.at("a").propose(1), isClosing.await, Effect.sleep(1_000 * stopAfter)])
      if (stopAfter > 5) expect((yield* nodes.at("c").status).role).toBe("stopped")
      expect((yield* Effect.flip(nodes.restart("c", sum(1)))).message).toContain("its state differs")
    })))
  )
}
