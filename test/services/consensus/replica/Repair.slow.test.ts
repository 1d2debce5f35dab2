/** Members whose pages are damaged, on the deterministic runtime. */
import { assert, describe, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Choice from "synod/core/Choice"
import * as NodeId from "synod/core/NodeId"
import type { PageName } from "synod/core/Pages"
import { PersistentMap } from "synod/core/PersistentMap"
import * as Deterministic from "synod/lab/testing/Deterministic"
import * as Codec from "synod/network/Codec"
import * as FaultInjection from "synod/network/FaultInjection"
import * as Network from "synod/network/Network"
import type { Status } from "synod/services/consensus/ReplicaStatus"
import { KeyListing } from "synod/services/key-value/internal/listing"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Pbft from "synod/services/Pbft"
import * as Raft from "synod/services/Raft"
import * as ReplicatedStateMachine from "synod/services/ReplicatedStateMachine"
import * as MemoryDisk from "synod/storage/MemoryDisk"
import type { Pages } from "synod/storage/Pages"
import * as Storage from "synod/storage/Storage"
import { isSoak, scaled } from "../../../scale.js"
import type { Algorithm } from "../../support.js"

const secrets = (node: string, nodes: ReadonlyArray<string>) =>
  Object.fromEntries(nodes.map((other) => [other, [node, other].toSorted().join("").repeat(16)]))

const { privateKey, publicKey } = Pbft.generateKeys()

const pbft: Algorithm = (options) =>
  Pbft.layer({
    ...options,
    authentication: {
      _tag: "Hmac",
      privateKey,
      publicKeys: Object.fromEntries(options.nodes.map((node) => [node, publicKey])),
      secrets: secrets(options.node, options.nodes)
    }
  })

const three = ["a", "b", "c"]
const logs = [["Raft", Raft.layer, three], ["Multi-Paxos", MultiPaxos.layer, three]] as const
const algorithms = [...logs, ["PBFT", pbft, [...three, "d"]]] as const

const keys = Array.from({ length: 300 }, (_, i) => `key ${i}`)
const valueOf = (key: string, count: number) => `${count} ${key.repeat(40)}`
const countOf = (value = "0") => parseInt(value)

/** Counters that fill many pages. Its `apply` hides errors, which must not turn damage into a result. */
const counters = ReplicatedStateMachine.machine("counters", {
  command: Schema.Array(Schema.String),
  result: Schema.Int,
  state: Codec.persistentMap(Codec.fromSchema(Schema.String)),
  initial: PersistentMap.empty<string>(),
  apply: (before, names) => {
    try {
      const after = names.reduce((map, key) => map.set(key, valueOf(key, countOf(map.get(key)) + 1)), before)
      return [after, countOf(after.get(names[0]!))]
    } catch {
      return [before, -1]
    }
  }
})

type Replica = ReplicatedStateMachine.Replica<PersistentMap<string>, ReadonlyArray<string>, number>

const until = <E>(what: string, isDone: Effect.Effect<boolean, E>) =>
  Effect.repeat(Effect.delay(isDone, 20), { until: (done) => done }).pipe(
    Effect.timeoutOrElse({ duration: "1 minute", orElse: () => Effect.fail(`never: ${what}`) })
  )

/** A cluster with a large state, and the counts that it has acknowledged. */
const clusterOf = (algorithm: Algorithm, nodes: ReadonlyArray<string>, seed = 1) =>
  Effect.gen(function*() {
    const disk = MemoryDisk.make()
    const stores = new Map<string, Pages>()
    const names = new Set<PageName>()
    const storage: Storage.StorageService = {
      open: (options) =>
        Effect.map(disk.storage.open(options), (journal) => ({
          ...journal,
          pages: Effect.map(journal.pages!, (pages) => {
            stores.set(options.node, pages)
            const write: Pages["write"] = (page) => {
              const name = pages.write(page)
              names.add(name)
              return name
            }
            return { ...pages, write }
          })
        }))
    }
    const network = yield* Layer.build(
      Layer.provide(FaultInjection.layer({ choice: Choice.random(seed) }), Network.layerMemory({ serialise: true }))
    )
    const lines: Array<string> = []
    const logger = Logger.layer([Logger.make(({ message }) => void lines.push(String(message)))])
    const scope = yield* Effect.scope
    const running = new Map<string, { readonly replica: Replica; readonly scope: Scope.Closeable }>()
    const start = (node: string, members = nodes) =>
      Effect.gen(function*() {
        const own = yield* Scope.fork(scope, "sequential")
        const options = { node, nodes: members, snapshotEvery: 4, pagedImageBytes: 1_000, loadedStateBytes: 0 }
        const layer = algorithm({ ...options, timeout: "1 minute" }).pipe(
          Layer.provide(Layer.succeedContext(Context.add(network, Storage.Storage, storage)))
        )
        const replica = yield* Effect.flatMap(
          Layer.build(layer),
          (consensus) => Context.get(consensus, ReplicatedStateMachine.Consensus).replicate(counters)
        ).pipe(
          Scope.provide(own),
          Effect.provide(logger),
          Effect.onError(() => Scope.close(own, Exit.void))
        )
        running.set(node, { replica, scope: own })
      })
    const stop = (node: string) => Effect.suspend(() => Scope.close(running.get(node)!.scope, Exit.void))
    const at = (node: string) => running.get(node)!.replica
    const counts = new Map<string, number>()
    const count = (node: string, ...some: ReadonlyArray<string>) =>
      Effect.map(Effect.suspend(() => at(node).propose(some)), (result) => {
        for (const key of some) counts.set(key, (counts.get(key) ?? 0) + 1)
        assert.strictEqual(result, counts.get(some[0]!))
      })
    /** The intact pages of a node. */
    const pagesOf = (node: string) =>
      [...names].filter((name) => stores.get(node)!.has(name) && !flipped.has(node + name))
    const flipped = new Set<string>()
    for (const node of nodes) yield* start(node)
    yield* count("a", ...keys)
    // the next image is due when the commands have had the size of the last one
    const isPaged = Effect.sync(() => nodes.every((node) => pagesOf(node).length > 5))
    yield* until("pages", Effect.andThen(count("a", keys[0]!), isPaged))
    yield* Effect.sleep(500)
    return {
      at,
      count,
      lines,
      pagesOf,
      start,
      stop,
      setFaults: Context.get(network, FaultInjection.FaultInjection).setFaults,
      /** The pages that all members have. */
      shared: () => pagesOf("a").filter((name) => nodes.every((node) => pagesOf(node).includes(name))),
      kill: (node: string) => Effect.andThen(Effect.sync(() => disk.crash(NodeId.make(node))), stop(node)),
      flip: (node: string, name: PageName) => {
        stores.get(node)!.readUnchecked(name).bytes[0]! ^= 4
        flipped.add(node + name)
      },
      textOf: (node: string, name: PageName) => new TextDecoder().decode(stores.get(node)!.readUnchecked(name).bytes),
      /** Deletes all pages of a node that is down. */
      erase: (node: string) =>
        disk.storage.open({ node: NodeId.make(node), cluster: "synod/counters", journal: "counters" }).pipe(
          Effect.flatMap((journal) => journal.pages!),
          Effect.flatMap((pages) => pages.retain([])),
          Effect.scoped
        ),
      /** Reads every page of a node, and compares. */
      check: (node: string) =>
        Effect.map(
          Effect.suspend(() => at(node).read((map) => keys.map((key) => map.get(key)))),
          (values) => assert.deepStrictEqual(values, keys.map((key) => valueOf(key, counts.get(key)!)))
        ),
      reaches: (node: string, what: string, is: (status: Status) => boolean) =>
        until(`${node} ${what}`, Effect.map(Effect.suspend(() => at(node).status), is))
    }
  })

/** A damaged member restarts on purpose. */
const simulated = <E>(program: Effect.Effect<void, E, Scope.Scope>, seed = 1) =>
  Effect.map(Deterministic.run(program, { seed, maxTurns: 2_000_000, allowsDefect: () => true }), ({ exit }) => {
    if (Exit.isFailure(exit)) assert.fail(`seed ${seed}: ${Cause.pretty(exit.cause)}`)
  })

const isRepaired = ({ repair }: Status) => repair?.isComplete === true
const isWaiting = ({ problem = "" }: Status) => /waits for a member with a good copy \(.+restore a backup/.test(problem)

const seeds = scaled(1, 2)

describe.each(algorithms.filter(([name]) => isSoak || name !== "Multi-Paxos"))(
  "a damaged member of %s",
  (_, algorithm, nodes) => {
    it.live(
      "law: while each page has a good copy, every member answers correctly again",
      () =>
        Effect.forEach(Array.from({ length: seeds }, (_, i) => i + 1), (seed) =>
          simulated(
            Effect.gen(function*() {
              const choice = Choice.random(seed)
              const one = <A>(items: ReadonlyArray<A>) => items[choice.below(items.length, "one")]!
              const cluster = yield* clusterOf(algorithm, nodes, seed)
              yield* cluster.setFaults({
                loss: one([0, 0.03]),
                duplication: 0.05,
                delay: { _tag: "Uniform", min: 1, max: 10 }
              })
              const spared = one([...nodes, undefined])
              const victims = nodes.filter((node) =>
                node !== spared && (spared === undefined || one([true, true, false]))
              )
              const down = nodes.filter(() => one([true, false]))
              for (const node of down) yield* one([cluster.stop, cluster.kill])(node)
              const shared = cluster.shared()
              for (const node of victims) {
                if (spared === undefined) cluster.flip(node, shared.splice(choice.below(shared.length, "page"), 1)[0]!)
                else if (down.includes(node) && one([true, false, false])) yield* cluster.erase(node)
                else for (let i = one([1, 3]); i > 0; i--) cluster.flip(node, one(cluster.pagesOf(node)))
              }
              for (const node of down) yield* cluster.start(node)
              // a read or a command finds the damage, and a crash interrupts the repair
              for (const node of victims) {
                const finding = one([true, false])
                  ? cluster.at(node).read((map) => [...map].length, { level: "stale" })
                  : Effect.void
                yield* Effect.timeoutOption(finding, one([1, 10, 30, 100]))
                if (one([true, false])) yield* Effect.andThen(cluster.kill(node), cluster.start(node))
              }
              yield* cluster.count(one(nodes), ...one([keys, [one(keys)]]))
              for (const node of nodes) yield* cluster.check(node)
              for (const node of nodes) yield* cluster.count(node, one(keys))
              for (const node of nodes) yield* cluster.kill(node)
              for (const node of nodes) yield* cluster.start(node)
              for (const node of nodes) yield* cluster.check(node)
            }),
            seed
          )),
      600_000
    )

    it.live("repairs a page that nobody reads", () =>
      simulated(Effect.gen(function*() {
        const cluster = yield* clusterOf((options) => algorithm({ ...options, scrubMillis: 1_000 }), nodes)
        cluster.flip("a", cluster.shared()[0]!)
        yield* Effect.timeout(cluster.reaches("a", "is repaired", isRepaired), 5_000)
        yield* cluster.check("a")
      })))

    it.live("says what it waits for, serves nothing meanwhile, and says when it is repaired", () =>
      simulated(Effect.gen(function*() {
        const cluster = yield* clusterOf(algorithm, nodes)
        for (const node of nodes) yield* cluster.stop(node)
        yield* cluster.erase("a")
        yield* cluster.start("a")
        yield* cluster.reaches("a", "waits", isWaiting)
        assert.match((yield* cluster.at("a").status).problem!, /b: not connected/)
        const read = yield* Effect.flip(cluster.at("a").read((map) => map.size, { level: "stale", timeout: 1_000 }))
        assert.strictEqual(read._tag, "Unavailable")
        // the others have no quorum without its vote
        for (const node of nodes.slice(1, -1)) yield* cluster.start(node)
        yield* cluster.reaches("a", "is repaired", isRepaired)
        yield* cluster.check("a")
        assert.match(cluster.lines.join("\n"), /a: its state is damaged.* is lost[^]*a: has repaired its state/)
      })))

    it.live("learns of damage from the member that fetches the page", () =>
      simulated(Effect.gen(function*() {
        const cluster = yield* clusterOf(algorithm, nodes)
        const last = nodes.at(-1)!
        for (const node of ["a", last]) yield* cluster.stop(node)
        yield* cluster.erase("a")
        const pages = cluster.shared().length === 0 ? cluster.pagesOf("b") : cluster.shared()
        const donors = nodes.slice(1, -1)
        const page = pages.find((name) => nodes.slice(1).every((node) => cluster.pagesOf(node).includes(name)))!
        for (const node of donors) cluster.flip(node, page)
        yield* cluster.start("a")
        for (const node of donors) yield* cluster.reaches(node, "has noticed", ({ repair }) => repair !== undefined)
        yield* cluster.start(last)
        for (const node of nodes) yield* cluster.check(node)
      })))
  }
)

describe.each(logs.filter(([name]) => isSoak || name === "Multi-Paxos"))(
  "a damaged member of %s",
  (_, algorithm, nodes) => {
    it.live("keeps the entries that it has accepted, when it is the only one that has them", () =>
      simulated(Effect.gen(function*() {
        const cluster = yield* clusterOf(algorithm, nodes)
        yield* cluster.kill("b")
        yield* cluster.count("a", ...keys)
        yield* cluster.stop("a")
        yield* cluster.kill("c")
        yield* cluster.erase("a")
        for (const node of ["a", "b"]) yield* cluster.start(node)
        for (const node of ["b", "a"]) yield* cluster.check(node)
      })))

    it.live("answers a listing that meets the damage after its read", () =>
      simulated(Effect.gen(function*() {
        const cluster = yield* clusterOf(algorithm, nodes)
        yield* cluster.stop("a")
        cluster.flip("a", cluster.shared()[0]!)
        yield* cluster.start("a")
        const { read, status } = cluster.at("a")
        yield* read(() => {})
        assert.isUndefined((yield* status).repair)
        const count = Effect.map(new KeyListing(read).list(""), (page) => page.count)
        assert.strictEqual(yield* Effect.catchDefect(count, (defect) => Effect.succeed(String(defect))), keys.length)
        assert.isTrue(isRepaired(yield* status))
      })))

    it.live("follows a change of the members during its repair", () =>
      simulated(Effect.gen(function*() {
        const cluster = yield* clusterOf(algorithm, nodes)
        yield* cluster.stop("a")
        yield* cluster.erase("a")
        yield* cluster.at("b").changeMembership([{ _tag: "AddLearner", id: NodeId.make("d"), promote: false }])
        yield* cluster.count("b", ...keys)
        yield* cluster.start("a")
        yield* cluster.check("a")
        assert.lengthOf((yield* cluster.at("a").status).members, 4)
      })))

    it.live("does not start if it is alone, and names the way forward", () =>
      simulated(Effect.gen(function*() {
        const cluster = yield* clusterOf(algorithm, ["a"])
        yield* cluster.stop("a")
        yield* cluster.erase("a")
        assert.match((yield* Effect.flip(cluster.start("a"))).message, /is lost.*no other member.*restore a backup/)
      })))
  }
)

it.live("a member repairs a page that a command needs just after the start", () =>
  simulated(Effect.gen(function*() {
    const cluster = yield* clusterOf(MultiPaxos.layer, three)
    const page = cluster.pagesOf("a").find((name) => cluster.textOf("a", name).includes(valueOf("key 7", 1)))!
    yield* cluster.count("a", keys[0]!)
    // too large for the step of the start, so the step after it executes this command
    yield* cluster.count("a", ...Array.from({ length: 3_000 }, () => "key 7"))
    // a start knows that everything before a change of the members is decided
    const follower = (yield* cluster.at("a").status).leader === "c" ? "b" : "c"
    yield* cluster.at("a").changeMembership([{ _tag: "Remove", id: NodeId.make(follower) }])
    yield* Effect.sleep(500)
    // an image with that command would not need the page
    assert.isFalse(cluster.pagesOf("a").some((name) => cluster.textOf("a", name).includes(valueOf("key 7", 3_001))))
    yield* cluster.kill("a")
    cluster.flip("a", page)
    yield* cluster.start("a")
    yield* cluster.reaches("a", "is repaired", isRepaired)
    yield* cluster.check("a")
  })))
