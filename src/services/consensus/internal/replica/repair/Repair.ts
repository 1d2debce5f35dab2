/**
 * The repair of a replica whose pages or whose state on disk are damaged. Its journal is intact, and has every promise
 * of the node. So the node continues to vote, and needs only a state that its log continues.
 *
 * ```
 * damage --> restart: set the files aside --> run without a state, and fetch one --> restart from it --> repaired
 * ```
 * Each stage follows from the files, so a crash at any point leads to the same repair again. PBFT fetches the state of
 * its checkpoint by its own transfer, which compares the signed digest, and needs no second restart.
 *
 * Non-goals: a journal that is damaged at the start, and a state that differs although its checksums are right (`divergence/divergenceCheck.ts`).
 * Source: Alagappan et al., "Protocol-aware recovery for consensus-based storage", FAST 2018.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import type { NodeId } from "../../../../../core/NodeId.js"
import { PageLost } from "../../../../../core/Pages.js"
import type { Vocabulary } from "../../../../../core/Protocol.js"
import * as Microtask from "../../../../../fibers/Microtask.js"
import type { Codec } from "../../../../../network/Codec.js"
import { CurrentProblems, type Problems } from "../../../../../node/internal/Problems.js"
import { NodeHalted, RecoveryFailed } from "../../../../../node/NodeError.js"
import type { NodeOptions } from "../../../../../node/ProtocolNode.js"
import type { Arrived } from "../../../../../protocols/replication/Types.js"
import type { Journal } from "../../../../../storage/Storage.js"
import type { OpenError } from "../../../../../storage/StorageError.js"
import { StorageCorrupt, StorageFailed } from "../../../../../storage/StorageError.js"
import type { RepairStatus } from "../../../ReplicaStatus.js"
import type { Algorithm, Replicating } from "../algorithm.js"
import type { Versioned } from "../batch.js"
import { StateDamaged, StateOutvoted } from "../disk/damage.js"
import type { Host } from "../host.js"
import type { Limits } from "../limits.js"
import type { Disk } from "../machine.js"
import type { StatusLog } from "../status/logMessages.js"
import type { Adopter, Snapshot, SnapshotRecord } from "./adoption.js"
import { adopted, mayAdopt, SnapshotFound } from "./adoption.js"
import type { Damage, Guard } from "./Guard.js"
import type { Refusal } from "./offers.js"
import { Offers } from "./offers.js"
import { scrubbing } from "./scrubber.js"

/** The defect with which a repair restarts its node. A simulation knows from the tag that damage explains it. */
class RepairRestart extends Error {
  readonly _tag = "RepairRestart"
}

/** The time between two searches for a snapshot. After a failed transfer it doubles, up to the second value. */
const leastPauseMillis = 100
const mostPauseMillis = 10_000

/** The time between two attempts to restore the node's own snapshot. */
const gapMillis = 3_000

/** A node stops if it finds damage more often than this in the period, because each repair keeps a copy. */
const maxRepairs = 8
const periodMillis = 600_000

const restore = "restore a backup (synod admin restore)"

export interface Port<S> {
  readonly node: NodeId
  readonly disk: Disk<S> | undefined
  readonly limits: Limits
  readonly statusLog: Pick<StatusLog, "alarm" | "tell" | "warn">
  readonly problems: Problems
  readonly now: () => number
}

export class Repair<S, C, R, P extends Replicating<S, C, R>> {
  /** The present repair, or the last one. */
  status: RepairStatus | undefined
  /** The damage whose files are set aside at the next start, and the state that has it. */
  private found: { readonly damage: Damage; readonly state: S } | undefined
  /** The damage with which the present lifetime began. */
  private lost: Damage | undefined
  /** Set if the state was outvoted. A node without a snapshot then needs one of another member, up to this index. */
  private outvotedAt: number | undefined
  /** Whether the files of the lost state were set aside. */
  private isSetAside = false
  /** Why the present lifetime ends, and whether the node was told. */
  private ending: Error | undefined
  private isEnded = false
  /** What the members answered in the last search. */
  private refusals = new Map<NodeId, Refusal>()
  /** The last attempt to restore the node's own snapshot from the data of the others, and the time of the next. */
  private own: Arrived<Snapshot> | undefined
  private ownAt = -Infinity
  private attempts = 0
  private times: ReadonlyArray<number> = []
  private warned: string | undefined
  private readonly work = new Microtask.Latch()
  private readonly offers: Offers | undefined

