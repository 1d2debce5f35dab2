import { expect, it } from "vitest"
import * as Sort from "../../../src/protocols/sort/Sort.js"
import { ascending } from "../../../src/protocols/sort/Splitters.js"

const protocol = Sort.protocol({ order: ascending })

it.each([["Sample"], ["Sample", "Shuffle"]])(
  "a restarted worker that gets old orders writes nothing (%#)",
  (...old) => {
    const results: Array<unknown> = []
    const wanted: Array<string> = []
    const out = {
      send: (_, { result }) => results.push(result),
      emit: ({ order }) => wanted.push(order.task._tag),
      setTimer: () => {}
    }
    const job = { job: 0, attempt: 1, workers: ["a", "b"], algorithm: "sample", parts: 1, details: "" }
    let state = protocol.start({ id: "b", nodes: job.workers }, undefined, out)
    for (const _tag of [...old, "Write"]) {
      const order = { ...job, task: { _tag, cuts: [], counts: [2, 2] } }
      state = protocol.onMessage(state, "a", { _tag: "Order", order }, out)
    }
    expect(wanted).toEqual(old)
    expect(results).toEqual([{ _tag: "Forgotten" }])
  }
)
