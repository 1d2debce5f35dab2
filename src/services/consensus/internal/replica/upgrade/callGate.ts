/**
 * The calls of a replica whose program may have changed. They wait while converted values have no snapshot, because a
 * crash could still take these back. Before a migration, they see only the types of the running code. In a restored
 * cluster, they wait for the skip of revisions. While the node has a rival, they wait as they would without a leader.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Result from "effect/Result"
import type * as Scope from "effect/Scope"
import { PageLost } from "../../../../../core/Pages.js"
import { clampedMillis } from "../../../../../fibers/clamping.js"
import * as Microtask from "../../../../../fibers/Microtask.js"
import { encodeSync, Reader } from "../../../../../network/Codec.js"
import {
  type ProposeOptions,
  type ReadLevel,
  type Replica,
  type Status,
  Unavailable
} from "../../../ReplicatedStateMachine.js"
import type { Settings } from "../algorithm.js"
import { type Fork, makeFork } from "../background.js"
import type { Versioned } from "../batch.js"
import { caught } from "../caught.js"
import type { BriefOptions } from "../client/Reads.js"
import type { Machine } from "../machine.js"
import type { RevisionSkip } from "../revisionSkip.js"
import type { Rivalry } from "../status/rivalNotice.js"
import { copier } from "../values/copies.js"
import type { Layout } from "./layout.js"
import { converted } from "./migration.js"
import { describe, lossOf } from "./otherSchema.js"
import { stageAt, stagesOf } from "./stages.js"

// Calls that wait until the replica may serve them, because its state is being converted.

/** The time between two checks of the deadlines. */
const checkMillis = 20

interface Call {
  /** Returns the error with which the call ends if it still waits at its deadline, or `undefined` if it may run. */
  readonly obstacle: () => Unavailable | undefined
  readonly run: (timeoutMillis: number) => void
  readonly fail: (error: Unavailable) => void
}

class HeldCalls {
  private calls: Array<Call & { readonly deadline: number }> = []
  private isChecking = false
  private isStopped = false

  constructor(
    private readonly fork: Fork,
    private readonly now: () => number,
    private readonly capacity: number
  ) {}

  /** Runs a call now, or when its obstacle is gone. */
  submit(call: Call, timeoutMillis: number): void {
    if (this.isStopped || call.obstacle() === undefined) return call.run(timeoutMillis)
    if (this.calls.length >= this.capacity) return call.fail(new Unavailable({ reason: "Overloaded" }))
    this.calls.push({ ...call, deadline: this.now() + timeoutMillis })
    if (this.isChecking) return
    this.isChecking = true
    this.fork(this.checking)
  }

  private readonly checking: Effect.Effect<void> = Effect.flatMap(Effect.sleep(checkMillis), () => {
    this.check()
    this.isChecking = this.calls.length > 0
    return this.isChecking ? this.checking : Effect.void
  })

  private check(): void {
    const now = this.now()
    for (const call of this.calls.splice(0)) {
      const obstacle = call.obstacle()
      if (obstacle === undefined) call.run(call.deadline - now)
      else if (now >= call.deadline) call.fail(obstacle)
      else this.calls.push(call)
    }
  }

  stop(): void {
    this.isStopped = true
    for (const call of this.calls.splice(0)) call.fail(new Unavailable({ reason: "Stopped" }))
  }
}

/** The functions of its replica that it uses. */
export interface Port<S> {
  /** `isSaving` is true while converted values wait for their snapshot. */
  readonly keeper: { readonly isSaving: () => boolean }
  readonly skip: Pick<RevisionSkip, "isDue"> | undefined
  readonly host: {
    readonly state: () => { readonly applied: number; readonly machine: Versioned<S> } | undefined
    readonly disks: () => { readonly hasCompared: boolean } | undefined
  }
  readonly algorithm: { readonly layout: Pick<Layout, "outcomes"> }
  /** The snapshot waits while the vote on a migration has this problem. */
  readonly client: { readonly recording: { readonly problem: string | undefined } | undefined }
  readonly rivalry: Rivalry | undefined
  readonly status: () => Status
  readonly now: () => number
}

/** Calls that the earlier machine could serve wait for a migration that is due, but at most for this time. */
const dueMillis = 3_000

/** When a call waits for a leader, although the earlier machine could serve it. */
type Patience = "always" | "if due" | "never"

/** Why calls wait. `undefined` if they do not. */
interface Obstacles<C> {
  readonly ofCommand: (command: C) => Unavailable | undefined
  readonly ofRead: (level: ReadLevel | undefined, despiteRival?: boolean) => Unavailable | undefined
}

