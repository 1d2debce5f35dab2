/**
 * Compares two releases of a replicated state machine. A test in CI can compare the release in production with the
 * present code: commit the description of each release, and check the machine against it. The verdict says how a
 * cluster can be upgraded.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { MachineChange, ReplicatedStateMachine } from "synod"
 *
 * const Deposit = Schema.TaggedStruct("Deposit", { amount: Schema.Int })
 * const Withdraw = Schema.TaggedStruct("Withdraw", { amount: Schema.Int })
 * const account = { result: Schema.Int, state: Schema.Int, initial: 0 }
 *
 * const before = ReplicatedStateMachine.machine("account", {
 *   ...account,
 *   command: Deposit,
 *   apply: (total, { amount }) => [total + amount, total + amount]
 * })
 * const after = ReplicatedStateMachine.machine("account", {
 *   ...account,
 *   command: Schema.Union([Deposit, Withdraw]),
 *   apply: (total, { _tag, amount }) => {
 *     const next = _tag === "Deposit" ? total + amount : total - amount
 *     return [next, next]
 *   }
 * })
 * const change = MachineChange.check(JSON.stringify(MachineChange.describe(before)), after) // { _tag: "Rolling", ... }
 * ```
 *
 * @since 0.2.0
 */
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import * as Result from "effect/Result"
import type { Codec } from "../../network/Codec.js"
import { classNotesOf } from "../../network/codec/conformance/classValues.js"
import { isSame } from "../../network/codec/description/description.js"
import { editionDifferences } from "../../network/codec/description/editions.js"
import { differenceOf, isUnsafe } from "../../network/codec/translation/differences.js"
import { isUndeclared } from "../../network/codec/translation/edits.js"
import * as SchemaChange from "../../network/SchemaChange.js"
import type { OpenError } from "../../storage/StorageError.js"
import { classKeyEdits } from "./internal/replica/outcomes/keyEdits.js"
import { classEditsBetween } from "./internal/replica/upgrade/classEdits.js"
import { classAdvice } from "./internal/replica/upgrade/ClassGuard.js"
import {
  filtersBetween,
  findingsBetween,
  hasRunIn,
  nodeOf,
  refusalsIn,
  removedIn,
  resultEdits,
  uncoveredEdits,
  undeclaredIn,
  widenedTypes
} from "./internal/replica/upgrade/edits.js"
import { keptByReplica, type KeptState } from "./internal/replica/upgrade/KeptStates.js"
import type { Replica } from "./ReplicatedStateMachine.js"
import type { LogError } from "./SharedLogError.js"
import type { Machine } from "./StateMachine.js"

/** @since 0.4.0 */
export type { KeptState } from "./internal/replica/upgrade/KeptStates.js"

/**
 * Describes the values that a release of a machine reads and writes. It is plain JSON: store it with `JSON.stringify`.
 *
 * @since 0.2.0
 * @category models
 */
export interface Description extends Readonly<Record<Part, SchemaChange.Description>> {
  readonly synod: "machine/1"
  readonly name: string
  readonly version: number
  /** Absent if it is 1. */
  readonly minVersion?: number
  /** The machine from which it migrates. */
  readonly from?: Description
  /**
   * The major version of Effect. A description without it counts as one of Effect 3.
   *
   * @since 0.4.0
   */
  readonly effect?: 3 | 4
  /**
   * Set for a state on disk.
   *
   * @since 0.4.0
   */
  readonly isOnDisk?: true
  /**
   * The states of the releases before this one, in the order of their first use.
   *
   * @since 0.4.0
   */
  readonly earlier?: ReadonlyArray<SchemaChange.Description>
}

/**
 * @since 0.2.0
 * @category models
 */
export type Part = "command" | "result" | "state"

/**
 * A machine, or the class that `ReplicatedStateMachine.Tag` creates for one.
 *
 * @since 0.2.0
 * @category models
 */
export type Definition<S, C, R> = Machine<S, C, R> | { readonly machine: Machine<S, C, R> }

/**
 * A difference between two releases. `part` is absent if the difference concerns the whole machine.
 *
 * @since 0.2.0
 * @category models
 */
