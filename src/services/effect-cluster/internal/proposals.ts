/**
 * Proposes the commands of the machine of `messages.ts`. The first one puts the present rules in force.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import type * as Scope from "effect/Scope"
import { Buffer } from "node:buffer"
import * as Microtask from "../../../fibers/Microtask.js"
import * as ObservedLog from "../../../fibers/ObservedLog.js"
import * as Durations from "../../../time/Durations.js"
import type { OutcomeUnknown, Replica } from "../../consensus/ReplicatedStateMachine.js"
import { Unavailable } from "../../consensus/ReplicatedStateMachine.js"
import { isYoung } from "./digests.js"
import { signalDays } from "./eviction.js"
import type { Command, Result, State, Store } from "./messages.js"
import { messageOf, textOf, withText } from "./messages.js"
import { isFull, isGivenUp, isTransient, isUnknown } from "./retry.js"

export type Messages = Replica<State, Command, Result>
type Proposal = Effect.Effect<Result, Unavailable | OutcomeUnknown>

export interface Proposals {
  /** The limit in force: the option, unless the consensus allows less. */
  readonly maxBytes: number
  /** `maxStateBytes` of the consensus. */
  readonly stateBytes: number
  readonly propose: (command: Command) => Proposal
  /** Stores a request or a reply, in parts if it is too large for one command. */
  readonly store: (command: Store) => Proposal
}

/** Maximum size of a message in parts. */
const maxMessageBytes = 16_777_216

const maxPartBytes = 786_432

const maxReserveBytes = 33_554_432

/** An evicted request stays in the reserve for one to two of these intervals. */
const sweepMillis = 60_000

/**
 * After a start on data with other Schemas, the consensus refuses new commands until it has met each member, or for at
 * most 10 seconds.
 */
const untilMet = Schedule.max([Schedule.spaced(250), Schedule.recurs(60)])

export const make = (
  replica: Messages,
  wishedBytes: number,
  keyMinutes = Infinity
): Effect.Effect<Proposals, never, Scope.Scope> =>
  Effect.gen(function*() {
    const { sizes } = yield* replica.status
    const partBytes = Math.min(maxPartBytes, 0.75 * (sizes?.command.limit ?? Infinity))
    // a state at the limit of the consensus would refuse the commands that evict
    const stateBytes = sizes?.state.limit ?? Infinity
    const maxBytes = Math.min(wishedBytes, Math.floor(stateBytes / 2))
    // waiting would not help a message that takes most of the state
    const refuseHuge = (command: Store) => (full: Unavailable | OutcomeUnknown) => {
      const bytes = Buffer.byteLength(textOf(command))
      const detail = `the message has ${bytes} bytes, which is more than half of maxStateBytes (${stateBytes})`
      return Effect.fail(2 * bytes > stateBytes ? new Unavailable({ reason: "TooLarge", detail }) : full)
    }
    const reserve = Math.min(maxReserveBytes, Math.floor(stateBytes / 16))

    let isUpgraded = false
    const upgrade = Effect.gen(function*() {
      yield* replica.propose({ _tag: "Upgrade", reserve })
      yield* replica.propose({ _tag: "KeepKeys", bytes: Math.floor(stateBytes / 8), minutes: keyMinutes })
      yield* replica.propose({ _tag: "Tick", minute: 1 })
      yield* replica.propose({ _tag: "Inherit" })
      isUpgraded = true
    }).pipe(Effect.retry({ while: isUnsupported, schedule: untilMet }))
    const propose = (command: Command): Proposal =>
      Effect.suspend(() =>
        isUpgraded ? replica.propose(command) : Effect.flatMap(upgrade, () => replica.propose(command))
      )
    const attempt = (command: Store): Proposal =>
      propose(command).pipe(
        Effect.catchIf(isTooLarge, () => inParts(replica, command, partBytes)),
        Effect.catchIf(isFull, refuseHuge(command))
      )
    // Effect repeats a reply with another id, which the machine takes for the reply of another run. The same
    // command is harmless.
    const insist = (command: Store): Proposal =>
      Effect.catchIf(attempt(command), isUnknown, (unknown) => {
        const again = Effect.retry(attempt(command), { times: 2, while: isTransient, until: isGivenUp })
        return Effect.flatMap(isGivenUp(unknown), (isOver) => isOver ? unknown : Effect.mapError(again, () => unknown))
      })
    const store = (command: Store): Proposal =>
      Effect.flatMap(insist(command), (result) => {
        if (result._tag !== "SignalsDropped") return Effect.succeed(result)
        const warning = `ClusterStorage needs room, and has dropped ${result.count} signals whose workflows have not ` +
          `started in ${signalDays} days, such as ${result.key}. Send them again if those workflows still start`
        return Effect.andThen(ObservedLog.warning(warning), store(command))
      })

    yield* Effect.ignore(sweep({ propose, read: replica.read })).pipe(
      Effect.catchDefect((defect) => ObservedLog.warning("ClusterStorage could not sweep, and tries again", defect)),
      Effect.andThen(Durations.sleep(1_000)),
      Microtask.forever,
      Effect.interruptible,
      Microtask.forkScoped
    )
    return { maxBytes, propose, stateBytes, store }
  })

