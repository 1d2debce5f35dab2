/** Executes the requests of the protocol at the store. The protocol repeats them, and those that run are not sent twice. */
import type { Batch, View, Write } from "../../../../protocols/durable-actors/Rows.js"
import {
  nodeOf,
  type Owned,
  type State,
  type StoreReply,
  type StoreRequest
} from "../../../../protocols/durable-actors/Types.js"
import type { Tenant } from "../../../../virtual/internal/start.js"
import { transactionMark } from "../rows/transactions.js"
import type { Capacity } from "../runtime/Capacity.js"
import type { Reads } from "../runtime/Reads.js"
import type { Shutdown } from "../runtime/Shutdown.js"
import type { Tasks } from "../runtime/Tasks.js"
import type { Settings } from "../settings.js"
import { writesOf } from "../stores/arguments.js"
import { note } from "../stores/lineage.js"
import type { ActorStoreService } from "../stores/types.js"
import type { Declarations } from "./CronHosts.js"
import type { Lineage } from "./Lineage.js"
import { Load } from "./Load.js"
import { Losses } from "./Losses.js"
import type { Membership } from "./Membership.js"
import type { Releases } from "./Standby.js"
import type { Timelines } from "./Timelines.js"

type V = Uint8Array

/** The other rows of `counters` belong to the protocol. */
const isNoteOfFeature = (key: string): boolean => key.startsWith("~") || key.startsWith(transactionMark)

export interface Dependencies {
  readonly store: ActorStoreService
  readonly tasks: Tasks
  readonly reads: Reads
  readonly capacity: Capacity
  readonly lineage: Lineage
  readonly membership: Membership
  readonly releases: Declarations & Releases
  readonly timelines: Timelines
  readonly settings: Settings
  readonly shutdown: Shutdown
  /** The virtual actors, if the node lists any. */
  readonly tenant: Tenant | undefined
  readonly controls: { isStalled(partition: number): boolean } | undefined
}

interface Client {
  readonly state: () => State<V>
  readonly reply: (reply: StoreReply<V>) => void
  readonly abort: (partition: number) => void
  readonly onCommitEnd: () => void
  readonly onRoundEnd: () => void
}

/** What an epoch takes over beside the rows of the protocol. */
export interface Inheritance {
  /** True if the last owner was lost, and has not handed the partition over. */
  readonly isTakeover: boolean
  /** True also after a handover, if any host was lost recently. The message that has ended it may have no marker yet. */
  readonly isUnclean: boolean
  /** The rows of `jobs`. Whoever takes them empties the array, so that the epoch does not keep them. */
  readonly jobs: Array<readonly [key: string, value: V]>
  /** The rows of `counters` that belong to the runtime. Their keys begin with `~`. */
  readonly notes: ReadonlyMap<string, V>
}

/** Maximum number of commits in flight. While they run, the next one grows. */
const maxCommits = 2

/** Commits do not get smaller than this, except that one step always fits. */
const minCommitBytes = 65_536

/** A commit that fails after this time may have been too large for the link. */
const slowMillis = 1_000

const sizeOf = (batch: Batch<V>): number =>
  writesOf(batch).reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0)

export class StoreLink {
  commits = 0
  /** The average duration of a commit. */
  commitMillis = 0
  /** The size of the next commits. It halves after one that has timed out, and grows again with quick ones. */
  maxCommitBytes: number
  private runningCommits = 0
  private runningRounds = 0
  private roundBeganAt = -Infinity
  private lastRound = { at: 0, served: 0, isStuck: false }
  /** The latest one of each partition. The protocol repeats no other. */
  private readonly runningBatches: Array<Batch<V> | undefined> = []
  private readonly runningLoads = new Set<number>()
  /** The number of failed attempts of each batch. They may have written it. */
  private readonly failures = new WeakMap<Batch<V>, number>()
  /** By partition, the load that has begun and not ended. */
  private readonly loads = new Map<number, Load>()
  private readonly losses: Losses
  private readonly loaded = new Map<number, Pick<Inheritance, "jobs" | "notes">>()

