/** The check of a deploy. It first lists the open executions, so that it knows all their versions even if its time ends early. */
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { clampedMillis } from "../../../../fibers/clamping.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import { interrupt } from "../../../../fibers/resumption.js"
import { isUnused } from "../../../../protocols/durable-actors/Imports.js"
import * as Durations from "../../../../time/Durations.js"
import { briefOf } from "../../../actors/internal/errors.js"
import type { Node } from "../../../actors/internal/node.js"
import { assertKnown } from "../../../actors/internal/stores/options.js"
import type { ActorStoreError } from "../../../actors/internal/stores/types.js"
import { absenceOf } from "../attempt.js"
import { CurrentEngine, type Engine } from "../Engine.js"
import { keys, quote, type State, workflowIn } from "../execution/data.js"
import type { Collections } from "../operations/collections.js"
import { isOutsideSignal } from "../operations/retry.js"
import { type Objection, Replay } from "./replay.js"
import { type CheckReport, Tally } from "./report.js"
import { listOpen, readOpen, type Unreadable } from "./stored.js"

/**
 * @since 0.5.0
 * @category models
 */
export interface CheckOptions {
  /** The check ends after this time, and reports the rest as unchecked. Defaults to 5 minutes. */
  readonly timeout?: Duration.Input | undefined
  /** The number of histories that are in memory at once. Defaults to 16. */
  readonly concurrency?: number | undefined
  /** Further executions are counted, and reported as unchecked. Defaults to 100,000. */
  readonly maxReplays?: number | undefined
  /** Maximum number of executions that the report names for each kind of finding. Defaults to 20. */
  readonly maxFindings?: number | undefined
  /**
   * The deferreds of this release whose signals may be stored and unread. An execution with another such signal is unchecked,
   * because no replay reaches its wait, which may have got another name.
   */
  readonly deferreds?: ReadonlyArray<{ readonly name: string }> | undefined
}

const defaults = { timeout: 300_000, concurrency: 16, maxReplays: 100_000, maxFindings: 20 }
type Limits = Readonly<typeof defaults> & { readonly deferreds: ReadonlySet<string> }

/** A body that cannot be interrupted holds the report back only for this time. */
const stopMillis = 1_000

/** The layer of a store creates one where it finds none, and an empty store would pass the check. */
const unusedGap = "no host has ever served this store, so it may be a new one that a mistyped database, schema or " +
  "folder has created. Check the settings of the store"

const mayBeRenamed = (signal: string): Objection => ({
  kind: "unchecked",
  cause: `it has not read the signal ${quote(signal)}, and would wait forever if that deferred was renamed. If this ` +
    "release has it, pass it to the check in `deferreds`. Otherwise make the change with a version or a patch"
})

const limitsOf = (options: CheckOptions): Limits => {
  const limits = { ...defaults, deferreds: new Set(options.deferreds?.map(({ name }) => name)) }
  assertKnown("the check of workflows", options, Object.keys(limits))
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || name === "deferreds") continue
    const isDuration = name === "timeout"
    const number: unknown = isDuration ? clampedMillis(value) : value
    if (typeof number !== "number" || !(number >= 1) || !(isDuration || Number.isSafeInteger(number))) {
      const kind = isDuration ? "at least 1 millisecond" : "a positive integer"
      throw new RangeError(`the check of workflows: ${name} must be ${kind}, got ${String(number)}`)
    }
    Object.assign(limits, { [name]: number })
  }
  return limits
}

class Check {
  private readonly tally: Tally
  /** The executions that were listed, and whose replay has not ended. */
  private readonly pending = new Set<string>()
  private hasListedAll = false

  constructor(private readonly engine: Engine, private readonly node: Node, private readonly limits: Limits) {
    this.tally = new Tally(limits.maxFindings)
  }

  /** Returns why no body of this release can run an execution. */
  private absence(actorId: string, state: State): Objection | undefined {
    const name = workflowIn(actorId)
    return this.engine.find(name, state.version) !== undefined
      ? undefined
      : { kind: "blocked", cause: absenceOf(this.engine, name, state) }
  }

