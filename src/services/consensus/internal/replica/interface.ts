/**
 * The functions that a replica offers to its services: it combines the parts that propose, read, watch and administer.
 *
 * @internal
 */
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import * as Random from "effect/Random"
import { withFiber } from "../../../../actor/internal/fiber.js"
import type { NodeId } from "../../../../core/NodeId.js"
import { clampedMillis } from "../../../../fibers/clamping.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import type { ProtocolNode } from "../../../../node/ProtocolNode.js"
import type { Remembering } from "../../../../protocols/replication/Origin.js"
import type { Administration, Answered } from "../../../../protocols/replication/Types.js"
import { heldBy } from "../../../internal/heldLocks.js"
import {
  AdministrationRefused,
  OutcomeUnknown,
  type Replica,
  type Stats,
  type Status,
  Unavailable
} from "../../ReplicatedStateMachine.js"
import type { Algorithm, Replicating, Settings } from "./algorithm.js"
import type { Client } from "./client/Client.js"
import { type Feed, type HasFeed, openCursor } from "./client/Feed.js"
import type { BriefOptions } from "./client/Reads.js"
import { Terms, termsByReplica } from "./client/Terms.js"
import { backoff } from "./client/timing.js"
import type { UnderLocks } from "./client/underLocks.js"
import type { Separation } from "./history/Separation.js"
import type { LiveMajority } from "./liveMajority.js"
import { type HasRest, readRest, type Rest } from "./logRest.js"
import { type HasStored, type HasTail, type ReadStored, readStored, type ReadTail, readTail } from "./logTail.js"
import type { Changes } from "./status/changes.js"

// Sends the request of an operator through the local node until it is done or refused. A change has an id and is made
// once, so an attempt with an unknown outcome is repeated.

/** Sends a request to the local protocol. If the protocol refuses it, `onReply` is never called. */
type Ask = (
  request: Administration,
  onReply: (reply: Answered<unknown> | undefined) => void
) => "accepted" | "overloaded" | "stopped"

type Answer = Answered<unknown> | "overloaded" | "stopped" | undefined

/** @internal */
const administer = (
  ask: Ask,
  request: Administration,
  { attemptMillis, timeoutMillis }: { readonly attemptMillis: number; readonly timeoutMillis: number }
): Effect.Effect<void, AdministrationRefused | OutcomeUnknown | Unavailable> => {
  /** Whether an attempt that has ended may still take effect. No later refusal is certain then. */
  let isOpen = false
  let isInFlight = false
  // a leader that answers `NotReady` may have made the new voters learners first
  const mayInvite = request._tag === "ChangeMembership" && request.changes.some(({ _tag }) => _tag === "AddVoter")
  const once = Microtask.callback<Answer>((resume) => {
    isInFlight = true
    const verdict = ask(request, (reply) => resume(Effect.succeed(reply)))
    if (verdict !== "accepted") resume(Effect.succeed(verdict))
  }).pipe(Effect.timeoutOrElse({ duration: attemptMillis, orElse: () => Effect.undefined }))
  const attempt = (number: number): Effect.Effect<void, AdministrationRefused | OutcomeUnknown | Unavailable> =>
    Effect.flatMap(once, (answer) => {
      isInFlight = false
      if (answer === "stopped") return isOpen ? unknown("Stopped") : Effect.fail(new Unavailable({ reason: "Stopped" }))
      if (answer === undefined) isOpen = true
      else if (answer !== "overloaded") {
        switch (answer._tag) {
          case "MembershipChanged":
          case "LeadershipTransferred":
            return Effect.void
          case "Refused":
            if (answer.refusal === "NotReady") isOpen ||= mayInvite
            else if (!isOpen) return Effect.fail(new AdministrationRefused({ reason: answer.refusal }))
            // the leader may be busy with the earlier attempt, whose end a later one learns
            else if (answer.refusal !== "Busy") return unknown("Deadline")
            break
          case "NotLeader":
          case "Overloaded":
            isOpen ||= answer.forwarded === true // it concerns only one copy of the request
            break
          case "LeadershipLost":
            isOpen = true
        }
      }
      return Effect.andThen(Effect.sleep(backoff(number)), Effect.suspend(() => attempt(number + 1)))
    })
  return Effect.timeoutOrElse(Effect.suspend(() => attempt(1)), {
    duration: timeoutMillis,
    orElse: () =>
      Effect.fail(
        isOpen || isInFlight ? new OutcomeUnknown({ reason: "Deadline" }) : new Unavailable({ reason: "NoLeader" })
      )
  })
}

const unknown = (reason: OutcomeUnknown["reason"]) => Effect.fail(new OutcomeUnknown({ reason }))

interface Parts<S, C, R, P extends Replicating<S, C, R>> {
  readonly node: ProtocolNode<Remembering<P>>
  readonly client: Client<S, C, R>
  /** The name of the machine. */
  readonly name: string
  /** Undefined if no lock protects the machine. */
  readonly underLocks: UnderLocks<S, C, R> | undefined
  readonly feed: Feed<C, R>
  readonly changes: Changes
  readonly liveMajority: LiveMajority
  readonly separation: Separation<P> | undefined
  readonly status: () => Status
  readonly rest: () => Rest | undefined
  readonly tail: ReadTail<C>
  readonly stored: ReadStored<S, C>
}

