/** What a node acknowledged, it can save and load again, and every replica has the same. */
import { afterAll, describe, expect, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as HashMap from "effect/HashMap"
import * as Layer from "effect/Layer"
import * as Metric from "effect/Metric"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { PersistentMap } from "synod/core/PersistentMap"
import * as Prng from "synod/core/Prng"
import * as Codec from "synod/network/Codec"
import * as Network from "synod/network/Network"
import { Client } from "synod/services/consensus/internal/replica/client/Client"
import * as MemoryLog from "synod/services/consensus/MemoryLog"
import type { ReplicaOptions } from "synod/services/consensus/ReplicaOptions"
import * as SharedLog from "synod/services/consensus/SharedLog"
import * as LogConsensus from "synod/services/LogConsensus"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Pbft from "synod/services/Pbft"
import * as Raft from "synod/services/Raft"
import type { Machine, Replica } from "synod/services/ReplicatedStateMachine"
import { Consensus, machine } from "synod/services/ReplicatedStateMachine"
import * as Storage from "synod/storage/Storage"
import { kindOf, observed } from "../../../network/codec/values.js"
import { logged } from "../../../network/logged.js"
import { inSoak, scaled } from "../../../scale.js"
import { going } from "../../support.js"

const keys = Object.fromEntries(["a", "b", "c"].map((name) => [name, Pbft.generateKeys()]))

type Algorithm = "Raft" | "Multi-Paxos" | "PBFT" | "a shared log"

const layerOf = (algorithm: Algorithm, options: ReplicaOptions, engine: MemoryLog.MemoryLog) => {
  if (algorithm === "Raft") return Raft.layer(options)
  if (algorithm === "Multi-Paxos") return MultiPaxos.layer(options)
  if (algorithm === "a shared log") {
    const { node, snapshotEvery } = options
    const log = SharedLog.layerMemory(engine, node)
    return Layer.provide(LogConsensus.layer({ node, cluster: "test", snapshotEvery }), log)
  }
  const publicKeys = Object.fromEntries(options.nodes.map((name) => [name, keys[name]!.publicKey]))
  const { privateKey } = keys[options.node]!
  return Pbft.layer({ faults: 0, ...options, authentication: { _tag: "Ed25519", privateKey, publicKeys } })
}

/** Nodes that start again from their data. */
const cluster = <S, C, R>(
  of: Machine<S, C, R>,
  { algorithm = "Raft", nodes = ["a"], ...options }: Partial<ReplicaOptions> & { readonly algorithm?: Algorithm } = {}
) =>
  Effect.gen(function*() {
    const lines: Array<string> = []
    const ground = yield* Layer.build(Layer.merge(Network.layerMemory({ serialise: true }), Storage.layerMemory))
    const [scope, engine] = [yield* Effect.scope, MemoryLog.make()]
    const scopes = new Map<string, Scope.Closeable>()
    const start = (node = "a"): Effect.Effect<Replica<S, C, R>, unknown> =>
      Effect.gen(function*() {
        yield* Scope.close(scopes.get(node) ?? (yield* Scope.make()), Exit.void)
        const own = yield* Scope.fork(scope, "sequential")
        scopes.set(node, own)
        const layer = layerOf(
          algorithm,
          { node, nodes, seed: node.charCodeAt(0), snapshotEvery: 8, ...options },
          engine
        )
        const context = yield* Layer.buildWithScope(Layer.provide(layer, Layer.succeedContext(ground)), own)
        return yield* Scope.provide(Context.get(context, Consensus).replicate(of), own)
      }).pipe(Effect.provide(logged(lines)))
    return { lines, start }
  })

/** The nodes that propose batches without the check, as a log of format 2 has them. Each test has its own names. */
const unchecked = new Set<string>()
const { form } = Client.prototype
afterAll(() => {
  Client.prototype.form = form
})
Client.prototype.form = function(...given) {
  const { port } = this
  if (unchecked.has(port.voting?.electorate.self)) this.port = { ...port, isChecked: () => false }
  try {
    return form.apply(this, given)
  } finally {
    this.port = port
  }
}

const story = <A, E>(test: Effect.Effect<A, E, Scope.Scope>) => going(Effect.scoped(test), 20)

/** The message of the defect with which a command fails, or "executed". */
const verdictOf = <A, E>(proposal: Effect.Effect<A, E>): Effect.Effect<string> =>
  Effect.map(
    Effect.exit(proposal),
    Exit.match({ onSuccess: () => "executed", onFailure: (cause) => (Cause.squash(cause) as Error).message })
  )

const repeated = <A, E>(count: number, effect: Effect.Effect<A, E>) => Effect.repeat(effect, { times: count - 1 })

const whole = <S>(state: S): S => state

/** The number of snapshots in this process. */
const snapshots = Effect.map(Metric.snapshot, (all) => {
  const found = all.find(({ id }) => id === "synod_snapshot_seconds")
  return found?.type === "Histogram" ? found.state.count : 0
})

interface Link {
  readonly next: Link | null
}
const Link: Schema.Codec<Link> = Schema.Struct({ next: Schema.NullOr(Schema.suspend(() => Link)) })

const Mistakes = Schema.Struct({
  count: Schema.Int,
  last: Schema.String,
  left: Schema.optional(Schema.Natural),
  stock: Schema.HashMap(Schema.String, Schema.Natural),
  list: Link
})

const mistakes = machine("mistakes", {
  command: Schema.Literals(["count", "undefined", "repair", "negative", "deep", "result", "negative result"]),
  result: Schema.Natural,
  state: Mistakes,
  initial: { count: 0, last: "", stock: HashMap.empty(), list: { next: null } },
  apply: (state, command) => {
    const next = { ...state, count: state.count + 1 }
    const list = () => Array.from({ length: 600 }).reduce<Link>((next) => ({ next }), { next: null })
    if (command === "undefined") return [{ ...next, last: undefined as never }, 0]
    if (command === "repair") return [{ ...next, last: "repaired" }, 0]
    if (command === "negative") return [{ ...next, left: -1, stock: HashMap.make(["ada", -2]) }, 0]
    if (command === "deep") return [{ ...next, list: list() }, 0]
    return [next, command === "result" ? "text" as never : command === "negative result" ? -1 : next.count]
  }
})

describe.each(["Raft", ...inSoak("Multi-Paxos" as const), "PBFT", "a shared log"] as const)(
  "values over %s",
  (algorithm) => {
    it.effect("a value without an encoding or one that breaks a filter fails its command alone", () =>
      story(Effect.gen(function*() {
        const { start } = yield* cluster(mistakes, { algorithm, nodes: ["a", "b", "c"] })
        const replicas = [yield* start("a"), yield* start("b"), yield* start("c")]
        for (const replica of replicas) {
          yield* replica.propose("count")
          const commands = ["undefined", "count", "deep", "result", "negative"] as const
          expect(yield* Effect.forEach(commands, (one) => verdictOf(replica.propose(one)), { concurrency: 5 })).toEqual(
            [
              expect.stringContaining("state.last: expected a string, found undefined"),
              "executed",
              expect.stringMatching(/state\.list\.next.*nesting beyond 512 levels/),
              expect.stringContaining("result: expected a number, found a string"),
              expect.stringMatching(/state\.(left|stock\.ada): not a NonNegative, so it breaks a filter/)
            ]
          )
          expect(yield* replica.propose("negative result")).toBe(-1)
        }
        yield* repeated(16, replicas[0]!.propose("count"))
        replicas[1] = yield* start("b")
        for (const replica of replicas) {
          const { count, left, stock } = yield* replica.read(whole)
          expect([count, left, [...stock]]).toEqual([28, undefined, []])
        }
      })))
  }
)

describe("values", () => {
  it.effect("a command without the check keeps its result in a replay, and the cluster continues", () =>
    story(Effect.gen(function*() {
      const { lines, start } = yield* cluster(mistakes, { nodes: ["k", "l", "m"] })
      unchecked.add("k").add("l")
      const [a, b] = [yield* start("k"), yield* start("l"), yield* start("m")]
      expect(yield* verdictOf(a.propose("undefined"))).toBe("executed")
      yield* repeated(20, b.propose("count"))
      expect(lines.join("\n")).toMatch(/no snapshot is taken.*state\.last: expected a string.*propose a command/)
      for (const node of ["k", "l"]) unchecked.delete(node)
      const again = yield* start("k") // from a log with unchecked commands
      expect(yield* again.propose("count")).toBe(22)
      expect(yield* verdictOf(again.propose("deep"))).toContain("nesting")
      yield* again.propose("repair")
      yield* Effect.sleep("3 seconds")
      expect(yield* Effect.flip(Stream.runHead((yield* start("l")).watch({ from: 1 })))).toHaveProperty("floor", 23)
      expect(yield* verdictOf(again.propose("undefined"))).toContain("state.last")
    })))

  it.effect("a snapshot follows the repair without a restart", () =>
    story(Effect.gen(function*() {
      const { start } = yield* cluster(mistakes, { nodes: ["p", "q"] })
      unchecked.add("p")
      const [a] = [yield* start("p"), yield* start("q")]
      yield* a.propose("undefined")
      yield* repeated(12, a.propose("count"))
      const before = yield* snapshots
      yield* a.propose("repair")
      yield* Effect.sleep("3 seconds")
      expect(yield* snapshots).toBe(before + 2)
      expect(yield* a.stats).toHaveProperty("restarts", 0)
    })))

  it.effect("a codec by hand encodes the state only for snapshots, and one that it cannot read is not kept", () =>
    story(Effect.gen(function*() {
      let encodings = 0
      const { lines, start } = yield* cluster(
        machine("by hand", {
          command: Schema.Int,
          result: Schema.Void,
          state: {
            encode: (all: ReadonlyArray<number>, writer) => writer.string(JSON.stringify([++encodings, ...all])),
            decode: (reader): ReadonlyArray<number> => {
              const all: Array<number> = JSON.parse(reader.string()).slice(1)
              return all.includes(13) ? reader.fail("13") : all
            }
          },
          initial: [],
          apply: (all, one) => [[...all, one], undefined]
        }),
        { snapshotEvery: 16 }
      )
      const replica = yield* start()
      encodings = 0
      for (let i = 0; i < 20; i++) yield* replica.propose(i)
      expect(encodings).toBeLessThan(10)
      expect(lines.join("\n")).toContain("no snapshot is taken")
      expect(yield* (yield* start()).read((all) => all.length)).toBe(20)
    })))

  it.effect("drafts of a series keep a command that fails apart, and pages keep what an unchecked one has stored", () =>
    story(Effect.gen(function*() {
      const Account = Schema.Struct({ cents: Schema.Natural, note: Schema.String })
      const accountOf = (i: number) => ({
        cents: i === 7 || i === 9 ? -i : i,
        note: i === 13 ? undefined as never : "x".repeat(i === 9 ? 5_000 : 50)
      })
      const bank = machine("bank", {
        command: Schema.Int,
        result: Schema.Int,
        state: Codec.persistentMap(Codec.fromSchema(Account)),
        initial: PersistentMap.empty<typeof Account.Type>(),
        apply: (all, i) => [all.set(`k${i}`, accountOf(i)), all.size],
        applyAll: (all, commands, _version, _revision, series) => {
          const draft = PersistentMap.draft(all, series)
          const sizes = commands.map((i) => [draft.size, draft.set(`k${i}`, accountOf(i))] as const)
          return [draft.finish(), sizes.map(([size]) => size)]
        }
      })
      const { lines, start } = yield* cluster(bank, { pagedImageBytes: 4_096, nodes: ["r"] })
      const first = yield* start("r")
      const propose = (from: number, count: number) =>
        Effect.forEach(Array.from({ length: count }, (_, i) => from + i), (i) => verdictOf(first.propose(i)), {
          concurrency: "unbounded"
        })
      yield* propose(20, 1_500)
      expect((yield* propose(0, 20)).flatMap((verdict, i) => verdict === "executed" ? [] : [i])).toEqual([7, 9, 13])
      unchecked.add("r")
      for (const i of [7, 9]) yield* first.propose(i)
      unchecked.delete("r")
      yield* Effect.sleep(100)
      lines.length = 0
      const second = yield* start("r")
      const read = yield* second.read((all) => [all.size, all.get("k7")?.cents, all.get("k9")?.cents, all.has("k13")])
      expect(read).toEqual([1_519, -7, -9, false])
      yield* second.propose(2_000)
      expect(lines.join("\n")).toMatch(/^WARN.*state\.k[79]\.cents: not a NonNegative, so it breaks a filter/m)
    })))

  it.effect("law: every replica has what the log gives, also after a restart from a snapshot", () =>
    story(Effect.gen(function*() {
      for (let seed = 0; seed < scaled(2, 6); seed++) {
        const random = Prng.make(seed)
        const { next, schema } = kindOf(random, 2)
        const values: Array<unknown> = []
        for (let i = 0; i < 10; i++) values.push(next(values.at(-1), whole))
        const { start } = yield* cluster(machine("generated", {
          command: Schema.Int,
          result: Schema.Void,
          state: Schema.Array(schema),
          initial: [],
          apply: (all, i) => [[...all, values[i]], undefined]
        }))
        const replica = yield* start()
        for (const i of values.keys()) yield* Effect.exit(replica.propose(i))
        const before = yield* replica.read(observed)
        expect(yield* (yield* start()).read(observed), `seed ${seed}`).toEqual(before)
      }
    })))

  it.effect("a replica shares no object with those who propose and watch", () =>
    story(Effect.gen(function*() {
      const Items = Schema.Struct({ items: Schema.mutable(Schema.Array(Schema.String)) })
      const { start } = yield* cluster(machine("lists", {
        command: Items,
        result: Items,
        state: Schema.Array(Items),
        initial: [],
        apply: (all, one) => [[...all, one], one]
      }))
      const replica = yield* start()
      const command = { items: ["first"], password: "secret" }
      const outcome = yield* Effect.callback<{ items: Array<string> }, unknown>((resume) => {
        replica.unsafePropose(command, resume)
        command.items.push("by the caller")
      })
      outcome.items.push("in the result")
      yield* Stream.runForEach(
        Stream.take(replica.watch({ from: 1 }), 1),
        ({ command, result }) =>
          Effect.sync(() => [command.items.push("by a watcher"), result.items.push("by a watcher")])
      )
      expect(yield* replica.read(whole)).toStrictEqual([{ items: ["first"] }])
      expect(yield* verdictOf(replica.propose({ items: [5 as never] })))
        .toContain("command.items[0]: expected a string, found a number; nothing was executed")
    })))

  it.effect("commands whose codec reads the rest of the bytes remain apart", () =>
    story(Effect.gen(function*() {
      const { start } = yield* cluster(
        machine("raw", {
          command: Codec.bytes,
          result: Schema.Int,
          state: Schema.Array(Schema.Int),
          initial: [],
          apply: (all, { length }) => [[...all, length], length]
        }),
        { nodes: ["a", "b"] }
      )
      const [a, b] = [yield* start("a"), yield* start("b")]
      yield* Effect.forEach([1, 2, 3], (length) => a.propose(new Uint8Array(length)), { concurrency: 3 })
      expect([yield* a.read(whole), yield* b.read(whole)]).toEqual([[1, 2, 3], [1, 2, 3]])
    })))
})