  constructor(private readonly env: Dependencies, private readonly isHost: boolean, private readonly client: Client) {
    this.maxCommitBytes = env.store.maxCommitBytes
    this.losses = new Losses(env.tasks)
  }

  /**
   * A clock that runs like the monotonic one, and stands still while the store has been silent for `lostAfter`, or fails
   * commits. It never goes back, because the next owner continues from an age that was stored.
   */
  get served(): number {
    const { env: { settings, store, tasks }, lastRound } = this
    if (lastRound.isStuck) return lastRound.served
    return lastRound.served +
      Math.min(tasks.now() - lastRound.at, store.isExclusive === true ? Infinity : settings.lostAfter)
  }

  /** The seconds since the last round that the store has answered. */
  get silence(): number {
    return (this.env.tasks.now() - this.lastRound.at) / 1_000
  }

  get isCommitting(): boolean {
    return this.runningCommits > 0
  }

  get canCommit(): boolean {
    return this.runningCommits < maxCommits
  }

  get isInRound(): boolean {
    return this.runningRounds > 0
  }

  /** The partitions whose load or commit has failed, and is being repeated. */
  get failing(): ReadonlyArray<Owned<V>> {
    return this.client.state().owned.filter((one) => one !== undefined).filter((
      { epoch, inFlight, partition, phase }
    ) =>
      phase === "loading"
        ? this.loads.get(partition)?.epoch === epoch && this.loads.get(partition)!.isStuck
        : inFlight !== undefined && this.failures.has(inFlight.batch)
    )
  }

  /** Call it once for a partition that has been acquired. */
  inherit(partition: number): Inheritance {
    const rows = this.loaded.get(partition)!
    this.loaded.delete(partition)
    const isTakeover = this.losses.takeOrphan(partition)
    return { ...rows, isTakeover, isUnclean: isTakeover || this.losses.isRecent }
  }

  ask(request: StoreRequest<V>): void {
    switch (request._tag) {
      case "Commit":
        return this.commit(
          request.batches.filter((batch) =>
            this.runningBatches[batch.partition] !== batch && this.env.controls?.isStalled(batch.partition) !== true
          )
        )
      case "Load":
        return this.load(request.partition, request.epoch)
      case "Coordinate":
        return this.coordinate(request)
    }
  }

  private coordinate({ claims, round, writes }: StoreRequest<V> & { readonly _tag: "Coordinate" }): void {
    const { client, env: { membership, reads, store, tasks } } = this
    const state = client.state()
    const added = this.isHost ? [...membership.writes(state), ...this.losses.writes(state, claims)] : []
    const all = new Map<string, Write<V>>()
    for (const write of [...writes, ...added]) all.set(write.key, write)
    const lease = this.env.tenant?.beginRound()
    for (const key of lease?.deleted ?? []) all.set(key, note(key, undefined))
    if (lease?.written !== undefined) all.set(lease.written, note(lease.written, 1))
    const since = this.roundBeganAt
    this.roundBeganAt = tasks.now()
    this.runningRounds++
    tasks.run(store.coordinate([...all.values()], claims), (exit) => {
      const { round: latest, routes } = client.state()
      this.runningRounds--
      for (const [partition, { epoch }] of this.loads) {
        if (!this.isLoading(partition, epoch)) this.loads.delete(partition)
      }
      const isStuck = client.state().owned.some((one) =>
        one?.inFlight !== undefined && this.failures.has(one.inFlight.batch)
      )
      if (exit._tag === "Success") this.lastRound = { served: this.served, at: tasks.now(), isStuck }
      if (exit._tag === "Failure") {
        this.roundBeganAt = -Infinity
        reads.report(exit.cause)
      } else if (round === latest && this.env.lineage.admits(exit.value, routes)) {
        membership.observe(exit.value, since)
        this.losses.observe(membership.notes)
        if (lease !== undefined) this.showTenant(exit.value, lease.end)
        client.reply({ _tag: "View", round, view: exit.value })
      }
      client.onRoundEnd()
    })
  }

