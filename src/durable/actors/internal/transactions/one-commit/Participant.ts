/** One partition, as the coordinators of transactions see it. */
import type { Host } from "../../Feature.js"
import type { Principal } from "../../hosts/Driver.js"
import type { Epoch } from "../../partition/Epoch.js"
import type { PartOwner, StepPart } from "../../step/Draft.js"
import { Locks } from "./Locks.js"
import type { Reply, Request } from "./messages.js"
import { VotingItem } from "./VotingItem.js"

export class Participant {
  readonly locks: Locks
  /** The parts that have not answered. */
  readonly items = new Set<VotingItem>()

  constructor(readonly host: Host, readonly feature: PartOwner<StepPart>, readonly epoch: Epoch) {
    this.locks = new Locks(host, epoch)
    epoch.onClose.add(() => this.items.forEach((item) => item.reply({ _tag: "Lost" })))
  }

  get isBusy(): boolean {
    return this.items.size > 0 || this.locks.hasUndecided
  }

  handle(request: Request, principal: Principal, onReply: (reply: Reply) => void): void {
    const { epoch } = this
    // the epoch that it waits for is ending, and the request then goes to the next one
    if (request._tag === "AwaitEpoch") return epoch.epoch > request.after ? onReply({ _tag: "Done" }) : undefined
    if (request._tag === "Unlock") return this.locks.unlock(request, () => onReply({ _tag: "Done" }))
    if (!epoch.isOpen || (request._tag === "Decide" && request.epoch !== epoch.epoch)) return onReply({ _tag: "Lost" })
    const item = new VotingItem(this, request, principal, onReply)
    this.items.add(item)
    item.offer(this.host)
  }

  /** Its actors stop, so a part that has no step yet will get none. */
  drain(): void {
    for (const item of this.items) if (!item.hasStep) item.onMoved()
  }
}
