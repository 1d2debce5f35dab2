/** Suggestions for misspelt names. */

/** Returns the number of characters to insert, delete or replace, without regard to case. */
const distance = (a: string, b: string): number => {
  const [from, to] = [a.toLowerCase(), b.toLowerCase()]
  let row = Array.from({ length: to.length + 1 }, (_, i) => i)
  for (let i = 1; i <= from.length; i++) {
    const next = [i]
    for (let j = 1; j <= to.length; j++) {
      const replaced = row[j - 1]! + (from[i - 1] === to[j - 1] ? 0 : 1)
      next.push(Math.min(row[j]! + 1, next[j - 1]! + 1, replaced))
    }
    row = next
  }
  return row[to.length]!
}

/** Returns the known name that differs least from a word, if it differs in at most a third of its characters. */
export const nearest = (word: string, known: ReadonlyArray<string>): string | undefined => {
  const distances = known.map((name) => distance(word, name))
  const least = Math.min(...distances)
  return least <= Math.max(1, Math.floor(word.length / 3)) ? known[distances.indexOf(least)] : undefined
}

/** Returns a question that suggests the nearest name, to follow a message, or an empty text. */
export const suggestion = (word: string, known: ReadonlyArray<string>): string => {
  const name = nearest(word, known)
  return name === undefined ? "" : `; did you mean ${name}?`
}
