/** Puts a client together from its options. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { isPromiseLike } from "effect/Predicate"
import type { Scope } from "effect/Scope"
import * as Socket from "effect/socket/Socket"
import * as Stream from "effect/Stream"
import type { Exposed } from "../../../../actor/declare/internal/exposed.js"
import { generatedKey } from "../../../../actor/declare/internal/generatedKeys.js"
import type { Tagged } from "../../../../actor/declare/internal/messages.js"
import { isExposed } from "../../../../core/internal/exposure.js"
import { clampedMillis } from "../../../../fibers/clamping.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Requests from "../../../../fibers/Requests.js"
import { sliding } from "../../../../fibers/Streams.js"
import * as Durations from "../../../../time/Durations.js"
import { Attendance } from "./Attendance.js"
import { Bundles } from "./Bundles.js"
import { call } from "./calls.js"
import { Cell } from "./Cell.js"
import { Connection, type Sockets } from "./Connection.js"
import { Credentials } from "./Credentials.js"
import { Dialer, type Gateways } from "./Dialer.js"
import { likeSocket, withFallback } from "./fallback.js"
import { exchangeOf, type Http, overFetch } from "./http.js"
import { HttpSession } from "./HttpSession.js"
import { Lanes } from "./Lanes.js"
import { NewReaders } from "./NewReaders.js"
import { presenceOf } from "./presence.js"
import { closed, lost, type Setback } from "./setbacks.js"
import { events, type Retries, type Snapshot, snapshots, watch } from "./streams.js"
import type { ActorClient, CallOptions, Options, Status } from "./types.js"
import { checkOptions, encode, notExposed } from "./values.js"

/** What a simulation replaces. If it gives a transport, the client uses no real one. All else follows the Clock and the Random of the fiber. */
interface World {
  readonly socket?: (url: string) => Effect.Effect<Socket.Socket>
  readonly http?: Http
  readonly newKey?: () => string
  /** Tells the calls of this client from those of its user's other clients. */
  readonly newName?: () => string
}

export type Client = ActorClient & {
  readonly statusCell: Cell<Status>
  /** Like `events`, but calls wait for the reader from now on. Call `release` if the stream may never run. */
  readonly read: <Event>(
    type: Exposed<Tagged, Tagged, Event>,
    id: string,
    own: { readonly after?: number | undefined; readonly skipUnknown?: boolean | undefined }
  ) => {
    readonly stream: Stream.Stream<{ readonly number: number; readonly event: Event }>
    readonly release: () => void
  }
  readonly attendance: (type: Exposed, id: string) => Attendance
  readonly snapshots: (type: Exposed, id: string, view: Tagged) => Stream.Stream<Snapshot, unknown>
}

