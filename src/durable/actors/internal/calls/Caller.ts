/** The calls of a node that wait for their answers, and their deadlines. */
import * as Effect from "effect/Effect"
import { constVoid } from "effect/Function"
import { onInterruption } from "../../../../actor/internal/actorFiber.js"
import { type AnyFiber, type Asker, askerOf, awaitAnswer, withFiber } from "../../../../actor/internal/fiber.js"
import { safe } from "../../../../core/internal/safeText.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import { isImporter, obstacleOf } from "../../../../protocols/durable-actors/Imports.js"
import { nextSequence } from "../../../../protocols/durable-actors/Lanes.js"
import type { Answer, Call } from "../../../../protocols/durable-actors/Types.js"
import { OutcomeUnknown } from "../../../../services/consensus/ReplicatedStateMachine.js"
import { type Lease, leaseHeldBy } from "../../../../services/internal/heldLocks.js"
import { Refused } from "../errors.js"
import type { Environment } from "../partition/Environment.js"
import { callIdOf } from "../partition/Epoch.js"
import * as records from "../rows/records.js"
import { addressOf, unescaped } from "../rows/rowKeys.js"
import { CallBytes, isLarge } from "../runtime/CallBytes.js"
import { fullDetail } from "../runtime/Capacity.js"
import { addCount } from "../runtime/counts.js"
import { Histogram } from "../runtime/Histogram.js"
import { noteFailedCall } from "../step/journal.js"
import type { Blocked } from "../step/Origin.js"
import { refusalOfRequest } from "./openTransactions.js"
import { mayHideExecution } from "./receipts.js"

type Result = Effect.Effect<records.Outcome, Refused | OutcomeUnknown>

export interface OutgoingCall {
  readonly partition: number
  /** The key of the actor. The calls to one actor get only a share of `maxCalls`. */
  readonly callee?: string | undefined
  /** The key of the actor whose step or job calls. */
  readonly from?: string | undefined
  readonly body: Uint8Array
  readonly timeout: number
  readonly blocked?: Blocked | undefined
  /** True for the verdict of a transaction. Waiting calls depend on it, so it does not count against `maxCalls`. */
  readonly isVerdict?: boolean
}

interface Waiting extends Omit<OutgoingCall, "timeout"> {
  /** Set if a virtual actor calls. */
  readonly lease: Lease | undefined
  sequence: number
  readonly beganAt: number
  readonly deadline: number
  resume: (result: Result) => void
  /** Whether it has left, so that it may have been executed. */
  isSent: boolean
  /** The first epoch that may have executed it. */
  firstEpoch: number | undefined
  /** The last attempt of a call for which steps wait, and those steps. */
  last?: { readonly call: Call<Uint8Array>; readonly blocked: string } | undefined
  /** Set while it waits for an owner that knows its message: the epoch whose owner does not, and why. */
  unknown?: { readonly epoch: number; readonly detail: string } | undefined
  probe?: () => void
  isAbandoned?: boolean
  /** What the node knew of stamps in the future when it stamped the call. */
  caughtUpAt: number
}

/** Returns the detail of an outcome that tells its caller to wait. Such a refusal has layout 2. */
const unknownIn = (bytes: Uint8Array): string | undefined => {
  const outcome = bytes[0] === 2 ? records.outcome.decode(bytes) : undefined
  return outcome?._tag === "Refused" && outcome.reason === "Unknown" ? outcome.detail : undefined
}

/** Whether a refused call may have been executed. One without a deadline always has a receipt. */
const isInDoubt = (
  waiting: Waiting,
  { epoch }: Answer<Uint8Array>,
  reason: records.Refusal,
  ground?: records.Ground
): boolean =>
  epoch !== waiting.firstEpoch && waiting.deadline < Infinity && mayHideExecution(waiting.body, reason, ground)

