/**
 * The hand-over that does not wait for the log (`protocols/lock/HandOver`): a leaving owner informs its successor, and
 * the release follows. The owner may ask again before the log has the release. If the log sees the new request first, it
 * counts as an entry in the former hold. The client notices this by the token, withdraws the request, and asks again
 * after the release.
 *
 * Guarantee, within the bounds: the claims of the lock pack. A client that is outside has nothing left in the log. A
 * command is in the log or in flight, and may be repeated although the log has it. So a log whose end was lost with its
 * leader is one in which these commands are still in flight, in any order. Each client has its own node, which has seen
 * the queue at some earlier time. Notices may arrive late or never. A node may crash, and its session ends some time
 * later: `lock-lease` shows why not earlier. Re-entries, late copies of older requests and planted bugs of the machine
 * itself are in `lock`.
 */
import type { Command, Owner, State } from "../../../protocols/lock/index.js"
import { apply, exclusive, grantsOf, initial, successorOf } from "../../../protocols/lock/index.js"
import type { Action, ActionModel } from "../../model/ActionModel.js"
import { actionEntry, whole } from "../../model/Entry.js"
import { each } from "../../model/Fairness.js"
import { makeActions } from "../internal/models.js"
import * as Lock from "../packs/Lock.js"
import type { Slot } from "./LockClients.js"
import { LockClients, put, slotOf } from "./LockClients.js"

/** A client that may enter, with its token. */
interface News {
  readonly client: number
  readonly seq: number
  readonly token: number
}

interface Client {
  /**
   * While it asks, gives up, leaves or withdraws, it repeats its command until it is answered. It withdraws a request
   * that has overtaken its release, and asks again when it is `back`.
   */
  readonly at: "out" | "asks" | "waits" | "gives up" | "in" | "leaves" | "withdraws" | "back" | "over" | "dead"
  readonly seq: number
  readonly rounds: number
  /** Its successor, according to the queue that its node has seen. */
  readonly next: News | undefined
  /** The token that it received for its latest request. */
  readonly told: number | undefined
  /** The token of the hold that it has left, if its next request may overtake the release. */
  readonly left: number
}

export type Variables = {
  readonly lock: State
  /** A command whose sender no longer waits for an answer. */
  readonly late: Command | undefined
  readonly losses: number
  readonly crashes: number
  /**
   * The revision at which the log granted the lock to its holder, which tokens were before this hand-over. Only one
   * planted bug uses it, and it is 0 otherwise.
   */
  readonly since: number
  /** The tokens of the last two entries. */
  readonly tokens: ReadonlyArray<number>
  readonly [client: Slot]: Client
}

/** The planted bugs by name. */
const mutants = {
  "tells-the-uncommitted": "a client that leaves notifies one whose request is not in the log",
  "token-of-the-release": "the token is the position of the release in the leader's log, which may still be lost",
  "waiter-cannot-leave": "a release has no effect while its request still waits in the log",
  "enters-while-giving-up": "a client that gives up still accepts the notification",
  "asks-again-at-once": "a client that asks again before its release is in the log takes its former hold for a new one"
} as const

export type Mutant = keyof typeof mutants

interface Bounds {
  readonly clients: number
  readonly rounds: number
  readonly losses: number
  readonly crashes: number
}

const name = "x"
const isWaiting = (at: Client["at"]): boolean => at === "asks" || at === "waits"
const hasLeft: ReadonlyArray<Client["at"]> = ["out", "back", "over"]
/** Each client has its own session. */
const ownerOf = (client: number): Owner => ({ session: client, holder: "a" })

/** Returns the clients in the log, the holder first. */
const known = ({ lock }: Variables): ReadonlyArray<Owner & { readonly at: number }> => {
  const { holds, queue } = lock.locks.get(name) ?? { holds: [], queue: [] }
  return [...holds, ...queue]
}

