/**
 * Requests to an etcd cluster: they go to one endpoint as long as it answers, then to the next, with a token
 * that is renewed when etcd no longer knows it. A member that refuses for a reason of its own is skipped too.
 *
 * Every request here may be executed twice without harm: it reads, or it compares first, or it writes the same again.
 * So a request whose answer was lost is repeated until its time is over.
 *
 * @internal
 */
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Result from "effect/Result"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import * as Microtask from "../../../../../fibers/Microtask.js"
import { LogOutcomeUnknown, LogRefused, LogUnavailable } from "../../../SharedLogError.js"
import { type Answers, type Method, resultOf, txnMessage, type WatchMessage } from "./messages.js"
import type { Options } from "./options.js"
import type { Txn, TxnResponse } from "./requests.js"
import { type Answer, type Call, isOfEtcd, refusesCertificate, type Request, type Transport } from "./transport.js"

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
  readonly ask: <M extends Method>(method: M, message: object) => Effect.Effect<Answers[M], LogRefused | Unanswered>
  readonly txn: (txn: Txn) => Effect.Effect<TxnResponse, LogRefused | Unanswered>
  /**
   * `txn` without a fiber if the first try is answered. Then the argument of `onTried` is an `Exit`. Otherwise it is an
   * Effect that makes the other tries. Returns a function that ends the first try.
   */
  readonly tryTxn: (
    txn: Txn,
    onTried: (rest: Effect.Effect<TxnResponse, LogRefused | Unanswered>) => void
  ) => () => void
  readonly watch: (messages: Call["messages"]) => Stream.Stream<WatchMessage, unknown>
  /** Undefined if etcd tells it only to some users, as only versions after 3.5 do. */
  readonly version: Effect.Effect<string | undefined, LogRefused | Unanswered>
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

/** The token of the user. */
class Login {
  token: string | undefined
  /** Whether the first login is still to come. Without a token, etcd takes the name of a certificate for the user. */
  isDue: boolean
  private readonly inTurn = Semaphore.makeUnsafe(1).withPermit
  private refusal: LogRefused | undefined

  constructor(
    private readonly user: Options["login"],
    private readonly authenticate: (at: number, message: object) => Effect.Effect<string, LogRefused | Unanswered>
  ) {
    this.isDue = user !== undefined
  }

  /** Whether a new token may change the answer. */
  isLacking({ status, text }: Answer): boolean {
    return (status === 401 && (this.user !== undefined || isOfEtcd(text))) ||
      /user name is empty|revision (of auth store|in header) is old/.test(text) ||
      (status === 403 && this.user !== undefined && this.token === undefined)
  }

  /** Replaces a stale token. Requests at the same time share the outcome, because a login costs etcd much time. */
  renew(at: number, stale: string | undefined): Effect.Effect<void, LogRefused | Unanswered> {
    const { refusal: before, user } = this
    if (user === undefined) return Effect.fail(refusal("Authentication", "etcd requires a user and a password"))
    return this.inTurn(Effect.gen({ self: this }, function*() {
      if (this.token !== stale) return
      if (this.refusal !== before) return yield* this.refusal!
      const answer = yield* Effect.result(this.authenticate(at, { name: user.user, password: user.password }))
      const error = Result.isFailure(answer) ? answer.failure : undefined
      if (error !== undefined && !error.detail.includes("authentication is not enabled")) {
        if (error._tag === "LogRefused" && isOfCluster(error)) this.refusal = error
        return yield* error
      }
      this.token = Result.getOrUndefined(answer)
      this.isDue = false
    }))
  }
}

/** A try at one endpoint, with the token that it used. */
interface Try {
  readonly at: number
  readonly token: string | undefined
  readonly begun: number
  readonly answer: Effect.Effect<Answer, LogRefused | Unanswered>
}

