/**
 * The key-value store with its data on disk. Its commands and results are those of the store in memory.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Scope from "effect/Scope"
import type { Command, Result } from "../../../protocols/key-value/KeyValue.js"
import type { Operation } from "../../../protocols/key-value/Transaction.js"
import * as DiskMap from "../../consensus/DiskMap.js"
import { replicate } from "../../consensus/DiskState.js"
import { encodeKey, maxKeyBytes } from "../../consensus/internal/replica/disk/encoding.js"
import type { Definition, Engine } from "../../consensus/internal/replica/disk/engine.js"
import type { ConsensusService, Replica, StartError } from "../../consensus/ReplicatedStateMachine.js"
import { Unavailable } from "../../consensus/ReplicatedStateMachine.js"
import type { KeyValueService } from "../KeyValue.js"
import { DiskListing } from "./diskListing.js"
import { DiskStore } from "./diskStore.js"
import { definition } from "./machine.js"

/** A map accepts longer keys, because the tables of the store have names. */
const maxStoreKeyBytes = maxKeyBytes - 100

type OnDisk = Replica<DiskStore, Command, Result>

const engine: Engine<DiskStore> = {
  open: (folder) => Effect.map(DiskMap.engine.open(folder), (state) => ({ ...state, data: new DiskStore(state.data) }))
}

/** The machine of the store. Each replica needs one of its own. */
export const definitionOnDisk: Definition<DiskStore, Command, Result, Command, Result> = {
  engine,
  backup: definition.backup,
  command: definition.command,
  result: definition.result,
  apply: (store, command, _, revision) => store.execute(command, revision)
}

export const onDisk = (
  consensus: ConsensusService,
  name: string
): Effect.Effect<Pick<KeyValueService, "list" | "replica">, StartError, Scope.Scope> =>
  Effect.gen(function*() {
    // it ends after the replica, whose last reads may still keep a version
    const listing: DiskListing = new DiskListing((f, options) => replica.read(f, options))
    yield* Effect.addFinalizer(() => Effect.sync(() => listing.end()))
    const replica = withShortKeys(yield* replicate(consensus, name, definitionOnDisk))
    return { list: listing.list, replica }
  })

/** Refuses a key that is too long before anything enters the log. */
const withShortKeys = (replica: OnDisk): OnDisk => {
  const refusal = (command: Command): Unavailable | undefined => {
    const length = Math.max(
      ...keysOf(command).map((key) => 3 * key.length <= maxStoreKeyBytes ? 0 : encodeKey(key).length)
    )
    const detail = `a key has ${length} bytes, and a store on disk accepts at most ${maxStoreKeyBytes}`
    return length <= maxStoreKeyBytes ? undefined : new Unavailable({ reason: "TooLarge", detail })
  }
  return {
    ...replica,
    propose: (command, options) => refusal(command) ?? replica.propose(command, options),
    unsafePropose: (command, onDone, timeoutMillis) => {
      const refused = refusal(command)
      if (refused === undefined) replica.unsafePropose(command, onDone, timeoutMillis)
      else onDone(Exit.fail(refused))
    }
  }
}

/** The keys that a command may write. */
const keysOf = (command: Command): ReadonlyArray<string> => {
  if (command._tag !== "Transact") return [command.key] // a request for a lease has an empty one
  const { failure = [], key, success = [] } = command
  return [key, ...[...success, ...failure].map((one: Operation) => one.key)]
}
