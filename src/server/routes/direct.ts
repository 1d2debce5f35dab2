/**
 * The routes of the store without a fiber and a Schema for each request, which would cost ten times as much
 * as the rest of a request.
 *
 * Paths, queries and statuses come from the API. Unusual requests are left to the routes of `../http/server.ts`, which give the
 * reason for a refusal. Both give the same bytes for requests that both can serve
 * (`test/server/ServerTwins.live.test.ts`).
 */
import * as Cause from "effect/Cause"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { Buffer } from "node:buffer"
import type * as Http from "node:http"
import { statusOf } from "../../cluster/contract/Annotations.js"
import * as Api from "../../cluster/contract/api.js"
import type { Answer } from "../../cluster/http/answer.js"
import { entryOf } from "../../protocols/key-value/Entries.js"
import type { Command, Result as Applied } from "../../protocols/key-value/KeyValue.js"
import type { OutcomeUnknown, Unavailable } from "../../services/consensus/ReplicatedStateMachine.js"
import type { KeyValueService } from "../../services/key-value/KeyValue.js"
import { comparisonOf, failure, maxComparisonBytes, unreadable } from "../http/refusals.js"
import { readText } from "../http/requestBody.js"
import type { RequestGate } from "../http/requestGate.js"
import { hasBody, objectionTo } from "../http/requestTerms.js"
import type { ExecuteBatch } from "./batch.js"
import { maxBodyBytes } from "./batch.js"

/** A request with a valid path and query. */
interface Asked {
  readonly key: string
  readonly query: Query
  readonly request: Http.IncomingMessage
  readonly answer: Answer
}

type Query = typeof Api.Reading.Type

type Handler = (asked: Asked) => void

/** Serves a request to the store. Returns false if it leaves the request to others. */
export type Serve = (request: Http.IncomingMessage, answer: Answer) => boolean

export const make = (
  { replica }: KeyValueService,
  maxValueBytes: number,
  gate: RequestGate,
  executeBatch: ExecuteBatch
): Serve => {
  const together = gathering()
  const propose = ({ answer, query }: Asked, command: Command, onResult: (result: Applied) => void): void =>
    together(answer.guard(() =>
      replica.unsafePropose(
        command,
        answer.guard((outcome) => Exit.isSuccess(outcome) ? onResult(outcome.value) : fail(answer, outcome.cause)),
        query.timeout
      )
    ))
  const withText = ({ answer, request }: Asked, maxBytes: number, onText: (text: string) => void): void =>
    readText(request, maxBytes, answer.guard(onText), (why) => refuse(answer, unreadable(why, maxValueBytes)))

  const handlers: { readonly [name: string]: Handler } = {
    get: ({ answer, key, query }) =>
      together(answer.guard(() =>
        replica.unsafeRead(
          (store) => entryOf(store, key),
          answer.guard((outcome) => {
            if (Exit.isFailure(outcome)) fail(answer, outcome.cause)
            else if (outcome.value === undefined) absent(answer, { ...notFound, key })
            else found(answer, outcome.value)
          }),
          query.level,
          query.timeout
        )
      )),
    put: (asked) =>
      withText(asked, maxValueBytes, (value) => {
        const { answer, key } = asked
        propose(asked, { _tag: "Put", key, value }, () => written(answer, { key }))
      }),
    delete: (asked) => {
      const { answer, key } = asked
      propose(asked, { _tag: "Delete", key }, ({ applied }) => deleted(answer, { key, existed: applied }))
    },
    cas: (asked) =>
      withText(asked, maxComparisonBytes(maxValueBytes), (body) => {
        const { answer, key } = asked
        const comparison = comparisonOf(body, maxValueBytes)
        if (Result.isFailure(comparison)) return refuse(answer, comparison.failure)
        const { expected, value } = comparison.success
        propose(
          asked,
          { _tag: "CompareAndSet", key, from: expected ?? undefined, to: value },
          ({ applied, previous }) => compared(answer, { key, written: applied, found: previous ?? null })
        )
      })
  }
  const routes = new Map(
    Object.entries(Api.store.routes).map(([name, route]) => {
      const [before, after] = route.url.split(":key")
      const handle = handlers[name]
      if (before !== prefix || after === undefined || handle === undefined) {
        throw new Error(`no direct route for ${name}`)
      }
      return [`${route.method}${after}`, { handle, queryOf: queryOf(route.urlParams) }]
    })
  )

  const batch = batching(executeBatch, maxValueBytes, together)

  const serve: Serve = (request, answer) => {
    const target = request.url ?? ""
    if (request.method !== "GET" && objectionTo(request.headers) !== undefined) return false
    if (request.method === "DELETE" && hasBody(request.headers)) return false
    if (target === batchPath && request.method === "POST" && gate.isOpenTo(request)) {
      gate.enter(request.method, answer)
      batch(request, answer)
      return true
    }
    if (!target.startsWith(prefix)) return false
    const mark = target.indexOf("?")
    const end = mark < 0 ? target.length : mark
    const slash = target.indexOf("/", prefix.length)
    const keyEnd = slash < 0 || slash > end ? end : slash
    const route = routes.get(`${request.method}${target.slice(keyEnd, end)}`)
    const key = keyOf(target.slice(prefix.length, keyEnd))
    if (route === undefined || key === undefined) return false
    const query = mark < 0 ? noQuery : route.queryOf(target.slice(mark))
    if (query === undefined || !gate.isOpenTo(request)) return false
    gate.enter(request.method!, answer)
    route.handle({ key, query, request, answer })
    return true
  }
  return (request, answer) => {
    try {
      return serve(request, answer)
    } catch (error) {
      answer.fail(Cause.die(error))
      return true
    }
  }
}

