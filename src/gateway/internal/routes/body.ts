/** Reads the body of a call, within a size and a time. */
import type { HttpServerRequest } from "@effect/platform/HttpServerRequest"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { Buffer, isUtf8 } from "node:buffer"
import { Readable } from "node:stream"
import * as Durations from "../../../time/Durations.js"
import type { Failure } from "../rpc/group.js"
import { refusal } from "../server/failures.js"

const maxSeconds = 30

const incomplete = () => refusal("Invalid", `the body has not arrived completely within ${maxSeconds} seconds`)

const taken = () => refusal("Invalid", "the server has read the body before the gateway, and not with request.text")

const withheld = () => refusal("Invalid", "the server cannot read a body after the header Upgrade; use plain HTTP/1.1")

const tooLarge = (maxBytes: number) =>
  Effect.fail(refusal("TooLarge", `a message has at most ${maxBytes} bytes (maxMessageBytes)`))

/** An empty body is an empty object. */
export const readBody = (request: HttpServerRequest, maxBytes: number): Effect.Effect<string, Failure> =>
  // Node.js announces a request before it parses the rest of the packet
  Effect.flatMap(Effect.yieldNow(), () => {
    const { headers, source } = request
    const length = Number(headers["content-length"])
    if (length > maxBytes) return tooLarge(maxBytes)
    if (source instanceof Readable && length > 0 && source.readableLength === length) {
      const bytes: Buffer = source.read()
      source.resume()
      return textOf(bytes)
    }
    if (Reflect.get(Object(source), "upgrade") === true && (length > 0 || "transfer-encoding" in headers)) {
      // Node.js withholds such a body, and only Effect 4 recovers it
      const text = Effect.filterOrFail(Effect.mapError(request.text, withheld), (all) =>
        Buffer.byteLength(all) === length, withheld)
      return length > 0 ? inTime(text, incomplete) : Effect.failSync(withheld)
    }
    const isWeb = source instanceof Request
    if (length === 0 || (isWeb ? source.body === null : isEmpty(source))) {
      return Effect.succeed("{}")
    }
    // a middleware reads it to check the signature of a webhook
    if (isWeb ? source.bodyUsed : source instanceof Readable && source.readableDidRead) {
      return inTime(
        Effect.filterOrFail(Effect.mapError(request.text, taken), (text) =>
          text !== "", taken),
        taken
      )
    }
    return inTime(collect(request, maxBytes), incomplete)
  })

const isEmpty = (source: unknown): boolean =>
  source instanceof Readable && source.readableEnded && !source.readableDidRead

const inTime = (read: Effect.Effect<string, Failure>, late: () => Failure) =>
  Effect.raceFirst(read, Effect.zipRight(Durations.sleep(maxSeconds * 1_000), Effect.failSync(late)))

/** Discards a moderate excess, because to stop reading can close the connection before the refusal. */
const collect = (request: HttpServerRequest, maxBytes: number): Effect.Effect<string, Failure> => {
  let [bytes, size] = [Buffer.alloc(0), 0]
  // a piece is copied, because it can be a small view of a large buffer
  return Stream.runForEach(Stream.mapError(request.stream, incomplete), (piece) => {
    size += piece.length
    if (size > maxBytes) return size > 16 * maxBytes ? tooLarge(maxBytes) : Effect.void
    if (size > bytes.length) bytes = Buffer.concat([bytes], Math.min(2 * size, maxBytes))
    bytes.set(piece, size - piece.length)
    return Effect.void
  }).pipe(Effect.flatMap(() => size > maxBytes ? tooLarge(maxBytes) : textOf(bytes.subarray(0, size))))
}

const textOf = (bytes: Buffer): Effect.Effect<string, Failure> =>
  isUtf8(bytes) ? Effect.succeed(bytes.toString() || "{}") : Effect.fail(refusal("Invalid", "the body is not UTF-8"))
