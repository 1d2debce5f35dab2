/**
 * One store in memory that all nodes reach like a database. A request that has left its node takes effect whatever
 * becomes of that node. Until the healing, delays have a long tail, and a call that has failed may take effect later.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as NodeId from "../../../src/core/NodeId.js"
import { checkCommit } from "../../../src/durable/actors/internal/stores/arguments.js"
import { makeMemory } from "../../../src/durable/actors/internal/stores/memory.js"
import { serve } from "../../../src/durable/actors/internal/stores/server.js"
import {
  ActorStore,
  ActorStoreError,
  type ActorStoreService
} from "../../../src/durable/actors/internal/stores/types.js"
import type { Process } from "../../../src/lab/testing/internal/Process.js"
import { Network } from "../../../src/network/Network.js"
import type { Batch, Table } from "../../../src/protocols/durable-actors/Rows.js"
import { nodeOf } from "../../../src/protocols/durable-actors/Types.js"
import { LaggingReplicas } from "./LaggingReplicas.js"
import type { Stage } from "./Setting.js"

export const rareEvents = ["slow call of the store", "lost request", "lost reply", "late write", "fenced commit"]

export const decisions = { committed: "a batch has foreign writes", fenced: "a foreign epoch fences a batch" }

/** The size of a store that can fill. Ballast takes all but the room that a fault leaves. */
const maxBytes = 2_000_000

const broken = Exit.fail(new ActorStoreError({ detail: "the connection has ended" }))

/** Returns further delays for a call, in milliseconds. */
export type Lag = (kind: "commit" | "read") => readonly [ofRequest: number, ofReply: number]

/** What differs between the real stores. */
export interface Traits {
  /** Without them, transactions use the chain. "at times" changes back and forth, at each node at other moments. */
  readonly foreignWrites: "always" | "at times" | "never"
  readonly reads: "lagging" | "latest"
  /** Whether it keeps a log of its writes, so that it can return to a point in time. */
  readonly isArchived?: boolean
}

export class SharedStore {
  /** The nodes that cannot reach it. */
  readonly cutOff = new Set<string>()
  /** The nodes whose commits or reads it refuses, while their heartbeats arrive. */
  readonly refused = new Map<string, "commit" | "read">()
  /** When a process has learned that a batch does not fit. That ends the epoch of its partition, with all running jobs. */
  readonly overflows: Array<{ readonly process: Process; readonly partition: number; readonly at: number }> = []
  /** The number of failed calls that will still take effect. */
  lateWrites = 0
  /** The number of calls of all nodes. */
  calls = 0
  /** The longest usual delay of a request or a reply. */
  readonly usualMillis: number
  /** Called when a node sends a batch that decides a transaction, and when the store has judged it. */
  onDecision: ((moment: "judged" | "sent") => void) | undefined
  /** So many further batches that decide a transaction may lose one of their epochs. */
  expulsions = 0
  private replicas: LaggingReplicas | undefined
  private archive: LaggingReplicas | undefined
  private memory: ActorStoreService | undefined
  private readonly tail: number
  private readonly loss: number
  private readonly pageRows: number

  constructor(private readonly stage: Stage, private readonly lag?: Lag, readonly traits?: Traits) {
    const { allows, draws, setting: { tempo } } = stage
    this.usualMillis = draws.size(1, Math.min(50, tempo / 25))
    this.tail = allows("slow store") ? draws.pick([0.01, 0.03, 0.1]) : 0
    this.loss = allows("failing store") ? draws.pick([0.01, 0.05, 0.15]) : 0
    this.pageRows = allows("tiny pages") ? draws.between(1, 3) : Infinity
  }

