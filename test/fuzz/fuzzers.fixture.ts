/** The thread of the fuzzers. It runs one for each message, and replies with the verdicts or with the broken law. */
import * as Effect from "effect/Effect"
import * as References from "effect/References"
import { parentPort } from "node:worker_threads"
import { backups } from "./backups.js"
import { frames } from "./frames.js"
import { routes, sockets } from "./gateway.js"
import type { Judge } from "./inputs.js"
import { run } from "./inputs.js"
import { journals } from "./journals.js"
import { messages } from "./messages.js"
import { requests, twins } from "./requests.js"

const fuzzers = {
  backups: Effect.succeed(backups),
  frames: Effect.succeed(frames),
  journals,
  messages: Effect.succeed(messages),
  requests,
  routes,
  sockets,
  twins
}

export interface Order {
  readonly name: keyof typeof fuzzers
  readonly seed: number
  readonly count: number
}

parentPort!.on("message", ({ count, name, seed }: Order) =>
  Effect.gen(function*() {
    const judge: Judge = yield* fuzzers[name]
    return yield* Effect.promise(() => run(judge, seed, count))
  }).pipe(Effect.scoped, Effect.provideService(References.MinimumLogLevel, "Error"), Effect.runPromise)
    .catch(String).then((result) => parentPort!.postMessage(result, [])))
