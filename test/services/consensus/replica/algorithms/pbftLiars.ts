/** Runs the PBFT service beside liars, and returns what its honest nodes have applied. */
import { Effect, Layer, Schema } from "effect"
import { ClusterNode, ReplicatedStateMachine } from "synod"
import { Nodes } from "synod/testing"
import { expect } from "vitest"

/** Its state is the list of the commands that it has applied. */
class Log extends ReplicatedStateMachine.Tag<Log>()("Log", {
  command: Schema.String,
  result: Schema.Int,
  state: Schema.Array(Schema.String),
  initial: [],
  apply: (log, command) => [[...log, command], log.length]
}) {}

type Node = Nodes.Node<Log>

export const attacks = ["silent", "garble", "replay", "twin"] as const

/** The first node is the first primary. It does not wait for the layers, so a lie can begin with the first message. */
const start = (peers: ReadonlyArray<string>) =>
  Effect.gen(function*() {
    const cluster = yield* Nodes.make()
    const main = Layer.provide(
      Log.layer,
      ClusterNode.layer({ algorithm: "pbft", peers, replicas: { snapshotEvery: 4 } })
    )
    return { cluster, nodes: yield* Effect.forEach(peers, (name) => cluster.start(name, main)) }
  })

const append = (node: Node, command: string) =>
  node.run(Effect.flatMap(Log, (log) => log.propose(command, { timeout: "1 minute" })))

const appliedAt = (node: Node) => node.run(Effect.flatMap(Log, (log) => log.read((all) => all, { level: "stale" })))

/** Whether two nodes have applied different commands at one position. */
const isFork = (logs: ReadonlyArray<ReadonlyArray<string>>): boolean =>
  logs.some((one) => logs.some((other) => one.some((command, i) => i < other.length && other[i] !== command)))

/**
 * One of four nodes lies to the end, and all make requests. The seed decides whether that is the primary, and whether it
 * lies from its start. Each honest command must be answered, and each honest node must apply it at the answered position.
 */
export const toleratesOneLiar = (attack: typeof attacks[number]) =>
  Effect.gen(function*() {
    const { cluster: { choice }, nodes } = yield* start(["a", "b", "c", "d"])
    const liar = nodes[choice.below(2, "backup") === 0 ? 0 : 1 + choice.below(3, "liar")]!
    const honest = nodes.filter((node) => node !== liar)
    if (choice.below(2, "late") === 1) yield* append(liar, "first")
    const liars = attack === "twin" ? [liar, yield* liar.twin()] : yield* Effect.as(liar.lie(attack), [liar])
    for (const [i, node] of liars.entries()) yield* Effect.forkChild(Effect.ignore(append(node, `liar ${i}`)))

    const client = (node: Node) =>
      Effect.forEach([1, 2, 3], (n) => {
        const command = `${node.name} ${n}`
        const pause = Effect.sleep(choice.below(200, "pause"))
        return Effect.map(Effect.andThen(pause, append(node, command)), (position) => ({ command, position }))
      })
    const answers = (yield* Effect.forEach(honest, client, { concurrency: "unbounded" })).flat()

    const last = Math.max(...answers.map(({ position }) => position))
    const hasAll = (node: Node) => Effect.map(appliedAt(node), (log) => log.length > last)
    for (const node of honest) yield* Nodes.eventually(hasAll(node), { within: "1 minute" })
    const logs = yield* Effect.forEach(honest, appliedAt)
    expect(isFork(logs), JSON.stringify(logs)).toBe(false)
    for (const log of logs) {
      expect(new Set(log).size).toBe(log.length)
      for (const { command, position } of answers) expect(log[position]).toBe(command)
    }
  })

/** Gives all nodes but the last two a twin, on sides that the seed draws. Returns whether those two fork. */
export const forksWithTwins = (peers: ReadonlyArray<string>) =>
  Effect.gen(function*() {
    const { nodes } = yield* start(peers)
    const honest = nodes.slice(-2)
    for (const node of honest) yield* append(node, `${node.name} before`)
    for (const node of nodes.slice(0, -2)) yield* node.twin()
    yield* Effect.sleep(100) // a twin that still greets its peers would lose the race against its original
    const request = (node: Node) => Effect.ignore(Effect.timeout(append(node, node.name), "1 second"))
    yield* Effect.forEach(honest, request, { concurrency: "unbounded" })
    return isFork(yield* Effect.forEach(honest, appliedAt))
  })
