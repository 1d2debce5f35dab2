/**
 * Atomic commitment as in TLA+'s ACP modules (Babaoglu and Toueg, "Non-Blocking Atomic Commitment", 1993): a
 * coordinator and participants that may crash forever, with reliable failure detection.
 *
 * Guarantee: AC1 to AC4. AC5, that all live participants decide, holds if the decision is broadcast reliably: a
 * participant forwards it to all others before acting on it. With plain messages, which a crash can interrupt, AC5
 * fails, as in two-phase commit. Counts, as TLC: 4,284 states of 23,988 generated at depth 19 for 2 participants and
 * the reliable broadcast; 54,944 of 218,352 at depth 21 for 3 and the simple one.
 */
import type { Action, ActionModel, Property } from "../../model/ActionModel.js"
import { assign } from "../../model/ActionModel.js"
import { actionEntry, whole, word } from "../../model/Entry.js"
import { together } from "../../model/Fairness.js"
import { makeActions } from "../internal/models.js"
import { atoms } from "./Quorums.js"

type Decision = "commit" | "abort"
type Vote = "yes" | "no"

interface Participant {
  readonly vote: Vote
  readonly hasVoted: boolean
  readonly isAlive: boolean
  readonly decision: Decision | undefined
  /**
   * The decisions that the participant has sent, by receiver. The entry under its own name is the decision that it has
   * received and not carried out.
   */
  readonly told: ReadonlyMap<string, Decision>
}

interface Coordinator {
  readonly asked: ReadonlySet<string>
  readonly votes: ReadonlyMap<string, Vote>
  readonly decision: Decision | undefined
  readonly told: ReadonlyMap<string, Decision>
  readonly isAlive: boolean
}

export type Variables = {
  readonly [participant: `participant.${string}`]: Participant
  readonly coordinator: Coordinator
}

/** The planted bugs by name. */
const mutants = {
  "acts-first": "a participant acts on the decision before it has told the others"
} as const

export type Mutant = keyof typeof mutants

const put = <K, V>(map: ReadonlyMap<K, V>, key: K, value: V): ReadonlyMap<K, V> => new Map(map).set(key, value)

/** Returns every combination of votes. */
const ballots = (count: number): ReadonlyArray<ReadonlyArray<Vote>> =>
  count === 0 ? [[]] : ballots(count - 1).flatMap((rest) => (["yes", "no"] as const).map((vote) => [...rest, vote]))

/** Builds the model for this number of participants. */
export const atomicCommitment = (
  participants: number,
  broadcast: "reliable" | "simple",
  mutant?: Mutant
): ActionModel<Variables> => {
  const programs = new Programs(participants, broadcast === "reliable", mutant)
  const { all, slots } = programs
  const progress = coordinating(programs)
  const own = all.map((p) => programs.of(p))
  return makeActions<Variables>({
    name: "atomic-commitment",
    initial: ballots(participants).map((votes): Variables => ({
      ...Object.fromEntries(
        votes.map((vote, i) => [
          slots[i]!,
          { vote, hasVoted: false, isAlive: true, decision: undefined, told: new Map<string, Decision>() }
        ])
      ),
      coordinator: { asked: new Set(), votes: new Map(), decision: undefined, told: new Map(), isAlive: true }
    })),
    actions: [
      ...progress,
      ...own.flat(),
      coordinator("coordDie", () => ({ isAlive: false })),
      ...all.map((p) => programs.participant("parDie", p, () => ({ isAlive: false }), []))
    ],
    symmetry: [all],
    properties: propertiesOf(programs),
    // crashes have no fairness
    fairness: [progress, ...own].flatMap((program) => together("weak", program.map(({ name }) => name)))
  })
}

