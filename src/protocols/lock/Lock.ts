/**
 * Locks as a replicated state machine. One pure function of the log decides who holds what.
 *
 * Guarantee:
 * - An owner enters a name only if all present holds permit it.
 * - The longest waiting request is granted first. A release and the next grant are one step, so no other request comes
 *   between them.
 * - An owner may enter a name again, and must leave it as often.
 * - Each entry has a token larger than all before it.
 * - A request that was cancelled, or whose session has ended, leaves no trace.
 * Model: commands may be repeated and delayed, in the order of the log. There is no clock: a lease ends by a command,
 * and only by one of the present keeper.
 * Message flow: Open starts a session. Acquire is answered with Granted or Queued. The results of Release, Cancel,
 * Close and Expire name in `woken` the owners that they let in.
 * Non-goals: upgrading a shared hold to an exclusive one. It is refused as a deadlock.
 * Source: fencing and sessions after M. Burrows, "The Chubby lock service", OSDI 2006; the queue in the log is
 * Lamport's, CACM 21(7), 1978.
 *
 * @since 0.1.0
 */
import type { Draft } from "../../core/PersistentMap.js"
import { PersistentMap } from "../../core/PersistentMap.js"
import { cycleOf, isSame } from "./Deadlock.js"
import { replace } from "./Holds.js"
import { fits, isReentrant, unitsOf } from "./Mode.js"
import type {
  Acquire,
  Answer,
  Command,
  Grant,
  Hold,
  Lock,
  Lost,
  Owner,
  Refusal,
  Request,
  Result,
  Session,
  State,
  Waiter,
  Woken
} from "./Types.js"

/**
 * Maximum number of waiting requests for a name, and of ended requests that a session remembers. They limit memory, and
 * the cost of a step.
 */
const maxWaiters = 16_384
const maxEnded = 4_096

/**
 * The state without sessions and locks.
 *
 * @since 0.1.0
 * @category constructors
 */
export const initial: State = {
  revision: 0,
  epoch: 0,
  keeper: undefined,
  sessions: PersistentMap.empty(),
  locks: PersistentMap.empty()
}

/**
 * Executes one command. Returns the next state, and the result. A request that cannot be granted has an answer that
 * says why, and is not an error.
 *
 * @since 0.1.0
 * @category semantics
 */
export const apply = (state: State, command: Command): readonly [State, Result] => {
  const step = new Step(state)
  const result = step.execute(command)
  return [step.finish(), result]
}

/**
 * Executes several commands in order. Returns the last state, and one result for each command.
 *
 * @since 0.1.0
 * @category semantics
 */
export const applyAll = (
  state: State,
  commands: ReadonlyArray<Command>
): readonly [State, ReadonlyArray<Result>] => {
  const step = new Step(state)
  const results = commands.map((command) => step.execute(command))
  return [step.finish(), results]
}

/**
 * Returns the grants of a request, or `undefined` if the request waits or does not exist. `seq` is the number of the
 * request.
 *
 * @since 0.1.0
 * @category getters
 */
export const grantsOf = (state: State, owner: Owner, seq: number): ReadonlyArray<Grant> | undefined => {
  const requests = state.sessions.get(String(owner.session))?.owners.get(owner.holder)
  const request = requests?.find((one) => one.seq === seq)
  return request?.waits === 0 ? grantsIn({ lockOf: (name) => state.locks.get(name) }, owner, request) : undefined
}

const grantsIn = (
  { lockOf }: { readonly lockOf: (name: string) => Lock | undefined },
  owner: Owner,
  { names, seq }: Request
): ReadonlyArray<Grant> =>
  names.map((name) => {
    const hold = lockOf(name)!.holds.findLast((one) =>
      isSame(one, owner) && one.requests.some((request) => request.seq === seq)
    )!
    return { name, at: hold.at, holds: hold.requests.length }
  })

const gone: Refusal = { _tag: "Gone" }
const noSession: Answer = { _tag: "NoSession" }
const none: ReadonlyArray<never> = []

/** A request, before or after it was queued. */
type Asking = Omit<Waiter, "at">

/** The state while commands change it. */
class Step {
  private revision: number
  private epoch: number
  private keeper: string | undefined
  private readonly sessions: Draft<Session>
  private readonly locks: Draft<Lock>
  private woken: Array<Woken> = []

  constructor(state: State) {
    this.revision = state.revision
    this.epoch = state.epoch
    this.keeper = state.keeper
    this.sessions = PersistentMap.draft(state.sessions)
    this.locks = PersistentMap.draft(state.locks)
  }

  finish(): State {
    const { epoch, keeper, revision } = this
    return { revision, epoch, keeper, sessions: this.sessions.finish(), locks: this.locks.finish() }
  }

  execute(command: Command): Result {
    this.revision++
    const answer = this.answer(command)
    if (this.woken.length === 0) return { answer, woken: none }
    const { woken } = this
    this.woken = []
    return { answer, woken }
  }

