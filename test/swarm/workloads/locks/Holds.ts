/**
 * Judges the holders of locks, by what a protected resource sees of them.
 *
 * - No two holders of a name have the same token.
 * - A holder has a larger token than each one that had entered before it asked.
 * - Holders that exclude each other enter in the order of their tokens, and one after the other.
 *
 * A holder whose process was paused may be late without knowing it. The last rule does not apply to it, and the
 * resource refuses its token.
 */
import type { Run } from "../../Workload.js"

export interface Request {
  readonly name: string
  readonly node: string
  /** The part of the name that it takes. An exclusive holder takes 1, and a shared one 0. */
  readonly share: number
  /** Whether the node passes the lock on without the log. */
  readonly isLocal?: boolean
}

/** The moments are positions in the order of all that the judge has seen. */
interface Hold extends Request {
  readonly token: bigint
  readonly asked: number
  readonly first: number
  last: number
  wasPaused: boolean
}

export const rareEvents = ["lock: the resource refuses a stale token", "lock: holders share a name"]

const describe = ({ name, node, token }: Hold): string => `${node} with token ${token} of ${name}`

export class Holds {
  private readonly holds: Array<Hold> = []
  /** The moment at which each node was last resumed. */
  private readonly resumed = new Map<string, number>()
  private moment = 0

  constructor(private readonly run: Pick<Run, "count" | "tell" | "violation">) {}

  onResume(node: string): void {
    this.resumed.set(node, ++this.moment)
  }

  /** Notes a request. Returns what to call when it is granted, which returns what to call while it is held. */
  ask(request: Request): (token: bigint) => () => void {
    const asked = ++this.moment
    return (token) => {
      const hold: Hold = { ...request, token, asked, first: ++this.moment, last: 0, wasPaused: false }
      this.holds.push(hold)
      this.run.tell(`${describe(hold)} enters`)
      const use = () => {
        hold.last = ++this.moment
        hold.wasPaused = (this.resumed.get(hold.node) ?? 0) > asked
      }
      use()
      return use
    }
  }

  judge(): void {
    for (const [i, hold] of this.holds.entries()) {
      const earlier = this.holds.slice(0, i).filter(({ name }) => name === hold.name)
      for (const other of earlier) this.judgePair(other, hold)
      const inside = [hold, ...earlier.filter(({ last }) => last > hold.first)].filter(({ wasPaused }) => !wasPaused)
      if (inside.length > 1) this.run.count("lock: holders share a name")
      const taken = inside.reduce((sum, { share }) => sum + share, 0)
      if (taken > 1 || (inside.length > 1 && inside.some(({ share }) => share === 1))) {
        this.run.violation("locks exclude", `at the same time: ${inside.map(describe).join("; ")}`)
      }
    }
  }

  private judgePair(earlier: Hold, later: Hold): void {
    const { count, violation } = this.run
    const both = `first ${describe(earlier)}, then ${describe(later)}`
    if (earlier.token === later.token) return violation("tokens never repeat", both)
    const exclude = earlier.share === 1 || later.share === 1
    if (earlier.token < later.token) {
      if (exclude && earlier.last > later.first) count("lock: the resource refuses a stale token")
    } else if (earlier.first < later.asked && !(later.isLocal === true && later.wasPaused)) {
      violation("tokens grow", both)
    } else if (exclude && !later.wasPaused) violation("holders enter in the order of their tokens", both)
    else if (exclude) count("lock: the resource refuses a stale token")
  }
}
