/**
 * The machine of a user, in three releases: accounts with a total and notes.
 *
 * | release | change |
 * |---|---|
 * | 2 | a new command, an optional field, a field with a default, and another initial state |
 * | 3 | a migration of the totals from whole units in a number to cents in a bigint |
 */
import * as Effect from "effect/Effect"
import * as HashMap from "effect/HashMap"
import * as Record from "effect/Record"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import { PersistentMap } from "../../../src/core/PersistentMap.js"
import * as Codec from "../../../src/network/Codec.js"
import * as DiskMap from "../../../src/services/consensus/DiskMap.js"
import * as DiskState from "../../../src/services/consensus/DiskState.js"
import type { ConsensusService, Replica, StartError } from "../../../src/services/consensus/ReplicatedStateMachine.js"
import { machine } from "../../../src/services/consensus/ReplicatedStateMachine.js"

const { Int, String: Text, TaggedStruct } = Schema

const Notes = Schema.mutable(Schema.Array(Text))
const named = { id: Int, key: Text }
const FirstCommand = Schema.Union([
  TaggedStruct("Add", { ...named, amount: Int, notes: Notes }),
  TaggedStruct("Remove", named),
  TaggedStruct("Fail", { ...named, by: Schema.Literals(["error", "result", "state", "filter", "in place"]) })
])
const Command = Schema.Union([...FirstCommand.members, TaggedStruct("Label", { ...named, label: Text })])
export type Command = typeof Command.Type

/** The account after the command. */
const Result = Schema.Struct({ total: Int, notes: Notes })
export type Result = typeof Result.Type

const later = {
  label: Schema.optional(Text),
  tier: Text.pipe(
    Schema.withDecodingDefaultType(Effect.succeed("basic")),
    Schema.withConstructorDefault(Effect.succeed("basic"))
  )
}

export interface Account extends Result {
  readonly label?: string | undefined
}

/** How a release stores an account. */
interface Form<V> {
  readonly schema: Schema.Codec<V>
  readonly write: (account: Account) => V
  readonly read: (stored: V) => Account
}

// the encoded side of a Schema does not matter here
const formOf = <V, I>(schema: Schema.Codec<V, I>, write: Form<V>["write"], read: Form<V>["read"]) =>
  ({ schema, write, read }) as unknown as Form<unknown>

const withTier = (tier: string, account: Account): Account => tier === "basic" ? account : { ...account, label: tier }

const forms = [
  formOf(Result, ({ notes, total }) => ({ total, notes }), (account) => account),
  formOf(
    Schema.Struct({ ...Result.fields, ...later }),
    (account) => ({ ...account, tier: "basic" }),
    ({ tier, ...account }) => withTier(tier, account)
  ),
  formOf(
    Schema.Struct({ cents: Schema.BigIntFromString, notes: Notes, ...later }),
    ({ total, ...rest }) => ({ cents: 100n * BigInt(total), ...rest, tier: "basic" }),
    ({ cents, tier, ...rest }) => withTier(tier, { total: Number(cents) / 100, ...rest })
  )
]

/** A collection of accounts. */
interface Table<S> {
  readonly get: (state: S, key: string) => Account | undefined
  readonly set: (state: S, key: string, account: Account | undefined) => S
  readonly keys: (state: S) => ReadonlyArray<string>
}

interface Container<S> extends Table<S> {
  readonly shape: Codec.Codec<S>
  readonly empty: S
}

const containers = {
  "persistent map": ({ read, schema, write }: Form<unknown>): Container<PersistentMap<unknown>> => ({
    shape: Codec.persistentMap(Codec.fromSchema(schema)),
    empty: PersistentMap.empty(),
    get: (map, key) => map.has(key) ? read(map.get(key)) : undefined,
    set: (map, key, account) => account === undefined ? map.delete(key) : map.set(key, write(account)),
    keys: (map) => Array.from(map, ([key]) => key)
  }),
  "hash map": ({ read, schema, write }: Form<unknown>): Container<HashMap.HashMap<string, unknown>> => ({
    shape: Codec.fromSchema(Schema.HashMap(Text, schema)),
    empty: HashMap.empty(),
    get: (map, key) => HashMap.has(map, key) ? read(HashMap.getUnsafe(map, key)) : undefined,
    set: (map, key, account) =>
      account === undefined ? HashMap.remove(map, key) : HashMap.set(map, key, write(account)),
    keys: (map) => [...HashMap.keys(map)]
  }),
  "record": ({ read, schema, write }: Form<unknown>): Container<{ readonly [key: string]: unknown }> => ({
    shape: Codec.fromSchema(Schema.Record(Text, schema)),
    empty: {},
    get: (record, key) => key in record ? read(record[key]) : undefined,
    set: (record, key, account) => {
      const { [key]: _, ...others } = record
      return account === undefined ? others : { ...record, [key]: write(account) }
    },
    keys: Object.keys
  })
}

type ContainerName = keyof typeof containers