  private answer(command: Command): Answer {
    switch (command._tag) {
      case "Open":
        this.sessions.set(String(this.revision), {
          node: command.node,
          lease: command.lease,
          owners: PersistentMap.empty(),
          floor: 0,
          ended: none
        })
        return { _tag: "Opened", session: this.revision }
      case "Keep":
        this.epoch = this.revision
        this.keeper = command.node
        return { _tag: "Keeping", epoch: this.epoch }
      case "Expire":
        // an Expire of a former keeper may arrive after its successor has renewed the lease
        return command.epoch === this.epoch ? this.end(command.session) : { _tag: "Ended", lost: none }
      case "Close":
        return this.end(command.session)
      case "Acquire":
      case "Cancel":
      case "Release": {
        const session = this.sessions.get(String(command.session))
        if (session === undefined) return noSession
        if (command.floor > session.floor) {
          const ended = session.ended.filter(({ seq }) => seq >= command.floor)
          this.sessions.set(String(command.session), { ...session, floor: command.floor, ended })
        }
        if (command._tag === "Acquire") return this.acquire(command)
        const request = this.requestsOf(command).find(({ seq }) => seq === command.seq)
        if (command._tag === "Release") return this.release(command, request)
        if (request?.waits === 0) return { _tag: "Granted", grants: grantsIn(this, command, request) }
        const ahead = request === undefined ? 0 : this.ahead(command, request)
        this.release(command, request)
        return { _tag: "Cancelled", names: request?.names ?? none, ahead }
      }
    }
  }

  private acquire(command: Acquire): Answer {
    const { maxHolds, mode, names, seq } = command
    const known = this.requestsOf(command).find((request) => request.seq === seq)
    if (known !== undefined) return this.progress(command, known)
    const { ended, floor } = this.sessions.get(String(command.session))!
    if (seq < floor) return gone
    const before = ended.find((one) => one.seq === seq)
    if (before !== undefined) return before.answer
    if (ended.length >= maxEnded) return { _tag: "Full" }
    const refuse = (answer: Refusal): Answer => {
      this.remember(command, answer)
      return answer
    }
    const closed = names.filter((name) => !this.isOpen(name, command))
    if (names.some((name) => (this.holdOf(name, command)?.requests.length ?? 0) >= maxHolds)) {
      return refuse({ _tag: "HoldLimit" })
    }
    if (closed.length > 0) {
      if (command.isTry) return refuse({ _tag: "Busy" })
      if (closed.some((name) => this.lockOf(name)!.queue.length >= maxWaiters)) return refuse({ _tag: "Full" })
      const cycle = cycleOf(this, command, closed, mode)
      if (cycle !== undefined) return refuse({ _tag: "Deadlock", cycle })
    }
    const request: Request = { seq, names, waits: closed.length }
    const waiter: Waiter = { session: command.session, holder: command.holder, seq, mode, at: this.revision }
    for (const name of names) {
      if (!closed.includes(name)) this.enter(name, waiter)
      else {
        const lock = this.lockOf(name)!
        this.locks.set(name, { holds: lock.holds, queue: lock.queue.concat(waiter) })
      }
    }
    this.setRequests(command, [...this.requestsOf(command), request])
    return this.progress(command, request)
  }

  private progress(owner: Owner, request: Request): Answer {
    return request.waits === 0
      ? { _tag: "Granted", grants: grantsIn(this, owner, request) }
      : { _tag: "Queued", ahead: this.ahead(owner, request) }
  }

  /** Whether an owner enters at once: because it holds the name, or because nobody waits and all holds permit it. */
  private isOpen(name: string, asking: Asking): boolean {
    const { mode } = asking
    const lock = this.lockOf(name)
    if (lock === undefined) return true
    const own = this.holdOf(name, asking)
    if (own !== undefined) return unitsOf(own) >= mode.units
    return lock.queue.length === 0 && fits(lock.holds, mode)
  }

  /** The hold that a request would re-enter. Only an owner with another request for the name can have one. */
  private holdOf(name: string, asking: Asking): Hold | undefined {
    if (!isReentrant(asking.mode)) return undefined
    if (!this.requestsOf(asking).some(({ names, seq }) => seq !== asking.seq && names.includes(name))) return undefined
    return this.lockOf(name)?.holds.findLast((hold) => isSame(hold, asking) && isReentrant(hold.requests[0]!.mode))
  }

  private enter(name: string, waiter: Waiter): void {
    const { at, holder, mode, seq, session } = waiter
    const { holds, queue } = this.lockOf(name) ?? { holds: none, queue: none }
    const own = this.holdOf(name, waiter)
    const next = own === undefined
      ? replace(holds, holds.length, { session, holder, at, requests: [{ seq, mode }] })
      : replace(holds, holds.lastIndexOf(own), { ...own, requests: [...own.requests, { seq, mode }] })
    this.locks.set(name, { holds: next, queue })
  }

