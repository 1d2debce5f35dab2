/** The disk of a simulated node: a memory disk whose syncs take time, behind `DiskFaults`. */
import * as Effect from "effect/Effect"
import type { Choice } from "../../../../core/Choice.js"
import type { NodeId } from "../../../../core/NodeId.js"
import * as DiskFaults from "../../../../storage/DiskFaults.js"
import * as MemoryDisk from "../../../../storage/MemoryDisk.js"
import type { Journal, StorageService } from "../../../../storage/Storage.js"
import { delayAt, type Speed } from "../mixed/speeds.js"
import type { Process } from "../Process.js"
import type { Simulation } from "../Simulator.js"
import { StateDisk, type StateDiskOptions } from "../states/StateDisk.js"
import type { Options } from "./types.js"

/** How many of the unsynced frames of a journal can survive a kill. */
const survivors = [0, 1, 2, Number.POSITIVE_INFINITY]

/** The options of a cluster, with those of its states on disk, which are not public. */
export interface DiskOptions extends Options {
  readonly states?: StateDiskOptions | undefined
}

export type Damage = "row" | "page" | "journal"

export class Disk {
  readonly storage: StorageService
  private readonly faults: DiskFaults.FaultControl
  /** The process that uses the disk. Without one, the test may use it. */
  user: Process | undefined
  states: StateDisk
  /** The time at which all syncs of journals that have begun are complete. */
  busyUntil = 0
  /** The number of syncs of journals that have begun. */
  syncs = 0
  private memory: MemoryDisk.MemoryDisk
  /** The node ids under which journals were opened. */
  private readonly ids = new Set<NodeId>()
  private stalledUntil = 0
  private delay: DiskFaults.Faults["delay"]

  constructor(
    private readonly simulation: Simulation,
    private readonly options: DiskOptions,
    private readonly choice: Choice,
    private readonly speed: Speed
  ) {
    this.memory = this.blank()
    this.states = this.blankStates()
    const open: StorageService["open"] = (options) =>
      Effect.suspend(() => {
        const { user } = this
        this.ids.add(options.node)
        return Effect.map(this.memory.storage.open(options), (journal): Journal => ({
          ...journal,
          unsafeAppend: (frame, done) => journal.unsafeAppend(frame, (error) => user?.state !== "ended" && done(error))
        }))
      })
    const { control, decorated } = DiskFaults.make({ limits: this.memory.storage.limits, open }, { choice })
    const journals: StorageService["journals"] = (node, except) => this.memory.storage.journals!(node, except)
    this.storage = {
      ...decorated,
      journals,
      open: (options) => Effect.suspend(() => this.states.under(decorated).open(options)),
      openUnchanged: (options) => Effect.suspend(() => this.states.under({ open }).open(options))
    }
    this.faults = control
    simulation.atEnd(() => {
      const { failedJournals, failedOpens } = Effect.runSync(control.stats)
      if (failedJournals + failedOpens > 0) simulation.faults.add("failing-disk")
    })
  }

  private blank(): MemoryDisk.MemoryDisk {
    return MemoryDisk.make(this.memoryOptions())
  }

  private memoryOptions(): MemoryDisk.Options {
    const { choice, options: { disks, maxSyncMillis = 3 } } = this
    return {
      ...disks,
      sync: (sync) => {
        this.syncs++
        const { user } = this
        const { search } = this.simulation
        // a search fires no timer while a delivery is pending, so every sync would come last
        if (search !== undefined && user !== undefined && this.delay === undefined) {
          return search.transmit(`the disk of ${user.name}`, "sync", () => user.enter(sync))
        }
        if (this.delay !== undefined) this.simulation.faults.add("slow-disk")
        const { max, min } = this.delay ?? { min: 0, max: maxSyncMillis }
        const spread = Math.floor(max - min)
        const extra = delayAt(this.speed, { min: 0, max: spread }) ?? choice.below(1 + spread, "sync")
        const millis = this.stallMillis + Math.ceil(min) + extra
        if (user !== undefined) this.simulation.moments.add("write", user.name)
        this.busyUntil = Math.max(this.busyUntil, this.simulation.timers.now + millis)
        this.simulation.timers.after(millis, () => user === undefined ? sync() : user.enter(sync))
      }
    }
  }

  private blankStates(): StateDisk {
    const { maxSyncMillis = 3, states } = this.options
    return new StateDisk(this.choice.fork("states"), {
      delayMillis: maxSyncMillis,
      stallMillis: () => this.stallMillis,
      onFailure: () => this.simulation.faults.add("failing-disk"),
      ...states
    })
  }

  /** No sync that begins within this time ends before it is over. */
  stall(millis: number): void {
    this.stalledUntil = this.simulation.timers.now + millis
  }

  private get stallMillis(): number {
    return Math.max(0, this.stalledUntil - this.simulation.timers.now)
  }

  /** A failure that is certain also affects the states on disk. */
  setFaults({ delay, ...faults }: DiskFaults.Faults): void {
    this.delay = delay // `DiskFaults` would delay only the acknowledgement, and no kill would lose the frame
    const { code, probability = 1 } = faults.failure ?? {}
    Effect.runSync(this.faults.setFaults(faults))
    this.states.failure = code === undefined || probability < 1 ? undefined : code === "EROFS" ? "EIO" : code
  }

  /** Closes the open journals. The seed decides which unsynced writes survive. */
  crash(): void {
    const { choice } = this
    this.user = undefined
    this.states.crash()
    for (const id of this.ids) {
      this.memory.crash(id, survivors[choice.below(survivors.length, "frames")], () => choice.below(2, "page") === 1)
    }
  }

  wipe(): void {
    this.memory = this.blank()
    this.states = Object.assign(this.blankStates(), { failure: this.states.failure })
    this.ids.clear()
  }

  /** Gives a blank disk a copy of what is durable on another. */
  cloneFrom(original: Disk): void {
    this.memory = original.memory.clone(this.memoryOptions())
    this.states.cloneFrom(original.states)
    for (const id of original.ids) this.ids.add(id)
  }

  /** Copies the disk at one moment. Each function puts a part of the copy back, while the node is down. */
  copy(): { readonly journals: () => void; readonly states: () => void } {
    const { memory, states } = this
    const [putJournals, putStates] = [memory.copy(), states.copy()]
    return {
      journals: () => {
        this.memory = memory // also after a wipe
        putJournals()
      },
      states: () => {
        this.states = Object.assign(states, { failure: this.states.failure })
        putStates()
      }
    }
  }

  /** Returns what was damaged, or undefined if the disk is empty. */
  damage(): Damage | undefined {
    if (this.states.damage()) return "row"
    const id = [...this.ids][this.choice.below(this.ids.size, "journal")]
    return id === undefined ? undefined : this.memory.damage(id, this.choice)
  }
}