/** Returns the dialers for calls and for streams, which are the same unless calls use `fetch` in any case. */
const makeDialers = (options: Options, world: World, status: Cell<Status>) =>
  Effect.gen(function*() {
    const urls = [options.url].flat()
    if (urls.length === 0 || urls.some((url) => typeof url !== "string")) {
      throw new TypeError("the url of a client must be a string, or a list with at least one")
    }
    const Class: Options["WebSocket"] = options.WebSocket ?? Reflect.get(globalThis, "WebSocket")
    const isReal = (world.socket ?? world.http) === undefined
    if (isReal && options.token !== undefined && options.insecurePlainHttp !== true) urls.forEach(refuseExposed)
    const socket = isReal ? Class && ((url: string) => webSocket(Class, url)) : world.socket
    const [scope, now] = [yield* Effect.scope, yield* Durations.makeStopwatch]
    let isClosed = false
    // the streams of the former user begin again, as the next one
    const onOtherUser = (user: string | undefined): void => {
      for (const dialer of [streams, calls, sockets]) dialer?.keepOnly(user)
      for (const socket of [...retired, ...ofPresence.retired]) if (socket.user !== user) socket.vacate()
      bundles.endAll(lost("the user has changed"))
    }
    const credentials = new Credentials(tokenOf(options), typeof options.token === "function", onOtherUser)
    const gateways: Gateways = { urls, credentials, scope, now, isClosed: () => isClosed }
    const retired = new Set<Connection>()
    let newest: Status = "Idle"
    const report = (next = newest) => {
      newest = next
      status.set(isClosed ? "Idle" : retired.size > 0 || bundles.isConnected ? "Connected" : next)
    }
    const bundles: Bundles = new Bundles(now, report)
    const shared: Sockets = { make: socket!, scope, now, report, retired, silences: 0, letdowns: 0 }
    const ofHttp = { bundles, scope, now, singlyUntil: 0 }
    const openSocket = (url: string, token?: string) => new Connection(shared, url).open(token)
    const openHttp = (url: string, token?: string) =>
      new HttpSession(
        exchangeOf(world.http ?? overFetch(options.fetch ?? fetch), isReal ? absolute(url) : url, token),
        ofHttp
      ).open()
    const instead = (url: string, token?: string) =>
      Effect.flatMap(openHttp(url, token), (one) => likeSocket(shared, one))
    const open = socket === undefined
      ? instead
      : isReal || world.http
      ? withFallback(shared, openSocket, openHttp)
      : openSocket
    const streams = new Dialer(gateways, open, report)
    const calls = options.fetch === undefined && socket !== undefined ? streams : new Dialer(gateways, openHttp)
    const ofPresence: Sockets = { ...shared, report: () => {}, retired: new Set() }
    const sockets = socket && new Dialer(gateways, (url, token) => new Connection(ofPresence, url).open(token))
    yield* Requests.outside(Microtask.forkIn(Effect.interruptible(bundles.run), scope))
    yield* Effect.addFinalizer(() => {
      isClosed = true
      bundles.close(closed)
      return Effect.map(Effect.all([streams.close, calls.close, sockets?.close ?? Effect.void]), () => report())
    })
    return { calls, sockets, streams, isClosed: gateways.isClosed }
  })

export const makeClient = (options: Options, world: World = {}): Effect.Effect<Client, never, Scope> =>
  Effect.gen(function*() {
    checkOptions("a client", options, ["url", "token", "timeout", "WebSocket", "fetch", "insecurePlainHttp"])
    const { newKey = () => generatedKey(randomKey()), newName = randomKey } = world
    const [status, newReaders, lanes] = [new Cell<Status>("Idle"), new NewReaders(), new Lanes(newName)]
    const dialers = yield* makeDialers(options, world, status)
    const { calls, isClosed, streams } = dialers

    const send = (isTell: boolean) => (type: Exposed, id: string, message: Tagged, own: CallOptions = {}) =>
      Effect.suspend(() => {
        checkOptions("a call", own, ["key", "timeout"])
        return Effect.flatMap(Effect.fromResult(encode(type, id, message)), ({ answer, declared, isView, request }) => {
          const timeout = clampedMillis(own.timeout ?? options.timeout ?? 30_000)
          const json = call(calls, lanes, {
            request: isView ? request : { ...request, isTell, key: own.key ?? newKey() },
            isNewKey: !isView && own.key === undefined,
            timeout,
            declared,
            ready: isView ? Effect.void : newReaders.wait(type.name, id, timeout, streams)
          })
          return Effect.flatMap(json, (text) => isTell ? Effect.void : answer(text))
        })
      })

    const views = (type: Exposed, id: string, view: Tagged, retries?: Retries) =>
      Stream.unwrap(
        Effect.map(
          Effect.suspend(() => Effect.fromResult(encode(type, id, view))),
          (one) => watch(streams, one, type.appliedEvent, retries)
        )
      )

    const read: Client["read"] = (type, id, own) => {
      const { after, skipUnknown = false } = own
      const release = after === undefined ? newReaders.add(type.name, id) : () => {}
      const stream = Stream.suspend(() => {
        checkOptions("events", own, ["after", "skipUnknown"])
        return type.event === undefined
          ? Stream.fail(notExposed(type, "its events"))
          : events(
            streams,
            { type: type.name, id, ...after !== undefined && { after } },
            type.event,
            skipUnknown,
            release
          )
      })
      return { release, stream: Stream.ensuring(stream, Effect.sync(release)) as Stream.Stream<never> }
    }

    const attendance: Client["attendance"] = (type, id) => {
      if (type.messages === undefined) throw new TypeError("a client takes the result of DurableActor.expose")
      return new Attendance(dialers, type, id, newKey)
    }

    // the values have been decoded with the Schemas that the types of these functions name
    return {
      ask: send(false) as ActorClient["ask"],
      tell: send(true) as ActorClient["tell"],
      events: (type, id, own = {}) => Stream.suspend(() => read(type, id, own).stream),
      read,
      watch: (type, id, view) => views(type, id, view) as Stream.Stream<never>,
      snapshots: (type, id, view) => snapshots(streams, views(type, id, view, { failures: 0, maxWaits: 3 }), isClosed),
      attendance,
      presence: (type, id) => Effect.suspend(() => presenceOf(attendance(type, id))) as Effect.Effect<never>,
      status: sliding(16, (push) => {
        push(status.getSnapshot())
        return status.subscribe(push)
      }),
      statusCell: status
    } satisfies Client
  })