  constructor(
    private readonly algorithm: Algorithm<P>,
    private readonly guard: Guard<S>,
    private readonly host: Host<P>,
    private readonly port: Port<S>
  ) {
    this.offers = algorithm.isSelfChecking ? undefined : new Offers({
      state: () => this.isDamaged() ? "damaged" : this.adopter(),
      links: host.links,
      takeSnapshot: () => host.request({ _tag: "TakeSnapshot" }, () => {}),
      records: algorithm.codecs.record as Codec<SnapshotRecord>, // it gets and returns only such records
      limits: port.limits
    })
    guard.watcher = {
      check: (state) => port.disk?.damageOf(state),
      onLost: (damage) => {
        this.lost = damage
      },
      onDamage: (damage) => this.met(damage),
      ending: () => this.ending && this.ended(),
      failure: (damage, thrown) => this.failure(damage, thrown)
    }
    port.disk?.onDamage(guard.report)
  }

  /** Whether nobody may use the state of the node. */
  readonly isDamaged = (): boolean => this.ending !== undefined || this.lost !== undefined

  private adopter(): Adopter<Versioned<S>> | undefined {
    return this.host.protocolState() as Adopter<Versioned<S>> | undefined // as in all algorithms with `offers`
  }

  private others(): ReadonlyArray<NodeId> {
    return this.host.members().map(({ node }) => node).filter((node) => node !== this.port.node)
  }

  /** Whether a good copy may exist: at another member, or as the whole log. */
  private isPossible(): boolean {
    return this.others().length > 0 || this.hasWholeLog()
  }

  private hasWholeLog(): boolean {
    return this.offers !== undefined && this.outvotedAt === undefined && this.adopter()?.durable.snapshot === undefined
  }

  /** Called when the pages and the states on disk of a lifetime were opened. */
  readonly opened = (): Effect.Effect<void, OpenError> =>
    Effect.gen({ self: this }, function*() {
      const { found, port: { disk, statusLog } } = this
      const salvage = this.algorithm.images?.pages?.salvage
      this.ending = this.lost = undefined
      this.isEnded = false
      salvage?.onDamage(this.guard.report)
      if (found === undefined || this.status === undefined) return
      const paths = found.damage instanceof StateDamaged && disk !== undefined
        ? [yield* disk.setAside(found.state)].flatMap((path) => path ?? [])
        : yield* Effect.catchTag(salvage?.setAside(true) ?? Effect.succeed([]), "StorageClosed", Effect.die)
      this.found = undefined
      this.isSetAside = true
      this.status = { ...this.status, setAside: [...this.status.setAside, ...paths] }
      if (paths.length > 0) statusLog.warn(`has set the damaged files aside: ${paths.join(", ")}`)
    })

  /** Searches the files of a lifetime for damage. */
  scrubbing(journal: Journal, scrubMillis: number | undefined): Effect.Effect<never> {
    const { disk, statusLog } = this.port
    return scrubbing([
      {
        scrub: journal.scrub,
        onDamage: ({ message }) => {
          statusLog.alarm(`${message}. Keep the node running: its next checkpoint replaces the journal`)
          // that checkpoint needs a later frame, also in an idle cluster
          this.host.request({ _tag: "OpenSession" }, () => {})
        }
      },
      { scrub: this.algorithm.images?.pages?.salvage?.scrub },
      {
        scrub: disk && (() => disk.scrub(() => this.isPossible())),
        onDamage: ({ message }) => statusLog.alarm(`${message}; ${alone}`)
      }
    ], { scrubMillis, isUnderRepair: this.isDamaged, warn: (text) => statusLog.warn(text) })
  }

