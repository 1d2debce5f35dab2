/** A duration as people write it in a setting or an option: a number with its unit, such as `2500ms`, `2min` or `1 hour`. */

const units = [
  [/^(ms|millis?|milliseconds?)$/, 1],
  [/^(s|secs?|seconds?)$/, 1_000],
  [/^(m|mins?|minutes?)$/, 60_000],
  [/^(h|hrs?|hours?)$/, 3_600_000],
  [/^(d|days?)$/, 86_400_000]
] as const

/** Returns undefined for any other text, also for a number without a unit, which could mean seconds or milliseconds. */
export const millisIn = (text: string): number | undefined => {
  const [, amount, unit = ""] = /^(\d{1,15}(?:\.\d+)?) *([a-z]+)$/.exec(text) ?? []
  const found = units.find(([pattern]) => pattern.test(unit))
  return found === undefined ? undefined : Number(amount) * found[1]
}
