/**
 * The responses that are server-sent events: watches, and observers of elections. Each periodic event proves that the
 * member is fresh, and a stream ends when its member cannot serve.
 */
import * as Effect from "effect/Effect"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import * as Option from "effect/Option"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import type * as Api from "../../cluster/contract/api.js"
import * as Microtask from "../../fibers/Microtask.js"
import { areApart } from "../../node/internal/identity/rules.js"
import type { Command, Result } from "../../protocols/key-value/KeyValue.js"
import { type Cursor, scopedCursor } from "../../services/consensus/internal/replica/client/Cursor.js"
import type { Selection } from "../../services/consensus/internal/replica/client/KeyIndex.js"
import { Compacted } from "../../services/consensus/ReplicatedStateMachine.js"
import type { WatchOptions } from "../../services/key-value/internal/watch.js"
import { changesIn, cursorOf, selectionOf } from "../../services/key-value/internal/watch.js"
import type { KeyValueService } from "../../services/key-value/KeyValue.js"
import type { Freshness } from "../freshness.js"
import { notExecuted } from "../http/refusals.js"
import type { RequestGate } from "../http/requestGate.js"
import { type Request, streaming, type Write, type Writer } from "../http/routing.js"
import type { LockQueue } from "./lockQueue.js"

/** How often a stream gives a sign of life. It also keeps proxies from closing the connection. */
const progressMillis = 10_000

/** What the streams of a member need. */
export interface Source {
  readonly cluster?: string | undefined
  readonly replica: KeyValueService["replica"]
  readonly gate: RequestGate
  readonly freshness: Freshness
}

/** JSON has no line breaks, so the data are one line. */
const event = (name: string, data: object, id?: string): string =>
  `event: ${name}\n${id === undefined ? "" : `id: ${id}\n`}data: ${JSON.stringify(data)}\n\n`

const unavailable = ({ _tag, executed, message, reason }: Api.NotExecuted): string =>
  event("unavailable", { _tag, executed, reason, message })

const respond = ({ cluster = "synod", gate }: Source, request: Request, writer: Writer) => {
  gate.markStream(request.answer)
  return streaming(writer, {
    "content-type": "text/event-stream",
    "cache-control": "no-store",
    "synod-cluster": encodeURIComponent(cluster)
  })
}

const openCursor = ({ replica }: Source, from: number, selection: Selection) =>
  scopedCursor(() => cursorOf(replica, from, selection))

const periodically = <E>(effect: Effect.Effect<void, E>) => Microtask.forever(Effect.delay(effect, progressMillis))

/** Ends a stream whose parts run side by side. */
const over = Effect.fail("over" as const)

/** Runs the parts of a stream side by side, until one of them fails. */
const sideBySide = <E>(...parts: ReadonlyArray<Effect.Effect<void, E>>) =>
  Effect.all(parts, { concurrency: "unbounded", discard: true })

const refuse = (message: string) =>
  Effect.succeed(HttpServerResponse.jsonUnsafe({ _tag: "BadRequest", executed: false, message }, { status: 400 }))

const ofOtherCluster = "the watch has reached another cluster: check the endpoints, and list the keys again"

/** Answers `GET /watch`. The id of an event is its revision, and the history of its cluster: `42@1907.5531`. */
export const watch = (source: Source, request: Request, options: WatchOptions) => {
  const last = request.headers["last-event-id"] || undefined
  const [, reached, theirs] = /^(\d+)(?:@([\d.]+))?$/.exec(last ?? "") ?? []
  const from = last === undefined ? options.from : Number(reached) + 1
  if (last !== undefined && !Number.isSafeInteger(from)) {
    return refuse("Last-Event-ID is the id of an event, or a revision")
  }
  if (options.key?.startsWith(options.prefix ?? "") === false) return refuse("a watch has a key or a prefix, not both")
  return Effect.matchEffect(source.freshness.confirm, {
    onSuccess: (revision) => {
      const wanted = from ?? revision + 1
      const selection = selectionOf(options)
      const history = source.replica.unsafeHistory?.() ?? []
      const run = (write: Write) =>
        areApart(theirs?.split(".").map(Number) ?? [], history)
          ? write(event("compacted", { _tag: "Compacted", wanted, floor: revision, message: ofOtherCluster }))
          : Effect.flatMap(
            openCursor(source, wanted, selection),
            (cursor) => writeChanges(source, new Position(cursor, selection, revision, history.join(".")), write)
          )
      return Effect.succeed(respond(source, request, run))
    },
    // the `EventSource` of a browser connects again after the end of a stream, and gives up after a status 503
    onFailure: (refusal) =>
      last === undefined
        ? Effect.fail(refusal)
        : Effect.succeed(respond(source, request, (write) => write(unavailable(refusal))))
  })
}

/** What happens to a watch. */
type Signal =
  /** Its cursor has something to take. */
  | { readonly _tag: "Ready" }
  /** The watch reports its progress when it has reached this revision. */
  | { readonly _tag: "Report"; readonly revision: number }
  /** The member has no commands up to this revision, because it got their effect in a snapshot. */
  | { readonly _tag: "Gap"; readonly revision: number }
  /** The watch ends with its progress when it has reached this revision. */
  | { readonly _tag: "Close"; readonly revision: number }
  | { readonly _tag: "End"; readonly text: string }

const compacted = (error: Compacted): string => event("compacted", { ...error, message: error.message })

/** The events of one watch, in order: a client never hears of a revision before the changes up to it. */
class Position {
  isOver = false
  private report = Infinity
  private close = Infinity
  /** The revision before the first one of the watch. */
  private readonly start: number