  /** Starts the node. No supervisor restarts one whose first batch meets damage, so that start is repeated here. */
  starting<A, E, Needs>(
    start: Effect.Effect<A, E, Needs | Scope.Scope>
  ): Effect.Effect<A, E | StorageCorrupt, Needs | Scope.Scope> {
    return Effect.gen({ self: this }, function*() {
      const first = yield* Scope.fork(yield* Effect.scope, "sequential")
      return yield* Effect.catchIf(
        Scope.provide(start, first),
        () => this.guard.knownDamage !== undefined,
        () => Effect.andThen(Scope.close(first, Exit.void), start)
      )
    }).pipe(Effect.mapError((error) => error instanceof StorageCorrupt ? refusingJournal(error) : error))
  }

  /** Called once, when the node has started. Fails if its state is damaged and cannot be repaired. */
  readonly started: Effect.Effect<void, OpenError | RecoveryFailed> = Effect.suspend(
    (): Effect.Effect<void, OpenError | RecoveryFailed> => {
      const salvage = this.algorithm.images?.pages?.salvage
      const unreadable = salvage?.unreadable()
      if (this.lost !== undefined) {
        if (!this.isPossible()) return Effect.fail(refusalOf(this.port.node, unreadable ?? this.lost))
        this.see()
      }
      if (salvage === undefined || unreadable === undefined || this.isDamaged()) return Effect.void
      return salvage.setAside(false).pipe(
        Effect.map((paths) =>
          this.port.statusLog.warn(
            `${unreadable.message}; the state does not need it, and it is now ${paths.join(", ")}`
          )
        ),
        Effect.catchTag("StorageClosed", () => Effect.void)
      )
    }
  )

  /** Called after each batch of steps. */
  see(): void {
    const state = this.host.protocolState()
    if (!this.isDamaged() && this.status?.isComplete !== false) return
    if (state === undefined || this.ending !== undefined) return
    if (this.lost === undefined || !this.guard.isLost(state.machine)) return this.complete()
    if (!this.isSetAside) this.met(this.algorithm.images?.pages?.salvage?.unreadable() ?? this.lost)
    else if (this.hasWholeLog()) this.restart()
    else this.work.openUnsafe()
  }

  private complete(): void {
    this.lost = this.outvotedAt = undefined
    this.isSetAside = false
    this.attempts = 0
    this.refusals.clear()
    this.port.problems.set("damage", undefined)
    this.status &&= { ...this.status, isComplete: true }
    this.port.statusLog.warn("has repaired its state, and serves again")
  }

  /** The node has found damage. It restarts, and sets the files aside. */
  private met(damage: Damage): void {
    const { statusLog, now } = this.port
    const machine = this.host.protocolState()?.machine
    if (this.ending !== undefined || machine === undefined) return
    if (damage instanceof StateOutvoted) this.outvotedAt ??= Math.max(1, this.host.protocolState()?.applied ?? 0)
    if (!this.isPossible()) {
      if (this.warned !== damage.message) statusLog.alarm(`${damage.message}; ${alone}`)
      this.warned = damage.message
      this.port.problems.set("damage", `${damage.message}; ${alone}`)
      // the other pages can still be read
      if (damage instanceof StateDamaged || this.lost !== undefined) this.end(this.halt(damage, damage))
      return
    }
    this.times = [...this.times.filter((time) => now() - time < periodMillis), now()]
    if (this.times.length > maxRepairs) {
      const detail = `${damage.message}. The node has found damage ${this.times.length} times in ten minutes: ` +
        "replace its disk, and start it with an empty data folder"
      statusLog.alarm(detail)
      return this.end(new NodeHalted({ blames: "data", detail }))
    }
    this.found = { damage, state: machine.state }
    const setAside = this.status?.isComplete === false ? this.status.setAside : []
    this.status = { damage: damage.message, setAside, isComplete: false }
    statusLog.alarm(`its state is damaged, and it begins a repair: ${damage.message}`)
    this.end(new RepairRestart("the node restarts to set damaged files aside"))
  }

  private failure(damage: Damage, thrown: unknown): Error | undefined {
    if (this.ending !== undefined) return this.ended()
    if (this.host.isRunning) return this.halt(damage, thrown)
    // The first steps come before the host has the node, whose members decide whether a repair is possible.
    this.guard.knownDamage = damage
    return new RepairRestart("the node restarts without its damaged state")
  }

