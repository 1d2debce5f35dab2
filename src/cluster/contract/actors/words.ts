/** Names and durations in the sentences that the command line and the inspector share. */
import { safe } from "../../../core/internal/safeText.js"

/** Returns a plain word as it is, and any other text as a JSON string. So two ids never look the same. */
export const word = (text: string): string =>
  /^[^\s"\\]+$/.test(text) && safe(text) === text ? text : safe(JSON.stringify(text))

export const duration = (seconds: number): string => {
  const units = [[86_400, "d"], [3_600, "h"], [60, "min"], [1, "s"]] as const
  const [size, unit] = units.find(([size]) => seconds >= size) ?? [0.001, "ms"]
  return `${Number((seconds / size).toFixed(1))} ${unit}`
}
