/**
 * Requests to an etcd cluster: they go to one endpoint as long as it answers, then to the next, with a token
 * that is renewed when etcd no longer knows it.
 *
 * Every request here may be executed twice without harm: it reads, or it compares first, or it writes the same again.
 * So a request whose answer was lost is repeated until its time is over.
 *
 * @internal
 */
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as Either from "effect/Either"
import * as Exit from "effect/Exit"
import * as Stream from "effect/Stream"
import type { Options } from "../../EtcdLog.js"
import { LogOutcomeUnknown, LogRefused, LogUnavailable } from "../../SharedLogError.js"
import { parseResult } from "./gateway.js"
import type { Txn, TxnResponse } from "./requests.js"
import { type Answer, type Request, type Transport, txnPath } from "./transport.js"

export const engine = "etcd"

/** A request without an answer. */
export class Unanswered extends Data.TaggedError("Unanswered")<{
  /** Whether etcd may have executed it, or may still. */
  readonly isSent: boolean
  /** An answer said that etcd has no space left. The write that fills it has this answer too, and is executed. */
  readonly isFull?: boolean | undefined
  readonly detail: string
  readonly cause?: unknown
}> {}

export const refusal = (reason: LogRefused["reason"], detail: string, cause?: unknown): LogRefused =>
  new LogRefused({ engine, reason, detail, ...(cause !== undefined && { cause }) })

export const unavailable = ({ cause, detail }: Pick<Unanswered, "cause" | "detail">): LogUnavailable =>
  new LogUnavailable({ engine, detail, ...(cause !== undefined && { cause }) })

export const unknownOr = (error: Unanswered): LogOutcomeUnknown | LogUnavailable =>
  error.isSent ? new LogOutcomeUnknown({ engine, detail: error.detail, cause: error.cause }) : unavailable(error)

export interface EtcdClient {
  /** Milliseconds of the monotonic clock. */
  readonly now: () => number
  readonly timeoutMillis: number
  readonly ask: <A>(path: string, body: unknown) => Effect.Effect<A, LogRefused | Unanswered>
  readonly txn: (txn: Txn) => Effect.Effect<TxnResponse, LogRefused | Unanswered>
  /**
   * `txn` without a fiber if the first try is answered. Then the argument of `onTried` is an `Exit`. Otherwise it is an
   * Effect that makes the other tries. Returns a function that ends the first try.
   */
  readonly tryTxn: (
    txn: Txn,
    onTried: (rest: Effect.Effect<TxnResponse, LogRefused | Unanswered>) => void
  ) => () => void
  /** The lines of an answer without an end. */
  readonly lines: (path: string, body: string) => Stream.Stream<string, unknown>
  readonly version: Effect.Effect<string, LogRefused | Unanswered>
  /**
   * Keeps sending requests to the member that leads, if its endpoint answers. The others would pass a write on to it,
   * and wait for it. Never ends.
   */
  readonly follow: Effect.Effect<never>
}

/** Errors of the system that come before anything is sent. */
const unsent = new Set(["ECONNREFUSED", "ENOTFOUND", "EAI_AGAIN", "EHOSTUNREACH", "ENETUNREACH"])
const trustProblem = /^(CERT_|ERR_TLS_CERT|SELF_SIGNED|DEPTH_ZERO|UNABLE_TO)/

/** The innermost error that has a code. */
const codeOf = (error: unknown): { readonly code: string; readonly message: string } | undefined => {
  if (!(error instanceof Error)) return undefined
  const inner = codeOf(error.cause)
  if (inner !== undefined) return inner
  return "code" in error && typeof error.code === "string" ? { code: error.code, message: error.message } : undefined
}

const firstPauseMillis = 20
const longestPauseMillis = 400

interface Settings {
  readonly user: Options["login"]
  readonly timeoutMillis: number
  readonly now: () => number
}

/** A try at one endpoint, with the token that it used. */
interface Try {
  readonly token: string | undefined
  readonly begun: number
  readonly answer: Effect.Effect<Answer, LogRefused | Unanswered>
}

