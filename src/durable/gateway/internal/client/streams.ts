/** Streams that outlive their sessions. */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Stream from "effect/Stream"
import type { Json } from "../../../../actor/declare/internal/json.js"
import * as ObservedLog from "../../../../fibers/ObservedLog.js"
import * as Durations from "../../../../time/Durations.js"
import type { Payload } from "../rpc/group.js"
import type { Dialer, Session } from "./Dialer.js"
import type { Update } from "./Inbox.js"
import {
  ClientOutdated,
  errorOf,
  isLimit,
  isOtherRelease,
  isPassing,
  isUnauthenticated,
  maxOtherReleases,
  type Setback
} from "./setbacks.js"
import { decode, type Encoded, hasKnownKind } from "./values.js"

interface Reader<A> {
  readonly request: () => Payload<"Events"> | Payload<"Watch">
  /** Returns the values of an update, or undefined to subscribe again. */
  readonly read: (update: Update) => Effect.Effect<ReadonlyArray<A> | undefined, unknown>
  readonly declared: (json: string) => unknown
  /** Returns whether it has moved past what has caused the setback. */
  readonly skip?: (setback: Setback) => boolean
  readonly retries?: Retries | undefined
}

/** The streams of one store share it, so that their pauses keep growing. */
export interface Retries {
  failures: number
  /** The stream fails after this number of setbacks in a row. An outage, which the status shows, counts only before its first update. */
  readonly maxWaits?: number
}

/** A subscription that has lasted so long starts a new row of failures. */
const steadyMillis = 10_000

/** During a deploy another gateway may read what this one cannot. The attempts take about a minute. */
const maxUnsupported = 20

/** Continues after the last event that it has seen. With `skipsUnknown` it skips the kinds of events that it does not know. */
export const events = (
  dialer: Dialer,
  request: Payload<"Events">,
  codec: Json,
  skipsUnknown: boolean,
  onPosition: () => void
) => {
  let { after } = request
  return follow(dialer, {
    request: () => after === undefined ? request : { ...request, after },
    skip: (setback) => {
      if (!skipsUnknown) return false
      if (setback._tag !== "Refused" || !setback.stored || hasKnownKind(codec, JSON.parse(setback.stored), true)) {
        return false
      }
      after = setback.number
      return true
    },
    declared: (json) => new ClientOutdated({ reason: "Failure", json }),
    read: (update) => {
      if (update._tag !== "Events") return Effect.succeed([])
      after = update.after + update.events.length
      onPosition()
      return Effect.succeed(update.events.flatMap((json, i) => {
        const read = decode(codec, "Event", json)
        if (skipsUnknown && Result.isFailure(read) && !hasKnownKind(codec, JSON.parse(json))) return []
        return [Result.map(read, (event) => ({ number: update.after + i + 1, event }))]
      }))
    }
  }).pipe(Stream.mapEffect(Effect.fromResult))
}

/** Each subscription begins with a view, because no event tells of a deletion or a migration in the meantime. */
export const watch = (
  dialer: Dialer,
  { answer, apply, declared, request }: Encoded,
  codec: Json | undefined,
  retries?: Retries
) => {
  /** `json` is absent once events have changed the view. */
  let last: { readonly view: unknown; readonly json?: string } | undefined
  let position = 0
  let isIncremental = apply !== undefined
  const advance = (update: Update & { readonly _tag: "Events" }) => {
    if (apply === undefined || last === undefined || update.after !== position) return undefined
    const known = Result.getOrUndefined(Result.all(update.events.map((json) => decode(codec!, "Event", json))))
    // more such events will follow, so the gateway computes all further views
    if (known === undefined) return void (isIncremental = false)
    position += known.length
    const view = known.reduce(apply, last.view)
    return view === last.view ? [] : [(last = { view }).view]
  }
  const giveUpApply = (error: unknown) => {
    isIncremental = false
    return Effect.as(
      ObservedLog.warning(`apply of ${request.tag} has thrown, so it gets whole views`, error),
      undefined
    )
  }
  return follow(dialer, {
    request: () => ({ ...request, isIncremental }),
    declared,
    retries,
    read: (update) => {
      if (update._tag === "Events") return Effect.catchDefect(Effect.sync(() => advance(update)), giveUpApply)
      const { json } = update
      position = update.number
      return json === last?.json
        ? Effect.succeed([])
        : Effect.map(answer(json), (view) => [(last = { view, json }).view])
    }
  })
}

export interface Snapshot {
  readonly view?: unknown
  readonly error?: unknown
}

/** Gives the views and the errors of a watch, and begins it again after each error. */
export const snapshots = (
  dialer: Dialer,
  views: Stream.Stream<unknown, unknown>,
  isClosed: () => boolean
): Stream.Stream<Snapshot, unknown> => {
  let failures = 0
  const round = views.pipe(
    Stream.map((view): Snapshot => {
      failures = 0
      return { view }
    }),
    Stream.catch((error): Stream.Stream<Snapshot, unknown> => {
      failures = isPassing(Object(error)) ? 1 : failures + 1
      return isClosed() ? Stream.fail(error) : Stream.succeed({ error })
    })
  )
  const pause = Effect.suspend(() => failures === 0 ? Effect.void : dialer.pause(failures + 2, undefined, 30_000))
  return Stream.flatMap(Stream.fromEffectRepeat(pause), () => round)
}

const follow = <A>(dialer: Dialer, reader: Reader<A>): Stream.Stream<A, unknown> => {
  const retries = reader.retries ?? { failures: 0 }
  let [otherReleases, unsupported, waits] = [0, 0, 0]
  let isNew = true
  let hasSubscribed = false
  const mayWait = (setback: Setback, isConnected = false) =>
    isPassing(setback) && !((isNew || isConnected || isLimit(setback)) && ++waits === retries.maxWaits)
  const fail = (setback: Setback) => Effect.fail(errorOf(setback, reader.declared))
  const recover = (session: Session, setback: Setback, lasted: number) => {
    if (reader.skip?.(setback)) return Effect.void
    if (lasted >= steadyMillis) retries.failures = 0
    const mayPass = mayWait(setback, true) || isUnauthenticated(setback) ||
      isOtherRelease(setback) && otherReleases++ < maxOtherReleases ||
      setback._tag === "Refused" && setback.reason === "Unsupported" && ++unsupported < maxUnsupported
    if (!mayPass) return fail(setback)
    dialer.learn(session, setback)
    return dialer.pause(retries.failures++, setback)
  }
  const subscribe = (session: Session, elapsed: () => number) =>
    session.follow(reader.request()).pipe(
      Stream.catch((setback) => Stream.fromEffectDrain(recover(session, setback, elapsed()))),
      Stream.mapEffect((update) => {
        otherReleases = unsupported = waits = 0
        isNew = false
        return reader.read(update)
      }),
      Stream.takeWhile((values) => values !== undefined),
      Stream.flattenIterable
    )
  const connect: Effect.Effect<Session, unknown> = Effect.catch(
    Effect.suspend(() => hasSubscribed ? dialer.session : dialer.firstSession),
    (setback) => mayWait(setback) ? Effect.andThen(dialer.pause(0, setback), connect) : fail(setback)
  )
  return Stream.flatMap(
    Stream.fromEffectRepeat(Effect.zip(connect, Durations.makeStopwatch)),
    ([session, elapsed]) => {
      hasSubscribed = true
      return subscribe(session, elapsed)
    }
  )
}