  /** A view of a server that may be a copy must not renew a lease. */
  private showTenant({ members, partitions }: View<V>, end: ReturnType<Tenant["beginRound"]>["end"]): void {
    const { membership, tasks, tenant, timelines: { rules } } = this.env
    if (rules.keepsApart || rules.problem !== undefined || rules.hasMadeWay) return
    tenant!.onHosts(membership.others.map(({ id }) => nodeOf(id)))
    tasks.guard(() => end({ routes: partitions, keys: members.map(([key]) => key) }))
  }

  private commit(batches: ReadonlyArray<Batch<V>>): void {
    if (batches.length === 0) return
    const { client, env: { capacity, reads, store, tasks } } = this
    const beganAt = tasks.now()
    this.commits++
    this.runningCommits++
    for (const batch of batches) this.runningBatches[batch.partition] = batch
    tasks.run(store.commit(batches, this.env.lineage.identity), (exit) => {
      const millis = tasks.now() - beganAt
      this.runningCommits--
      for (const batch of batches) {
        if (this.runningBatches[batch.partition] === batch) this.runningBatches[batch.partition] = undefined
      }
      client.onCommitEnd()
      if (exit._tag === "Failure") {
        for (const batch of batches) this.failures.set(batch, (this.failures.get(batch) ?? 0) + 1)
        if (millis >= slowMillis) this.shrink(batches)
        return reads.report(exit.cause)
      }
      this.commitMillis += (millis - this.commitMillis) / 8
      if (millis < slowMillis) {
        this.maxCommitBytes = Math.min(Math.ceil(1.1 * this.maxCommitBytes), store.maxCommitBytes)
      }
      const refused = batches.filter((_, i) => exit.value[i] === "Full")
      if (refused.length > 0) capacity.onRefusal(Math.min(...refused.map(sizeOf)))
      const results = batches.map((batch, i) => {
        const verdict = exit.value[i] === "Full" && this.failures.has(batch) ? "Fenced" : exit.value[i]!
        return { partition: batch.partition, epoch: batch.epoch, sequence: batch.sequence, verdict }
      })
      client.reply({ _tag: "Results", results })
    })
  }

  /** A batch cannot be split after it has left. So one that stays too large ends its epoch, and its steps run again. */
  private shrink(batches: ReadonlyArray<Batch<V>>): void {
    const bytes = batches.reduce((sum, batch) => sum + sizeOf(batch), 0)
    if (bytes <= minCommitBytes) return
    this.maxCommitBytes = Math.min(this.maxCommitBytes, Math.max(minCommitBytes, Math.floor(bytes / 2)))
    for (const batch of batches) {
      const inFlight = this.client.state().owned[batch.partition]?.inFlight
      const isStuck = inFlight?.batch === batch && inFlight.steps.length > 1 && this.failures.get(batch)! >= 2
      if (isStuck && sizeOf(batch) > this.maxCommitBytes) this.client.abort(batch.partition)
    }
  }

  private load(partition: number, epoch: number): void {
    if (this.runningLoads.has(partition)) return
    this.runningLoads.add(partition)
    const { client, env: { reads, store, tasks }, loads } = this
    const earlier = loads.get(partition)
    const load = earlier?.epoch === epoch ? earlier : new Load(partition, epoch)
    loads.set(partition, load)
    tasks.run(load.attempt(store), (exit) => {
      this.runningLoads.delete(partition)
      if (exit._tag === "Failure") {
        load.isStuck = true
        return reads.report(exit.cause)
      }
      loads.delete(partition)
      if (!this.isLoading(partition, epoch)) return
      const [rows, jobs, notes] = [new Array<Write<V>>(), new Array<readonly [string, V]>(), new Map<string, V>()]
      for (const row of exit.value) {
        if (row.table === "jobs") jobs.push([row.key, row.value])
        else if (row.table === "counters" && isNoteOfFeature(row.key)) notes.set(row.key, row.value)
        else rows.push(row)
      }
      this.loaded.set(partition, { jobs, notes })
      client.reply({ _tag: "Loaded", partition, epoch, rows })
    })
  }

  private isLoading(partition: number, epoch: number): boolean {
    const owned = this.client.state().owned[partition]
    return owned?.epoch === epoch && owned.phase === "loading"
  }
}