/** On disk releases 1 and 2 store units, and release 3 cents. */
const onDisk = (release: number): Table<DiskMap.DiskMap> => {
  const factor = release < 3 ? 1 : 100
  return {
    get: (map, key) => {
      const stored = JSON.parse(map.get(key) ?? "null") as Account | null // `set` has written it
      return stored === null ? undefined : { ...stored, total: stored.total / factor }
    },
    set: (map, key, account) => {
      if (account === undefined) map.delete(key)
      else map.set(key, JSON.stringify({ ...account, total: factor * account.total }))
      return map
    },
    keys: (map) => Array.from(map.entries(), ([key]) => key)
  }
}

/** The only account of a new cluster in memory. */
export const founder = { key: "founder", account: { total: 1, notes: [] } }

export interface Options {
  readonly release: number
  readonly container: ContainerName | "disk"
  readonly hasNewInitial: boolean
  /** Whether the migration changes its argument. */
  readonly isCareless: boolean
  readonly onExecuted: (revision: number, command: Command, result: Result) => void
}

/** The state keeps the notes of the command, and the result shares them, as careless code does. */
const execute =
  <S>({ container, onExecuted }: Options, table: Table<S>) =>
  (state: S, command: Command, _: number, revision: number): readonly [S, Result] => {
    const { key } = command
    const before = table.get(state, key) ?? { total: 0, notes: [] }
    const by = command._tag === "Fail" ? command.by : undefined
    const wrong = { total: 0, notes: [undefined as never] }
    const broken = { total: 0.5, notes: [] }
    if (by === "in place") table.get(state, key)?.notes.push("changed in place")
    const after = command._tag === "Add"
      ? { ...before, total: before.total + command.amount, notes: command.notes }
      : command._tag === "Label"
      ? { ...before, label: command.label }
      : command._tag === "Fail"
      ? by === "state" ? wrong : by === "filter" ? broken : before
      : undefined
    const next = table.set(state, key, after)
    if (by === "error" || by === "in place") throw new Error("refused by the machine")
    const result = by === "state" ? before : after ?? before
    const plain = { total: result.total, notes: result.notes }
    if (by === undefined || (by === "result" && container !== "disk")) onExecuted(revision, command, plain)
    return [next, by === "result" ? wrong : plain]
  }

const copy = <A, B>(from: Table<A>, source: A, to: Table<B>, target: B): B =>
  from.keys(source).reduce((state, key) => to.set(state, key, structuredClone(from.get(source, key))), target)

// Codecs keep their descriptions, which take long to derive. So all runs share them.
const commandCodecs = [Codec.fromSchema(FirstCommand), Codec.fromSchema(Command)]
const resultCodec = Codec.fromSchema(Result)
const shared = Record.map(containers, (make) => forms.map((form) => make(form) as unknown as Container<unknown>))

// clients of release 1 send none of the later commands
const commandOf = (release: number) => commandCodecs[Math.min(release, 2) - 1] as Codec.Codec<Command>

const name = "accounts"

const inMemory = (options: Options, kind: ContainerName) => {
  const { hasNewInitial, release } = options
  const containerOf = (at: number) => shared[kind][at - 1]!
  const definitionOf = (at: number, container: Container<unknown>) => ({
    command: commandOf(at),
    result: resultCodec,
    state: container.shape,
    initial: container.set(container.empty, founder.key, {
      ...founder.account,
      total: hasNewInitial && at > 1 ? 7 : 1
    }),
    apply: execute(options, container),
    isGrowthVague: true,
    growth: (_: unknown, { _tag }: Command) => _tag === "Remove" ? 0 : 1
  })
  const table = containerOf(release)
  if (release < 3) return { table, machine: machine(name, definitionOf(release, table)) }
  const earlier = containerOf(2)
  const migration = {
    from: machine(name, definitionOf(2, earlier)),
    state: (state: unknown) => {
      const converted = copy(earlier, state, table, table.empty)
      if (options.isCareless) { for (const key of earlier.keys(state)) earlier.get(state, key)!.notes.push("migrated") }
      return converted
    }
  }
  return { table, machine: machine(name, { ...definitionOf(3, table), version: 2, migration }) }
}

/** The replica of a release, and how its state is read. */
export interface Accounts extends Pick<Table<unknown>, "get" | "keys"> {
  readonly replica: Replica<unknown, Command, Result>
}

export const replicate = (
  consensus: ConsensusService,
  options: Options
): Effect.Effect<Accounts, StartError, Scope.Scope> => {
  const { container, release } = options
  if (container !== "disk") {
    const { machine, table } = inMemory(options, container)
    return Effect.map(consensus.replicate(machine), (replica) => ({ ...table, replica }))
  }
  const definitionOf = (at: number) => ({
    engine: DiskMap.engine,
    command: commandOf(at),
    result: resultCodec,
    apply: (map: DiskMap.DiskMap, command: Command, version: number, revision: number) =>
      execute(options, onDisk(at))(map, command, version, revision)[1]
  })
  const migration = {
    from: definitionOf(2),
    state: (map: DiskMap.DiskMap) => void copy(onDisk(2), map, onDisk(3), map)
  }
  const definition = { ...definitionOf(release), ...release === 3 && { version: 2, migration } }
  return Effect.map(
    DiskState.replicate(consensus, name, definition),
    (replica) => ({ ...onDisk(release), replica }) as Accounts // the table reads the states of this replica
  )
}
