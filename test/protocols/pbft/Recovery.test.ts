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
