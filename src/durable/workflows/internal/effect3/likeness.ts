/**
 * Recognizes a value in the JSON of Effect 3 where its Schema is not at hand. Any part may then be of any type in `codec/effect3/forms.ts`. So two
 * values also count as the same if they differ only as those forms do, such as `[]` and `""`. Never use it to decode.
 */
import { forms, isRecord } from "../../../../network/codec/effect3/forms.js"

/** A search for an old form varies this many parts independently, and writes at most this much JSON. */
const maxChoices = 8
const maxBytes = 4 * 2 ** 20

const allForms = [...new Set(forms.values())]

/** Returns whether the text `now` may stand for the value that Effect 3 has written as `old`. */
export const mayBeSame = (old: string, now: string): boolean => isAlike(JSON.parse(old), JSON.parse(now))

/** Returns what Effect 3 may have written in place of a text, for a comparison with a digest. */
export function* oldFormsOf(text: string): Generator<unknown> {
  const json: unknown = JSON.parse(text)
  let mostParts = 0
  for (let choices = 0; choices < 2 ** Math.min(mostParts, maxChoices); choices++) {
    if (choices * text.length > maxBytes) return
    let parts = 0
    const visit = (part: unknown): unknown => {
      const old = allForms.map(({ toOld }) => toOld(part)).filter((one) => one !== part)
      const chosen = old.length > 0 && ((choices >> (parts++ % maxChoices)) & 1) === 0 ? old[0] : part
      if (Array.isArray(chosen)) return chosen.map(visit)
      if (!isRecord(chosen)) return chosen
      return Object.fromEntries(Object.entries(chosen).map(([name, value]) => [name, visit(value)]))
    }
    yield visit(json)
    mostParts = Math.max(mostParts, parts)
  }
}

const isAlike = (old: unknown, now: unknown): boolean =>
  hasAlikeParts(old, now) || allForms.some(({ toNew }) => {
    const converted = toNew(old)
    return converted !== old && hasAlikeParts(converted, now)
  })

const hasAlikeParts = (old: unknown, now: unknown): boolean => {
  if (Array.isArray(old) && Array.isArray(now)) {
    return old.length === now.length && old.every((element, i) => isAlike(element, now[i]))
  }
  if (!isRecord(old) || !isRecord(now)) return old === now
  return Object.keys({ ...old, ...now }).every((name) => isAlike(old[name], now[name]))
}
