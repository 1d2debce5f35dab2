/**
 * The requirements of registers, as a property pack: the history of reads and writes satisfies a consistency level.
 *
 * Source: Herlihy and Wing, TOPLAS 12(3), 1990; Gilbert and Lynch, SIGACT News 33(2), 2002.
 *
 * @since 0.1.0
 */
import type { Claims, Pack } from "../../model/Pack.js"

/**
 * What the pack observes of a register, and the consistency that the register guarantees.
 *
 * @since 0.1.0
 * @category models
 */
export interface Observation<S> {
  readonly clients: ReadonlyArray<string>
  readonly level: "linearizable" | "sequential" | "causal"
  /** Whether the history of the clients is consistent, as a checker of histories finds. */
  readonly isConsistent: (state: S) => boolean
  /** Whether the client waits for an answer. */
  readonly isWaiting: (state: S, client: string) => boolean
  /** Whether the client is up. A client that is down need not get an answer. By default all are up. */
  readonly isUp?: ((state: S, client: string) => boolean) | undefined
  /** Whether some client has read a value that a client wrote. */
  readonly hasRead: (state: S) => boolean
}

/**
 * The name of the pack, and its statements by name.
 *
 * @since 0.1.0
 * @category packs
 */
export const pack = {
  name: "register",
  statements: {
    linearizable: { kind: "safety", says: "some order of the operations that respects real time explains all answers" },
    sequential: {
      kind: "safety",
      says: "some order of the operations that respects the order of each client explains all answers"
    },
    causal: { kind: "safety", says: "a client that has read a value also sees the writes that causally precede it" },
    "operations return": { kind: "liveness", says: "a client that stays up gets an answer" },
    "reads see writes": { kind: "witness", says: "there is a run in which a client reads a written value" }
  },
  theorems: [{
    name: "CAP: during a partition that does not heal, no register is linearizable and answers all clients",
    under: ({ heals, partitions }) => partitions > heals,
    notAllOf: ["linearizable", "operations return"]
  }]
} satisfies Pack

/**
 * Returns the claims of the pack for an observation: the consistency that it guarantees.
 *
 * @since 0.1.0
 * @category claims
 */
export const claims = <S>(of: Observation<S>): Claims<S> => {
  const { clients, isUp = () => true, isWaiting, level } = of
  return [
    { name: level, kind: "always", holds: of.isConsistent },
    ...clients.map((client) =>
      ({
        name: "operations return",
        kind: "leadsTo",
        from: (state: S) => isWaiting(state, client),
        to: (state: S) => !isWaiting(state, client) || !isUp(state, client)
      }) as const
    ),
    { name: "reads see writes", kind: "sometimes", holds: of.hasRead }
  ]
}
