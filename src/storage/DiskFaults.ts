/**
 * Simulates disk faults: disks that fail, fill up, slow down or hang. It decorates any `Storage`, in memory or on real
 * files, and provides the same tag, together with `DiskFaults` to change the faults at run time.
 *
 * After a failure the journal behaves as `Storage` specifies. Every frame that was not acknowledged gets the error, and
 * the journal stays failed. Whether these frames exist at the next open is undefined. After ENOSPC, EDQUOT and EROFS
 * the failed frame does not, and after EIO the `Choice` decides. When the fault is over, open the journal again.
 *
 * Delays use the Clock and keep the order of acknowledgements. Each node and kind of fault has its own stream of the
 * `Choice`, where 0 is benign.
 *
 * An unknown or invalid setting is a `RangeError`: `layer` and `make` throw it, and the effects die with it.
 *
 * Non-goals: crashes that lose unsynced data (see `MemoryDisk.crash`); damage to synced data.
 *
 * @since 0.1.0
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Random from "effect/Random"
import * as Choice from "../core/Choice.js"
import * as Rules from "../core/internal/faultSettings.js"
import type { NodeId } from "../core/NodeId.js"
import { settlingClock } from "../fibers/testClock.js"
import { faultyJournal } from "./internal/faultyJournal.js"
import { Storage, type StorageService } from "./Storage.js"
import { StorageFailed } from "./StorageError.js"

/**
 * The error codes of a failing disk: the disk or the quota is full, an input or output error (which includes a failed
 * fsync), or a file system that became read-only.
 *
 * @since 0.1.0
 * @category models
 */
export type FailureCode = "ENOSPC" | "EDQUOT" | "EIO" | "EROFS"

/**
 * The faults of one disk. A missing fault never occurs.
 *
 * @since 0.1.0
 * @category models
 */
export interface Faults {
  /** Makes opens, appends and checkpoints fail, each with `probability` in [0, 1]. Defaults to always. */
  readonly failure?: { readonly code: FailureCode; readonly probability?: number | undefined } | undefined
  /** Delays acknowledgements, in milliseconds. The delay is drawn uniformly from min to max. */
  readonly delay?: { readonly min: number; readonly max: number } | undefined
}

/**
 * The initial faults and the source of randomness.
 *
 * @since 0.1.0
 * @category models
 */
export interface Plan {
  /**
   * Each build with the same seed draws the same faults. Without `seed` and `choice`, a seed is drawn, and logged when
   * random faults begin.
   *
   * @since 0.5.0
   */
  readonly seed?: number | undefined
  /**
   * The source of all random decisions, in place of `seed`. Each build starts a `Choice.random` from its seed.
   * With `Choice.benign`, only certain failures occur, and delays are minimal.
   */
  readonly choice?: Choice.Choice | undefined
  /** The faults of every node without faults of its own. */
  readonly faults?: Faults | undefined
}

/**
 * Counts of faults since the layer was built.
 *
 * @since 0.1.0
 * @category models
 */
export interface FaultStats {
  /** Number of journals that failed. Each fails at most once. */
  readonly failedJournals: number
  readonly failedOpens: number
  /** Number of acknowledgements that were delayed. */
  readonly delayed: number
}

/**
 * Changes the faults at run time. A change takes effect with the next operation.
 *
 * @since 0.1.0
 * @category models
 */
export interface FaultControl {
  readonly setFaults: (faults: Faults) => Effect.Effect<void>
  /** Replaces the faults of one node's disk. */
  readonly setNode: (node: NodeId, faults: Faults) => Effect.Effect<void>
  /** Makes the disk hang: nothing is acknowledged until `release` or `heal`. */
  readonly stall: (node: NodeId) => Effect.Effect<void>
  readonly release: (node: NodeId) => Effect.Effect<void>
  /** Ends all faults and stalls. A failed journal stays failed. */
  readonly heal: Effect.Effect<void>
  readonly stats: Effect.Effect<FaultStats>
}

/**
 * The service that changes the faults of running disks.
 *
 * @since 0.1.0
 * @category tags
 */
export class DiskFaults extends Context.Service<DiskFaults, FaultControl>()("synod/DiskFaults") {}

/**
 * Adds faults to the storage that it requires.
 *
 * @example
 * ```ts
 * import { Effect, Layer } from "effect"
 * import { DiskFaults, NodeId, Storage } from "synod"
 *
 * const program = Effect.gen(function*() {
 *   const faults = yield* DiskFaults.DiskFaults
 *   yield* faults.setNode(NodeId.make("a"), { failure: { code: "ENOSPC" } }) // the disk of node a is full
 *   yield* Effect.sleep("5 seconds")
 *   yield* faults.heal
 * })
 * program.pipe(Effect.provide(Layer.provide(DiskFaults.layer(), Storage.layerFile({ directory: "data" }))))
 * ```
 *
 * @since 0.1.0
 * @category layers
 */
export const layer = (plan: Plan = {}): Layer.Layer<Storage | DiskFaults, never, Storage> => {
  Rules.checked("DiskFaults", "plan", planRule, plan)
  return Layer.effectContext(Effect.map(Storage, (storage) => {
    const { control, decorated } = make(storage, plan)
    return Context.make(Storage, decorated).pipe(Context.add(DiskFaults, control))
  }))
}