  /** Ends a request in any state, and lets in the owners for which this makes room. */
  private release(command: Owner & { readonly seq: number }, request: Request | undefined): Answer {
    if (request === undefined) {
      this.remember(command, gone)
      return { _tag: "Released", freed: none }
    }
    this.setRequests(command, this.requestsOf(command).filter((other) => other !== request))
    this.remember(command, gone)
    const freed = request.names.filter((name) => this.leave(name, command, request.seq))
    for (const name of request.names) this.admit(name)
    return { _tag: "Released", freed }
  }

  /** Removes a request from a name. Returns whether its owner held the name and has left it. */
  private leave(name: string, owner: Owner, seq: number): boolean {
    const lock = this.lockOf(name)
    if (lock === undefined) return false
    const index = lock.holds.findIndex((one) => isSame(one, owner) && one.requests.some((entry) => entry.seq === seq))
    const hold = lock.holds[index]
    if (hold === undefined) {
      this.setLock(name, lock.holds, lock.queue.filter((one) => one.seq !== seq || !isSame(one, owner)))
      return false
    }
    const requests = hold.requests.filter((one) => one.seq !== seq)
    this.setLock(
      name,
      replace(lock.holds, index, requests.length === 0 ? undefined : { ...hold, requests }),
      lock.queue
    )
    return requests.length === 0
  }

  /**
   * Lets in the head of the queue as long as it fits, together with the other requests of the same owner that re-enter.
   */
  private admit(name: string): void {
    for (;;) {
      const { holds, queue } = this.lockOf(name) ?? { holds: none, queue: none }
      const head = queue[0]
      if (head === undefined || !fits(holds, head.mode)) return
      const again: ReadonlyArray<Waiter> = isReentrant(head.mode) && this.requestsOf(head).length > 1
        ? queue.filter((one) =>
          one !== head && isSame(one, head) && isReentrant(one.mode) && one.mode.units <= head.mode.units
        )
        : none
      const rest = queue.slice(1)
      this.locks.set(name, { holds, queue: again.length === 0 ? rest : rest.filter((one) => !again.includes(one)) })
      for (const one of [head, ...again]) this.letIn(name, one)
    }
  }

  private letIn(name: string, waiter: Waiter): void {
    this.enter(name, waiter)
    const { holder, seq, session } = waiter
    const before = this.requestsOf(waiter)
    const request = before.find((one) => one.seq === seq)!
    const after = { ...request, waits: request.waits - 1 }
    this.setRequests(waiter, before.map((one) => one === request ? after : one))
    if (after.waits === 0) this.woken.push({ session, holder, seq, grants: grantsIn(this, waiter, after) })
  }

  /** Ends a session with all its holds and requests. */
  private end(id: number): Answer {
    const session = this.sessions.get(String(id))
    if (session === undefined) return { _tag: "Ended", lost: none }
    this.sessions.delete(String(id))
    const lost: Array<Lost> = []
    for (const [holder, requests] of session.owners) {
      for (const { names } of requests) lost.push({ holder, names })
    }
    const names = new Set(lost.flatMap((one) => one.names))
    const isOther = (owner: Owner) => owner.session !== id
    for (const name of names) {
      const lock = this.lockOf(name)!
      this.setLock(name, lock.holds.filter(isOther), lock.queue.filter(isOther))
    }
    for (const name of names) this.admit(name)
    return { _tag: "Ended", lost }
  }

  private ahead(owner: Owner, { names, seq }: Request): number {
    const positions = names.map((name) =>
      this.lockOf(name)!.queue.findLastIndex((one) => one.seq === seq && isSame(one, owner))
    )
    return Math.max(0, ...positions)
  }

  readonly lockOf = (name: string): Lock | undefined => this.locks.get(name)

  /** A name without holders and queue is deleted. */
  private setLock(name: string, holds: Lock["holds"], queue: Lock["queue"]): void {
    if (holds.length === 0 && queue.length === 0) this.locks.delete(name)
    else this.locks.set(name, { holds, queue })
  }

  requestsOf({ holder, session }: Owner): ReadonlyArray<Request> {
    return this.sessions.get(String(session))?.owners.get(holder) ?? none
  }

  private setRequests({ holder, session }: Owner, requests: ReadonlyArray<Request>): void {
    const { ended, floor, lease, node, owners: before } = this.sessions.get(String(session))!
    const owners = requests.length === 0 ? before.delete(holder) : before.set(holder, requests)
    this.sessions.set(String(session), { node, lease, owners, floor, ended })
  }

  /** Remembers the answer for a repetition of this Acquire, as long as one may still arrive. */
  private remember({ seq, session }: { readonly session: number; readonly seq: number }, answer: Refusal): void {
    const before = this.sessions.get(String(session))!
    if (seq < before.floor || before.ended.some((one) => one.seq === seq)) return
    this.sessions.set(String(session), { ...before, ended: [...before.ended, { seq, answer }] })
  }
}