export interface Difference extends SchemaChange.Difference {
  readonly part?: Part | undefined
}

/**
 * How a cluster can be upgraded.
 *
 * - `Rolling`: restart its nodes one by one. The cluster serves commands meanwhile. The additions in `later` can be
 *   used once every node has the new release.
 * - `Stop`: stop all nodes cleanly, and then start them with the new release. A clean stop takes a snapshot, so the new
 *   release reads no old command. A node that was killed may refuse to start. It then names the command, and has to be
 *   started once with the old release.
 * - `Unsafe`: do not deploy. Data may exist that the new release cannot read. Declare a `migration` for them, or
 *   list a field that has vanished in `removed` or `renamed`.
 *
 * `warnings` is present if the replicas may differ depending on what `apply` does: an edit needs a new `version`, or
 * the old release ran on Effect 3.
 *
 * `rollback` is present if you can go back only under conditions. Each difference names one.
 *
 * `conditions` names each filter of your own. Its code cannot be compared, so the verdict holds only if it
 * accepts the same values in both releases, even under a new version. Without a new version, `conditions` also names
 * each wider type in the state or the result.
 *
 * @since 0.2.0
 * @category models
 */
export type Verdict =
  | {
    readonly _tag: "Rolling"
    readonly later: Differences
    readonly warnings?: Differences
    readonly rollback?: Differences
    readonly conditions?: Differences
  }
  | {
    readonly _tag: "Stop"
    readonly differences: Differences
    readonly warnings?: Differences
    readonly rollback?: Differences
    readonly conditions?: Differences
  }
  | { readonly _tag: "Unsafe"; readonly differences: Differences; readonly warnings?: Differences }

type Differences = ReadonlyArray<Difference>

/**
 * Describes a machine. Throws `SchemaChange.InvalidDescription` if one of its codecs was written by hand and has no
 * `format`.
 *
 * `after` is the description of the release before this one. The result then has the states of all earlier releases, and
 * `check` sees an edit that a node would take for going back.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { writeFileSync } from "node:fs"
 * import { MachineChange, ReplicatedStateMachine } from "synod"
 *
 * class Counter extends ReplicatedStateMachine.Tag<Counter>()("Counter", {
 *   command: Schema.Int,
 *   result: Schema.Int,
 *   state: Schema.Int,
 *   initial: 0,
 *   apply: (total, by) => [total + by, total + by]
 * }) {}
 * writeFileSync("counter.1.json", JSON.stringify(MachineChange.describe(Counter))) // commit this file
 * ```
 *
 * @since 0.2.0
 * @category constructors
 */
export const describe: {
  <S, C, R>(
    definition: Definition<S, C, R>,
    options: { readonly after?: Description | string | undefined }
  ): Description
  <S, C, R>(definition: Definition<S, C, R>): Description
} = <S, C, R>(definition: Definition<S, C, R>, options?: { readonly after?: Description | string | undefined }) => {
  const own = { ...describeStage(definition), effect: 4 as const }
  if (options?.after === undefined) return own
  const chain = chainOf(descriptionOf(options.after))
  const earlier = isSame(chain.at(-1)!, own.state) ? chain.slice(0, -1) : chain
  return earlier.length === 0 ? own : { ...own, earlier: earlier.slice(1 - maxStates) }
}

/** The number of Schemas that a node remembers. */
const maxStates = 64

/** The states that the data of a release have had. */
const chainOf = ({ earlier = [], state }: Description): ReadonlyArray<SchemaChange.Description> =>
  earlier.some((one) => isSame(one, state)) ? earlier : [...earlier, state]

const describeStage = <S, C, R>(definition: Definition<S, C, R>): Description => {
  const { command, disk, migration, minVersion = 1, name, result, state, version = 1 } = "machine" in definition
    ? definition.machine
    : definition
  return {
    synod: "machine/1",
    name,
    version,
    ...(minVersion > 1 && { minVersion }),
    command: describePart(name, "command", command),
    result: describePart(name, "result", result),
    state: describePart(name, "state", state),
    ...(disk && { isOnDisk: true }),
    ...(migration && { from: describeStage(migration.from) })
  }
}