const isLocal = (level: ReadLevel | undefined): boolean => level === "stale" || level === "sequential"

export const guarded = <S, C, R>(
  replica: Replica<S, C, R>,
  machine: Machine<S, C, R>,
  settings: Pick<Settings, "maxPending" | "timeout">,
  port: Port<S>
): Effect.Effect<Replica<S, C, R>, never, Scope.Scope> =>
  Effect.gen(function*() {
    const [{ migration }, { rivalry }] = [machine, port]
    const isFixed = machine.isInitialFixed === true && migration === undefined // Synod or a disk has its state
    if (isFixed && port.skip === undefined && rivalry === undefined) return replica
    const held = new HeldCalls(yield* makeFork, port.now, settings.maxPending)
    yield* Effect.addFinalizer(() => Effect.sync(() => held.stop()))
    const usual = new Unavailable({
      reason: "NoLeader",
      detail: "this node has read data of another release, and serves once it has reached a leader and saved a snapshot"
    })
    const unsaved = (detail = port.client.recording?.problem) =>
      detail === undefined ? usual : new Unavailable({ reason: "NoLeader", detail })
    const migrating = migration && obstaclesOfMigration(machine, port)
    const unskipped = new Unavailable({ reason: "NoLeader" })
    // a node that is alone would otherwise take calls before its peers have had the time to declare their histories
    const isComparing = () =>
      rivalry !== undefined && port.host.disks()?.hasCompared === false && port.status().role !== "stopped"
    // a node that has halted saves no snapshot, and its replica reports the halt
    const isSaving = () => !isFixed && port.keeper.isSaving() && port.status().role !== "stopped"
    const saving = () => port.skip?.isDue() === true || isComparing() ? unskipped : isSaving() ? unsaved() : undefined
    const rivalled = () => {
      const detail = rivalry?.check()
      return detail === undefined ? undefined : new Unavailable({ reason: "NoLeader", detail })
    }
    return holding(migration === undefined ? replica : converting(replica, machine, port), held, settings.timeout, {
      copyOf: copier(machine.command),
      ofCommand: (command) => rivalled() ?? saving() ?? migrating?.ofCommand(command),
      ofRead: (level, despiteRival) =>
        (despiteRival === true ? undefined : rivalled()) ?? (isLocal(level) ? undefined : saving()) ??
          migrating?.ofRead(level, despiteRival)
    })
  })

/** A read before the migration gets a converted copy of the state. */
const converting = <S, C, R>(
  replica: Replica<S, C, R>,
  machine: Machine<S, C, R>,
  { host }: Port<S>
): Replica<S, C, R> => {
  const latest = (state: S, revision: number): Exit.Exit<S, Unavailable> => {
    const version = host.state()?.machine.version ?? Infinity
    if (stageAt(machine, version) === undefined) return Exit.succeed(state)
    const refusal = (detail: string) => Exit.fail(new Unavailable({ reason: "Unsupported", detail }))
    if (machine.disk !== undefined) return refusal("the node has restarted, and its data are not migrated yet")
    try {
      return Exit.succeed(converted(machine, { state, revision, version }, machine.version ?? 1))
    } catch (error) {
      if (error instanceof PageLost) throw error // the read waits for the repair
      caught.report(error, "a migration")
      return refusal(`the migration has not run, and fails for the present state: ${String(error)}`)
    }
  }
  const reading = <A>(f: (state: S, revision: number) => A) => (state: S, revision: number) => {
    const found = latest(state, revision)
    return Exit.isSuccess(found) ? Exit.succeed(f(found.value, revision)) : Exit.failCause(found.cause)
  }
  return {
    ...replica,
    read: (f, options) => Effect.flatten(replica.read(reading(f), options)),
    unsafeRead: (f, onDone, level, timeoutMillis) =>
      replica.unsafeRead(
        reading(f),
        (outcome) => onDone(Exit.isSuccess(outcome) ? outcome.value : Exit.failCause(outcome.cause)),
        level,
        timeoutMillis
      )
  }
}

