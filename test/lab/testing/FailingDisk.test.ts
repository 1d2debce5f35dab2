import { Effect, Layer } from "effect"
import { Nodes } from "synod/testing"
import { expect, it } from "vitest"
import { simulate } from "./nodesSupport.js"

it.each(["running", "paused"])("the nemesis leaves no process %s that has met a failing disk", async (status) => {
  const kinds: Array<string> = []
  await simulate(Effect.gen(function*() {
    const cluster = yield* Nodes.make({ onEvent: ({ kind }) => void kinds.push(kind) })
    const node = yield* cluster.start("a", Layer.empty)
    const nemesis = yield* Effect.forkChild(
      cluster.nemesis({ duration: 1_000, interval: 50, faults: ["failing-disk"] })
    )
    while (nemesis.pollUnsafe() === undefined) {
      if (kinds.at(-1) === "disk" && kinds.filter((kind) => kind === "disk").length % 2 === 1) {
        yield* node.restart()
        if (status === "paused") yield* node.pause
      }
      yield* Effect.sleep(1)
    }
  }))
  const afterHealings = kinds.join().split("disk").slice(1).filter((_, i) => i % 2 === 1)
  expect(new Set(afterHealings.map((events) => events.startsWith(",kill,start")))).toEqual(new Set([true]))
})