const describePart = <A>(name: string, part: Part, codec: Codec<A>): SchemaChange.Description => {
  if (SchemaChange.isDescribed(codec)) return { ...SchemaChange.describe(codec), ...classNotesOf(codec) }
  throw new SchemaChange.InvalidDescription({
    reason:
      `the codec of the ${part} of machine ${name} was written by hand; give it a format, which names its layout and version`
  })
}

/**
 * Returns how a cluster that runs `before` can be upgraded to `after`. Each is a machine, or its description as JSON
 * text or as the parsed value. Throws `SchemaChange.InvalidDescription` for an invalid description. Give it
 * `{ algorithm: "Pbft" }` for a cluster over `Pbft`, which allows fewer edits.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { readFileSync } from "node:fs"
 * import { MachineChange, ReplicatedStateMachine } from "synod"
 *
 * class Counter extends ReplicatedStateMachine.Tag<Counter>()("Counter", {
 *   command: Schema.Int,
 *   result: Schema.Int,
 *   state: Schema.Int,
 *   initial: 0,
 *   apply: (total, by) => [total + by, total + by]
 * }) {}
 * const verdict = MachineChange.check(readFileSync("counter.1.json", "utf8"), Counter)
 * if (verdict._tag === "Unsafe") throw new Error(verdict.differences.map(({ message }) => message).join("\n"))
 * ```
 *
 * @since 0.2.0
 * @category checks
 */
export const check = <S, C, R, S2, C2, R2>(
  before: Definition<S, C, R> | Description | string,
  after: Definition<S2, C2, R2> | Description | string,
  options?: { readonly algorithm?: "Pbft" | undefined }
): Verdict => {
  const [old, next] = [descriptionOf(before), descriptionOf(after)]
  const changes = changesOf(old, next)
  const isSigned = options?.algorithm === "Pbft"
  const found = warningsOf(old, next, isSigned)
  const warned = found.length === 0 ? {} : { warnings: found }
  const unsafe = [
    ...aboutMachine(old, next),
    ...isSigned
      ? otherLayouts(old, next)
      : [...changes.flatMap((change) => change.unsafe), ...goingBack(old, next)].map(withWayOut),
    ...undeclaredDrops(old, stageFor(old, next))
  ]
  if (unsafe.length > 0) return { _tag: "Unsafe", differences: unsafe, ...warned }
  const mixed = [...changes.flatMap((change) => change.mixed), ...otherConstructors(old, next, isSigned)]
  const rollback = conditionsOfRollback(old, next)
  // they are no warnings, because tests fail on those, and a filter that has not changed would fail them forever
  const conditions = parts.flatMap((part) => {
    const [before, after] = [old[part], (part === "state" ? stageFor(old, next) : next)[part]]
    const isUnversioned = part !== "command" && (isSigned || next.version === old.version)
    return inPart(part, [
      ...filtersBetween(before, after),
      ...isUnversioned ? widenedTypes(before, after, isSigned) : []
    ])
  })
  const notes = { ...warned, ...rollback.length > 0 && { rollback }, ...conditions.length > 0 && { conditions } }
  if (mixed.length > 0) return { _tag: "Stop", differences: mixed, ...notes }
  return { _tag: "Rolling", later: changes.flatMap((change) => change.later), ...notes }
}

/**
 * Returns the states that a node has kept aside, the oldest first. Synod 0.4.0 to 0.8.0 kept a state before they dropped a
 * field that a release lacked and did not declare as `removed`. Over a shared log, all nodes have the same ones.
 *
 * @example
 * ```ts
 * import { Effect, Result, Schema } from "effect"
 * import { Codec, MachineChange, ReplicatedStateMachine, SchemaChange } from "synod"
 *
 * export const lostCredits = <S, C, R>(replica: ReplicatedStateMachine.Replica<S, C, R>) =>
 *   Effect.map(MachineChange.keptStates(replica), (all) =>
 *     all.filter(({ fields }) => fields.includes("credit")).map(({ bytes, description }) => {
 *       const decode = Result.getOrThrow(SchemaChange.decoder(description, Schema.Struct({ credit: Schema.Int })))
 *       return decode(new Codec.Reader(bytes)).credit
 *     }))
 * ```
 *
 * @since 0.4.0
 * @category effects
 */
