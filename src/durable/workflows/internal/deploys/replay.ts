/** Replays one history with the code of this release. The run is the real one, but its line to the actor stores nothing. */
import * as Effect from "effect/Effect"
import type { AnyRequest, Success, Tagged } from "../../../../actor/Actor.js"
import * as Durations from "../../../../time/Durations.js"
import { briefOf } from "../../../actors/internal/errors.js"
import type { Environment } from "../../../actors/internal/partition/Environment.js"
import type { Epoch } from "../../../actors/internal/partition/Epoch.js"
import { actorKey } from "../../../actors/internal/rows/rowKeys.js"
import { Origin } from "../../../actors/internal/step/Origin.js"
import { Driver } from "../driver/Driver.js"
import { oldIdsOf } from "../effect3/OldIds.js"
import type { Engine, Registration } from "../Engine.js"
import {
  anyKey,
  type BlockReason,
  describeKey,
  type Entry,
  executionIdIn,
  isSleep,
  type State,
  typeName
} from "../execution/data.js"
import { Block, Interrupt, Read, Rest, Resume, Signal, Write } from "../execution/declaration.js"
import { Body } from "../run/Body.js"
import { formerCalls } from "../run/calls.js"
import { type Line, Link } from "../run/Link.js"
import { instanceOf } from "../run/operations.js"
import { placeOf } from "../run/Place.js"
import { Run } from "../run/Run.js"
import { maxValueBytesOf } from "../settings.js"

/** What keeps an execution from passing the check. */
export interface Objection {
  readonly kind: "blocked" | "diverted" | "unchecked"
  readonly cause: string
  readonly reason?: BlockReason | undefined
}

export interface Stored {
  readonly actorId: string
  readonly state: State
  readonly entries: ReadonlyArray<Entry>
}

/** After its history, a body that runs code of its own gets this time to come to its next question. */
const settleMillis = 1_000

const maxPauseMillis = 200

/** Returns the names of the activities that the body would begin next. */
const heldActivities = ({ questions }: Run): ReadonlyArray<string> =>
  [...questions.held].flatMap(({ key }) => /^activity \d+ (.*)$/s.exec(key)?.[1] ?? [])

export class Replay implements Line {
  readonly maxValueBytes: number
  readonly askHere = (): Effect.Effect<undefined> => Effect.succeed(undefined)
  readonly awaitEntry = (): Effect.Effect<number> => Effect.never
  readonly isCurrent = (): boolean => false
  readonly link = new Link(this, 0)
  private objection: Objection | undefined = undefined
  /** When the body came to the end of the history. */
  private endedAt: number | undefined = undefined
  private current: { readonly run: Run; readonly body: Body } | undefined = undefined

  constructor(private readonly engine: Engine, private readonly env: Environment, private readonly stored: Stored) {
    this.maxValueBytes = maxValueBytesOf(env)
    for (const entry of stored.entries) this.link.history.add(entry)
  }

  readonly ask = <Q extends Tagged & AnyRequest>(request: Q): Effect.Effect<Success<Q>> =>
    Effect.suspend(() => this.answer(request)) as Effect.Effect<Success<Q>> // each class gets an answer of its kind

  private answer(request: Tagged): Effect.Effect<unknown> {
    const { run } = this.current! // only that run asks
    if (request instanceof Write) return Effect.succeed({ isExact: true, event: 0 })
    if (request instanceof Read) return Effect.succeed({ entries: [], length: run.history.length, event: 0 })
    if (request instanceof Block) return Effect.succeed(true)
    if (request instanceof Rest) {
      return run.turns.isReplaying || request.status === "running" ? Effect.succeed(true) : this.judge()
    }
    // the others come from the body, and are meant for other executions
    if (request instanceof Signal) return Effect.succeed(null)
    if (request instanceof Interrupt || request instanceof Resume) return Effect.succeed("running")
    const cause = "its body polls an execution outside of an activity, so its way does not follow from its history"
    this.objection = { kind: "unchecked", cause }
    return run.halt({ _tag: "Block", cause })
  }

  /** Returns a result for which the stored execution waits, and for which the body has not asked. A sleep may have passed. */
  private lostWait({ questions }: Run): string | undefined {
    const { status, waits } = this.stored.state
    // new work comes first, and what the body waits for after that cannot be known
    if (status !== "waiting" || questions.held.size > 0) return undefined
    const asked = new Set(questions.waits(Infinity))
    return waits.find((key) => key !== anyKey && !isSleep(key) && !asked.has(key))
  }

  /** Looks at the body behind its history. Returns false, after a pause, if it may still ask for more. */
  private judge(): Effect.Effect<boolean> {
    const { body: { exit }, run } = this.current!
    const now = this.env.tasks.now()
    const elapsed = now - (this.endedAt ??= now)
    const lost = this.lostWait(run)
    const isOver = exit !== undefined || run.stop !== undefined
    const patience = lost !== undefined ? this.engine.settings.replayTimeout : run.questions.isEmpty ? settleMillis : 0
    if (!isOver && elapsed < patience) return Effect.as(Durations.sleep(Math.min(1 + elapsed, maxPauseMillis)), false)
    const [former] = heldActivities(run).flatMap((name) => formerCalls(run.history, name) ?? [])
    if (former !== undefined) this.objection ??= { kind: "blocked", cause: former }
    const isFailure = exit?._tag === "Failure" && !this.current!.body.hasSuspended
    const hasWaited = this.stored.state.status === "waiting"
    if (lost !== undefined || (hasWaited && isFailure)) {
      const [other] = run.questions.waits(1)
      const instead = isFailure
        ? `fails there: ${briefOf(exit.cause)}`
        : other === undefined
        ? "does not"
        : `waits for ${describeKey(other)} instead`
      const cause = `it waits for ${describeKey(lost ?? this.stored.state.waits[0] ?? anyKey)}, but the body now ` +
        `${instead}. Make the change with a version or a patch`
      this.objection ??= { kind: "diverted", cause }
    }
    return Effect.succeed(true)
  }

  /** Returns undefined if the body has taken all recorded turns, and has got to where the execution stands. */
  with(registration: Registration): Effect.Effect<Objection | undefined> {
    const { engine, env, link, stored: { actorId, state } } = this
    // only calls of actors need more of a partition, and they are refused outside of activities and compensations
    const epoch = { env } as Epoch
    const run = new Run({
      engine,
      oldIds: oldIdsOf(engine, state),
      link,
      place: placeOf(undefined),
      origin: new Origin(epoch, actorKey(typeName, actorId), () => ({ name: "" })),
      actorId,
      instance: instanceOf(registration.workflow, executionIdIn(actorId)),
      incarnation: state.incarnation,
      earlier: { wasLost: state.isActive, hasWaited: state.waits.length > 0, waits: state.waits },
      now: env.tasks.now,
      isDry: true
    })
    const body = new Body(run, registration)
    this.current = { run, body }
    return Effect.map(new Driver(run, body).drive, (verdict): Objection | undefined => {
      if (this.objection !== undefined) return this.objection
      if (verdict._tag === "Block") return { kind: "blocked", cause: verdict.cause, reason: verdict.reason }
      if (run.turns.isReplaying) return { kind: "unchecked", cause: "its body suspends before the end of its history" }
      return link.history.ending === undefined
        ? undefined
        : { kind: "unchecked", cause: "its compensations have begun, and the check does not replay those" }
    })
  }
}
