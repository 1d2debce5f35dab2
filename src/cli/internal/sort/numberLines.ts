/**
 * Text with a number in each line, as records that sort like the numbers: a key of 8 bytes, then the original text of
 * the number.
 */

/** The type of the numbers. */
export type NumberType = "float64" | "int64" | "uint64"

export const keyBytes = 8

const decimal = /^([+-]?)(?:(\d+)\.?(\d*)|\.(\d+))(?:[eE]([+-]?\d{1,9}))?$/

const keys = new DataView(new ArrayBuffer(keyBytes))
const sign = 1n << 63n

/**
 * Writes the key of a number. The order of the keys' bytes is that of the numbers, with -0 before 0 and NaN last.
 * Returns false if the text is not a number of this type.
 */
export const writeKey = (text: string, type: NumberType, target: Uint8Array, at: number): boolean => {
  if (type === "float64") {
    const value = floatOf(text)
    if (value === undefined) return false
    keys.setFloat64(0, value)
    const high = keys.getInt32(0)
    if (high < 0) {
      keys.setInt32(0, ~high)
      keys.setInt32(4, ~keys.getInt32(4))
    } else keys.setInt32(0, high ^ (1 << 31))
  } else {
    const value = integerOf(text)
    const least = type === "int64" ? -sign : 0n
    if (value === undefined || value < least || value >= least + 2n * sign) return false
    keys.setBigUint64(0, value - least)
  }
  for (let i = 0; i < keyBytes; i++) target[at + i] = keys.getUint8(i)
  return true
}

const floatOf = (text: string): number | undefined => {
  if (decimal.test(text)) return Number(text)
  const [, minus, word] = /^([+-]?)(nan|inf|infinity)$/i.exec(text) ?? []
  if (word === undefined) return undefined
  return word.toLowerCase() === "nan" ? NaN : minus === "-" ? -Infinity : Infinity
}

/** Reads an integer in any notation without a fraction other than 0: 5, +5, 5.0, 1e3. */
const integerOf = (text: string): bigint | undefined => {
  if (/^-?\d{1,20}$/.test(text)) return BigInt(text)
  const [, minus, whole = "", fraction = "", alone = "", exponent = "0"] = decimal.exec(text) ?? []
  if (minus === undefined) return undefined
  const digits = `${whole}${fraction}${alone}`.replace(/^0+/, "")
  const shift = Number(exponent) - fraction.length - alone.length
  if (digits === "") return 0n
  if (digits.length + shift > 20) return undefined // more than 64 bits
  if (shift < 0 && /[^0]/.test(digits.slice(shift))) return undefined
  const value = BigInt(shift < 0 ? digits.slice(0, shift) || "0" : digits.padEnd(digits.length + shift, "0"))
  return minus === "-" ? -value : value
}