export const keptStates = <S, C, R>(
  replica: Replica<S, C, R>
): Effect.Effect<ReadonlyArray<KeptState>, OpenError | LogError> =>
  keptByReplica.get(replica.status) ?? Effect.die(new TypeError("expected a replica that Synod has started"))

const withWayOut = (one: Difference): Difference => ({
  ...one,
  message: `${one.message} A \`migration\` can convert it.`
})

const inPart = (part: Part, list: ReadonlyArray<SchemaChange.Difference>): Differences =>
  list.map((one) => ({ ...one, part, message: `${part}: ${one.message}` }))

const warningsOf = (old: Description, next: Description, isSigned: boolean): Differences => {
  const hasNewVersion = next.version > old.version
  const unversioned = hasNewVersion && !isSigned ? [] : [
    ...inPart("command", newDefaults(old, next)),
    ...(["result", "state"] as const).flatMap((part) =>
      inPart(part, uncoveredEdits(part, old[part], next[part], isSigned))
    )
  ]
  const inEdition = (one: Description, part: Part) => ({ description: one[part], effect: one.effect })
  return [
    ...unversioned,
    ...next.isOnDisk === true
      ? inPart("result", resultEdits(old.result, stageFor(old, next).result, hasNewVersion))
      : [],
    ...hasNewVersion && isSigned ? [unusedVersion(old, next)] : [],
    ...parts.flatMap((part) => inPart(part, editionDifferences(inEdition(old, part), inEdition(next, part))))
  ]
}

/** Nodes whose classes accept different values refuse to run together. A migration has the earlier classes too. */
const otherConstructors = (old: Description, next: Description, isSigned: boolean): Differences => {
  if (next.isOnDisk === true) return []
  const stage = stageFor(old, next)
  const found = (["state", "result"] as const).map((part) => [part, classEditsBetween(old[part], stage[part])] as const)
  const all = found.flatMap(([, edits]) => edits)
  if (next.effect === 4 && all.every(({ kind }) => kind === "date")) return []
  return found.flatMap(([part, edits]) =>
    inPart(
      part,
      edits.map(({ after, before, message, path }) => (
        { path, before, after, message: `${message} ${classAdvice(next.name, all, isSigned)}` }
      ))
    )
  )
}

const unusedVersion = (old: Description, next: Description): Difference => ({
  path: "version",
  before: String(old.version),
  after: String(next.version),
  message: "Over Pbft, a higher `version` never comes into force. To change what `apply` does, stop all nodes cleanly."
})

const undeclaredDrops = (old: Description, next: Description): Differences =>
  inPart("state", [...undeclaredIn(findingsBetween(old.state, next.state)), ...spentRemovals(old, next)])

/** A line of `removed` that an earlier release had does not mean the field that has taken the name since. */
const spentRemovals = ({ earlier = [], state }: Description, next: Description) => {
  const removed = removedIn(next.state)
  return findingsBetween(state, next.state)
    .filter(({ fields = [], isDeclared }) =>
      isDeclared === true && removed.includes(fields.join(".")) && hasRunIn(earlier, removed, fields.join("."))
    )
    .map((one) => ({
      ...differenceOf(one),
      message: `${one.path} has returned after an earlier release declared it as removed, so that line does not mean ` +
        "its values. Keep the field, or list its path once more in `removed` to delete them."
    }))
}

