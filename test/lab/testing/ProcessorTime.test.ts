import { Effect, Layer } from "effect"
import { Nodes } from "synod/testing"
import { expect, it } from "vitest"
import { machineOf } from "../../../src/lab/testing/internal/nodes/cluster.js"
import { simulate } from "./nodesSupport.js"

/** Spends 100 ms in a callback at 10 ms. Returns what happens then, with the time that each event sees. */
const eventsOf = (killAfter?: number) =>
  simulate(Effect.gen(function*() {
    const node = yield* Effect.flatMap(Nodes.make(), (cluster) => cluster.start("a", Layer.empty))
    const process = machineOf(node).process!
    const events: Array<string> = []
    const note = (name: string) => () => void events.push(`${name} at ${performance.now()}`)
    process.after(10, () => {
      process.spend(40)
      note("half")()
      process.emit(note("output"))
      process.spend(60)
      setImmediate(note("immediate"))
    })
    process.after(20, note("timer"))
    yield* Effect.delay(Effect.sync(note("test")), 30)
    if (killAfter !== undefined) yield* Effect.delay(node.kill, killAfter)
    yield* Effect.sleep(200)
    return events
  }))

it("processor time advances the clock of its node, and holds back its callbacks and its output", async () => {
  expect(await eventsOf()).toEqual(["half at 50", "test at 30", "output at 50", "timer at 110", "immediate at 110"])
})

it("a process that is killed while it computes has no later output", async () => {
  expect(await eventsOf(5)).toEqual(["half at 50", "test at 30"])
})