const refusalUnder = (lease: Lease | undefined): Refused | undefined =>
  lease?.isLost === true
    ? new Refused({
      reason: "Unreachable",
      detail: "the calling virtual actor has lost its lease, and its id may run at another host by now. " +
        "Wrap a call that needs no protection in DistributedLock.unfenced"
    })
    : undefined

/** A Map of V8 keeps deleted values until a major collection, and with `resume` they would keep the whole fiber. */
const end = (waiting: Waiting, result: Result): void => {
  const { resume } = waiting
  waiting.resume = constVoid
  resume(result)
}

export class Caller {
  /** Why the node makes no calls. */
  problem: Refused | undefined = undefined
  readonly durations = new Histogram()
  private readonly waiting = new Map<number, Waiting>()
  private verdicts = 0
  private readonly counts = new Map<string, number>()
  private onIdle: (() => void) | undefined = undefined
  private readonly bytes: CallBytes

  constructor(private readonly env: Environment) {
    this.bytes = new CallBytes(env.settings)
  }

  get size(): number {
    return this.waiting.size
  }

  private keyOf({ partition, sequence }: Pick<Waiting, "partition" | "sequence">): number {
    return sequence * this.env.store.partitions + partition
  }

  /** A refusal of the owner is a failure, except a `Misuse`, whose cause only the caller knows. */
  call(outgoing: OutgoingCall): Result {
    return this.env.controls?.call(outgoing.body, () => this.send({ ...outgoing, timeout: Infinity })) ??
      this.send(outgoing)
  }

  /** Like `call`, but no model check can hold it back. */
  send(outgoing: OutgoingCall): Result {
    return withFiber((fiber: AnyFiber) => {
      const refusal = refusalOfRequest(fiber, outgoing.body)
      if (refusal !== undefined) return refusal
      const asker = askerOf(fiber)
      const lease = this.env.tenant && leaseHeldBy(fiber)
      // `begin` resumes it with a result
      return awaitAnswer(fiber, asker, (resume) => this.begin(outgoing, asker, lease, resume)) as Result
    })
  }

  private begin(
    outgoing: OutgoingCall,
    asker: Asker | undefined,
    lease: Lease | undefined,
    resume: Waiting["resume"]
  ): void {
    const { blocked, body, callee, from, isVerdict = false, partition, timeout } = outgoing
    const { driver, membership, tasks } = this.env
    const problem = this.problem ?? refusalUnder(lease) ?? this.obstacleTo(outgoing)
    if (problem !== undefined) return resume(this.failure(outgoing, problem))
    if (callee !== undefined) this.count(callee, body, 1)
    if (isVerdict) this.verdicts++
    const beganAt = tasks.now()
    const sequence = nextSequence(driver.state, partition)
    const waiting: Waiting = {
      partition,
      callee,
      from,
      body,
      sequence,
      blocked,
      isVerdict,
      lease,
      beganAt,
      deadline: beganAt + timeout,
      resume,
      isSent: false,
      firstEpoch: undefined,
      caughtUpAt: membership.caughtUpAt
    }
    this.waiting.set(this.keyOf(waiting), waiting)
    blocked?.probes.add(waiting.probe = () => this.probe(waiting))
    driver.request({ _tag: "Ask", partition, sentAt: membership.stamp(), body })
    onInterruption(asker, () => this.abandon(waiting))
  }

  private obstacleTo(outgoing: OutgoingCall): Refused | undefined {
    const { store, timelines } = this.env
    // the call would only wait for its deadline, and end without naming the cause
    const rivalry = outgoing.from === undefined ? timelines.rules.problem ?? store.services?.rivalry() : undefined
    if (rivalry !== undefined) return new Refused({ reason: "Unreachable", detail: rivalry })
    const overload = outgoing.isVerdict ? undefined : this.overloadFor(outgoing)
    return overload === undefined ? undefined : new Refused({ reason: "Overloaded", detail: overload })
  }

