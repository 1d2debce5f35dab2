/** What all fuzzers share: changes of bytes, and the count of verdicts. */
import * as Choice from "../../src/core/Choice.js"

/** Judges one input. It returns what became of it, and throws if a law is broken. */
export type Judge = (choice: Choice.Choice) => string | Promise<string>

/** Returns one of the options. */
export const pick = <A>(choice: Choice.Choice, options: ReadonlyArray<A>): A =>
  options[choice.below(options.length, "pick")]!

/** Whether something happens that does so in one of `n` cases. */
export const oneIn = (n: number, choice: Choice.Choice): boolean => choice.below(n, "one in") === 0

const extremes = [0, 1, 4, 127, 128, 255]

/**
 * Changes bytes once: flips a bit, sets an extreme byte, removes, repeats or replaces a piece, or truncates the end.
 */
const bend = (bytes: Uint8Array, choice: Choice.Choice): Uint8Array => {
  const at = choice.below(bytes.length + 1, "at")
  const size = choice.below(16, "size")
  const [before, piece, after] = [bytes.subarray(0, at), bytes.subarray(at, at + size), bytes.subarray(at + size)]
  const noise = Uint8Array.from({ length: size }, () => choice.below(256, "byte"))
  switch (choice.below(6, "how")) {
    case 0:
      return bytes.map((byte, i) => i === at ? byte ^ (1 << (size & 7)) : byte)
    case 1:
      return bytes.map((byte, i) => i === at ? extremes[size % extremes.length]! : byte)
    case 2:
      return Buffer.concat([before, after])
    case 3:
      return Buffer.concat([before, piece, piece, after])
    case 4:
      return Buffer.concat([before, noise, after])
    default:
      return before
  }
}

/** Yields the bytes in pieces of any size. */
export function* split(bytes: Uint8Array, choice: Choice.Choice): Iterable<Uint8Array> {
  const largest = 1 + choice.below(bytes.length + 1, "chunk")
  for (let at = 0; at < bytes.length;) {
    const end = at + 1 + choice.below(largest, "split")
    yield bytes.subarray(at, end)
    at = end
  }
}

/** Changes bytes up to four times. */
export const bent = (bytes: Uint8Array, choice: Choice.Choice): Uint8Array => {
  for (let n = choice.below(4, "times"); n >= 0; n--) bytes = bend(bytes, choice)
  return bytes
}

/** Runs `count` inputs of a seed, and counts their verdicts. Each input depends only on its number. */
export const run = async (judge: Judge, seed: number, count: number): Promise<Record<string, number>> => {
  const verdicts: Record<string, number> = {}
  for (let i = 0; i < count; i++) {
    try {
      const verdict = await judge(Choice.random(seed).fork(String(i)))
      verdicts[verdict] = (verdicts[verdict] ?? 0) + 1
    } catch (error) {
      throw new Error(`input ${i} of seed ${seed}: ${error instanceof Error ? error.stack : String(error)}`, {
        cause: error
      })
    }
  }
  return verdicts
}
