/**
 * Passes requests to check access again from any node to all gateways. They meet at the owner of one partition.
 *
 * The owner keeps them in memory, and stores only that there has been one, in the row `~rechecked` of `counters`. A later owner
 * then lets each gateway check all its streams, so no recheck is lost. The other side is `durable/gateway/internal/server/Doubts.ts`.
 */
import type { Feature, RequestHandlers } from "../Feature.js"
import type { Epoch } from "../partition/Epoch.js"
import { markRow } from "../rows/records.js"
import { onAdmission } from "./admissions.js"
import { Ring } from "./Ring.js"

const markKey = "~rechecked"

export class Rechecks implements Feature {
  private ring: Ring | undefined = undefined

  readonly requests: RequestHandlers = {
    Recheck: ({ epoch }, delivery, { actor }) => {
      if (epoch.status !== "serving") return
      const ring = this.ringOf(epoch)
      const mark = { table: "counters", key: markKey, value: markRow.encode({}) } as const
      // an owner that has been replaced cannot commit the step
      epoch.step({ delivery, writes: ring.hasHadAny ? [] : [mark] })
      ring.add(actor)
    },
    AwaitRechecks: ({ epoch }, delivery, body) => {
      if (epoch.status === "serving") this.ringOf(epoch).poll(delivery, body)
    },
    Admission: onAdmission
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
    return this.ring = new Ring(epoch, epoch.inheritance.notes.has(markKey))
  }
}
