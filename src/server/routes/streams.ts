/**
 * The responses that are server-sent events: watches, and observers of elections. Each periodic event proves that the
 * member is fresh, and a stream ends when its member cannot serve.
 */
import * as HttpServerResponse from "@effect/platform/HttpServerResponse"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import type * as Api from "../../cluster/contract/api.js"
import { areApart } from "../../node/internal/identity/rules.js"
import { Compacted } from "../../services/consensus/ReplicatedStateMachine.js"
import type { Change, WatchOptions } from "../../services/key-value/internal/watch.js"
import { progressing } from "../../services/key-value/internal/watch.js"
import type { KeyValueService } from "../../services/key-value/KeyValue.js"
import type { Freshness } from "../freshness.js"
import { notExecuted } from "../http/refusals.js"
import type { RequestGate } from "../http/requestGate.js"
import type { Request } from "../http/routing.js"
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

const respond = ({ cluster = "synod", gate }: Source, request: Request, events: Stream.Stream<string>) => {
  gate.markStream(request.answer)
  return HttpServerResponse.stream(Stream.encodeText(events), {
    contentType: "text/event-stream",
    headers: { "cache-control": "no-store", "synod-cluster": encodeURIComponent(cluster) }
  })
}

const ticks = Stream.fromSchedule(Schedule.spaced(progressMillis))

const refuse = (message: string) =>
  Effect.succeed(HttpServerResponse.unsafeJson({ _tag: "BadRequest", executed: false, message }, { status: 400 }))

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
      const events = areApart(theirs?.split(".").map(Number) ?? [], source.replica.unsafeHistory?.() ?? [])
        ? Stream.make(event("compacted", { _tag: "Compacted", wanted, floor: revision, message: ofOtherCluster }))
        : changes(source, { ...options, from: wanted }, revision)
      return Effect.succeed(respond(source, request, events))
    },
    // the `EventSource` of a browser connects again after the end of a stream, and gives up after a status 503
    onFailure: (refusal) =>
      last === undefined
        ? Effect.fail(refusal)
        : Effect.succeed(respond(source, request, Stream.make(unavailable(refusal))))
  })
}

/** What happens to a watch. */
type Signal =
  | { readonly _tag: "Change"; readonly change: Change }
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

  /** `latest` is the highest revision that is known to exist. A watch may begin after it. */
  constructor(public reached: number, private latest: number, private readonly history: string) {}

  private get id(): string {
    return this.history === "" ? String(this.reached) : `${this.reached}@${this.history}`
  }

  progress(): string {
    // with an id, a browser would continue before the first revision of the watch
    if (this.latest < this.reached) return event("progress", { revision: this.latest })
    return event("progress", { revision: this.reached }, this.id)
  }

  textOf(signal: Signal): string {
    if (this.isOver) return ""
    const revision = signal._tag === "Change" ? signal.change.revision : signal._tag === "End" ? 0 : signal.revision
    this.latest = Math.max(this.latest, revision)
    switch (signal._tag) {
      case "Change": {
        const { change } = signal
        this.reached = change.revision
        return (change.events.length === 0 ? "" : event("change", change, this.id)) + this.due()
      }
      case "Report":
        this.report = Math.min(this.report, signal.revision)
        return this.due()
      case "Close":
        this.close = signal.revision
        return this.due()
      case "Gap":
        this.isOver = this.reached < signal.revision
        return this.isOver ? compacted(new Compacted({ wanted: this.reached + 1, floor: signal.revision })) : ""
      case "End":
        this.isOver = true
        return signal.text
    }
  }

  private due(): string {
    if (this.reached < Math.min(this.report, this.close)) return ""
    this.report = Infinity
    this.isOver = this.reached >= this.close
    return this.progress()
  }
}

/** Whether the member has told its watchers of a revision, or that it lacks it. */
const hasTold = ({ replica }: Source, revision: number): boolean => {
  let isTold = revision === 0
  const tell = () => void (isTold = true)
  if (!isTold) replica.unsafeWatch(revision, tell, tell)()
  return isTold
}

const changes = (
  source: Source,
  options: WatchOptions & { readonly from: number },
  latest: number
): Stream.Stream<string> => {
  const { freshness, gate, replica } = source
  const position = new Position(options.from - 1, latest, replica.unsafeHistory?.().join(".") ?? "")
  const applied = progressing(replica, options).pipe(
    Stream.map((change): Signal => ({ _tag: "Change", change })),
    Stream.catchAll((error) =>
      Stream.succeed<Signal>(
        error._tag === "Compacted" ? { _tag: "End", text: compacted(error) } : { _tag: "Close", revision: -1 }
      )
    )
  )
  // a member that stops in order first sends all its changes
  const refused = (refusal: Api.NotExecuted): Effect.Effect<Signal> =>
    gate.isDraining ? Effect.never : Effect.succeed({ _tag: "End", text: unavailable(refusal) })
  const report = Effect.gen(function*() {
    const revision = yield* freshness.confirm
    const isTold = () => position.reached >= revision || hasTold(source, revision)
    if (!isTold()) yield* Effect.sleep("1 second")
    return { _tag: isTold() ? "Report" : "Gap", revision } satisfies Signal
  })
  const closed = gate.closing.pipe(
    Effect.zipRight(replica.read((_, revision): Signal => ({ _tag: "Close", revision }), { level: "stale" })),
    Effect.orElse(() => Effect.never)
  )
  const others = Stream.merge(
    Stream.mapEffect(ticks, () => Effect.catchAll(report, refused)),
    Stream.fromEffect(Effect.race(Effect.flatMap(freshness.lost, refused), closed))
  )
  const later = Stream.merge(applied, others).pipe(
    Stream.map((signal) => ({ text: position.textOf(signal), isLast: position.isOver })),
    Stream.takeUntil(({ isLast }) => isLast),
    Stream.map(({ text }) => text),
    Stream.filter((text) => text !== "")
  )
  return Stream.concat(Stream.make(position.progress()), later)
}

/** Answers with the holder of a lock: at the start, at each change, and periodically. Short holds may be missing. */
export const observe = (source: Source, request: Request, queue: LockQueue, key: string) =>
  Effect.map(source.freshness.confirm, (revision) => {
    const { freshness, gate, replica } = source
    const changed = progressing(replica, { prefix: `${key}/`, from: revision + 1 }).pipe(
      Stream.filter(({ events }) => events.length > 0),
      Stream.catchAll(() => Stream.empty), // too slow, or the member has stopped: the client asks again
      Stream.as("changed" as const)
    )
    const periodic = Stream.mapEffect(ticks, () => Effect.as(freshness.confirm, "due" as const))
    const look = Effect.mapError(queue.look(key, { level: "stale" }), notExecuted)
    let told: number | undefined
    const leaders = Stream.make("due" as const).pipe(
      Stream.concat(Stream.merge(changed, periodic, { haltStrategy: "left" })),
      // one look after the other, so that an earlier leader never follows a later one
      Stream.mapEffect((why) =>
        Effect.map(look, ([leader = null]) => {
          const isNew = leader?.token !== told
          told = leader?.token
          return isNew || why === "due" ? event("leader", { key, leader }) : ""
        })
      ),
      Stream.filter((text) => text !== ""),
      Stream.interruptWhen(Effect.raceFirst(gate.draining, Effect.flatMap(freshness.lost, Effect.fail))),
      Stream.catchAll((refusal) => Stream.make(unavailable(refusal)))
    )
    return respond(source, request, leaders)
  })
