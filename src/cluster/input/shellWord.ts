import { safe } from "../../core/internal/safeText.js"

const bytesOf = (text: string): string =>
  Array.from(new TextEncoder().encode(text), (byte) => `\\${byte.toString(8).padStart(3, "0")}`).join("")

/** Quotes a word for a shell, if it needs that. A control character becomes an escape in `$'…'`, so the command stays one line. */
export const shellWord = (word: string): string => {
  if (/^[\w./:@-]+$/.test(word)) return word
  if (safe(word) === word) return `'${word.replaceAll("'", "'\\''")}'`
  return `$'${Array.from(word, (one) => safe(one) === one && !"'\\".includes(one) ? one : bytesOf(one)).join("")}'`
}