  /** The store as one process reaches it. */
  layer(process: Process): Layer.Layer<ActorStore, unknown, Network> {
    const { allows, now, setting: { maxCommitBytes, partitions, remote }, violation } = this.stage
    return Layer.effect(
      ActorStore,
      Effect.gen({ self: this }, function*() {
        const own = { node: NodeId.make(process.name), network: yield* Network, partitions, maxCommitBytes }
        const limit = allows("full store") ? maxBytes : undefined
        const made = yield* makeMemory({ ...own, maxBytes: limit, maxCommitBytes: 2 * maxBytes })
        const memory = this.memory ?? this.adopt(made)
        const { replicas } = this
        const readable = replicas?.at(process.name) ?? memory
        const writing = <A>(kind: "commit" | "coordinate", request: () => Effect.Effect<A, ActorStoreError>) =>
          replicas === undefined ? this.call(process, kind, request) : Effect.suspend(() => {
            let visible = replicas.position
            const answer = this.call(process, kind, () => {
              const before = replicas.position
              return Effect.tap(request(), () => Effect.sync(() => {
                if (replicas.position > before) visible = replicas.position
              }))
            })
            return Effect.tap(answer, () => Effect.sync(() => replicas.at(process.name, visible)))
          })
        const scanOf = ({ scan }: Pick<ActorStoreService, "scan">): ActorStoreService["scan"] => (ranges) =>
          this.call(
            process,
            "read",
            () => scan(ranges.map((range) => ({ ...range, limit: Math.min(range.limit, this.pageRows) })))
          )
        const store: ActorStoreService = {
          ...memory,
          ...own,
          readsLatest: this.traits?.reads === "latest",
          takesForeignWrites: () => this.takesForeignWrites(process.name),
          coordinate: (...given) => writing("coordinate", () => memory.coordinate(...given)),
          commit: (batches) => {
            const refusal = checkCommit(own, batches)
            if (refusal !== undefined) violation("commits are valid", Effect.runSync(Effect.flip(refusal)).detail)
            const decides = batches.some(({ foreign }) => foreign !== undefined)
            const expulsion = this.drawExpulsion(batches)
            if (expulsion?.isEarly === true) expulsion.run()
            if (decides) this.onDecision?.("sent")
            const answer = writing("commit", () =>
              Effect.tap(memory.commit(batches), (verdicts) => Effect.sync(() => {
                if (verdicts.includes("Fenced")) this.stage.count("fenced commit")
                for (const [i, { epoch, foreign, partition }] of batches.entries()) {
                  if (foreign === undefined) continue
                  if (verdicts[i] === "Committed") this.stage.count(decisions.committed)
                  if (verdicts[i] === "Fenced" && this.epochs[partition] === epoch) this.stage.count(decisions.fenced)
                }
                if (decides) this.onDecision?.("judged")
                if (expulsion?.isEarly === false) expulsion.run()
              })))
            if (expulsion?.isEarly === false) {
              return Effect.andThen(answer, Effect.delay(broken, this.stage.setting.tempo))
            }
            return Effect.tap(answer, (verdicts) => Effect.sync(() => {
              for (const [i, { partition }] of batches.entries()) {
                if (verdicts[i] === "Full") this.overflows.push({ process, partition, at: now() })
              }
            }))
          },
          get: (keys) => this.call(process, "read", () => readable.get(keys)),
          scan: scanOf(readable),
          snapshot: (level) =>
            Effect.andThen(
              this.call(process, "read", () => Effect.void),
              Effect.map(memory.snapshot(level), (snapshot) => ({ ...snapshot, scan: scanOf(snapshot) }))
            )
        }
        if (remote.length > 0) yield* serve(store)
        return store
      })
    )
  }

  private adopt(empty: ActorStoreService): ActorStoreService {
    if (this.traits?.isArchived === true) this.archive = new LaggingReplicas(empty)
    const memory = this.archive?.primary ?? empty
    if (this.traits?.reads === "lagging") this.replicas = new LaggingReplicas(memory)
    return this.memory = this.replicas?.primary ?? memory
  }

  /** Ends the epoch of the coordinator or of a part: before the batch arrives, or after that, while its verdict gets lost. */
  private drawExpulsion(batches: ReadonlyArray<Batch<Uint8Array>>) {
    const { draws, tell } = this.stage
    const batch = batches.find(({ foreign }) => foreign !== undefined)
    if (batch === undefined || this.expulsions === 0 || draws.chance(0.4)) return undefined
    this.expulsions--
    const { epoch, partition } = draws.pick([batch, ...batch.foreign!])
    const run = (): void => {
      tell(`the store ends the epoch ${epoch} of partition ${partition}`)
      this.look((memory) => memory.coordinate([], [{ partition, epoch, owner: "" }]))
    }
    return { isEarly: draws.chance(0.35), run }
  }

  private takesForeignWrites(node: string): boolean {
    const { now, setting: { hosts, tempo } } = this.stage
    const when = this.traits?.foreignWrites
    return when === "at times" ? (now() / tempo + hosts.indexOf(node)) % 7 >= 3 : when !== "never"
  }