const obstaclesOfMigration = <S, C, R>(
  machine: Machine<S, C, R>,
  { algorithm, host, now, status }: Port<S>
): Obstacles<C> => {
  const losses = stagesOf(machine).map(({ command, machine: earlier, until }) => ({
    until,
    lossOf: command === undefined
      ? lossOf(machine.command, describe(earlier.command))
      : () => "the migration converts commands"
  }))
  const noLeader = new Unavailable({ reason: "NoLeader" })
  let dueSince: number | undefined
  /** Returns why a call waits. `need` says why the earlier machine cannot serve it. */
  const obstacleOf = (need: (version: number) => string | undefined, patience: Patience): Unavailable | undefined => {
    const version = host.state()?.machine.version
    if (version !== undefined && stageAt(machine, version) === undefined) return undefined
    const { leader, role, versionChange } = status()
    if (role === "stopped") return undefined // the replica reports it
    if (version === undefined || versionChange === undefined) return noLeader
    // the members may have rejected the result of this node's migration, through which it would answer reads
    if (algorithm.layout.outcomes.hasMigrationAfter(host.state()?.applied ?? 0)) return noLeader
    const { problem, waitsFor: nodes } = versionChange
    const reason = need(version)
    const isDue = nodes.length === 0 && problem === undefined
    // a node that was outvoted may have halted before it has stored the votes
    const mayWait = patience === "always" || (patience === "if due" && isDue)
    if (leader === undefined) return mayWait || reason !== undefined ? noLeader : undefined
    dueSince = isDue ? dueSince ?? now() : undefined
    if (reason === undefined && !(mayWait && dueSince !== undefined && now() - dueSince < dueMillis)) return undefined
    const cause = nodes.length > 0
      ? `it waits for ${nodes.join(", ")} to know that version`
      : problem ?? "it may be running, or else the log of the leader has the cause"
    const detail = `the migration to version ${versionChange.version} has not run: ${cause}${
      reason ? `; ${reason}` : ""
    }`
    return new Unavailable({ reason: "Unsupported", nodes, detail })
  }
  const commandNeeds = (command: C) => (version: number) => {
    const bytes = Result.try(() => encodeSync(machine.command, command))
    if (Result.isFailure(bytes)) return undefined // the replica reports it
    return losses.map((one) => version < one.until ? one.lossOf?.(new Reader(bytes.success)) : undefined).find(
      Boolean
    )
  }
  return {
    ofCommand: (command) => obstacleOf(commandNeeds(command), "always"),
    // Synod's own reads, such as that of a stale backup, must work without a majority
    ofRead: (level, despiteRival) =>
      obstacleOf(
        () => machine.disk && "the data on disk have their earlier form",
        !isLocal(level) ? "always" : despiteRival === true ? "never" : "if due"
      )
  }
}

const holding = <S, C, R>(
  replica: Replica<S, C, R>,
  held: HeldCalls,
  defaultMillis: number,
  { copyOf, ofCommand, ofRead }: Obstacles<C> & { readonly copyOf: (command: C) => C }
): Replica<S, C, R> => {
  /** Succeeds with the time that is left when the obstacle is gone. */
  const passed = (obstacle: () => Unavailable | undefined, { timeout = defaultMillis }: ProposeOptions = {}) =>
    Microtask.callback<number, Unavailable>((resume) =>
      held.submit(
        { obstacle, run: (left) => resume(Effect.succeed(left)), fail: (error) => resume(Effect.fail(error)) },
        clampedMillis(timeout)
      )
    )
  return {
    ...replica,
    propose: (given, options) =>
      Effect.suspend(() => {
        if (ofCommand(given) === undefined) return replica.propose(given, options)
        const command = copyOf(given) // the caller may change its object meanwhile
        const waiting = passed(() => ofCommand(command), options)
        return Effect.flatMap(waiting, (timeout) => replica.propose(command, { ...options, timeout }))
      }),
    read: (f, options?: BriefOptions) =>
      Effect.suspend(() =>
        ofRead(options?.level, options?.despiteRival) === undefined
          ? replica.read(f, options)
          : Effect.flatMap(
            passed(() => ofRead(options?.level, options?.despiteRival), options),
            (timeout) => replica.read(f, { ...options, timeout })
          )
      ),
    unsafePropose: (given, onDone, timeoutMillis = defaultMillis) => {
      if (ofCommand(given) === undefined) return replica.unsafePropose(given, onDone, timeoutMillis)
      const command = copyOf(given)
      held.submit({
        obstacle: () => ofCommand(command),
        run: (left) => replica.unsafePropose(command, onDone, left),
        fail: (error) => onDone(Exit.fail(error))
      }, timeoutMillis)
    },
    unsafeRead: (f, onDone, level, timeoutMillis = defaultMillis) =>
      ofRead(level) === undefined ? replica.unsafeRead(f, onDone, level, timeoutMillis) : held.submit({
        obstacle: () => ofRead(level),
        run: (left) => replica.unsafeRead(f, onDone, level, left),
        fail: (error) => onDone(Exit.fail(error))
      }, timeoutMillis)
  }
}
