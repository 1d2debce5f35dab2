/** What one call or stream holds of its user's quotas: a place, and memory if its request is large. */
import { faultOf, type Fields } from "./input.js"
import type { Kind, Quotas } from "./Quotas.js"
import type { Failure, Session } from "./types.js"

/** A place includes this much, so that large requests can never keep ordinary ones out. */
const includedBytes = 2_048

/** A request is in memory as its text, as a value, and encoded for its actor. */
const copies = 3

/** What the two characters `{}` take once they are parsed. */
const objectBytes = 64

/** A token on a socket is free up to the size that Node.js allows the head of a request. */
export const excessOf = (token = ""): number => Math.max(0, token.length - 16_384)

const occurrences = (text: string, character: string): number => {
  let count = 0
  for (let at = text.indexOf(character); at >= 0; at = text.indexOf(character, at + 1)) count++
  return count
}

export class Place {
  private isTaken = false
  private bytes = 0

  constructor(private readonly quotas: Quotas, private readonly kind: Kind, private readonly session: Session) {}

  /** Returns why the request cannot have the place. */
  take(fields?: Fields): Failure | undefined {
    const failure = (fields && faultOf(fields)) ?? this.quotas.take(this.kind, this.session.user.id)
    this.isTaken = failure === undefined
    return failure
  }

  /** Reserves the memory of a request before it is parsed, or returns the limit that forbids it. */
  weigh({ id, key = "" }: Fields, json = ""): Failure | undefined {
    const { credentials, user } = this.session
    const objects = occurrences(json, "{") + occurrences(json, "[")
    // a request keeps its token after its socket has got another one
    const bytes = copies * (id.length + key.length + json.length) + objectBytes * objects +
      excessOf(credentials.token) - includedBytes
    if (bytes <= 0) return undefined
    const failure = this.quotas.takeBytes(user.id, bytes)
    if (failure === undefined) this.bytes += bytes
    return failure
  }

  release(): void {
    const { bytes, isTaken, kind, quotas, session: { user } } = this
    if (isTaken) quotas.release(kind, user.id)
    if (bytes > 0) quotas.releaseBytes(user.id, bytes)
  }
}
