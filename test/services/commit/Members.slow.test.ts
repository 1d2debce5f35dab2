/** Replicated commit on a `ClusterNode` depends on no disk, no name and no list of members. */
import { describe, expect } from "@effect/vitest"
import { Deferred, Effect, Fiber, Layer, Stream } from "effect"
import { ClusterNode, TransactionalStore, TwoPhaseCommit } from "synod/cluster"
import { NodeParts } from "synod/cluster/internal/foundation"
import * as NodeId from "synod/core/NodeId"
import * as Changes from "synod/services/consensus/internal/replica/members/changes"
import * as MemoryLog from "synod/services/consensus/MemoryLog"
import * as SharedLog from "synod/services/consensus/SharedLog"
import * as LogConsensus from "synod/services/LogConsensus"
import { Nodes, TestCluster } from "synod/testing"
import { isReady, on } from "../../cluster/support.js"
import { scaled } from "../../scale.js"
import { it } from "../../simulated.js"
import { book, Books, books, counts, decisions, isCleared, soon, strand } from "./books.js"

const sim = { seeds: scaled(1), timeout: 170_000 }
const moments = [["prepared", 0], ["committing", 1]] as const
const nodes = ["a", "b", "c"] as const

describe("replicated commit among members", () => {
  it.sim(
    "grows from one node to five, which enlist each other without a restart",
    sim,
    Effect.gen(function*() {
      const cluster = yield* TestCluster.make(on(books()), { nodes: ["a"] })
      const { a } = cluster.nodes
      expect(yield* a.run(book())).toBe("Committed")
      for (const name of "bcde") {
        const added = yield* cluster.add(name)
        yield* soon(a.run(Effect.map(ClusterNode.members, (members) => members.includes(added.name))))
        expect([yield* a.run(book(name)), yield* added.run(book("a"))]).toEqual(["Committed", "Committed"])
      }
      expect(yield* a.run(counts)).toEqual([9, 9])
    })
  )

  it.sim(
    "does not hold up the start of a node that waits for its admission",
    sim,
    Effect.gen(function*() {
      const d = yield* (yield* Nodes.make()).start("d", on(books(), { peers: [...nodes, "d"], join: true }))
      expect(yield* soon(d.run(ClusterNode.name))).toBe("d")
    })
  )

  for (const [moment, count] of moments) {
    for (const lost of ["coordinator", "host"] as const) {
      for (const loss of ["wipe", "remove"] as const) {
        it.sim(
          `ends a transaction that is ${moment} at the ${loss} of its ${lost}`,
          sim,
          Effect.gen(function*() {
            const cluster = yield* TestCluster.make(on(books()), { nodes })
            const { a, b } = cluster.nodes
            for (const node of Object.values(cluster.nodes)) yield* soon(node.run(isReady))
            const caller = yield* strand(moment, lost === "host" ? b : a, a)
            yield* a.kill
            yield* cluster[loss](a)
            if (lost === "host") expect(yield* soon(Fiber.join(caller))).toBe(count === 1 ? "Committed" : "Aborted")
            const survivor = loss === "wipe" ? a : b
            expect(yield* soon(survivor.run(counts))).toEqual([count, count])
            yield* soon(survivor.run(isCleared))
            expect(yield* b.run(book(survivor.name))).toBe("Committed")
            expect(yield* survivor.run(book("b"))).toBe("Committed")
            // the recovery has left no journal that prevents a removal
            if (loss === "wipe") yield* cluster.remove(b)
          })
        )
      }
    }
  }

  for (const [moment, count] of moments) {
    it.sim(
      `answers the callers of a node that is removed while its transaction is ${moment}`,
      sim,
      Effect.gen(function*() {
        const { a, b, c } = (yield* TestCluster.make(on(books()), { nodes })).nodes
        for (const node of [a, b, c]) yield* soon(node.run(isReady))
        const caller = yield* strand(moment, a)
        const { consensus } = yield* b.run(NodeParts)
        for (const [, replica] of consensus.machines) {
          yield* b.run(Changes.remove(replica, NodeId.make("a"), { force: false }))
        }
        // it cannot learn whether all parts have committed
        expect(yield* Effect.timeout(Fiber.join(caller), 3_000)).toBe("lost")
        expect(yield* Effect.flip(a.run(book()))).toMatchObject({ _tag: "CoordinatorUnavailable" })
        expect(yield* soon(b.run(counts))).toEqual([count, count])
      })
    )
  }

  it.sim(
    "still stops on a blank disk if a store was on that disk",
    sim,
    Effect.gen(function*() {
      const app = Layer.unwrap(Effect.map(
        TransactionalStore.make({ name: "own" }),
        (store) => TwoPhaseCommit.layerReplicated({ participants: [store] })
      ))
      const { nodes: { a } } = yield* TestCluster.make(on(app), { nodes })
      yield* soon(a.run(isReady))
      yield* a.restart({ disk: "blank" })
      yield* soon(
        a.run(Effect.map(ClusterNode.health, ({ problems }) => /resolve the transactions/.test(problems.join())))
      )
    })
  )
})

