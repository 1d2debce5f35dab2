/**
 * The interface between the search and a model: states as vectors of component numbers, with their fingerprints and
 * successors.
 */
import type { Entry } from "../search/Frontier.js"
import type { Judge } from "../search/SearchOptions.js"
import type { Trail } from "../search/Trail.js"
import type { States } from "../tables/StateTable.js"
import type { Audit, Part } from "./Audit.js"
import type { Concern } from "./premises.js"

/** Maximum number of parts in one state. */
export const maxParts = 4_096

export interface Sink {
  /**
   * Reports an edge to the state with this fingerprint. If it returns true, fill `vector` and call `commit` before the
   * next edge.
   *
   * `event` identifies the edge among those of its state. `label` is the kind of step, a non-negative number that means
   * the same in every state. A space without labels supports no fairness and no properties of steps. `isChange` tells
   * whether the edge leads to another state, if the fingerprints do not show it.
   */
  readonly edge: (low: number, high: number, event: number, label?: number, isChange?: boolean) => boolean
  readonly vector: Int32Array
  readonly commit: (length: number) => void
  /** Reports an edge to a state that the model's boundary excludes. */
  readonly beyond?: (label: number) => void
  /**
   * Reports that a step changes nothing, in addition to its edge. A run can repeat it, so the classes that its label
   * waives are not owed in this state.
   */
  readonly idle?: (label: number) => void
}

/** What a batch needs of the search. */
export interface Course {
  readonly judge: Judge
  /** Returns the visited states. */
  readonly states: () => States
  readonly trail: Trail
}

/** Searches breadth first, several states together, which takes less time. It has a queue of its own. */
export interface Batch {
  /** The number of waiting states. */
  readonly size: number
  /** Becomes false if the model gains nothing, or if the rest must be searched without the batch. */
  readonly isUseful: boolean
  /** Whether the boundary of the model excluded a successor. */
  readonly isCut: boolean
  /** Whether successors wait for room in the set of states. `visit` must be called before the queue is used. */
  readonly isPending: boolean
  readonly bytes: number
  /** Adds a waiting state. */
  readonly add: (state: Entry) => void
  /** Takes the first waiting state. Returns false if no state waits. */
  readonly shift: (state: Entry) => boolean
  /** Judges and expands up to this many waiting states. The other fields tell the result. */
  readonly visit: (most: number) => void
  readonly expanded: number
  readonly edges: number
  /** The error that the set of states threw, and the state that was being expanded. */
  readonly failure: { readonly number: number; readonly error: unknown } | undefined
}

/** The actions and faults that a model declares, and whether each has happened. */
export type Occurrences = ReadonlyMap<string, boolean>

/** The start of the name of a reply that a client or the history waits for. */
export const awaitedReply = "reply to "

/** The end of the name of a delivery to an id that the model does not have. */
export const notANode = " (not a node)"

export interface Space extends Partial<FairClasses> {
  /** Reports the initial states. */
  readonly begin: (sink: Sink) => void
  /** Reports every successor of a state, with one edge per instance of an event. */
  readonly expand: (state: Entry, sink: Sink) => void
  /** Returns the number of edges of the last expansion that were faults. Each leaves the state, but none is progress. */
  readonly faultEdges?: () => number
  /** Returns a faster way to search, if there is one. */
  readonly batch?: (course: Course) => Batch | undefined
  /** Converts a vector to a state of the model. */
  readonly decode: (vector: Int32Array, length: number) => unknown
  /** Returns the name of an event in a state. */
  readonly eventName: (state: Entry, event: number) => string
  /** Requests labels from now on. Without this call they are not computed, to save time. */
  readonly beginLabels?: () => void
  /** Returns the name of a label. */
  readonly labelName?: (label: number) => string
  /** Returns the kind of a label, such as `deliver Vote` or the name of an action without its parameters. */
  readonly kindOf?: (label: number) => string
  /** Returns the kinds of steps that the search so far gave reason to expect, whether or not they were taken. */
  readonly kinds?: () => Iterable<string>
  /** Returns the stores to which vectors and labels refer. With their values, another process can continue a search. */
  readonly stores?: () => ReadonlyArray<Store>
  /** Whether a state is inside the model's boundary. Undefined if the space reports no states outside it. */
  readonly isInside?: ((vector: Int32Array, length: number) => boolean) | undefined
}

