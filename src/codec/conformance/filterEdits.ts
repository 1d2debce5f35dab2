/**
 * Tests a value against the filters that a stricter Schema has in one place, and that its own Schema lacks there (`narrowing.ts`).
 * A description has the limits and patterns of filters. Any other filter counts as violated.
 *
 * @internal
 */
import type { Described, Rule } from "../description/shape.js"
import { bare, isImplied } from "../description/typeNames.js"
import { keyTestOf } from "../schema/recordKeys.js"

interface Member {
  readonly kind: string
  readonly rules: ReadonlyArray<Rule>
}

const primitives: ReadonlyArray<string> = ["string", "number", "boolean", "bigint"]

/** The members of a union, or the part itself, each with the filters around it. Constants have no kind. */
const membersOf = (
  node: Described,
  outer: ReadonlyArray<Rule> = [],
  open: ReadonlyArray<Described> = []
): ReadonlyArray<Member> => {
  const { base, base: { shape }, rules: own } = bare(node)
  const rules = [...outer, ...own]
  if (open.includes(base) || shape.kind === "constant") return []
  const parts = shape.kind === "union" ? shape.members : shape.kind === "padded" ? [shape.of] : undefined
  return parts?.flatMap((part) => membersOf(part, rules, [...open, base])) ??
    [{ kind: primitives.includes(shape.kind) ? shape.kind : "object", rules }]
}

const limitsOf = (value: unknown): Readonly<Record<string, number>> => {
  if (typeof value === "number") {
    return { minimum: value, maximum: value, ...(Number.isSafeInteger(value) && { integer: 1 }) }
  }
  if (typeof value === "string") return { minLength: value.length, maxLength: value.length }
  return Array.isArray(value) ? { minItems: value.length, maxItems: value.length } : {}
}

const passes = (rule: Rule, value: unknown): boolean =>
  isImplied(rule, [{ limits: limitsOf(value) }]) ||
  ("name" in rule && typeof value === "string" && keyTestOf(rule)?.(value) === true)

/** Returns whether a value passes those filters. `undefined` if there are none. */
export const filterTestOf = (strict: Described, own: Described): ((value: unknown) => boolean) | undefined => {
  const owns = membersOf(own)
  const members = membersOf(strict).map(({ kind, rules }) => {
    const kept = owns.filter((one) => one.kind === kind).flatMap((one) => one.rules)
    return { kind, rules: rules.filter((rule) => !isImplied(rule, kept)) }
  })
  if (members.every(({ rules }) => rules.length === 0)) return undefined
  return (value) => {
    if (value === null || value === undefined) return true
    const kind = primitives.includes(typeof value) ? typeof value : "object"
    const verdicts = members.filter((one) => one.kind === kind).map(({ rules }) =>
      rules.every((rule) => passes(rule, value))
    )
    // a description does not say to which of several members an object belongs
    return kind === "object" ? !verdicts.includes(false) : verdicts.length === 0 || verdicts.includes(true)
  }
}