/** A simulation has no PostgreSQL. These nodes have what commit sees of one: a shared log, and no disk. */
const withoutDisks = Effect.map(Nodes.make(), (cluster) => {
  const engine = MemoryLog.make()
  return (node: string, stores?: Array<string>) => {
    const name = NodeId.make(node)
    const self = Layer.succeed(ClusterNode.ClusterNode, {
      name,
      hasDisk: false,
      backups: {
        stream: () => Stream.empty,
        include: () => Effect.void,
        omit: () => Effect.void,
        unlessPaused: (write) => write
      },
      lostAfter: 2_500,
      members: Effect.succeed([name]),
      health: Effect.succeed({ isLive: true, isReady: true, problems: [] }),
      host: (_, start) => start({ node, nodes: [node], cluster: "synod" }),
      followMembers: (onChange) => onChange([name])
    })
    const log = Layer.provide(LogConsensus.layer({ node }), SharedLog.layerMemory(engine, node))
    return cluster.start(node, Layer.provide(books(undefined, stores), Layer.merge(self, log)))
  }
})

const hasForgotten = (name: string) => Effect.map(decisions, ({ floors }) => !floors.has(NodeId.make(name)))

describe("replicated commit on nodes without disks", () => {
  it.sim(
    "keeps nothing of the names that have left",
    sim,
    Effect.gen(function*() {
      const start = yield* withoutDisks
      for (const [i, [moment]] of [...moments, ...moments].entries()) {
        const node = yield* start(`node ${i}`)
        yield* soon(node.run(counts))
        yield* strand(moment, node)
        yield* node.kill
      }
      const last = yield* start("last")
      expect(yield* soon(last.run(counts))).toEqual([2, 2])
      yield* soon(
        last.run(
          Effect.map(
            decisions,
            ({ aborts, commits, floors }) => expect([aborts.size, commits.size, floors.size]).toEqual([0, 0, 2])
          )
        )
      ) // its own floor, and that of all others
    })
  )

  for (const name of ["a", "b"]) {
    it.sim(
      `keeps a commit of a until it is applied, although ${name} lacks its participant`,
      sim,
      Effect.gen(function*() {
        const start = yield* withoutDisks
        const stores = ["east", "west"]
        const a = yield* start("a", stores)
        yield* strand("committing", a)
        yield* a.kill
        stores.pop()
        const lacking = yield* name === "a" ? a.restart() : start(name, stores)
        yield* Effect.sleep("70 seconds")
        expect(yield* lacking.run(counts)).toEqual([1])
        expect(yield* soon((yield* start("c")).run(counts))).toEqual([1, 1])
      })
    )
  }

  it.sim(
    "never reports an abort of what others have committed during its pause",
    sim,
    Effect.gen(function*() {
      const start = yield* withoutDisks
      const [a, b] = [yield* start("a"), yield* start("b")]
      const taken = yield* Deferred.make<void>()
      const { control } = yield* a.run(Books)
      control.onCommit = Effect.flatMap(Deferred.succeed(taken, undefined), () => Effect.sleep(100))
      const caller = yield* Effect.forkChild(a.run(Effect.catch(book(), ({ _tag }) => Effect.succeed(_tag))))
      yield* Deferred.await(taken)
      yield* a.pause
      yield* soon(b.run(hasForgotten("a")))
      yield* soon(b.run(isCleared))
      yield* a.resume
      expect(yield* Fiber.join(caller)).toBe("InDoubt")
      yield* soon(b.run(Effect.map(hasForgotten("a"), (has) => !has)))
      expect(yield* a.run(book())).toBe("Committed")
      expect(yield* b.run(counts)).toEqual([2, 2])
    })
  )

  it.sim(
    "releases a key for which many transactions of a lost node wait",
    sim,
    Effect.gen(function*() {
      const start = yield* withoutDisks
      const [a, b] = [yield* start("a"), yield* start("b")]
      for (let i = 0; i < 50; i++) yield* strand("prepared", a)
      yield* Effect.sleep(200)
      yield* a.kill
      expect(yield* soon(b.run(counts))).toEqual([0, 0])
    })
  )
})
