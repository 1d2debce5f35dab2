/** The interface between the journal of a node and the reader of other Schemas. */
import { Reader } from "../../../../../network/Codec.js"
import type { Difference } from "../../../../../network/codec/translation/differences.js"
import type { Foreign, Versioned } from "../batch.js"
import type { Outcomes } from "../outcomes/Outcomes.js"
import type { PagedImages, Reference } from "../snapshot/pagedImages.js"
import type { ClassGuard } from "./ClassGuard.js"
import type { CleanStop } from "./CleanStop.js"
import { InitialState } from "./InitialState.js"
import type { Unsaved } from "./PromptSnapshot.js"
import type { SchemaHistory } from "./schemaHistory.js"

/** What the journal of a node needs to know about the Schemas of its values. */
export interface Layout extends SchemaHistory {
  /** The descriptions of the machine's Schemas, as text. */
  readonly text: string
  /** The same with the hash of `apply`. */
  readonly declaration: string
  /** The descriptions before the last start, if they were different. */
  readonly previous: string | undefined
  /**
   * The following records were written under this text. If it is `undefined`, they are read under the current Schemas.
   * `known` contains the texts that these data have had, in the order of their first use.
   */
  readonly follows: (text: string | undefined, known?: ReadonlyArray<string>) => void
  /**
   * What a command of this node would lose at a node that declares this text, as a sentence. `undefined` if nothing is
   * lost.
   */
  readonly lossAt: (declaration: string) => Loss | undefined
  /**
   * The mark for the batches of this node while members with these declarations have a narrower Schema of the state, or
   * while its version is assumed.
   */
  readonly narrowest: (
    declared: ReadonlyArray<readonly [node: unknown, declaration: string]>,
    at: Omit<Versioned<unknown>, "state"> | undefined
  ) => Foreign<unknown> | undefined
  /** True if the constructors of a member with this declaration may decide a command in another way (`../outcomes/constructors.ts`). */
  readonly hasOtherConstructors: (declaration: string, version: number) => boolean
  /** Set if batches are signed, and so have a tag in the place of a mark. */
  readonly schemaTags: Tagging | undefined
  readonly diskResults: { readonly refusalAt: (member: string, declaration: string) => string | undefined }
  readonly classGuard: ClassGuard
  /** Reads an image from its pages. */
  readonly imageOf: (images: PagedImages, reference: Reference) => unknown
  /** Returns the image of another node, which declared this text, in the layout of this node. */
  readonly renewed: (data: Uint8Array, declaration: string, index: number) => Uint8Array
  /** Whether these data contain values of other Schemas, or may contain them because of other nodes. */
  readonly isMixed: boolean
  /** The record of the initial state, which is stored with a text. */
  readonly initial: Pick<InitialState<unknown>, "isMissing" | "note" | "problem" | "reset" | "stored">
  /** Passes on the warnings that have arisen since the last call. */
  readonly drainWarnings: (warn: (text: string) => void) => void
  readonly cleanStop: CleanStop
  readonly outcomes: Outcomes
  /** Whether the data from which the node has started have no snapshot with the state of this release. */
  readonly isUntried: boolean
  /** The fields of the state under a text that this release lacks, if neither of the two releases follows the other. */
  readonly lostToBranch: (text: string) => ReadonlyArray<Difference>
  /** Takes the texts of a shared log in their order. Returns whether that of this node must be added once more. */
  readonly noteOrder: (texts: ReadonlyArray<string>) => boolean
  /** Returns why the state needs a snapshot, once for each time that it was read. */
  readonly takeUnsaved: () => Unsaved | undefined
  /** Requests a snapshot if this node fills or removes parts of the commands that were written under a text. */
  readonly noteConversion: (text: string) => void
}

/** What the client of a node uses of `SchemaTags`. */
export interface Tagging {
  /** Returns the other members, with their declarations. The client sets it. */
  declarations: () => ReadonlyArray<readonly [node: unknown, declaration: string]>
  readonly next: () => number
}

/** Reads one command. */
export type Loss = (command: Reader) => string | undefined
