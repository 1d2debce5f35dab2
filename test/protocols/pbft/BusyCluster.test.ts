/** A replica catches up although the others pass a checkpoint before each message of its transfer. */
import { expect, it } from "@effect/vitest"
import * as Pbft from "synod/protocols/pbft/Pbft"
import { withBacklog } from "synod/services/consensus/internal/replica/algorithms/pbftBacklog"
import type { Hears, Letter } from "./cluster.js"
import { Cluster, names, put } from "./cluster.js"

const nodes = names(4)

const fallBehind = (imageChunk: number, messageBytes = 0) => {
  const cluster = new Cluster(
    nodes,
    { imageChunk },
    (config) => withBacklog(Pbft.protocol(config), config, () => messageBytes)
  )
  const slow: Array<Letter> = []
  const delaying: Hears = (_from, _to, letter) => letter.message._tag !== "FetchImage" || (slow.push(letter), false)
  const load = (hears: Hears) => {
    for (let i = 0; i < 4; i++) {
      cluster.request(0, put("value"))
      cluster.settle(hears)
    }
  }
  for (let i = 0; i < 3; i++) load((_, to) => to < 3)
  const round = () => {
    for (const place of nodes.keys()) cluster.fire(place, "status")
    cluster.settle(delaying)
    load(delaying)
    for (const { from, message, to } of slow.splice(0)) cluster.say(from, nodes.indexOf(to), message)
    cluster.settle(delaying)
  }
  const until = (isDone: () => boolean) => {
    for (let i = 0; i < 100 && !isDone(); i++) round()
    expect(isDone()).toBe(true)
  }
  return { cluster, until }
}

it.each([1, 4_096])("one transfer in parts of %i bytes brings a replica up to date", (imageChunk) => {
  const { cluster, until } = fallBehind(imageChunk)
  until(() => cluster.at(3).executed > 0)
  expect(cluster.at(3).executed).toBe(cluster.at(0).executed)
  expect(cluster.at(3).durable.checkpoint.sequence).toBe(cluster.at(0).executed)
})

it("the messages that a replica keeps meanwhile have a limit", () => {
  const { cluster, until } = fallBehind(1, 16_777_216)
  until(() => cluster.at(3).executed > 0)
  expect(cluster.at(3).executed).toBeLessThan(cluster.at(0).executed)
})

it("a source drops the image of a receiver that is silent", () => {
  const { cluster, until } = fallBehind(1)
  until(() => cluster.at(1).lent.length > 0)
  for (let i = 0; i < 10; i++) cluster.fire(1, "status")
  expect(cluster.at(1).lent).toEqual([])
})
