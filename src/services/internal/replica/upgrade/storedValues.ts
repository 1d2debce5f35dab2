/**
 * Checks a stored state when a struct in it becomes a class. `apply` then gives the stored values to a constructor.
 *
 * @internal
 */
import { Buffer } from "node:buffer"
import { bytesOf } from "../../../../codec/bytes.js"
import { survey } from "../../../../codec/conformance/conformance.js"
import { classEditsOf, hasRecordInClass } from "../../../../codec/translation/classChecks.js"
import { editedSideOf } from "../../../../codec/translation/declared.js"
import { edition } from "../../../../edition/Schemas.js"
import { type Codec, CodecError, Reader } from "../../../../network/Codec.js"
import { relationOf, type Stored } from "./edits.js"

/** True if a struct of the first Schema is a class in the second, whose constructor then checks what the struct has not. */
export const gainsClass = (written: Stored, own: Stored): boolean =>
  classEditsOf(relationOf(written, own)).some(({ kind }) => kind === "class")

const protoKey = Buffer.from(bytesOf((writer) => writer.string("__proto__")))

/**
 * Throws `CodecError` if the constructor of a new class might refuse or drop a part of a stored state. `reader` reads its bytes. A
 * value outside of that class is refused too, which is rare and loses nothing.
 */
export const assertConstructible = <S>(bytes: Uint8Array, reader: Codec<S>, own: Codec<S>): void => {
  const refuse = (problem: string): never => {
    const reason = `a struct has become a class, but ${problem}. Nothing was changed. The earlier release or a ` +
      "migration can repair the value"
    throw new CodecError({ reason, offset: -1 })
  }
  const input = new Reader(bytes).stored()
  const state = reader.decode(input)
  if (input.breaches !== 0) {
    let place: string | undefined
    survey(own, state, (_, where) => void (place ??= where()))
    refuse(`${place ?? "the state"} has a value that breaks its filter, so the constructor would throw for it`)
  }
  if (edition === 3 && hasRecordInClass(editedSideOf(own).node) && Buffer.from(bytes).includes(protoKey)) {
    refuse("the state has the string `__proto__`, and the constructors of Effect 3 drop a key of that name")
  }
}
