/** A cluster whose folders are copies begins paused, and one that moves its members in turn does not. */
import { Effect } from "effect"
import { cpSync } from "node:fs"
import { join } from "node:path"
import { DurableActors } from "synod/durable"
import { expect, it } from "vitest"
import { addresses, folder, start } from "./live.js"
import { add } from "./support.js"

/** Returns three members that have served, each in the folder of its name. */
const makeCluster = async () => {
  const root = folder()
  const peers = await addresses("a", "b", "c")
  const startIn = (id: string, name = id) => start({ id, peers, data: join(root, name), create: true })
  const startInCopy = (id: string) => {
    cpSync(join(root, id), join(root, `copy of ${id}`), { recursive: true, preserveTimestamps: true })
    return startIn(id, `copy of ${id}`)
  }
  const nodes = Object.keys(peers).map((id) => startIn(id))
  await Promise.all(nodes.map((node) => node.runPromise(add())))
  return { nodes, startIn, startInCopy }
}

type Node = ReturnType<typeof start>

/** Resumes the store when all these members serve. Returns whether it was paused. */
const wasPaused = async (nodes: ReadonlyArray<Node>) => {
  await Promise.all(nodes.map((node) => node.runPromise(Effect.eventually(add()))))
  return nodes[0]!.runPromise(DurableActors.resume("store"))
}

const stop = (nodes: ReadonlyArray<Node>) => Promise.all(nodes.map((node) => node.dispose()))

it("copies of a majority of the folders begin paused, and a later copy does not pause them again", async () => {
  const { nodes, startInCopy } = await makeCluster()
  await stop(nodes)
  const copies = ["a", "b"].map(startInCopy)
  expect(await wasPaused(copies)).toBe(true)
  expect(await wasPaused([startInCopy("c"), ...copies])).toBe(false)
}, 120_000)

it("members that move one after the other pause nothing", async () => {
  const { nodes, startIn, startInCopy } = await makeCluster()
  // the first one moves while the cluster is down
  await stop(nodes)
  const running = [startInCopy("a"), startIn("b"), startIn("c")]
  expect(await wasPaused(running)).toBe(false)
  for (const [i, id] of [[1, "b"], [2, "c"]] as const) {
    await running[i]!.dispose()
    running[i] = startInCopy(id)
    expect(await wasPaused(running)).toBe(false)
  }
}, 120_000)
