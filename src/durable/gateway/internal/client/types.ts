/** The public types of a client. `ActorClient` exports them. */
import type * as Duration from "effect/Duration"
import type * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import type * as Stream from "effect/Stream"
import type {
  EventsLost,
  GatewayRefused,
  OutcomeUnknown,
  Refused,
  StepFailed
} from "../../../../actor/declare/internal/errors.js"
import type { Exposed } from "../../../../actor/declare/internal/exposed.js"
import type { AnyRequest, Failure, Success, Tagged } from "../../../../actor/declare/internal/messages.js"
import type { ClientOutdated } from "./setbacks.js"

type Token = string | null | undefined

/**
 * The settings of a client.
 *
 * @since 0.4.0
 * @category models
 */
export interface Options {
  /** Where the gateway is mounted. In a page it may be relative. Several are tried in turn. */
  readonly url: string | ReadonlyArray<string>
  /** A function runs for each call, stream and connection, so let it cache. `refresh` says that a gateway has refused its last result. */
  readonly token?:
    | Token
    | ((options: { readonly refresh: boolean }) => Token | PromiseLike<Token> | Effect.Effect<Token, unknown>)
  /** Allows a token with `http://` beyond loopback, through a proxy or in a mesh that encrypts. */
  readonly insecurePlainHttp?: boolean | undefined
  /** The time for a call with all its attempts. Defaults to 30 seconds. */
  readonly timeout?: Duration.Input | undefined
  /** Defaults to the global class. Without one, or if a socket does not open, the client uses plain HTTP. */
  readonly WebSocket?: (new(url: string) => object) | undefined
  /** If it is given, calls use it instead of a socket. Without any `WebSocket` they use the global one. */
  readonly fetch?: typeof fetch | undefined
}

/**
 * The settings of one call.
 *
 * @since 0.4.0
 * @category models
 */
export interface CallOptions {
  /** The actor executes one message of this user with this key. By default each call draws its own. */
  readonly key?: string | undefined
  /** Defaults to the `timeout` of the client. */
  readonly timeout?: Duration.Input | undefined
}

/**
 * The errors of a call, beside its declared failures.
 *
 * @since 0.4.0
 * @category models
 */
export type CallError = Refused | GatewayRefused | StepFailed | OutcomeUnknown | ClientOutdated

type EventsError = EventsLost | Refused | GatewayRefused | ClientOutdated

type WatchError = Refused | GatewayRefused | StepFailed | ClientOutdated

interface Numbered<Event> {
  readonly number: number
  readonly event: Event
}

/**
 * The state of the connection. It is `Idle` while none is needed, and `Disconnected` after a loss or a failed attempt.
 *
 * @since 0.4.0
 * @category models
 */
export type Status = "Idle" | "Connecting" | "Connected" | "Disconnected"

/**
 * A client that is present at an actor.
 *
 * @since 0.7.0
 * @category models
 */
export interface PresenceEntry<out A> {
  /** The id that `authenticate` has given. */
  readonly user: string
  /** Tells the tabs of one user apart. It stays the same through reconnections. */
  readonly connection: string
  readonly value: A
  /** True for the entry that this `set` writes. */
  readonly isOwn: boolean
}

/**
 * The presence at an actor, for as long as a Scope.
 *
 * @since 0.7.0
 * @category models
 */
export interface Presence<A> {
  /** Gives the present list, and then later ones. It may leave out some, but never the latest. It waits through outages. */
  readonly entries: Stream.Stream<ReadonlyArray<PresenceEntry<A>>, GatewayRefused>
  /** Creates or changes the client's entry, without waiting. It fails for a value outside of the Schema, or above 1 KiB. */
  readonly set: (value: A) => Effect.Effect<void, GatewayRefused>
}

/**
 * A client with Effects and Streams.
 *
 * @since 0.4.0
 * @category models
 */
