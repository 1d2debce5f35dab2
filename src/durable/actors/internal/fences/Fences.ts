/**
 * Keeps a call that an outside client has given up from running after that client's later calls.
 *
 * A client sends its next call to an actor when the last one has a stored outcome, so that any late copy is a repetition.
 * If the last call has timed out instead, a copy can still wait in a proxy or a paused gateway. The next call then sets a
 * fence with its step, and the actor refuses the lower numbers of that client from then on.
 */
import { type Actor, type Admission, type MailboxItem, refuse } from "../activation/types.js"
import type { Feature, Partition } from "../Feature.js"
import { type Epoch, removal } from "../partition/Epoch.js"
import { PerEpoch } from "../partition/PerEpoch.js"
import { orderIn } from "../rows/origins.js"
import { fenceRow } from "../rows/records.js"
import { hashed } from "../rows/rowKeys.js"
import type { Draft, StepPart } from "../step/Draft.js"
import type { Input } from "../step/Input.js"
import type { Subject } from "../step/Subject.js"

export const fencePrefix = "~fence/"

/** A new owner loads all fences of its partition. Beyond this number, the oldest one goes. */
const maxFences = 2_048

type Fence = ReturnType<typeof fenceRow.decode>

/** Returns the fences by the keys of their rows, the oldest first. */
const inherit = ({ inheritance: { notes } }: Epoch): Map<string, Fence> =>
  new Map(
    [...notes].filter(([key]) => key.startsWith(fencePrefix))
      .map(([key, value]) => [key, fenceRow.decode(value)] as const)
      .toSorted(([, a], [, b]) => a.age - b.age)
  )

/** The key includes the user, so that nobody can fence the calls of another. */
const placeOf = (actor: Subject, { call }: Input) => {
  const order = orderIn(call?.body.origin)
  return order && { ...order, key: fencePrefix + hashed(JSON.stringify([actor.key, call!.body.caller, order.client])) }
}

export class Fences implements Feature {
  private readonly fences = new PerEpoch(inherit)

  admit(actor: Actor, item: MailboxItem): Admission | undefined {
    if (item.call?.body.origin === undefined) return undefined
    const fences = this.fences.of(actor.epoch)
    const place = fences.size > 0 ? placeOf(actor, item) : undefined
    return place !== undefined && place.number < (fences.get(place.key)?.number ?? 0)
      ? refuse("Unreachable", "the call has arrived after a later call of its client, which had given it up")
      : undefined
  }

  afterHandler(draft: Draft): void {
    if (orderIn(draft.input.call?.body.origin)?.isFence === true) draft.part(this)
  }

  newPart(draft: Draft): StepPart {
    const { actor, actor: { epoch }, input, rows } = draft
    const [fences, { key, number }] = [this.fences.of(epoch), placeOf(actor, input)!]
    let fence: Fence
    let oldest: string | undefined
    return {
      write: () => {
        fence = { number, age: epoch.age }
        oldest = fences.size >= maxFences && !fences.has(key) ? fences.keys().next().value : undefined
        if (oldest !== undefined) rows.push(removal("counters", oldest))
        rows.push({ table: "counters", key, value: fenceRow.encode(fence) })
      },
      apply: () => {
        fences.delete(oldest ?? key)
        fences.set(key, fence)
      }
    }
  }

  /** A fence lasts as long as a key, which is what protects against the late copies of all other calls. */
  heartbeat({ epoch }: Partition): void {
    const fences = this.fences.of(epoch)
    const expired: Array<string> = []
    for (const [key, { age }] of fences) {
      if (expired.length === 16 || epoch.age - age < epoch.env.settings.keyLifetime) break
      fences.delete(key)
      expired.push(key)
    }
    if (expired.length > 0) epoch.step({ writes: expired.map((key) => removal("counters", key)) })
  }
}
