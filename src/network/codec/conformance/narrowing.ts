/**
 * Checks a value against a narrower Schema of which only the description is known. The value conforms to its own codec,
 * so only the places where that codec accepts more are tested, and only if they have changed.
 *
 * Filters do not count, as in `conformance.ts`, except on the keys of records. Neither do fields that only one of the
 * Schemas has.
 *
 * @internal
 */
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import { bytesOf, Reader } from "../bytes.js"
import { type Constant, constantOf, type Described, type Struct, type Tuple } from "../description/shape.js"
import { bare, isImplied, say, tagsOf } from "../description/typeNames.js"
import { hasField } from "../schema/fields.js"
import { keyTestOf } from "../schema/recordKeys.js"
import { changedPart } from "./changedPart.js"
import * as Collections from "./collections.js"
import { type Conform, Misfit, nothing, Walk } from "./Walk.js"

/**
 * Returns a function that throws `Misfit` for a value of `own` which `narrow` does not accept. `undefined` if there is
 * no such value. Every value of `narrow` must be one of `own`.
 */
export const narrowing = (narrow: Described, own: Described): Conform | undefined => {
  const known = new Map<Described, Map<Described, Test>>()
  const all: Array<Test> = []
  const go: Go = (one, other, derive = ofUnions) => {
    const [from, to] = [baseOf(one), baseOf(other)]
    const tests = known.get(from) ?? new Map<Described, Test>()
    known.set(from, tests)
    const found = tests.get(to)
    if (found !== undefined) return found
    const test = new Test()
    tests.set(to, test)
    all.push(test)
    test.body = derive(from, to, go)
    return test
  }
  const root = go(narrow, own)
  // Schemas may contain themselves, so this repeats until nothing changes
  for (let isNew = true; isNew;) {
    const found = all.filter(({ body, mayFail }) => !mayFail && body.mayFail())
    for (const test of found) test.mayFail = true
    isNew = found.length > 0
  }
  return root.mayFail ? root.run : undefined
}

interface Body {
  readonly mayFail: () => boolean
  readonly run: (value: unknown, before: unknown, walk: Walk) => unknown
}

class Test {
  body = accepting
  mayFail = false

  readonly run: Conform = (value, before, walk) => {
    if (this.mayFail) this.body.run(value, before, walk)
    return value
  }
}

type Go = (narrow: Described, own: Described, derive?: (narrow: Described, own: Described, go: Go) => Body) => Test

const accepting: Body = { mayFail: () => false, run: () => undefined }

const through = (parts: ReadonlyArray<Test>, run: Body["run"]): Body => ({
  mayFail: () => parts.some(({ mayFail }) => mayFail),
  run
})

const refuse = (expected: string, walk: Walk): never =>
  walk.fail(`expected ${expected}, because a member had an earlier Schema when the command was proposed`)

const testing = (narrow: Described, is: (value: unknown) => boolean): Body => ({
  mayFail: () => true,
  run: (value, _, walk) => is(value) || refuse(say(narrow), walk)
})

/** A part without the wrappers that have the same values. */
const baseOf = (node: Described): Described => {
  const { base } = bare(node)
  const { shape } = base
  const inner = shape.kind === "cached"
    ? shape.of[0]
    : shape.kind === "padded" || shape.kind === "codec"
    ? shape.of
    : base
  return inner === base || inner === undefined ? base : baseOf(inner)
}

const membersOf = (node: Described, open: ReadonlyArray<Described> = []): ReadonlyArray<Described> => {
  const base = baseOf(node)
  if (base.shape.kind !== "union") return [base]
  return open.includes(base) ? [] : base.shape.members.flatMap((member) => membersOf(member, [...open, base]))
}

const primitives: ReadonlyArray<string> = ["string", "number", "boolean", "bigint"]

const isPrimitive = ({ shape: { kind } }: Described): boolean => kind === "constant" || primitives.includes(kind)

const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === "object" && value !== null

const isConstant = ({ text, type }: Constant, value: unknown): boolean => {
  const found = isObject(value) ? undefined : constantOf(value as string) // or another primitive value
  return found?.type === type && found.text === text
}

const memberOf = (node: Described, value: unknown): Described | undefined => {
  const base = baseOf(node)
  if (base.shape.kind !== "union") return base
  const { indexOf, members } = base.shape
  const member = indexOf === undefined
    ? members.find(({ shape }) => shape.kind === "constant" && isConstant(shape, value)) // an enumeration
    : members[indexOf(value)]
  return member && memberOf(member, value)
}

