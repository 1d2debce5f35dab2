/**
 * The lease of one session, as `DistributedLock` keeps it outside of the log: a client that sends keep-alives, two
 * nodes that may lead, and time.
 *
 * Guarantee, within the bounds: while the client believes in its lease, the log has not ended its session, whatever is
 * delayed or lost, and also if the leader changes. The holder sends a keep-alive. The keeper notes its arrival, asks
 * the log whether its own epoch is still in force, and only then answers. It proposes the end of the session when it
 * has received nothing for the time of a lease. This counts only in its own epoch. Bounds: time ends, and the leader
 * changes once. Clocks run at the same speed. The margin of the service covers their drift.
 * Source: C. Gray and D. Cheriton, "Leases", SOSP 1989; M. Burrows, "The Chubby lock service", OSDI 2006, section 2.8.
 */
import type { Action, ActionModel } from "../../model/ActionModel.js"
import { actionEntry, whole } from "../../model/Entry.js"
import { makeActions } from "../internal/models.js"

interface Keeper {
  /** Its epoch, or 0 if it never led. It may have been replaced without knowing it. */
  readonly epoch: number
  readonly heard: number
  /** When the received keep-alive was sent that it has not answered. */
  readonly asked: number | undefined
  readonly isEnding: boolean
}

export type Variables = {
  readonly now: number
  /** The end of the lease, as the client believes. */
  readonly until: number
  readonly beat: number | undefined
  /** When the keep-alive was sent that this message answers. */
  readonly answer: number | undefined
  readonly epoch: number
  readonly isOpen: boolean
  /** The epoch of an Expire that is in flight to the log. */
  readonly expire: number | undefined
  readonly [keeper: `keeper.${number}`]: Keeper
}

/** The planted bugs by name. */
const mutants = {
  "answers-unconfirmed": "a keeper answers without confirming that it is still the keeper",
  "expires-at-once": "a new leader counts the silence from before its term",
  "ignores-epochs": "the end of a session counts although a new keeper has taken over since it was proposed",
  "renews-the-dead": "a client whose lease has expired accepts a late renewal",
  "counts-from-the-answer": "the client's lease begins when the answer arrives"
} as const

export type Mutant = keyof typeof mutants

const keepers = [1, 2] as const

/**
 * Builds the model, with a planted bug if one is given. `lease` is the duration of a lease, and `ticks` the total time,
 * both in ticks.
 */
export const lockLease = (lease: number, ticks: number, mutant?: Mutant): ActionModel<Variables> => {
  return makeActions<Variables>({
    name: "lock-lease",
    initial: [{
      now: 0,
      until: lease,
      beat: undefined,
      answer: undefined,
      epoch: 1,
      isOpen: true,
      expire: undefined,
      "keeper.1": keeper(1),
      "keeper.2": keeper(0)
    }],
    actions: [...clientActions(lease, ticks, mutant), ...keepers.flatMap((id) => keeperActions(lease, id, mutant))],
    properties: [
      {
        // released programs find the verdict by this name
        name: "who believes in its lease has it",
        kind: "always",
        reads: ["now", "until", "isOpen"],
        holds: ({ isOpen, now, until }) => isOpen || now >= until
      },
      { name: "a lease is renewed", kind: "sometimes", reads: ["until"], holds: ({ until }) => until > lease },
      { name: "a session ends", kind: "sometimes", reads: ["isOpen"], holds: ({ isOpen }) => !isOpen }
    ]
  })
}

const keeper = (epoch: number): Keeper => ({ epoch, heard: 0, asked: undefined, isEnding: false })

/** The time, the client with its lease, and the network. */
const clientActions = (lease: number, ticks: number, mutant?: Mutant): ReadonlyArray<Action<Variables>> => [
  { name: "tick", reads: ["now"], step: ({ now }) => now < ticks ? [{ now: now + 1 }] : [] },
  {
    name: "send",
    reads: ["now", "until", "beat"],
    step: ({ beat, now, until }) => beat === undefined && now < until ? [{ beat: now }] : []
  },
  {
    name: "hear",
    reads: ["now", "until", "answer"],
    step: ({ answer, now, until }) => {
      if (answer === undefined) return []
      const from = mutant === "counts-from-the-answer" ? now : answer
      const isAlive = now < until || mutant === "renews-the-dead"
      return [{ answer: undefined, until: isAlive ? Math.max(until, from + lease) : until }]
    }
  },
  {
    name: "lose",
    reads: ["beat", "answer"],
    step: ({ answer, beat }) => [
      ...(beat === undefined ? [] : [{ beat: undefined }]),
      ...(answer === undefined ? [] : [{ answer: undefined }])
    ]
  },
  {
    name: "end",
    reads: ["epoch", "isOpen", "expire"],
    step: ({ epoch, expire }) => {
      if (expire === undefined) return []
      return [{ expire: undefined, ...(expire === epoch || mutant === "ignores-epochs" ? { isOpen: false } : {}) }]
    }
  }
]

const timed = ["now", "until", "beat", "answer", "epoch", "isOpen", "expire"] as const

/** What a keeper of sessions does. The second one may take over from the first. */
const keeperActions = (lease: number, id: 1 | 2, mutant?: Mutant): ReadonlyArray<Action<Variables>> => {
  const slot = `keeper.${id}` as const
  const reads = [...timed, slot] as const
  const put = (v: Variables, change: Partial<Keeper>) => ({ [slot]: { ...v[slot]!, ...change } })
  return [
    {
      name: `receive(${id})`,
      reads,
      step: (v) => {
        const { epoch } = v[slot]!
        if (v.beat === undefined || epoch === 0) return []
        return [{ beat: undefined, ...put(v, { heard: v.now, asked: v.beat }) }]
      }
    },
    {
      name: `answer(${id})`,
      reads,
      step: (v) => {
        const { asked, epoch } = v[slot]!
        if (asked === undefined) return []
        const isConfirmed = (epoch === v.epoch && v.isOpen) || mutant === "answers-unconfirmed"
        return [{ ...(isConfirmed ? { answer: asked } : {}), ...put(v, { asked: undefined }) }]
      }
    },
    {
      name: `expire(${id})`,
      reads,
      step: (v) => {
        const { epoch, heard, isEnding } = v[slot]!
        if (epoch === 0 || isEnding || v.expire !== undefined || v.now - heard < lease) return []
        return [{ expire: epoch, ...put(v, { isEnding: true }) }]
      }
    },
    {
      name: `take over(${id})`,
      reads,
      step: (v) => {
        if (id === 1 || v[slot]!.epoch > 0) return []
        const heard = mutant === "expires-at-once" ? 0 : v.now
        return [{ epoch: 2, ...put(v, { epoch: 2, heard }) }]
      }
    }
  ]
}

/** The entry for the catalogue. */
export const lockLeaseEntry = actionEntry(
  {
    name: "lock-lease",
    summary: "the lease of a lock: keep-alives outside of the log, and the end of a session",
    elsewhere: "the leases are Gray and Cheriton's",
    parameters: {
      lease: whole("duration of a lease in ticks", 2, 1, 6),
      ticks: whole("total number of ticks", 4, 1, 20)
    },
    mutants
  },
  ({ lease, ticks }, mutant) => lockLease(lease, ticks, mutant)
)
