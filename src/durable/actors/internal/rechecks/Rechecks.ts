/**
 * Passes requests to check access again from any node to all gateways. They meet at the owner of one partition.
 *
 * It is soft state: nothing is stored, and a request that is lost with its owner is made up for by the periodic check of each
 * stream. The other side is `durable/gateway/internal/server/Doubts.ts`.
 */
import type { Feature, RequestHandlers } from "../Feature.js"
import type { Epoch } from "../partition/Epoch.js"
import { Ring } from "./Ring.js"

export class Rechecks implements Feature {
  private ring: Ring | undefined = undefined

  readonly requests: RequestHandlers = {
    Recheck: ({ epoch }, delivery, { actor }) => {
      if (epoch.status !== "serving") return
      this.ringOf(epoch).add(actor)
      epoch.reply(delivery, { _tag: "Done" })
    },
    AwaitRechecks: ({ epoch }, delivery, body) => {
      if (epoch.status === "serving") this.ringOf(epoch).poll(delivery, body)
    }
  }

  tick(): number {
    return this.ring?.expire() ?? Infinity
  }

  /** The polls of a closed epoch need no answer, because their gateways turn to the next owner by themselves. */
  private ringOf(epoch: Epoch): Ring {
    if (this.ring !== undefined) return this.ring
    epoch.onClose.add(() => {
      this.ring = undefined
    })
    return this.ring = new Ring(epoch)
  }
}