/** What the coordinator does. */
const coordinating = (programs: Programs): ReadonlyArray<Action<Variables>> => [
  ...programs.all.flatMap((p) => [
    coordinator(`request(${p})`, ({ asked }) => !asked.has(p) && { asked: new Set(asked).add(p) }),
    coordinator(
      `getVote(${p})`,
      (c, v) => programs.isWaiting(c, p) && of(v, p).hasVoted && { votes: put(c.votes, p, of(v, p).vote) },
      [slot(p)]
    ),
    coordinator(
      `detectFault(${p})`,
      (c, v) => programs.isWaiting(c, p) && !of(v, p).isAlive && !of(v, p).hasVoted && { decision: "abort" },
      [slot(p)]
    ),
    coordinator(
      `broadcast(${p})`,
      ({ decision, told }) => decision !== undefined && !told.has(p) && { told: put(told, p, decision) }
    )
  ]),
  {
    name: "makeDecision",
    reads: ["coordinator"] as const,
    step: ({ coordinator: c }: Variables) => {
      if (!c.isAlive || c.decision !== undefined || c.votes.size < programs.all.length) return []
      const against = [...c.votes.values()].filter((vote) => vote === "no") // each no is an instance
      return against.length === 0
        ? [{ coordinator: { ...c, decision: "commit" as const } }]
        : against.map(() => ({ coordinator: { ...c, decision: "abort" as const } }))
    }
  }
]

/** The properties of the module, with its names. */
const propertiesOf = ({ all, slots }: Programs): ReadonlyArray<Property<Variables>> => {
  const decisions = (v: Variables) => all.map((p) => of(v, p).decision)
  const hasFailed = (v: Variables): boolean => !v.coordinator.isAlive || all.some((p) => !of(v, p).isAlive)
  return [
    {
      name: "AC1",
      kind: "always",
      reads: slots,
      holds: (v) => !(decisions(v).includes("commit") && decisions(v).includes("abort"))
    },
    {
      name: "AC2",
      kind: "always",
      reads: slots,
      holds: (v) => !decisions(v).includes("commit") || all.every((p) => of(v, p).vote === "yes")
    },
    {
      name: "AC3",
      kind: "always",
      holds: (v) => !decisions(v).includes("abort") || hasFailed(v) || all.some((p) => of(v, p).vote === "no")
    },
    {
      name: "AC3, without failures",
      kind: "eventually",
      holds: (v) => hasFailed(v) || !decisions(v).includes(undefined)
    },
    {
      name: "AC4",
      kind: "alwaysStep",
      reads: slots,
      holds: ({ after, before }) =>
        all.every((p) => of(before, p).decision === undefined || of(before, p).decision === of(after, p).decision)
    },
    {
      name: "AC5",
      kind: "eventually",
      holds: (v) => all.every((p) => !of(v, p).isAlive || of(v, p).decision !== undefined)
    }
  ]
}

/** The programs of the participants. */
class Programs {
  readonly all: ReadonlyArray<string>
  readonly slots: ReadonlyArray<`participant.${string}`>

  constructor(
    participants: number,
    private readonly isReliable: boolean,
    private readonly mutant: Mutant | undefined
  ) {
    this.all = atoms("p", participants)
    this.slots = this.all.map(slot)
  }

  /** The program of one participant. */
  of(p: string): ReadonlyArray<Action<Variables>> {
    return [...this.plain(p), ...(this.isReliable ? this.reliable(p) : [this.decide(p)])]
  }

  /**
   * The published module names a second participant in each step of the reliable kind, even if it does not matter. Each
   * step therefore has as many instances here.
   */
  participant(
    name: string,
    p: string,
    step: (self: Participant, v: Variables) => Partial<Participant> | false,
    reads: Action<Variables>["reads"] = ["coordinator"],
    times = this.isReliable ? this.all.length : 1
  ): Action<Variables> {
    return {
      name: `${name}(${p})`,
      reads: [slot(p), ...reads],
      step: (v) => {
        const self = of(v, p)
        const changed = self.isAlive && step(self, v)
        return changed === false ? [] : Array.from({ length: times }, () => assign(slot(p), { ...self, ...changed }))
      }
    }
  }