  private onListed(found: Collections | Unreadable): void {
    const { engine, limits: { maxReplays }, pending, tally } = this
    if ("cause" in found) return tally.add(found.actorId, { kind: "unchecked", cause: found.cause })
    const actorId = found.target.id
    const [name, { version }, absence] = [workflowIn(actorId), found.state, this.absence(actorId, found.state)]
    tally.versions.add({ workflow: name, version, isMissing: engine.find(name, version) === undefined })
    if (absence !== undefined) tally.add(actorId, absence)
    else if (pending.size < maxReplays) pending.add(actorId)
    else tally.add(actorId, { kind: "unchecked", cause: `${maxReplays} others came first (maxReplays)` })
  }

  private replay(actorId: string): Effect.Effect<void, ActorStoreError> {
    const { engine, node, pending, tally } = this
    const workflow = workflowIn(actorId)
    const end = (objection: Objection | undefined) => void (pending.delete(actorId) && tally.add(actorId, objection))
    return Effect.gen({ self: this }, function*() {
      const stored = yield* readOpen(node, actorId)
      // it has ended meanwhile, and needs no code
      if (stored === undefined) return end(undefined)
      const replay = new Replay(engine, node.env, { ...stored, actorId })
      const objection = this.absence(actorId, stored.state) ??
        (yield* replay.with(engine.find(workflow, stored.state.version)!))
      for (const [patch, applies] of replay.link.history.patches) if (!applies) tally.patches.add({ workflow, patch })
      const unread = stored.entries.filter(isOutsideSignal).map(({ name }) => name)
        .filter((name) => !replay.link.history.received.has(keys.deferred(name)))
      for (const signal of unread) tally.signals.add({ workflow, signal })
      const unknown = unread.find((name) => !this.limits.deferreds.has(name))
      end(objection ?? (unknown === undefined ? undefined : mayBeRenamed(unknown)))
    }).pipe(
      Effect.catchDefect((error) =>
        Effect.sync(() => end({ kind: "unchecked", cause: `it cannot be read: ${briefOf(error)}` }))
      )
    )
  }

  readonly work: Effect.Effect<void, ActorStoreError> = Effect.gen({ self: this }, function*() {
    if (isUnused((yield* this.node.env.store.coordinate([], [])).partitions)) this.tally.gaps.add(unusedGap)
    yield* Stream.runForEach(listOpen(this.node), (found) => Effect.sync(() => found && this.onListed(found)))
    this.hasListedAll = true
    const { concurrency } = this.limits
    yield* Effect.forEach([...this.pending], (actorId) => this.replay(actorId), { concurrency, discard: true })
  })

  finish(): CheckReport {
    const { hasListedAll, pending, tally } = this
    if (!hasListedAll) tally.gaps.add("the time was over before all executions were listed (timeout)")
    for (const actorId of pending) {
      tally.add(actorId, { kind: "unchecked", cause: "the time was over before its replay had ended (timeout)" })
    }
    pending.clear()
    return tally.report
  }
}

export const check = (options: CheckOptions): Effect.Effect<CheckReport, ActorStoreError> => {
  const limits = limitsOf(options)
  return Effect.gen(function*() {
    const engine = Option.getOrUndefined(yield* Effect.serviceOption(CurrentEngine))
    if (engine === undefined) {
      return yield* Effect.die(
        new Error("the check of workflows needs the layer of a node that has ActorWorkflows.engine() in its list")
      )
    }
    const one = new Check(engine, yield* engine.ground.node, limits)
    const within = <A, E>(wait: Effect.Effect<A, E>, millis: number) =>
      Effect.raceFirst(Effect.asVoid(wait), Durations.sleep(millis))
    // the replays have a fiber of their own, because nothing may wait for a body that cannot be interrupted
    const fiber = yield* Microtask.forkDetach(Effect.interruptible(Effect.exit(one.work)))
    yield* Effect.ensuring(
      within(Effect.flatten(Effect.flatten(Microtask.awaitFiber(fiber))), limits.timeout),
      Effect.sync(() => interrupt(fiber))
    )
    const report = one.finish()
    yield* within(Microtask.awaitFiber(fiber), stopMillis)
    return report
  })
}