const isUnsupported = (error: Unavailable | OutcomeUnknown): boolean =>
  error._tag === "Unavailable" && error.reason === "Unsupported"

const isTooLarge = (error: Unavailable | OutcomeUnknown): boolean =>
  error._tag === "Unavailable" && error.reason === "TooLarge"

const inParts = (replica: Messages, command: Store, partBytes: number): Proposal =>
  Effect.gen(function*() {
    const bytes = Buffer.from(textOf(command))
    if (bytes.length > maxMessageBytes) {
      const detail = `the message has ${bytes.length} bytes, and the limit of ClusterStorage is ${maxMessageBytes}`
      return yield* new Unavailable({ reason: "TooLarge", detail })
    }
    let count = 0
    const join = (count: number) => replica.propose({ _tag: "Join", count, command: withText(command, "") })
    // Parts that wait for room would keep it from each other. A `Join` with a missing part removes them.
    const orRemove = (proposal: Proposal) =>
      Effect.tapError(proposal, (error) => isFull(error) && count > 0 ? Effect.ignore(join(count + 1)) : Effect.void)
    for (let start = 0, end = 0; start < bytes.length; start = end) {
      end = Math.min(bytes.length, start + Math.ceil(partBytes))
      while (end < bytes.length && isInsideCharacter(bytes[end]!)) end++
      const text = bytes.toString("utf8", start, end)
      yield* orRemove(replica.propose({ _tag: "Part", message: messageOf(command), number: count, text }))
      count++
    }
    return yield* orRemove(join(count))
  })

const isInsideCharacter = (byte: number): boolean => (byte & 0xc0) === 0x80

/** Waits for one interval, and removes the evicted requests and the parts from before it. It also counts the minutes. */
const sweep = (
  replica: Pick<Messages, "read"> & Pick<Proposals, "propose">
): Effect.Effect<void, Unavailable | OutcomeUnknown> =>
  Effect.gen(function*() {
    const local = { level: "stale" } as const
    const [place, resultPlace, revision, minute] = yield* replica.read(
      (state) => [state.recentSpan.newest, state.resultSpan.newest, state.revision, state.minute] as const,
      local
    )
    yield* Durations.sleep(sweepMillis)
    // keys without a lifetime age while the cluster is busy, in case they get one later
    const ages = ({ early, earlyDays, earlySpan, generations, keyMinutes }: State) =>
      isYoung(generations[0], minute, keyMinutes === Infinity ? 60 : keyMinutes) ||
      (minute > 0 && early.size > 0 && earlyDays[signalDays] !== earlySpan.newest)
    if (yield* replica.read((state) => state.minute === minute && ages(state), local)) {
      yield* replica.propose({ _tag: "Tick", minute: minute + 1 })
    }
    const isDue = ({ parts, recent, recentSpan, resultSpan, results }: State) =>
      (recent.size > 0 && recentSpan.oldest < place) || (results.size > 0 && resultSpan.oldest < resultPlace) ||
      Array.from(parts).some(([, { at }]) => at <= revision)
    for (let goesOn = yield* replica.read(isDue, local); goesOn; goesOn = yield* replica.read(isDue)) {
      yield* replica.propose({ _tag: "Sweep", place, resultPlace, revision })
    }
  })
