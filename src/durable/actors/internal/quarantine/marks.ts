/** The stored mark of a suspect. */
import type { Epoch } from "../partition/Epoch.js"
import { suspectRow } from "../rows/records.js"
import { readable } from "../stores/listings.js"

/** What the earlier runs of a job have shown. */
export interface Evidence {
  /** The size of the group in which it was on trial when its host was lost, or 0. */
  readonly group: number
  /** How long it has run before a loss. Each level doubles the time. */
  readonly level: number
  readonly isHealthy: boolean
}

export interface Suspect {
  readonly epoch: Epoch
  readonly key: string
  /** `new` has its first mark. `inherited` had one at the takeover, and has not asked to run. */
  status: "new" | "inherited" | "queued" | "admitted" | "cleared"
  losses: number
  readonly timeouts: number
  evidence?: Evidence | undefined
  /** The ticket of the first mark. */
  readonly ticket: number
  /** Whether its message has come in this epoch. Otherwise it has probably ended, and its mark goes soon. */
  hasCome?: boolean
  /** Interrupts a job, which then asks again. */
  preempt?: () => void
}

export interface Mark {
  readonly losses: number
  readonly timeouts: number
  readonly trustedUntil?: number
  readonly evidence?: Evidence | undefined
}

export const maxLevel = 8

/** The evidence is stored as a negative `trustedUntil`. */
const packed = ({ group, isHealthy, level }: Evidence): number => -(1 + level + (isHealthy ? 16 : 0) + 32 * group)

const unpacked = (number: number): Evidence => {
  const bits = -number - 1
  return { group: Math.floor(bits / 32), level: Math.min(maxLevel, bits % 16), isHealthy: bits % 32 >= 16 }
}

/** A damaged mark must not keep the partition closed. Its message stays a suspect, and its losses are counted anew. */
export const readMark = (value: Uint8Array): Mark => {
  const [row = { losses: 0, timeouts: 0, trustedUntil: 0 }] = readable(() => suspectRow.decode(value))
  return row.trustedUntil < 0 ? { ...row, trustedUntil: 0, evidence: unpacked(row.trustedUntil) } : row
}

/** Returns the ticket of the write. */
export const storeMark = (epoch: Epoch, key: string, mark: Mark, onCommitted?: () => void): number => {
  const { evidence, losses, timeouts } = mark
  const trustedUntil = mark.trustedUntil ?? (evidence === undefined ? 0 : packed(evidence))
  const value = suspectRow.encode({ losses, timeouts, trustedUntil })
  return epoch.step({ writes: [{ table: "counters", key, value }], onCommitted })
}
