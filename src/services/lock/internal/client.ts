/**
 * The locks at one node: its session, the grants in the log, and, if this node leads, the leases of all sessions.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as NodeId from "../../../core/NodeId.js"
import * as Causes from "../../../fibers/Causes.js"
import * as Microtask from "../../../fibers/Microtask.js"
import * as ObservedLog from "../../../fibers/ObservedLog.js"
import { settlingClock } from "../../../fibers/testClock.js"
import { fromSchema } from "../../../network/Codec.js"
import type { NetworkService } from "../../../network/Network.js"
import type { NetworkJoinError } from "../../../network/NetworkError.js"
import type { Command, Result, State, Woken } from "../../../protocols/lock/index.js"
import { grantsOf, successorOf } from "../../../protocols/lock/index.js"
import * as Durations from "../../../time/Durations.js"
import type { LocalReplica } from "../../consensus/internal/replica/soleReplica.js"
import type { Applied, Compacted, Replica, Unavailable } from "../../consensus/ReplicatedStateMachine.js"
import { Endings } from "./fencing.js"
import { Keeper } from "./leaseKeeper.js"
import { woken } from "./machine.js"
import type { Port } from "./session.js"
import { LockSession } from "./session.js"

const { Array, Boolean, Number, TaggedStruct } = Schema

/**
 * The messages outside of the log: keep-alives, their answers, and grants that are reported before the log reports them
 * arrive, or even before the log has them.
 */
const message = fromSchema(Schema.Union([
  TaggedStruct("Beat", { session: Number, sentAt: Number }),
  TaggedStruct("Kept", { session: Number, sentAt: Number, isOpen: Boolean }),
  TaggedStruct("Granted", { woken: Array(woken) })
]))

type Message = ReturnType<typeof message.decode>

/** Maximum difference between two clocks during a lease, as a part of it. */
const drift = 0.05

/** The number of keep-alives in a lease, so that several may be lost, and an election may pass. */
const beatsPerLease = 8

/** How often the end of a lease is checked during it. */
const looksPerLease = 20

/** The pause before the state is read again, if the replica was overloaded, or had none that is recent enough. */
const rereadMillis = 50

type Opened = (lockSession: LockSession | Unavailable["reason"]) => void

/** @internal */
export class LockClient {
  private lockSession: LockSession | undefined
  private opening: Array<Opened> | undefined
  private isClosed = false

  constructor(
    readonly port: Port,
    private readonly node: string,
    /** In milliseconds. Infinite if no other process can outlive this one. */
    private readonly lease: number,
    /** Undefined if its sessions cannot be lost. */
    readonly endings?: Endings
  ) {}

  /** Returns the session of this node, and opens one if needed. */
  open(onOpened: Opened): void {
    if (this.isClosed) return onOpened("Stopped")
    if (this.lockSession !== undefined && !this.lockSession.isOver()) return onOpened(this.lockSession)
    if (this.opening !== undefined) return void this.opening.push(onOpened)
    this.opening = [onOpened]
    this.attempt()
  }

  /**
   * The lease counts from the request. After a long wait, such as for an election, the session could end before its
   * first keep-alive and interrupt the first holder. So it is replaced once, and ends with its lease.
   */
  private attempt(isFirst = true): void {
    const sentAt = this.port.now()
    this.port.machine.unsafePropose({ _tag: "Open", node: this.node, lease: this.lease }, (outcome) => {
      const answer = Exit.isSuccess(outcome) ? outcome.value.answer : undefined
      const isOld = answer?._tag === "Opened" && this.port.now() - sentAt > this.lease / 2
      if (isOld && isFirst && !this.isClosed) return this.attempt(false)
      const waiting = this.opening ?? []
      this.opening = undefined
      if (answer?._tag === "Opened") {
        this.lockSession = new LockSession(answer.session, this.port, this.until(sentAt))
        for (const onOpened of waiting) onOpened(this.lockSession)
        return
      }
      // if a session was opened nevertheless, it ends with its lease
      const error = Exit.isFailure(outcome) ? Causes.onlyError(outcome.cause) : undefined
      const reason = error?._tag === "Unavailable" ? error.reason : "NoLeader"
      for (const onOpened of waiting) onOpened(reason)
    })
  }

  private until(sentAt: number): number {
    return sentAt + this.lease * (1 - drift)
  }

  /** Opens no more sessions, and returns the one to end. */
  close(): LockSession | undefined {
    this.isClosed = true
    return this.current
  }

  get current(): LockSession | undefined {
    return this.lockSession?.isOver() === false ? this.lockSession : undefined
  }

  /** Calls back when the log has the releases of a name that this node has begun. */
  afterReleases(name: string, then: () => void): void {
    if (this.current === undefined) then()
    else this.current.afterReleases(name, then)
  }

  kept(
    { isOpen, sentAt, session }: { readonly session: number; readonly sentAt: number; readonly isOpen: boolean }
  ): void {
    if (this.lockSession?.id !== session) return
    if (isOpen) this.lockSession.confirmed(this.until(sentAt))
    else this.lockSession.end()
  }

  granted(woken: ReadonlyArray<Woken>): void {
    for (const { grants, seq, session } of woken) {
      if (this.lockSession?.id === session) this.lockSession.woken(seq, grants)
    }
  }

  review(state: State): void {
    const { lockSession } = this
    lockSession?.review(state, (seq, holder) => grantsOf(state, { session: lockSession.id, holder }, seq))
  }
}

