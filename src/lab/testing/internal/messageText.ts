/** The text of a message in a trace: its tag and its fields. It calls no getter, so a trace does not change a run. */
import { inspect } from "node:util"

const brief = { depth: 2, breakLength: Number.POSITIVE_INFINITY, compact: true, maxArrayLength: 4, maxStringLength: 60 }

export const messageText = (message: unknown): string => {
  if (typeof message !== "object" || message === null || !("_tag" in message)) return inspect(message, brief)
  const { _tag: _, ...fields } = Object.getOwnPropertyDescriptors(message)
  const text = inspect(Object.defineProperties({}, fields), brief)
  return text === "{}" ? String(message._tag) : `${String(message._tag)} ${text}`
}