  /** `latest` is the highest revision that is known to exist. A watch may begin after it. */
  constructor(
    readonly cursor: Cursor<Command, Result>,
    private readonly selection: Selection,
    private latest: number,
    private readonly history: string
  ) {
    this.start = cursor.reached
  }

  private idOf(revision: number): string {
    return this.history === "" ? String(revision) : `${revision}@${this.history}`
  }

  progress(): string {
    const { reached } = this.cursor
    // with an id, a browser would continue before the first revision of the watch
    if (reached === this.start && this.latest < reached) return event("progress", { revision: this.latest })
    return event("progress", { revision: reached }, this.idOf(reached))
  }

  textOf(signal: Signal): string {
    if (this.isOver) return ""
    if ("revision" in signal) this.latest = Math.max(this.latest, signal.revision)
    switch (signal._tag) {
      case "Ready":
        return this.take()
      case "Report":
        this.report = Math.min(this.report, signal.revision)
        return this.due()
      case "Close":
        this.close = signal.revision
        return this.due()
      case "Gap": {
        const { reached } = this.cursor
        if (reached >= signal.revision) return ""
        return this.end(compacted(new Compacted({ wanted: reached + 1, floor: signal.revision })))
      }
      case "End":
        return this.end(signal.text)
    }
  }

  private take(): string {
    const taken = this.cursor.take()
    if (!Array.isArray(taken)) return this.end(taken._tag === "Compacted" ? compacted(taken) : this.progress())
    const events = changesIn(taken, this.selection).map((change) => event("change", change, this.idOf(change.revision)))
    return events.join("") + this.due()
  }

  private due(): string {
    const { reached } = this.cursor
    if (reached < Math.min(this.report, this.close)) return ""
    this.report = Infinity
    this.isOver = reached >= this.close
    return this.progress()
  }

  private end(text: string): string {
    this.isOver = true
    return text
  }
}

const writeChanges = ({ freshness, gate, replica }: Source, position: Position, write: Write) => {
  const { cursor } = position
  /** Waits until the member has told its watchers of a revision, or that it lacks it. Reads can be ahead of them. */
  const told = (revision: number): Effect.Effect<void> =>
    cursor.reached >= revision ? Effect.void : Effect.ignore(Stream.runHead(replica.watch({ from: revision })))
  // a member that stops in order first sends all its changes
  const refused = (refusal: Api.NotExecuted): Effect.Effect<Signal> =>
    gate.isDraining ? Effect.never : Effect.succeed({ _tag: "End", text: unavailable(refusal) })
  const report = Effect.gen(function*() {
    const revision = yield* freshness.confirm
    const isTold = cursor.reached >= revision || Option.isSome(yield* Effect.timeoutOption(told(revision), "1 second"))
    return { _tag: isTold ? "Report" : "Gap", revision } satisfies Signal
  })
  const closed = gate.closing.pipe(
    Effect.andThen(replica.read((_, revision) => revision, { level: "stale" })),
    Effect.flatMap((revision) => Effect.as(told(revision), { _tag: "Close", revision } satisfies Signal)),
    Effect.catch(() => Effect.never)
  )
  const tell = (signal: Effect.Effect<Signal>) =>
    Effect.flatMap(signal, (one) => {
      const text = position.textOf(one)
      const written = text === "" ? Effect.void : write(text)
      return position.isOver ? Effect.andThen(written, over) : written
    })
  const later = sideBySide(
    Microtask.forever(tell(Effect.as(cursor.ready, { _tag: "Ready" }))),
    periodically(tell(Effect.catch(report, refused))),
    tell(Effect.flatMap(freshness.lost, refused)),
    tell(closed)
  )
  return Effect.andThen(write(position.progress()), Effect.ignore(later))
}

/** Answers with the holder of a lock: at the start, at each change, and periodically. Short holds may be missing. */
export const observe = (source: Source, request: Request, queue: LockQueue, key: string) =>
  Effect.map(source.freshness.confirm, (revision) =>
    respond(source, request, (write) =>
      Effect.flatMap(
        openCursor(source, revision + 1, selectionOf({ prefix: `${key}/` })),
        (cursor) => writeHolders(source, cursor, queue, key, write)
      )))

const writeHolders = (
  { freshness, gate }: Source,
  cursor: Cursor<Command, Result>,
  queue: LockQueue,
  key: string,
  write: Write
) => {
  const look = Effect.mapError(queue.look(key, { level: "stale" }), notExecuted)
  // one look after the other, so that an earlier leader never follows a later one
  const inTurn = Semaphore.makeUnsafe(1).withPermits(1)
  let told: number | undefined
  const tell = (isDue: boolean) =>
    inTurn(Effect.flatMap(look, ([leader = null]) => {
      const isNew = leader?.token !== told
      told = leader?.token
      return isNew || isDue ? write(event("leader", { key, leader })) : Effect.void
    }))
  // the cursor ends if the observer is too slow, or the member has stopped: the client asks again
  const change = Effect.flatMap(
    cursor.ready,
    (): Effect.Effect<void, Ending> => Array.isArray(cursor.take()) ? tell(false) : over
  )
  return sideBySide<Ending>(
    Effect.andThen(tell(true), Microtask.forever(change)),
    periodically(Effect.andThen(freshness.confirm, tell(true))),
    Effect.flatMap(freshness.lost, Effect.fail),
    Effect.andThen(gate.draining, over)
  ).pipe(Effect.catch((ending) => ending === "over" ? Effect.void : write(unavailable(ending))))
}

type Ending = Api.NotExecuted | "over"
