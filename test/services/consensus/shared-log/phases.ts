/**
 * Breaks the connection to an engine once, at each possible request, and checks that nothing is lost or written twice.
 */
import { expect } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as Net from "node:net"
import { SharedLog } from "synod/services/consensus/SharedLog"
import type { LogError } from "synod/services/consensus/SharedLogError"
import { at } from "../../../network/support.js"
import { readAll } from "./laws.js"

const bytes = (text: string) => new TextEncoder().encode(text)

/**
 * A proxy of the engine that counts the requests. At one of them it breaks the connection, instead of passing on the
 * request or its answer.
 */
const breaking = (target: number, sends: number, isExecuted: boolean) =>
  Effect.map(
    Effect.acquireRelease(
      Effect.callback<{ readonly server: Net.Server; readonly sent: () => number }>((resume) => {
        let sent = 0
        const server = Net.createServer((client) => {
          const engine = Net.connect(at(target))
          let isDoomed = false
          const end = () => {
            client.destroy()
            engine.destroy()
          }
          client.on("error", end).on("close", end).on("data", (request) => {
            isDoomed ||= ++sent === sends
            if (isDoomed && !isExecuted) end()
            else engine.write(request)
          })
          engine.on("error", end).on("close", end).on("data", (answer) => {
            if (isDoomed) end()
            else client.write(answer)
          })
        })
        server.listen(0, "127.0.0.1", () => resume(Effect.succeed({ server, sent: () => sent })))
      }),
      ({ server }) => Effect.sync(() => void server.close())
    ),
    ({ sent, server }) => ({ port: (server.address() as Net.AddressInfo).port, sent })
  )

/** Repeats the operation only after temporary errors. */
const again = <A, E extends { readonly _tag: string }, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.retry(effect, { times: 5, while: ({ _tag }) => _tag === "LogUnavailable" })

/** Uses all operations of a log. Returns the number of requests. */
const use = (
  target: number,
  connect: (port: number) => Layer.Layer<SharedLog, LogError>,
  sends: number,
  isExecuted: boolean
): Effect.Effect<number, unknown, Scope.Scope> =>
  Effect.gen(function*() {
    const { port, sent } = yield* breaking(target, sends, isExecuted)
    const service = Context.get(yield* again(Layer.build(connect(port))), SharedLog)
    const log = yield* again(service.open(`use ${sends}`))
    const confirmed: Array<string> = []
    const possible: Array<string> = []
    const append = (data: string): Effect.Effect<void, LogError> =>
      Effect.flatMap(Effect.result(log.append([bytes(data)])), (answer) => {
        if (Result.isSuccess(answer)) confirmed.push(data)
        else if (Result.merge(answer)._tag === "LogOutcomeUnknown") possible.push(data)
        else return Result.merge(answer)._tag === "LogUnavailable" ? append(data) : Result.merge(answer)
        return Effect.void
      })
    yield* append("1")
    yield* Effect.scoped(Effect.andThen(log.campaign("a"), append("2")))
    yield* append("3")
    const found = (yield* again(readAll(log))).map(([, data]) => data)
    expect(found.filter((data) => !possible.includes(data))).toEqual(confirmed)
    expect(new Set(found).size).toBe(found.length)
    const position = yield* again(log.head)
    yield* again(log.snapshot.save({ position, pieces: Stream.make(bytes("all")) }))
    yield* again(log.compact(position))
    const kept = yield* again(
      Effect.flatMap(log.snapshot.load, (snapshot) => Stream.runCollect(Option.getOrThrow(snapshot).pieces))
    )
    expect(Array.from(kept, (piece) => new TextDecoder().decode(piece))).toEqual(["all"])
    return sent()
  })

/**
 * Repeats these operations, and breaks the connection at every second request, each in its own run. In every other run
 * the engine has executed the request.
 */
export const everyPhase = (target: number, connect: (port: number, use: string) => Layer.Layer<SharedLog, LogError>) =>
  Effect.gen(function*() {
    const run = (sends: number) =>
      Effect.scoped(use(target, (port) => connect(port, `use ${sends}`), sends, sends % 4 === 1))
    const count = yield* run(0)
    expect(count).toBeGreaterThan(15)
    const phases = Array.from({ length: Math.ceil(count / 2) }, (_, i) => 2 * i + 1)
    yield* Effect.forEach(phases, run, { concurrency: 20, discard: true })
  })
