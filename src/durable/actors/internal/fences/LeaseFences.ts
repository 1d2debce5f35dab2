/**
 * Refuses the calls of a virtual actor after its successor has called this host. Each such call names the lease of its
 * host (`virtual/internal/fencing.ts`), and this keeps the highest fence for each partition of virtual actors.
 *
 * Memory suffices. A call runs only in the epoch to which it was addressed, and does not leave again once its lease is lost.
 */
import { admits, type Fence, raised } from "../../../../core/internal/fence.js"
import type { Holder } from "../../../../services/internal/heldLocks.js"
import { type Actor, type Admission, type MailboxItem, refuse } from "../activation/types.js"
import type { Feature } from "../Feature.js"
import type { Delivery, Epoch } from "../partition/Epoch.js"
import type { Body } from "../rows/records.js"

const superseded = "the calling virtual actor has lost its lease, and its id may run at another host by now"

/** The changes that have no message, and so are not checked in a mailbox. */
const directChanges: ReadonlySet<Body["_tag"]> = new Set(["Operate", "Remove", "Discard"])

export class LeaseFences implements Feature {
  private readonly fences = new Map<string, Fence>()

  receiveFenced(epoch: Epoch, delivery: Delivery, { _tag }: Body, holder: Holder): boolean {
    this.fences.set(holder.service, raised(this.fences.get(holder.service), holder.fence))

    const isRefused = directChanges.has(_tag) && this.excludes(holder)
    if (isRefused) epoch.decline(delivery, "Unreachable", superseded)
    return isRefused
  }

  /** A message is checked last of all. So its key has shown that it is new, and no successor has passed it meanwhile. */
  admit(_: Actor, { call }: MailboxItem): Admission | undefined {
    return call?.holder !== undefined && this.excludes(call.holder) ? refuse("Unreachable", superseded) : undefined
  }

  private excludes({ service, session }: Holder): boolean {
    return !admits(this.fences.get(service), session)
  }
}
