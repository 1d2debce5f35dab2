/**
 * The runners of an Effect cluster and their shard locks, as a replicated state machine.
 *
 * Guarantee: a shard has at most one holder. A holder keeps a shard until it releases it, or until its lease has ended.
 * Model: commands may be repeated, may arrive late, and contain no time of day. Any node may propose `Expire`, even
 * with an outdated state: the command contains the last heartbeat that this node has seen, and has no effect after a
 * newer one. A node proposes it once the lease has passed on its own clock after it saw that heartbeat. So the lease
 * has also passed since the runner sent it.
 *
 * @internal
 */
import type { Draft } from "../../../core/PersistentMap.js"
import { PersistentMap } from "../../../core/PersistentMap.js"

/**
 * The information about a runner for other runners. `machine` is part of the ids that it generates. `at` is the
 * revision of the command that wrote it.
 */
export interface Registration {
  readonly at: number
  readonly machine: number
  readonly runner: string
  readonly isHealthy: boolean
}

/**
 * `beat` is the revision of the last heartbeat. `lease` is the time for which the runner keeps its shards afterwards,
 * in milliseconds.
 */
export interface Runner {
  readonly beat: number
  readonly lease: number
  readonly registration: Registration | undefined
}

/** `at` is the revision at which the holder last acquired the shard. */
export interface Lock {
  readonly address: string
  readonly at: number
}

/** Runners are found by their address, and locks by their shard. `machine` is the last machine id that was given. */
export interface State {
  readonly revision: number
  readonly machine: number
  readonly runners: PersistentMap<Runner>
  readonly locks: PersistentMap<Lock>
}

/**
 * `known` is the last revision that the sender knew. The command changes nothing that was written later. So a late
 * command does not release a shard that its runner has acquired again.
 */
export type Command =
  | {
    readonly _tag: "Register"
    readonly address: string
    readonly lease: number
    readonly runner: string
    readonly isHealthy: boolean
  }
  | { readonly _tag: "Unregister"; readonly address: string; readonly known: number }
  | { readonly _tag: "SetHealth"; readonly address: string; readonly isHealthy: boolean }
  | {
    readonly _tag: "Acquire"
    readonly address: string
    readonly lease: number
    readonly shards: ReadonlyArray<string>
  }
  | { readonly _tag: "Refresh"; readonly address: string; readonly lease: number }
  /** Without a shard it releases all of them. */
  | { readonly _tag: "Release"; readonly address: string; readonly shard: string | undefined; readonly known: number }
  | { readonly _tag: "Expire"; readonly address: string; readonly beat: number }

/**
 * `shards` are the shards that the runner holds, of those that it wanted to acquire or of all. `machine` answers
 * `Register`, and is undefined if no machine id is free.
 */
export interface Result {
  readonly revision: number
  readonly shards: ReadonlyArray<string>
  readonly machine: number | undefined
}

/** Ids have ten bits for the machine. */
export const maxRunners = 1_024

export const initial: State = {
  revision: 0,
  machine: 0,
  runners: PersistentMap.empty(),
  locks: PersistentMap.empty()
}

export const apply = (state: State, command: Command): readonly [State, Result] => {
  const step = new Step(state)
  return step.execute(command)
}

const none: ReadonlyArray<never> = []

class Step {
  private readonly revision: number
  private machine: number
  private readonly runners: Draft<Runner>
  private readonly locks: Draft<Lock>

  constructor(private readonly before: State) {
    this.revision = before.revision + 1
    this.machine = before.machine
    this.runners = PersistentMap.draft(before.runners)
    this.locks = PersistentMap.draft(before.locks)
  }

  execute(command: Command): readonly [State, Result] {
    const { revision } = this
    let shards: ReadonlyArray<string> = none
    let machine: number | undefined
    switch (command._tag) {
      case "Register":
        machine = this.register(command)
        break
      case "Unregister":
        this.unregister(command)
        break
      case "SetHealth": {
        const runner = this.runners.get(command.address)
        if (runner?.registration === undefined) break
        const registration = { ...runner.registration, isHealthy: command.isHealthy }
        this.runners.set(command.address, { ...runner, registration })
        break
      }
      case "Acquire": {
        const { address, lease } = command
        this.beat(address, lease)
        shards = command.shards.filter((shard) => (this.locks.get(shard)?.address ?? address) === address)
        for (const shard of shards) this.locks.set(shard, { address, at: revision })
        break
      }
      case "Refresh":
        // a runner that was expired has to acquire its shards again
        if (this.runners.get(command.address) === undefined) break
        this.beat(command.address, command.lease)
        shards = shardsOf(this.before, command.address)
        break
      case "Release":
        for (const shard of command.shard === undefined ? shardsOf(this.before, command.address) : [command.shard]) {
          const lock = this.locks.get(shard)
          if (lock?.address === command.address && lock.at <= command.known) this.locks.delete(shard)
        }
        break
      case "Expire":
        if (this.runners.get(command.address)?.beat !== command.beat) break
        this.runners.delete(command.address)
        for (const shard of shardsOf(this.before, command.address)) this.locks.delete(shard)
        break
    }
    const next = { revision, machine: this.machine, runners: this.runners.finish(), locks: this.locks.finish() }
    return [next, { revision, shards, machine }]
  }