const millisOf = (timeout: Duration.Input | undefined) => timeout === undefined ? undefined : clampedMillis(timeout)

export const replicaOf = <S, C, R, P extends Replicating<S, C, R>>(
  { attemptMillis, timeout: patience }: Pick<Settings, "attemptMillis" | "timeout">,
  { isAdministrable }: Pick<Algorithm<P>, "isAdministrable">,
  parts: Parts<S, C, R, P>
): Replica<S, C, R> & HasFeed<C, R> & HasRest & HasStored<S, C> & HasTail<C> => {
  const { changes, client, feed, liveMajority, node, rest, separation, status, stored, tail, underLocks } = parts
  termsByReplica.set(changes.stream, new Terms(parts.name, client))
  const shown = () => client.reads.shown()?.machine.revision ?? 0
  const operate = (request: Administration, timeout: Duration.Input | undefined) =>
    isAdministrable
      ? administer(node.unsafeRequest, request, { attemptMillis, timeoutMillis: millisOf(timeout) ?? patience })
      : Effect.fail(new AdministrationRefused({ reason: "Unsupported" }))
  return {
    propose: (command, options) =>
      withFiber((fiber) => {
        const locks = underLocks === undefined ? [] : heldBy(fiber, underLocks.node)
        const timeout = millisOf(options?.timeout) ?? patience
        return underLocks === undefined || locks.length === 0
          ? Microtask.callback((resume) => client.propose(command, resume, timeout))
          : underLocks.propose(locks, command, timeout)
      }),
    read: <A>(f: (state: S, revision: number) => A, options?: BriefOptions) => {
      const timeout = millisOf(options?.timeout) ?? patience
      const within = (millis: number) =>
        Microtask.callback<A, Unavailable>((resume) =>
          client.reads.read(f, resume, options?.level, millis, options?.isBrief)
        )
      if (underLocks === undefined || options?.level === "stale" || options?.level === "sequential") {
        return within(timeout)
      }
      return withFiber((fiber) => {
        const locks = heldBy(fiber, underLocks.node)
        return locks.length === 0 ? within(timeout) : Effect.flatMap(underLocks.beforeRead(locks, timeout), within)
      })
    },
    unsafePropose: (command, onDone, timeoutMillis) => client.propose(command, onDone, timeoutMillis),
    unsafeRead: <A>(
      f: (state: S, revision: number) => A,
      onDone: (outcome: Exit.Exit<A, Unavailable>) => void,
      level?: Parameters<Replica<S, C, R>["unsafeRead"]>[2],
      timeoutMillis?: number
    ) => client.reads.read(f, onDone, level, timeoutMillis),
    watch: (options) => feed.watch(options?.from, shown),
    [openCursor]: (from, interest) => feed.cursor(from, interest, shown),
    unsafeWatch: (from, onApplied, onEnd) => feed.cursor(from).listen(onApplied, onEnd),
    unsafeHistory: () => separation?.own ?? [],
    changeMembership: (changes, options) =>
      Effect.gen(function*() {
        const foreign = separation?.foreignIn(changes) ?? []
        if (foreign.length > 0) return yield* new AdministrationRefused({ reason: "ForeignData", foreign })
        const id = options?.id ?? String(yield* Random.next)
        const timeout = millisOf(options?.timeout) ?? patience
        let hasInvited = false
        const invite = (nodes: ReadonlyArray<NodeId>, millis: number) => {
          const learners = nodes.map((node) => ({ _tag: "AddLearner", id: node }) as const)
          const request = { _tag: "ChangeMembership", id: `${id} invites ${nodes.join()}`, changes: learners } as const
          return Effect.map(operate(request, millis), () => void (hasInvited = true))
        }
        const isChecked = isAdministrable && options?.force !== true
        const checked = isChecked ? liveMajority.check(changes, timeout, invite) : Effect.succeed(timeout)
        const change = Effect.flatMap(checked, (left) => operate({ _tag: "ChangeMembership", id, changes }, left))
        // the invited nodes stay learners, so a refusal could no longer say that the members have not changed
        yield* Effect.mapError(
          change,
          (error) => hasInvited && error._tag !== "OutcomeUnknown" ? new OutcomeUnknown({ reason: "Deadline" }) : error
        )
      }),
    transferLeadership: (options) => operate({ _tag: "TransferLeadership", to: options?.to }, options?.timeout),
    status: Effect.sync(status),
    statusChanges: changes.stream,
    stats: Effect.map(node.stats, (stats): Stats => ({
      restarts: stats.restarts,
      steps: stats.steps,
      batches: stats.batches,
      frames: stats.frames,
      checkpoints: stats.checkpoints,
      droppedReplies: stats.droppedReplies,
      ...client.counters,
      pending: client.size
    })),
    crash: node.crash,
    [readRest]: rest,
    [readStored]: stored,
    [readTail]: tail
  }
}
