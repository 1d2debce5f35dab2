import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as NodeId from "synod/core/NodeId"
import { PersistentMap } from "synod/core/PersistentMap"
import type { NetworkService } from "synod/network/Network"
import { entryOf } from "synod/protocols/key-value/Entries"
import type { Command, Result, Store } from "synod/protocols/key-value/KeyValue"
import type { KeyValueService } from "synod/services/KeyValue"
import type { ProposeOptions, ReadLevel, Stats, Status } from "synod/services/ReplicatedStateMachine"
import { OutcomeUnknown, Unavailable } from "synod/services/ReplicatedStateMachine"

/** A store in memory that fails on request, to test how the HTTP server converts its answers. */
export const fakeStore = () => {
  const entries = new Map<string, string>()
  const control = {
    entries,
    answer: "ok" as "ok" | "unavailable" | "unknown" | "never" | "slow" | "die",
    /** The number of requests that wait forever. `onWaiting` is called when it changes. */
    waiting: 0,
    onWaiting: () => {},
    /** Ends the wait of a slow answer. */
    release: () => {},
    levels: [] as Array<string | undefined>,
    timeouts: [] as Array<unknown>,
    removed: [] as Array<string>,
    /** The number of requests that were made with an Effect, and not with the synchronous functions. */
    fibers: 0,
    status: {
      node: NodeId.make("a"),
      role: "leader",
      term: 3,
      leader: NodeId.make("a"),
      commitIndex: 12,
      applied: 10,
      members: ["a", "b", "c"].map((node) => ({ node: NodeId.make(node), role: "voter" })),
      peers: [{ node: NodeId.make("b"), match: 9, lag: 3, mode: "replicate" }],
      incarnation: 2
    } as Status
  }
  const respond = <A>(f: () => A, onDone: (outcome: Exit.Exit<A, Unavailable | OutcomeUnknown>) => void): void => {
    switch (control.answer) {
      case "ok":
        return onDone(Exit.succeed(f()))
      case "unavailable":
        return onDone(Exit.fail(new Unavailable({ reason: "NoLeader" })))
      case "unknown":
        return onDone(Exit.fail(new OutcomeUnknown({ reason: "Deadline" })))
      case "die":
        return onDone(Exit.die(new Error("a bug")))
      case "slow":
        control.release = () => onDone(Exit.succeed(f()))
        return control.onWaiting()
      case "never":
        control.waiting++
        return control.onWaiting()
    }
  }
  const unused = () => {
    throw new Error("not used over HTTP")
  }
  const execute = (command: Command): Result => {
    if (command._tag === "Transact" || command._tag === "Lease") return unused()
    const previous = entries.get(command.key)
    if (command._tag === "Delete") return { applied: entries.delete(command.key), previous }
    const applied = command._tag === "Put" || previous === command.from
    if (applied) entries.set(command.key, command._tag === "Put" ? command.value : command.to)
    return { applied, previous }
  }
  const propose = (
    command: Command,
    onDone: (outcome: Exit.Exit<Result, Unavailable | OutcomeUnknown>) => void,
    timeout: unknown
  ): void =>
    respond(() => {
      control.timeouts.push(timeout)
      return execute(command)
    }, onDone)
  const read = <A>(
    f: (store: Store, revision: number) => A,
    onDone: (outcome: Exit.Exit<A, Unavailable>) => void,
    level?: ReadLevel
  ): void => {
    control.levels.push(level)
    if (control.answer !== "ok") return onDone(Exit.fail(new Unavailable({ reason: "NoLeader" })))
    const store = PersistentMap.draft(PersistentMap.empty<string>())
    for (const [key, value] of entries) store.set(key, value)
    onDone(Exit.succeed(f(store.finish(), 0)))
  }
  /** Proposes a command with an Effect, and counts the call. */
  const proposed = (command: Command, options: ProposeOptions | undefined) =>
    Effect.callback<Result, Unavailable | OutcomeUnknown>((resume) => {
      control.fibers++
      propose(command, resume, options?.timeout)
    })
  const stats: Stats = {
    restarts: 1,
    steps: 5,
    batches: 4,
    frames: 3,
    checkpoints: 0,
    droppedReplies: 0,
    proposals: 2,
    entries: 2,
    retries: 0,
    pending: 0
  }
  const store: KeyValueService = {
    get: (key, options) =>
      Effect.callback((resume) => {
        control.fibers++
        read((store) => Option.fromNullishOr(store.get(key)), resume, options?.level)
      }),
    put: (key, value, options) => Effect.asVoid(proposed({ _tag: "Put", key, value }, options)),
    delete: (key, options) => Effect.map(proposed({ _tag: "Delete", key }, options), ({ applied }) => applied),
    compareAndSet: (key, expected, value, options) =>
      Effect.map(
        proposed({ _tag: "CompareAndSet", key, from: expected ?? undefined, to: value }, options),
        ({ applied, previous }) => ({ written: applied, found: Option.fromNullishOr(previous) })
      ),
    entry: (key, options) =>
      Effect.callback((resume) => {
        control.fibers++
        read((store) => Option.fromNullishOr(entryOf(store, key)), resume, options?.level)
      }),
    transact: unused,
    getBytes: unused,
    putBytes: unused,
    leases: { grant: unused, keepAlive: unused, revoke: unused },
    list: unused,
    watch: unused,
    replica: {
      propose: unused,
      read: (f, options) => Effect.callback((resume) => read(f, resume, options?.level)),
      unsafePropose: propose,
      unsafeRead: read,
      watch: () => Stream.empty,
      unsafeWatch: unused,
      status: Effect.sync(() => control.status),
      statusChanges: Stream.empty,
      stats: Effect.succeed(stats),
      changeMembership: (changes) =>
        Effect.sync(() => {
          for (const { id } of changes) control.removed.push(id)
        }),
      transferLeadership: unused,
      crash: unused
    }
  }
  return { control, store }
}

/** The counters of an unused network. */
export const fakeNetwork: NetworkService = {
  join: () => Effect.die("not used over HTTP"),
  stats: Effect.succeed({
    sent: 7,
    received: 6,
    bytesSent: 70,
    bytesReceived: 60,
    connections: 4,
    dropped: { unreachable: 2 }
  })
}
