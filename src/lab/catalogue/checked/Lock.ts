/**
 * The production lock machine (`protocols/lock`) with clients that acquire, re-enter, release, give up and crash.
 * Answers may be lost, so commands are repeated, and a copy may arrive late.
 *
 * Guarantee, within the bounds: the claims of the lock pack. A client counts as inside from the command that lets it in
 * until it releases the lock, whether or not it has received the answer. There is no time: a session may expire after
 * its node has crashed, and `lock-lease` shows why not earlier. Clients 1 and 2 are two fibers of one node, which may
 * crash. Client 3 has its own node, and uses the same name for itself as client 1.
 */
import type { Command, Owner, Result, State } from "../../../protocols/lock/index.js"
import { exclusive, grantsOf, initial } from "../../../protocols/lock/index.js"
import type { Action, ActionModel } from "../../model/ActionModel.js"
import { actionEntry, whole } from "../../model/Entry.js"
import { each } from "../../model/Fairness.js"
import { makeActions } from "../internal/models.js"
import * as Lock from "../packs/Lock.js"
import type { Mutant } from "./LockBugs.js"
import { machineOf, mutants } from "./LockBugs.js"
import type { Slot } from "./LockClients.js"
import { LockClients, put, slotOf } from "./LockClients.js"

interface Client {
  /** In `asks` and `leaves`, its answer was lost, and it will repeat the command. */
  readonly at: "out" | "asks" | "waits" | "in" | "leaves" | "over"
  readonly session: number
  /** Its latest request. */
  readonly seq: number
  /** The requests under which it is inside. */
  readonly entries: ReadonlyArray<number>
  readonly rounds: number
  readonly hasGivenUp: boolean
}

export type Variables = {
  readonly lock: State
  /** The number of requests. */
  readonly seq: number
  /** A copy of a command that is still in flight. */
  readonly late: Command | undefined
  readonly losses: number
  readonly crashes: number
  /** Sessions of crashed nodes. */
  readonly former: ReadonlyArray<number>
  /** The last two tokens that were granted. */
  readonly tokens: ReadonlyArray<number>
  readonly [client: Slot]: Client
}

export interface Bounds {
  readonly clients: number
  readonly rounds: number
  readonly losses: number
  readonly crashes: number
}

const name = "x"
const holders = ["a", "b", "a", "b"]
const nodeOf = (client: number): string => client <= 2 ? "n1" : "n2"

/** Builds the model of the production lock machine, or of one with a planted bug. */
export const lock = (bounds: Bounds, mutant?: Mutant): ActionModel<Variables> => build(bounds, mutant).model

