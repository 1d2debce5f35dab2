/** When the steps of several slices share a commit. */
import { expect } from "vitest"
import { call, puppet, range, story, together } from "./stage.js"

const sizes = []

const wrap = (store) => ({
  ...store,
  commit: (batches) => {
    const size = batches.flatMap(({ writes }) => writes).filter(({ table }) => table === "actors").length
    if (size > 0) sizes.push(size)
    return store.commit(batches)
  }
})

for (
  const [law, millis, least, most] of [
    ["a commit waits for further slices of a backlog, but only for 30 ms", 2, 12, 15],
    ["a commit does not wait for the next slow handler", 40, 1, 1]
  ]
) {
  story(law, function*({ compute, host }) {
    const Worker = puppet("Worker", { work: () => (compute(millis), "done") })
    const a = yield* host("a", [Worker])
    const askAll = (words) => a.run(together(range(40), (i) => call(Worker, `w${i}`, words)))
    yield* askAll("note awake")
    sizes.length = 0
    yield* askAll("work")
    expect(sizes[0]).toBeGreaterThanOrEqual(least)
    expect(sizes[0]).toBeLessThanOrEqual(most)
  }, { wrap })
}
