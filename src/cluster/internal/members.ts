/**
 * Lists and changes the members of a cluster. Each machine of a `Consensus` has members of its own, so a change goes
 * through all machines of this node in turn. It is safe to repeat, which completes one that has ended halfway.
 */
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import { isNodeId, type NodeId } from "../../core/NodeId.js"
import * as Changes from "../../services/consensus/internal/replica/members/changes.js"
import type { Listing, MemberChange } from "../../services/consensus/internal/replica/members/machines.js"
import type { Removal } from "../../services/consensus/internal/replica/members/removal.js"
import * as Durations from "../../time/Durations.js"

/**
 * A member of the cluster, as the node that was asked sees it.
 *
 * @since 0.4.0
 * @category models
 */
export interface Member {
  readonly node: string
  /** A learner receives the data, and does not vote yet. */
  readonly role: "voter" | "learner" | "leaving"
  readonly isLeader: boolean
  /** Only Raft and Multi-Paxos tell it. */
  readonly isConnected: boolean | null
  /** The number of log entries that it lacks. Only the leader knows it. */
  readonly lag: number | null
  /** The machines of the same `Consensus` in which it has another role or none. Repeat the last change to mend that. */
  readonly differsIn: ReadonlyArray<string>
}

/**
 * A change of the members was refused, or is not complete. It is safe to repeat.
 *
 * @since 0.4.0
 * @category errors
 */
export class MemberChangeFailed extends Data.TaggedError("MemberChangeFailed")<{
  /** Only after `Incomplete` may the members have changed. `Refused` protects the cluster, and `Unavailable` may pass. */
  readonly reason: "Invalid" | "Refused" | "Unavailable" | "Incomplete"
  /** The cause, and what a person can do about it. */
  readonly detail: string
}> {
  override get message(): string {
    return this.detail
  }
}

type Machine = readonly [name: string, replica: Changes.Administered]

export interface Replicas {
  /** The first one stands for the node: its leader and its lags are listed. */
  readonly machines: () => ReadonlyArray<Machine>
  /** Undefined if the members of the algorithm never change. */
  readonly removal: Removal | undefined
  readonly obstacle?: Listing["obstacle"]
}

/** The node that an operator asks. */
export interface Administration {
  readonly node: string
  readonly replicas?: Replicas | undefined
  /** What a `ClusterNode` says while it has no `replicas`: whom it knows, and how its members change. */
  readonly unreplicated?: {
    readonly members: () => ReadonlyArray<Pick<Member, "isConnected" | "node">>
    readonly advice: string
  }
}

/** A node without a leader lists what it knows after this time. */
const listMillis = 1_000
/** How long a replacement waits for the new node, and any change for an earlier one. */
const catchUpMillis = 20_000
const busyMillis = 3_000
const lookMillis = 100

export const list = (
  { replicas, unreplicated }: Administration
): Effect.Effect<ReadonlyArray<Member>, MemberChangeFailed> =>
  Effect.gen(function*() {
    if (replicas === undefined) {
      const known = unreplicated?.members() ?? []
      return known.map((member): Member => ({ ...member, role: "voter", isLeader: false, lag: null, differsIn: [] }))
    }
    const all = yield* Effect.forEach(yield* begun(replicas, listMillis), ([name, { read, status }]) =>
      Effect.andThen(
        Effect.ignore(read(() => undefined, { timeout: listMillis })),
        Effect.map(status, (found) => ({ ...found, name }))
      ), { concurrency: "unbounded" })
    const { leader, members: own, node: self, peers, problem, sizes } = all[0]!
    // such a replica lists the nodes of its options, none, or those of the past
    if (sizes === undefined || own.length === 0 || replicas.removal?.() !== undefined) {
      return yield* new MemberChangeFailed({
        reason: "Unavailable",
        detail: `${self} does not know the members: ${problem}`
      })
    }
    const roles = new Map(
      all.toReversed().flatMap(({ members }) => members.map(({ node, role }) => [node, role] as const))
    )
    return [...roles].sort(([a], [b]) => a < b ? -1 : 1).map(([node, role]) => ({
      node,
      role,
      isLeader: node === leader,
      isConnected: node === self || (replicas.removal?.isConnected(node) ?? null),
      lag: node === leader ? 0 : peers.find((peer) => peer.node === node)?.lag ?? null,
      differsIn: all.flatMap(({ members, name }) =>
        members.some((one) => one.node === node && one.role === role) ? [] : [name]
      )
    }))
  })

type Changed = Effect.Effect<boolean, MemberChangeFailed>

export const add = (target: Administration, node: string): Changed =>
  Effect.gen(function*() {
    if (node.trim() !== node) return yield* invalid("the name of a new member does not begin or end with a space")
    const [id, { machines }] = [yield* idOf(node), yield* changeable(target, { _tag: "Add" })]
    return yield* inEach(machines, (replica) => Effect.map(Changes.add(replica, id, true, {}), (existed) => !existed))
  })

export const remove = (target: Administration, node: string, force: boolean): Changed =>
  Effect.gen(function*() {
    const id = yield* idOf(node)
    // a node without a leader should say so, and not name each member that it misses as an obstacle
    const { machines, removal } = yield* changeable(target, { _tag: "Remove", node, force: true })
    yield* inEach(machines.slice(0, 1), () => Effect.succeed(false))
    yield* changeable(target, { _tag: "Remove", node, force })
    // a node that has left the first machine is told to stop, so that machine comes last
    const isChanged = yield* inEach(machines.toReversed(), (replica) => Changes.remove(replica, id, { force }))
    if (isChanged) yield* removal.announce(id)
    return isChanged
  })

