/** Hosts crash repeatedly: healthy work resumes together, and only the work that kills its process is given up. */
import { Effect, Latch, Queue } from "effect"
import { expect } from "vitest"
import { range, together } from "../stage.js"
import { forEachKind } from "./kinds.js"

const settings = { lostAfter: 1_000, queues: { lease: 1_500 } }

forEachKind("healthy work resumes together after a second crash", function*({ host, kind, started }) {
  const ids = range(40).map(String)
  const a = yield* host("a", () => Effect.never, settings)
  yield* a.run(together(ids, kind.begin))
  for (const _ of range(2)) yield* Effect.delay(a.restart(), 3_000)
  const before = started.length
  yield* Effect.sleep(2_500)
  expect(started.length - before).toBe(ids.length)
}, { partitions: 2 })

for (const [when, millis, maxDeaths] of [["at once", 0, 6], ["after seconds", 3_000, 8]]) {
  forEachKind(`only the work that kills its process ${when} is given up`, function*({ host, kind }) {
    const ids = range(20).map(String)
    const kills = yield* Queue.unbounded()
    const provider = yield* Latch.make()
    const finished = new Set()
    let deaths = 0
    const kill = Effect.suspend(() => Effect.andThen(Queue.offer(kills, ++deaths), Effect.never))
    const finish = (id) => Effect.map(provider.await, () => void finished.add(id))
    const a = yield* host("a", (id) => id === "bad" ? Effect.delay(kill, millis) : finish(id), settings)
    yield* Effect.forkChild(Effect.forever(Effect.andThen(Queue.take(kills), a.restart())))

    yield* a.run(together(ids, kind.begin))
    yield* Effect.exit(Effect.delay(a.run(kind.begin("bad")), 100))
    yield* Effect.sleep(millis === 0 ? 30_000 : 120_000)
    yield* provider.open
    yield* Effect.sleep(20_000)

    expect([...finished].sort()).toEqual(ids.toSorted())
    expect(deaths).toBeGreaterThanOrEqual(5)
    expect(deaths).toBeLessThanOrEqual(kind.label === "item" ? 6 : maxDeaths)
  }, { partitions: 2, allowsDefect: (defect) => /probably kills its process/.test(String(defect)) })
}
