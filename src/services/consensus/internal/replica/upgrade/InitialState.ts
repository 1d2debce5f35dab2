/**
 * The state to which the log of a machine is applied while there is no snapshot. The data record it, so an edit of
 * `initial` does not change what the commands in the log have done.
 *
 * The record is a last field of the text of the Schemas under which it was written.
 *
 * @internal
 */
import { Buffer } from "node:buffer"
import { createHash } from "node:crypto"
import { CodecError } from "../../../../../network/Codec.js"

/** Only the digest of a larger state is recorded. */
const maxRecordedBytes = 32_768
const digestPrefix = "sha256:"

const recordAtEnd = /,"initial":"([^"]*)"\}$/

/** The initial state of the running code. */
export interface Own<S> {
  readonly state: S
  /** The text of its Schemas. */
  readonly text: string
  /** Returns its image. Throws if it has no encoding. */
  readonly encode: () => Uint8Array
  /** Reads the state of an image that was written under a text. */
  readonly read: (image: Uint8Array, text: string) => S
  /** Whether an image that was written under a text has the same meaning under the Schemas of the code. */
  readonly hasLayout: (text: string) => boolean
}

export class InitialState<S> {
  private recorded: { readonly text: string; readonly content: string } | undefined
  private ownContent: string | null | undefined

  /** `isFixed` is set for the machines of Synod, whose initial states never change. Nothing is recorded for them. */
  constructor(private readonly own: Own<S>, readonly isFixed: boolean) {}

  /** Returns a stored text without its record, which counts from now on. */
  note(stored: string): string {
    const found = recordAtEnd.exec(stored)
    if (found === null) return stored
    const text = `${stored.slice(0, found.index)}}`
    this.recorded = { text, content: found[1]! }
    return text
  }

  /** Returns a text as it is stored. Without a record, that of the running code gets one. */
  stored(text: string): string {
    if (this.isMissing && text === this.own.text) this.recorded = { text, content: this.content()! }
    const { recorded } = this
    return recorded?.text === text ? `${text.slice(0, -1)},"initial":"${recorded.content}"}` : text
  }

  /** Whether the data have no record, and can get one. */
  get isMissing(): boolean {
    return !this.isFixed && this.recorded === undefined && this.content() !== null
  }

  /** No command needs the record, so the initial state of the running code replaces the recorded one. */
  reset(): void {
    if (!this.isOwn) this.recorded = undefined
  }

  /** Throws `CodecError` if the running code cannot reproduce the recorded state. */
  get state(): S {
    const { own, recorded } = this
    if (recorded === undefined || this.isOwn) return own.state
    if (!recorded.content.startsWith(digestPrefix)) {
      return own.read(Buffer.from(recorded.content, "base64"), recorded.text)
    }
    throw new CodecError({
      reason: "the log begins with another `initial`, and no snapshot has replaced it yet; start this node with the " +
        "`initial` and the Schema of the state that it had before",
      offset: -1
    })
  }

  /** Why the running code cannot reproduce the recorded state. */
  get problem(): string | undefined {
    try {
      void this.state
      return undefined
    } catch (error) {
      if (error instanceof CodecError) return error.reason
      throw error
    }
  }

  private get isOwn(): boolean {
    const { recorded } = this
    return recorded !== undefined && recorded.content === this.content() && this.own.hasLayout(recorded.text)
  }

  /** The record of the running code. Null if its initial state has no encoding. */
  private content(): string | null {
    if (this.ownContent !== undefined) return this.ownContent
    try {
      const image = this.own.encode()
      return this.ownContent = image.length <= maxRecordedBytes
        ? Buffer.from(image).toString("base64")
        : digestPrefix + createHash("sha256").update(image).digest("hex")
    } catch {
      return this.ownContent = null // no snapshot can contain this state either, and that error names the value
    }
  }
}
