/** Atomic commit at a node on an older copy or a blank disk, before and after an operator accepts it. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Random from "effect/Random"
import * as Schema from "effect/Schema"
import { machineOf } from "synod/lab/testing/internal/nodes/cluster"
import * as Codec from "synod/network/Codec"
import { DiskRefused } from "synod/node/internal/identity/policy"
import * as Raft from "synod/services/Raft"
import * as TransactionalStore from "synod/services/TransactionalStore"
import * as TwoPhaseCommit from "synod/services/TwoPhaseCommit"
import { Nodes } from "synod/testing"
import { afterEach, describe, expect, vi } from "vitest"
import { sized } from "../../scale.js"
import { it } from "../../simulated.js"
import { Recording } from "./support.js"

const nodes = ["a", "b", "c"]
const once = { seeds: 1, reduceFor: 0 }
const rest = Effect.sleep("5 seconds")
const payload = Codec.fromSchema(Schema.Struct({}))
const run = (...hosts: ReadonlyArray<string>) =>
  TwoPhaseCommit.run(hosts.map((node) => TwoPhaseCommit.enlist({ node, id: "store", payload, isOnePhase: true }, {})), {
    await: "decision"
  })

class Store extends Recording {
  commitOnePhase(tx: TwoPhaseCommit.TxId) {
    return Effect.sync(() => void this.committed.add(tx))
  }
}

const start = (layer: typeof TwoPhaseCommit.layer) =>
  Effect.gen(function*() {
    vi.unstubAllEnvs() // a seed may run twice
    const cluster = yield* Nodes.make({ allowsDefect: (defect) => defect instanceof DiskRefused })
    const stores = nodes.map(() => new Store("store"))
    let log = ""
    const logger = Logger.layer([Logger.make(({ cause, message }) => log += `${message} ${Cause.pretty(cause)}\n`)], {
      mergeWithExisting: true
    })
    const all = yield* Effect.forEach(nodes, (node, i) =>
      cluster.start(
        node,
        Layer.provide(layer({ node, nodes, participants: [TwoPhaseCommit.shared(stores[i]!, payload)] }), logger)
      ))
    const [a, b] = [all[0]!, all[1]!]
    yield* cluster.setLinks(all, all, { delay: { _tag: "Constant", millis: 5 } })
    yield* rest
    const putBack = machineOf(a).disk.copy().journals
    const goBack = Effect.all([rest, a.kill, Effect.sync(putBack), a.restart()])
    const setTokens = Effect.sync(() => vi.stubEnv("SYNOD_ACCEPT_DISK", log.match(/(?<=ACCEPT_DISK=)\w+/g)!.join()))
    const isolate = cluster.cut([a], all.slice(1))
    return {
      a,
      b,
      stores,
      isolate,
      heal: cluster.heal,
      goBack,
      accept: Effect.all([rest, setTokens, a.restart(), rest])
    }
  })

afterEach(() => void vi.unstubAllEnvs())

describe.each([["two-phase commit", TwoPhaseCommit.layer], ["Paxos Commit", TwoPhaseCommit.layerPaxosCommit]])(
  "%s",
  (_, layer) => {
    const started = start(layer)

    it.sim(
      "law: only the latest disk commits in one phase",
      once,
      Effect.gen(function*() {
        const { a, b, goBack, stores } = yield* started
        const attempts = Effect.forEach([a.run(run("a")), a.run(run("b")), b.run(run("a"))], Effect.isSuccess, {
          concurrency: "unbounded"
        })
        yield* a.restart()
        expect(yield* attempts).toEqual([true, true, true])
        yield* goBack
        yield* Effect.all([attempts, rest, attempts])
        expect(stores.map(({ committed }) => committed.size)).toEqual([2, 1, 0])
      })
    )

    for (const role of ["participant", "coordinator"]) {
      it.sim(
        `law: after a partition, an older copy is no ${role} of a commit in one phase`,
        once,
        Effect.gen(function*() {
          const { a, b, goBack, heal, isolate, stores } = yield* started
          yield* Effect.all([a.run(run("a", "b")), rest, isolate, goBack, rest, rest, heal])
          for (let i = 0; i < 5; i++) {
            yield* Effect.ignore(role === "participant" ? b.run(run("a")) : a.run(run("b")))
          }
          expect(stores.map(({ committed }) => committed.size)).toEqual([1, 1, 0])
        })
      )
    }

    it.sim(
      "law: the store of a refused disk serves no read",
      once,
      Effect.gen(function*() {
        const reads: Array<boolean> = []
        const { a, accept, goBack } = yield* start((options) =>
          options.node !== "a" ? layer(options) : Layer.unwrap(Effect.map(
            TransactionalStore.make({ node: "a", name: "local" }),
            (store) => {
              const read = Effect.map(Effect.isSuccess(store.get("k")), (isServed) => reads.push(isServed))
              return layer({ ...options, participants: [store] }).pipe(Layer.tap(() => read))
            }
          ))
        )
        yield* Effect.all([a.run(run("b", "c")), goBack, accept])
        expect(reads).toEqual([true, false, true])
      })
    )

    it.sim(
      "law: an older copy tells no outcome",
      once,
      Effect.gen(function*() {
        const { a, goBack } = yield* started
        const { tx } = yield* a.run(run("b", "c"))
        yield* goBack
        const said = yield* Effect.flip(
          a.run(Effect.flatMap(TwoPhaseCommit.TwoPhaseCommit, ({ outcome }) => outcome(tx)))
        )
        expect(said._tag).toBe("CoordinatorUnavailable")
      })
    )

    it.sim(
      "law: an accepted copy repeats no id",
      once,
      Effect.gen(function*() {
        const { a, accept, goBack, stores } = yield* started
        yield* Effect.all([a.restart(), rest, a.restart(), rest, a.run(run("b", "c")), goBack, accept])
        yield* Effect.all([a.run(run("a", "b")), rest])
        expect(stores.map(({ committed }) => committed.size)).toEqual([1, 2, 1])
      })
    )

    it.sim(
      "law: an accepted copy aborts no promise that it lacks",
      once,
      Effect.gen(function*() {
        const { accept, b, goBack, stores } = yield* started
        stores[0]!.failures = Infinity
        yield* Effect.all([b.run(run("a", "c")), goBack])
        stores[0]!.failures = 0
        yield* Effect.all([accept, rest])
        expect(stores.map(({ committed }) => committed.size)).toEqual([1, 0, 1])
      })
    )
  }
)

it.sim(
  "law: each blank disk commits through the log under new ids, also with a seeded Random",
  once,
  Effect.gen(function*() {
    const { a, accept, stores } = yield* start((options) =>
      TwoPhaseCommit.layerReplicated(options).pipe(
        Layer.provide(Layer.suspend(() => Layer.effect(Random.Random, Random.withSeed(Random.Random, options.node)))),
        Layer.provide(Raft.layer({ node: options.node, nodes }))
      )
    )
    for (let disks = 1; disks <= sized(3, 6); disks++) {
      if (disks > 1) yield* Effect.all([a.restart({ disk: "blank" }), accept])
      yield* Effect.all([a.run(run("b", "c")), rest])
      expect(stores[1]!.committed.size).toBe(disks)
    }
  })
)
