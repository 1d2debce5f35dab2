/** A member can always be added, whatever the size and the form of the state. A transfer that stalls says why. */
import { assert, describe, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as Choice from "synod/core/Choice"
import { PersistentMap } from "synod/core/PersistentMap"
import * as Codec from "synod/network/Codec"
import * as Network from "synod/network/Network"
import { PagesSent } from "synod/services/consensus/internal/replica/snapshot/pageMessages"
import type { ReplicaOptions } from "synod/services/consensus/ReplicaOptions"
import * as ReplicatedStateMachine from "synod/services/ReplicatedStateMachine"
import * as Storage from "synod/storage/Storage"
import { logged } from "../../../../network/logged.js"
import { isSoak } from "../../../../scale.js"
import { changing } from "../../../layers.js"
import { going, id, limited } from "../../../support.js"
import { algorithms } from "../upgrade/upgrades.js"

/** A command appends to a text, so a value can become longer than any command or message. */
const texts = ReplicatedStateMachine.machine("texts", {
  command: Schema.Struct({ key: Schema.String, letter: Schema.String, count: Schema.Int }),
  result: Schema.Void,
  state: Codec.persistentMap(Codec.fromSchema(Schema.String)),
  initial: PersistentMap.empty<string>(),
  apply: (map, { count, key, letter }) => [map.set(key, (map.get(key) ?? "") + letter.repeat(count)), undefined]
})

type Replica = ReplicatedStateMachine.Replica<typeof texts.initial, Parameters<typeof texts.apply>[1], void>

/** Starts members whose snapshots have values of these lengths. Returns the first one, and how to start another node. */
const filled = (
  algorithm: keyof typeof algorithms,
  network: Layer.Layer<Network.Network>,
  nodes: Array<string>,
  lengths: ReadonlyArray<number>,
  pagedImageBytes = 2_048
) =>
  Effect.gen(function*() {
    const links = Layer.succeedContext(yield* Layer.build(network))
    const disks = Layer.succeedContext(yield* Layer.build(Storage.layerMemory))
    const start = (node: string, options: Partial<ReplicaOptions> = {}, storage = disks) =>
      Layer.build(
        algorithms[algorithm]({
          node,
          nodes,
          joins: !nodes.includes(node),
          seed: node.charCodeAt(0),
          snapshotEvery: 2,
          pagedImageBytes,
          ...options
        }).pipe(Layer.provide([links, storage]))
      ).pipe(Effect.flatMap((built) => Context.get(built, ReplicatedStateMachine.Consensus).replicate(texts)))
    const first = Effect.map(Effect.forEach(nodes, (node) => start(node)), ([a]) => a!)
    // a stop takes a snapshot
    yield* Effect.scoped(
      Effect.flatMap(
        first,
        (a) => Effect.forEach(lengths, (count, i) => a.propose({ key: `key ${i}`, letter: "abc"[i % 3]!, count }))
      )
    )
    return { a: yield* first, start }
  })

const add = (replica: Replica, node: string) =>
  replica.changeMembership([{ _tag: "AddLearner", id: id(node), promote: true }], { timeout: "2 minutes" })

const until = (holds: Effect.Effect<boolean>) =>
  Effect.repeat(Effect.delay(holds, 50), { until: (isTrue) => isTrue }).pipe(Effect.timeout("2 minutes"))

const votes = (replica: Replica, node: string) =>
  until(Effect.map(replica.status, ({ members }) => members.some((one) => one.node === node && one.role === "voter")))

const contentOf = (replica: Replica) => replica.read((map) => [...map].toSorted())

/** A network that loses the answers with pages while `isLosing` is set. */
const withoutPages = (links: { isLosing: boolean }) =>
  changing(Network.layerMemory({ serialise: true }), (context) => {
    const network = Context.get(context, Network.Network)
    const losing: Network.NetworkService = {
      ...network,
      join: (options) =>
        Effect.map(network.join(options), (endpoint) => ({
          ...endpoint,
          send: (to, message) => {
            if (!links.isLosing || !((message as unknown) instanceof PagesSent)) endpoint.send(to, message)
          }
        }))
    }
    return Context.make(Network.Network, losing)
  })

/** Runs a test on virtual time, and gives it the lines of the log. */
const withLog = <E>(test: (lines: Array<string>) => Effect.Effect<void, E, Scope.Scope>) => {
  const lines: Array<string> = []
  return Effect.provide(going(Effect.scoped(test(lines)), 50), logged(lines))
}

describe.each(["Raft", "Multi-Paxos"] as const)("a new member of %s", (algorithm) => {
  it.effect.each(isSoak ? [1, 2, 3, 4, 5, 6] : algorithm === "Raft" ? [1, 2] : [3])(
    "receives any state over any network, and votes: seed %i",
    (seed) =>
      withLog((lines) =>
        Effect.gen(function*() {
          const choice = Choice.random(seed)
          const pick = <A>(...all: Array<A>) => all[choice.below(all.length, "pick")]!
          const { a, start } = yield* filled(
            algorithm,
            limited([8_192, 65_536, 1 << 24][seed % 3]!),
            seed % 2 === 0 ? ["a"] : ["a", "b", "c"],
            Array.from({ length: pick(4, 9) }, () => pick(900, 5_000, 100_000))
          )
          const d = yield* start("d", { pagedImageBytes: pick(2_048, Infinity) })
          yield* add(a, "d")
          yield* votes(d, "d")
          assert.deepStrictEqual(yield* contentOf(d), yield* contentOf(a))
          assert.match(lines.join(), /d: received the state of . *: \d+ bytes in \d+ pages/)
          assert.isUndefined((yield* d.status).catchUp)
        })
      )
  )

  it.effect("says in its status and its log why no page arrives, and continues when they do", () =>
    withLog((lines) =>
      Effect.gen(function*() {
        const links = { isLosing: true }
        const { a, start } = yield* filled(algorithm, withoutPages(links), ["a"], [5_000, 5_000, 5_000])
        const d = yield* start("d")
        yield* Effect.forkChild(add(a, "d"))
        yield* Effect.sleep("5 seconds")
        for (let second = 0; second < 10; second++) {
          assert.include((yield* Effect.delay(d.status, 1_000)).catchUp?.problem, "get no answer from a")
          const { applied, commitIndex } = yield* d.status
          assert.isAbove(commitIndex, applied)
        }
        assert.isTrue(lines.some((line) => /^WARN.*d: cannot receive the state of a.*get no answer/.test(line)))
        links.isLosing = false
        yield* votes(d, "d")
        assert.isUndefined((yield* d.status).catchUp)
      })
    ))

  it.effect("names the limit that refuses a snapshot", () =>
    withLog(() =>
      Effect.gen(function*() {
        const { a, start } = yield* filled(algorithm, Network.layerMemory(), ["a"], [1, 1, 100_000], Infinity)
        const small = changing(Storage.layerMemory, (context) => {
          const storage = Context.get(context, Storage.Storage)
          return Context.make(Storage.Storage, {
            ...storage,
            limits: { ...storage.limits!, maxCheckpointBytes: 60_000 }
          })
        })
        const d = yield* start("d", {}, small)
        yield* Effect.forkChild(add(a, "d"))
        yield* Effect.sleep("3 seconds")
        assert.include((yield* d.status).catchUp?.problem, "maxCheckpointBytes")
      })
    ))
})
