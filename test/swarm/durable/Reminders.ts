/** The reminders of the load. Its handlers never wait after they have set one, so their times are exact. Some follow a calendar. */
import * as Cron from "effect/Cron"
import type { When } from "../../../src/durable/actors/DurableActor.js"
import type { Finding } from "./Finding.js"
import type { Run } from "./joints/Feature.js"
import { type Entry, Reminders as OfJoints, type Timing } from "./joints/features/reminders.js"
import { describe, type Step } from "./joints/Plan.js"
import type { Replay } from "./joints/Replay.js"
import { day, hour, minute } from "./Setting.js"

export class Reminders extends OfJoints {
  constructor(run: Run, private readonly wasMisled: () => boolean) {
    super(run)
  }

  protected override whenOf(timing: Timing, step: Step): When {
    return timing.kind === "cron" ? { cron: crons.get(timing.millis)!, missed: "skip" } : super.whenOf(timing, step)
  }

  protected override firstTime(timing: Timing, { endedAt }: Step): number {
    return timeAfter(timing, endedAt, endedAt, this.run.stage.setting.beginning)
  }

  protected override nextTime({ earliest, timing }: Entry, firedAt: number): number {
    return timeAfter(timing, earliest, firedAt, this.run.stage.setting.beginning)
  }

  protected override isEarly({ earliest }: Entry, firedAt: number): boolean {
    return firedAt < earliest && !this.wasMisled()
  }

  entriesOf(replay: Replay): ReadonlyArray<Entry> {
    return this.run.design.actors.flatMap((actor) => [...this.model.after(replay.lastOf(actor)).values()])
  }

  /** Yields the reminders that are still set, and have not fired since a time. */
  *silentSince(time: number, replay: Replay): Iterable<Finding> {
    for (const { cause, plan } of this.entriesOf(replay)) {
      if ((replay.successesOf(plan, cause).at(-1)?.beganAt ?? -1) < time) yield ["reminders fire", describe(plan)]
    }
  }
}

/** Finds an early one among the times of the reminder of `onWake`. A late one may be just before the next, but not just before two. */
export const earlyPulse = (pulse: Timing, times: ReadonlyArray<number>, beginning: number): number | undefined =>
  times.find((time, i) =>
    pulse.kind === "cron"
      ? i > 0 && time < timeAfter(pulse, 0, times[i - 1]!, beginning)
      : i > 1 && time - times[i - 2]! < pulse.millis
  )

/** Returns the first time of a reminder after `now`. `due` is an earlier one. */
const timeAfter = ({ kind, millis }: Timing, due: number, now: number, beginning: number): number =>
  kind === "cron" && millis === day
    ? nextNight(beginning + now) - beginning
    : now + millis - (kind === "cron" ? beginning + now : now - due) % millis

/** Returns the next moment at which the clocks of Berlin reach or pass 02:30 for the first time in a night. */
const nextNight = (now: number): number => {
  const clock = new Intl.DateTimeFormat("en-GB", { timeZone: "Europe/Berlin", timeStyle: "short" })
  for (let midnight = now - now % day;; midnight += day) {
    let time = midnight
    while (clock.format(time) < "02:30") time += 30 * minute
    if (time > now) return time
  }
}

/** By their periods. The daily one names a time that one night of the year lacks, and another has twice. */
const crons = new Map([
  [1_000, Cron.parseUnsafe("* * * * * *")],
  [5_000, Cron.parseUnsafe("*/5 * * * * *")],
  [hour, Cron.parseUnsafe("0 * * * *")],
  [day, Cron.parseUnsafe("30 2 * * *", "Europe/Berlin")]
])
