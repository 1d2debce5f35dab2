import { Effect, Layer } from "effect"
import { Nodes } from "synod/testing"
import { expect, it } from "vitest"
import { simulate } from "./nodesSupport.js"

/** Gives a command whenever the nemesis has the node down. Returns the status after the nemesis. */
const statusAfter = (fault: "kill" | "kill-all" | "stop", command: "pause" | "resume" | "stop") =>
  simulate(Effect.gen(function*() {
    const cluster = yield* Nodes.make()
    const node = yield* cluster.start("a", Layer.empty)
    const nemesis = yield* Effect.forkChild(cluster.nemesis({ duration: 500, interval: 50, faults: [fault] }))
    while (nemesis.pollUnsafe() === undefined) {
      // in one step, or the nemesis could restart the node in between
      yield* Effect.sync(() => {
        if (["killed", "stopped"].includes(Effect.runSync(node.status))) Effect.runSync(node[command])
      })
      yield* Effect.sleep(5)
    }
    yield* Effect.sleep(5)
    return yield* node.status
  }))

it.each(["kill", "kill-all", "stop"] as const)(
  "the nemesis ends the fault %s although the test has paused or resumed the node while it was down",
  async (fault) => {
    expect(await statusAfter(fault, "pause")).toBe("running")
    expect(await statusAfter(fault, "resume")).toBe("running")
    expect(await statusAfter(fault, "stop")).toBe("stopped")
  }
)