/** Builds the model, with a planted bug if one is given. */
export const lockHandOver = (bounds: Bounds, mutant?: Mutant): ActionModel<Variables> => {
  const clients = new Clients(bounds.clients, mutant)
  const { all, slots } = clients
  const actions = all.flatMap((client) => actionsOf(clients, client))

  const arrive: Action<Variables> = {
    name: "a late command arrives",
    reads: clients.reads,
    step: (v) => v.late === undefined ? [] : [{ ...clients.commit(v, v.late).after, late: undefined }]
  }
  return makeActions<Variables>({
    name: "lock-hand-over",
    initial: [{
      lock: all.reduce((state, client) => apply(state, { _tag: "Open", node: `n${client}`, lease: 1 })[0], initial),
      late: undefined,
      losses: bounds.losses,
      crashes: bounds.crashes,
      since: 0,
      tokens: [],
      ...Object.fromEntries(
        slots.map((
          slot
        ) => [slot, { at: "out", seq: 0, rounds: bounds.rounds, next: undefined, told: undefined, left: 0 }])
      )
    }],
    actions: [...actions, arrive],
    fairness: each(
      "weak",
      [...actions, arrive].map((one) => one.name).filter((one) => !/^(ask|hear early|see|give|die)/.test(one))
    ),
    properties: [
      ...Lock.claims<Variables>({
        clients: slots,
        isUp: (v, client) => at(v, client) !== "dead",
        isWaiting: wantsIn,
        isHolding: (v, client) => at(v, client) === "in",
        // the next clients to enter; a client that the log has let in without its knowledge is the first
        queue: (v) =>
          known(v).filter(({ at, session }) => at > v[slotOf(session)]!.left).map(({ session }) => slotOf(session))
            .filter((one) => wantsIn(v, one)),
        tokens: (v) => v.tokens
      }),
      {
        name: "nothing is left behind",
        kind: "always",
        holds: (v) => v.late !== undefined || known(v).every(({ session }) => !hasLeft.includes(v[slotOf(session)]!.at))
      }
    ]
  })
}

/** What a client does. */
const actionsOf = (clients: Clients, client: number): ReadonlyArray<Action<Variables>> => [
  clients.action(
    "ask",
    client,
    (v, { at, rounds, seq }) =>
      at === "out" ? [put(v, client, { at: "asks", seq: seq + 1, rounds: rounds - 1, told: undefined })] : []
  ),
  clients.action(
    "return",
    client,
    (v, { at, seq }) =>
      at === "back" && v.late?._tag !== "Release" ? [put(v, client, { at: "asks", seq: seq + 1, told: undefined })] : []
  ),
  clients.action("commit", client, (v, self) => {
    const command = commandOf(client, self)
    if (command === undefined) return []
    const { after, answer } = clients.commit(v, command)
    const heard = answer._tag === "Granted"
      ? clients.granted(after, client, answer.grants[0]!.at)
      : answer._tag === "Queued"
      ? put(after, client, { at: "waits" })
      : self.at === "withdraws"
      ? put(after, client, { at: "back" })
      : leave(after, client)
    return v.losses === 0 ? [heard] : [heard, { ...after, losses: v.losses - 1 }]
  }),
  clients.action("hear", client, (v, { at, seq }) => {
    const grants = isWaiting(at) ? grantsOf(v.lock, ownerOf(client), seq) : undefined
    return grants === undefined ? [] : [clients.granted(v, client, grants[0]!.at)]
  }),
  clients.action("hear early", client, (v, { at, told }) => {
    const isBelieving = isWaiting(at) || (at === "gives up" && clients.mutant === "enters-while-giving-up")
    return isBelieving && told !== undefined ? [enter(v, client, told)] : []
  }),
  clients.action("see the queue", client, (v, { at, next }) => {
    const own = isWaiting(at) || at === "in" ? known(v).find(({ session }) => session === client) : undefined
    const woken = own && successorOf(v.lock, { name, at: own.at, holds: 1 })
    if (woken === undefined || next?.client === woken.session) return []
    return [put(v, client, { next: { client: woken.session, seq: woken.seq, token: woken.grants[0]!.at } })]
  }),
  clients.action("leave", client, (v, self) => {
    if (self.at !== "in") return []
    const next = clients.successor(v, client)
    const told = next !== undefined && v[slotOf(next.client)]!.seq === next.seq
      ? put(v, next.client, { told: next.token })
      : v
    const left = put(told, client, { at: "leaves", next: undefined })
    if (self.rounds === 0 || v.late !== undefined) return [left]
    const hold = known(v).find(({ session }) => session === client)
    const release = commandOf(client, left[slotOf(client)]!)
    return [left, put(leave({ ...left, late: release }, client), client, { left: hold?.at ?? 0 })]
  }),
  clients.action("give up", client, (v, { at }) => isWaiting(at) ? [put(v, client, { at: "gives up" })] : []),
  clients.action("die", client, (v, self) => {
    if (v.crashes === 0 || self.at === "dead" || self.at === "over") return []
    const dead = put({ ...v, crashes: v.crashes - 1 }, client, { at: "dead", next: undefined, told: undefined })
    return v.late === undefined ? [{ ...dead, late: commandOf(client, self) }] : [dead]
  }),
  clients.action(
    "end the session",
    client,
    (v, { at }) =>
      at === "dead" ? [put(clients.commit(v, { _tag: "Close", session: client }).after, client, { at: "over" })] : []
  )
]

