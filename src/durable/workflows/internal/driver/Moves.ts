/** The basic moves of a driver, which its other files combine: it lets the body go on, pauses, or tells the actor something. */
import * as Effect from "effect/Effect"
import type { AnyFiber } from "../../../../actor/internal/fiber.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import { interrupt } from "../../../../fibers/resumption.js"
import * as Durations from "../../../../time/Durations.js"
import { anyKey } from "../execution/data.js"
import { Block, Rest, Troubled } from "../execution/declaration.js"
import type { Body } from "../run/Body.js"
import type { Verdict } from "../run/phases.js"
import type { Run } from "../run/Run.js"

/** One thing that the driver does. Unless it gives a verdict, the driver then decides again. */
export type Move = Effect.Effect<Verdict | void>

export const fenced = Effect.succeed<Verdict>({ _tag: "Fenced" })
export const done = Effect.succeed<Verdict>({ _tag: "Done" })
export const moved = Effect.succeed<Verdict>({ _tag: "Moved" })

/** With more waits than these, any result wakes the execution. */
export const maxWaits = 64

export class Moves {
  /** The present time without progress. `isEvicted` says that other waiting runs need the memory. */
  quiet: { readonly since: number; isEvicted: boolean } | undefined = undefined
  /** The activities of which the actor knows that they may be running, if the quarantine watches the run. */
  attempting = ""
  /** The waits that the actor knows. */
  private announced: string | undefined = undefined
  /** The fiber that waits for new entries at the actor. */
  private watcher: AnyFiber | undefined = undefined

  constructor(readonly run: Run, readonly body: Body) {}

  /** The first reading begins that time. */
  get quietMillis(): number {
    const now = this.run.setup.now()
    this.quiet ??= { since: now, isEvicted: false }
    return now - this.quiet.since
  }

  evict(): void {
    if (this.quiet !== undefined) this.quiet.isEvicted = true
    this.run.wake()
  }

  /** Lets the body go on by calling `answer`. If the run has no concurrency slot, it only waits for one. */
  progress(answer: () => void): Move {
    const { engine, place } = this.run.setup
    engine.waiting.remove(this)
    this.quiet = undefined
    this.run.reports.onProgress()
    this.run.bursts.begin("driver")
    return place.hasSlot ? Effect.sync(answer) : place.acquireSlot
  }

  /**
   * Waits until something happens, or the time is over. Meanwhile it watches the actor, unless it only waits for activities,
   * whose results would bring it up to date. One that retries may never have a result.
   */
  pause(millis = Infinity): Move {
    const { run } = this
    const change = millis === Infinity ? run.nextChange : Effect.raceFirst(run.nextChange, Durations.sleep(millis))
    const expectsResult = run.isWorking && run.retries.isEmpty
    if (run.questions.waits(1).length > 0 || (run.isRunning && !expectsResult && !run.turns.isReplaying)) {
      return this.watcher === undefined ? Effect.andThen(this.watch(), change) : change
    }
    if (this.watcher !== undefined) interrupt(this.watcher)
    this.watcher = undefined
    return change
  }

  private watch(): Effect.Effect<void> {
    const { link } = this.run.setup
    const once = Effect.map(link.line.awaitEntry(link.event), (event) => {
      link.event = Math.max(link.event, event)
      link.isBehind = true
      this.watcher = undefined
      this.run.wake()
    })
    return Effect.map(Microtask.forkChild(once), (fiber) => {
      this.watcher = fiber
    })
  }

  /** Writes the queued entries, or else reads new ones. Returns undefined if there are neither. */
  exchange(): Move | undefined {
    const { link } = this.run.setup
    if (link.hasWrites) return this.write()
    return link.isBehind ? link.catchUp : undefined
  }

  /** Stores the queued entries. The actor then takes the execution for active, and forgets its waits. */
  write(): Move {
    const { run } = this
    run.warnIfNearlyFull()
    this.announced = undefined
    return Effect.map(run.setup.link.write(this.attempting, run.reports.key), () => {
      run.isActive = true
    })
  }

  /** The keys whose results must wake the execution. */
  get waits(): ReadonlyArray<string> {
    const waits = this.run.questions.waits(maxWaits + 1)
    return waits.length > maxWaits ? [anyKey] : waits.toSorted()
  }

  /** Tells the actor what the run waits for. Returns undefined if it knows. */
  announce(): Move | undefined {
    const { waits } = this
    if (this.announced === waits.join()) return undefined
    const remember = Effect.sync(() => {
      this.announced = waits.join()
    })
    return this.rest({ status: "waiting", waits, failure: "", leaves: false }, remember)
  }

  /** Tells the actor that no activity runs. It refuses if it has entries that the run has not seen, and the run then reads those. */
  rest(fields: Pick<Rest, "failing" | "failure" | "failureKind" | "leaves" | "status" | "waits">, onRest: Move): Move {
    const { history, reports, setup: { link } } = this.run
    const trouble = fields.status === "waiting" ? reports.trouble : undefined
    const known = { key: reports.key, trouble, run: link.run, seen: history.length, isActive: this.run.hasLostWork }
    this.run.isActive = false
    return Effect.flatMap(link.line.ask(new Rest({ ...fields, ...known })), (isAccepted) => {
      if (isAccepted === null) return fenced
      return isAccepted ? onRest : link.catchUp
    })
  }

  /** Ends the run, and leaves the execution blocked until its code changes or an operator resumes it. */
  block({ cause, reason }: Pick<Block, "cause" | "reason">): Move {
    const { hasLostWork, setup: { link } } = this.run
    const blocked = Effect.succeed<Verdict>({ _tag: "Block", cause, reason })
    const answer = link.line.ask(new Block({ run: link.run, cause, reason, isActive: hasLostWork }))
    return Effect.flatMap(answer, (isAccepted) => isAccepted === null ? fenced : blocked)
  }

  /** Stores why a running execution gets no further. */
  report(fields: Pick<Troubled, "failing" | "isRetry" | "text">): Effect.Effect<void> {
    const { isEnding, mode, setup: { isDry, link } } = this.run
    const message = mode.forOperators(new Troubled({ ...fields, run: link.run, isInCompensation: isEnding }))
    return message === undefined || isDry === true ? Effect.void : Effect.asVoid(link.line.ask(message))
  }
}
