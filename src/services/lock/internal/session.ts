/**
 * One session of this node: its requests from the first proposal to the end, and how long the node may rely on what it
 * holds.
 *
 * Every command is proposed until its answer is known, and the machine recognises repetitions. A release and the next
 * request of its owner are proposed together. If the log sees the request first, it is withdrawn and repeated.
 *
 * For its caller, a request ends with the answer, with the report of a later grant, or with the session. The session ends at
 * (the time at which the last confirmed keep-alive was sent) + lease - drift. This is before its keeper can consider it
 * ended, whatever the network does.
 *
 * @internal
 */
import * as Exit from "effect/Exit"
import { join } from "../../../core/Names.js"
import * as Causes from "../../../fibers/Causes.js"
import type { Answer, Command, Grant, Mode, Refusal, Result, State } from "../../../protocols/lock/index.js"
import { exclusive, isReentrant } from "../../../protocols/lock/index.js"
import type { LocalReplica } from "../../consensus/internal/replica/soleReplica.js"
import type { Unavailable } from "../../consensus/ReplicatedStateMachine.js"

/** @internal */
export interface Port {
  readonly machine: LocalReplica<State, Command, Result>
  /** Monotonic milliseconds. */
  readonly now: () => number
  readonly later: (millis: number, then: () => void) => void
  readonly warn: (text: string) => void
  /**
   * An owner has permanently left a lock that it held alone. Reports the next owner, or returns false to leave this to
   * the log.
   */
  readonly handOver: (grant: Grant) => boolean
}

/** @internal */
export interface Wish {
  readonly holder: string
  readonly names: ReadonlyArray<string>
  readonly mode: Mode
  readonly isTry: boolean
  readonly maxHolds: number
}

/** How a request ends for its caller. @internal */
export type Outcome =
  | { readonly _tag: "Granted"; readonly grants: ReadonlyArray<Grant> }
  | Exclude<Refusal, { readonly _tag: "Gone" }>
  | { readonly _tag: "Cancelled"; readonly ahead: number }
  | { readonly _tag: "Unavailable"; readonly reason: Unavailable["reason"]; readonly detail?: string | undefined }
  | { readonly _tag: "Over" }

const over: Outcome = { _tag: "Over" }
const stopped = { reason: "Stopped", detail: undefined } as const

/** Whether the replica has stopped for good. It sends no more keep-alives, so the lease frees what the session holds. */
const isStopped = (error: { readonly _tag: string; readonly reason?: unknown } | undefined): boolean =>
  error?._tag === "Unavailable" && error.reason === "Stopped"

/** Whether the detail of a refusal names a size and its limit. */
const isOfSize = (reason: Unavailable["reason"]): boolean => reason === "TooLarge" || reason === "Full"

/** The delay before a refused command is proposed again. */
const pauseMillis = 50

/** How long a caller whose timeout has passed waits to learn whether it got the lock after all. */
const cancelMillis = 1_000

/** @internal */
export class Request {
  outcome: Outcome | undefined
  /** Only the log can say whether the request was granted. */
  isGivingUp = false
  /** Callbacks that wait until the log has the release. Undefined before the release. */
  afterwards: Array<() => void> | undefined
  /** It was sent before the log had the releases that precede it, so the log may see it first. */
  isEarly = false
  /** The Scope with which it ends, if it is a `take` of a semaphore. */
  scope: object | undefined
  private onEnd: ((outcome: Outcome) => void) | undefined

  /** The keys of its claims, one for each name. */
  readonly keys: ReadonlyArray<string>

  /** A request that is repeated has a new number. */
  constructor(public seq: number, readonly wish: Wish) {
    this.keys = wish.names.map((name) => join(" ", wish.holder, name))
  }

  /** Calls back once, now or later. */
  listen(onEnd: (outcome: Outcome) => void): void {
    if (this.outcome === undefined) this.onEnd = onEnd
    else onEnd(this.outcome)
  }

  end(outcome: Outcome): void {
    if (this.outcome !== undefined) return
    this.outcome = outcome
    this.onEnd?.(outcome)
  }
}

