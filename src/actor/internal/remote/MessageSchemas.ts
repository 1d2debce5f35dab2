/**
 * Descriptions of message encodings, for nodes with different versions of a message class:
 *
 * ```
 * sender -> Meaning    once per session: a number, and the declarations of a class and its answers
 *        -> Meant      a frame with an encoded message of this class, and the number
 *        <- Unknown    the Meaning was lost and must be sent again
 * ```
 *
 * The number is a hash of the declarations. If the receiver's own class has the same number, it needs no Meaning and
 * uses its own codec. An answer is sent as `SenderSchema` only if the two classes differ.
 */
import { CodecError } from "../../../network/Codec.js"
import type { Frame, Of, Payload } from "./frames.js"
import { type ClassSchema, longestDeclaration, type SenderSchema } from "./messageCodec.js"

/** The maximum number of descriptions that are stored for one node. The oldest is removed first. */
const maxSchemas = 1_024

export class MessageSchemas {
  /** The numbers of the descriptions that were sent to the other side. */
  private readonly told = new Set<number>()
  private readonly learned = new Map<number, ClassSchema>()

  constructor(private readonly send: (frame: Frame) => void) {}

  sendPayload(schema: ClassSchema, frame: Payload): void {
    const { of } = schema
    if (!this.told.has(of)) {
      this.told.add(of)
      this.send({ _tag: "Meaning", ...schema })
    }
    this.send({ _tag: "Meant", as: of, frame })
  }

  learn({ failure, message, of, success }: Of<"Meaning">): void {
    if (Math.max(failure.length, message.length, success.length) > longestDeclaration) return
    this.learned.set(of, { of, message, success, failure })
    if (this.learned.size > maxSchemas) this.learned.delete(this.learned.keys().next().value!)
  }

  repeat(of: number): void {
    this.told.delete(of)
  }

  senderSchema(as: number): SenderSchema {
    return {
      as,
      schema: () => {
        const schema = this.learned.get(as)
        if (schema !== undefined) return schema
        this.send({ _tag: "Unknown", of: as })
        throw new CodecError({ reason: "the sender uses a different Schema, whose description was lost", offset: -1 })
      }
    }
  }

  /** Forgets all descriptions when the session ends. */
  lose(): void {
    this.told.clear()
    this.learned.clear()
  }
}
