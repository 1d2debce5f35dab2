/**
 * Clears what nodes that are no longer members have left in the log of decisions, and at their coordinators.
 *
 * ```
 * a host has left:         none of its participants holds the commit -> its coordinator stops waiting for it
 * a coordinator has left:  fence it -> none of the participants holds a commit -> forget that -> forget its floor
 * ```
 * Guarantee: this is safe also for a node that was only paused. It finds itself fenced, and takes a new epoch.
 * Non-goals: to forget a commit with a participant that is not cluster-wide. Only its host can say that it has ended.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type { NodeId } from "../../../core/NodeId.js"
import * as Microtask from "../../../fibers/Microtask.js"
import { type Decisions, floorOf, nobody } from "../../../protocols/two-phase-commit/Decisions.js"
import { nextRange } from "../../../protocols/two-phase-commit/internal/epochs.js"
import { coordinatorOf, make as txId, type TxId } from "../../../protocols/two-phase-commit/TxId.js"
import * as Durations from "../../../time/Durations.js"
import { clusterWideOf } from "./clusterWide.js"
import type { Decider } from "./decider.js"
import { isFenced } from "./fences.js"
import { covers, hostsIn } from "./labels.js"
import type { TwoPhaseNode } from "./node.js"
import { aged, lookMillis } from "./takeover.js"

/** A name is cleared each time that it has been absent for this many looks. */
const patience = 30

export const followDepartures = (node: TwoPhaseNode, decider: Decider): Effect.Effect<never> => {
  const { settings } = node
  let ages: ReadonlyMap<NodeId, number> = new Map()
  return Microtask.forever(Effect.gen(function*() {
    yield* Durations.sleep(lookMillis)
    const log = yield* decider.peek
    const floor = floorOf(log, settings.node)?.epoch ?? 0
    if (floor > (node.state()?.epoch ?? Infinity)) yield* node.rise(floor)
    const members = new Set([nobody, ...settings.nodes, ...yield* decider.members])
    ages = aged(ages, namesIn(node, log).filter((name) => !members.has(name)))
    // a node that is cut off waits here, and so does not take all others for departed when it is back
    if ([...ages.values()].some((age) => age % patience === patience / 2)) yield* decider.read
    const departed = [...ages].flatMap(([name, age]) => age % patience === 0 ? [name] : [])
    for (const name of departed) yield* clear(node, decider, name)
  }))
}

/** The nodes of which something is left to clear. Only a fence has the sequence 0. */
const namesIn = ({ settings, state }: TwoPhaseNode, { commits, floors }: Decisions): ReadonlyArray<NodeId> => [
  ...Array.from(commits.keys(), coordinatorOf),
  ...[...floors].flatMap(([name, { sequence }]) => sequence > 0 || settings.member?.hasDisk === false ? [name] : []),
  ...[...state()?.deliveries.values() ?? []].flatMap(({ to }) => [...to])
]

const clear = (node: TwoPhaseNode, decider: Decider, name: NodeId): Effect.Effect<void> =>
  Effect.gen(function*() {
    const state = node.state()
    // the log has the commits of the journal once the epoch is open
    if (state === undefined || node.awaitsLog?.(state.epoch) === true) return
    yield* fence(decider, name, node.settings.member?.hasDisk === false)
    // in this order: a commit was prepared everywhere before it entered the log
    const log = yield* decider.read
    const freeOf = yield* participantsFreeOf(node)
    for (const [tx, { to }] of state.deliveries) {
      const entry = log.commits.get(tx)
      if (to.has(name) && (entry === undefined || covers(freeOf(tx), entry, name) === true)) {
        yield* node.excuse(tx, name)
      }
    }
    const ended = [...log.commits].filter(([tx, entry]) =>
      coordinatorOf(tx) === name && isFenced(log, tx) && hostsIn(entry).every((host) => covers(freeOf(tx), entry, host))
    )
    yield* Effect.forEach(ended, ([tx]) => decider.forget(tx), { concurrency: 64, discard: true })
  })

/**
 * Only nodes on PostgreSQL forget the name, because their names never stop coming. That raises the floor of all future
 * coordinators, and new disks would use up the epochs much faster. So a member with a disk leaves one floor behind.
 */
const fence = (decider: Decider, name: NodeId, forgetsName: boolean): Effect.Effect<void> =>
  Effect.gen(function*() {
    const floor = (yield* decider.read).floors.get(name)
    if (floor === undefined) return
    const epoch = floor.sequence === 0 ? floor.epoch : nextRange(floor.epoch)
    if (epoch > floor.epoch) {
      const transaction = txId(name, floor.epoch, 0)
      yield* decider.propose({ transaction, decision: "abort", participants: [] }, { epoch, sequence: 0 })
    }
    if (forgetsName) yield* decider.forget(txId(name, epoch, 0))
  })

/** Returns, for a transaction, the ids of the cluster-wide participants that certainly do not hold it. */
const participantsFreeOf = ({ participants }: TwoPhaseNode): Effect.Effect<(tx: TxId) => ReadonlyArray<string>> =>
  Effect.gen(function*() {
    const held = new Map<string, ReadonlySet<TxId>>()
    for (const one of participants.all) {
      const branches = clusterWideOf(one)?.branches("certain")
      if (branches !== undefined) yield* Effect.ignore(Effect.map(branches, (all) => held.set(one.id, new Set(all))))
    }
    return (tx: TxId) => [...held].flatMap(([id, all]) => all.has(tx) ? [] : [id])
  })
