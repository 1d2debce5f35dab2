/** A Raft cluster of 0.5.0 comes to commit its transactions at once, and a later one keeps doing so. */
import { Cause, Effect } from "effect"
import { ActorStore } from "synod/durable"
import { Nodes } from "synod/testing"
import { expect, it } from "vitest"
import { simulated } from "../actor-store/support.js"
import { chain, makeLoad, oneCommit, type Program, programs } from "./transfers.js"

const { now, old } = await programs("one-commit-raft")
const peers = ["a", "b", "c"]

const clusterOf = (first: Program) =>
  Effect.gen(function*() {
    const layerOf = (program: Program) => program.layer({ peers, lostAfter: "30 seconds" })
    const cluster = yield* Nodes.make()
    const nodes = yield* Effect.forEach(peers, (name) => cluster.start(name, layerOf(first)), { concurrency: 3 })
    const running = peers.map(() => first)
    for (const node of nodes) yield* node.run(Effect.timeout(first.ready, "1 minute"))
    const deploy = (i: number, program: Program, disk?: "blank") =>
      Effect.gen(function*() {
        yield* nodes[i]!.stop
        running[i] = program
        yield* nodes[i]!.restart({ layer: layerOf(program), disk })
        yield* nodes[i]!.run(Effect.timeout(program.ready, "1 minute"))
      })
    return { deploy, nodes, ...makeLoad((i, call) => nodes[i]!.run(call(running[i]!)), 4_000) }
  })

it.sequential(
  "a cluster upgrades node by node under transactions, can go back for ten minutes, and then commits them at once",
  () =>
    simulated(Effect.gen(function*() {
      const { deploy, during, paths, round } = yield* clusterOf(old)
      for (const i of [0, 1, 2]) yield* during(deploy(i, now))
      yield* Effect.sleep("1 minute")
      yield* during(deploy(1, old))
      yield* during(deploy(1, now, "blank"))
      expect(yield* Effect.delay(paths, "9 minutes")).toEqual(chain)
      yield* during(Effect.sleep("65 seconds"))
      expect(yield* paths).toEqual(oneCommit)

      const refusal = Cause.pretty(yield* Effect.flip(Effect.sandbox(deploy(2, old))))
      expect(refusal).toContain("failed to start: RecoveryFailed")
      yield* round
      yield* during(deploy(2, now))
      expect(yield* Effect.delay(paths, "30 seconds")).toEqual(oneCommit)
    }))
)

it.sequential(
  "a replica of 0.5.0 that is down keeps the store in its version",
  () =>
    simulated(Effect.gen(function*() {
      const { deploy, nodes, round } = yield* clusterOf(old)
      for (const i of [0, 1]) yield* deploy(i, now)
      yield* nodes[2]!.kill
      yield* Effect.delay(round, "11 minutes")
      expect((yield* nodes[0]!.run(ActorStore.ActorStore)).takesForeignWrites!()).toBe(false)
      yield* Effect.zipRight(deploy(2, old), round)
    }))
)

it.sequential.each([["0.6.0", "2c06835"], ["0.7.0", "95b108a"]])(
  "a cluster of %s upgrades node by node under transactions, and can go back at any time",
  async (_, commit) => {
    const { old: previous } = await programs("one-commit-raft", false, commit)
    await simulated(Effect.gen(function*() {
      const { deploy, during, paths } = yield* clusterOf(previous)
      for (const i of [0, 1, 2]) yield* during(deploy(i, now, i === 1 ? "blank" : undefined))
      expect(yield* Effect.delay(paths, "11 minutes")).toEqual(oneCommit)
      for (const i of [0, 1, 2]) yield* during(deploy(i, previous))
    }))
  }
)

it.sequential(
  "a new cluster commits its first transactions at once",
  () =>
    simulated(Effect.gen(function*() {
      expect(yield* (yield* clusterOf(now)).paths).toEqual(oneCommit)
    }))
)
