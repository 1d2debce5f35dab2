/**
 * The memory of the large calls that wait, either at a caller or in the mailboxes of a host. Small calls are left to the limits
 * on their number, so no flood of large ones keeps them out.
 *
 * The calls to one actor may grow only while they are smaller than a multiple of the free memory, as in `step/Outbox.ts`. A
 * call is judged by what waits already, and so one of any size fits.
 */
import { safe } from "../../../../core/internal/safeText.js"
import { unescaped } from "../rows/rowKeys.js"
import { defaultMaxCalls, type Settings } from "../settings.js"
import { addCount } from "./counts.js"

/** The size up to which a call is small. The large ones share this much for each of `maxCalls`. */
const smallCallBytes = 2_048

/** The calls to one actor can take eight ninths. */
const multiple = 8

export const isLarge = (bytes: number): boolean => bytes > smallCallBytes

export class CallBytes {
  private total = 0
  private readonly byActor = new Map<string, number>()
  private readonly limit: number

  constructor({ maxCalls }: Settings) {
    this.limit = smallCallBytes * Math.max(maxCalls, defaultMaxCalls)
  }

  /**
   * Returns why there is no room for a further large call to the actor with this key. A call `isNested` if a step waits for it.
   * Such calls may fill the limit three times, because the calls that fill it once may be unable to end without them.
   */
  shortage(actor: string, isNested: boolean): string | undefined {
    const { limit, total } = this
    const own = this.byActor.get(actor) ?? 0
    if (own < multiple * ((isNested ? 3 * limit : limit) - total)) return undefined
    return `the waiting calls have ${total} bytes, ${own} of them for ${safe(unescaped(actor))}, and the limit is ` +
      `${limit}. Make fewer large calls at once, or raise maxCalls`
  }

  /** Adds the size of a large call, or subtracts it. */
  add(actor: string, bytes: number): void {
    addCount(this.byActor, actor, bytes)
    this.total += bytes
  }
}