/** Serves a batch without a query. */
const batching =
  (executeBatch: ExecuteBatch, maxValueBytes: number, together: ReturnType<typeof gathering>) =>
  (request: Http.IncomingMessage, answer: Answer): void =>
    readText(
      request,
      maxBodyBytes(maxValueBytes),
      (body) =>
        together(answer.guard(() =>
          executeBatch(
            body,
            request.headers as Record<string, string>,
            undefined,
            answer.guard((outcome) => {
              if (Result.isFailure(outcome)) return refuse(answer, outcome.failure)
              const { body, contentType } = outcome.success
              respond(answer, executed, JSON.stringify(body), contentType)
            })
          )
        )),
      (why) => refuse(answer, unreadable(why, maxValueBytes))
    )

/**
 * Collects the requests of one turn of the event loop, and runs them together at its end. The replica then makes one
 * log entry for all commands, and serves all reads with one round of messages.
 */
const gathering = (): (ask: () => void) => void => {
  let waiting: Array<() => void> = []
  const run = (): void => {
    const all = waiting
    waiting = []
    for (const ask of all) ask()
  }
  return (ask) => {
    if (waiting.push(ask) === 1) setImmediate(run)
  }
}

const prefix = "/kv/"
const batchPath = Api.batches.routes.execute.url

const noQuery: Query = {}

/** Returns the key, or undefined if the API refuses it. */
const keyOf = (segment: string): string | undefined => {
  if (segment.includes("#")) return undefined
  try {
    const key = segment.includes("%") ? decodeURIComponent(segment) : segment
    return Api.isKey(key) ? key : undefined
  } catch {
    return undefined
  }
}

/** Returns the query, or undefined if the API refuses it, or a name is unknown or repeated. */
const queryOf = (schema: typeof Api.Reading | typeof Api.Deadline): (text: string) => Query | undefined => {
  const decode = Schema.decodeUnknownOption(schema as typeof Api.Reading, { onExcessProperty: "error" })
  return (text) => {
    const pairs = [...new URLSearchParams(text)]
    const record = Object.fromEntries(pairs)
    return Object.keys(record).length === pairs.length ? Option.getOrUndefined(decode(record)) : undefined
  }
}

const respond = (answer: Answer, status: number, body: string, contentType = "application/json"): void => {
  if (answer.destroyed) return // the client has left
  const bytes = Buffer.byteLength(body)
  answer.writeHead(status, { "content-type": contentType, "content-length": bytes })
  answer.end(body, bytes === body.length ? "latin1" : "utf8") // ASCII is written faster as Latin-1
}

/** Sends a response of the API, given in its encoded form. */
const as = <S extends Schema.Codec<unknown, unknown>>(schema: S) => {
  const status = statusOf(schema)
  return (answer: Answer, body: S["Encoded"]): void => respond(answer, status, JSON.stringify(body))
}

const found = as(Api.Found)
const written = as(Api.Written)
const deleted = as(Api.Deleted)
const compared = as(Api.Compared)
const executed = statusOf(Api.Outcomes)
const absent = as(Api.KeyNotFound)

/** It has its fields in the order in which the Schema writes them. */
const notFound = Schema.encodeSync(Api.KeyNotFound)(new Api.KeyNotFound({ key: "" }))

const Refusal = Schema.Union([Api.BadRequest, Api.TooLarge, Api.NotExecuted, Api.MaybeExecuted])
const encodeRefusal = Schema.encodeSync(Refusal)

const refuse = (answer: Answer, refusal: typeof Refusal.Type): void => {
  const schema = Refusal.members.find((member) => refusal instanceof member)!
  respond(answer, statusOf(schema), JSON.stringify(encodeRefusal(refusal)))
}

const fail = (answer: Answer, cause: Cause.Cause<Unavailable | OutcomeUnknown>): void => {
  const error = Cause.findErrorOption(cause)
  if (Option.isSome(error)) refuse(answer, failure(error.value))
  else answer.fail(cause)
}
