/** Stories about a cluster whose nodes have different releases, on each foundation. */
import { Effect, Layer } from "effect"
import { LogConsensus, MemoryLog, Pbft, SharedLog } from "synod"
import { it } from "../../../simulated.js"
import { quiet } from "../../support.js"
import { plain } from "./keyFilters.js"
import { cluster, memory, names } from "./upgrades.js"

const journaled = (algorithm) =>
  Effect.flatMap(
    memory,
    ({ ground, newNetwork }) => Effect.map(cluster(algorithm, ground), (nodes) => ({ ...nodes, newNetwork }))
  )

const four = [...names, "d"]

const signed = () => {
  const keys = Object.fromEntries(four.map((node) => [node, Pbft.generateKeys()]))
  const publicKeys = Object.fromEntries(four.map((node) => [node, keys[node].publicKey]))
  return journaled((options) => {
    const { privateKey } = keys[options.node]
    return Pbft.layer({
      ...options,
      nodes: four,
      snapshotEvery: 32,
      authentication: { _tag: "Ed25519", privateKey, publicKeys }
    })
  })
}

const logged = () => {
  const log = MemoryLog.make()
  return cluster(
    ({ node }) => LogConsensus.layer({ node, cluster: "keys" }),
    (node) => Layer.succeed(SharedLog.SharedLog, log.connect(node))
  )
}

export const foundations = {
  Raft: { members: names, make: () => journaled("Raft") },
  "Multi-Paxos": { members: names, make: () => journaled("Multi-Paxos") },
  "a shared log": { members: names, make: logged },
  PBFT: { members: four, make: signed }
}

export const storyOn = (foundation) => (name, body, seeds = 1) => {
  const { make, members } = foundations[foundation]
  const helped = (nodes) => ({
    ...nodes,
    /** Each node proposes its own name. */
    startAll: (releaseOf) =>
      Effect.all([
        Effect.forEach(members, (node) => nodes.start(node, releaseOf(node))),
        Effect.forEach(members, (node) => Effect.suspend(() => nodes.at(node).propose(node))),
        Effect.sleep(500)
      ]),
    /** Restarts the nodes one by one, and waits until they know each other. */
    deploy: (machine) =>
      Effect.zipRight(
        Effect.forEach(members, (node) => Effect.delay(nodes.restart(node, machine), 500)),
        Effect.sleep(1_000)
      ),
    keysAt: (some, { unwrap } = plain) =>
      Effect.forEach(some, (node) => nodes.at(node).read((state) => Object.keys(unwrap(state)).toSorted())),
    /** The problems of the nodes that have one after some seconds. */
    stopped: Effect.forEach(members, (node) => Effect.suspend(() => nodes.at(node).status)).pipe(
      Effect.map((all) => Object.fromEntries(all.flatMap(({ problem }, i) => problem ? [[members[i], problem]] : []))),
      Effect.delay(4_000)
    )
  })
  it.sim(
    `on ${foundation}, ${name}`,
    { seeds },
    quiet(Effect.scoped(Effect.flatMap(Effect.suspend(make), (nodes) => Effect.gen(() => body(helped(nodes))))))
  )
}
