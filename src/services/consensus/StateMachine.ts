/**
 * A state machine: the definition that an application writes, and the form in which replicas run it.
 *
 * @since 0.2.0
 */
import { type Codec, fromSchema } from "../../network/Codec.js"
import type { BackupRule } from "../internal/backup.js"
import type { Machine, Step, Untyped } from "./internal/replica/machine.js"
import type { Shape } from "./internal/replica/shape.js"
import { withDeclared } from "./internal/replica/upgrade/edits.js"
import { assertSound } from "./internal/replica/upgrade/stages.js"
import { assertSynchronous, synchronous } from "./internal/replica/values/synchronous.js"

export type { Machine } from "./internal/replica/machine.js"

export type { Shape } from "./internal/replica/shape.js"

/**
 * Converts the data of an earlier machine, for a change that Schemas cannot express. The replicas are that machine
 * until every member knows the new `version`. Then each converts its state once, at the same position of the log. The
 * functions must be pure.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { ReplicatedStateMachine } from "synod"
 *
 * const before = ReplicatedStateMachine.machine("Visits", {
 *   command: Schema.Int, result: Schema.Void, state: Schema.Int,
 *   initial: 0,
 *   apply: (total, by) => [total + by, undefined]
 * })
 * class Visits extends ReplicatedStateMachine.Tag<Visits>()("Visits", {
 *   command: Schema.Int, result: Schema.Void, state: Schema.BigInt,
 *   initial: 0n,
 *   version: 2,
 *   migration: { from: before, state: (total) => BigInt(total) },
 *   apply: (total, by) => [total + BigInt(by), undefined]
 * }) {}
 * ```
 *
 * @since 0.3.0
 * @category models
 */
export interface Migration<S, C, R, S0, C0, R0> {
  /** The machine as it was, with a lower `version`. It may have a migration of its own. */
  readonly from: Machine<S0, C0, R0> | { readonly machine: Machine<S0, C0, R0> }
  readonly state: (state: NoInfer<S0>) => S
  /** Converts earlier commands that are still in the log or on their way. By default their Schemas translate them. */
  readonly command?: ((command: NoInfer<C0>) => C) | undefined
  /** Converts the results of the earlier `apply`. By default their Schemas translate them. */
  readonly result?: ((result: NoInfer<R0>) => R) | undefined
}

/**
 * A state machine. `apply` is a pure function of its arguments. If it throws, every replica gets the same error as the
 * result of the command (`ApplyFailed`), and the state does not change. Snapshots contain the state, and equal states
 * must have equal encodings. TypeScript infers S, C and R from `state`, `command` and `result`.
 *
 * A replica stops, and keeps its data, if its results or its state differ from the confirmed ones, or from those of a
 * majority.
 *
 * To change the behaviour of `apply`, increase `version`, and keep the earlier behaviour for lower versions. All
 * replicas change to the new version at the same position of the log, once every voter knows it. So the nodes can be
 * upgraded one by one.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { ReplicatedStateMachine } from "synod"
 *
 * // version 2 refuses to overdraw the account
 * class Account extends ReplicatedStateMachine.Tag<Account>()("Account", {
 *   command: Schema.Int, result: Schema.Int, state: Schema.Int,
 *   initial: 0,
 *   version: 2,
 *   apply: (total, by, version) => {
 *     const next = version >= 2 && total + by < 0 ? total : total + by
 *     return [next, next]
 *   }
 * }) {}
 * ```
 *
 * @since 0.1.0
 * @category models
 */