  /** Returns why no further call like this one may wait, if a limit says so. */
  private overloadFor({ blocked, body, callee }: OutgoingCall): string | undefined {
    const { maxCalls } = this.env.settings
    const size = this.waiting.size - this.verdicts
    if (size >= maxCalls) return `${maxCalls} calls wait (maxCalls)`
    if (callee === undefined) return undefined
    const count = this.counts.get(callee) ?? 0
    if (count >= 8 * (maxCalls - size)) {
      return `${count} of ${size} calls wait for ${safe(unescaped(callee))} (maxCalls)`
    }
    return isLarge(body.length) ? this.bytes.shortage(callee, blocked !== undefined) : undefined
  }

  private count(callee: string, body: Uint8Array, sign: 1 | -1): void {
    addCount(this.counts, callee, sign)
    if (isLarge(body.length)) this.bytes.add(callee, sign * body.length)
  }

  /** Only messages count: the polls of subscribers and the calls of operators have no callee. */
  private failure({ body, callee }: Pick<Waiting, "body" | "callee">, error: Refused | OutcomeUnknown): Result {
    if (callee !== undefined) this.env.counters.failedCalls++
    noteFailedCall(this.env, body, error)
    return Effect.fail(error)
  }

  /** Repeats a call at once if other steps wait for it than its last attempt has named. */
  private probe({ blocked, last }: Waiting): void {
    if (last !== undefined && String(blocked?.list()) !== last.blocked) this.env.driver.repeat(last.call)
  }

  private remove(waiting: Waiting): boolean {
    waiting.blocked?.probes.delete(waiting.probe!)
    const isThere = this.waiting.delete(this.keyOf(waiting))
    const { callee, isVerdict } = waiting
    if (isThere && isVerdict) this.verdicts--
    if (isThere && callee !== undefined) {
      this.durations.add(this.env.tasks.now() - waiting.beganAt)
      this.count(callee, waiting.body, -1)
    }
    if (this.waiting.size === 0) this.onIdle?.()
    return isThere
  }

  private abandon(waiting: Waiting): void {
    const { last, partition, sequence } = waiting
    if (last !== undefined) {
      // no step waits for it any longer
      waiting.isAbandoned = true
      this.env.driver.repeat(last.call)
    }
    if (this.remove(waiting)) this.env.driver.request({ _tag: "Abandon", partition, sequence })
  }

  /** Returns undefined if a call must not leave. Its caller may have been told that it has ended. */
  onSend(call: Call<Uint8Array>): records.Terms | undefined {
    const waiting = this.waiting.get(this.keyOf(call))
    const timeout = (waiting?.deadline ?? -Infinity) - this.env.tasks.now()
    if (waiting === undefined || timeout <= 0 || this.needsStamp(waiting)) return undefined
    if (waiting.lease?.isLost === true) return undefined
    waiting.isSent = true
    waiting.firstEpoch ??= call.epoch
    if (waiting.from !== undefined) this.env.journal?.sent?.(callIdOf(call), addressOf(waiting.from))
    const blocked = waiting.isAbandoned === true ? [] : waiting.blocked?.list()
    if (blocked !== undefined) waiting.last = { call, blocked: String(blocked) }
    return { timeout, blocked, holder: waiting.lease?.holder }
  }

