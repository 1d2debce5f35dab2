/**
 * Notifications about shared logs with LISTEN and NOTIFY, on one channel for all logs of a schema.
 *
 * A notification is sent after its append was committed, and at most once in 10 ms for each log. Inside the transaction
 * it would make all appends of the server wait for each other. The listening connection may break unnoticed, so the
 * client tests it with its own notifications. Those also show the others that it is there: a client that hears nobody
 * else saves itself and the server the notifications about its appends.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Queue from "effect/Queue"
import * as Random from "effect/Random"
import type * as Scope from "effect/Scope"
import type * as Stream from "effect/Stream"
import * as Microtask from "../../../../../fibers/Microtask.js"
import * as ObservedLog from "../../../../../fibers/ObservedLog.js"
import * as Streams from "../../../../../fibers/Streams.js"
import { type Listen, notification } from "../../../../../postgres/listen.js"
import type { Runner } from "../../../../../postgres/runner.js"
import { reasonOf } from "../../../../../postgres/sql.js"
import * as Durations from "../../../../../time/Durations.js"

/** Between two notifications of one log, between two tests of the connection, and until a test must have arrived. */
const restMillis = 10
const testMillis = 15_000
const answerMillis = 5_000
/** After the begin of listening, until a client asks who else is there. */
const helloMillis = 200
/** How long a silent client counts as present. It is longer than the time between two of its tests. */
const presentMillis = 45_000
/** The pause before the next connection, and its limit behind a proxy, which logs a warning for each attempt. */
const retryMillis = 1_000
const maxRetryMillis = 600_000

interface Server {
  readonly run: Runner["run"]
  readonly listen: Listen
}

export class Notifications {
  private readonly listeners = new Map<string, Set<(position: number) => void>>()
  private readonly waiting = new Map<string, number>()
  private isHeard = false
  /** Whether a notification has arrived since the connection was opened. */
  private isListening = false
  /** When another client was heard last. */
  private company = -Infinity
  private isAsked = false
  /** Whether the log has reported that no notifications arrive. */
  private isReported = false
  /** The connections in a row that have heard nothing from a working server, as behind a proxy that pools transactions. */
  private deafConnections = 0

  constructor(
    private readonly server: Server,
    private readonly channel: string,
    /** Identifies this client, which ignores its own notifications. */
    private readonly client: string,
    private readonly due: Queue.Queue<void>,
    private readonly now: () => number
  ) {}

  private get isAlone(): boolean {
    return this.isListening && this.now() - this.company > presentMillis
  }

  /** Notifies the others that the log has reached the position. */
  tell(log: string, position: number): void {
    if (this.isAlone || this.deafConnections > 0) return
    this.waiting.set(log, position)
    Queue.offerUnsafe(this.due, undefined)
  }

  of(log: string): Stream.Stream<number> {
    const listeners = this.listeners.get(log) ?? new Set()
    this.listeners.set(log, listeners)
    return Streams.sliding(1, (push) => {
      listeners.add(push)
      return () => listeners.delete(push)
    })
  }

  /** Returns whether the server has taken the notification. */
  private readonly notify = (payload: string): Effect.Effect<boolean> =>
    Effect.match(this.server.run(notification, this.channel, `${this.client} ${payload}`), {
      onFailure: () => false,
      onSuccess: () => true
    })

  readonly telling: Effect.Effect<never> = Effect.suspend(() =>
    Microtask.forever(Effect.flatMap(Queue.take(this.due), () => {
      const all = [...this.waiting]
      this.waiting.clear()
      const payloads = [...(this.isAsked ? ["here"] : []), ...all.map(([log, position]) => `${log} ${position}`)]
      this.isAsked = false
      return Effect.andThen(
        Effect.forEach(payloads, this.notify, { discard: true }),
        Durations.sleep(restMillis)
      )
    }))
  )

  private heard(payload: string): void {
    const [client, log, position] = payload.split(" ")
    if (client === this.client) {
      this.isHeard = this.isListening = true
      this.isReported = false
      this.deafConnections = 0
      return
    }
    this.company = this.now()
    if (log === "hello") {
      this.isAsked = true
      Queue.offerUnsafe(this.due, undefined)
    }
    for (const push of this.listeners.get(log ?? "") ?? []) push(Number(position))
  }

  /** Ends with the reason when a test notification did not arrive. */
  private readonly testing: Effect.Effect<string> = Effect.suspend(() => {
    this.isHeard = false
    return Durations.sleep(testMillis).pipe(
      Effect.andThen(this.notify("test")),
      Effect.tap(Durations.sleep(answerMillis)),
      Effect.flatMap((isSent) => {
        if (this.isHeard) return this.testing
        if (isSent && !this.isListening) this.deafConnections++
        return Effect.succeed("a test did not arrive")
      })
    )
  })

  private readonly hello: Effect.Effect<boolean> = Effect.suspend(() => {
    this.isListening = false
    return Effect.andThen(Durations.sleep(helloMillis), this.notify("hello"))
  })

  /** Warns once, until notifications arrive again. */
  private report(reason: string): Effect.Effect<void> {
    if (this.isReported) return Effect.void
    this.isReported = true
    return ObservedLog.warning(`shared log: no notifications from PostgreSQL (${reason}); polling until they arrive`)
  }

  readonly listening: Effect.Effect<never> = Effect.suspend(() =>
    this.server.listen(this.channel, (payload) => this.heard(payload)).pipe(
      Effect.match({
        onFailure: reasonOf,
        onSuccess: () => "the connection was lost"
      }),
      Effect.raceFirst(Effect.andThen(this.hello, this.testing)),
      Effect.flatMap((reason) => this.report(reason)),
      Effect.flatMap(() => Durations.sleep(Math.min(retryMillis * 4 ** this.deafConnections, maxRetryMillis))),
      Microtask.forever
    )
  )
}

/** Sends and receives notifications until the Scope closes. */
export const make = (server: Server, channel: string): Effect.Effect<Notifications, never, Scope.Scope> =>
  Effect.gen(function*() {
    const client = String(yield* Random.nextIntBetween(0, Number.MAX_SAFE_INTEGER, { halfOpen: true }))
    const news = new Notifications(
      server,
      channel,
      client,
      yield* Microtask.queue<void>({ capacity: 1, strategy: "sliding" }),
      yield* Durations.makeStopwatch
    )
    yield* Microtask.forkScoped(news.listening)
    yield* Microtask.forkScoped(news.telling)
    return news
  })
