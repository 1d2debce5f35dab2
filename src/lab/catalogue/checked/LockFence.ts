/**
 * A counter in another machine, which holders of one lock read and then write. It uses the real lock machine, and its real fence.
 *
 * Guarantee, within the bounds: no write passes the read or the write of a later holder, although a session may end at any
 * moment, its holder may not notice, and a write may be delayed for any time. Bounds: each client has one session, and takes
 * the lock once.
 */
import { admits, type Fence, fenceOf, raised } from "../../../core/internal/fence.js"
import { apply, exclusive, initial, type State } from "../../../protocols/lock/index.js"
import type { Action, ActionModel } from "../../model/ActionModel.js"
import { actionEntry, whole } from "../../model/Entry.js"
import { makeActions } from "../internal/models.js"

interface Client {
  readonly at: "outside" | "granted" | "has read" | "has sent" | "left"
  /** The fence of the locks at its grant. */
  readonly fence: Fence | undefined
  readonly read: number
  readonly isInFlight: boolean
}

export type Variables = {
  readonly locks: State
  readonly counter: number
  /** The number of writes that the counter has accepted, and its fence. */
  readonly writes: number
  readonly fence: Fence | undefined
  readonly [client: `client.${number}`]: Client
}

/** The planted bugs by name. */
const mutants = {
  "accepts-former-holders": "the counter does not check the session of a write",
  "reads-without-fence": "only a write tells the counter which sessions have ended",
  "releases-before-its-write": "a holder releases the lock while its write is still on its way"
} as const

export type Mutant = keyof typeof mutants

/** Builds the model, with a planted bug if one is given. The number of a client is that of its session. */
export const lockFence = (clients: number, mutant?: Mutant): ActionModel<Variables> => {
  const ids = Array.from({ length: clients }, (_, i) => i + 1)
  const outside: Client = { at: "outside", fence: undefined, read: 0, isInFlight: false }
  return makeActions<Variables>({
    name: "lock-fence",
    initial: [{
      locks: ids.reduce((state, id) => apply(state, { _tag: "Open", node: String(id), lease: 0 })[0], initial),
      counter: 0,
      writes: 0,
      fence: undefined,
      ...Object.fromEntries(ids.map((id) => [`client.${id}`, outside]))
    }],
    actions: ids.flatMap((id) => actionsOf(id, mutant)),
    properties: [
      {
        name: "the counter has each accepted write",
        kind: "always",
        reads: ["counter", "writes"],
        holds: ({ counter, writes }) => counter === writes
      },
      { name: "all clients count", kind: "sometimes", reads: ["counter"], holds: ({ counter }) => counter === clients }
    ]
  })
}

const actionsOf = (session: number, mutant?: Mutant): ReadonlyArray<Action<Variables>> => {
  const slot = `client.${session}` as const
  const request = { session, holder: "", seq: 1, floor: 0 }
  const action = (
    name: string,
    step: (v: Variables, own: Client) => readonly [Partial<Variables>, Partial<Client>] | undefined
  ): Action<Variables> => ({
    name: `${name}(${session})`,
    reads: ["locks", "counter", "writes", "fence", slot],
    step: (v) => {
      const next = step(v, v[slot]!)
      return next === undefined ? [] : [{ ...next[0], [slot]: { ...v[slot]!, ...next[1] } }]
    }
  })
  return [
    action("acquire", (v, { at }) => {
      if (at !== "outside") return undefined
      const wish = { names: ["counter"], mode: exclusive, isTry: true, maxHolds: 1 }
      const [locks, { answer }] = apply(v.locks, { _tag: "Acquire", ...request, ...wish })
      return answer._tag === "Granted" ? [{ locks }, { at: "granted", fence: fenceOf(locks) }] : undefined
    }),
    action("read", (v, { at, fence }) => {
      if (at !== "granted") return undefined
      return [mutant === "reads-without-fence" ? {} : { fence: raised(v.fence, fence!) }, {
        at: "has read",
        read: v.counter
      }]
    }),
    action("send", (_, { at }) => at === "has read" ? [{}, { at: "has sent", isInFlight: true }] : undefined),
    action("write", (v, own) => {
      if (!own.isInFlight) return undefined
      const fence = raised(v.fence, own.fence!)
      const isAccepted = admits(fence, session) || mutant === "accepts-former-holders"
      return [{ fence, ...isAccepted && { counter: own.read + 1, writes: v.writes + 1 } }, { isInFlight: false }]
    }),
    action("release", (v, { at, isInFlight }) => {
      if (at !== "has sent" || (isInFlight && mutant !== "releases-before-its-write")) return undefined
      return [{ locks: apply(v.locks, { _tag: "Release", ...request })[0] }, { at: "left" }]
    }),
    action("expire", (v) => {
      if (!v.locks.sessions.has(String(session))) return undefined
      return [{ locks: apply(v.locks, { _tag: "Expire", session, epoch: 0 })[0] }, {}]
    })
  ]
}

/** The entry for the catalogue. */
export const lockFenceEntry = actionEntry(
  {
    name: "lock-fence",
    summary: "a counter under a lock, which refuses the writes of former holders",
    elsewhere: "the fencing is that of Chubby's sequencers",
    parameters: { clients: whole("number of clients", 3, 2, 5) },
    mutants
  },
  ({ clients }, mutant) => lockFence(clients, mutant)
)
