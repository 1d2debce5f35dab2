import { expect } from "@effect/vitest"
import { Effect } from "effect"
import { TestCluster } from "synod/testing"
import { earnings } from "../../../examples/scheduler/billing.js"
import { resultsOf } from "../../../examples/scheduler/customer.js"
import { main } from "../../../examples/scheduler/main.js"
import { submit, waiting } from "../../../examples/scheduler/queue.js"
import { ofLosses, overheard } from "../../cluster/advice.js"
import { isReady, soon } from "../../cluster/support.js"
import { scaled } from "../../scale.js"
import { it } from "../../simulated.js"

it.sim(
  "the scheduler grows to five nodes, gets a blank disk and shrinks, with one release and no token",
  { seeds: scaled(1), timeout: 280_000 },
  Effect.gen(function*() {
    const said = new Set<string>()
    const cluster = yield* TestCluster.make(overheard(main, said), { nodes: ["a"], links: { loss: 0.01 } })
    const { a } = cluster.nodes
    const documents: Array<string> = []
    // the next change begins while the task is being done
    const orderAt = (node: typeof a) => {
      const id = String(documents.length)
      documents.push(id)
      return soon(node.run(submit({ id, customer: "ann", document: id })))
    }
    yield* orderAt(a)
    const added = yield* Effect.forEach(["b", "c", "d", "e"], (name) => Effect.tap(cluster.add(name), orderAt))
    yield* cluster.wipe(a) // it leads, so it has coordinated the transactions
    yield* orderAt(a)
    yield* soon(a.run(Effect.map(waiting, (tasks) => expect(tasks).toEqual([]))))
    for (const node of [a, ...added]) yield* soon(node.run(isReady))
    yield* orderAt(a)
    yield* cluster.remove(a)
    const last = added[3]!
    yield* orderAt(last)
    yield* soon(last.run(Effect.map(waiting, (tasks) => expect(tasks).toEqual([]))))
    expect(yield* soon(last.run(Effect.zip(resultsOf("ann"), earnings)))).toEqual([documents, 5 * documents.length])
    for (const node of added) yield* soon(node.run(isReady))
    expect(ofLosses(said)).toEqual([])
  })
)