/** Returns the functions that send a request to the current endpoint, and repeat it. */
const connect = (transport: Transport, endpoints: ReadonlyArray<string>, { now, timeoutMillis, user }: Settings) => {
  let current = 0
  let token: string | undefined
  const isLeaderUnsure = Effect.unsafeMakeLatch(true)
  const attemptMillis = timeoutMillis / 3

  const login = Effect.unsafeMakeSemaphore(1)

  const to = (request: Request, as: string | undefined): Request => ({
    ...request,
    url: endpoints[current % endpoints.length]! + request.url,
    token: as
  })
  const attempt = (request: Request, as: string | undefined): Effect.Effect<Answer, LogRefused | Unanswered> =>
    Effect.mapError(transport.send(to(request, as), attemptMillis), problemOf)
  const tryOf = (request: Request): Try => ({ token, begun: now(), answer: attempt(request, token) })

  /** A token in the place of a stale one. Requests that run at the same time share it. */
  const renew = (stale: string | undefined) =>
    Effect.suspend(() => {
      if (user === undefined) return Effect.fail(refusal("Authentication", "etcd requires a user and a password"))
      if (token !== stale) return Effect.void
      const credentials = { name: user.user, password: user.password }
      return Effect.flatMap(attempt(post("/v3/auth/authenticate", credentials), undefined), checked).pipe(
        Effect.map(({ text }) => void (token = (JSON.parse(text) as { readonly token: string }).token))
      )
    }).pipe(login.withPermits(1))

  /** One request to one endpoint, and once more if it only lacked a valid token. */
  const once = (request: Request, tried: Try) =>
    Effect.flatMap(tried.answer, (answer) =>
      lacksToken(answer)
        ? Effect.flatMap(Effect.zipRight(renew(tried.token), Effect.suspend(() => attempt(request, token))), checked)
        : checked(answer))

  const persist = (request: Request, made?: Try) =>
    Effect.gen(function*() {
      const first = made ?? tryOf(request)
      let isSent = false
      let isFull = false
      for (let tries = 1, pause = firstPauseMillis;; tries++) {
        const answer = yield* Effect.either(once(request, tries === 1 ? first : tryOf(request)))
        if (Either.isRight(answer)) return { ...answer.right, isRepeated: isSent || isFull }
        const error = answer.left
        if (error._tag === "LogRefused") {
          if (!isSent && !isFull) return yield* error
          return yield* new Unanswered({ isSent, isFull, detail: error.message, cause: error })
        }
        current++
        isLeaderUnsure.unsafeOpen()
        isSent ||= error.isSent
        isFull ||= error.isFull === true
        const isOver = now() - first.begun + pause + attemptMillis > timeoutMillis
        // what was never sent is not worth a wait: the caller knows better whether to try again
        if (isOver || (!isSent && tries >= endpoints.length)) {
          return yield* new Unanswered({ isSent, isFull, detail: error.detail, cause: error.cause })
        }
        if (tries % endpoints.length === 0) {
          yield* Effect.sleep(pause)
          pause = Math.min(2 * pause, longestPauseMillis)
        }
      }
    })

  const follow = Effect.gen(function*() {
    yield* isLeaderUnsure.await
    yield* isLeaderUnsure.close
    const leading = yield* leadingOf(transport, endpoints, token, attemptMillis)
    if (leading.includes(true) && !leading[current % endpoints.length]!) current = leading.indexOf(true)
  })

  /** Makes the first try without a fiber. */
  const start = transport.start &&
    ((request: Request, onDone: (exit: Exit.Exit<Answer, unknown>, made: Try) => void) => {
      const [used, begun] = [token, now()]
      return transport.start!(
        to(request, used),
        attemptMillis,
        (exit) => onDone(exit, { token: used, begun, answer: Effect.mapError(exit, problemOf) })
      )
    })

  return {
    persist,
    start,
    stream: (request: Request) => Stream.suspend(() => transport.stream(to(request, token))),
    doubtLeader: () => isLeaderUnsure.unsafeOpen(),
    follow: endpoints.length > 1 ? Effect.forever(follow) : Effect.never
  }
}

