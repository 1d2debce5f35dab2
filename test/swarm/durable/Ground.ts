/** Puts the actors of the joints on the cluster of the load. */
import { Calls } from "./Calls.js"
import type { Cluster } from "./Cluster.js"
import type { Run } from "./joints/Feature.js"
import { Fleet } from "./joints/Fleet.js"
import { History } from "./joints/History.js"
import { Lags } from "./joints/Lags.js"
import { Model } from "./joints/Model.js"
import { Script } from "./joints/Script.js"
import { type Design, designOf } from "./joints/setting.js"
import type { Release } from "./joints/Specimen.js"
import { type Stage, timeAt } from "./Setting.js"
import type { SharedStore } from "./SharedStore.js"

export interface Ground {
  readonly cluster: Cluster
  readonly store: SharedStore
  readonly onStep: (node: string) => void
  /** Whether the hosts had a reason to believe a wrong clock. The times of reminders are not judged then. */
  readonly wasMisled: () => boolean
}

export interface LoadRun extends Run {
  readonly clients: Calls
}

/** `releaseOf` is called at each start of a node. */
export const runOn = (
  { cluster, store }: Ground,
  stage: Stage,
  chosen: Pick<Design, "actors" | "attempts" | "hasWake">,
  releaseOf: () => Release
): LoadRun => {
  const design = { ...designOf(stage.draws), ...chosen, tempo: stage.setting.tempo, variant: 0, isStrict: false }
  const history = new History((process) => process ? timeAt(stage, process) : stage.now())
  // the faults of the load report no episodes, so the models must expect this one at any time
  history.open("full store")
  const fleet = new Fleet(stage, history, cluster, store, releaseOf, 1)
  const [script, clients] = [new Script(stage.draws, design), new Calls(stage, history, fleet)]
  return { stage, design, script, history, fleet, clients, lags: new Lags(stage, history), losses: new Model("never") }
}