/**
 * Whether a request may be sent before the log has the release of a former one. If the log sees it first, the owner
 * enters again what it has left, or is refused. `LockSession` notices both, and no other owner is affected.
 */
const mayFollow = ({ outcome, wish }: Request, next: Wish): boolean =>
  outcome?._tag === "Granted" && wish.names.length === 1 && next.names.length === 1 &&
  wish.names[0] === next.names[0] && isReentrant(wish.mode) && isReentrant(next.mode)

/** What the log may know of an owner and a name. */
interface Claims {
  readonly requests: ReadonlyArray<Request>
  /** The latest hold that the owner has left for good, or 0. */
  readonly left: number
}

const noClaims: Claims = { requests: [], left: 0 }

const isKept = ({ afterwards }: Request): boolean => afterwards === undefined

const lastOf = ({ outcome }: Request): number =>
  outcome?._tag === "Granted" ? Math.max(...outcome.grants.map(({ at }) => at)) : 0

/** @internal */
export class LockSession {
  private seq = 0
  /** Requests whose Acquire was not answered yet, the oldest first. */
  private readonly unanswered = new Set<number>()
  /** Requests that have not ended for their callers. */
  private readonly waiting = new Map<number, Request>()
  private readonly claims = new Map<string, Claims>()
  /** The requests that the log may know, by owner. */
  private readonly open = new Map<string, Set<Request>>()
  /** The requests whose release is not in the log yet, by owner. */
  private readonly leaving = new Map<string, Set<Request>>()
  private readonly listeners = new Set<() => void>()
  private hasEnded = false

  constructor(readonly id: number, private readonly port: Port, private until: number) {}

  /** Must be checked first after a pause of the process. */
  isOver(): boolean {
    if (!this.hasEnded && this.port.now() >= this.until) this.end()
    return this.hasEnded
  }

  /** Milliseconds until the session ends if no keep-alive is confirmed. */
  get left(): number {
    return this.until - this.port.now()
  }

  confirmed(until: number): void {
    if (!this.isOver() && until > this.until) this.until = until
  }

  end(): void {
    if (this.hasEnded) return
    this.hasEnded = true
    const { listeners, waiting } = this
    for (const listener of listeners) listener()
    for (const request of waiting.values()) request.end(over)
    listeners.clear()
    waiting.clear()
  }

  /** Calls back when the session has ended, or immediately if it has. Returns a function that removes the listener. */
  onOver(listener: () => void): () => void {
    if (this.isOver()) listener()
    else this.listeners.add(listener)
    return () => this.listeners.delete(listener)
  }

  acquire(wish: Wish): Request {
    const request = new Request(++this.seq, wish)
    if (this.isOver()) request.end(over)
    else this.begin(request)
    return request
  }

  /** Whether an owner has more than one request that it has not released. */
  hasSeveralRequests(holder: string): boolean {
    const requests = this.open.get(holder)
    return requests !== undefined && requests.size > 1 && !requests.values().filter(isKept).drop(1).next().done
  }

  /** Whether an owner still has permits from a `take` in another Scope, which another fiber may close. */
  hasPassedOn(holder: string, name: string, scope: object | undefined): boolean {
    const { requests } = this.claims.get(join(" ", holder, name)) ?? noClaims
    return requests.some((one) => isKept(one) && (one.scope ?? scope) !== scope)
  }

  /** Returns an owner that no other request has. */
  ownerLike(id: string): string {
    return `${id}.${this.seq}`
  }

  private begin(request: Request): void {
    const { keys, seq } = request
    this.open.getOrInsertComputed(request.wish.holder, () => new Set()).add(request)
    this.waiting.set(seq, request)
    this.unanswered.add(seq)
    for (const key of keys) {
      const { left, requests } = this.claims.get(key) ?? noClaims
      const isOutside = requests.every(({ afterwards }) => afterwards !== undefined)
      this.claims.set(key, {
        left: isOutside ? Math.max(left, ...requests.map(lastOf)) : left,
        requests: [...requests, request]
      })
    }
    this.ask(request)
  }

