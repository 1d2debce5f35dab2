/**
 * The header of numpy's `.npy` files, format versions 1 to 3: a magic string, a length, and a Python dictionary as
 * text.
 *
 * Source: numpy.lib.format.
 */

/** The description of the array in a file. `bytes` is the length of the header, which the elements follow. */
export interface Head {
  readonly bytes: number
  readonly type: string
  readonly elements: number
}

const magic = Buffer.from("\u0093NUMPY", "latin1")

export const isNpy = (head: Uint8Array): boolean => magic.equals(head.subarray(0, magic.length))

const types: { readonly [descr: string]: string | undefined } = { "<f8": "float64", "<i8": "int64", "<u8": "uint64" }

/** Reads the start of a file. Throws an Error with advice if the array cannot be sorted as it is. */
export const readHead = (file: Uint8Array): Head => {
  const view = new DataView(file.buffer, file.byteOffset, file.length)
  const [start, length] = file[6] === 1 ? [10, view.getUint16(8, true)] : [12, view.getUint32(8, true)]
  const text = Buffer.from(file.subarray(start, start + length)).toString()
  const descr = /'descr':\s*'([^']*)'/.exec(text)?.[1]
  const shape = /'shape':\s*\(([\d\s,]*)\)/.exec(text)?.[1]
  if (shape === undefined || text.length < length) throw new Error("its header is damaged")
  const type = descr === undefined ? undefined : types[descr]
  if (type === undefined) {
    const found = descr === undefined ? "a structured array" : `of type '${descr}'`
    throw new Error(`an array ${found}; convert it in numpy, as in a.astype('<f8')`)
  }
  const sizes = shape.split(",").map((size) => size.trim()).filter((size) => size !== "").map(Number)
  if (sizes.filter((size) => size !== 1).length > 1) {
    throw new Error(
      `an array of shape (${sizes.join(", ")}), which has several dimensions; save a.ravel(), and sort that file`
    )
  }
  return { bytes: start + length, type, elements: sizes.reduce((all, size) => all * size, 1) }
}
