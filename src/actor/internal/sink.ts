/** An actor as a Sink. */
import * as Effect from "effect/Effect"
import * as Sink from "effect/Sink"
import * as Microtask from "../../fibers/Microtask.js"
import { ActorTerminated } from "../ActorError.js"
import type { Reason } from "../DeathWatch.js"
import type { Cell } from "./Cell.js"
import { RemoteRef } from "./remote/RemoteRef.js"
import { systemOf } from "./SystemImpl.js"
import type { Tagged } from "./types.js"

export const sinkOf = (cell: Cell): Sink.Sink<void, Tagged, never, ActorTerminated> =>
  Sink.unwrap(Effect.gen(function*() {
    const system = systemOf(cell)
    const end = yield* Microtask.forkScoped(Effect.interruptible(system.await(cell)))
    const fail = (reason: Reason) => Effect.fail(new ActorTerminated({ address: cell.address, reason }))
    const check = () => {
      const exit = end.pollUnsafe()
      if (exit?._tag === "Success") return fail(exit.value.reason)
      return cell.accepting === false ? fail(cell.terminated?.reason ?? { _tag: "Stopped" }) : undefined
    }
    const send = (message: Tagged) => {
      const { deadLetters } = system.counters
      const wait = cell.offer(message)
      if (wait !== undefined) return Effect.flatMap(wait, () => check() ?? Effect.void)
      const isCutOff = system.counters.deadLetters !== deadLetters && cell instanceof RemoteRef && !cell.isReachable
      return isCutOff ? fail({ _tag: cell.isOwn ? "NotFound" : "NodeLost" }) : Effect.void
    }
    return Sink.forEach((message: Tagged) => Effect.suspend(() => check() ?? send(message)))
  }))
