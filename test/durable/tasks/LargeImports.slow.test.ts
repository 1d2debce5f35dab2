import { Effect } from "effect"
import { Task } from "synod"
import { expect } from "vitest"
import { range, story } from "../actors/stage.js"
import { probe } from "./world.js"

story("imports of large tasks stay below the memory that waiting calls may take", function*({ host }) {
  const { task, types } = probe()
  const a = yield* host("a", types)
  const payload = { text: "x".repeat(500_000) }
  const importOf = (name) => Task.addAll(task, range(140).map((n) => ({ payload, key: name + n, after: "1 hour" })))
  yield* a.run(Effect.forEach(["a", "b"], importOf, { concurrency: 2 }))
  expect((yield* a.run(Task.describe(task, { key: "b139" })))._tag).toBe("Delayed")
}, { seeds: 1, maxBytes: 2 ** 30 })
