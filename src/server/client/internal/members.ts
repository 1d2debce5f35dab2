/**
 * The members that a client knows. It uses one of them, and changes to the next one if that member cannot serve.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as HttpClient from "effect/http/HttpClient"
import type { HttpClientError } from "effect/http/HttpClientError"
import * as HttpClientRequest from "effect/http/HttpClientRequest"
import * as Redacted from "effect/Redacted"
import * as Schedule from "effect/Schedule"
import { isExposed } from "../../../core/internal/exposure.js"
import * as Durations from "../../../time/Durations.js"
import { InvalidEndpoint, OutcomeUnknown, Unauthorized, Unavailable } from "../ClientError.js"
import type { Foreign, Settled } from "./failures.js"
import { incurable, isRetryable, isTlsFailure, settle, unknown, wasClosed } from "./failures.js"
import { encodeError, transportError } from "./httpErrors.js"
import { apiOf } from "./requests.js"

/** One request may take this long. By default a member itself answers earlier. */
export const requestMillis = 6_000

/** One member. `http` requests the batches and the streams, which `api` does not. Its paths begin with a slash. */
export interface Member {
  readonly url: string
  readonly api: ReturnType<typeof apiOf>
  readonly http: HttpClient.HttpClient
}

/** How to ask a member. */
export interface Asking {
  /** Whether the operation may be executed twice. */
  readonly isRepeatable: boolean
  /** How long one request may take. */
  readonly limitMillis?: number | undefined
}

/** The error of a request that takes too long. */
export const late = ({ url }: Member): OutcomeUnknown => unknown("Timeout", `${url} did not answer in time`)

export class Members {
  private at = 0
  /** The member at which each TLS handshake has failed. */
  private readonly origins = new WeakMap<object, Member>()

  /**
   * The other members are tried quickly. After that the pauses are longer, because the cluster may be electing a
   * leader.
   */
  private readonly schedule: Schedule.Schedule<unknown>

  constructor(readonly all: ReadonlyArray<Member>, readonly timeoutMillis: number) {
    this.schedule = Schedule.min([Schedule.exponential("10 millis"), Schedule.spaced("500 millis")]).pipe(
      Schedule.upTo({ duration: timeoutMillis })
    )
  }

  get current(): Member {
    return this.all[this.at]!
  }

  /** Changes to the next member, unless another operation has already done so. */
  leave(member: Member): void {
    if (member === this.current) this.at = (this.at + 1) % this.all.length
  }

  /** Asks one member once. */
  readonly once = <A, E>(
    ask: (member: Member) => Effect.Effect<A, E | Foreign>,
    limitMillis = requestMillis
  ): Effect.Effect<A, Settled<E>> =>
    Effect.suspend(() => {
      const member = this.current
      return ask(member).pipe(
        Effect.timeoutOrElse({ duration: limitMillis, orElse: () => Effect.fail(late(member)) }),
        Effect.mapError((error) => this.failed<E>(member, error))
      )
    })

  /** Changes to the next member if this one cannot serve. Returns the error as the contract has it. */
  failed<E>(member: Member, error: E | Foreign | OutcomeUnknown): Settled<E> {
    const settled = settle<E | OutcomeUnknown>(member.url, error)
    if (settled instanceof OutcomeUnknown || settled instanceof Unavailable) this.leave(member)
    if (isTlsFailure(settled)) this.origins.set(settled, member)
    return settled
  }

  /** Asks the members until one of them answers. */
  readonly ask = <A, E>(
    ask: (member: Member) => Effect.Effect<A, E | Foreign>,
    { isRepeatable, limitMillis }: Asking
  ): Effect.Effect<A, Settled<E>> => this.persist(this.once(ask, limitMillis), isRepeatable)

  /**
   * Asks for a change that may be executed twice. If an attempt has an unknown outcome and the last one fails without
   * execution, the outcome is still unknown.
   */
  readonly askForChange = <A, E>(
    ask: (member: Member) => Effect.Effect<A, E | Foreign>,
    limitMillis?: number
  ): Effect.Effect<A, Settled<E>> =>
    Effect.suspend(() => {
      let doubt: OutcomeUnknown | undefined
      const noting = Effect.mapError(this.once(ask, limitMillis), (error) => {
        if (error instanceof OutcomeUnknown) doubt = error
        return error
      })
      return Effect.mapError(
        this.persist(noting, true),
        (error) => error instanceof Unavailable ? doubt ?? error : error
      )
    })