export interface Definition<S, C, R, SI, CI, RI, S0 = never, C0 = never, R0 = never> {
  readonly command: Shape<C, CI>
  readonly result: Shape<R, RI>
  readonly state: Shape<S, SI>
  /**
   * The fields that the state no longer has, such as `["credit", "lines.note"]`. Their values are deleted. A release that
   * lacks any other stored field does not start. If a later
   * release has used a removed name again, list it twice to remove that field too.
   *
   * @since 0.4.0
   */
  readonly removed?: ReadonlyArray<string> | undefined
  /**
   * The present names of fields of the state, by their former paths: `{ credit: "balance", "lines.qty": "quantity" }`.
   * They keep their values, also when a node goes back to the earlier release.
   *
   * @since 0.4.0
   */
  readonly renamed?: Readonly<Record<string, string>> | undefined
  /** The state of a new cluster. Data keep the state with which they began, so an edit does not affect them. */
  readonly initial: NoInfer<S>
  /**
   * Set by the machines of Synod, whose initial states never change and need no record.
   *
   * @internal
   */
  readonly isInitialFixed?: boolean | undefined
  /** @internal */
  readonly backup?: BackupRule<NoInfer<S>> | undefined
  /** The latest version of `apply` that this code supports: a positive integer. Defaults to 1. */
  readonly version?: number | undefined
  /**
   * The earliest version that this code supports. Set it when you remove a migration, or the behaviour of earlier
   * versions. A node does not start from data that have not reached it. Defaults to 1.
   */
  readonly minVersion?: number | undefined
  readonly migration?: Migration<NoInfer<S>, NoInfer<C>, NoInfer<R>, S0, C0, R0> | undefined
  /**
   * Returns the next state and the result of the command. `version` is the version in force: `minVersion` in a new cluster, until
   * every voter knows a higher one. `revision` is the number of this command, as in `Replica.watch`.
   */
  readonly apply: (
    state: NoInfer<S>,
    command: NoInfer<C>,
    version: number,
    revision: number
  ) => readonly [NoInfer<S>, NoInfer<R>]
  /**
   * Applies several commands together, if that costs less. The result must be that of `apply` for one command after the
   * other. If it throws, the commands are applied individually. `revision` is the number of the first command.
   *
   * Nobody uses the states between the calls with the same `series`. A function that never throws can therefore give it
   * to `PersistentMap.draft`, and saves copies.
   */
  readonly applyAll?:
    | ((
      state: NoInfer<S>,
      commands: ReadonlyArray<NoInfer<C>>,
      version: number,
      revision: number,
      series?: object
    ) => readonly [NoInfer<S>, ReadonlyArray<NoInfer<R>>])
    | undefined
  /**
   * Returns about how many bytes a command adds to the encoded state. The number is 0 or negative for a command that
   * removes something, which even a full state accepts. Defaults to the length of the encoded command.
   */
  readonly growth?: ((state: NoInfer<S>, command: NoInfer<C>) => number) | undefined
  /**
   * Set if `growth` only tells which commands add something (any positive number), and not how much. The size of the
   * state is then computed as without `growth`. Defaults to false.
   */
  readonly isGrowthVague?: boolean | undefined
}

/**
 * Creates a machine from its name and definition, and derives its codecs. Throws a `RangeError` if the version is not a
 * positive integer, if a migration lacks something that it needs, or if `removed` or `renamed` contradicts the state.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { ReplicatedStateMachine } from "synod"
 *
 * const counter = ReplicatedStateMachine.machine("counter", {
 *   command: Schema.Int,
 *   result: Schema.Int,
 *   state: Schema.Int,
 *   initial: 0,
 *   apply: (total, by) => [total + by, total + by]
 * })
 * counter.apply(1, 2) // [3, 3]: a test needs no cluster
 * const replica = Effect.flatMap(ReplicatedStateMachine.Consensus, ({ replicate }) => replicate(counter))
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const machine = <const S, C, const R, SI, CI, RI, S0 = never, C0 = never, R0 = never>(
  name: string,
  definition: Definition<S, C, R, SI, CI, RI, S0, C0, R0>
): Machine<S, C, R> => {
  const { apply, applyAll, command, growth, initial, isGrowthVague, result, state, version: known = 1 } = definition
  if (!Number.isSafeInteger(known) || known < 1) {
    throw new RangeError(`machine ${JSON.stringify(name)}: version must be a positive integer, got ${known}`)
  }
  const { migration, minVersion = 1 } = definition
  if (!Number.isSafeInteger(minVersion) || minVersion < 1 || minVersion > known) {
    throw new RangeError(`machine ${JSON.stringify(name)}: minVersion must be from 1 to ${known}, got ${minVersion}`)
  }
  assertSynchronous(name, apply)
  const from = migration && ("machine" in migration.from ? migration.from.machine : migration.from)
  const made: Machine<S, C, R> = {
    name,
    initial,
    isInitialFixed: definition.isInitialFixed,
    source: `${apply} ${applyAll}`,
    backup: definition.backup,
    version: known,
    minVersion,
    migration: migration && { ...migration, from } as Step, // its functions receive only values of `from`
    apply: (before, one, version = known, revision = 1) =>
      synchronous(apply(before, one, Math.max(version, minVersion), revision)),
    applyAll: applyAll &&
      ((before, commands, version = known, revision = 1, series) =>
        applyAll(before, commands, Math.max(version, minVersion), revision, series)),
    growth,
    isGrowthVague,
    command: codecOf(command),
    result: codecOf(result),
    state: withDeclared(name, codecOf(state), definition)
  }
  assertSound(made as Untyped)
  return made
}

const codecOf = <A, I>(shape: Shape<A, I>): Codec<A> => "ast" in shape ? fromSchema(shape) : shape