/** The old member stays until the new one votes in each machine. */
export const replace = (target: Administration, node: string, by: string): Changed =>
  Effect.gen(function*() {
    if (node === by) return yield* invalid(`${node} needs no change to replace itself: start it with an empty folder`)
    const { machines } = yield* changeable(target, { _tag: "Remove", node, force: false, successor: by })
    const names = (yield* list(target)).map((member) => member.node)
    if (!names.includes(node) && !names.includes(by)) {
      return yield* invalid(`${JSON.stringify(node)} is not among the members ${names.join(", ")}`)
    }
    const isAdded = yield* add(target, by)
    const roles = Effect.forEach(machines, ([, replica]) => Changes.roleIn(replica, by))
    for (let waited = 0; (yield* roles).some((role) => role !== "voter"); waited += lookMillis) {
      if (waited >= catchUpMillis) {
        const detail =
          `${by} is a learner that has not caught up, so ${node} stays; start ${by} with SYNOD_JOIN=true ` +
          "if it does not run, and repeat the change. A layer of consensus has the option `joins` for that"
        return yield* new MemberChangeFailed({ reason: "Incomplete", detail })
      }
      yield* Durations.sleep(lookMillis)
    }
    const isRemoved = yield* Effect.mapError(remove(target, node, false), ({ detail }) =>
      new MemberChangeFailed({
        reason: "Incomplete",
        detail: `${by} votes, but the removal of ${node} failed: ${causeIn(detail)}`
      }))
    return isAdded || isRemoved
  })

/** The message of a refused step, without its promise that nothing has changed, which the earlier steps have broken. */
const causeIn = (message: string): string =>
  message.replace("; nothing was executed", "").replace("the members and the leader have not changed: ", "")

const invalid = (detail: string) => Effect.fail(new MemberChangeFailed({ reason: "Invalid", detail }))

const idOf = (node: string): Effect.Effect<NodeId, MemberChangeFailed> =>
  isNodeId(node) ? Effect.succeed(node) : invalid("the name of a node has 1 to 255 printable characters")

/**
 * Leaves out the machines of a `ClusterNode` that wait to begin, unless all do. They have no leader that could change
 * their members, and will take them from the others. One that only elects its first leader gets `timeout` to do so.
 */
const begun = ({ machines, obstacle }: Replicas, timeout: number): Effect.Effect<ReadonlyArray<Machine>> =>
  Effect.gen(function*() {
    const all = machines()
    if (obstacle?.sparesBlankMachines !== true) return all
    const rest = yield* Effect.filter(
      all,
      ([, { read, status }]) =>
        Effect.flatMap(status, ({ applied, members, node: self, role, term }) => {
          if (term > 0 || applied > 0 || role === "restarting" || role === "stopped") return Effect.succeed(true)
          const isMember = members.some(({ node }) => node === self)
          return isMember ? Effect.isSuccess(read(() => undefined, { timeout })) : Effect.succeed(false)
        }),
      { concurrency: "unbounded" }
    )
    return rest.length > 0 ? rest : all
  })

const changeable = ({ node, replicas, unreplicated }: Administration, change: MemberChange) =>
  Effect.gen(function*() {
    if (replicas === undefined) {
      return yield* invalid(
        unreplicated?.advice ?? `${node} has no replica: ask a member. Hosts on PostgreSQL come and go without a change`
      )
    }
    const { removal } = replicas
    if (removal === undefined) return yield* invalid("only Raft and Multi-Paxos can change their members")
    if (removal() !== undefined) return yield* invalid(`${node} was removed from the cluster: ask a member`)
    const detail = yield* replicas.obstacle?.(change) ?? Effect.succeed(undefined)
    return detail === undefined
      ? { machines: yield* begun(replicas, busyMillis), removal }
      : yield* new MemberChangeFailed({ reason: "Refused", detail })
  })

const inEach = (
  machines: ReadonlyArray<Machine>,
  change: (replica: Changes.Administered) => Effect.Effect<boolean, Changes.ChangeError>
): Changed =>
  Effect.gen(function*() {
    const changed: Array<string> = []
    for (const [name, replica] of machines) {
      // the change is decided by what this node knows of the members
      const attempt = Effect.andThen(replica.read(() => undefined), change(replica))
      if (yield* Effect.mapError(whenFree(attempt), (error) => failure(error, name, changed))) changed.push(name)
    }
    return changed.length > 0
  })

const whenFree = <A>(
  attempt: Effect.Effect<A, Changes.ChangeError>,
  waited = 0
): Effect.Effect<A, Changes.ChangeError> =>
  Effect.catch(attempt, (error) =>
    error.reason === "Busy" && waited < busyMillis
      ? Effect.andThen(Durations.sleep(lookMillis), whenFree(attempt, waited + lookMillis))
      : Effect.fail(error))

const failure = ({ _tag, message }: Changes.ChangeError, machine: string, changed: ReadonlyArray<string>) => {
  if (changed.length === 0 && _tag !== "OutcomeUnknown") {
    return new MemberChangeFailed({ reason: _tag === "Unavailable" ? _tag : "Refused", detail: message })
  }
  const done = changed.length === 0 ? "" : `the members of ${changed.join(", ")} have changed; for ${machine}, `
  return new MemberChangeFailed({ reason: "Incomplete", detail: `${done}${causeIn(message)}; repeat the change` })
}
