/** A long answer. Its status waits for the first piece, so that a refusal arrives with its reason. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Response from "effect/http/HttpServerResponse"
import * as Queue from "effect/Queue"
import type { Scope } from "effect/Scope"
import * as Stream from "effect/Stream"
import * as Microtask from "../../../fibers/Microtask.js"
import type { Failure } from "../../contract/actors/api.js"

/** `produce` waits for the client at each piece, and ends with the Scope of the request. */
export const download = (
  contentType: string,
  produce: (emit: (piece: Uint8Array) => Effect.Effect<unknown>) => Effect.Effect<void, Failure>
): Effect.Effect<Response.HttpServerResponse, Failure, Scope> =>
  Effect.gen(function*() {
    const pieces = yield* Microtask.queue<Exit.Exit<Uint8Array | undefined, Failure>>({ capacity: 1 })
    yield* produce((piece) => Queue.offer(pieces, Exit.succeed(piece))).pipe(
      Effect.as(undefined),
      Effect.exit,
      Effect.flatMap((end) => Queue.offer(pieces, end)),
      Microtask.forkScoped
    )
    const next = Effect.flatten(Queue.take(pieces))
    const first = yield* next
    const rest = Stream.fromEffectRepeat(
      Effect.flatMap(next, (piece) => piece === undefined ? Cause.done() : Effect.succeed(piece))
    )
    return Response.stream(first === undefined ? Stream.empty : Stream.concat(Stream.succeed(first), rest), {
      contentType
    })
  })
