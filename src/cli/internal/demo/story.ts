/**
 * The events of the demo: clients at work, a leader that crashes, and a node that is cut off and returns. All counts
 * were observed at the members.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import type { NodeId } from "../../../core/NodeId.js"
import * as Microtask from "../../../fibers/Microtask.js"
import type { KeyValueInput, Value } from "../../../lab/consistency/Specification.js"
import type { FaultControl } from "../../../network/FaultInjection.js"
import type { OutcomeUnknown, Status, Unavailable } from "../../../services/consensus/ReplicatedStateMachine.js"
import type { KeyValueService } from "../../../services/key-value/KeyValue.js"
import * as Durations from "../../../time/Durations.js"
import { CheckFailed } from "../../Errors.js"
import type { Execute, Outcome } from "./workload.js"
import * as Workload from "./workload.js"

// A store as the clients of the workload use it. Every failure is an outcome.

/**
 * `Unavailable` guarantees that nothing was executed, which is `fail`. `OutcomeUnknown` guarantees nothing, which is
 * `info`.
 */
const storeEndpoint = (store: KeyValueService, timeoutMillis: number): Execute => {
  const options = { timeout: timeoutMillis }
  const execute = (input: KeyValueInput): Effect.Effect<Value, Unavailable | OutcomeUnknown> => {
    switch (input._tag) {
      case "Get":
        return Effect.map(store.get(input.key, options), Option.getOrNull)
      case "Put":
        return Effect.as(store.put(input.key, String(input.value), options), null)
      case "Delete":
        return store.delete(input.key, options)
      case "Cas":
        return Effect.map(
          store.compareAndSet(input.key, input.from === null ? null : String(input.from), String(input.to), options),
          ({ written }) => written
        )
      case "Append":
        return Effect.die(new TypeError("a key-value store has no append"))
    }
  }
  return (input) =>
    execute(input).pipe(
      Effect.map((value): Outcome => ({ _tag: "Ok", value })),
      Effect.catchTags({
        Unavailable: () => Effect.succeed<Outcome>({ _tag: "Fail" }),
        OutcomeUnknown: () => Effect.succeed<Outcome>({ _tag: "Info" })
      })
    )
}

/** A node of the demo: its store, and the faults of its network. */
export interface Member {
  readonly id: NodeId
  readonly store: KeyValueService
  readonly faults: FaultControl
}

/** The settings of the demo. */
export interface Options {
  readonly clients: number
  readonly keys: number
  readonly seed: number
  readonly capacity: number
  /** Milliseconds between two events. */
  readonly pauseMillis: number
  /** Called with each line as it happens. */
  readonly tell: (line: string) => void
}

/** What was observed. */
export interface Seen {
  /** The number of crashes, by the incarnations of the members. */
  readonly crashes: number
  /** The number of restarts by supervision, by the counters of the members. */
  readonly restarts: number
  /** The number of partitions during which messages were lost. */
  readonly partitions: number
  /** The number of elected leaders, including the first one. */
  readonly elections: number
  readonly workload: Workload.Result
}

/** Maximum wait in milliseconds for anything that should happen soon. */
const patience = 10_000
const requestMillis = 400

/** Runs the demo on running members. */
export const play = (
  members: ReadonlyArray<Member>,
  options: Options
): Effect.Effect<Seen, CheckFailed, Scope.Scope> =>
  Effect.gen(function*() {
    const { tell } = options
    const leaders = yield* followLeaders(members)
    const first = yield* leaderAmong(members, "a first leader")
    const livesBefore = yield* lives(members)
    const workload = Workload.make({
      ...options,
      endpoints: members.map(({ store }) => storeEndpoint(store, requestMillis))
    })
    const clients = yield* Microtask.forkScoped(workload.run)
    tell(`${first.id} leads; ${options.clients} clients get, put, compare and delete`)
    yield* Effect.sleep(options.pauseMillis)

    const leader = yield* leaderAmong(members, "a leader")
    const before = yield* leader.store.replica.status
    yield* leader.store.replica.crash(new Error("a demonstration"))
    tell(`${leader.id}, the leader, crashes and loses what was not on its disk`)
    const back = yield* until(
      statusThat(leader, (status) => status.incarnation > before.incarnation && isUp(status)),
      `${leader.id} to restart`
    )
    tell(`${leader.id} is back from its disk, restarted by supervision, as incarnation ${back.incarnation}`)
    const next = yield* leaderAmong(members, "a leader after the crash")
    yield* progress(workload, "operations after the crash")
    tell(`${next.id} leads`)
    yield* Effect.sleep(options.pauseMillis)

    const alone = yield* leaderAmong(members, "a leader")
    const others = members.filter((member) => member !== alone)
    const partition = yield* cut(members, alone)
    tell(`the network cuts off ${alone.id}, the leader`)
    const successor = yield* leaderAmong(others, "a leader on the other side")
    tell(`${successor.id} leads the majority`)
    yield* progress(workload, "operations on the majority's side")
    yield* Effect.sleep(options.pauseMillis)
    const partitions = yield* partition.heal
    tell(`the network is whole again`)
    const { commitIndex } = yield* successor.store.replica.status
    yield* until(statusThat(alone, ({ applied }) => applied >= commitIndex), `${alone.id} to catch up`)
    tell(`${alone.id} has caught up`)
    yield* Effect.sleep(options.pauseMillis)

    workload.stop()
    yield* Effect.flatten(Microtask.awaitFiber(clients))
    const result = yield* workload.audit(3)
    const restarts = yield* Effect.forEach(members, ({ store }) => store.replica.stats).pipe(
      Effect.map((stats) => stats.reduce((sum, { restarts }) => sum + restarts, 0))
    )
    const crashes = (yield* lives(members)) - livesBefore
    return { crashes, restarts, partitions, elections: leaders.size, workload: result }
  })