/** The member of the own union that has the value must fit one of the narrow members. */
const ofUnions = (narrow: Described, own: Described, go: Go): Body => {
  if (narrow.shape.kind !== "union" && own.shape.kind !== "union") return ofMembers(narrow, own, go)
  const [others, members] = [membersOf(narrow), membersOf(own)]
  const choices = new Map(members.map((member) => [
    member,
    others.filter((other) => mayHave(other, member, members)).map((other) => go(other, member, ofMembers))
  ]))
  // the guard of a member would visit the whole value
  const objects = members.filter((member) => !isPrimitive(member))
  const find = (value: unknown) => objects.length === 1 && isObject(value) ? objects[0] : memberOf(own, value)
  const fits = ({ run }: Test, value: unknown): boolean => {
    try {
      run(value, nothing, new Walk("state"))
      return true
    } catch (error) {
      if (error instanceof Misfit) return false
      throw error
    }
  }
  return {
    mayFail: () => [...choices.values()].some((tests) => tests.every(({ mayFail }) => mayFail)),
    run: (value, before, walk) => {
      const member = find(value)
      const tests = member && choices.get(member)
      if (tests === undefined || tests.some(({ mayFail }) => !mayFail)) return
      if (tests.length === 1) {
        tests[0]!.run(value, before !== nothing && find(before) === member ? before : nothing, walk)
      } else if (!tests.some((test) => fits(test, value))) refuse(say(narrow), walk)
    }
  }
}

/** Whether a narrow member may accept a value of an own member. */
const mayHave = (narrow: Described, own: Described, siblings: ReadonlyArray<Described>): boolean => {
  const [from, to] = [narrow.shape, own.shape]
  if ([from.kind, to.kind].some((kind) => kind === "unknown" || kind === "codec")) return true
  if (from.kind === "constant" && to.kind === "constant") return from.type === to.type && from.text === to.text
  if (from.kind === "encoded" && to.kind === "encoded") return from.by === to.by
  if (from.kind !== "struct" || to.kind !== "struct") {
    return (from.kind === "constant" ? from.type : from.kind) === (to.kind === "constant" ? to.type : to.kind)
  }
  const hasTags = (member: Described) =>
    [...tagsOf(narrow)].every(([name, tag]) => (tagsOf(member).get(name) ?? tag) === tag)
  const hasFields = ({ shape }: Described) =>
    shape.kind === "struct" &&
    from.fields.every((field) => field.optional || counterpartOf(field, from, shape) !== undefined)
  // a missing field was removed, unless another member continues the narrow one
  return hasTags(own) &&
    (hasFields(own) || to.entries !== undefined || !siblings.some((other) => hasTags(other) && hasFields(other)))
}

const ofMembers = (narrow: Described, own: Described, go: Go): Body => {
  const [from, to] = [narrow.shape, own.shape]
  if (from.kind === "constant") {
    return to.kind === "constant" || to.kind === "codec" ? accepting : testing(narrow, (one) => isConstant(from, one))
  }
  if (to.kind === "unknown" && from.kind !== "unknown" && from.kind !== "codec") {
    if (from.kind === "bytes") return testing(narrow, (one) => one instanceof Uint8Array)
    return testing(narrow, isPrimitive(narrow) ? (one) => typeof one === from.kind : isObject)
  }
  if (from.kind === "struct" && to.kind === "struct") return ofStructs(from, to, go)
  if (from.kind === "tuple" && to.kind === "tuple") return ofTuples(from, to, go)
  if (from.kind === "encoded" && to.kind === "encoded") {
    const inner = go(from.of, to.of)
    return through([inner], (value, before, walk) => {
      const part = to.by.startsWith("effect/") ? changedPart(value, before) : value
      const encoded = to.of.decode?.(new Reader(bytesOf((writer) => own.encode?.(part, writer))).stored())
      inner.run(encoded, nothing, walk)
    })
  }
  if (from.kind !== to.kind || !("of" in from && "of" in to && Array.isArray(from.of) && Array.isArray(to.of))) {
    return accepting
  }
  const [fromParts, toParts]: ReadonlyArray<ReadonlyArray<Described>> = [from.of, to.of]
  return ofContainers(own, fromParts!.map((part, i) => go(part, toParts![i]!))) // of the same kind
}

const ofContainers = ({ shape }: Described, parts: ReadonlyArray<Test>): Body => {
  const [first, second] = parts.map(({ run }) => run) as [Conform, Conform] // as many as the kind has
  switch (shape.kind) {
    case "map":
      return through(parts, Collections.map(first, second))
    case "set":
      return through(parts, Collections.set(first))
    case "persistentMap":
      return through(parts, Collections.persistentMap(first))
    case "option":
      return through(parts, (value, before, walk) => {
        const [one, earlier] = [value, before].map((it) =>
          Option.isOption(it) && Option.isSome(it) ? it.value : nothing
        )
        if (one !== nothing) walk.part("value", first, one, earlier)
      })
    case "either":
      return through(parts, (value, before, walk) => {
        if (!Result.isResult(value)) return
        const earlier = Result.isResult(before) && before._tag === value._tag ? Result.merge(before) : nothing
        if (Result.isSuccess(value)) walk.part("success", first, value.success, earlier)
        else walk.part("failure", second, value.failure, earlier)
      })
    default: {
      const split = shape.kind === "combine" ? shape.split : undefined
      return through(parts, (value, before, walk) => {
        const earlier = before === nothing ? undefined : split?.(before as never) // values of this codec
        split?.(value as never).forEach((part, i) => {
          const known = earlier === undefined ? nothing : earlier[i]
          if (!Object.is(part, known)) parts[i]!.run(part, known, walk)
        })
      })
    }
  }
}