export const makeClient = (transport: Transport, endpoints: ReadonlyArray<string>, settings: Settings): EtcdClient => {
  const { doubtLeader, follow, persist, start, stream } = connect(transport, endpoints, settings)
  let termOfLeader: number | undefined
  const responseOf = (
    { isRepeated = false, result, text }: Answer & { readonly isRepeated?: boolean }
  ): TxnResponse => {
    const { found, revision, succeeded, term } = result ?? parseResult(text)
    if (term !== termOfLeader) {
      termOfLeader = term
      doubtLeader()
    }
    return { revision, term, succeeded, found, isRepeated }
  }
  const parsed = (answer: Answer): Exit.Exit<TxnResponse> => {
    try {
      return Exit.succeed(responseOf(answer))
    } catch (defect) {
      return Exit.die(defect)
    }
  }
  const txn = (txn: Txn) => Effect.map(persist(transaction(txn)), responseOf)
  return {
    now: settings.now,
    timeoutMillis: settings.timeoutMillis,
    follow,
    ask: <A>(path: string, body: unknown) => Effect.map(persist(post(path, body)), ({ text }) => JSON.parse(text) as A),
    txn,
    tryTxn: (asked, onTried) => {
      if (start === undefined) {
        onTried(txn(asked))
        return () => {}
      }
      const request = transaction(asked)
      return start(request, (exit, made) =>
        onTried(
          Exit.isSuccess(exit) && exit.value.status === 200
            ? parsed(exit.value)
            : Effect.map(persist(request, made), responseOf)
        ))
    },
    lines: (path, body) => Stream.splitLines(stream({ ...post(path, ""), body })),
    version: Effect.flatMap(persist({ ...post("/version", ""), method: "GET", body: "" }), ({ text }) =>
      Effect.try({
        try: () => String((JSON.parse(text) as { readonly etcdserver: unknown }).etcdserver),
        catch: () => refusal("Configuration", "the endpoint is not an etcd server")
      }))
  }
}

interface Status {
  readonly header?: { readonly member_id?: string }
  /** Missing during an election. */
  readonly leader?: string
}

/** For each endpoint, whether its member leads. */
const leadingOf = (
  transport: Transport,
  endpoints: ReadonlyArray<string>,
  token: string | undefined,
  timeoutMillis: number
): Effect.Effect<ReadonlyArray<boolean>> =>
  Effect.forEach(
    endpoints,
    (endpoint) =>
      transport.send({ ...post(`${endpoint}/v3/maintenance/status`, {}), token }, timeoutMillis).pipe(
        Effect.flatMap(({ text }) => Effect.try(() => JSON.parse(text) as Status)),
        Effect.map(({ header, leader }) => leader !== undefined && leader === header?.member_id),
        Effect.orElseSucceed(() => false)
      ),
    { concurrency: "unbounded" }
  )

const post = (path: string, body: unknown): Request => ({
  url: path,
  method: "POST",
  token: undefined,
  body: JSON.stringify(body)
})

const transaction = (body: Txn): Request => ({ url: txnPath, method: "POST", token: undefined, body })

const problemOf = (error: unknown): LogRefused | Unanswered => {
  const { code, message } = codeOf(error) ??
    { code: "", message: error instanceof Error ? error.message : String(error) }
  if (trustProblem.test(code)) {
    return refusal("Configuration", `the server's certificate is not trusted: ${message}`, error)
  }
  if (/alert/i.test(message)) {
    return refusal("Authentication", `etcd does not accept the certificate: ${message}`, error)
  }
  return new Unanswered({ isSent: !unsent.has(code), detail: message, cause: error })
}

const lacksToken = ({ status, text }: Answer): boolean =>
  status === 401 || (status === 400 && /user name is empty|revision of auth store is old/.test(text))

/** Fails with the error that an unsuccessful answer means. */
const checked = (answer: Answer): Effect.Effect<Answer, LogRefused | Unanswered> => {
  const { status, text } = answer
  if (status === 200) return Effect.succeed(answer)
  const detail = messageOf(text)
  if (/space exceeded/.test(detail)) return Effect.fail(new Unanswered({ isSent: false, isFull: true, detail }))
  if (/too large|larger than max|too many operations/.test(detail)) return Effect.fail(refusal("TooLarge", detail))
  switch (status) {
    case 400:
      return Effect.fail(refusal(/auth|user/.test(detail) ? "Authentication" : "Configuration", detail))
    case 401:
      return Effect.fail(refusal("Authentication", detail))
    case 403:
      return Effect.fail(refusal("Permission", detail))
    case 404:
      return Effect.fail(refusal("Version", `the endpoint does not serve etcd's API v3: ${detail}`))
    default:
      return Effect.fail(new Unanswered({ isSent: true, detail }))
  }
}

const messageOf = (text: string): string => {
  try {
    const { error } = JSON.parse(text) as { readonly error?: unknown }
    return typeof error === "string" ? error : text
  } catch {
    return text.trim().slice(0, 200)
  }
}
