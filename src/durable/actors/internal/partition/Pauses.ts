/** What operators have paused in a partition. Each pause is a row of `counters`, so the next owner has it before its first step. */
import type { Write } from "../../../../protocols/durable-actors/Rows.js"
import { pauseRow } from "../rows/records.js"
import { actorKey, type Address, pauseKey } from "../rows/rowKeys.js"

export const purgesKey = "~purged"

export const pauseKeyOf = (actorKey: string): string => `${pauseKey}/${actorKey}`

/** Maximum number of paused actors in a partition. */
export const maxPauses = 1_000

export class Pauses {
  holdsAll: boolean
  readonly actors = new Map<string, Address & { readonly isPurging: boolean }>()
  /** Whether a new actor must look for the numbers of a purged one. */
  hasPurges: boolean

  constructor(notes: ReadonlyMap<string, Uint8Array>) {
    const prefix = pauseKeyOf("")
    this.holdsAll = notes.has(pauseKey)
    this.hasPurges = notes.has(purgesKey)
    for (const [key, value] of notes) {
      if (key.startsWith(prefix)) this.actors.set(key.slice(prefix.length), pauseRow.decode(value))
    }
  }

  has(actorKey: string): boolean {
    return this.actors.size > 0 && this.actors.has(actorKey)
  }

  holdsJobsOf(actorKey: string): boolean {
    return this.holdsAll || this.has(actorKey)
  }

  /** Returns the write that makes the change durable. */
  set({ id, type }: Address, isPaused: boolean, isPurging = false): Write<Uint8Array> {
    const key = actorKey(type, id)
    if (isPaused) this.actors.set(key, { type, id, isPurging })
    else this.actors.delete(key)
    return {
      table: "counters",
      key: pauseKeyOf(key),
      value: isPaused ? pauseRow.encode({ type, id, isPurging }) : undefined
    }
  }
}