const ofTuples = (narrow: Tuple<Described>, own: Tuple<Described>, go: Go): Body => {
  const leastOf = ({ elements, rest }: Tuple<Described>) =>
    elements.filter(({ optional }) => !optional).length + Math.max(0, rest.length - 1)
  const mostOf = ({ elements, rest }: Tuple<Described>) => rest.length === 0 ? elements.length : Infinity
  const [least, most] = [leastOf(narrow), mostOf(narrow)]
  const at = ({ elements, rest }: Tuple<Described>, i: number) => elements[i]?.of ?? rest[0]
  const length = Math.min(most, Math.max(narrow.elements.length, own.elements.length))
  const first = Array.from({ length }, (_, i) => go(at(narrow, i)!, at(own, i) ?? at(narrow, i)!)) // see `most`
  const [repeated, ...trailing] = narrow.rest.map((part, i) => go(part, own.rest[i] ?? part))
  const parts = [...first, ...repeated === undefined ? [] : [repeated], ...trailing]
  const items = repeated !== undefined && parts.every((part) => part === repeated) && Collections.array(repeated.run)
  return {
    mayFail: () => leastOf(own) < least || mostOf(own) > most || parts.some(({ mayFail }) => mayFail),
    run: (value, before, walk) => {
      if (!Array.isArray(value)) return
      if (value.length < least || value.length > most) refuse("a tuple of another length", walk)
      if (items) return items(value, before, walk)
      const earlier = Array.isArray(before) && before.length === value.length ? before : undefined
      return value.forEach((one: unknown, i) => {
        const { run } = trailing[i - value.length + trailing.length] ?? first[i] ?? repeated! // see the length
        walk.part(i, run, one, earlier === undefined ? nothing : earlier[i])
      })
    }
  }
}

type Field = Struct<Described>["fields"][number]

const counterpartOf = (
  { name, alias = name }: Field,
  narrow: Struct<Described>,
  { edits, fields }: Struct<Described>
): Field | undefined =>
  fields.find((field) => field.name === name) ?? fields.find((field) => (field.alias ?? field.name) === alias) ??
    fields.find((field) => edits?.renamed.get(name) === field.name || narrow.edits?.renamed.get(field.name) === name)

const absent: Described = { shape: constantOf(undefined) }

const ofStructs = (narrow: Struct<Described>, own: Struct<Described>, go: Go): Body => {
  const fields = narrow.fields.flatMap((field) => {
    const other = counterpartOf(field, narrow, own) ??
      (own.entries && { name: field.name, optional: true, of: own.entries.value })
    if (other === undefined) return []
    const isNeeded = other.optional === true && field.optional !== true &&
      !membersOf(field.of).some((member) => mayHave(member, absent, []))
    return [{ name: other.name, isNeeded, type: field.of, test: go(field.of, other.of) }]
  })
  const names = new Set([...own.fields, ...fields].map(({ name }) => name))
  const entries = narrow.entries && own.entries && go(narrow.entries.value, own.entries.value)
  const keyRules = narrow.entries && own.entries
    ? bare(narrow.entries.key).rules.filter((rule) => !isImplied(rule, bare(own.entries!.key).rules))
    : []
  const keyTests = keyRules.flatMap((rule) => keyTestOf(rule) ?? [])
  return {
    mayFail: () =>
      keyTests.length > 0 || entries?.mayFail === true || fields.some(({ isNeeded, test }) => isNeeded || test.mayFail),
    run: (value, before, walk) => {
      if (!isObject(value)) return
      const visit = (key: string, run: Conform) =>
        walk.part(key, run, value[key], isObject(before) && hasField(before, key) ? before[key] : nothing)
      for (const { isNeeded, name, test, type } of fields) {
        if (hasField(value, name)) visit(name, test.run)
        else if (isNeeded) walk.part(name, () => refuse(say(type), walk), undefined, nothing)
      }
      if (entries === undefined || (!entries.mayFail && keyTests.length === 0)) return
      for (const key of Object.keys(value)) {
        if (names.has(key)) continue
        visit(key, keyTests.every((is) => is(key)) ? entries.run : () => refuse("another key", walk))
      }
    }
  }
}