/** `randomUUID` is missing on pages without TLS. */
const randomKey = (): string =>
  Array.from(crypto.getRandomValues(new Uint32Array(4)), (part) => part.toString(36)).join("-")

/** Calls the function at once. The Effect waits for its result. */
const resultOf = ({ token }: Options, refresh: boolean): Effect.Effect<unknown, unknown> => {
  try {
    const result = typeof token === "function" ? token({ refresh }) : token
    if (Effect.isEffect(result)) return result as Effect.Effect<unknown, unknown> // it needs no service
    if (!isPromiseLike(result)) return Effect.succeed(result)

    const promise = Promise.resolve(result)
    promise.catch(() => {}) // a call may end before it waits for its token
    return Effect.promise(() => promise)
  } catch (error) {
    return Effect.fail(error)
  }
}

/** A function that fails is called again later, because its own server may be out of reach too. */
const tokenOf = (options: Options) => (refresh: boolean): Effect.Effect<string | undefined, Setback> =>
  resultOf(options, refresh).pipe(Effect.matchCauseEffect({
    onFailure: (cause) => Effect.fail(lost(`the function token has failed: ${String(Cause.squash(cause))}`)),
    onSuccess: (text) =>
      typeof text === "string" || text === undefined || text === null
        ? Effect.succeed(text || undefined)
        : Effect.die(new TypeError(`a token must be a string, got ${typeof text}`))
  }))

/** A relative url is that of the page, which has chosen its own protection. */
const refuseExposed = (url: string): void => {
  if (!/^(http|ws):\/\/[^/]/i.test(url) || !isExposed(new URL(url))) return
  throw new TypeError(
    "the token of a client would travel as plain text: use https://. Through a proxy or in a mesh that encrypts, " +
      "set the option insecurePlainHttp"
  )
}

/** It runs on first use, so that a server can load the modules of a page. */
const absolute = (url: string): string => {
  try {
    const { href, origin, pathname } = new URL(url, Reflect.get(globalThis, "location")?.href)
    if (/^(http|ws)s?:/.test(href) && href === origin + pathname) return href.replace(/^ws/, "http").replace(/\/$/, "")
  } catch {
    // the error below says more
  }
  throw new TypeError(
    `the url of a client must be like "https://host/path", without a query or a password. Only a page may omit the host`
  )
}

const webSocket = (Class: NonNullable<Options["WebSocket"]>, url: string): Effect.Effect<Socket.Socket> => {
  const address = `${absolute(url).replace(/^http/, "ws")}/socket`
  return Socket.fromWebSocket(Effect.acquireRelease(
    // the type of the option is wider, because the class of `ws` differs in details
    Effect.sync(() => new Class(address) as WebSocket & { readonly terminate?: () => void }),
    // `ws` would keep its process alive while it waits for a silent peer
    (socket) => Effect.sync(() => socket.terminate ? socket.terminate() : socket.close(1000))
  ))
}