const portOf = (machine: Port["machine"], handOver: Port["handOver"]): Effect.Effect<Port, never, Scope.Scope> =>
  Effect.gen(function*() {
    const clock = yield* settlingClock
    const run = Effect.runForkWith(yield* Effect.context<Scope.Scope>())
    const scope = yield* Effect.scope
    return {
      machine,
      handOver,
      warn: (text) => void run(ObservedLog.warning(text)),
      now: () => globalThis.Number(clock.monotonicTimeNanosUnsafe()) / 1e6,
      later: (millis, then) => void run(Microtask.forkIn(Effect.delay(Effect.sync(then), millis), scope))
    }
  })

/** Follows the log from here on. */
const follow = (
  client: LockClient,
  machine: LocalReplica<State, Command, Result>,
  onGrants: (woken: ReadonlyArray<Woken>) => void
): Effect.Effect<void, never, Scope.Scope> =>
  Effect.gen(function*() {
    const tell = (applied: ReadonlyArray<Applied<Command, Result>>): void => {
      client.endings?.note(applied)
      for (const { result } of applied) if (result.woken.length > 0) onGrants(result.woken)
    }
    const read = (from: number) =>
      Microtask.callback<void, Compacted>((resume) => {
        const end = (compacted: Compacted | undefined) => resume(compacted === undefined ? Effect.void : compacted)
        const stop = machine.unsafeWatch(from, tell, end)
        return Effect.sync(stop)
      })
    const start = yield* Effect.orElseSucceed(machine.read(({ revision }) => revision, { level: "stale" }), () => 0)
    const catchUp = Effect.flatMap(
      machine.read((state) => {
        client.review(state)
        return state.revision
      }, { level: "stale" }),
      (revision) => read(revision + 1)
    )
    // A reader that is too slow for the kept commands reads the state instead.
    // After a snapshot, that state may also be too old until the disk has caught up.
    const again: Effect.Effect<void> = Effect.catchTags(catchUp, {
      Compacted: () => Effect.delay(again, rereadMillis),
      Unavailable: ({ reason }) => reason === "Stopped" ? Effect.void : Effect.delay(again, rereadMillis)
    })
    yield* Microtask.forkScoped(Effect.catchTag(read(start + 1), "Compacted", () => again))
  })

/** The locks of a machine within this process. @internal */
export const local = (machine: LocalReplica<State, Command, Result>): Effect.Effect<LockClient, never, Scope.Scope> =>
  Effect.gen(function*() {
    const client = new LockClient(yield* portOf(machine, () => false), "local", Infinity)
    yield* follow(client, machine, (woken) => client.granted(woken))
    return client
  })

/** The locks of a replica. @internal */
export const replicated = (
  replica: Replica<State, Command, Result>,
  network: NetworkService,
  name: string,
  lease: number
): Effect.Effect<LockClient, NetworkJoinError, Scope.Scope> =>
  Effect.gen(function*() {
    const { node } = yield* replica.status
    /** Uses what this node knows about the queue: see `successorOf`. */
    const port = yield* portOf(replica, (grant) => {
      let next: Woken | undefined
      let to: string | undefined
      replica.unsafeRead(
        (state) => {
          next = successorOf(state, grant)
          to = next && state.sessions.get(String(next.session))?.node
        },
        () => {},
        "stale"
      )
      // no request waits, or this node restarts and has no state yet
      if (next === undefined || to === undefined) return false
      send(NodeId.make(to), { _tag: "Granted", woken: [next] })
      return true
    })
    const client = new LockClient(port, node, lease, new Endings(name, replica))
    const keeper = new Keeper(port, node, Math.max(10, lease / looksPerLease))
    const receive = (from: NodeId.NodeId, message: Message): void => {
      switch (message._tag) {
        case "Beat": {
          const { sentAt, session } = message
          return keeper.beat(session, (isOpen) => send(from, { _tag: "Kept", session, sentAt, isOpen }))
        }
        case "Kept":
          return client.kept(message)
        case "Granted":
          return client.granted(message.woken)
      }
    }
    const endpoint = yield* network.join({ node, channel: `${name}/leases`, codec: message, receive })
    const send = (to: NodeId.NodeId, message: Message): void =>
      to === node ? receive(node, message) : endpoint.send(to, message)

    /**
     * The leader applies commands first. Followers would learn of a grant with its next message, which may be a
     * heartbeat away.
     */
    const spread = (woken: ReadonlyArray<Woken>): void => {
      client.granted(woken)
      if (!keeper.isKeeping) return
      replica.unsafeRead(
        (state) => {
          for (const one of woken) {
            const to = state.sessions.get(String(one.session))?.node
            if (to !== undefined && to !== node) send(NodeId.make(to), { _tag: "Granted", woken: [one] })
          }
        },
        () => {},
        "stale"
      )
    }
    yield* follow(client, replica, spread)

    const look = (isLeader: boolean) => Effect.sync(() => keeper.look(isLeader))
    const keeping = Stream.switchMap(
      replica.statusChanges,
      ({ role }) =>
        role === "leader"
          ? Stream.fromEffectRepeat(Effect.tap(look(true), Durations.sleep(keeper.lookMillis)))
          : Stream.fromEffect(look(false))
    )
    yield* Microtask.forkScoped(Stream.runDrain(keeping))
    const beat = Effect.map(replica.status, ({ leader }) => {
      const lockSession = client.current
      if (lockSession === undefined || leader === undefined) return
      send(leader, { _tag: "Beat", session: lockSession.id, sentAt: port.now() })
    })
    const pause = Effect.suspend(() =>
      Durations.sleep(Math.max(1, Math.min(lease / beatsPerLease, client.current?.left ?? Infinity)))
    )
    yield* Microtask.forkScoped(Microtask.forever(Effect.andThen(pause, beat)))
    return client
  })
