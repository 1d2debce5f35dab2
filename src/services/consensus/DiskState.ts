/**
 * States that live on disk. Such a state may be larger than the memory, and a restart does not read it.
 *
 * Guarantee: the same as for states in memory (`ReplicatedStateMachine`). The state, the position in the log and the
 * results that clients may ask for again are changed in one write transaction. So a crash at any point neither repeats
 * nor loses a command.
 * Model: Raft and Multi-Paxos, over a storage with files. All members of a cluster keep their state in this way.
 *
 * `DiskMap.engine` stores strings by key. Another database becomes an `Engine` by the functions of `OpenState`.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { DiskMap } from "synod"
 * import * as DiskState from "synod/services/DiskState"
 *
 * class Accounts extends DiskState.Tag<Accounts>()("Accounts", {
 *   engine: DiskMap.engine,
 *   command: Schema.Struct({ from: Schema.String, to: Schema.String, amount: Schema.Int }),
 *   result: Schema.Boolean,
 *   apply: (accounts, { amount, from, to }) => {
 *     const balance = (name: string) => Number(accounts.get(name) ?? 100)
 *     if (balance(from) < amount) return false
 *     accounts.set(from, String(balance(from) - amount))
 *     accounts.set(to, String(balance(to) + amount))
 *     return true
 *   }
 * }) {}
 *
 * const program = Effect.gen(function*() {
 *   const accounts = yield* Accounts
 *   yield* accounts.propose({ from: "ada", to: "alan", amount: 30 })
 *   return yield* accounts.read((balances) => balances.get("alan")) // "130"
 * })
 * ```
 *
 * @since 0.2.0
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import { onEach } from "../../fibers/Instances.js"
import type { Definition } from "./internal/replica/disk/engine.js"
import type { Held } from "./internal/replica/disk/host.js"
import { diskMachine } from "./internal/replica/disk/machine.js"
import { type HasStored, readStored } from "./internal/replica/logTail.js"
import { warningOf } from "./internal/replica/values/Warnings.js"
import {
  Consensus,
  type ConsensusService,
  type Machine,
  type Replica,
  type StartError
} from "./ReplicatedStateMachine.js"

export type { Definition, Engine, OpenState } from "./internal/replica/disk/engine.js"

/**
 * The class that `Tag` returns: a `Context.Tag` with its layer.
 *
 * @since 0.2.0
 * @category models
 */
export interface TagClass<Self, Name extends string, T, C, R>
  extends Context.ServiceClass<Self, Name, Replica<T, C, R>>
{
  /**
   * The machine, for `MachineChange`. Only `layer` and `replicate` start it.
   *
   * @since 0.4.0
   */
  readonly machine: Machine<unknown, C, R>
  /** Starts the replica of this node, on Raft or Multi-Paxos. */
  readonly layer: Layer.Layer<Self, StartError, Consensus>
}

/**
 * Creates a tag for the replicas of a machine, with its layer.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { DiskMap } from "synod"
 * import * as DiskState from "synod/services/DiskState"
 *
 * // version 2 also counts the names; it is in force once every voter knows it
 * class Names extends DiskState.Tag<Names>()("Names", {
 *   engine: DiskMap.engine,
 *   command: Schema.String,
 *   result: Schema.Int,
 *   version: 2,
 *   apply: (names, name, version) => {
 *     names.set(name, "")
 *     return version >= 2 ? names.size : 0
 *   }
 * }) {}
 * ```
 *
 * @since 0.2.0
 * @category constructors
 */
export const Tag =
  <Self>() =>
  <const Name extends string, T, C, const R, CI, RI, C0 = never, R0 = never, CI0 = never, RI0 = never>(
    name: Name,
    definition: Definition<T, C, R, CI, RI, C0, R0, CI0, RI0>
  ): TagClass<Self, Name, T, C, R> => {
    const tag = Context.Service<Self, Replica<T, C, R>>()(name)
    const layer = onEach(
      Consensus,
      Layer.effect(tag, Effect.flatMap(Consensus, (consensus) => replicate(consensus, name, definition)))
    )
    // a definition that is refused fails its layer, and not the import of its module
    const machine = { get: () => diskMachine(name, definition) }
    return Object.defineProperty(Object.assign(tag, { layer }), "machine", machine) as TagClass<Self, Name, T, C, R>
  }

/**
 * Starts the replica of a machine at this node. `name` is the name of its channel on the network. The data that a read
 * receives are those of the moment: copy what you need from them.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { DiskMap, ReplicatedStateMachine } from "synod"
 * import * as DiskState from "synod/services/DiskState"
 *
 * // one machine for each tenant, whose names are known at run time
 * const notesOf = (tenant: string) =>
 *   Effect.flatMap(ReplicatedStateMachine.Consensus, (consensus) =>
 *     DiskState.replicate(consensus, `notes of ${tenant}`, {
 *       engine: DiskMap.engine,
 *       command: Schema.Struct({ title: Schema.String, text: Schema.String }),
 *       result: Schema.Void,
 *       apply: (notes, { text, title }) => notes.set(title, text)
 *     }))
 * ```
 *
 * @since 0.2.0
 * @category constructors
 */
export const replicate = <T, C, const R, CI, RI, C0 = never, R0 = never, CI0 = never, RI0 = never>(
  consensus: ConsensusService,
  name: string,
  definition: Definition<T, C, R, CI, RI, C0, R0, CI0, RI0>
): Effect.Effect<Replica<T, C, R>, StartError, Scope.Scope> => {
  const machine = diskMachine(name, definition)
  const dataOf = <A>(f: (data: T, revision: number) => A) => ({ data, ledger }: Held<T>, revision: number): A => {
    const result = f(data, Math.max(revision, ledger.revision))
    if (Object.is(result, data)) {
      warningOf(machine)("it returns the data itself, which later commands change; return a copy", () => "read")
    }
    return result
  }
  return Effect.map(consensus.replicate(machine), (replica): Replica<T, C, R> => {
    const stored = (replica as HasStored<Held<T>, C>)[readStored]
    return {
      ...replica,
      read: (f, options) => replica.read(dataOf(f), options),
      unsafeRead: (f, onDone, level, timeoutMillis) => replica.unsafeRead(dataOf(f), onDone, level, timeoutMillis),
      ...stored && { [readStored]: Effect.map(stored, ({ state, tail }) => ({ state: state.data, tail })) }
    }
  })
}
