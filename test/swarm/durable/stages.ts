/** Gives each part of a run of the durable profile its stage. */
import * as Globals from "../../../src/lab/testing/internal/Globals.js"
import type { Simulation } from "../../../src/lab/testing/internal/Simulator.js"
import type { Draws } from "../Draws.js"
import type { Observations } from "../Observations.js"
import { day, minute, type Setting, type Stage } from "./Setting.js"

/** Returns the stage of each part, with a stream of its own. `boundMillis` limits each wait for a law of liveness. */
export const stagesOf = (
  draws: Draws,
  observations: Observations,
  setting: Setting,
  healing: { readonly at: number },
  boundMillis = (setting.isLong ? 2 * day : 3 * minute) + 150 * setting.tempo
) => {
  const simulation = Globals.current() as unknown as Simulation // the program runs in a simulation
  simulation.patience = Infinity
  const { allows, count, now, tell, used, violation } = observations
  const { isLong, tempo } = setting
  const liveness = { boundMillis, pauseMillis: (isLong ? 6 : 3) * tempo }
  return (part: string): Stage => ({
    allows,
    count,
    now,
    setting,
    tell,
    used,
    violation,
    draws: draws.fork(part),
    isHealed: () => now() >= healing.at,
    after: (millis, run) => void simulation.timers.after(millis, run),
    eventually: (property, obstacle) => observations.eventually(property, obstacle, liveness)
  })
}