/** Builds the model of `lock`. Also returns those of its claims that belong to the lock pack. */
export const build = (bounds: Bounds, mutant?: Mutant) => {
  const machine = machineOf(mutant)
  const clients = new Clients(bounds.clients, machine)
  const { all } = clients
  const claims = claimsOf(clients)
  const actions = all.flatMap((client) => actionsOf(clients, client))
  const expire = expiring(clients)

  const opened = (["n1", "n2"] as const).reduce(
    (state, node) => machine(state, { _tag: "Open", node, lease: 1 })[0],
    initial
  )
  const model = makeActions<Variables>({
    name: "lock",
    initial: [{
      lock: opened,
      seq: 0,
      late: undefined,
      losses: bounds.losses,
      crashes: bounds.crashes,
      former: [],
      tokens: [],
      ...Object.fromEntries(all.map((client) => [slotOf(client), clients.first(client, bounds.rounds)]))
    }],
    actions: [...actions, crashing(clients), expire, arriving(clients)],
    fairness: each(
      "weak",
      [...actions, expire].map((one) => one.name).filter((one) => !/^(give up|ask\(|try|enter)/.test(one))
    ),
    properties: [
      ...claims,
      { name: "the lock and its clients agree", kind: "always", holds: (v) => all.every((one) => agrees(v, one)) },
      { name: "no ghosts", kind: "always", holds: (v) => !clients.hasGhost(v) },
      {
        name: "no free lock has a queue",
        kind: "always",
        holds: ({ lock }) => [...lock.locks].every(([, { holds }]) => holds.length > 0)
      }
    ]
  })
  return { model, claims }
}

/** What a client does. */
const actionsOf = (clients: Clients, client: number): ReadonlyArray<Action<Variables>> => [
  clients.action("ask", client, (v, { at, rounds }) => {
    if (at !== "out" || rounds === 0) return []
    const seq = v.seq + 1
    const asking = put({ ...v, seq }, client, { at: "asks", seq, rounds: rounds - 1 })
    const command = clients.acquire(asking, client, seq)
    const [next, answer] = clients.run(asking, command)
    return [hears(next, client, seq, answer), ...clients.lost(asking, client, command, "asks")]
  }),
  clients.action("ask again", client, (v, { at, seq }) => {
    if (at !== "asks") return []
    const [next, answer] = clients.run(v, clients.acquire(v, client, seq))
    return [hears(next, client, seq, answer)]
  }),
  clients.action("try", client, (v, { at, rounds }) => {
    if (client !== 3 || at !== "out" || rounds === 0) return []
    const seq = v.seq + 1
    const [next, answer] = clients.run({ ...v, seq }, clients.acquire({ ...v, seq }, client, seq, true))
    return [hears(put(next, client, { seq, rounds: rounds - 1 }), client, seq, answer)]
  }),
  clients.action("enter again", client, (v, self) => {
    if (client !== 1 || self.at !== "in" || self.entries[0] !== self.seq) return [] // once in each round
    const seq = v.seq + 1
    const asking = put({ ...v, seq }, client, { seq })
    const [next, answer] = clients.run(asking, clients.acquire(asking, client, seq))
    return [hears(next, client, seq, answer)]
  }),
  clients.action("leave", client, (v, { at }) => {
    if (at !== "in") return []
    const command = clients.release(v, client)
    return [left(clients.run(v, command)[0], client), ...clients.lost(v, client, command, "leaves")]
  }),
  clients.action(
    "leave again",
    client,
    (v, { at }) => at === "leaves" ? [left(clients.run(v, clients.release(v, client))[0], client)] : []
  ),
  clients.action("give up", client, (v, { at, seq }) => {
    if (at !== "waits" && at !== "asks") return []
    const [next, answer] = clients.run(v, { _tag: "Cancel", ...clients.about(v, client, seq) })
    return [hears(next, client, seq, answer)]
  })
]

/** The node of the first two clients crashes, and starts again with a new session. */
const crashing = (clients: Clients): Action<Variables> => ({
  name: "crash",
  reads: clients.reads,
  step: (v) => {
    if (v.crashes === 0) return []
    const session = v["client.1"]!.session
    const [next, answer] = clients.run({ ...v, crashes: v.crashes - 1 }, { _tag: "Open", node: "n1", lease: 1 })
    if (answer._tag !== "Opened") return []
    const restarted = clients.all.filter((client) => nodeOf(client) === "n1").reduce((state, client) => {
      const { rounds } = state[slotOf(client)]!
      return put(state, client, { at: rounds > 0 ? "out" : "over", session: answer.session, entries: [] })
    }, next)
    return [{ ...restarted, former: [...v.former, session] }]
  }
})

/** The session of a crashed node ends. */
const expiring = (clients: Clients): Action<Variables> => ({
  name: "expire",
  reads: clients.reads,
  step: (v) =>
    v.former.map((session, i) => ({
      ...clients.run(v, { _tag: "Expire", session, epoch: v.lock.epoch })[0],
      former: v.former.filter((_, other) => other !== i)
    }))
})

const arriving = (clients: Clients): Action<Variables> => ({
  name: "a copy arrives",
  reads: clients.reads,
  step: (v) => v.late === undefined ? [] : [clients.run({ ...v, late: undefined }, v.late)[0]]
})

/** The claims of the lock pack, for the variables of this model. */
const claimsOf = (clients: Clients) =>
  Lock.claims<Variables>({
    clients: clients.slots,
    isWaiting: (v, client) => ["asks", "waits"].includes(at(v, client).at) && !clients.isInside(v, client),
    isHolding: (v, client) => clients.isInside(v, client),
    holder: ({ lock, ...v }) => {
      const [hold] = lock.locks.get(name)?.holds ?? []
      return hold === undefined ? undefined : clients.clientOf({ lock, ...v }, hold)
    },
    // the requests of a former session leave the queue together
    queue: (v) =>
      v.lock.locks.get(name)?.queue.flatMap((one) => {
        const client = clients.clientOf(v, one)
        return client === undefined ? [] : [client]
      }) ?? [],
    tokens: (v) => v.tokens,
    hasGivenUp: (v, client) => at(v, client).hasGivenUp
  })

/** The clients, with the commands that they send to the machine. */
class Clients extends LockClients<Client, Variables> {
  constructor(count: number, private readonly machine: ReturnType<typeof machineOf>) {
    super(count, ["lock", "seq", "late", "losses", "crashes", "former", "tokens"])
  }

  /** Applies a command, and informs the clients that it lets in. */
  run(v: Variables, command: Command): readonly [Variables, Result["answer"]] {
    const [next, { answer, woken }] = this.machine(v.lock, command)
    const before = v.lock.locks.get(name)?.holds ?? []
    const entered = (next.locks.get(name)?.holds ?? []).filter((hold) => !before.some((one) => one.at === hold.at))
    let after: Variables = { ...v, lock: next, tokens: [...v.tokens.slice(-1), ...entered.map(({ at }) => at)] }
    for (const { seq, session } of woken) {
      const client = this.all.find((one) => {
        const { at, seq: asked, session: own } = after[slotOf(one)]!
        return own === session && asked === seq && (at === "waits" || at === "asks")
      })
      if (client !== undefined) after = put(after, client, { at: "in", entries: [seq] })
    }
    return [after, answer]
  }

  about(v: Variables, client: number, seq: number) {
    const { session } = v[slotOf(client)]!
    const unanswered = this.all.map((one) => v[slotOf(one)]!).filter((one) =>
      one.session === session && one.at === "asks"
    )
    return { ...ownerOf(v, client), seq, floor: Math.min(v.seq + 1, ...unanswered.map((one) => one.seq), seq || 1) }
  }

  acquire(v: Variables, client: number, seq: number, isTry = false): Command {
    return {
      _tag: "Acquire",
      ...this.about(v, client, seq),
      names: [name],
      mode: exclusive,
      isTry,
      maxHolds: 9
    }
  }

  release(v: Variables, client: number): Command {
    return {
      _tag: "Release",
      ...this.about(v, client, v[slotOf(client)]!.entries.at(-1)!)
    }
  }

  /** The command took effect, but its answer was lost. It will be repeated, and this copy may overtake another one. */
  lost(v: Variables, client: number, command: Command, at: Client["at"]): ReadonlyArray<Variables> {
    return v.losses === 0
      ? []
      : [put({ ...this.run(v, command)[0], late: command, losses: v.losses - 1 }, client, { at })]
  }

  /** A client that has asked for nothing yet. */
  first(client: number, rounds: number): Client {
    return {
      at: "out",
      session: nodeOf(client) === "n1" ? 1 : 2,
      seq: 0,
      entries: [],
      rounds,
      hasGivenUp: false
    }
  }

  clientOf(v: Variables, owner: Owner): string | undefined {
    const client = this.all.find((one) => {
      const own = ownerOf(v, one)
      return own.session === owner.session && own.holder === owner.holder
    })
    return client === undefined ? undefined : slotOf(client)
  }

  hasGhost({ former, lock, ...v }: Variables): boolean {
    const { holds, queue } = lock.locks.get(name) ?? { holds: [], queue: [] }
    return [...holds, ...queue].some((one) =>
      !former.includes(one.session) && this.clientOf({ former, lock, ...v }, one) === undefined
    )
  }

  /** Whether the log has let a client in. The answer may still be on its way. */
  isInside(v: Variables, client: string): boolean {
    const self = at(v, client)
    if (self.at === "in" || self.entries.length > 1) return true
    if (self.at !== "asks" && self.at !== "waits") return false
    const holder = holders[this.slots.indexOf(client as Slot)]!
    return grantsOf(v.lock, { session: self.session, holder }, self.seq) !== undefined
  }
}

const ownerOf = (v: Variables, client: number): Owner => ({
  session: v[slotOf(client)]!.session,
  holder: holders[client - 1]!
})

const hears = (v: Variables, client: number, seq: number, answer: Result["answer"]): Variables => {
  const { entries } = v[slotOf(client)]!
  if (answer._tag === "Granted") return put(v, client, { at: "in", entries: [...entries, seq] })
  if (answer._tag === "Queued") return v[slotOf(client)]!.at === "in" ? v : put(v, client, { at: "waits" })
  return put(v, client, { at: "over", hasGivenUp: true })
}

const left = (v: Variables, client: number): Variables => {
  const { entries, rounds } = v[slotOf(client)]!
  const at = entries.length > 1 ? "in" : rounds > 0 ? "out" : "over"
  return put(v, client, { at, entries: entries.slice(0, -1) })
}

const at = (v: Variables, client: string): Client => v[client as Slot]!

/** What a client knows when all answers have arrived: how often it is inside, and whether it waits. */
const agrees = (v: Variables, client: number): boolean => {
  const { at, entries } = v[slotOf(client)]!
  if (at === "asks" || at === "leaves") return true
  const { holds, queue } = v.lock.locks.get(name) ?? { holds: [], queue: [] }
  const isOwn = ({ holder, session }: Owner) => {
    const own = ownerOf(v, client)
    return session === own.session && holder === own.holder
  }
  return (holds.find(isOwn)?.requests.length ?? 0) === entries.length && queue.some(isOwn) === (at === "waits")
}

/** The smallest parameters that show each bug. */
const small: Bounds = { clients: 3, rounds: 1, losses: 0, crashes: 0 }
const twice: Bounds = { clients: 2, rounds: 2, losses: 1, crashes: 0 }
const crashed: Bounds = { clients: 3, rounds: 1, losses: 0, crashes: 1 }
const repeated = [
  "timeout-beats-grant",
  "cancel-frees-grant",
  "retry-re-enters",
  "forgets-the-ended",
  "retry-frees-next"
]
const former = ["life-is-node", "no-expiry"]
const alone = Object.keys(mutants).filter((mutant) => !repeated.includes(mutant) && !former.includes(mutant))
const within = (bounds: Bounds, names: ReadonlyArray<string>) =>
  Object.fromEntries(names.map((name) => [name, { ...bounds }]))

/** The entry for the catalogue. */
export const lockEntry = actionEntry(
  {
    name: "lock",
    summary: "the production lock machine: clients re-enter, give up and crash; commands arrive twice and late",
    elsewhere: "the claims are those of the lock pack",
    parameters: {
      clients: whole("number of clients", 3, 2, 4),
      rounds: whole("number of requests of each client", 1, 1, 3),
      losses: whole("maximum number of lost answers", 1, 0, 3),
      crashes: whole("maximum number of crashes of the node with the first two clients", 0, 0, 2)
    },
    mutants,
    bounds: { ...within(small, alone), ...within(twice, repeated), ...within(crashed, former) }
  },
  (values, mutant) => lock(values, mutant)
)
