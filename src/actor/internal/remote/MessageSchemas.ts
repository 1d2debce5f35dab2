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
 * uses its own codec. An answer is sent as `Meant` only if the two classes differ.
 */
import { CodecError } from "../../../network/Codec.js"
import type { Frame, Of, Said } from "./frames.js"
import { longestDeclaration, type Meaning, type Meant } from "./messageCodec.js"

/** The maximum number of descriptions that are stored for one node. The oldest is removed first. */
const maxMeanings = 1_024

export class Vocabulary {
  /** The numbers of the descriptions that were sent to the other side. */
  private readonly told = new Set<number>()
  private readonly learned = new Map<number, Meaning>()

  constructor(private readonly send: (frame: Frame) => void) {}

  say(meaning: Meaning, frame: Said): void {
    const { of } = meaning
    if (!this.told.has(of)) {
      this.told.add(of)
      this.send({ _tag: "Meaning", ...meaning })
    }
    this.send({ _tag: "Meant", as: of, frame })
  }

  learn({ failure, message, of, success }: Of<"Meaning">): void {
    if (Math.max(failure.length, message.length, success.length) > longestDeclaration) return
    this.learned.set(of, { of, message, success, failure })
    if (this.learned.size > maxMeanings) this.learned.delete(this.learned.keys().next().value!)
  }

  repeat(of: number): void {
    this.told.delete(of)
  }

  meant(as: number): Meant {
    return {
      as,
      meaning: () => {
        const meaning = this.learned.get(as)
        if (meaning !== undefined) return meaning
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