  /** Repeats an operation as long as it may be repeated and its time is not over. */
  readonly persist = <A, E>(operation: Effect.Effect<A, E>, isRepeatable: boolean): Effect.Effect<A, E> =>
    Effect.catchIf(
      operation,
      (error) => isRetryable(error, isRepeatable),
      () => this.again(operation, isRepeatable)
    )

  /** Repeats an operation that has failed. It gives up early if TLS has failed at every member. */
  readonly again = <A, E>(operation: Effect.Effect<A, E>, isRepeatable: boolean): Effect.Effect<A, E> =>
    Effect.suspend(() => {
      const refusing = new Set<Member | undefined>()
      const mayPass = (error: E): boolean => {
        if (isTlsFailure(error) && refusing.add(this.origins.get(error)).size >= this.all.length) incurable.add(error)
        return isRetryable(error, isRepeatable)
      }
      return Durations.steadily(Effect.retry(operation, { while: mayPass, schedule: this.schedule }))
    })
}

export interface MembersOptions {
  readonly endpoints: ReadonlyArray<string>
  readonly token?: Redacted.Redacted | undefined
  readonly insecurePlainHttp?: boolean | undefined
  readonly timeoutMillis: number
}

/** A token that cannot be a header fails each request before it is sent. The error does not show the token. */
const withToken = (http: HttpClient.HttpClient, token: string): HttpClient.HttpClient => {
  if (/^[\t\x20-\x7e\x80-\xff]*$/.test(token)) return HttpClient.mapRequest(http, HttpClientRequest.bearerToken(token))
  const cause = new Unauthorized({
    executed: false,
    message: "the token is malformed: a token has printable ASCII characters and no spaces; nothing was executed"
  })
  return HttpClient.mapRequestEffect(http, (request) => Effect.fail(encodeError(request, cause)))
}

/**
 * Sends nothing else before a member has answered one harmless request. A member that refuses the certificate of a
 * client only closes the connection, and the outcome of a write would be unknown.
 */
const afterGreeting = (http: HttpClient.HttpClient, url: string): HttpClient.HttpClient => {
  let hasAnswered = false
  const isLost = (error: HttpClientError): boolean => settle<never>(url, error) instanceof OutcomeUnknown
  const greeting = http.get(`${url}/health/live`).pipe(
    Effect.flatMap((response) => Effect.ignore(response.text)),
    // a client of the application may filter by status
    Effect.catchIf((error) => error.response !== undefined, () => Effect.void),
    Effect.retry({ while: isLost, times: 2 }), // a member that has just died refuses the next connection
    Effect.map(() => hasAnswered = true),
    Effect.mapError((error) => {
      if (!isLost(error)) return error
      // browsers name no cause, not even for a member that is down
      const cause = wasClosed(error.cause)
        ? {
          code: "ERR_CLIENT_CERTIFICATE",
          message: "it closes each connection, as it does without a valid client certificate"
        }
        : { code: "ERR_NO_GREETING", message: "the network or a certificate has failed" }
      return transportError(error.request, Object.assign(new Error(), cause))
    })
  )
  return HttpClient.transform(http, (response) => hasAnswered ? response : Effect.andThen(greeting, response))
}

export const make = (
  { endpoints, insecurePlainHttp, timeoutMillis, token }: MembersOptions
): Effect.Effect<Members, InvalidEndpoint, HttpClient.HttpClient> =>
  Effect.gen(function*() {
    const given = yield* HttpClient.HttpClient
    const http = token === undefined ? given : withToken(given, Redacted.value(token).trim())
    const members = yield* Effect.forEach(
      endpoints.length === 0 ? [""] : endpoints,
      (endpoint) =>
        Effect.gen(function*() {
          const parsed = URL.canParse(endpoint) ? new URL(endpoint) : undefined
          if (parsed === undefined || !/^https?:$/.test(parsed.protocol)) {
            return yield* new InvalidEndpoint({ endpoint })
          }
          if (token !== undefined && isExposed(parsed) && insecurePlainHttp !== true) {
            return yield* new InvalidEndpoint({ endpoint, exposesToken: true })
          }
          const url = endpoint.replace(/\/+$/, "")
          const checked = parsed.protocol === "https:" ? afterGreeting(http, url) : http
          const own = HttpClient.mapRequest(checked, HttpClientRequest.prependUrl(url))
          return { url, api: apiOf(own), http: own }
        })
    )
    return new Members(members, timeoutMillis)
  })
