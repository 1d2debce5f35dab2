/** `DistributedGraph` on a grid, whose distances are known. Each job gives them, also if its node crashes meanwhile. */
import * as Effect from "effect/Effect"
import { grid } from "../../../../src/protocols/graph/Generators.js"
import * as DistributedGraph from "../../../../src/services/algorithms/DistributedGraph.js"
import { injected } from "../../Watchdog.js"
import { group } from "./group.js"

const silent = "graph: a job fails because a node is silent"

/** The supervision of a node gives up after more. */
const maxCrashes = 3

export const graph = group("graph", [silent], (run) => {
  const { configuration: { tempo }, draws } = run
  const [rows, columns] = [draws.between(1, 5), draws.between(1, 5)]
  const options = {
    graph: grid(rows, columns),
    checkpointEvery: draws.pick([undefined, 1, 2, 3]),
    resendInterval: tempo,
    patience: tempo * draws.size(3, 30),
    packRounds: draws.size(1, 4)
  }
  let crashes = 0
  const distance = (a: number, b: number) =>
    Math.abs(a % columns - b % columns) + Math.abs(Math.floor(a / columns) - Math.floor(b / columns))
  return {
    layer: (node, nodes) => DistributedGraph.layer({ ...options, node, nodes }),
    layerOnNode: () => DistributedGraph.layer(options),
    operation: (draws) =>
      Effect.gen(function*() {
        const source = draws.between(0, rows * columns - 1)
        if (run.allows("crash") && !run.isHealed() && crashes++ < maxCrashes) {
          const { crash } = yield* DistributedGraph.DistributedGraph
          yield* Effect.forkChild(Effect.delay(crash(injected), draws.size(5, tempo / 2)))
        }
        const found = draws.chance(0.5)
          ? yield* DistributedGraph.shortestPaths(source)
          : (yield* DistributedGraph.breadthFirstSearch(source)).distances
        const expected = Array.from({ length: rows * columns }, (_, vertex) => distance(source, vertex)).join()
        if (found.join() !== expected) run.violation("distances are right", `${found.join()} instead of ${expected}`)
      }).pipe(Effect.tapError(({ _tag }) => Effect.sync(() => _tag === "NodesSilent" && run.count(silent))))
  }
})
