/**
 * A virtual actor in memory. It supervises its cell, as a group would. The mailbox of the cell is also the buffer for the
 * times without a state, so a message that arrives during `stopping` simply begins the next activation.
 *
 * ```
 * waiting -> starting (`initial`) -> running -> stopping (`stopping`, finalizers) -> ended
 *    ^-------------------------------------------- if messages wait
 * ```
 * It is `waiting` for as long as another node may still run the same id.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import type { Reason } from "../../actor/DeathWatch.js"
import { ownerOf, startFiber, withActor } from "../../actor/internal/actorFiber.js"
import { maxExcess } from "../../actor/internal/Capacity.js"
import type { Cell, GroupLifecycle } from "../../actor/internal/Cell.js"
import type { Runnable } from "../../actor/internal/DispatchLoop.js"
import { Ask, Note, Tick } from "../../actor/internal/Envelope.js"
import { type AnyFiber, ended, fork, interrupt } from "../../actor/internal/fiber.js"
import { lifted } from "../../actor/internal/generators.js"
import { abandon, endBeforeRestart, finish, stopAll } from "../../actor/internal/Lifecycle.js"
import { afterBegin } from "../../actor/internal/MailboxSlowPath.js"
import { SelfImpl } from "../../actor/internal/SelfImpl.js"
import { check } from "../../actor/internal/stalls.js"
import { BUSY, GATED, IDLE, READY } from "../../actor/internal/Status.js"
import type { ActorRef, Tagged } from "../../actor/internal/types.js"
import * as ObservedLog from "../../fibers/ObservedLog.js"
import * as Standstill from "../../time/Standstill.js"
import type { Kind, Sleeper } from "./Kind.js"
import { idIn } from "./paths.js"
import type { Site } from "./Site.js"

const lost: Reason = { _tag: "NodeLost" }

/** How long an activation that has to move waits for the results of its `pipe`s. */
const pipeMillis = 5_000

/** The pauses before activations that follow each other with a stash, which may be what ends them. */
const stashPauses = [0, 100, 200, 400, 1_000]

/** The tenure to which an activation belongs. */
export interface Home {
  readonly site: Site
  readonly phase: "pending" | "open" | "closing" | "sealed" | "lost"
  /** The time after which no code of the user may run any more. It is finite once the tenure is lost. */
  readonly cutoff: number
  /** Counts the messages by which its activations have exceeded a capacity. */
  excess: number
  /** Starts an activation as soon as no other node can run its id. */
  admit(activation: Activation): void
  onEnded(activation: Activation): void
  refOf(path: string): ActorRef<never> & { passOn(entry: Tagged): void }
}

/**
 * Whether the running code belongs to an activation that is moving. It must not wait for room: the mailbox that it sends to
 * may be that of an id which waits for this one to end.
 */
export const mayExceed = (): boolean => {
  const fiber = Fiber.getCurrent()
  const group = fiber && ownerOf(fiber)?.group
  return group instanceof Activation && group.home.phase !== "open" && group.home.excess++ < maxExcess
}

/** Lets the waiting senders exceed the capacity. A stash may fill the mailbox, and then they would never get room. */
const admitAll = (cell: Cell): void => {
  const { extras } = cell
  if (extras === undefined) return
  for (const backlog of extras.backlogs ?? []) backlog.flush()
  for (let sender = extras.senders.shift(); sender !== undefined; sender = extras.senders.shift()) {
    if (!sender.waiting) continue
    sender.waiting = false
    cell.enqueue(sender.message)
    sender.resume()
  }
}

class VirtualSelf extends SelfImpl {
  pipes = 0

  constructor(private readonly activation: Activation) {
    super(activation.cell)
  }

  get id(): string {
    return idIn(this.activation.cell.name)
  }

  override get ref(): ActorRef<Tagged> {
    const { cell, home } = this.activation
    return home.refOf(cell.path) as unknown as ActorRef<Tagged> // it also accepts the private messages
  }

  override forward<N extends Tagged>(to: ActorRef<N>, message: N): void {
    const { cell, home } = this.activation
    cell.more.onForward = home.site.relay
    super.forward(to, message)
  }

  override pipe<A, E, R>(
    effect: Effect.Effect<A, E, R>,
    message: (exit: Exit.Exit<A, E>) => Tagged
  ): Effect.Effect<void, never, R> {
    const onResult = (exit: Exit.Exit<A, E>): Tagged => {
      if (--this.pipes === 0) this.activation.onPipesDone()
      return message(exit)
    }
    return Effect.suspend(() => {
      this.pipes++
      return super.pipe(effect, onResult)
    })
  }
}

export class Activation implements GroupLifecycle, Sleeper {
  phase: "waiting" | "starting" | "running" | "stopping" | "ended" = "waiting"
  /** Set by each message, and cleared by each sweep. */
  isUsed = true
  /** Takes the message of a sender that has waited for room, and comes after the end. */
  onLateTell: ((message: Tagged) => void) | undefined = undefined
  private idleSweeps = 0
  private restartsWithStash = 0
  /** Called when the activation has handled its present messages, and has stopped. */
  private onRetired: (() => void) | undefined = undefined
  private stoppingFiber: AnyFiber | undefined = undefined
  private failure: Cause.Cause<unknown> | undefined = undefined

