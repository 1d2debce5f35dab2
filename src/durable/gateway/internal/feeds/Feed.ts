/** The one subscription of a gateway to an actor. Its readers only have a position, so a slow one holds nobody back. */
import * as Effect from "effect/Effect"
import type { Tagged } from "../../../../actor/internal/types.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import { OutcomeUnknown } from "../../../../services/consensus/ReplicatedStateMachine.js"
import * as Durations from "../../../../time/Durations.js"
import { call, type Target, type Viewed } from "../../../actors/internal/calls/calls.js"
import { type EventsLost, Refused, StepFailed, textOf } from "../../../actors/internal/errors.js"
import { isSameRevision } from "../../../actors/internal/events/Subscribers.js"
import { type Changes, changes, eventOf, unknownJsonOf } from "../../../actors/internal/events/subscriptions.js"
import type { Revision } from "../../../actors/internal/rows/records.js"
import { hashed } from "../../../actors/internal/rows/rowKeys.js"
import { nameOf } from "../../../actors/internal/runtime/Waits.js"
import { Backlog, type Room } from "./Backlog.js"
import { type Fork, SharedReads } from "./SharedReads.js"
import { type Declared, type Events, lastOf, type Source, Unreadable, type View, type Watched } from "./types.js"

export type ViewError = Refused | StepFailed | Declared

export interface Snapshot {
  readonly view: View
  readonly hash: string
  /** The view is at least as new as this. */
  readonly revision: Revision
}

interface Page {
  readonly update: Events
  readonly generation: string
  /** False if the actor has no further event. An update is also empty if its events were left out. */
  readonly advances: boolean
}

/** What an actor has answered, in a read that has begun at this revision. */
interface Answer {
  readonly answer: string | undefined
  readonly revision: Revision | undefined
}

/** Each user may have a question of its own for `authorize`. */
const maxQuestions = 64

const retryMillis = 1_000
const recheckMillis = 30_000
const passing: ReadonlyArray<Refused["reason"]> = ["Unreachable", "Overloaded", "Paused"]

/** A view has no effect, so its outcome is never unknown. */
export const readView = (target: Target, request: Tagged): Effect.Effect<Viewed, ViewError> =>
  // this mode has that result
  Effect.mapError(call(target, request, "view", undefined) as Effect.Effect<Viewed, unknown>, (failure): ViewError => {
    if (failure instanceof OutcomeUnknown) {
      return new Refused({ reason: "Unreachable", detail: "the actor has not answered in time" })
    }
    return failure instanceof Refused || failure instanceof StepFailed ? failure : { _tag: "Declared", failure }
  })

export class Feed {
  /** What the owner has reported last. It is the same object while the actor does not change. */
  revision: Revision | undefined = undefined
  /** Why it has ended. */
  problem: Refused | undefined = undefined
  private position: number | undefined = undefined
  private waiting = new Set<(effect: Effect.Effect<void, Refused>) => void>()
  /** The keys of the views that `recheck` is about to read. */
  private readonly unchecked = new Set<string>()
  private readonly backlog: Backlog
  private readonly views: SharedReads<Snapshot, ViewError>
  private readonly pages: SharedReads<Page, EventsLost | Refused>
  private answers: SharedReads<Answer, Refused> | undefined = undefined

  constructor(
    private readonly target: Target,
    private readonly encodeEvent: Source["encodeEvent"],
    room: Room,
    private readonly fork: Fork
  ) {
    this.backlog = new Backlog(room)
    this.views = new SharedReads(fork)
    this.pages = new SharedReads(fork)
    fork(
      Microtask.forever(Effect.suspend(() => this.poll())).pipe(
        Effect.catchDefect((error) => Effect.fail(new Refused({ reason: "Unsupported", detail: textOf(error) }))),
        Effect.catch((problem) => Effect.sync(() => this.end(problem)))
      )
    )
  }

  end(problem: Refused): void {
    this.problem = problem
    this.backlog.clear()
    this.views.end(problem)
    this.pages.end(problem)
    this.answers?.end(problem)
    this.signal(Effect.fail(problem))
  }

  private signal(effect: Effect.Effect<void, Refused>): void {
    const { waiting } = this
    this.waiting = new Set()
    for (const resume of waiting) resume(effect)
  }

  /** Calls a function once, when the feed moves or ends. */
  listen(listener: () => void): void {
    this.waiting.add(listener)
  }

  unlisten(listener: () => void): void {
    this.waiting.delete(listener)
  }

  /** Returns a wait that ends when the feed has moved on from where it is now. */
  private movement(): Effect.Effect<void, Refused> {
    const { waiting } = this
    return Microtask.callback((resume) => {
      if (this.problem !== undefined) return resume(Effect.fail(this.problem))
      if (waiting !== this.waiting) return resume(Effect.void)
      waiting.add(resume)
      return Effect.sync(() => void waiting.delete(resume))
    })
  }

  /** Waits until the actor has changed. */
  changeOf(revision: Revision | undefined): Effect.Effect<void, Refused> {
    return Effect.suspend(() =>
      this.revision === revision ? Effect.andThen(this.movement(), this.changeOf(revision)) : Effect.void
    )
  }