  private halt(damage: Damage, thrown: unknown): Error {
    if (damage instanceof StorageCorrupt) return withAdvice(damage, alone)
    return new NodeHalted({
      blames: "data",
      detail: `${thrown instanceof NodeHalted ? thrown.detail : damage.message}; ${alone}`
    })
  }

  private end(reason: Error): void {
    this.ending = reason
    queueMicrotask(() => {
      if (this.ending === reason) this.crash(reason)
    })
  }

  private ended(): Error | undefined {
    this.isEnded = true
    return this.ending
  }

  /** Crashes the node. Errors that come from damage end a lifetime once, and do not stop the node. */
  crash(defect: unknown): void {
    // a state that has met damage also fails its sync
    if (defect instanceof StorageFailed && defect.cause instanceof StateDamaged && this.ending !== undefined) {
      return this.crash(defect.cause)
    }
    if (defect instanceof StateDamaged) this.met(defect)
    const isOfDamage = defect === this.ending || defect instanceof PageLost || defect instanceof StorageCorrupt
    if (this.ending === undefined || !isOfDamage) this.host.crashNode(defect)
    else if (!this.isEnded) this.host.crashNode(this.ended())
  }

  /** Called for each event of the protocol that is not the execution of a command. */
  heard(event: { readonly _tag: string }): void {
    if (event === adopted && this.ending === undefined) this.restart()
  }

  private restart(): void {
    this.isSetAside = false
    this.end(new RepairRestart("the node restarts with a good state"))
  }

  /** Takes a message of another member. Returns false if it is not about a repair. */
  received(from: NodeId, message: unknown): boolean {
    return this.offers?.received(from, message) === true
  }

  /** Called when a lifetime of the node has ended. */
  forget(): void {
    this.isEnded = true
    this.offers?.forget()
  }

  /** Why the node cannot serve, while it has no state. `transfer` is why its transfer makes no progress. */
  problem(transfer: string | undefined): string | undefined {
    if (this.status?.isComplete !== false) return undefined
    const answers = this.others().flatMap((node) => {
      const refusal = this.host.links()?.reachable(node) === true ? this.refusals.get(node) : "not connected"
      return refusal === undefined ? [] : [`${node}: ${refusal}`]
    })
    const arrived = this.host.protocolState()?.arrived
    const isWaiting = arrived === undefined || arrived === this.own
    if (!isWaiting && transfer === undefined) return "the state of this node is damaged, and it receives a good copy"
    const reasons = [...answers, ...transfer === undefined ? [] : [transfer]]
    return `the state of this node is damaged, and it waits for a member with a good copy${
      reasons.length === 0 ? "" : ` (${reasons.join("; ")})`
    }; start the other members, or if none has a good copy, ${restore}`
  }

  /** Searches for a snapshot whenever the node has no state. */
  readonly searching: Effect.Effect<never> = Microtask.forever(Effect.gen({ self: this }, function*() {
    yield* this.work.await
    const state = this.adopter()
    if (this.offers === undefined || state === undefined || this.lost === undefined) return void this.work.closeUnsafe()
    if (this.ending === undefined) {
      yield* Effect.catchDefect(
        this.search(this.offers, state),
        (defect) => Effect.sync(() => this.port.statusLog.warn(`could not ask for a snapshot: ${String(defect)}`))
      )
    }
    yield* Effect.sleep(Math.min(leastPauseMillis * 2 ** Math.max(0, this.attempts - 1), mostPauseMillis))
  }))