  isWaiting({ asked, decision, votes }: Coordinator, p: string): boolean {
    return decision === undefined && asked.size === this.all.length && !votes.has(p)
  }

  private plain(p: string) {
    return [
      this.participant("sendVote", p, (_, v) => v.coordinator.asked.has(p) && { hasVoted: true }),
      this.participant(
        "abortOnVote",
        p,
        ({ decision, hasVoted, vote }) => decision === undefined && hasVoted && vote === "no" && { decision: "abort" },
        []
      ),
      this.participant(
        "abortOnTimeoutRequest",
        p,
        ({ decision }, v) =>
          decision === undefined && !v.coordinator.isAlive && !v.coordinator.asked.has(p) && { decision: "abort" }
      )
    ]
  }

  private decide(p: string) {
    return this.participant("decide", p, ({ decision }, v) => {
      const told = v.coordinator.told.get(p)
      return decision === undefined && told !== undefined && { decision: told }
    })
  }

  /** No live participant has received a decision, or can still receive one. */
  private abortOnTimeout(p: string) {
    return this.participant("abortOnTimeout", p, ({ decision }, v) => {
      const living = this.all.filter((one) => of(v, one).isAlive)
      return decision === undefined && !v.coordinator.isAlive &&
        living.every((one) => !v.coordinator.told.has(one)) &&
        this.all.every((one) => of(v, one).isAlive || living.every((other) => !of(v, one).told.has(other))) &&
        { decision: "abort" }
    }, ["coordinator", ...this.slots])
  }

  private reliable(p: string) {
    return [
      ...this.all.filter((other) => other !== p).flatMap((other) => [
        this.participant(
          `forward to ${other}`,
          p,
          ({ decision, told }) => {
            const known = this.mutant === "acts-first" ? decision : told.get(p)
            return known !== undefined && !told.has(other) && { told: put(told, other, known) }
          },
          [],
          1
        ),
        this.participant(
          `hear from ${other}`,
          p,
          ({ decision, told }, v) => {
            const heard = of(v, other).told.get(p)
            if (heard === undefined) return false
            if (this.mutant === "acts-first") return decision === undefined && { decision: heard }
            return !told.has(p) && { told: put(told, p, heard) }
          },
          [slot(other)],
          1
        )
      ]),
      this.abortOnTimeout(p),
      ...(this.mutant === "acts-first" ? [this.decide(p)] : [
        this.participant("preDecide", p, ({ told }, v) => {
          const heard = v.coordinator.told.get(p)
          return heard !== undefined && !told.has(p) && { told: put(told, p, heard) }
        }),
        this.participant("decide", p, ({ told }) => told.size === this.all.length && { decision: told.get(p) }, [])
      ])
    ]
  }
}

const slot = (p: string) => `participant.${p}` as const

const of = (v: Variables, p: string): Participant => v[slot(p)]!

const coordinator = (
  name: string,
  step: (c: Coordinator, v: Variables) => Partial<Coordinator> | false,
  reads: ReadonlyArray<`participant.${string}`> = []
): Action<Variables> => ({
  name,
  reads: ["coordinator", ...reads],
  step: (v) => {
    const changed = v.coordinator.isAlive && step(v.coordinator, v)
    return changed === false ? [] : [{ coordinator: { ...v.coordinator, ...changed } }]
  }
})

/** The entry for the catalogue. */
export const atomicCommitmentEntry = actionEntry(
  {
    name: "atomic-commitment",
    summary: "a coordinator that may crash for good: with a reliable broadcast, no participant blocks",
    elsewhere: "TLA+ ACP_NB, ACP_SB and ACP_NB_WRONG",
    parameters: {
      participants: whole("number of participants", 2, 1, 4),
      broadcast: word("the broadcast of the decision", ["reliable", "simple"])
    },
    mutants
  },
  ({ broadcast, participants }, mutant) => atomicCommitment(participants, broadcast, mutant)
)
