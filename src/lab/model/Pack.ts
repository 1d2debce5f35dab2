/**
 * A property pack: the requirements of a problem, as claims about an observation that each protocol provides.
 *
 * A pack is written once for a problem such as consensus, commit or locks, and is independent of any protocol. A
 * protocol is verified under rows of faults. Each row documents the limits of the protocol, with their reasons. Every
 * other claim must hold in the row, and every documented limit must be found.
 *
 * @since 0.1.0
 */
import type { Reader } from "./Entry.js"
import type { Property } from "./Property.js"

/**
 * The faults and guarantees of a row, which follow from its model.
 *
 * @since 0.1.0
 * @category models
 */
export interface Premises {
  readonly time: "asynchronous" | "synchronous" | "partiallySynchronous"
  readonly crashes: number
  readonly restarts: number
  readonly drops: number
  readonly duplicates: number
  readonly partitions: number
  readonly heals: number
  /** The number of nodes that may send anything. */
  readonly byzantine: number
}

/**
 * A theorem: under these premises no protocol has all these properties. A row with these premises must document one of
 * them as a limit.
 *
 * @since 0.1.0
 * @category models
 */
export interface Theorem {
  readonly name: string
  readonly under: (premises: Premises) => boolean
  readonly notAllOf: ReadonlyArray<string>
}

/**
 * - `safety`: nothing bad happens. `liveness`: something good happens in every fair run.
 * - `witness`: something good happens in some run. Without it, a protocol that does nothing would be safe.
 *
 * @since 0.1.0
 * @category models
 */
export interface Statement {
  readonly kind: "safety" | "liveness" | "witness"
  readonly says: string
}

/**
 * The description of a pack.
 *
 * @since 0.1.0
 * @category models
 */
export interface Pack<Name extends string = string> {
  readonly name: string
  readonly statements: { readonly [N in Name]: Statement }
  readonly theorems: ReadonlyArray<Theorem>
}

/**
 * The claims of a pack over states S, named by their statement. Several claims with one name are one statement about
 * several things, such as each client. The statement holds if all of them do.
 *
 * @since 0.1.0
 * @category models
 */
export type Claims<S> = ReadonlyArray<Property<S>>

/**
 * A protocol under certain faults: a row of the table.
 *
 * @since 0.1.0
 * @category models
 */
export interface Row {
  /** Other settings of the row, such as the number of proposers. */
  readonly setting?: string | undefined
  /** The number of nodes that may send anything, which the faults of a model do not contain. Defaults to 0. */
  readonly byzantine?: number | undefined
  /** Other limits of the model, such as how often a faulty node may send. Its faults, boundary and timers are known. */
  readonly bound?: string | undefined
  /** For each violated statement, the reason. */
  readonly limits?: { readonly [statement: string]: string } | undefined
  /** Passes the model to the reader. Its properties are the claims of the pack. */
  readonly build: <A>(reader: Reader<A>) => A
}

/**
 * A protocol to verify.
 *
 * @since 0.1.0
 * @category models
 */
export interface Subject {
  readonly name: string
  readonly summary: string
  readonly pack: Pack
  /** The description of each planted bug by name. With a bug, the table differs from the documented one. */
  readonly mutants: { readonly [name: string]: string }
  /** Returns the rows, from the fewest faults to the most. `mutant` must be one of `mutants`. */
  readonly rows: (mutant?: string) => ReadonlyArray<Row>
}

/**
 * The premises of a model of variables and guarded actions: no faults, and no guarantees about time.
 *
 * @since 0.1.0
 * @category constants
 */
export const noPremises: Premises = {
  time: "asynchronous",
  crashes: 0,
  restarts: 0,
  drops: 0,
  duplicates: 0,
  partitions: 0,
  heals: 0,
  byzantine: 0
}

/**
 * Returns premises in words, such as "none", "1 crash" or "rounds, 2 crashes". "any" means no limit.
 *
 * @since 0.1.0
 * @category rendering
 */
export const describe = (premises: Premises): string => {
  const { byzantine, crashes, drops, duplicates, heals, partitions, restarts, time } = premises
  const counted = [
    count(crashes, "crash", "crashes"),
    count(restarts, "restart", "restarts"),
    count(drops, "drop", "drops"),
    count(duplicates, "duplicate", "duplicates"),
    count(partitions, "partition", "partitions"),
    count(heals, "heal", "heals"),
    count(byzantine, "liar", "liars")
  ].filter((text) => text !== "")
  const faults = counted.length === 0 ? ["none"] : counted
  return [...times[time], ...faults].join(", ")
}

const times = { asynchronous: [], synchronous: ["rounds"], partiallySynchronous: ["GST"] }

const count = (n: number, one: string, many: string): string =>
  n === 0 ? "" : n === 1 ? `1 ${one}` : `${Number.isFinite(n) ? n : "any"} ${many}`
