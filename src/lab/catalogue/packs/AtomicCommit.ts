/**
 * The requirements of atomic commit, as a property pack: participants vote, and all reach the same decision. They
 * commit only if all voted yes.
 *
 * Source: Bernstein, Hadzilacos and Goodman, "Concurrency Control and Recovery in Database Systems", 1987, 7.2 (AC1 to
 * AC5); Skeen, SIGMOD 1981.
 *
 * @since 0.1.0
 */
import type { Claims, Pack } from "../../model/Pack.js"

/**
 * @since 0.1.0
 * @category models
 */
export type Decision = "commit" | "abort"

/**
 * What the pack observes of one transaction.
 *
 * @since 0.1.0
 * @category models
 */
export interface Observation<S> {
  readonly participants: ReadonlyArray<string>
  /** Whether the participant is up. A participant that is down forever need not decide. */
  readonly isUp: (state: S, participant: string) => boolean
  /** The last vote of the participant, or `undefined` before it has voted. */
  readonly vote: (state: S, participant: string) => "yes" | "no" | undefined
  /** Whether the participant must reach a decision. By default every participant that has voted must. */
  readonly isBound?: ((state: S, participant: string) => boolean) | undefined
  /** All decisions that the participant has reported or written, including those before a crash. */
  readonly decided: (state: S, participant: string) => ReadonlyArray<Decision>
  /** Decisions that others have reported, such as the coordinator to its client. Defaults to none. */
  readonly decidedElsewhere?: ((state: S) => ReadonlyArray<Decision>) | undefined
  /** Whether there was a crash, a lost message, or a timer that took a slow node for a crashed one. */
  readonly hasFailed: (state: S) => boolean
}

/**
 * The name of the pack, and its statements by name.
 *
 * @since 0.1.0
 * @category packs
 */
export const pack = {
  name: "atomic commit",
  statements: {
    "AC1 agreement": { kind: "safety", says: "no participant commits if another one aborts" },
    "AC2 commit validity": { kind: "safety", says: "participants commit only if all voted yes" },
    "AC3 abort validity": { kind: "safety", says: "participants abort only if one voted no, or after a failure" },
    "AC4 stability": { kind: "safety", says: "a participant never changes its decision" },
    "AC5 termination": { kind: "liveness", says: "every participant that stays up and has voted decides" },
    "commit possible": { kind: "witness", says: "there is a run that commits" },
    "abort possible": { kind: "witness", says: "there is a run that aborts" }
  },
  theorems: [{
    name:
      "FLP: atomic commit is at least as hard as consensus, which is impossible with asynchronous time and one crash",
    under: ({ crashes, restarts, time }) => time === "asynchronous" && crashes > restarts,
    notAllOf: ["AC1 agreement", "AC2 commit validity", "AC3 abort validity", "AC5 termination"]
  }]
} satisfies Pack

/**
 * Returns the claims of the pack for an observation.
 *
 * @since 0.1.0
 * @category claims
 */
export const claims = <S>(of: Observation<S>): Claims<S> => {
  const all = (state: S): ReadonlyArray<Decision> => [
    ...of.participants.flatMap((participant) => of.decided(state, participant)),
    ...of.decidedElsewhere?.(state) ?? []
  ]
  const isBound = of.isBound ?? ((state, participant) => of.vote(state, participant) !== undefined)
  const votes = (state: S) => of.participants.map((participant) => of.vote(state, participant))
  return [
    {
      name: "AC1 agreement",
      kind: "always",
      holds: (state) => !(all(state).includes("commit") && all(state).includes("abort"))
    },
    {
      name: "AC2 commit validity",
      kind: "always",
      holds: (state) => !all(state).includes("commit") || votes(state).every((vote) => vote === "yes")
    },
    {
      name: "AC3 abort validity",
      kind: "always",
      holds: (state) => !all(state).includes("abort") || votes(state).includes("no") || of.hasFailed(state)
    },
    {
      name: "AC4 stability",
      kind: "always",
      holds: (state) => of.participants.every((participant) => new Set(of.decided(state, participant)).size <= 1)
    },
    {
      name: "AC5 termination",
      kind: "eventuallyAlways",
      holds: (state) =>
        of.participants.every((participant) =>
          !of.isUp(state, participant) || !isBound(state, participant) ||
          of.decided(state, participant).length > 0
        )
    },
    { name: "commit possible", kind: "sometimes", holds: (state) => all(state).includes("commit") },
    { name: "abort possible", kind: "sometimes", holds: (state) => all(state).includes("abort") }
  ]
}
