/**
 * The row `#lost` of `members`, which says that a host has been lost recently.
 *
 * A message may have ended that host, so the next owners store a crash marker before they run such a message. But the host that
 * takes a partition over may hand it on before the message has come, or even before it has loaded the partition. The owner after
 * it would see only a clean handover. So the claim itself writes this row, in the same call, and all hosts read it.
 */
import { isHost } from "../../../../protocols/durable-actors/Imports.js"
import type { Claim, Write } from "../../../../protocols/durable-actors/Rows.js"
import type { State } from "../../../../protocols/durable-actors/Types.js"
import type { Tasks } from "../runtime/Tasks.js"
import { note } from "../stores/lineage.js"
import type { Notes } from "./notes.js"

const key = "#lost"
/** A host deletes the row when it has seen no further loss for this time. The crash markers last as long. */
const lifetimeMillis = 600_000

export class Losses {
  /** The partitions that this node has claimed from a lost host, and has not served since. */
  private readonly orphans = new Set<number>()
  private seen: { readonly value: number; readonly at: number } | undefined = undefined

  constructor(private readonly tasks: Tasks) {}

  get isRecent(): boolean {
    return this.seen !== undefined
  }

  /** Returns true, once, if this node has claimed the partition from a lost host. */
  takeOrphan(partition: number): boolean {
    return this.orphans.delete(partition)
  }

  /** Returns what a host adds to a round with these claims. */
  writes({ id, routes }: State<Uint8Array>, claims: ReadonlyArray<Claim>): ReadonlyArray<Write<Uint8Array>> {
    const lost = claims.filter(({ partition }) => isHost(routes[partition]!.owner) && routes[partition]!.owner !== id)
    for (const { partition } of lost) this.orphans.add(partition)
    // each loss writes another value, from which the others learn that the time begins again
    if (lost[0] !== undefined) return [note(key, lost[0].epoch * routes.length + lost[0].partition)]
    const isOver = this.seen !== undefined && this.tasks.now() - this.seen.at >= lifetimeMillis
    return isOver ? [note(key, undefined)] : []
  }

  observe(notes: Notes): void {
    const value = notes.get(key)
    if (value !== this.seen?.value) this.seen = value === undefined ? undefined : { value, at: this.tasks.now() }
  }
}