  constructor(readonly home: Home, readonly kind: Kind, readonly hash: number, readonly cell: Cell) {
    cell.group = this
    cell.status = GATED
  }

  private get self(): VirtualSelf {
    return this.cell.self as VirtualSelf // `makeSelf` has created it
  }

  private get hasMessages(): boolean {
    const { extras, mailbox, notes } = this.cell
    return mailbox.length > notes || (extras !== undefined && extras.senders.length + (extras.backlogs?.size ?? 0) > 0)
  }

  /** Whether it starts, stops, or has a message that no timer has sent. */
  get isWorking(): boolean {
    const { current, status } = this.cell
    return this.phase !== "running" || this.hasMessages || (status === BUSY && !(current instanceof Tick))
  }

  makeSelf(): VirtualSelf {
    return new VirtualSelf(this)
  }

  // ---- starting

  start(): void {
    const { cell } = this
    if (this.phase !== "waiting") return
    this.phase = "starting"
    cell.alive = true
    cell.halt = false
    cell.status = BUSY
    const begin = cell.system.begin(cell)
    if (begin !== undefined) {
      // the failure is caught, because there is no state with which `resume` could go on
      const onFailure = (cause: Cause.Cause<unknown>): void => {
        this.failure = cause
        cell.halt = true
      }
      return startFiber(cell, Effect.matchCause(begin, { onFailure, onSuccess: () => this.onStarted() }))
    }
    this.onStarted()
    cell.status = READY
    cell.system.dispatch.schedule(cell as Cell & Runnable) // each cell is
  }

  /** Returns what takes the stash of an earlier activation. A start puts the stash before the waiting messages. */
  stashInlet(): Cell {
    const { cell } = this
    if (this.phase !== "waiting") return cell
    const add = (entry: Tagged): undefined => {
      cell.more.stash.push(entry)
      if (!(entry instanceof Ask)) return
      entry.target = cell
      if (entry.deadline < Infinity) entry.deadlines.add(entry)
    }
    return Object.assign(Object.create(cell), { ask: add, enqueue: add, offer: add, tell: add })
  }

  private onStarted(): void {
    this.phase = "running"
    this.idleSweeps = 0
    if (this.onRetired !== undefined || this.home.phase === "sealed") this.mark()
  }

  // ---- deciding to stop

  sweep(idleSweeps: number): void {
    if (this.isUsed || !this.isIdle()) this.idleSweeps = 0
    else if (++this.idleSweeps >= idleSweeps) this.home.site.enqueue(() => this.sleep())
    else if (this.idleSweeps === 1 && this.cell.fiber !== undefined) this.home.site.enqueue(() => this.cell.dropFiber())
    this.isUsed = false
  }

  private sleep(): void {
    if (!this.isUsed && this.isIdle()) this.cell.leave()
  }

  /** Whether it would lose nothing but its state and its repeating timers. */
  private isIdle(): boolean {
    const { children, extras, status } = this.cell
    if (this.phase !== "running" || status !== IDLE || this.self.isWaiting) return false
    if (extras !== undefined && extras.owed.size + extras.stash.length > 0) return false
    return children?.inStartOrder().some(({ definition }) => definition.name === "stream") !== true
  }

  /** Stops it when it has handled the messages that wait now. In a sealed tenure that includes those of waiting senders. */
  retire(onRetired?: () => void): void {
    if (this.phase === "ended") return onRetired?.()
    this.onRetired ??= onRetired
    if (this.phase === "running") this.mark()
  }

  /** Puts a marker behind the waiting messages. */
  private mark(isImpatient = false): void {
    const { cell, self } = this
    const onMarker = (): undefined => {
      if (this.phase !== "running" || cell.self !== self) return
      if (this.home.phase === "sealed") admitAll(cell)
      if (this.home.phase === "sealed" && this.hasMessages) this.mark(isImpatient)
      else if (self.pipes === 0 || isImpatient) cell.leave()
      else this.home.site.after(pipeMillis, () => cell.self === self && this.mark(true))
    }
    cell.note(new Note(onMarker))
  }

  onPipesDone(): void {
    if (this.onRetired !== undefined || this.home.phase === "sealed") this.mark()
  }

  /** Ends it at once, because its tenure is lost. Until the cutoff, `stopping` may still run. */
  abort(): void {
    const { cell, phase } = this
    if (phase === "waiting") return this.finish(lost)
    if (phase !== "starting" && phase !== "running") return
    if (cell.status === BUSY && cell.alive && cell.fiber !== undefined) interrupt(cell.fiber)
    cell.leave()
  }

  /** Ends what still runs at the cutoff. */
  cutOff(): void {
    const { cell, stoppingFiber } = this
    if (cell.children !== undefined) fork(cell.inherited, abandon(cell.children))
    if (stoppingFiber === undefined || stoppingFiber.pollUnsafe() !== undefined) return
    interrupt(stoppingFiber)
    this.home.site.warn("cutoff", `\`stopping\` of ${cell.path}, and perhaps of others, was interrupted before its end`)
  }