  /** Proposes a request, after the releases that its owner has begun. */
  private ask(request: Request): void {
    if (this.hasEnded || this.waiting.get(request.seq) !== request) return
    const before = this.before(request)
    const blocking = before.find((one) => request.isEarly || !mayFollow(one, request.wish))
    if (blocking !== undefined) return void blocking.afterwards!.push(() => this.ask(request))
    request.isEarly = before.length > 0
    this.propose(request)
  }

  /**
   * Returns the requests whose releases the log must see first: those of the same owner, and for a request that does
   * not wait, also those of other owners at this node.
   */
  private before({ wish }: Request): ReadonlyArray<Request> {
    const { holder, isTry, names } = wish
    if (this.leaving.size === 0) return []
    const others = isTry ? names.flatMap((name) => this.leavingFrom(name)) : []
    return [...new Set([...this.leaving.get(holder) ?? [], ...others])]
  }

  private propose(request: Request): void {
    const { seq, wish } = request
    const command: Command = { _tag: "Acquire", session: this.id, seq, floor: this.floor, ...wish }
    let isPerhapsExecuted = false
    const attempt = (): void => {
      if (this.hasEnded || !this.waiting.has(seq)) return
      this.port.machine.unsafePropose(command, (outcome) => {
        if (Exit.isSuccess(outcome)) {
          this.unanswered.delete(seq)
          return this.answered(seq, outcome.value.answer)
        }
        const error = Causes.onlyError(outcome.cause)
        if (error?._tag === "OutcomeUnknown") isPerhapsExecuted = true
        else if (!isPerhapsExecuted) {
          this.unanswered.delete(seq)
          const { detail, reason } = error?._tag === "Unavailable" ? error : stopped
          return this.settle(seq, { _tag: "Unavailable", reason, detail: isOfSize(reason) ? detail : undefined })
        }
        this.port.later(pauseMillis, attempt)
      })
    }
    attempt()
  }

  /** The log no longer knows a request. */
  private forget(request: Request): void {
    const open = this.open.get(request.wish.holder)
    if (open?.delete(request) === true && open.size === 0) this.open.delete(request.wish.holder)
    for (const key of request.keys) {
      const { left, requests } = this.claims.get(key) ?? noClaims
      const others = requests.filter((one) => one !== request)
      if (others.length === 0) this.claims.delete(key)
      else this.claims.set(key, { left, requests: others })
    }
  }

  private answered(seq: number, answer: Answer): void {
    switch (answer._tag) {
      case "Granted":
      case "Busy":
      case "Deadlock":
      case "HoldLimit":
      case "Full":
        return this.settle(seq, answer)
      case "NoSession":
        return this.end()
      default: // the request waits and will be informed, or its caller has left
    }
  }

  /** The report of a grant: from the log, from the node that applied it first, or from the previous owner. */
  woken(seq: number, grants: ReadonlyArray<Grant>): void {
    if (this.waiting.get(seq)?.isGivingUp === false) this.settle(seq, { _tag: "Granted", grants })
  }

  private settle(seq: number, outcome: Outcome): void {
    const request = this.waiting.get(seq)
    if (request === undefined || this.isOver()) return
    this.waiting.delete(seq)
    if (this.isOvertaking(request, outcome)) return this.again(request)
    if (outcome._tag !== "Granted") this.forget(request)
    request.end(outcome)
  }

  /** Whether the log has seen a request before a release that precedes it. */
  private isOvertaking({ isEarly, keys, wish }: Request, outcome: Outcome): boolean {
    switch (outcome._tag) {
      case "Granted": // it has entered again what its owner has left
        return outcome.grants.some(({ at, name }) =>
          at <= (this.claims.get(keys[wish.names.indexOf(name)]!)?.left ?? 0)
        )
      case "Busy":
      case "Deadlock":
      case "HoldLimit":
        return isEarly
      default:
        return false
    }
  }