/**
 * Adds faults to a storage service. Returns the service and its control, without layers.
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = (
  storage: StorageService,
  plan: Plan = {}
): { readonly decorated: StorageService; readonly control: FaultControl } => {
  const stats = { failedJournals: 0, failedOpens: 0, delayed: 0 }
  const choice = Rules.choiceOf(Rules.checked("DiskFaults", "plan", planRule, plan))
  let source = choice ?? Choice.benign
  let isSeeded = choice !== undefined
  const disks = new Map<NodeId, Disk>()
  let common: Faults = plan.faults ?? {}
  const diskOf = (node: NodeId): Disk => {
    const known = disks.get(node)
    if (known !== undefined) return known
    const disk = new Disk(node, source, stats, () => common)
    disks.set(node, disk)
    return disk
  }

  const seeded = (faults: Faults) =>
    Effect.suspend(() => {
      if (isSeeded || !isDrawn(faults)) return Effect.void
      isSeeded = true
      return Effect.flatMap(Random.nextIntBetween(0, 2 ** 32, { halfOpen: true }), (seed) => {
        source = Choice.random(seed)
        for (const disk of disks.values()) disk.draw(source)
        return Effect.logInfo(Choice.seedLine("DiskFaults", seed))
      })
    })

  const open: StorageService["open"] = (options) =>
    Effect.flatMap(seeded(common), () => {
      const disk = diskOf(options.node)
      const failure = disk.failure("the opening")
      if (failure !== undefined) {
        stats.failedOpens++
        return Effect.fail(failure)
      }
      return Effect.gen(function*() {
        const clock = yield* settlingClock
        const below = yield* storage.open(options)
        return yield* faultyJournal(
          below,
          disk,
          (millis) => Effect.sleep(millis).pipe(Effect.provideService(Clock.Clock, clock))
        )
      })
    })

  return {
    decorated: { ...storage, open, openUnchanged: storage.openUnchanged ?? storage.open },
    control: {
      setFaults: (faults) =>
        Effect.map(Effect.flatMap(valid("setFaults", faults), seeded), () => {
          common = faults
        }),
      setNode: (node, faults) =>
        Effect.map(Effect.flatMap(valid("setNode", faults), seeded), () => {
          diskOf(node).own = faults
        }),
      stall: (node) =>
        Effect.sync(() => {
          diskOf(node).isStalled = true
        }),
      release: (node) => Effect.sync(() => diskOf(node).release()),
      heal: Effect.sync(() => {
        common = {}
        for (const disk of disks.values()) {
          disk.own = undefined
          disk.release()
        }
      }),
      stats: Effect.sync(() => ({ ...stats }))
    }
  }
}

const faultsRule = Rules.struct({
  failure: Rules.optional(Rules.struct({
    code: Rules.oneOf("ENOSPC", "EDQUOT", "EIO", "EROFS"),
    probability: Rules.optional(Rules.probability)
  })),
  delay: Rules.optional(Rules.struct({ min: Rules.millis, max: Rules.millis }, ["min", "max"]))
})

const planRule = Rules.plan({ faults: Rules.optional(faultsRule) })

const valid = (call: string, faults: Faults): Effect.Effect<Faults> =>
  Effect.sync(() => Rules.checked(`DiskFaults.${call}`, "faults", faultsRule, faults))

/** Whether these faults involve randomness. */
const isDrawn = ({ delay, failure }: Faults): boolean =>
  (failure !== undefined && (failure.probability ?? 1) < 1) ||
  (delay !== undefined && delay.max > delay.min)

/** The disk of one node: its current faults, and its streams of random decisions. */
class Disk {
  own: Faults | undefined
  isStalled = false
  /** Called when a stall ends. */
  onRelease: () => void = () => {}
  private failing!: Choice.Choice
  private surviving!: Choice.Choice
  private delaying!: Choice.Choice

  constructor(
    private readonly node: NodeId,
    choice: Choice.Choice,
    readonly stats: { failedJournals: number; failedOpens: number; delayed: number },
    private readonly common: () => Faults
  ) {
    this.draw(choice)
  }

  draw(choice: Choice.Choice): void {
    const own = choice.fork("disk").fork(this.node)
    this.failing = own.fork("failure")
    this.surviving = own.fork("survival")
    this.delaying = own.fork("delay")
  }

  /** Returns the failure of this operation, or undefined. */
  failure(operation: string): StorageFailed | undefined {
    const { failure } = this.own ?? this.common()
    if (failure === undefined) return undefined
    const { code, probability = 1 } = failure
    if (!Choice.happens(this.failing, probability, "fail")) return undefined
    return new StorageFailed({ operation, file: `faulty:${this.node}`, code, cause: new Error(`${code}: injected`) })
  }

  /** Whether the failed frame reached the disk anyway. */
  survives(failure: StorageFailed): boolean {
    return failure.code === "EIO" && this.surviving.below(2, "survives") === 1
  }

  delay(): number {
    const { delay } = this.own ?? this.common()
    if (delay === undefined) return 0
    const { max, min } = delay
    return max <= min ? min : min + this.delaying.below(Math.floor(max - min) + 1, "millis")
  }

  release(): void {
    this.isStalled = false
    this.onRelease()
  }
}
