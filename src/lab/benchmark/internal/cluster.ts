/** The place `cluster`: this process calls a running cluster, with the usual settings such as `SYNOD_PEERS`. */
import * as Effect from "effect/Effect"
import { buildFresh } from "../../../fibers/Instances.js"
import { interrupt } from "../../../fibers/resumption.js"
import type { Variant } from "./definition.js"
import { failed, type Open } from "./Target.js"

/** Returns why a benchmark cannot run on a cluster, with the remedy. */
export const obstacleOf = (variants: ReadonlyArray<Variant>): string | undefined => {
  if (variants.some(({ kind }) => kind === "protocol")) {
    return "a protocol has no running cluster to call: run it on processes or on the simulator"
  }
  if (variants.some(({ caller }) => caller === undefined)) {
    return "a benchmark of a running cluster needs the option caller, such as ActorNode.layerCaller([Counter])"
  }
  if (variants.some(({ faults }) => faults.length > 0)) {
    return "a benchmark causes no faults in a running cluster: remove the option faults, or run it on processes"
  }
  if (new Set(variants.map(({ nodes }) => nodes.join())).size > 1) {
    return "a benchmark cannot change the nodes of a running cluster: remove these variants, or run it on processes"
  }
  return undefined
}

export const open: Open = (variant) =>
  Effect.gen(function*() {
    const services = yield* Effect.mapError(
      buildFresh(variant.caller!), // `obstacleOf` has checked it
      (cause) => new Error(`the caller could not start: ${String(cause)}`, { cause })
    )
    const fork = Effect.runForkWith(yield* Effect.provide(Effect.context<unknown>(), services))
    return {
      begin: (n, onEnd) => {
        const fiber = fork(Effect.suspend(() => variant.operation(n)))
        // the fiber may have ended already
        queueMicrotask(() =>
          fiber.addObserver((exit) =>
            onEnd(exit._tag === "Success" ? { _tag: "Done", result: exit.value } : failed(exit.cause))
          )
        )
        return () => interrupt(fiber)
      },
      inject: () => Effect.fail(new Error("a benchmark causes no faults in a running cluster")),
      usage: Effect.succeed({})
    }
  })
