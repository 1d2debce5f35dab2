/**
 * One replica has another `apply`. It stores a wrong value, or only `undefined` where the others leave a field out.
 *
 * Laws: in the end the running replicas are equal, or each reports that no majority agrees. A replica stops only after
 * a wrong value, and then does not start again. A majority continues.
 */
import * as Effect from "effect/Effect"
import * as HashMap from "effect/HashMap"
import * as Schema from "effect/Schema"
import { PersistentMap } from "../../../../src/core/PersistentMap.js"
import * as Codec from "../../../../src/network/Codec.js"
import { machine } from "../../../../src/services/consensus/ReplicatedStateMachine.js"
import type { At, Run, Workload } from "../../Workload.js"
import { callers } from "../callers.js"
import { Fleet } from "./Fleet.js"
import { type AnyMachine, drawReplicas, type OwnReplica, running } from "./ownReplica.js"

const Row = Schema.Struct({ value: Schema.Int, note: Schema.optional(Schema.String) })
type Row = typeof Row.Type
type Entries = ReadonlyArray<readonly [string, Row]>

interface Table<S> {
  readonly codec: Codec.Codec<S>
  readonly from: (entries: Entries) => S
  readonly entries: (state: S) => Iterable<Entries[number]>
}

const table = <S>(codec: Codec.Codec<S>, from: Table<S>["from"], entries: Table<S>["entries"]) =>
  ({ codec, from, entries }) as Table<unknown> // its functions get only its own states

const Entry = Schema.Tuple([Schema.String, Row])

/** Each kind of collection is digested in its own way. */
const tables = {
  "array": () => table(Codec.fromSchema(Schema.NullOr(Schema.Array(Entry))), (all) => all, (all) => all ?? []),
  "record": () => table(Codec.fromSchema(Schema.Record(Schema.String, Row)), Object.fromEntries, Object.entries),
  "map": () => table(Codec.fromSchema(Schema.ReadonlyMap(Schema.String, Row)), (all) => new Map(all), (map) => map),
  "set": () => table(Codec.fromSchema(Schema.ReadonlySet(Entry)), (all) => new Set(all), (set) => set),
  "hash map": () => table(Codec.fromSchema(Schema.HashMap(Schema.String, Row)), HashMap.fromIterable, (map) => map),
  "persistent map": () =>
    table(Codec.persistentMap(Codec.fromSchema(Row)), (all) => PersistentMap.from(all), (map) => map),
  "struct": () =>
    table(
      Codec.fromSchema(
        Schema.Struct({ rows: Schema.optional(Schema.Array(Entry).pipe(Schema.check(Schema.isMaxLength(1_000)))) })
      ),
      (rows) => ({ rows }),
      ({ rows = [] }) => rows
    )
}

const bugs = {
  none: (value: number): Row => ({ value }),
  harmless: (value: number): Row => ({ value, note: undefined }),
  wrong: (value: number): Row => ({ value: value % 3 === 0 ? -value : value })
}

type Bug = keyof typeof bugs

const [outvoted, split] = ["divergence: a replica is outvoted", "divergence: no majority agrees"]
const verdict = "its state differs from that of the majority"

/** Two comparisons have happened by this time, unless faults have delayed them. */
const comparedMillis = 14_000

export const divergence: Workload = {
  name: "divergence",
  rareEvents: [outvoted, split],
  isPassive: true,
  // replicas are compared every ten seconds
  fits: ({ tempo }) => tempo >= 300,
  draw: (run, use) =>
    Effect.sync(() => {
      const { draws } = run
      const [[kind, make], bug] = [draws.pick(Object.entries(tables)), draws.pick(["harmless", "wrong", "wrong"])]
      const { codec, entries, from } = make()
      // any other message about a difference is a false alarm
      const layerOf = drawReplicas(run, bug === "wrong" ? /differs from that|hold different states/ : /^$/)
      const machineOf = (own: Bug) =>
        machine("rows", {
          command: Schema.Int,
          result: Schema.Void,
          state: codec,
          initial: from([]),
          isInitialFixed: bug === "wrong", // its batches have no digests, so only its states are compared
          apply: (state, value) => [from([...entries(state), [`k${value}`, bugs[own](value)]]), undefined]
        }) as AnyMachine
      const first = draws.shuffled<Bug>(draws.chance(0.25) ? [bug, "none"] : [bug, "none", "none"])
      const fleet = new Fleet(run, first, (own, node, nodes) => layerOf(machineOf(own), node, nodes))
      const textOf = (state: unknown) => Array.from(entries(state), ([, { value }]) => value).sort().join()
      let values = 0
      const add = Effect.ignore(Effect.flatMap(running, (replica) => replica.propose(++values)))
      run.tell(`the replicas of a ${kind} have the bugs ${first}`)
      return use(fleet.plan({
        clients: (at) => callers(run, 1, (draws) => at(draws.pick(fleet.names), add)),
        settle: (at) => settle(run, at, fleet, textOf)
      }))
    })
}

const settle = (run: Run, at: At<OwnReplica>, fleet: Fleet<Bug, OwnReplica>, textOf: (state: unknown) => string) =>
  Effect.gen(function*() {
    const look = Effect.gen(function*() {
      const replica = yield* running
      return { text: yield* replica.read(textOf), isSplit: (yield* replica.status).divergence !== undefined }
    }).pipe(Effect.catch(({ message }) => Effect.succeed(message)))
    const stopped = new Set<string>()
    const obstacle = Effect.gen(function*() {
      const views = []
      for (const node of fleet.names) {
        const view = yield* at(node, look)
        if (view._tag === "None") return `${node} is down`
        if (typeof view.value !== "string") views.push(view.value)
        else if (view.value.includes(verdict)) stopped.add(node)
        else return `${node}: ${view.value}`
      }
      const states = new Set(views.map(({ text }) => text)).size
      if (states === 1) return undefined
      // a third state arises when a correct replica continues from a snapshot of the wrong one
      if (states === views.length && views.every(({ isSplit }) => isSplit)) return void run.count(split)
      return yield* Effect.as(Effect.sleep(2_000), JSON.stringify(views))
    })
    yield* Effect.sleep(Math.max(0, comparedMillis - run.now()))
    yield* run.eventually("a difference is found", obstacle)
    for (const node of stopped) {
      run.count(outvoted)
      yield* fleet.deploy("none", 0, [node])
      yield* at(node, Effect.ignore(Effect.map(running, () => run.violation("an outvoted replica stays down", node))))
    }
  })
