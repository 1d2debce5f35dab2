/**
 * Checks the values of a stored state where reading them under a new Schema would not notice that they no longer fit.
 *
 * @internal
 */
import { type Codec, CodecError, Reader } from "../../../../../network/Codec.js"
import { survey } from "../../../../../network/codec/conformance/conformance.js"
import { isUnsafe } from "../../../../../network/codec/translation/differences.js"
import { isDescribed } from "../../../../../network/SchemaChange.js"
import { gainsClass } from "./classEdits.js"
import { findingsBetween } from "./edits.js"

/**
 * Throws `CodecError` if the constructor of a new class might refuse a part of a state. A signed state is never translated, so
 * it is checked against a narrower filter too. `stored` returns the bytes of the state, and their reader. A value that breaks a filter
 * elsewhere is refused as well, which is rare and loses nothing.
 */
export const assertFits = <S>(
  written: string | null,
  own: string | null,
  codec: Codec<S>,
  isSigned: boolean,
  stored: (written: string) => readonly [Uint8Array, Codec<S>]
): void => {
  if (written === null || own === null) return
  const hasNewClass = gainsClass(written, own)
  if (!hasNewClass && !(isSigned && isDescribed(codec) && findingsBetween(written, own).some(isUnsafe))) return
  const refuse = (problem: string): never => {
    const reason = `${hasNewClass ? "a struct has become a class" : "a Schema has become narrower"}, but ${problem}. ` +
      `Nothing was changed. The release that this node had before${
        isSigned ? "" : ", or a migration,"
      } can repair the value`
    throw new CodecError({ reason, offset: -1 })
  }
  const [bytes, reader] = stored(written)
  const input = new Reader(bytes).stored()
  const state = reader.decode(input)
  if (input.breaches !== 0) {
    let place: string | undefined
    survey(codec, state, (_, where) => void (place ??= where()))
    refuse(`${place ?? "the state"} has a value that breaks its filter, so a constructor would throw for it`)
  }
}
