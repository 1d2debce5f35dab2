/**
 * Sends requests over gRPC to the endpoints that serve it, and to the gateway of the others. The gateway costs etcd much
 * more processor time, and it refuses client certificates if the cluster has users.
 *
 * A request uses only a connection on which etcd has answered. Without such a connection, it waits for one, and then tries the
 * gateway. So a proxy that knows only HTTP/1.1 needs no setting, and the error of the gateway says whether anything was
 * sent.
 *
 * @internal
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Queue from "effect/Queue"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { Connection, loadLibrary } from "./connection.js"
import type { Tls } from "./options.js"
import type { Answer, DirectTransport, Request, Start } from "./transport.js"
import { direct, isOfEtcd, Late, refusesCertificate } from "./transport.js"

/** While only the gateway answers, the pause between attempts to use gRPC doubles from the first to the longest one. */
const firstPauseMillis = 250
const longestPauseMillis = 60_000

/** The time for a new connection and its first answer. */
const connectMillis = 5_000

/** The gateway is turned off, or it refuses this client. */
const needsGrpc = (answer: Answer): boolean =>
  refusesCertificate(answer) || (answer.status === 404 && !isOfEtcd(answer.text))

/** The ways to one endpoint. */
class Route {
  private connection: Connection | undefined
  private connecting: Promise<void> | undefined
  private pause: NodeJS.Timeout | undefined
  private pauseMillis = firstPauseMillis
  /** Why the last attempt to connect failed, until the pause after it begins. */
  private problem: string | undefined
  /** Whether the gateway has answered since gRPC did. Then no request waits for a connection. */
  private isOnGateway = false
  private isClosed = false

  /** `report` is called when the gateway takes the place of gRPC. */
  constructor(
    private readonly open: () => Connection,
    private readonly gateway: Start,
    private readonly report: (problem: string) => void
  ) {}

  get usable(): Connection | undefined {
    return this.connecting === undefined && this.connection?.isOpen === true ? this.connection : undefined
  }

  close(): void {
    this.isClosed = true
    this.connection?.close()
    clearTimeout(this.pause)
  }

  readonly start: Start = (request, timeoutMillis, onDone) => {
    const { usable } = this
    if (usable !== undefined) return usable.start(request, timeoutMillis, onDone)
    let isOver = false
    let abort = (): void => {}
    const end = (exit: Exit.Exit<Answer, unknown>): void => {
      if (isOver) return
      isOver = true
      clearTimeout(timer)
      abort()
      onDone(exit)
    }
    const timer = setTimeout(() => end(Exit.fail(new Late())), timeoutMillis)
    const send = (start: Start) =>
      new Promise<Exit.Exit<Answer, unknown>>((resolve) => {
        if (!isOver) abort = start(request, timeoutMillis, resolve)
      })
    this.connectAndSend(request, timeoutMillis, send).then(end, (defect) => end(Exit.die(defect)))
    return () => end(Exit.fail(new Late()))
  }

  private async connectAndSend(
    request: Request,
    timeoutMillis: number,
    send: (start: Start) => Promise<Exit.Exit<Answer, unknown>>
  ): Promise<Exit.Exit<Answer, unknown>> {
    if (this.pause === undefined) {
      const connecting = this.connect(request)
      if (!this.isOnGateway) await within(connecting, timeoutMillis / 2)
    }
    if (this.usable !== undefined) return send(this.usable.start)
    const exit = await send(this.gateway)
    if (Exit.isFailure(exit)) return exit
    if (!needsGrpc(exit.value)) {
      this.rest()
      return exit
    }
    await this.connect(request) // etcd may have started since the last attempt
    return this.sendAgain(send) ?? exit
  }

  private sendAgain<A>(send: (start: Start) => A): A | undefined {
    return this.usable && send(this.usable.start)
  }

  /** Replaces a connection that has ended. Requests at the same time share the attempt. */
  private connect(request: Request): Promise<void> {
    if (this.isClosed || this.usable !== undefined) return Promise.resolve()
    return this.connecting ??= new Promise<Exit.Exit<Answer, unknown>>((resolve) => {
      this.connection?.close()
      this.connection = this.open()
      this.connection.start({ ...request, method: "status", messages: () => [{}] }, connectMillis, resolve)
    }).catch(Exit.fail).then((exit) => {
      this.connecting = undefined
      this.problem = Exit.isSuccess(exit) ? undefined : Cause.prettyErrors(exit.cause)[0]?.message
      if (Exit.isFailure(exit)) return this.connection?.close()
      this.pauseMillis = firstPauseMillis
      this.isOnGateway = false
    })
  }

  /** The gateway has answered. Pauses the attempts to use gRPC if the last one failed. */
  private rest(): void {
    this.isOnGateway = this.usable === undefined
    if (this.problem === undefined || this.pause !== undefined || this.isClosed) return
    if (this.pauseMillis === firstPauseMillis) this.report(this.problem)
    this.problem = undefined
    this.pause = setTimeout(() => void (this.pause = undefined), this.pauseMillis).unref()
    this.pauseMillis = Math.min(2 * this.pauseMillis, longestPauseMillis)
  }
}

const within = (promise: Promise<void>, millis: number): Promise<void> =>
  new Promise((resolve) => {
    const timer = setTimeout(resolve, millis)
    void promise.then(resolve).finally(() => clearTimeout(timer))
  })

const watch = (connection: Connection, request: Request): Stream.Stream<Answer, unknown> =>
  Stream.callback<Answer, unknown>((answers) => {
    const call = Effect.sync(() =>
      connection.call(request, (exit) => {
        if (Exit.isSuccess(exit)) Queue.offerUnsafe(answers, exit.value)
        else Queue.failCauseUnsafe(answers, Cause.fail(Cause.squash(exit.cause)))
      })
    )
    return Effect.acquireRelease(call, (cancel) => Effect.sync(cancel))
  })

/** Returns `gateway` itself if the packages for gRPC are not installed. */
export const overGrpc = (
  endpoints: ReadonlyArray<string>,
  tls: Tls | undefined,
  gateway: DirectTransport
): Effect.Effect<DirectTransport, never, Scope.Scope> =>
  Effect.gen(function*() {
    const library = yield* Effect.promise(loadLibrary)
    if (library instanceof Error) {
      const problem = library.message.split("\n", 1)[0]
      yield* Effect.logInfo(`shared log: requests use etcd's gateway, because gRPC needs @grpc/grpc-js (${problem})`)
      return gateway
    }
    const fork = Effect.runForkWith(yield* Effect.context<never>())
    const routes = new Map<string, Route>()
    for (const endpoint of endpoints) {
      const url = new URL(endpoint)
      if (url.href !== `${url.origin}/`) continue // an endpoint with a path or a user is a proxy of the gateway
      const report = (problem: string) =>
        void fork(Effect.logInfo(`shared log: no gRPC at ${url.origin} (${problem}); requests use the gateway`))
      routes.set(endpoint, new Route(() => new Connection(library, url, tls), gateway.start, report))
    }
    yield* Effect.addFinalizer(() => Effect.sync(() => routes.forEach((route) => route.close())))
    return direct(
      (request, timeoutMillis, onDone) =>
        (routes.get(request.endpoint) ?? gateway).start(request, timeoutMillis, onDone),
      (request) => {
        const connection = routes.get(request.endpoint)?.usable
        return connection === undefined ? gateway.stream(request) : watch(connection, request)
      }
    )
  })
