/** The handovers of a node. `Handover` decides when a partition moves, and which of its actors are served until then. */
import type { Epoch } from "../partition/Epoch.js"
import { perhaps } from "../step/Origin.js"
import type { Activation } from "./Activation.js"
import { Handover, type Mover, type Moving } from "./Handover.js"

export class Handovers {
  private readonly all = new Map<Epoch, Handover>()
  /** The one of all partitions, if the node stops and no other host can take over. */
  private last: Handover | undefined = undefined

  constructor(private readonly mover: Mover) {}

  begin(partition: Moving): void {
    const { mover } = this
    const { epoch } = partition
    const handover = mover.env.driver.hasSuccessor ? new Handover(mover) : this.last ??= new Handover(mover)
    handover.partitions.add(partition)
    this.all.set(epoch, handover)
    epoch.handover = handover
    epoch.onClose.add(() => {
      this.all.delete(epoch)
      handover.delete(partition)
      if (handover === this.last && handover.partitions.size === 0) this.last = undefined // its timer has ended
    })
    for (const feature of mover.features) feature.onHandover?.(epoch)
    handover.poke()
  }

  /** Call it when the handler of a message begins. */
  onBegin(actor: Activation, tag: string): void {
    if (actor.epoch.handover !== undefined) this.all.get(actor.epoch)?.onBegin(actor, tag)
  }

  /** Call it when a handler or a finalizer of this epoch has ended. */
  poke(epoch: Epoch): void {
    if (epoch.handover !== undefined) this.all.get(epoch)?.poke()
  }

  /** True if an idle actor may begin its next item. */
  admits(actor: Activation): boolean {
    const handover = actor.epoch.handover && this.all.get(actor.epoch)
    if (handover === undefined) return true
    const waiting = [...actor.waiters.blocked()]
    return handover.admits(actor, waiting.length > 0) || (waiting.length > 0 && this.delaysAny(waiting))
  }

  /**
   * True if a handover waits for one of these steps. Their calls pass a closed gate, since the handover would otherwise wait for
   * itself. Those of other steps wait for the window to end, or a steady flow of them would keep the partition busy.
   */
  private delaysAny(steps: ReadonlyArray<string>): boolean {
    const names = new Set(steps.map((name) => name.endsWith(perhaps) ? name.slice(0, -perhaps.length) : name))
    return [...new Set(this.all.values())].some(({ busy }) => busy.some(({ runId = "" }) => names.has(runId)))
  }
}
