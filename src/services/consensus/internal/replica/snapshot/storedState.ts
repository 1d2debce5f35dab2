/**
 * Reads the states that a replica has stored. A value that breaks a filter of its Schema is read with a warning,
 * because the command that produced it was acknowledged.
 *
 * @internal
 */
import type { Codec, Reader } from "../../../../../network/Codec.js"
import { isChecked, pageWarnings, survey } from "../../../../../network/codec/conformance/conformance.js"
import type { Machine } from "../machine.js"
import { warningOf } from "../values/Warnings.js"

export const storedState = <S, C, R>(machine: Machine<S, C, R>): Codec<S> => {
  const { state } = machine
  const { condense, decodeSteps, digest, paged, steps } = state
  const warn = warningOf(machine)
  isChecked(state) // lets the codec encode what breaks a filter, also in an image that is converted before the first command
  const begin = (reader: Reader) => {
    const { breaches } = reader.stored()
    return (value: S): S => {
      if (reader.breaches !== breaches) survey(state, value, warn)
      return value
    }
  }
  return {
    encode: (value, writer) => state.encode(value, writer),
    decode: (reader) => begin(reader)(state.decode(reader)),
    ...(steps && { steps }),
    ...(digest && { digest }),
    ...(condense && { condense: condense.bind(state) }),
    ...(decodeSteps && {
      *decodeSteps(reader) {
        return begin(reader)(yield* decodeSteps(reader))
      }
    }),
    ...(paged && {
      paged: {
        write: (value, writer, pages) => paged.write(value, writer, pages),
        read: (reader, pages) => {
          pageWarnings.set(pages, warn)
          return begin(reader)(paged.read(reader, pages))
        },
        ...(paged.unload && { unload: paged.unload.bind(paged) })
      }
    })
  }
}