/** The clients, with the effect of a planted bug. */
class Clients extends LockClients<Client, Variables> {
  readonly hasOldTokens: boolean

  constructor(count: number, readonly mutant: Mutant | undefined) {
    super(count, ["lock", "late", "losses", "crashes", "since", "tokens"])
    this.hasOldTokens = mutant === "token-of-the-release"
  }

  commit(v: Variables, command: Command) {
    const isIgnored = this.mutant === "waiter-cannot-leave" && command._tag === "Release" &&
      v.lock.locks.get(name)?.queue.some(({ seq, session }) => seq === command.seq && session === command.session)
    if (isIgnored === true) return { after: v, answer: { _tag: "Released" } as const }
    const [lock, { answer }] = apply(v.lock, command)
    const isNew = this.hasOldTokens && lock.locks.get(name)?.holds[0]?.at !== v.lock.locks.get(name)?.holds[0]?.at
    return { after: { ...v, lock, since: isNew ? lock.revision : v.since }, answer }
  }

  /** The log has granted a request, or has taken it for an entry in the hold that the client has left. */
  granted(v: Variables, client: number, at: number): Variables {
    const isOld = at <= v[slotOf(client)]!.left
    if (isOld && this.mutant !== "asks-again-at-once") return put(v, client, { at: "withdraws" })
    return enter(v, client, this.hasOldTokens ? v.since : at)
  }

  successor(v: Variables, client: number): News | undefined {
    const { next } = v[slotOf(client)]!
    if (next === undefined && this.mutant === "tells-the-uncommitted") {
      const other = this.all.find((one) =>
        v[slotOf(one)]!.at === "asks" && v.lock.sessions.get(String(one))?.owners.size === 0
      )
      return other === undefined ? undefined : { client: other, seq: v[slotOf(other)]!.seq, token: v.lock.revision + 2 }
    }
    if (next === undefined || !this.hasOldTokens) return next
    const before = this.all.filter((one) => commandOf(one, v[slotOf(one)]!) !== undefined)
    return { ...next, token: v.lock.revision + before.length + 1 }
  }
}

const enter = (v: Variables, client: number, token: number): Variables =>
  put({ ...v, tokens: [...v.tokens.slice(-1), token] }, client, { at: "in", told: undefined, left: 0 })

const leave = (v: Variables, client: number): Variables => {
  const { rounds } = v[slotOf(client)]!
  return put(v, client, { at: rounds > 0 ? "out" : "over", next: undefined, told: undefined })
}

/** Returns the command that a client repeats until it is answered. */
const commandOf = (client: number, { at, seq }: Client): Command | undefined => {
  const about = { ...ownerOf(client), seq, floor: seq }
  switch (at) {
    case "asks":
      return { _tag: "Acquire", ...about, names: [name], mode: exclusive, isTry: false, maxHolds: 9 }
    case "gives up":
      return { _tag: "Cancel", ...about }
    case "leaves":
    case "withdraws":
      return { _tag: "Release", ...about }
    default:
      return undefined
  }
}

// the claims use these names
const at = (v: Variables, client: string): Client["at"] => v[client as Slot]!.at

const wantsIn = (v: Variables, client: string): boolean =>
  isWaiting(at(v, client)) || ["gives up", "withdraws", "back"].includes(at(v, client))

/** The entry for the catalogue. */
export const lockHandOverEntry = actionEntry(
  {
    name: "lock-hand-over",
    summary: "a client that releases a lock notifies the next one before the release is in the log",
    elsewhere: "the claims are those of the lock pack",
    parameters: {
      clients: whole("number of clients", 3, 2, 4),
      rounds: whole("number of requests of each client", 1, 1, 3),
      losses: whole("maximum number of lost answers", 1, 0, 3),
      crashes: whole("maximum number of nodes that crash for good", 0, 0, 2)
    },
    mutants,
    bounds: { "asks-again-at-once": { clients: 2, rounds: 2 } }
  },
  (values, mutant) => lockHandOver(values, mutant)
)
