/**
 * What the driver does while the body replays its history, apart from handing out results: it moves the body's Clock as the first
 * run did, and it waits if the body has not asked for what the history has.
 *
 * Such a gap proves a change of the code if the body has ended, or if its own fiber has asked for something else. A concurrent
 * branch may only be slow, so it gets the time that it took in the first run, and more.
 */
import * as Effect from "effect/Effect"
import { briefOf } from "../../../actors/internal/errors.js"
import { describeKey, entryOf } from "../execution/data.js"
import { causeOf, divergence } from "../run/divergences.js"
import type { Cue, Trace } from "../run/History.js"
import type { Ending } from "./Ending.js"
import { type Move, moved, type Moves } from "./Moves.js"

/** How often sleeps end for one piece of missing work. A loop of sleeps would otherwise keep a replay going forever. */
const maxEnds = 8

export class Replay {
  /** True if the plain sleeps or the readings of the time are not those of the history, as after a change of code. */
  private hasOtherClock = false
  /** True if a sleep has ended without an entry. If that was a timeout, it may have cut recorded work off. */
  private hasEndedSleep = false
  private ends: { readonly missing?: Trace; count: number } = { count: 0 }

  constructor(private readonly moves: Moves, private readonly ending: Ending) {}

  /** Passes the next sleep or reading of the time in the history. Returns undefined if the body has not got there. */
  followClock(): Move | undefined {
    const { body, run: { turns } } = this.moves
    const cue = turns.missing === undefined ? turns.cue : undefined
    return cue !== undefined && body.time.follow(cue, false) ? Effect.sync(() => turns.passCue()) : undefined
  }

  /** The move of a replay that is held back. */
  wait(): Move {
    const { body, run: { isRunning, setup: { place }, stop, turns: { cue, missing } } } = this.moves
    if (place.isLeaving) return moved
    if (stop !== undefined || (isRunning && body.hasSuspended)) return this.ending.halt(stop ?? body.stop!)
    return missing === undefined ? this.withoutCue(cue!) : this.withoutWork(missing)
  }

  /** Removes what holds the replay back. The next gap gets the whole time again. */
  private remedy(act: () => void): Move {
    this.moves.quiet = undefined
    return Effect.sync(act)
  }

  /** A promise may hold a branch up for a moment, so the first deviation of the Clock is believed only after a wait. */
  private onOtherClock(isCertain: boolean, act: () => void): Move {
    const { moves, moves: { run: { mode, setup: { engine: { settings } } } } } = this
    const left = mode.patience(settings.replayTimeout / 10) - moves.quietMillis
    if (left > 0 && !isCertain && !this.hasOtherClock) return moves.pause(left)
    this.hasOtherClock = true
    return this.remedy(act)
  }

  private withoutCue(cue: Cue): Move {
    const { body, run } = this.moves
    return this.onOtherClock(run.isRunning && body.exit !== undefined, () => {
      body.time.follow(cue, true)
      run.turns.passCue()
    })
  }

  private withoutWork(missing: Trace): Move {
    const { body, body: { time }, quietMillis, run: { isRunning, questions: { ofMain }, setup, turns } } = this.moves
    const exit = isRunning ? body.exit : undefined
    if (exit?._tag === "Failure") return this.diverge(missing, `now fails before it: ${briefOf(exit.cause)}`)
    if (exit !== undefined) {
      // a branch that the body does not wait for may not have got that far
      const bypassed = turns.unasked.find(({ isMain }) => isMain || this.hasEndedSleep)
      if (bypassed !== undefined) return this.diverge(bypassed, "now ends without it")
      return this.remedy(() => turns.skip(({ isFinal }) => isFinal !== true))
    }
    if (missing.isMain && ofMain !== undefined) {
      return this.diverge(missing, `now asks for ${describeKey(ofMain.key)} instead`)
    }
    // a sleep without an entry had lost its race, or is new. Only a replay that cannot go on without its end shows the second
    if (this.ends.missing !== missing) this.ends = { missing, count: 0 }
    const counted = (end: () => void) => () => {
      this.ends.count++
      this.hasEndedSleep = true
      end()
    }
    if (this.ends.count < maxEnds && time.hasDue) return this.onOtherClock(false, counted(() => time.endDue()))
    const left = setup.engine.settings.replayTimeout + 2 * missing.age - quietMillis
    if (left > 0) return this.moves.pause(left)
    if (this.ends.count === 0 && time.isAsleep) return this.remedy(counted(() => time.endNext()))
    return this.diverge(missing, `has not asked for it in time (replayTimeout)${this.instead}`)
  }

  private get instead(): string {
    const { isEnding, questions: { held: [other] } } = this.moves.run
    return other === undefined || !isEnding ? "" : `, and a compensation asks for ${describeKey(other.key)}`
  }

  /** Blocks the execution, unless the gap is harmless or an operator has forced it. `what` is what the body does instead. */
  private diverge(missing: Trace, what: string): Move {
    const { asked, key, occurrence } = missing
    const { body, run, run: { history, questions, setup: { link }, starts, turns } } = this.moves
    const later = [...questions.held].filter(({ turn }) => turn !== null && turn.asked >= asked)
    if (occurrence !== undefined && starts.adopt(key, later)) return this.remedy(() => {})
    if (!history.maySkip) return this.moves.block(divergence(causeOf(run, body.registration, missing, what)))
    return this.remedy(() => {
      link.add(entryOf("skip", { number: asked }))
      for (const name of turns.leaveAside(asked)) {
        const turn = { asked: turns.taken, isMain: questions.ofMain?.key === name, age: 0 }
        link.add(entryOf("asked", { name, turn }))
      }
    })
  }
}