/** Returns what makes the demo a failure, or undefined if everything held. */
export const complaint = ({ crashes, partitions, restarts, workload }: Seen, verdict: string): string | undefined => {
  if (verdict !== "consistent") return `the history is not linearizable: ${verdict}`
  const [lost] = workload.lost
  if (lost !== undefined) return `${lost.key}: write ${lost.acknowledged} was acknowledged, and ${lost.found} was read`
  return crashes < 1 || restarts < 1 || partitions < 1
    ? `${crashes} crashes, ${restarts} restarts and ${partitions} partitions happened, and the demo ` +
      "needs at least one of each"
    : undefined
}

const statusThat = ({ store }: Member, holds: (status: Status) => boolean): Effect.Effect<Status | undefined> =>
  Effect.map(store.replica.status, (status) => holds(status) ? status : undefined)

const isUp = ({ role }: Status): boolean => role !== "restarting" && role !== "stopped"

/** Returns every elected leader, as the members report it. */
const followLeaders = (members: ReadonlyArray<Member>): Effect.Effect<ReadonlySet<string>, never, Scope.Scope> =>
  Effect.gen(function*() {
    const leaders = new Set<string>()
    for (const { id, store } of members) {
      yield* store.replica.statusChanges.pipe(
        Stream.runForEach(({ role, term }) =>
          Effect.sync(() => void (role === "leader" && leaders.add(`${term} ${id}`)))
        ),
        Microtask.forkScoped
      )
    }
    return leaders
  })

/** Returns the total number of starts of all members. */
const lives = (members: ReadonlyArray<Member>): Effect.Effect<number> =>
  Effect.forEach(members, ({ store }) => store.replica.status).pipe(
    Effect.map((statuses) => statuses.reduce((sum, { incarnation }) => sum + incarnation, 0))
  )

/** Waits until the members that know a leader of the highest term agree on one of these members, and returns it. */
const leaderAmong = (members: ReadonlyArray<Member>, what: string): Effect.Effect<Member, CheckFailed> =>
  until(
    Effect.forEach(members, ({ store }) => store.replica.status).pipe(Effect.map((statuses) => {
      const term = Math.max(...statuses.map((status) => status.term))
      const at = statuses.findIndex((status) => status.role === "leader" && status.term === term)
      return at < 0 || statuses.some((status) => status.leader !== statuses[at]!.node) ? undefined : members[at]
    })),
    what
  )

/** Waits for a hundred more acknowledged operations. */
const progress = (workload: Workload.Workload, what: string): Effect.Effect<unknown, CheckFailed> =>
  Effect.suspend(() => {
    const goal = workload.acknowledged() + 100
    return until(Effect.sync(() => workload.acknowledged() >= goal ? true : undefined), what)
  })

/** Cuts a member off in both directions. `heal` ends this, and returns 1 if messages were lost, or 0. */
const cut = (members: ReadonlyArray<Member>, alone: Member) =>
  Effect.gen(function*() {
    const lost = Effect.forEach(members, ({ faults }) => faults.stats).pipe(
      Effect.map((stats) => stats.reduce((sum, { cut }) => sum + cut, 0))
    )
    const before = yield* lost
    yield* Effect.forEach(members, ({ faults }) => faults.isolate(alone.id), { discard: true })
    return {
      heal: Effect.forEach(members, ({ faults }) => faults.heal, { discard: true }).pipe(
        Effect.andThen(lost),
        Effect.map((after) => after > before ? 1 : 0)
      )
    }
  })

/** Checks every 10 ms until there is a result. */
const until = <A>(look: Effect.Effect<A | undefined>, what: string): Effect.Effect<A, CheckFailed> =>
  Effect.gen(function*() {
    const elapsed = yield* Durations.makeStopwatch
    for (;;) {
      const found = yield* look
      if (found !== undefined) return found
      if (elapsed() > patience) {
        return yield* new CheckFailed({ message: `waited ${patience} ms for ${what}, without result` })
      }
      yield* Effect.sleep(10)
    }
  })
