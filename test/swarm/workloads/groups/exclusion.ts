/** `MutualExclusion` with each of its algorithms. One caller is inside at a time, and the tokens grow. */
import * as Effect from "effect/Effect"
import * as MutualExclusion from "../../../../src/services/lock/MutualExclusion.js"
import { group } from "./group.js"

const killedInside = "mutual exclusion: the holder is killed"

export const exclusion = group("mutual exclusion", [killedInside], (run) => {
  const { layerLamport, layerMaekawa, layerRicartAgrawala, layerSuzukiKasami } = MutualExclusion
  const layer = run.draws.pick([layerLamport, layerMaekawa, layerRicartAgrawala, layerSuzukiKasami])
  let holder: string | undefined
  let latest = -1
  run.onEvent(({ kind, node }) => {
    if (kind !== "kill" || holder !== node) return
    run.count(killedInside)
    holder = undefined
  })
  return {
    layer: (node, nodes) => layer({ node, nodes }),
    layerOnNode: () => layer(),
    operation: (draws, node) =>
      MutualExclusion.withLock((token) =>
        Effect.acquireUseRelease(
          Effect.sync(() => {
            run.tell(`${node} enters with token ${token}`)
            if (holder !== undefined) run.violation("one holder", `${node} enters while ${holder} is inside`)
            if (token <= latest) run.violation("tokens grow", `${node} got ${token} after ${latest}`)
            holder = node
            latest = token
          }),
          () => Effect.sleep(draws.size(1, 2 * run.configuration.tempo)),
          () => Effect.sync(() => holder = undefined)
        )
      )
  }
})
