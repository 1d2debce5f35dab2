/** Refinements: a value that the written type allowed is refused if it violates a rule of the reader. */
import { bytesOf, CodecError, Reader } from "../bytes.js"
import type { Described, Rule } from "../description/shape.js"
import { bare, isImplied, isOtherMeaning, say } from "../description/typeNames.js"
import { Refusal, refusing, type Relate, type Relation, type Run } from "./relation.js"

export const relateRefined = (out: Relation, w: Described, r: Described, go: Relate): void => {
  const from = bare(w)
  const to = bare(r)
  const inner = go(from.base, to.base)
  out.run = out.wrap(inner)
  if (inner.isForeign) return
  const isNarrower = to.rules.some((rule) => !isImplied(rule, from.rules) && !isAssumed(rule, to.base)) &&
    !(from.base.shape.kind === "constant" && isWithin(onlyValue(inner.run), r, from.rules))
  if (isOtherMeaning(from.rules, to.rules)) {
    out.note("refused", say(w), say(r))
    out.run = refusing(say(w), say(r))
  } else if (isNarrower) {
    out.note("narrowed", say(w), say(r))
    out.run = (reader, writer) => {
      const bytes = bytesOf((scratch) => inner.run(reader, scratch))
      if (!isWithin(bytes, r, from.rules)) throw new Refusal(say(w), say(r))
      writer.raw(bytes)
    }
  } else if (from.rules.some((rule) => !isImplied(rule, to.rules))) out.note("widened", say(w), say(r))
}

/** The filters that refuse only `Invalid Date`. */
export const validDate: ReadonlyArray<Rule> = ["Date", "ValidDateFromSelf", "validDate"].map((name) => ({ name }))

/** `Schema.Date` has no invalid dates. One that Effect 3 has stored is an exception, which the codec reports when it reads it. */
const isAssumed = (rule: Rule, { shape }: Described): boolean => shape.kind === "date" && isImplied(rule, validDate)

const onlyValue = (run: Run): Uint8Array => bytesOf((writer) => run(new Reader(new Uint8Array()), writer))

/** Whether the reader's codec accepts these bytes. */
const isAccepted = (bytes: Uint8Array, { decode }: Described): boolean => {
  try {
    decode?.(new Reader(bytes))
    return decode !== undefined
  } catch (error) {
    if (error instanceof CodecError) return false
    throw error
  }
}

/**
 * Whether a value satisfies the rules of its reader. A description contains the limits, but not the effect of a named
 * filter.
 */
const isWithin = (bytes: Uint8Array, r: Described, known: ReadonlyArray<Rule>): boolean => {
  if (r.decode !== undefined) return isAccepted(bytes, r)
  const { base, rules } = bare(r)
  const size = sizeOf(base, new Reader(bytes))
  const isValidDate = base.shape.kind === "date" && !Number.isNaN(new Reader(bytes).number())
  const kept = [...known, ...size === undefined ? [] : [{ limits: size }], ...isValidDate ? validDate : []]
  return rules.every((rule) => isImplied(rule, kept))
}

/** The size of a value, in the terms of the numeric limits. */
const sizeOf = ({ shape }: Described, reader: Reader): Readonly<Record<string, number>> | undefined => {
  switch (shape.kind) {
    case "number": {
      const value = reader.number()
      return { minimum: value, maximum: value, ...(Number.isSafeInteger(value) && { integer: 1 }) }
    }
    case "string": {
      const { length } = reader.string()
      return { minLength: length, maxLength: length }
    }
    case "tuple": {
      const count = reader.count()
      return { minItems: count, maxItems: count }
    }
    default:
      return undefined
  }
}
