/** The reminders of one actor fire in the order of their times. A check of an application relies on that. */
import { Effect } from "effect"
import { expect } from "vitest"
import { message, notes, post, puppet, story } from "./stage.js"

const Timer = puppet("Timer", {
  set: (self, delays) => {
    for (const delay of delays.split(" ")) self.remind(delay, { after: Number(delay) }, message(`note ${delay}`))
  },
  same: (self, name) => self.remind(name, { at: new Date(5_000) }, message(`note ${name}`))
})

let isSlow = false

story("a commit that takes longer than two delays does not swap their reminders", function*({ host }) {
  const node = yield* host("a", [Timer])
  yield* node.run(post(Timer, "other", "set 200 600"))
  isSlow = true
  yield* node.run(post(Timer, "ann", "set 100 400"))
  yield* Effect.sleep("3 seconds")
  expect(yield* node.run(notes(Timer, "ann"))).toEqual(["100", "400"])
}, {
  partitions: 1,
  wrap: (store) => ({
    ...store,
    commit: (batches) =>
      Effect.suspend(() => {
        if (!isSlow) return store.commit(batches)
        isSlow = false
        return Effect.tap(Effect.delay(store.commit(batches), 400), Effect.sleep(400))
      })
  })
})

story("reminders of the same time fire in the order in which a host has set them", function*({ host }) {
  const node = yield* host("a", [Timer])
  const names = Array.from({ length: 40 }, (_, index) => String(index))
  for (const name of names) yield* node.run(post(Timer, "ann", `same ${name}`))
  yield* Effect.sleep("10 seconds")
  expect(yield* node.run(notes(Timer, "ann"))).toEqual(names)
}, { partitions: 1 })