  private search(offers: Offers, before: Adopter<unknown>): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      const own = before.durable.snapshot
      const [least, others] = [own?.index ?? this.outvotedAt, this.others()]
      if (
        least === undefined || (before.arrived !== undefined && before.arrived !== this.own && !this.host.isLeader())
      ) {
        return
      }
      const turn = this.attempts % Math.max(1, others.length) // a failed transfer is repeated with another member
      const members = [...others.slice(turn), ...others.slice(0, turn)]
      const answers = yield* Effect.forEach(members, (member) => offers.snapshotOf(member, least), {
        concurrency: "unbounded"
      })
      this.refusals = new Map(members.flatMap((node, i) => typeof answers[i] === "string" ? [[node, answers[i]]] : []))
      const offered = answers.filter((answer) => typeof answer !== "string")
      const state = this.adopter()
      if (state === undefined || this.lost === undefined || this.ending !== undefined) return
      // a leader without a state answers no client
      const successor = offered[0]?.from ?? members.find((node) => this.refusals.get(node) === "behind")
      if (successor !== undefined && this.host.isLeader()) {
        this.host.request({ _tag: "TransferLeadership", to: successor }, () => {})
      }
      const usable = offered.find(({ snapshot }) => mayAdopt(state, snapshot))
      const { arrived } = state
      if (arrived !== undefined && arrived !== this.own) return
      if (usable !== undefined) return this.restore(usable)
      // A node that restores a snapshot does not catch up. It must, to reach an offered one, or to help the others.
      if (arrived !== undefined) {
        this.ownAt = this.port.now() + gapMillis
        if (offered.length > 0) this.host.request({ _tag: "SnapshotLost", index: arrived.snapshot.index }, () => {})
      }
      if (own === undefined || offered.length > 0 || this.port.now() < this.ownAt) return
      // damaged members have pages too, but give no state on disk
      if (this.port.disk !== undefined) return
      const from = members.find((node) => this.refusals.get(node) !== "not connected")
      if (from !== undefined) this.restore(this.own = { snapshot: own, layout: undefined, from })
    })
  }

  private restore(arrived: Arrived<Snapshot>): void {
    if (arrived !== this.own) this.attempts++
    this.host.request(new SnapshotFound(arrived) as never, () => {}) // `adopting` adds this request
  }
}

const alone = `no other member has a copy, so ${restore}`

/** Adds the way forward to the refusal of a damaged journal. */
const refusingJournal = (error: StorageCorrupt): StorageCorrupt =>
  withAdvice(
    error,
    "the journal has the votes of this node, which no other member can give back. If the others have a quorum, move " +
      `the folder of this journal away, and start the node as after a lost disk; otherwise ${restore}`
  )

const withAdvice = ({ detail, file, offset }: StorageCorrupt, advice: string): StorageCorrupt =>
  new StorageCorrupt({ file, offset, detail: `${detail}; ${advice}` })

const refusalOf = (node: NodeId, damage: Damage): RecoveryFailed | StorageCorrupt =>
  damage instanceof StorageCorrupt
    ? withAdvice(damage, alone)
    : new RecoveryFailed({ node, detail: `${damage.message}; ${alone}` })

/** Gives each lifetime of a node a scrubber, which ends before the files close. */
export const withScrubber = <P extends Vocabulary>(
  options: NodeOptions<P>,
  repair: Pick<Repair<never, never, never, never>, "scrubbing"> | undefined,
  scrubMillis: number | undefined
): NodeOptions<P> =>
  repair === undefined ? options : {
    ...options,
    onOpen: (journal) =>
      Effect.tap(
        options.onOpen?.(journal) ?? Effect.void,
        () => Microtask.forkScoped(Effect.interruptible(repair.scrubbing(journal, scrubMillis)))
      )
  }

/** Repairs a replica while the Scope is open. `undefined` if its algorithm cannot. */
export const make = <S, C, R, P extends Replicating<S, C, R>>(
  algorithm: Algorithm<P>,
  host: Host<P>,
  given: Omit<Port<S>, "problems">
): Effect.Effect<Repair<S, C, R, P> | undefined, never, Scope.Scope> =>
  Effect.gen(function*() {
    if (algorithm.guard === undefined) {
      given.disk?.onDamage(host.crash)
      return undefined
    }
    const port = { ...given, problems: yield* CurrentProblems }
    const repair = new Repair<S, C, R, P>(algorithm, algorithm.guard as Guard<S>, host, port) // it guards this machine
    host.repair = repair
    yield* Microtask.forkScoped(repair.searching)
    return repair
  })
