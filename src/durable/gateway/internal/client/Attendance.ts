/** A client's presence at one actor. It outlives its sessions, and tells each of them the latest value. */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Stream from "effect/Stream"
import { GatewayRefused, type Refused } from "../../../../actor/declare/internal/errors.js"
import type { Exposed } from "../../../../actor/declare/internal/exposed.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Durations from "../../../../time/Durations.js"
import { maxValueBytes, turnMillis } from "../rpc/group.js"
import { Cell } from "./Cell.js"
import type { Dialer, Session } from "./Dialer.js"
import type { PresenceUpdate } from "./Inbox.js"
import { errorOf, isOtherRelease, isPassing, isUnauthenticated, lost, type Setback } from "./setbacks.js"
import type { PresenceEntry } from "./types.js"
import { bytesOf, notExposed } from "./values.js"

export interface Roll {
  readonly entries: ReadonlyArray<PresenceEntry<unknown>>
  readonly error?: Refused | GatewayRefused
}

export interface Dialers {
  readonly streams: Dialer
  /** It opens only WebSockets. The other one may stay with HTTP for minutes, although a socket would open again. */
  readonly sockets: Dialer | undefined
  readonly isClosed: () => boolean
}

export const nobody: Roll = { entries: [] }

/** Further values are merged until the gateway has confirmed one, so that none queue on a slow or dead link. */
const maxUnconfirmed = 8

/** After this number of setbacks in a row, even one that may pass is shown. */
const maxWaits = 3

/** A stream that has lasted so long starts a new row of failures. */
const steadyMillis = 10_000

/** The same for a stream that ends with its token. Its entry waits for the next stream only for a few seconds. */
const shortTokenMillis = 1_000

const unavailable = (detail: string): Setback => ({ _tag: "GatewayRefused", reason: "NotExposed", detail })
const noSocket = unavailable("presence needs a WebSocket, and this client can use only HTTP")

/** No handler runs, and the errors of presence do not include `ClientOutdated`. */
const errorFor = (setback: Setback) =>
  errorOf(setback._tag === "GatewayRefused" ? { ...setback, isOutdated: false } : setback, String) as
    | Refused
    | GatewayRefused

export class Attendance {
  readonly roll = new Cell(nobody)
  readonly #entries = new Map<string, PresenceEntry<unknown>>()
  /** The keys from earlier streams that the present one has not named yet. */
  #unconfirmed = new Set<string>()
  #list = nobody.entries
  #error: Roll["error"]
  #json: string | undefined
  /** It is drawn for the first stream, because a render on a server must use no random value. */
  #connection: string | undefined
  /** It grows with each stream and each update, so that all gateways agree on the newer of two entries. */
  #version = 0
  /** The last version that the gateway of the present stream has taken. */
  #confirmed = -Infinity
  #failures = 0
  #waits = 0
  /** Once a socket has opened, one that does not open means an outage, of which a session over HTTP may not know yet. */
  #hasHadSocket = false
  readonly #isDue = new Microtask.Latch()

  constructor(
    private readonly dialers: Dialers,
    private readonly type: Exposed,
    private readonly id: string,
    private readonly newConnection: () => string
  ) {}

  /** Returns the error for a value that a gateway would refuse. The former value then stays. */
  set(value: unknown): GatewayRefused | undefined {
    const { presence } = this.type
    if (presence === undefined) return notExposed(this.type, "presence")
    let json: string
    try {
      json = presence.encode(value)
    } catch (error) {
      return new GatewayRefused({ reason: "Invalid", detail: `the value does not satisfy its Schema: ${error}` })
    }
    if (bytesOf(json) > maxValueBytes) {
      return new GatewayRefused({
        reason: "TooLarge",
        detail: `a value of presence has at most ${maxValueBytes} bytes`
      })
    }
    this.#json = json
    this.#isDue.openUnsafe()
    return undefined
  }