/** What the earlier release cannot read of the state, and of the commands that wait in the log for a snapshot. */
const conditionsOfRollback = (old: Description, next: Description): Differences => {
  const unreadable = (part: Part, after: Description, condition: string) =>
    inPart(
      part,
      findingsBetween(after[part], old[part]).filter((one) => isUnsafe(one) || isUndeclared(one)).map((one) => ({
        ...differenceOf(one),
        message: `The earlier release cannot read all that this one writes${
          one.path && ` in ${one.path}`
        }. ${condition}`
      }))
    )
  const stage = stageFor(old, next)
  const deleted = findingsBetween(old.state, stage.state).filter(({ change }) => change === "skipped").map((one) => ({
    ...differenceOf(one),
    message: `${one.path} was removed, and going back does not bring its values back.`
  }))
  const version = {
    path: "version",
    before: String(old.version),
    after: String(next.version),
    message: `Go back only until every member knows version ${next.version}, which is then in force.`
  }
  return [
    ...next.version > old.version ? [version] : [],
    ...inPart("state", deleted),
    ...unreadable("state", stage, "Go back only while the state has no such value, and stop each node cleanly first."),
    ...unreadable("command", next, "Before you go back, stop sending such commands, and stop each node cleanly.")
  ]
}

const newDefaults = (old: Description, next: Description): ReadonlyArray<SchemaChange.Difference> =>
  findingsBetween(old.command, next.command)
    .filter(({ change, fields }) => change === "filled" && fields?.at(-1) !== "_tag")
    .map((one) => ({
      ...differenceOf(one),
      message:
        `${one.path} has a new default, which a replica of the earlier release does not see. If it changes what ` +
        "a command does, raise `version`, and let `apply` ignore the field in the lower version."
    }))

/** A node takes a state that its data have had before the present one for going back, and then changes no field. */
const goingBack = (old: Description, next: Description): Differences => {
  const { state } = stageFor(old, next)
  const [from, to] = [old.state, state].map((one) => chainOf(old).findIndex((other) => isSame(one, other)))
  if (to! < 0 || to! >= from!) return []
  const found = findingsBetween(old.state, state)
  const returned = found.filter(({ change }) => change === "filled" || change === "absent")
    .map((one) => ({ ...differenceOf(one), message: `${one.path} was removed, and its values are gone.` }))
  return inPart(
    "state",
    returned.map((one) => ({
      ...one,
      message:
        `An earlier release had this Schema, so a node takes it for going back, and refuses to start. ${one.message}`
    }))
  )
}

/** Signatures cover the bytes, so each part must keep its layout. */
const otherLayouts = (old: Description, next: Description): Differences =>
  parts.flatMap((part) => {
    const change = SchemaChange.check(old[part], next[part])
    if (change._tag === "Unsafe") return inPart(part, change.differences)
    const message = "The bytes have another layout, and replicas over Pbft have signed them. Begin a new cluster."
    return change.isSameLayout ? [] : inPart(part, [{ path: "", before: "one layout", after: "another", message }])
  })

/** The differences that matter for written data, while nodes of both releases run, and after the upgrade. */
interface Change extends Readonly<Record<"unsafe" | "mixed" | "later", ReadonlyArray<Difference>>> {}

/** With a migration, the data of `old` meet the machine that has its version. */
const stageFor = (old: Description, next: Description): Description =>
  next.from !== undefined && next.from.version >= old.version ? stageFor(old, next.from) : next

const changesOf = (old: Description, next: Description): ReadonlyArray<Change> => {
  const stage = stageFor(old, next)
  if (stage === next) return parts.map((part) => changeOf(part, old[part], next[part]))
  // calls keep the types of their own release, and none waits for its result after a stop
  const calls = (["command", "result"] as const).map((part): Change => {
    const { later, mixed, unsafe } = changeOf(part, old[part], next[part])
    return { unsafe: [], mixed: [...unsafe, ...mixed], later }
  })
  return [...calls, changeOf("state", old.state, stage.state)]
}

const changeOf = (part: Part, old: SchemaChange.Description, next: SchemaChange.Description): Change => {
  const change = SchemaChange.check(old, next)
  const of = (
    list: ReadonlyArray<SchemaChange.Difference>,
    messageOf = (one: SchemaChange.Difference) => one.message
  ) => list.map((one): Difference => ({ ...one, part, message: `${part}: ${messageOf(one)}` }))
  if (change._tag === "Unsafe") {
    const differences = of(part === "state" ? refusalsIn(findingsBetween(old, next)) : change.differences)
    // after a clean stop no command is read again
    return part === "command"
      ? { unsafe: [], mixed: differences, later: [] }
      : { unsafe: differences, mixed: [], later: [] }
  }
  const removed = part === "result" ? lackingIn(next, old) : change.skipped
  return {
    unsafe: [],
    mixed: [
      ...of(removed, ({ path }) => `${path || "The value"} was removed: ${whileMixed[part]}.`),
      ...of(part === "state" && removed.length === 0 ? classKeyEdits(nodeOf(old), nodeOf(next)) : [])
    ],
    later: of([...change.filled, ...change.widened])
  }
}