  private call<A>(
    process: Process,
    kind: "commit" | "coordinate" | "read",
    request: () => Effect.Effect<A, ActorStoreError>
  ) {
    const { after, count, draws, isHealed, setting: { tempo } } = this.stage
    return Effect.callback<A, ActorStoreError>((resume) => {
      this.calls++
      const [ofRequest, ofReply] = (kind === "coordinate" ? undefined : this.lag?.(kind)) ?? [0, 0]
      const reply = (exit: Exit.Exit<A, ActorStoreError>) =>
        after(this.delay() + ofReply, () => process.enter(() => resume(exit)))
      const arrive = (): void => {
        if (this.cutOff.has(process.name) || this.refused.get(process.name) === kind) return reply(broken)
        if (isHealed() || !draws.chance(this.loss)) return reply(Effect.runSyncExit(request()))
        const fate = kind !== "read" ? draws.pick(["lost request", "lost reply", "late write"]) : "lost request"
        count(fate)
        reply(broken)
        if (fate === "lost reply") Effect.runSyncExit(request())
        if (fate !== "late write") return
        this.lateWrites++
        after(draws.size(tempo / 20, 12 * tempo), () => {
          this.lateWrites--
          Effect.runSyncExit(request())
        })
      }
      if (process.state !== "ended") process.emit(() => after(this.delay() + ofRequest, arrive))
    })
  }

  private delay(): number {
    const { count, draws, isHealed, setting: { tempo } } = this.stage
    if (isHealed() || !draws.chance(this.tail)) return draws.between(0, this.usualMillis)
    count("slow call of the store")
    return draws.size(this.usualMillis, 6 * tempo)
  }

  /** Makes the store full at this size, or gives all of its room back. */
  limit(bytes: number | undefined): void {
    const value = bytes === undefined ? undefined : new Uint8Array(maxBytes - bytes)
    this.look((memory) => memory.coordinate([{ table: "schemas", key: "~ballast", value }], []))
  }

  /** Gives the nodes that start from now on a new store, which `fill` fills. */
  replace<E>(fill: Effect.Effect<void, E, ActorStore>): Effect.Effect<void, E | ActorStoreError> {
    return Effect.gen({ self: this }, function*() {
      const memory = this.adopt(yield* makeMemory(this.memory!)) // a node has started
      yield* Effect.provideService(fill, ActorStore, memory)
      this.limit(undefined)
    })
  }

  /** Marks this point in time, which needs the trait `isArchived`. The result gives it to the nodes that start from then on. */
  backUp(): () => void {
    const archive = this.archive!
    const { position } = archive
    return () => Effect.runSync(this.replace(Effect.map(ActorStore, (store) => archive.replay(store, 0, position))))
  }

  keysOf(table: Table): ReadonlyArray<string> {
    return this.rowsOf(table).map(([key]) => key)
  }

  /** Returns the rows of a table, in all partitions. */
  rowsOf(table: Table): ReadonlyArray<readonly [key: string, value: Uint8Array]> {
    return this.partitionsOf(table).flat()
  }

  /** Returns the rows of a table, for each partition. */
  partitionsOf(table: Table): ReadonlyArray<ReadonlyArray<readonly [key: string, value: Uint8Array]>> {
    const ranges = Array.from(
      { length: this.stage.setting.partitions },
      (_, partition) => ({ table, partition, after: "", before: undefined, limit: 10_000 })
    )
    return this.look((memory) => memory.scan(ranges))?.map(({ rows }) => rows) ?? []
  }

  /** The rows of the hosts, and their shared numbers. */
  get members(): ReadonlyArray<readonly [key: string, value: Uint8Array]> {
    return this.look((memory) => memory.coordinate([], []))?.members ?? []
  }

  /** The epoch of each partition. */
  get epochs(): ReadonlyArray<number> {
    return this.look((memory) => memory.coordinate([], []))?.partitions.map(({ epoch }) => epoch) ?? []
  }

  /** The node that owns each partition. */
  get owners(): ReadonlyArray<string> {
    return this.look((memory) => memory.coordinate([], []))?.partitions.map(({ owner }) => nodeOf(owner)) ?? []
  }

  private look<A>(f: (memory: ActorStoreService) => Effect.Effect<A, ActorStoreError>): A | undefined {
    return this.memory && Effect.runSync(f(this.memory))
  }
}