/** Returns the functions that send a request to the current endpoint, and repeat it. */
const connect = (transport: Transport, endpoints: ReadonlyArray<string>, { now, timeoutMillis, user }: Settings) => {
  let current = 0
  const isLeaderUnsure = new Microtask.Latch(true)
  const attemptMillis = timeoutMillis / 3

  const to = (call: Call, at: number, as: string | undefined): Request => ({
    ...call,
    endpoint: endpoints[at]!,
    token: as
  })
  const attempt = (call: Call, at: number, as: string | undefined): Effect.Effect<Answer, LogRefused | Unanswered> =>
    Effect.mapError(transport.send(to(call, at, as), attemptMillis), problemOf)
  const login = new Login(
    user,
    (at, message) =>
      Effect.flatMap(attempt(callOf("authenticate", message), at, undefined), checked("authenticate")).pipe(
        Effect.map((answer) => messageOf("authenticate", answer).token)
      )
  )
  const tryOf = (call: Call, at: number): Try => {
    const { token } = login
    const answer = login.isDue && call.method !== "version"
      ? Effect.flatMap(login.renew(at, token), () => attempt(call, at, login.token))
      : attempt(call, at, token)
    return { at, token, begun: now(), answer }
  }

  /** One request to one endpoint, and once more if it only lacked a valid token. */
  const once = (call: Call, { answer, at, token }: Try) =>
    Effect.flatMap(answer, (answer) =>
      login.isLacking(answer)
        ? Effect.flatMap(login.renew(at, token), () => attempt(call, at, login.token))
        : Effect.succeed(answer)).pipe(Effect.flatMap(checked(call.method)))

  /** Each request goes round the endpoints by itself, so that those at the same time do not skip one. */
  const persist = (call: Call, made?: Try) =>
    Effect.gen(function*() {
      const first = made ?? tryOf(call, current)
      const errors: Array<LogRefused | Unanswered> = []
      for (let tried = first, tries = 1, pause = firstPauseMillis;; tries++) {
        const answer = yield* Effect.result(once(call, tried))
        if (Result.isSuccess(answer)) return { ...answer.success, isRepeated: errors.some(mayBeExecuted) }
        const error = answer.failure
        errors.push(error)
        // only a transaction has an outcome that an earlier try at the same endpoint leaves open
        if (call.method !== "txn" && errors.length > endpoints.length) errors.shift()
        if (error._tag === "LogRefused" && isOfCluster(error)) {
          return yield* (errors.some(mayBeExecuted) ? conclusionOf(errors) : error)
        }
        const next = (tried.at + 1) % endpoints.length
        if (current === tried.at) current = next
        isLeaderUnsure.openUnsafe()
        const isOver = now() - first.begun + pause + attemptMillis > timeoutMillis
        // what was never sent is not worth a wait: the caller knows better whether to try again
        if (isOver || (!errors.some(isSent) && tries >= endpoints.length)) return yield* conclusionOf(errors)
        if (tries % endpoints.length === 0) {
          yield* Effect.sleep(pause)
          pause = Math.min(2 * pause, longestPauseMillis)
        }
        tried = tryOf(call, next)
      }
    })

  const follow = Effect.gen(function*() {
    yield* isLeaderUnsure.await
    yield* isLeaderUnsure.close
    const leading = yield* leadingOf(transport, endpoints, login.token, attemptMillis)
    if (leading.includes(true) && !leading[current]!) current = leading.indexOf(true)
  })

  /** Makes the first try without a fiber. */
  const start = transport.start &&
    ((request: Call, onDone: (exit: Exit.Exit<Answer, unknown>, made: Try) => void) => {
      const [at, used, begun] = [current, login.token, now()]
      return transport.start!(
        to(request, at, used),
        attemptMillis,
        (exit) => onDone(exit, { at, token: used, begun, answer: Effect.mapError(exit, problemOf) })
      )
    })

  return {
    persist,
    start,
    stream: (request: Call) => Stream.suspend(() => transport.stream(to(request, current, login.token))),
    doubtLeader: () => isLeaderUnsure.openUnsafe(),
    follow: endpoints.length > 1 ? Microtask.forever(follow) : Effect.never
  }
}