const parts = ["command", "result", "state"] as const

const whileMixed: Record<Part, string> = {
  command: "while nodes of both releases run, commands that have it are refused, " +
    "and a node whose log still has one to apply does not start with the new release",
  result: "a call at a node of the old release would not get its result from a node of the new one",
  state: "nodes of both releases would have different states"
}

/** The fields that a reader of the old release needs and values of the new one do not have. */
const lackingIn = (next: SchemaChange.Description, old: SchemaChange.Description) => {
  const back = SchemaChange.check(next, old)
  return back._tag === "Safe"
    ? []
    : back.differences.filter(({ before }) => before === "nothing" || before === "optional")
}

const aboutMachine = (old: Description, next: Description): Array<Difference> => {
  const found: Array<Difference> = []
  const note = (path: string, before: string, after: string, message: string) =>
    found.push({ path, before, after, message })
  if (old.name !== next.name) {
    note(
      "name",
      old.name,
      next.name,
      `The machine was called ${old.name}: under the name ${next.name} its data are not found.`
    )
  }
  if (next.version < old.version) {
    const [before, after] = [String(old.version), String(next.version)]
    note("version", before, after, `The version was ${before}: a node that knows only ${after} does not start.`)
  }
  const least = Math.max(...stagesOf(next).map(({ minVersion = 1 }) => minVersion))
  if (least > old.version) {
    const message = `The data have version ${old.version}: first deploy a release that takes them to version ${least}.`
    note("minVersion", String(old.version), String(least), message)
  }
  const kept = migrationsOf(next)
  const removed = migrationsOf(old).find((one) => least < one && one <= next.version && !kept.includes(one))
  if (removed !== undefined) {
    const message = `The migration to version ${removed} was removed: give the machine \`minVersion: ${removed}\`.`
    note("minVersion", String(removed), String(least), message)
  }
  return found
}

/** A machine and those from which it migrates, the latest first. */
const stagesOf = (one: Description): ReadonlyArray<Description> => [one, ...one.from ? stagesOf(one.from) : []]

/** The versions that begin with a migration. */
const migrationsOf = (one: Description): ReadonlyArray<number> =>
  stagesOf(one).slice(1).map(({ version }) => version + 1)

const descriptionOf = <S, C, R>(side: Definition<S, C, R> | Description | string): Description => {
  if (typeof side !== "string" && !("synod" in side)) return describe(side)
  const json = typeof side === "string" ? parse(side) : side
  if (isDescription(json)) return json
  throw new SchemaChange.InvalidDescription({
    reason: "it has no machine with a name, a version, command, result and state"
  })
}

const parse = (text: string): unknown =>
  Result.getOrThrowWith(
    Result.try(() => JSON.parse(text.replace(/^\uFEFF/, "")) as unknown),
    (error) => new SchemaChange.InvalidDescription({ reason: `it is not JSON: ${String(error)}` })
  )

/** `SchemaChange` checks the parts. */
const isDescription = (json: unknown): json is Description =>
  Predicate.hasProperty(json, "synod") && json.synod === "machine/1" &&
  Predicate.hasProperty(json, "name") && typeof json.name === "string" &&
  Predicate.hasProperty(json, "version") && typeof json.version === "number" &&
  parts.every((part) => Predicate.hasProperty(json, part) && Predicate.isObject(json[part])) &&
  (!Predicate.hasProperty(json, "earlier") ||
    (Array.isArray(json.earlier) && json.earlier.every(Predicate.isObject))) &&
  (!Predicate.hasProperty(json, "from") || isDescription(json.from))
