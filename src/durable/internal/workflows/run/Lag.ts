/**
 * Decides what to do when a replay is held back, because the body has not done what its history has. That proves a change of its
 * code if the body has ended, or if its own fiber has asked for something else. A concurrent branch may only be slow, so it gets the
 * time that it took in the first run, and more.
 */
import { briefOf } from "../../errors.js"
import { describeKey, entryOf } from "../execution/data.js"
import type { Body } from "./Body.js"
import { causeOf } from "./divergences.js"
import type { Cue, Trace } from "./History.js"
import type { Run } from "./Run.js"

export type Remedy =
  | { readonly _tag: "Wait"; readonly millis: number }
  | { readonly _tag: "Act"; readonly act: () => void }
  | { readonly _tag: "Block"; readonly cause: string }

const waitFor = (millis: number): Remedy => ({ _tag: "Wait", millis })

/** How often sleeps end for one piece of missing work. A loop of sleeps would otherwise keep a replay going forever. */
const maxEnds = 8

export class Lag {
  /** True if the plain sleeps or the readings of the time are not those of the history, as after a change of code. */
  private hasOtherClock = false
  /** True if a sleep has ended without an entry. If that was a timeout, it may have cut recorded work off. */
  private hasEndedSleep = false
  private ends: { readonly missing?: Trace; count: number } = { count: 0 }

  constructor(private readonly run: Run, private readonly body: Body) {}

  remedyAfter(quietMillis: number): Remedy {
    const { cue, missing } = this.run.turns
    return missing === undefined ? this.withoutCue(cue!, quietMillis) : this.withoutWork(missing, quietMillis)
  }

  /** A promise may hold a branch up for a moment, so the first deviation of the Clock is believed only after a wait. */
  private onOtherClock(quietMillis: number, act: () => void): Remedy {
    const { ground, settings } = this.run.setup.engine
    const left = this.hasOtherClock || ground.isCheck ? 0 : settings.replayTimeout / 10 - quietMillis
    if (left > 0) return waitFor(left)
    this.hasOtherClock = true
    return { _tag: "Act", act }
  }

  private withoutCue(cue: Cue, quietMillis: number): Remedy {
    const { body, run } = this
    const hasEnded = run.phase === "body" && body.exit !== undefined
    return this.onOtherClock(hasEnded ? Infinity : quietMillis, () => {
      body.time.follow(cue, true)
      run.turns.passCue()
    })
  }

  private withoutWork(missing: Trace, quietMillis: number): Remedy {
    const { body, body: { time }, run: { phase, questions: { ofMain }, setup: { engine: { settings } }, turns } } = this
    const exit = phase === "body" ? body.exit : undefined
    if (exit?._tag === "Failure") return this.diverge(missing, `now fails before it: ${briefOf(exit.cause)}`)
    if (exit !== undefined) {
      // a branch that the body does not wait for may not have got that far
      const bypassed = turns.unasked.find(({ isMain }) => isMain || this.hasEndedSleep)
      return bypassed === undefined
        ? { _tag: "Act", act: () => turns.skip(({ isFinal }) => isFinal !== true) }
        : this.diverge(bypassed, "now ends without it")
    }
    if (missing.isMain && ofMain !== undefined) {
      return this.diverge(missing, `now asks for ${describeKey(ofMain.key)} instead`)
    }
    // a sleep without an entry had lost its race, or is new. Only a replay that cannot go on without its end shows the second
    if (this.ends.missing !== missing) this.ends = { missing, count: 0 }
    const mayEnd = this.ends.count < maxEnds
    const ending = (end: () => void) => () => {
      this.ends.count++
      this.hasEndedSleep = true
      end()
    }
    if (mayEnd && time.hasDue) return this.onOtherClock(quietMillis, ending(() => time.endDue()))
    const left = settings.replayTimeout + 2 * missing.age - quietMillis
    if (left > 0) return waitFor(left)
    return this.ends.count === 0 && time.isAsleep
      ? { _tag: "Act", act: ending(() => time.endNext()) }
      : this.diverge(missing, `has not asked for it in time (replayTimeout)${this.instead}`)
  }

  private get instead(): string {
    const { phase, questions: { held: [other] } } = this.run
    return other === undefined || phase !== "ending" ? "" : `, and a compensation asks for ${describeKey(other.key)}`
  }

  private diverge(missing: Trace, what: string): Remedy {
    const { asked, key, occurrence } = missing
    const { history, questions, setup: { link }, starts, turns } = this.run
    const later = [...questions.held].filter(({ turn }) => turn !== null && turn.asked >= asked)
    if (occurrence !== undefined && starts.adopt(key, later)) return { _tag: "Act", act: () => {} }
    if (history.maySkip) {
      const act = () => {
        link.add(entryOf("skip", { number: asked }))
        for (const name of turns.leaveAside(asked)) {
          link.add(
            entryOf("asked", { name, turn: { asked: turns.taken, isMain: questions.ofMain?.key === name, age: 0 } })
          )
        }
      }
      return { _tag: "Act", act }
    }
    return { _tag: "Block", cause: causeOf(this.run, this.body.registration, missing, what) }
  }
}
