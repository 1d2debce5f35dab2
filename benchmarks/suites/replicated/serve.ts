/**
 * A member with the key-value service, which is asked by its synchronous functions.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as KeyValue from "synod/services/KeyValue"
import { callAll } from "./fibers.js"
import { type Answer, type Asked, host, type Place } from "./host.js"
import { closedLoop, keyOf, valueOf } from "./workload.js"

const open = Effect.map(KeyValue.KeyValue, (store) => {
  const { replica } = store
  const put = (key: string, value: string, done: (exit: Exit.Exit<unknown, Error>) => void): void =>
    replica.unsafePropose({ _tag: "Put", key, value }, done)

  /** The callers live in this process: no client protocol and no second network hop. */
  const embedded = async (n: number, inFlight: number, round: number): Promise<string> => {
    const { latency, wallSeconds } = await closedLoop(
      n,
      inFlight,
      (i, done) =>
        put(
          keyOf(i),
          valueOf(round, i),
          (exit) => Exit.isSuccess(exit) ? done() : done(new Error(Cause.pretty(exit.cause)))
        )
    )
    return JSON.stringify({ seconds: wallSeconds, ...latency })
  }

  return (request: Asked, answer: Answer): void => {
    switch (request._tag) {
      case "Put":
        return put(request.key, request.value, (exit) => answer(Exit.map(exit, () => undefined)))
      case "Get":
        return replica.unsafeRead((store) => store.get(request.key), answer)
      case "Embedded":
        return void embedded(request.n, request.inFlight, request.round).then(
          (value) => answer(Exit.succeed(value)),
          (error: Error) => answer(Exit.fail(error))
        )
      case "Fibers":
        return void Effect.runFork(callAll(store, request.asked)).addObserver((exit) =>
          answer(Exit.map(exit, (called) => JSON.stringify(called)))
        )
    }
  }
})

/** The key-value store over an algorithm. */
export const serve = (place: Place, algorithm: Parameters<typeof host>[1]): void =>
  host(place, algorithm, KeyValue.KeyValue.layer, open)