export interface ActorClient {
  /** Sends a request, or reads a view, and returns the answer. */
  readonly ask: <M extends Tagged, View extends Tagged, Q extends (M | View) & AnyRequest>(
    type: Exposed<M, View>,
    id: string,
    request: Q,
    options?: CallOptions
  ) => Effect.Effect<Success<Q>, Failure<Q> | CallError>
  /** Sends a message, and waits until its step is committed. */
  readonly tell: <M extends Tagged, Q extends M>(
    type: Exposed<M>,
    id: string,
    message: Q,
    options?: CallOptions
  ) => Effect.Effect<void, Failure<Q> | CallError>
  /** Gives the events after the number `after`. By default it begins when a gateway is reached. It fails at a kind of event that it does not know, unless `skipUnknown` is true. */
  readonly events: <Event>(
    type: Exposed<Tagged, Tagged, Event>,
    id: string,
    options?: { readonly after?: number | undefined; readonly skipUnknown?: boolean | undefined }
  ) => Stream.Stream<Numbered<Event>, EventsError>
  /** Gives a view, and then its later values. It may leave out some, but never the latest. */
  readonly watch: <View extends Tagged, Q extends View>(
    type: Exposed<Tagged, View>,
    id: string,
    view: Q
  ) => Stream.Stream<Success<Q>, Failure<Q> | WatchError>
  /**
   * Shows who is at an actor. The client itself is listed from its first `set` until the Scope ends.
   *
   * @since 0.7.0
   */
  readonly presence: <A>(
    type: Exposed & { readonly _Presence: A },
    id: string
  ) => Effect.Effect<Presence<A>, never, Scope>
  /** Gives the present status, and then its changes. */
  readonly status: Stream.Stream<Status>
}

/**
 * A value that changes. Its functions are the arguments of React's `useSyncExternalStore`.
 *
 * @since 0.4.0
 * @category models
 */
export interface Store<out A> {
  /** Calls the listener after each change. Returns the function that removes it. */
  readonly subscribe: (listener: (value: A) => void) => () => void
  readonly getSnapshot: () => A
}

/**
 * What the store of a view has.
 *
 * @since 0.8.0
 * @category models
 */
export interface ViewSnapshot<Q> {
  readonly view?: Success<Q>
  readonly error?: Failure<Q> | WatchError | Error
}

/**
 * What the store of presence has.
 *
 * @since 0.8.0
 * @category models
 */
export interface PresenceSnapshot<A> {
  readonly entries: ReadonlyArray<PresenceEntry<A>>
  readonly error?: Refused | GatewayRefused | Error
}

/**
 * The presence at an actor. The store watches while it has listeners, and tries again after an `error`.
 *
 * @since 0.7.0
 * @category models
 */
export interface PresenceStore<A> extends Store<PresenceSnapshot<A>> {
  /**
   * Creates or changes the client's entry, also before the first listener. The entry ends when the last listener leaves,
   * and returns with the next one. A wrong value becomes the `error`.
   */
  readonly set: (value: A) => void
}

/**
 * An `ActorClient` with promises and subscriptions. A promise rejects with the error itself.
 *
 * @since 0.4.0
 * @category models
 */
export interface PromiseClient {
  readonly ask: <M extends Tagged, View extends Tagged, Q extends (M | View) & AnyRequest>(
    type: Exposed<M, View>,
    id: string,
    request: Q,
    options?: CallOptions
  ) => Promise<Success<Q>>
  readonly tell: <M extends Tagged>(
    type: Exposed<M>,
    id: string,
    message: NoInfer<M>,
    options?: CallOptions
  ) => Promise<void>
  /** Returns the function that ends the subscription. An error ends it too, and is an uncaught one without `onError`. */
  readonly events: <Event>(type: Exposed<Tagged, Tagged, Event>, id: string, options: {
    readonly after?: number | undefined
    readonly skipUnknown?: boolean | undefined
    /** If it returns a promise, the next event waits for that. */
    readonly onEvent: (event: Event, number: number) => unknown
    readonly onError?: ((error: EventsError | Error) => void) | undefined
  }) => () => void
  /** Equal arguments give the same store. It watches while it has listeners, and tries again after an `error`. */
  readonly watch: <View extends Tagged, Q extends View>(
    type: Exposed<Tagged, View>,
    id: string,
    view: Q
  ) => Store<ViewSnapshot<Q>>
  /**
   * Shows who is at an actor. Equal arguments give the same store.
   *
   * @since 0.7.0
   */
  readonly presence: <A>(type: Exposed & { readonly _Presence: A }, id: string) => PresenceStore<A>
  readonly status: Store<Status>
  /** Ends the subscriptions and the connections. Calls that still wait fail, and stores report an error. */
  readonly close: () => Promise<void>
}