  private beat(address: string, lease: number): void {
    this.runners.set(address, {
      beat: this.revision,
      lease,
      registration: this.runners.get(address)?.registration
    })
  }

  private register(command: Command & { readonly _tag: "Register" }): number | undefined {
    const { address, isHealthy, lease, runner } = command
    const machine = this.runners.get(address)?.registration?.machine ?? this.freeMachine()
    if (machine === undefined) return undefined
    this.runners.set(address, {
      beat: this.revision,
      lease,
      registration: { at: this.revision, machine, runner, isHealthy }
    })
    return machine
  }

  /** The next id that no registered runner has. Recently released ids are reused last. */
  private freeMachine(): number | undefined {
    const taken = new Set<number>()
    for (const { registration } of registered(this.before)) taken.add(registration.machine % maxRunners)
    if (taken.size >= maxRunners) return undefined
    do this.machine++
    while (taken.has(this.machine % maxRunners))
    return this.machine
  }

  /** The shards of the runner stay locked until it has stopped its entities. */
  private unregister({ address, known }: Command & { readonly _tag: "Unregister" }): void {
    const runner = this.runners.get(address)
    if (runner?.registration === undefined || runner.registration.at > known) return
    this.runners.set(address, { ...runner, registration: undefined })
  }
}

/** The shards that a runner holds. */
export const shardsOf = ({ locks }: State, address: string): ReadonlyArray<string> => {
  const shards: Array<string> = []
  for (const [shard, lock] of locks) if (lock.address === address) shards.push(shard)
  return shards
}

/** The registered runners, in the order of their machine ids. */
export const registered = (
  { runners }: State
): ReadonlyArray<{ readonly address: string; readonly registration: Registration }> => {
  const all: Array<{ readonly address: string; readonly registration: Registration }> = []
  for (const [address, { registration }] of runners) if (registration !== undefined) all.push({ address, registration })
  return all.sort((a, b) => a.registration.machine - b.registration.machine)
}

/** Records when this node saw the last heartbeat of each runner, on its own clock. */
export class Watch {
  private seen = new Map<string, { readonly beat: number; readonly at: number }>()

  /**
   * The commands that end the expired leases, as far as this node knows. `now` is in milliseconds of a monotonic clock.
   */
  look({ runners }: State, now: number): ReadonlyArray<Command> {
    const seen = new Map<string, { readonly beat: number; readonly at: number }>()
    const overdue: Array<Command> = []
    for (const [address, { beat, lease }] of runners) {
      const before = this.seen.get(address)
      const last = before?.beat === beat ? before : { beat, at: now }
      seen.set(address, last)
      if (now - last.at > lease) overdue.push({ _tag: "Expire", address, beat })
    }
    this.seen = seen
    return overdue
  }
}

/**
 * The locks that a runner holds and does not name in its refreshes: those of an earlier process, or of an `Acquire` that
 * has timed out. A refresh renews all locks of its runner, so these must be released.
 */
export class Strays {
  private found = new Map<string, { readonly release: Command; readonly since: number }>()

  note(address: string, named: ReadonlyArray<string>, { revision, shards }: Result, now: number): void {
    const unnamed = new Set(shards).difference(new Set(named))
    this.found = new Map(Array.from(unnamed, (shard) => [
      shard,
      this.found.get(shard) ?? { release: { _tag: "Release", address, shard, known: revision }, since: now }
    ]))
  }

  /** The commands that release those which were found until a time, unless they were acquired again. */
  take(until: number): ReadonlyArray<Command> {
    const due = [...this.found].filter(([, { since }]) => since <= until)
    for (const [shard] of due) this.found.delete(shard)
    return due.map(([, { release }]) => release)
  }
}
