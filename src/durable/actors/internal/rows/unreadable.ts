/** What listings show for a row that they cannot decode. */
import { textOf } from "../errors.js"
import type * as records from "./records.js"

/** One row that cannot be decoded does not end a listing. */
export const decodeOr = <A>({ decode }: records.Layout<A>, value: Uint8Array, other: (cause: string) => A): A => {
  try {
    return decode(value)
  } catch (error) {
    return other(textOf(error))
  }
}

export const noMessage: records.Value = { format: "", tag: "", bytes: new Uint8Array() }

export const unreadableDeadLetter = (cause: string): records.DeadLetterRow => ({
  type: "",
  id: "",
  message: noMessage,
  isJob: false,
  origin: "",
  cause: `the dead letter cannot be read: ${cause}`
})
