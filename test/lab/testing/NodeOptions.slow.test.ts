import { Effect, Layer } from "effect"
import * as Nodes from "synod/lab/testing/Nodes"
import { expect, it } from "vitest"
import { failureOf } from "./nodesSupport.js"

type Slip = (cluster: Nodes.Cluster, a: Nodes.Node<never>, b: Nodes.Node<never>) => Effect.Effect<unknown, unknown>

const make = (options: object): Slip => () => Effect.scoped(Nodes.make(options))
const nemesis = (options: object): Slip => (cluster) => cluster.nemesis({ duration: 1_000, ...options })
const wrong = (value: unknown) => value as never

const slips: ReadonlyArray<readonly [message: string, slip: Slip]> = [
  ["links.delay: Expected a delay such as", make({ links: { delay: 5 } })],
  ["links.delay: Expected a delay such as", make({ links: { delay: { min: 1, max: 5 } } })],
  ["Expected min <= max", make({ links: { delay: { _tag: "Uniform", min: 5, max: 1 } } })],
  ["delay.millis: is missing", make({ links: { delay: { _tag: "Constant" } } })],
  ["link: is unexpected", make({ link: {} })],
  ["maxSyncMillis: Expected an integer", make({ maxSyncMillis: -1 })],
  ["start: Expected a Layer", (cluster) => cluster.start("c", wrong(Effect.void))],
  ["restart: disk", (_, a) => a.restart({ disk: wrong("wiped") })],
  ["offset: is unexpected", (_, a) => a.skew(wrong({ offset: 5 }))],
  ["rate: Expected a finite number above 0", (_, a) => a.skew({ rate: 0 })],
  ["failure.code", (_, a) => a.setDiskFaults({ failure: { code: wrong("FULL") } })],
  ["loss: Expected a probability", (cluster, a, b) => cluster.setLinks(a, b, { loss: 40 })],
  ["slow: Expected a finite duration", (cluster, a, b) => cluster.slow(a, b, -1)],
  ["oneway: is unexpected", (cluster, a, b) => cluster.cut(a, b, wrong({ oneway: true }))],
  ["has returned, got \"a\"", (cluster) => cluster.cut(wrong("a"), wrong("b"))],
  ["no link between", (cluster, a) => cluster.cut(a, a)],
  ["no link between [a] and []", (cluster, a) => cluster.cut(a, [])],
  ["another cluster", (_, a, b) => Effect.scoped(Effect.flatMap(Nodes.make(), (other) => other.cut(a, b)))],
  ["within: is missing", () => Nodes.eventually(Effect.void, wrong({}))],
  ["has returned, got \"a\"", nemesis({ nodes: ["a"] })],
  ["at least one node", nemesis({ nodes: [] })],
  ["at least one fault", nemesis({ faults: [] })],
  ["need a maxLostDisks", nemesis({ faults: ["kill", "wipe"] })],
  ["need a maxLostDisks", nemesis({ faults: ["damage"], maxLostDisks: 0 })],
  ["duration: Expected a duration above 0", nemesis({ duration: -5 })],
  ["duration: Expected a duration above 0", nemesis({ duration: "4s" })],
  ["need two nodes", (cluster, a) => cluster.nemesis({ duration: 1_000, faults: ["partition"], nodes: [a] })]
]

it.each(slips)("nodes refuse an argument that would inject no fault: %s", async (message, slip) => {
  const program = Effect.gen(function*() {
    const cluster = yield* Nodes.make()
    yield* slip(cluster, yield* cluster.start("a", Layer.empty), yield* cluster.start("b", Layer.empty))
  })
  expect(await failureOf(program)).toContain(message)
})