  /** Forgets the value, and returns whether there was one. The others see the entry until the present stream ends. */
  unset(): boolean {
    const hadValue = this.#json !== undefined
    this.#json = undefined
    for (const [key, { isOwn }] of this.#entries) if (isOwn) this.#entries.delete(key)
    this.#relist()
    return hadValue
  }

  /** Forgets the list, and keeps the value for the next `run`. Call it when `run` has been interrupted. */
  reset(): void {
    this.#error = undefined
    this.#failures = this.#waits = 0
    this.#clear()
    this.roll.set(nobody)
  }

  /** Ends only if the client is closed, or if the arguments are wrong. The roll then has the error. */
  readonly run: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const { dialers: { isClosed, streams }, id, type } = this
    if (type.presence === undefined) return this.#show(notExposed(type, "presence"))
    if (typeof id !== "string") {
      return this.#show(new GatewayRefused({ reason: "Invalid", detail: `the id of ${type.name} must be a string` }))
    }
    for (let connect = streams.firstSession;; connect = streams.session) {
      const setback = yield* Effect.flip(this.#attempt(connect))
      if (isClosed()) return this.#show(errorFor(setback))
      const mayPass = isPassing(setback) || isUnauthenticated(setback) || isOtherRelease(setback)
      const isShown = ++this.#waits >= maxWaits || !mayPass
      const isSlow = isShown && !isPassing(setback)
      if (isSlow) this.#clear()
      if (isShown) this.#show(errorFor(setback))
      yield* streams.pause(this.#failures++ + (isSlow ? 3 : 0), setback, isSlow ? 30_000 : undefined)
    }
  })

  #attempt(connect: Effect.Effect<Session, Setback>): Effect.Effect<never, Setback> {
    const { sockets, streams } = this.dialers
    return Effect.flatMap(connect, (session) => {
      if (session.attend !== undefined) return this.#attend(streams, session)
      if (sockets === undefined) return Effect.fail(noSocket)
      return Effect.matchEffect(sockets.session, {
        onSuccess: (socket) => this.#attend(sockets, socket),
        onFailure: (setback) => {
          const isUnopened = setback._tag === "Lost" || setback._tag === "Unsent"
          return Effect.fail(isUnopened && !this.#hasHadSocket ? noSocket : setback)
        }
      })
    })
  }

  #attend(dialer: Dialer, session: Session): Effect.Effect<never, Setback> {
    return Effect.gen({ self: this }, function*() {
      const { id, type } = this
      const connection = this.#connection ??= this.newConnection()
      const elapsed = yield* Durations.makeStopwatch
      let json = this.#json
      this.#hasHadSocket = true
      this.#confirmed = -Infinity
      this.#unconfirmed = new Set(this.#entries.keys())
      const { send, updates } = session.attend!({ type: type.name, id, connection, version: ++this.#version, json })

      const write = this.#isDue.whenOpen(Effect.suspend(() => {
        this.#isDue.closeUnsafe()
        if (json === this.#json || this.#version - this.#confirmed >= maxUnconfirmed) return Effect.void
        json = this.#json
        if (json !== undefined) send(++this.#version, json)
        return Durations.sleep(turnMillis)
      }))
      yield* Microtask.forkScoped(Effect.interruptible(Microtask.forever(write)))
      let setback = lost("the stream has ended")
      yield* Stream.runForEach(
        Stream.catch(updates, (cause) => Stream.fromEffectDrain(Effect.sync(() => setback = cause))),
        (update) => Effect.sync(() => this.#read(update, session.user))
      )

      if (elapsed() >= (isUnauthenticated(setback) ? shortTokenMillis : steadyMillis)) this.#failures = 0
      // a lasting refusal must not cost the other requests their socket again and again
      if (this.#waits < maxWaits || !isOtherRelease(setback)) dialer.learn(session, setback)
      return yield* Effect.fail(setback)
    }).pipe(Effect.scoped)
  }

  #read(update: PresenceUpdate, ownUser: string): void {
    this.#waits = 0
    if (update._tag === "Own") {
      const { problem, version } = update
      this.#confirmed = version
      this.#isDue.openUnsafe()
      const error = problem && errorFor(problem)
      return this.#show(error?.message === this.#error?.message ? this.#error : error)
    }

    const entries = this.#entries
    for (const key of update.removed) entries.delete(key)
    for (const { connection, json, user } of update.changed) {
      const key = JSON.stringify([user, connection])
      const isOwn = connection === this.#connection && user === ownUser
      this.#unconfirmed.delete(key)
      const decoded = this.type.presence!.decode(JSON.parse(json))
      // another release may have set a value that this one cannot read
      if (Result.isFailure(decoded)) entries.delete(key)
      else entries.set(key, { user, connection, value: Result.getOrThrow(decoded), isOwn })
    }
    if (update.isComplete) {
      for (const key of this.#unconfirmed) entries.delete(key)
      this.#unconfirmed.clear()
    }
    this.#relist()
  }

  #relist(): void {
    const list = [...this.#entries.values()]
    if (list.length !== this.#list.length || list.some((entry, i) => entry !== this.#list[i])) this.#list = list
    this.#show(this.#error)
  }

  #clear(): void {
    this.#entries.clear()
    this.#list = nobody.entries
  }

  #show(error: Roll["error"]): void {
    const shown = this.roll.getSnapshot()
    this.#error = error
    if (shown.entries !== this.#list || shown.error !== error) {
      this.roll.set({ entries: this.#list, ...error && { error } })
    }
  }
}
