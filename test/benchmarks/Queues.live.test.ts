/** The cases of queues give the expected results, and their client notices wrong ones. */
import { expect, it } from "vitest"
import { start } from "../../benchmarks/suites/durable/queues/synod.js"
import { offering } from "../../benchmarks/suites/durable/queues/workload.js"

/** A queue in memory, which delivers each item `copies` times. */
const checksumWith = async ({ copies = 1, knowsIds = true }) => {
  const { handle, runOn } = offering(true)
  const ids = new Set<string | undefined>()
  const offer = async (item: number, id?: string) => {
    if (knowsIds && ids.has(id)) return
    ids.add(id)
    for (let copy = 0; copy < copies; copy++) handle(item)
  }
  return (await runOn({ offer })(100)).checksum
}

it("a round notices items that arrive twice, and a queue that ignores ids", async () => {
  expect(await checksumWith({})).toBe("100")
  expect(await checksumWith({ copies: 2 })).toBe("200")
  expect(await checksumWith({ knowsIds: false })).toBe("101")
})

it("our queue delivers each item of a round once", async () => {
  const { run, stop } = await start("on disk", true)
  try {
    expect((await run(25)).checksum).toBe("25")
  } finally {
    await stop?.()
  }
})
