/**
 * The production lock machine over Raft. Its users acquire locks repeatedly, also several names at once, abandon
 * requests, and die.
 *
 * The checks after every step are: no lock has two holders, and no lock stays free while a user waits for it. The
 * checks at the end are: in the history of the users, each grant has a larger token and begins after the previous one
 * has ended, and nothing remains in the machine. The scenario `raft` checks Raft's own invariants.
 *
 * @since 0.1.0
 */
import * as NodeIds from "../../../core/NodeId.js"
import { PersistentMap } from "../../../core/PersistentMap.js"
import type * as Lock from "../../../protocols/lock/index.js"
import { fits, initial } from "../../../protocols/lock/index.js"
import * as Config from "../../../protocols/raft/Config.js"
import * as Raft from "../../../protocols/raft/Raft.js"
import type * as Types from "../../../protocols/raft/Types.js"
import { inJson } from "../../../protocols/replication/JsonImage.js"
import { makeRecorder } from "../../consistency/History.js"
import * as Linearizability from "../../consistency/Linearizability.js"
import type { LockInput } from "../../consistency/Locks.js"
import { fencedLock } from "../../consistency/Locks.js"
import type { Value } from "../../consistency/Specification.js"
import type { ClientApi, Member, Parameters, Scenario, Session } from "../../simulation/Scenario.js"
import type { Mutant } from "../checked/LockBugs.js"
import { machineOf, mutants } from "../checked/LockBugs.js"
import * as KeyValueClients from "./KeyValueClients.js"
import type { Seen } from "./LockClients.js"
import { Keeper, User } from "./LockClients.js"
import { digest, leads, scarce } from "./RaftKeyValue.js"

/**
 * Raft's vocabulary for the lock machine.
 *
 * @since 0.1.0
 * @category models
 */
export type Vocabulary = Types.Raft<Lock.State, Lock.Command, Lock.Result>

/**
 * @since 0.1.0
 * @category models
 */
export interface Shape {
  readonly nodes: number
  /** Defaults to 5. */
  readonly users?: number
  /** The number of locks that they share. Defaults to 3. */
  readonly names?: number
  /** A planted bug of the machine, by its name in the model `lock`. */
  readonly bug?: Mutant
}

type Entries<V> = ReadonlyArray<readonly [string, V]>

/** The JSON form of a state. */
interface Saved extends Omit<Lock.State, "sessions" | "locks" | "keeper"> {
  readonly keeper?: string
  readonly sessions: Entries<Omit<Lock.Session, "owners"> & { readonly owners: Entries<ReadonlyArray<Lock.Request>> }>
  readonly locks: Entries<Lock.Lock>
}

const restore = ({ epoch, keeper, locks, revision, sessions }: Saved): Lock.State => ({
  revision,
  epoch,
  keeper,
  sessions: PersistentMap.from(
    sessions.map(([id, session]) => [id, { ...session, owners: PersistentMap.from(session.owners) }] as const)
  ),
  locks: PersistentMap.from(locks)
})

/**
 * Returns the scenario `lock`.
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = (shape: Shape): Scenario<Vocabulary> => {
  const protocol = Raft.protocol(Config.make<Lock.State, Lock.Command, Lock.Result>({
    ...scarce,
    machine: inJson({ initial, apply: machineOf(shape.bug), restore })
  }))
  return {
    name: "lock",
    parameters: KeyValueClients.parametersOf(shape, least),
    nodes: Array.from({ length: shape.nodes }, (_, i) => NodeIds.make(`n${i + 1}`)),
    protocol: () => protocol,
    session: () => session(shape),
    leads,
    digest
  }
}

const least = { nodes: 1, users: 1, names: 1 } as const

/**
 * The bugs of the model `lock` that this scenario can show. The others need a late command or two owners with the same
 * session. Also, these users check whether they hold a lock, and do not need notifications.
 *
 * @since 0.1.0
 * @category constants
 */
export const bugs: ReadonlyArray<string> = Object.keys(mutants).filter((name) =>
  !["forgets-the-ended", "life-is-node", "retry-frees-next", "silent-grant"].includes(name)
)

/**
 * Returns the scenario for the parameters of a tape, which can come from anyone. Returns a line that names the error if
 * they are invalid.
 *
 * @since 0.1.0
 * @category constructors
 */
export const fromParameters = (given: Parameters): Scenario<Vocabulary> | string =>
  KeyValueClients.refusal("lock", given, least, bugs.map((name) => ({ name }))) ??
    make(given as unknown as Shape) // every parameter was checked

const session = (shape: Shape): Session<Vocabulary> => {
  const seen: Seen = {
    recorder: makeRecorder<LockInput, Value>(),
    inside: new Map(),
    former: [],
    entries: [],
    violation: undefined
  }
  const names = Array.from({ length: shape.names ?? 3 }, (_, i) => `x${i + 1}`)
  let before: ReadonlyArray<number> = []
  const judge = () => Linearizability.check(fencedLock(), seen.recorder.history())
  return {
    clients: [
      ...Array.from(
        { length: shape.users ?? 5 },
        (_, i) => (api: ClientApi<Vocabulary>) => new User(api, i, names, seen)
      ),
      ...Array.from({ length: 2 }, () => (api: ClientApi<Vocabulary>) => new Keeper(api, seen))
    ],
    operations: () => seen.entries.reduce((sum, count) => sum + count, 0),
    always: (members, changed, { state }) => seen.violation ?? idle(members[changed]!.state?.machine, state?.machine),
    onHeal: () => before = [...seen.entries],
    eventually: [{
      property: "EverybodyGetsIn",
      within: 3_000,
      missing: () => {
        const waiting = seen.entries.findIndex((count, user) => count === before[user])
        return waiting === -1 ? undefined : `user ${waiting} was not let in`
      }
    }],
    atEnd: (members) => {
      const found = seen.violation === undefined ? [] : [seen.violation]
      const left = newest(members)?.locks.toJSON() ?? []
      if (left.length > 0) found.push({ property: "NothingIsLeft", detail: JSON.stringify(left) })
      const { verdict } = judge()
      if (verdict !== "consistent") found.push({ property: "FencedLock", detail: `the users' history is ${verdict}` })
      return found
    },
    seen: { size: () => seen.recorder.size, history: () => seen.recorder.history(), judge }
  }
}

/** Returns a lock that the next user in the queue could hold, although the machine has not granted it. */
const idle = (state: Lock.State | undefined, before: Lock.State | undefined) => {
  if (state === undefined || state.locks === before?.locks) return undefined
  for (const [name, { holds, queue }] of state.locks) {
    const [head] = queue
    if (head !== undefined && fits(holds, head.mode)) {
      return { property: "NoLostWakeUp", detail: `${name} is free for ${head.holder}, which still waits` }
    }
  }
  return undefined
}

const newest = (members: ReadonlyArray<Member<Vocabulary>>): Lock.State | undefined =>
  members.flatMap(({ state }) => state === undefined ? [] : [state]).toSorted((a, b) => b.applied - a.applied)[0]
    ?.machine
