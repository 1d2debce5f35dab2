import { expect, it } from "@effect/vitest"
import { Cluster, names } from "./cluster.js"

it("a replica that lacks the state does not make the others execute its orders again and again", () => {
  const cluster = new Cluster(names(4))
  for (let i = 0; i < 4; i++) {
    cluster.request(3, { _tag: "OpenSession" })
    cluster.settle((_, to) => to < 3)
  }
  cluster.say(names(4)[0]!, 3, { _tag: "Stable", checkpoint: cluster.at(0).durable.checkpoint })
  const tick = (hasImages: boolean) => {
    cluster.fire(3, "status")
    cluster.settle((_from, _to, { message }) => hasImages || message._tag !== "Image")
  }
  for (let i = 0; i < 10; i++) tick(false)
  expect([cluster.at(0).executed, cluster.at(3).executed]).toEqual([4, 0])
  tick(true)
  expect(cluster.at(3).executed).toBe(4)
  expect(cluster.replies.map(({ reply }) => reply._tag)).toEqual(Array(4).fill("LeadershipLost"))
})

it("a replica that has left its view alone gets its orders executed without a timer", () => {
  const cluster = new Cluster(names(4))
  for (const place of [3, 2, 1]) cluster.request(place, { _tag: "OpenSession" })
  cluster.settle(() => false)
  for (const place of [3, 2, 1]) cluster.fire(place, "progress")
  cluster.settle((_, to, { message }) => to === 3 && message._tag !== "ViewChange")
  expect(cluster.places.map(({ state }) => state.durable.view)).toEqual([0, 0, 0, 1])
  cluster.request(3, { _tag: "OpenSession" })
  cluster.settle()
  expect(cluster.at(0).executed).toBe(1)
})

it.each([8, 9])("a replica at the high watermark %i gets the checkpoint whose signatures it has missed", (window) => {
  const cluster = new Cluster(names(2), { window })
  for (let i = 0; i <= window; i++) {
    cluster.request(0, { _tag: "OpenSession" })
    cluster.settle((_, to, { message }) => to === 0 || message._tag !== "Checkpoint")
  }
  expect(cluster.at(1).executed).toBe(window)
  for (let i = 0; i < 3; i++) {
    for (const place of [0, 1]) cluster.fire(place, "status")
    cluster.settle()
  }
  expect(cluster.at(1).executed).toBe(window + 1)
})
