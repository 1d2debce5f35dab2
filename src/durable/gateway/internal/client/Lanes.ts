/**
 * Keeps the order of a client's calls to each actor. A call leaves when all before it have ended. It can also leave
 * earlier, and names its predecessor, for whose outcome the gateway then waits. So a burst takes one round trip.
 */
import * as Effect from "effect/Effect"
import * as Microtask from "../../../../fibers/Microtask.js"

/** An attempt that a gateway has, and behind which it can queue another call. */
export interface Sent {
  readonly session: object
  readonly id: unknown
}

/** A call that has not ended. */
export interface Turn {
  readonly actor: string
  readonly number: number
  readonly isView: boolean
  /** The calls to its actor, the oldest first, and the time that the last one has taken if others could not follow it. */
  readonly lane: Array<Turn> & { roundTrip?: number }
  sent?: Sent | undefined
  /** An attempt of its predecessor that it has failed to follow. */
  missed?: Sent | undefined
  /** True if a message has left behind the present attempt of this view. */
  isFollowed?: boolean
  wake?: (() => void) | undefined
}

const maxInFlight = 64

const maxUnhurried = 8

const maxDoubts = 1_024

/** Returns the attempt that a call can follow now. */
export const predecessorOf = (turn: Turn): Sent | undefined => {
  const earlier = turn.lane[turn.lane.lastIndexOf(turn, maxInFlight - 1) - 1]
  // Nothing stores the answer of a view, so it cannot be repeated once a message has followed it. A message therefore
  // waits for it, unless those round trips let the lane grow.
  const waits = earlier?.isView && !turn.isView && turn.lane.length <= maxUnhurried
  return earlier?.sent === turn.missed || waits ? undefined : earlier?.sent
}

export const isFirst = (turn: Turn): boolean => turn.lane[0] === turn

export const mayLeave = (turn: Turn): boolean => isFirst(turn) || predecessorOf(turn) !== undefined

export const waitUntil = (turn: Turn, test: (turn: Turn) => boolean): Effect.Effect<void> =>
  Effect.suspend(() => {
    if (test(turn)) return Effect.void
    const latch = new Microtask.Latch()
    turn.wake = () => test(turn) && latch.openUnsafe()
    return latch.await
  })

export const wakeOthers = ({ lane }: Turn): void => lane.slice(0, maxInFlight).forEach((one) => one.wake?.())

export class Lanes {
  readonly #lanes = new Map<string, Array<Turn>>()
  /** For each actor, the last call that has ended while it may still be on its way. */
  readonly #doubts = new Map<string, number>()
  #doubtsAll = false
  #count = 0
  #name: string | undefined

  constructor(private readonly newName: () => string) {}

  enter(type: string, id: string, isView: boolean): Turn {
    const actor = JSON.stringify([type, id])
    const lane = this.#lanes.get(actor) ?? []
    const turn = { actor, isView, lane, number: ++this.#count }
    lane.push(turn)
    this.#lanes.set(actor, lane)
    return turn
  }

  /** After a call in doubt, the next one asks the actor to refuse all earlier numbers. */
  orderOf({ actor, number }: Turn): string {
    return `${this.#name ??= this.newName()}.${number}${this.#doubtsAll || this.#doubts.has(actor) ? ".fence" : ""}`
  }

  /** `Executed` means that this very call has taken a step, and so has set its fence. */
  leave(turn: Turn, outcome: "Executed" | "InDoubt" | undefined): void {
    const [{ actor, lane, number }, doubts] = [turn, this.#doubts]
    if (outcome !== undefined && number > (doubts.get(actor) ?? 0)) {
      if (outcome === "Executed") doubts.delete(actor)
      else if (doubts.size < maxDoubts) doubts.set(actor, number)
      else this.#doubtsAll = true
    }
    lane.splice(lane.indexOf(turn), 1)
    if (lane.length === 0) this.#lanes.delete(actor)
    wakeOthers(turn)
  }
}
