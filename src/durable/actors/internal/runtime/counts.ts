/** Changes one count of a Map, and returns it. A key whose count is 0 takes no memory. */
export const addCount = <Key>(counts: Map<Key, number>, key: Key, change: number): number => {
  const sum = (counts.get(key) ?? 0) + change
  if (sum === 0) counts.delete(key)
  else counts.set(key, sum)
  return sum
}
