/** A long search needs no more memory than a short one. */
import * as Effect from "effect/Effect"
import { setFlagsFromString } from "node:v8"
import { runInNewContext } from "node:vm"
import { expect, it } from "vitest"
import { simulate } from "../lab/testing/nodesSupport.js"
import { sized } from "../scale.js"
import { runRange } from "./run.js"
import type { Workload } from "./Workload.js"
import { http } from "./workloads/http/http.js"

const countSurvivors = async (references: ReadonlyArray<WeakRef<object>>) => {
  setFlagsFromString("--expose-gc")
  await Effect.runPromise(Effect.sleep(1)) // a reference is strong during the turn that creates it
  runInNewContext("gc")()
  return references.filter((reference) => reference.deref() !== undefined).length
}

it("a fiber of another runtime does not outlive its run", async () => {
  const fiber = await simulate(Effect.sync(() => new WeakRef(Effect.runFork(Effect.never))))
  await simulate(Effect.void)
  expect(await countSurvivors([fiber])).toBe(0)
})

it("the connections of killed servers do not outlive their runs", async () => {
  const runs: Array<WeakRef<object>> = []
  const workload: Workload = {
    ...http,
    draw: (run, use) => Effect.tap(http.draw(run, use), Effect.sync(() => runs.push(new WeakRef(run))))
  }
  for (let seed = 1; runs.length < sized(4, 8); seed++) {
    await Effect.runPromise(runRange({ from: seed, to: seed }, { workloads: [workload] }))
  }
  // a collection need not free everything
  expect(await countSurvivors(runs)).toBeLessThan(4)
}, 600_000)