  // ---- stopping

  /** So `self.stop()` ends the instance, and leaves the mailbox to this class. */
  restartsAfter(): boolean {
    return true
  }

  onDrain(): void {}

  onExit(cell: Cell, given: Reason): void {
    const { failure, home } = this
    const hasState = this.phase === "running"
    const reason: Reason = failure !== undefined
      ? { _tag: "Failed", cause: failure }
      : home.phase === "lost" && given._tag !== "Failed"
      ? lost
      : given
    if (reason._tag === "Failed") this.kind.crashes++
    this.phase = "stopping"
    cell.status = GATED
    if (cell.mailbox.length > 0) check(cell) // `stopping` may wait for one of their senders

    const exit = reason._tag === "Failed" ? Exit.failCause(reason.cause) : Exit.void
    const ending = Effect.andThen(
      hasState ? this.runStopping(reason) : Effect.void,
      endBeforeRestart(cell, exit, reason)
    )
    fork(cell.inherited, Effect.map(ending, () => this.onStopped(reason, hasState)))
  }

  /** Stops the children, and then runs `stopping`. Unlike for a plain actor, an interrupted one is awaited. */
  private runStopping(reason: Reason): Effect.Effect<void> {
    const { cell, cell: { children, options: { shutdownMillis } }, home, kind: { declared: { stopping } } } = this
    const stopChildren = children === undefined
      ? Effect.void
      : stopAll(children, shutdownMillis, children.independence())
    if (stopping === undefined) return stopChildren

    return Effect.flatMap(stopChildren, () => {
      // a process that was frozen would save a state that its successor has since changed
      if (home.site.system.now() >= home.cutoff) return Effect.void
      const run = Effect.withFiber((fiber) => {
        cell.more.closer = fiber
        return lifted(stopping(cell.state as never, reason, cell.self as never)) as Effect.Effect<void>
      })
      const logged = Effect.catchCause(
        withActor(cell, cell.instanceScope(), run) as Effect.Effect<void>,
        (cause) => ObservedLog.warning(`stopping of ${cell.path} failed`, cause)
      )
      const fiber = this.stoppingFiber = fork(cell.inherited, logged)
      if (fiber.pollUnsafe() !== undefined) return Effect.void

      const late = Effect.flatMap(Standstill.lastDeadline(shutdownMillis), () => {
        interrupt(fiber)
        const warning = `stopping of ${cell.path} did not end within its \`shutdown\` of ${shutdownMillis} ms`
        return Effect.andThen(ObservedLog.warning(warning), Effect.never)
      })
      return Effect.raceFirst(ended(fiber), late)
    })
  }

  private onStopped(reason: Reason, hasState: boolean): void {
    const { cell, home, onRetired } = this
    this.stoppingFiber = this.onRetired = cell.state = undefined
    const { extras } = cell
    // the timers have ended
    if (extras !== undefined) extras.stash = extras.stash.filter((entry) => !(entry instanceof Note))
    const hasStash = (extras?.stash.length ?? 0) > 0
    const goesOn = hasState && home.phase !== "lost"

    if (goesOn && (this.hasMessages || (hasStash && home.phase !== "sealed"))) {
      this.phase = "waiting"
      const cause = reason._tag === "Failed" ? reason.cause : undefined
      cell.system.event({ _tag: "Restarted", address: cell.address, life: ++cell.instance, cause })
      const mayRepeat = hasStash && onRetired === undefined && home.phase !== "sealed"
      this.restartsWithStash = mayRepeat ? Math.min(this.restartsWithStash + 1, stashPauses.length) : 0
      const pause = stashPauses[this.restartsWithStash - 1] ?? 0
      if (pause === 0) home.admit(this)
      else home.site.after(pause, () => this.phase === "waiting" && home.admit(this))
    } else {
      // what a stashed message waits for will arrive at the next activation
      if (goesOn) { for (const entry of extras?.stash.splice(0) ?? []) this.passOn(entry) }
      this.finish(reason)
    }
    onRetired?.()
  }

  private passOn(entry: Tagged): void {
    if (entry instanceof Ask) {
      if (!entry.isWanted()) return
      entry.stashed = false
      entry.place = undefined
      const { resume } = entry
      entry.resume = (exit) => resume(afterBegin(exit))
      this.home.site.relay(entry)
    }
    this.home.refOf(this.cell.path).passOn(entry)
  }

  private finish(reason: Reason): void {
    const { cell, onLateTell } = this
    finish(cell, reason)
    // what other nodes had sent is a dead letter by now: it would follow the later messages of its senders
    if (onLateTell !== undefined) Object.assign(cell, { tell: onLateTell })
  }

  gone(): void {
    const { onRetired } = this
    this.phase = "ended"
    this.onRetired = undefined
    this.home.onEnded(this)
    onRetired?.()
  }
}