  onAnswer(answer: Answer<Uint8Array>): void {
    const waiting = this.waiting.get(this.keyOf(answer))
    if (waiting === undefined) return
    const refusal = answer.status === "Done" ? unknownIn(answer.outcome!) : undefined
    if (refusal !== undefined) {
      waiting.last = undefined
      waiting.isSent = isInDoubt(waiting, answer, "Unknown")
      if (!waiting.isSent) waiting.firstEpoch = undefined
      waiting.unknown = { epoch: answer.epoch, detail: refusal }
      return
    }
    this.remove(waiting)
    if (answer.status === "Forgotten") {
      return end(waiting, this.failure(waiting, new OutcomeUnknown({ reason: "SessionExpired" })))
    }
    if (answer.status === "Full") {
      return end(waiting, this.failure(waiting, new Refused({ reason: "Full", detail: fullDetail })))
    }
    end(
      waiting,
      Effect.suspend(() => {
        const outcome = records.outcome.decode(answer.outcome!)
        if (outcome._tag !== "Refused" || outcome.reason === "Misuse") return Effect.succeed(outcome)
        const { detail, reason } = outcome
        return this.failure(
          waiting,
          isInDoubt(waiting, answer, reason, outcome.ground)
            ? new OutcomeUnknown({ reason: reason === "Overloaded" ? "Deadline" : "SessionExpired" })
            : new Refused({ reason: reason === "Unknown" ? "Unsupported" : reason, detail })
        )
      })
    )
  }

  /** Whether a call has never left, and has a stamp that an owner may refuse, as the first calls after a start do. */
  private needsStamp({ caughtUpAt, isSent, unknown }: Waiting): boolean {
    return !isSent && unknown === undefined && caughtUpAt < this.env.membership.caughtUpAt
  }

  /** Makes a call again. Its earlier attempt was refused or has never left, and has ended. */
  private renew(waiting: Waiting): void {
    const { driver, membership } = this.env
    const { body, partition } = waiting
    this.waiting.delete(this.keyOf(waiting))
    waiting.unknown = undefined
    waiting.caughtUpAt = membership.caughtUpAt
    waiting.sequence = nextSequence(driver.state, partition)
    this.waiting.set(this.keyOf(waiting), waiting)
    driver.request({ _tag: "Ask", partition, sentAt: membership.stamp(), body })
  }

  /** A call that has left waits a little longer on a refused server, because a failover may still bring its outcome. */
  private rivalryFor({ from, isSent }: Waiting): Refused | undefined {
    const { hasMadeWay, problem } = this.env.timelines.rules
    if (problem === undefined || from !== undefined || (isSent && !hasMadeWay)) return undefined
    return new Refused({ reason: "Unreachable", detail: problem })
  }

  /** Ends the calls whose deadline has passed, and takes waiting ones to new owners. With a `problem` it ends all. */
  expire(): void {
    const { driver, tasks } = this.env
    const time = tasks.now()
    for (const waiting of this.waiting.values()) {
      const problem = this.problem ?? this.rivalryFor(waiting) ?? refusalUnder(waiting.lease)
      const now = problem === undefined ? time : Infinity
      const { deadline, unknown } = waiting
      const { epoch, owner } = driver.state.routes[waiting.partition]!
      if (unknown !== undefined && deadline > now && epoch > unknown.epoch) this.renew(waiting)
      if (deadline > now && this.needsStamp(waiting)) {
        driver.request({ _tag: "Abandon", partition: waiting.partition, sequence: waiting.sequence })
        this.renew(waiting)
      }
      if (deadline > now) continue
      this.abandon(waiting)
      if (unknown !== undefined && !waiting.isSent) {
        const detail = `${unknown.detail}. No host that can read it has taken over in time`
        end(waiting, this.failure(waiting, new Refused({ reason: "Unsupported", detail })))
        continue
      }
      const detail = owner === ""
        ? "no owner of the actor is known. Does a host run, and can this node reach the store?"
        : isImporter(owner)
        ? obstacleOf(owner)
        : `${owner.slice(owner.indexOf(":") + 1)} owns the actor, and cannot be reached`
      const error = waiting.isSent
        ? new OutcomeUnknown({ reason: problem === undefined ? "Deadline" : "Stopped" })
        : problem ?? new Refused({ reason: "Unreachable", detail })
      end(waiting, this.failure(waiting, error))
    }
  }

  /** Waits until no call waits. Only one fiber may do so. */
  readonly idle: Effect.Effect<void> = Microtask.callback((resume) => {
    if (this.waiting.size === 0) resume(Effect.void)
    else this.onIdle = () => resume(Effect.void)
  })
}
