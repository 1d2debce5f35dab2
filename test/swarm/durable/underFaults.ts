/** Runs a load on up to three hosts that restart, under the faults of machines, links and the store. It judges after they heal. */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type * as Scope from "effect/Scope"
import type { Draws } from "../Draws.js"
import type { Observations } from "../Observations.js"
import { together } from "../workloads/callers.js"
import { Cluster } from "./Cluster.js"
import { Faults } from "./Faults.js"
import { designOf, drawSetting } from "./joints/setting.js"
import type { Stage } from "./Setting.js"
import { SharedStore, type Traits } from "./SharedStore.js"
import { stagesOf } from "./stages.js"

export interface Load {
  readonly layerOf: Parameters<Cluster["start"]>[1]
  /** Each is repeated until the faults end, which takes about `duration`. */
  clients(duration: number): ReadonlyArray<() => Effect.Effect<unknown>>
  readonly finish: Effect.Effect<void>
}

interface Variant {
  readonly tempos?: ReadonlyArray<number>
  readonly traitsOf?: (draws: Draws) => Traits
}

export const underFaults = (
  name: string,
  draws: Draws,
  observations: Observations,
  loadOf: (stage: Stage, cluster: Cluster, faults: Faults, store: SharedStore) => Load,
  { tempos = [250, 500], traitsOf }: Variant = {}
): Effect.Effect<void, never, Scope.Scope> =>
  Effect.gen(function*() {
    const own = draws.fork(name)
    const tempo = own.pick(tempos)
    const drawn = drawSetting(
      own,
      { ...designOf(own), tempo, isReplicated: false, hasBusyHandover: false },
      true,
      false
    )
    const setting = {
      ...drawn,
      hosts: ["a", "b", "c"].slice(0, own.pick([1, 2, 3, 3, 3])),
      options: {
        ...drawn.options,
        timeout: 12 * tempo,
        handoverTimeout: tempo * own.pick([1, 40, 40]),
        sessionLifetime: tempo * (observations.allows("short sessions") ? 4 : 24)
      }
    }
    observations.used(name)
    observations.tell(`${name} on ${JSON.stringify(setting)}`)

    const healing = { at: Infinity }
    const stageOf = stagesOf(draws, observations, setting, healing)
    const cluster = yield* Cluster.make(stageOf("cluster"))
    const store = new SharedStore(stageOf("store"), undefined, traitsOf?.(draws.fork("traits")))
    const faults = new Faults(stageOf("faults"), cluster, store)
    const stage = stageOf("trial")
    const trial = loadOf(stage, cluster, faults, store)
    yield* cluster.start(store, (process) => trial.layerOf(process))

    const duration = tempo * own.between(20, 50)
    const untilHealed = (step: () => Effect.Effect<unknown>): Effect.Effect<void> =>
      Effect.suspend(() => stage.isHealed() ? Effect.void : Effect.andThen(step(), untilHealed(step)))
    const steps = [...trial.clients(duration), () => restart(cluster, stage)]
    const load = yield* Effect.forkScoped(together(steps.map(untilHealed)))
    yield* faults.inject(duration)
    healing.at = observations.now()
    faults.heal()
    observations.tell("the faults have ended")
    yield* Effect.sleep(faults.lateMillis)
    yield* stageOf("end").eventually("calls end", Effect.as(Fiber.await(load), undefined))
    yield* trial.finish
  })

/** Stops may overlap, so that a piece of work sees several owners. */
const restart = (cluster: Cluster, { draws, isHealed, setting: { hosts, tempo } }: Stage): Effect.Effect<void> =>
  Effect.map(Effect.sleep(draws.between(tempo, 8 * tempo)), () => {
    const host = draws.pick(hosts)
    if (isHealed() || cluster.machine(host).status !== "running") return
    cluster.stopFor(host, () => draws.size(1, tempo))
  })