/** Numbers the distinct values of one kind, in the order in which they were found. */
export interface Store {
  readonly values: ReadonlyArray<unknown>
  readonly intern: (value: unknown) => number
}

/** The fair classes of steps, by number. */
export interface FairClasses {
  /** Returns the classes of a label. Empty if the model has no fairness for it. */
  readonly classesOf: (label: number) => ReadonlyArray<number>
  readonly isStrong: (fairClass: number) => boolean
  /** Returns the classes that count as taken by a step with this label, although it does not make them possible. */
  readonly waivedBy?: ((label: number) => Iterable<number>) | undefined
}

/** Reads the parts of a state that a property needs. */
export interface Reader<S> {
  /** Returns a number. If it is equal for two states, so are the answers of the property. */
  readonly key: (vector: Int32Array) => number
  /** Returns the state as the property may see it. Reading another part throws a `Refusal`. */
  readonly view: (vector: Int32Array) => S
  /** The indices of the vector that decide the key, if they are the same in all states. */
  readonly slots?: ReadonlyArray<number>
}

/** States whose parts are numbered, so that a property is evaluated once for each combination of parts. */
export interface Readable<S, R> {
  readonly audit: Audit
  /** Returns a guard against unknown fields, for the function at this place. With `isPart`, it sees a reader's view. */
  readonly whole: (place: string, isPart: boolean) => (state: S) => S
  /** Whether that guard also wraps the parts of a state. */
  readonly guardsMembers?: boolean
  /** Whether a message has stayed in the network, although its receiver would have consumed it. */
  readonly keepsIgnored?: boolean
  /** Whether some message stays in the network after each delivery, so that fairness repeats it forever. */
  readonly repeatsMessages?: boolean
  /** Returns the components of a state that have values of the model: all, or those in these slots. */
  readonly partsOf: (vector: ReadonlyArray<number>, slots?: ReadonlyArray<number>) => ReadonlyArray<Part>
  readonly occurrences: () => Occurrences
  /** Whether the model has a boundary of its own, and whether the checker bounds its unfinished writes. */
  readonly bounds?: { readonly isDeclared: boolean; readonly ofWrites: boolean }
  /** Returns what a claim assumes of the fairness and the time of the model. */
  readonly premises: (concern: Concern) => ReadonlyArray<string>
  /** Returns why a run of the model may be impossible in reality. */
  readonly caveat?: (
    trace: ReadonlyArray<{ readonly event: string | undefined; readonly state: S }>
  ) => string | undefined
  /** Throws a `Refusal` if a function of the model changed a state in place. */
  readonly assertUnchanged: () => void
  readonly decode: (vector: Int32Array, length: number) => S
  /** Returns the reader for the parts that a property reads, or undefined if it reads everything. */
  readonly reader: (reads: R, of: string) => Reader<S> | undefined
}

/** Writes a name of a symmetry, or any other text. */
export type Say = (text: string) => string

/**
 * A state as a set of parts, which is what symmetry reduction needs. Each part is a component in a place. If order does
 * not matter, equal parts may occur several times.
 */
export interface Parts {
  readonly eachPart: (vector: Int32Array, length: number, visit: (position: number, component: number) => void) => void
  /** Whether a state may have several parts in this place. */
  readonly isCrowded: (position: number) => boolean
  /** Returns the words of a place that may be names. */
  readonly namesOf: (position: number) => ReadonlyArray<string>
  /**
   * Returns the text of a part and its place, in which `say` writes every name. Parts that differ only in names get
   * equal texts if `say` writes these names alike.
   */
  readonly textOf: (position: number, component: number) => (say: Say) => string
  /** Returns the fingerprint that the space itself uses for the state. */
  readonly fingerprintOf: (vector: Int32Array, length: number) => { readonly low: number; readonly high: number }
}
