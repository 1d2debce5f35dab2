/**
 * How requests reach an endpoint. `gateway.ts` and `grpc.ts` implement it.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import type * as Stream from "effect/Stream"
import * as Microtask from "../../../../../fibers/Microtask.js"
import type { Encode, Method } from "./messages.js"

export interface Call {
  readonly method: Method
  /** One message, or several for a watch. */
  readonly messages: (encode: Encode) => ReadonlyArray<object>
}

export interface Request extends Call {
  readonly endpoint: string
  readonly token: string | undefined
}

export interface Answer {
  /** As the gateway has it: 200 for a success. */
  readonly status: number
  /** The message of a success. Undefined if the answer is something else. */
  readonly message?: object | undefined
  /** What an answer without a message says. */
  readonly text: string
}

/** The status for each code of gRPC. All other codes mean that the outcome is unknown. */
const statuses: { readonly [code: number]: number } = { 3: 400, 5: 404, 7: 403, 8: 429, 9: 400, 11: 400, 16: 401 }

export const errorAnswer = (code: number, text: string): Answer => ({ status: statuses[code] ?? 503, text })

/** Whether the text of an answer is from etcd, and not from a proxy or a library. */
export const isOfEtcd = (text: string): boolean => /^(etcdserver|auth):/.test(text)

/** With users, the gateway refuses every client whose certificate has a name. */
export const refusesCertificate = ({ text }: Answer): boolean => text.startsWith("CommonName of client")

/** Calls back once. Returns a function that ends the request with a `Late`. */
export type Start = (
  request: Request,
  timeoutMillis: number,
  onDone: (exit: Exit.Exit<Answer, unknown>) => void
) => () => void

export interface Transport {
  /** `send` without a fiber. */
  readonly start?: Start
  /** Fails with the client's own error, or with a `Late`. */
  readonly send: (request: Request, timeoutMillis: number) => Effect.Effect<Answer, unknown>
  /** The answers to a watch. */
  readonly stream: (request: Request) => Stream.Stream<Answer, unknown>
}

export interface DirectTransport extends Transport {
  readonly start: Start
}

export const direct = (start: Start, stream: Transport["stream"]): DirectTransport => ({
  start,
  send: (request, timeoutMillis) => Microtask.callback((resume) => Effect.sync(start(request, timeoutMillis, resume))),
  stream
})

/** No answer came in time. */
export class Late extends Error {
  override message = "no answer in time"
}
