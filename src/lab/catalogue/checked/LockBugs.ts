/**
 * Planted bugs of the lock machine. Each is the published machine with one broken rule. Most of them were found in
 * locks that are in use.
 */
import { PersistentMap } from "../../../core/PersistentMap.js"
import type { Command, Lock, Owner, Result, State } from "../../../protocols/lock/index.js"
import { apply } from "../../../protocols/lock/index.js"

export type Machine = (state: State, command: Command) => readonly [State, Result]

interface Bug {
  readonly says: string
  readonly machine: Machine
}

const requestsOf = (state: State, { holder, session }: Owner) =>
  state.sessions.get(String(session))?.owners.get(holder) ?? []

const requestOf = (state: State, command: Owner & { readonly seq: number }) =>
  requestsOf(state, command).find(({ seq }) => seq === command.seq)

const told = (state: State, answer: Result["answer"]): readonly [State, Result] => [state, { answer, woken: [] }]

/** Applies a command as if no request were waiting. */
const withoutQueues = (state: State, command: Command): readonly [State, Result] => {
  const bare = (lock: Lock): Lock => ({ ...lock, queue: [] })
  const locks = PersistentMap.from([...state.locks].map(([name, lock]) => [name, bare(lock)] as const))
  const [next, result] = apply({ ...state, locks }, command)
  const names = new Set([...state.locks, ...next.locks].map(([name]) => name))
  const restored = [...names].map((name) => {
    const { holds, queue } = next.locks.get(name) ?? { holds: [], queue: [] }
    return [name, { holds, queue: [...state.locks.get(name)?.queue ?? [], ...queue] }] as const
  })
  return [
    { ...next, locks: PersistentMap.from(restored.filter(([, lock]) => lock.holds.length + lock.queue.length > 0)) },
    result
  ]
}

const bugs = {
  "release-waits": {
    says: "a release has no effect while a client waits",
    machine: (state, command) => {
      const names = command._tag === "Release" ? requestOf(state, command)?.names ?? [] : []
      return names.some((name) => state.locks.get(name)!.queue.length > 0)
        ? told(state, { _tag: "Released", freed: [] })
        : apply(state, command)
    }
  },
  "first-release-frees": {
    says: "entries are not counted: the first release frees the lock",
    machine: (state, command) => {
      if (command._tag !== "Release") return apply(state, command)
      return requestsOf(state, command).reduceRight<readonly [State, Result]>(
        ([next, { woken }], { seq }) => {
          const [after, result] = apply(next, { ...command, seq })
          return [after, { ...result, woken: [...woken, ...result.woken] }]
        },
        told(state, { _tag: "Released", freed: [] })
      )
    }
  },
  "ghost-waiter": {
    says: "a client that gives up stays in the queue",
    machine: (state, command) => {
      const [next, result] = apply(state, command)
      return command._tag === "Cancel" && result.answer._tag === "Cancelled" ? [state, result] : [next, result]
    }
  },
  "timeout-beats-grant": {
    says: "a client that is granted the lock and gives up at the same time is told that it was not granted",
    machine: (state, command) => {
      const [next, result] = apply(state, command)
      return command._tag === "Cancel" && result.answer._tag === "Granted"
        ? told(next, { _tag: "Cancelled", names: [], ahead: 0 })
        : [next, result]
    }
  },
  "cancel-frees-grant": {
    says: "a cancel takes the lock from the client that was granted it, and reports it as held",
    machine: (state, command) => {
      const [next, result] = apply(state, command)
      if (command._tag !== "Cancel" || result.answer._tag !== "Granted") return [next, result]
      const [freed, { woken }] = apply(state, { ...command, _tag: "Release" })
      return [freed, { ...result, woken }]
    }
  },
  "freed-before-hand-over": {
    says: "a release frees the lock instead of granting it to the next in the queue",
    machine: (state, command) =>
      command._tag === "Release" ||
        (command._tag === "Acquire" && command.names.every((name) => state.locks.get(name)?.holds.length === 0))
        ? withoutQueues(state, command)
        : apply(state, command)
  },
  "owner-is-node": {
    says: "all clients of a node count as one owner",
    machine: (state, command) => apply(state, "holder" in command ? { ...command, holder: "node" } : command)
  },
  "life-is-node": {
    says: "a node that restarts continues its earlier session",
    machine: (state, command) => {
      const former = command._tag === "Open"
        ? [...state.sessions].find(([, { node }]) => node === command.node)
        : undefined
      return former === undefined
        ? apply(state, command)
        : told(state, { _tag: "Opened", session: Number(former[0]) })
    }
  },
  "no-expiry": {
    says: "a session never ends",
    machine: (state, command) =>
      command._tag === "Expire" ? told(state, { _tag: "Ended", lost: [] }) : apply(state, command)
  },
  "retry-re-enters": {
    says: "a repeated acquire counts twice",
    machine: (state, command) =>
      apply(
        state,
        command._tag === "Acquire" && requestOf(state, command)?.waits === 0
          ? { ...command, seq: command.seq + 0.5 }
          : command
      )
  },
  "forgets-the-ended": {
    says: "an acquire that arrives after its own release is granted again",
    machine: (state, command) => {
      const sessions = [...state.sessions].map(([id, session]) => [id, { ...session, floor: 0, ended: [] }] as const)
      return apply(
        command._tag === "Acquire" ? { ...state, sessions: PersistentMap.from(sessions) } : state,
        "floor" in command ? { ...command, floor: 0 } : command
      )
    }
  },
  "retry-frees-next": {
    says: "a repeated release frees the lock that the owner has acquired in between",
    machine: (state, command) => {
      const newest = command._tag === "Release" && requestOf(state, command) === undefined
        ? requestsOf(state, command).at(-1)
        : undefined
      return apply(
        state,
        newest === undefined || command._tag !== "Release" ? command : { ...command, seq: newest.seq }
      )
    }
  },
  "try-enqueues": {
    says: "a client that only tries is refused, and stays in the queue",
    machine: (state, command) => {
      if (command._tag !== "Acquire" || !command.isTry) return apply(state, command)
      const [next, result] = apply(state, { ...command, isTry: false })
      return result.answer._tag === "Queued" ? told(next, { _tag: "Busy" }) : [next, result]
    }
  },
  "silent-grant": {
    says: "the next client is not told that it has the lock",
    machine: (state, command) => {
      const [next, { answer }] = apply(state, command)
      return told(next, answer)
    }
  },
  "one-waiter-a-node": {
    says: "a second client of a node that already waits is not queued",
    machine: (state, command) => {
      const [next, result] = apply(state, command)
      const isQueued = command._tag === "Acquire" && result.answer._tag === "Queued" &&
        command.names.some((name) => state.locks.get(name)!.queue.some(({ session }) => session === command.session))
      return isQueued ? [state, result] : [next, result]
    }
  },
  "tokens-begin-anew": {
    says: "the tokens of a forgotten name start at the beginning",
    machine: (state, command) => {
      const [next, result] = apply(state, command)
      return [next.locks.size === 0 && command._tag === "Release" ? { ...next, revision: 0 } : next, result]
    }
  }
} satisfies { readonly [name: string]: Bug }

/** The names of the bugs, for the catalogue. */
export type Mutant = keyof typeof bugs

/** The planted bugs by name, each with its description. */
export const mutants = Object.fromEntries(
  Object.entries(bugs).map(([name, { says }]) => [name, says])
) as { readonly [name in Mutant]: string }

/** Returns the production lock machine, or one with a planted bug. */
export const machineOf = (mutant: Mutant | undefined): Machine => mutant === undefined ? apply : bugs[mutant].machine
