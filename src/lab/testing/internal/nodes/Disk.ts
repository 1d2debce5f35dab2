/** The disk of a simulated node: a memory disk whose syncs take time, behind `DiskFaults`. */
import * as Effect from "effect/Effect"
import type { Choice } from "../../../../core/Choice.js"
import type { NodeId } from "../../../../core/NodeId.js"
import * as DiskFaults from "../../../../storage/DiskFaults.js"
import * as MemoryDisk from "../../../../storage/MemoryDisk.js"
import type { Journal, StorageService } from "../../../../storage/Storage.js"
import type { Process } from "../Process.js"
import type { Timers } from "../Timers.js"
import type { Options } from "./types.js"

/** How many of the unsynced frames of a journal can survive a kill. */
const survivors = [0, 1, 2, Number.POSITIVE_INFINITY]

export class Disk {
  readonly storage: StorageService
  readonly faults: DiskFaults.FaultControl
  /** The process that uses the disk. Without one, the test may use it. */
  user: Process | undefined
  private memory: MemoryDisk.MemoryDisk
  /** The node ids under which journals were opened. */
  private readonly ids = new Set<NodeId>()

  constructor(private readonly timers: Timers, private readonly options: Options, private readonly choice: Choice) {
    this.memory = this.blank()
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
    this.storage = decorated
    this.faults = control
  }

  private blank(): MemoryDisk.MemoryDisk {
    const { choice, options: { disks, maxSyncMillis = 3 } } = this
    return MemoryDisk.make({
      ...disks,
      sync: (sync) => {
        const { user } = this
        this.timers.after(choice.below(1 + maxSyncMillis, "sync"), () => user === undefined ? sync() : user.enter(sync))
      }
    })
  }

  /** Closes the open journals. The seed decides which unsynced writes survive. */
  crash(): void {
    const { choice } = this
    this.user = undefined
    for (const id of this.ids) {
      this.memory.crash(id, survivors[choice.below(survivors.length, "frames")], () => choice.below(2, "page") === 1)
    }
  }

  wipe(): void {
    this.memory = this.blank()
    this.ids.clear()
  }

  /** Returns what was damaged, or undefined if the disk is empty. */
  damage(): "page" | "journal" | undefined {
    const id = [...this.ids][this.choice.below(this.ids.size, "journal")]
    return id === undefined ? undefined : this.memory.damage(id, this.choice)
  }
}