  /** The feed leaps over events that are lost or unreadable. Only the readers that need those then fail. */
  private poll(): Effect.Effect<void, Refused> {
    const { position, revision, target } = this
    const leap = Effect.map(Effect.suspend(() => changes(target, undefined)), (found) => {
      this.backlog.clear()
      this.move(found.after, found.revision)
    })
    const follow = Effect.flatMap(
      changes(target, this.encodeEvent && position, revision),
      (found) =>
        Effect.map(this.encode(found), (update) => {
          const advances = this.encodeEvent !== undefined && found.values.length > 0
          const isIdle = !advances && isSameRevision(found.revision, revision)
          // a new generation may be a purge
          if (isIdle || found.revision.generation !== revision?.generation) this.backlog.clear()
          if (advances) this.backlog.add(position!, update)
          if (!isIdle) this.move(lastOf(update), found.revision)
        })
    )
    // a poll without a position loses nothing
    return Effect.catch(
      follow,
      (error) =>
        error._tag === "Refused" && error.reason === "Unreachable"
          ? Effect.fail(error)
          : Effect.catchTag(leap, "EventsLost", Effect.die)
    )
  }

  private move(position: number, revision: Revision): void {
    this.position = position
    if (!isSameRevision(revision, this.revision)) this.revision = revision
    this.signal(Effect.void)
  }

  /**
   * Encodes events until one is unreadable. It fails if the first event is unreadable, because another release may read it.
   * An event that it can read but that has no JSON would stop all readers for good, so the update begins behind that.
   */
  private encode({ after, values }: Changes): Effect.Effect<Events, Refused> {
    const { encodeEvent, target, target: { id, node, type: { name } } } = this
    const events: Array<string> = []
    let skipped = 0
    const add = (event: unknown, number: number): Effect.Effect<void, Refused> => {
      try {
        events.push(encodeEvent!(event))
      } catch (error) {
        const detail = `the gateway leaves out the event ${number} of ${nameOf(name, id)}: ${textOf(error)}`
        // the numbers in an update have no gaps
        if (events.length > 0) return Effect.fail(new Refused({ reason: "Unsupported", detail }))
        node.env.tasks.warn(`JSON of ${name}`, detail)
        skipped++
      }
      return Effect.void
    }
    return Effect.forEach(
      encodeEvent === undefined ? [] : values,
      (value, i) => Effect.flatMap(eventOf(target, value, after + i + 1, false), (event) => add(event, after + i + 1)),
      { discard: true }
    ).pipe(
      Effect.catch((error) => {
        if (events.length + skipped > 0) return Effect.void
        if (error.reason !== "Unsupported") return Effect.fail(error)
        const stored = unknownJsonOf(target, values[0]!)
        return Effect.fail(new Unreadable(error.detail, { number: after + 1, ...stored !== undefined && { stored } }))
      }),
      Effect.map((): Events => ({ _tag: "Events", after: after + skipped, events }))
    )
  }

  /** Asks the owner for the events after a number, without waiting for any. Without a number it gives that of the last. */
  page(after: number | undefined): Effect.Effect<Page, EventsLost | Refused> {
    return this.pages.get(
      String(after),
      Effect.flatMap(
        Effect.suspend(() => changes(this.target, after)),
        (found) =>
          Effect.map(
            this.encode(found),
            (update) => ({ update, generation: found.revision.generation, advances: found.values.length > 0 })
          )
      )
    )
  }

  /** Repeats a read of `authorize`, once for all who wait with the same question. */
  answerTo(question: string, read: Effect.Effect<string | undefined>): Effect.Effect<Answer, Refused> {
    if (this.problem !== undefined) return Effect.fail(this.problem)
    const answered = Effect.suspend(() => {
      const { revision } = this
      return Effect.map(read, (answer) => ({ answer, revision }))
    })
    return (this.answers ??= new SharedReads(this.fork, maxQuestions)).get(question, answered)
  }

  /** Returns the events after a number, or undefined if only the owner has them. */
  knownAfter(number: number): ReadonlyArray<Events> | undefined {
    if (this.position === number || this.position === undefined) return []
    const known = this.backlog.after(number)
    return known.length > 0 ? known : undefined
  }

  /** Returns the events after a number. A reader that has caught up waits for a change, and may get an empty list. */
  eventsAfter(number: number): Effect.Effect<ReadonlyArray<Events>, EventsLost | Refused> {
    const known = this.knownAfter(number)
    if (known !== undefined && known.length > 0) return Effect.succeed(known)
    const later = Effect.map(this.movement(), () => this.backlog.after(number))
    if (known !== undefined) return later
    // a watcher must learn of a new generation before it gets an event of it
    return Effect.flatMap(
      this.page(number),
      ({ advances, generation, update }) =>
        advances && generation === this.revision?.generation ? Effect.succeed([update]) : later
    )
  }

  /**
   * A view that follows events is not read after a change. In its new state it may read other actors, which the owner only
   * notices in a read. So this reads it once for all its watchers, before the actor falls asleep.
   */
  recheck(watched: Watched): void {
    const { target, unchecked } = this
    if (unchecked.has(watched.key) || this.problem !== undefined) return
    unchecked.add(watched.key)
    this.fork(Effect.flatMap(Durations.sleep(Math.min(recheckMillis, target.node.env.settings.sleepAfter / 2)), () => {
      unchecked.delete(watched.key)
      return Effect.ignore(this.snapshot(watched))
    }))
  }

  /** Reads a view. It waits through outages and pauses. */
  snapshot(watched: Watched): Effect.Effect<Snapshot, ViewError> {
    const read = Effect.suspend(() => {
      const revision = this.revision!
      return Effect.map(readView(this.target, watched.request), ({ number, view }): Snapshot => {
        const json = watched.encode(view)
        return { view: { _tag: "View", number, json }, hash: hashed(json), revision }
      })
    })
    return Effect.catch(
      Effect.andThen(this.changeOf(undefined), this.views.get(watched.key, read)),
      (error) =>
        error._tag === "Refused" && passing.includes(error.reason) && this.problem === undefined
          ? Effect.flatMap(Durations.sleep(retryMillis), () => this.snapshot(watched))
          : Effect.fail(error)
    )
  }
}