export const makeClient = (transport: Transport, endpoints: ReadonlyArray<string>, settings: Settings): EtcdClient => {
  const { doubtLeader, follow, persist, start, stream } = connect(transport, endpoints, settings)
  let termOfLeader: number | undefined
  const responseOf = (
    answer: Answer & { readonly isRepeated?: boolean }
  ): TxnResponse => {
    const { found, revision, succeeded, term } = resultOf(messageOf("txn", answer))
    if (term !== termOfLeader) {
      termOfLeader = term
      doubtLeader()
    }
    return { revision, term, succeeded, found, isRepeated: answer.isRepeated ?? false }
  }
  const txn = (txn: Txn) => Effect.map(persist(transaction(txn)), responseOf)
  return {
    now: settings.now,
    timeoutMillis: settings.timeoutMillis,
    follow,
    ask: (method, message) => Effect.map(persist(callOf(method, message)), (answer) => messageOf(method, answer)),
    txn,
    tryTxn: (asked, onTried) => {
      if (start === undefined) {
        onTried(txn(asked))
        return () => {}
      }
      const request = transaction(asked)
      return start(request, (exit, made) =>
        onTried(
          Exit.isSuccess(exit) && isSuccess("txn", exit.value)
            ? Exit.succeed(responseOf(exit.value))
            : Effect.map(persist(request, made), responseOf)
        ))
    },
    watch: (messages) =>
      Stream.mapEffect(
        stream({ method: "watch", messages }),
        (answer) => Effect.map(checked("watch")(answer), () => messageOf("watch", answer))
      ),
    version: persist(callOf("version", {})).pipe(
      Effect.map((answer) => messageOf("version", answer)),
      Effect.map(({ etcdserver, version }) => etcdserver ?? version),
      Effect.catchIf((error) => error._tag === "LogRefused" && isOfCluster(error), () => Effect.succeed(undefined))
    )
  }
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
      transport.send({ ...callOf("status", {}), endpoint, token }, timeoutMillis).pipe(
        Effect.flatMap(checked("status")),
        Effect.map((answer) => messageOf("status", answer)),
        Effect.map(({ header, leader }) => leader !== undefined && leader === header?.member_id),
        Effect.orElseSucceed(() => false)
      ),
    { concurrency: "unbounded" }
  )

const callOf = (method: Method, message: object): Call => ({ method, messages: () => [message] })

const transaction = (txn: Txn): Call => ({ method: "txn", messages: (encode) => [txnMessage(txn, encode)] })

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

/** Whether every member would refuse the request in the same way. */
const isOfCluster = ({ detail, reason }: LogRefused): boolean =>
  reason === "TooLarge" || /^etcdserver: (permission denied|authentication failed)|^etcd requires a user/.test(detail)

const isSent = (error: LogRefused | Unanswered): boolean => error._tag === "Unanswered" && error.isSent
const isFull = (error: LogRefused | Unanswered): boolean => error._tag === "Unanswered" && error.isFull === true
const mayBeExecuted = (error: LogRefused | Unanswered): boolean => isSent(error) || isFull(error)

/** The error of a request whose tries have failed. It is a refusal only if each member that was asked has refused. */
const conclusionOf = (errors: ReadonlyArray<LogRefused | Unanswered>): LogRefused | Unanswered => {
  const last = errors.at(-1)!
  if (errors.every(({ _tag }) => _tag === "LogRefused")) return last
  return new Unanswered({
    isSent: errors.some(isSent),
    isFull: errors.some(isFull),
    detail: [...new Set(errors.map(({ detail }) => detail))].join("; "),
    cause: last._tag === "LogRefused" ? last : last.cause
  })
}

/** A proxy may answer with the status 200 too. */
const isSuccess = (method: Method, { message }: Answer): boolean =>
  message !== undefined && (method !== "txn" || "header" in message)

/** The message of an answer that `checked` has accepted. */
const messageOf = <M extends Method>(_method: M, { message }: Answer) => message as Answers[M]

/** Fails with the error that an unsuccessful answer means. */
const checked = (method: Method) => (answer: Answer): Effect.Effect<Answer, LogRefused | Unanswered> => {
  const { status, text: detail } = answer
  if (isSuccess(method, answer)) return Effect.succeed(answer)
  if (status === 200 && method === "version") {
    return Effect.fail(refusal("Configuration", "the endpoint is not an etcd server"))
  }
  if (refusesCertificate(answer)) {
    return Effect.fail(refusal(
      "Configuration",
      "etcd has users, so its gateway refuses a client certificate with a common name. Such a client needs gRPC: " +
        "install @grpc/grpc-js and @grpc/proto-loader, and use EtcdLog.layer with the addresses of the members"
    ))
  }
  if (/space exceeded/.test(detail)) return Effect.fail(new Unanswered({ isSent: false, isFull: true, detail }))
  // a learner may be promoted, and a lease ends by itself
  if (/not supported for learner|lease not found/.test(detail)) {
    return Effect.fail(new Unanswered({ isSent: false, detail }))
  }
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
