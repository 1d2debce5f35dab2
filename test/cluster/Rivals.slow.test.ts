/** Two clusters of one name on simulated nodes. `npm run swarm -- durable --scenario restores` draws further cases. */
import { afterEach, expect, vi } from "@effect/vitest"
import { Effect, Option, Stream } from "effect"
import { ClusterNode, DistributedLock, KeyValue } from "synod/cluster"
import { ActorArchive } from "synod/durable"
import { Nodes } from "synod/testing"
import { rosterIs } from "../durable/actors/actor-node/support.js"
import { scaled } from "../scale.js"
import { it } from "../simulated.js"
import { add, count, on, portable, soon, Total, total } from "./support.js"

const sim = () => ({ seeds: scaled(1), timeout: 170_000 })
const problems = Effect.map(ClusterNode.health, (health) => health.problems.join("\n"))
const rival = (name: string) => `the data of ${name} belong to another cluster`

afterEach(() => void vi.unstubAllEnvs())

it.sim(
  "a rival stops each replicated service at each member, also after a restart, until one token keeps them all",
  sim(),
  Effect.gen(function*() {
    const cluster = yield* Nodes.make()
    const layer = on(portable, { peers: ["a", "b", "c"], join: true })
    const [a, b] = [yield* cluster.start("a", on(portable)), yield* cluster.start("b", on(portable))]
    yield* cluster.cut(a, b)
    for (const node of [a, b]) yield* node.run(Effect.all([count(), add(), KeyValue.put("at", node.name)]))
    for (const node of [a, b]) yield* node.restart({ layer })
    const c = yield* cluster.start("c", layer)
    yield* cluster.cut(c, b)
    yield* soon(c.run(rosterIs("a c")))

    // only a meets b
    yield* cluster.heal
    yield* cluster.cut(c, b)
    yield* Effect.sleep("2 seconds")
    yield* b.kill
    for (const node of [a, c]) yield* node.restart()
    const calls = [
      count(),
      Effect.flatMap(Total, (replica) => replica.read((value) => value, { level: "stale" })),
      KeyValue.get("at"),
      add()
    ]
    for (const call of calls) expect((yield* Effect.flip(c.run(call))).message).toContain(rival("b"))
    const locked = DistributedLock.withLock("total")(() => Effect.void)
    expect(yield* Effect.isSuccess(Effect.timeout(c.run(locked), "10 seconds"))).toBe(false)
    expect(yield* c.run(ClusterNode.health)).toMatchObject({ isLive: true, isReady: false })
    // the operator can still look at the data
    yield* c.run(Stream.runDrain(ActorArchive.backupStream({ stale: true })))

    vi.stubEnv("SYNOD_ACCEPT_DISK", /SYNOD_ACCEPT_DISK=(keep[^\s,]+)/.exec(yield* c.run(problems))![1]!)
    yield* c.restart()
    expect(yield* soon(a.run(total))).toBe(1)
    expect(yield* soon(a.run(add("ann", "once")))).toBe(2)
    expect(yield* a.run(KeyValue.get("at"))).toEqual(Option.some("a"))
    yield* soon(a.run(locked))

    yield* b.restart()
    expect((yield* Effect.flip(b.run(total))).message).toContain("An operator has kept the data of a")
    expect(yield* a.run(count())).toBe(2)
  })
)
