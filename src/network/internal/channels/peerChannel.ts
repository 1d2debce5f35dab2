/** A channel of one peer. Reads the messages of the peer for the endpoint that joined at this node. */
import { CodecError, Reader } from "../../Bytes.js"
import { decodeSync } from "../../Codec.js"
import { type Read, translatorOf } from "./declarations.js"
import type { Inbox } from "./inbox.js"

/**
 * A correctly written message that has no meaning under the Schema of the endpoint. The following messages can be read.
 */
export class Incompatible extends Error {}

const reasonOf = (error: unknown): string => error instanceof CodecError ? error.reason : String(error)

export class Line {
  private inbox: Inbox | undefined
  /** `undefined` if the codec of the endpoint reads the bytes as they are. */
  private translate: Read<unknown> | undefined

  /** `declaration` is the peer's declaration of its bytes. */
  constructor(readonly channel: string, private readonly declaration: string | undefined) {}

  /** Whether the bytes of the peer differ from those of the endpoint. */
  get isForeign(): boolean {
    return this.translate !== undefined
  }

  /** Prepares to read for an endpoint. Returns the reason if no message of the peer can be read. */
  open(inbox: Inbox): string | undefined {
    this.inbox = inbox
    try {
      this.translate = translatorOf(inbox.options.codec, this.declaration)
      return undefined
    } catch (error) {
      this.translate = () => {
        throw error
      }
      return reasonOf(error)
    }
  }

  /** Throws `Incompatible`, or the error of the endpoint's codec for bytes that it should be able to read. */
  read(inbox: Inbox, data: Uint8Array, start = 0, end = data.length): unknown {
    if (inbox !== this.inbox) this.open(inbox)
    const { translate } = this
    if (translate === undefined) return decodeSync(inbox.options.codec, data, start, end)
    try {
      const reader = new Reader(data, start, end)
      const message = translate(reader)
      if (reader.remaining > 0) reader.fail(`${reader.remaining} bytes too many`)
      return message
    } catch (error) {
      throw new Incompatible(reasonOf(error))
    }
  }
}