  /** Withdraws a request that the log saw too early, and sends it again after the releases of its owner. */
  private again(request: Request): void {
    const { seq, wish } = request
    this.forget(request)
    this.release(new Request(seq, wish), () => {})
    if (request.isGivingUp) return request.end({ _tag: "Cancelled", ahead: 0 })
    request.seq = ++this.seq
    this.begin(request)
  }

  /** The timeout has passed. The log says whether the request was granted before. */
  cancel(request: Request): void {
    if (request.outcome !== undefined) return
    request.isGivingUp = true
    this.unanswered.delete(request.seq)
    this.port.machine.unsafePropose(this.about("Cancel", request), (outcome) => {
      if (request.outcome !== undefined) return
      if (Exit.isSuccess(outcome) && outcome.value.answer._tag !== "NoSession") {
        const { answer } = outcome.value
        if (answer._tag === "Cancelled" || answer._tag === "Granted") return this.settle(request.seq, answer)
      }
      this.release(request, () => {})
      request.end({ _tag: "Unavailable", reason: "NoLeader" })
    }, cancelMillis)
  }

  /**
   * Releases what was granted, or will be. `onDone` is called when this is certain, when the session has ended, or when
   * the replica has stopped. A caller need not wait for it: the log sees the next request of the same owner after the
   * release.
   */
  release(request: Request, onDone: () => void): void {
    this.unanswered.delete(request.seq)
    this.waiting.delete(request.seq)
    if (this.isOver()) return onDone()
    this.informSuccessor(request)
    const { holder } = request.wish
    const leaving = this.leaving.get(holder) ?? new Set()
    this.leaving.set(holder, leaving.add(request))
    const afterwards: Array<() => void> = request.afterwards = []
    const done = (): void => {
      if (!leaving.delete(request)) return
      if (leaving.size === 0) this.leaving.delete(holder)
      this.listeners.delete(done)
      this.forget(request)
      onDone()
      for (const next of afterwards) next()
    }
    this.listeners.add(done)
    const command = this.about("Release", request)
    const attempt = (): void => {
      if (!leaving.has(request)) return
      this.port.machine.unsafePropose(command, (outcome) => {
        if (Exit.isSuccess(outcome) || isStopped(Causes.onlyError(outcome.cause))) done()
        else this.port.later(pauseMillis, attempt)
      })
    }
    attempt()
  }

  /** Calls back when the log has all releases of a name that this node has begun. */
  afterReleases(name: string, then: () => void): void {
    const [first] = this.leavingFrom(name)
    if (first === undefined) then()
    else first.afterwards!.push(() => this.afterReleases(name, then))
  }

  private leavingFrom(name: string): ReadonlyArray<Request> {
    return [...this.leaving.values()].flatMap((all) => [...all].filter(({ wish }) => wish.names.includes(name)))
  }

  /** If the owner has left a name that it held alone, the next one need not wait for the log. */
  private informSuccessor(request: Request): void {
    const { keys, outcome, wish: { mode } } = request
    if (outcome?._tag !== "Granted" || mode !== exclusive || keys.length > 1) return
    const requests = this.claims.get(keys[0]!)?.requests ?? []
    const isLast = requests.every((one) => one === request || one.afterwards !== undefined)
    if (isLast && requests.includes(request)) this.port.handOver(outcome.grants[0]!)
  }

  private about(tag: "Cancel" | "Release", { seq, wish }: Request): Command {
    return { _tag: tag, session: this.id, holder: wish.holder, seq, floor: this.floor }
  }

  private get floor(): number {
    for (const seq of this.unanswered) return seq
    return this.seq + 1
  }

  /** After reports were missed, reads from the state what happened to waiting requests. */
  review(state: State, grantsOf: (seq: number, holder: string) => ReadonlyArray<Grant> | undefined): void {
    if (!state.sessions.has(String(this.id))) return this.end()
    for (const { seq, wish } of this.waiting.values()) {
      const grants = grantsOf(seq, wish.holder)
      if (grants !== undefined) this.woken(seq, grants)
    }
  }
}
