// Rows for the runner of the growth suite, of which only the last one works.
import { Effect } from "effect"
import process from "node:process"
import { keysOf, linear, timed } from "../../benchmarks/growth/row.mjs"

const works = [
  () => {
    throw new Error("a wrong result")
  },
  () => process.exit(7),
  () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0),
  () => keysOf(10_000)
]

export const rows = works.map((work) =>
  linear("row", { through: "fixture" }, 1, function*(size) {
    yield* timed(size, Effect.sync(work))
  })
)
