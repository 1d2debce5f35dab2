/**
 * Sets whose reads return all members. Such a read joins the elements into one object.
 *
 * A set that only grows needs no search. Its reads must form a chain, which orders all operations in layers: the adds
 * that the smallest read shows, that read, the adds that the next one shows, and so on. The history is linearizable if
 * and only if no operation returned before one of an earlier layer was called.
 */
import type { History, Operation } from "../History.js"
import type { Input } from "../importers/Source.js"
import type { Specification, Value } from "../Specification.js"
import type { Pattern, Verdict, Violation } from "../Verdict.js"
import { parseJson } from "./json.js"
import { acknowledged, answers, isValue, valueKey } from "./values.js"

export type WholeSetInput = Extract<Input, { readonly _tag: "Add" | "Remove" | "Contains" | "Members" }>

/** Returns the members in the result of a read, or undefined if it is no list of distinct values. */
export const membersOf = (output: Value): ReadonlySet<Value> | undefined => {
  const list = typeof output === "string" ? parseJson(output) : undefined
  const members = Array.isArray(list) && list.every(isValue) ? new Set(list) : undefined
  return Array.isArray(list) && members?.size === list.length ? members : undefined
}

/** The state has a bit for each element. */
export const wholeSet = (): Specification<bigint, WholeSetInput, Value> => {
  const places = new Map<Value, number>()
  const masks = new Map<Value, bigint>()
  const bitOf = (value: Value): bigint => {
    if (!places.has(value)) places.set(value, places.size)
    return 1n << BigInt(places.get(value)!)
  }
  const maskOf = (output: Value): bigint => {
    if (!masks.has(output)) {
      masks.set(
        output,
        [...membersOf(output)!].reduce<bigint>((all, each) => all | bitOf(each), 0n)
      )
    }
    return masks.get(output)!
  }
  return {
    name: "set",
    initial: 0n,
    step: (state, input, output) => {
      if (input._tag === "Members") return output === undefined || maskOf(output) === state ? state : undefined
      const bit = bitOf(input.value)
      const isThere = (state & bit) !== 0n
      if (input._tag === "Contains") return answers(output, isThere) ? state : undefined
      if (input._tag === "Add") return acknowledged(output) || output === !isThere ? state | bit : undefined
      return acknowledged(output) || output === isThere ? state & ~bit : undefined
    },
    stateKey: (state) => state.toString(32),
    operationKey: (input, output) =>
      `${input._tag} ${"value" in input ? valueKey(input.value) : ""} ${valueKey(output)}`,
    isPure: (input, output) => input._tag === "Members" || input._tag === "Contains" || output === false,
    partition: ({ key }) => key
  }
}

type SetOperation = Operation<WholeSetInput, Value>

/** Checks linearizability. Returns undefined unless the history has only reads of all members, and adds without results. */
export const checkGrowing = ({ operations }: History<WholeSetInput, Value>): Verdict | undefined => {
  const objects = new Map<string, Array<SetOperation>>()
  for (const operation of operations) {
    const { input } = operation
    if (
      input._tag !== "Members" && (input._tag !== "Add" || (operation.outcome === "ok" && operation.output !== null))
    ) {
      return undefined
    }
    if (!objects.has(input.key)) objects.set(input.key, [])
    objects.get(input.key)!.push(operation)
  }
  const counts = { operations: operations.length, steps: operations.length }
  for (const object of objects.values()) {
    const violation = violationOf(object)
    if (violation !== undefined) return { verdict: "inconsistent", ...counts, violation }
  }
  return { verdict: "consistent", ...counts }
}

/** When an operation, or the first add of an element, took effect: after `first` began and before `last` returned. */
interface Span {
  readonly first: SetOperation
  readonly last: Extract<SetOperation, { readonly outcome: "ok" }> | undefined
}

const violationOf = (operations: ReadonlyArray<SetOperation>): Violation | undefined => {
  const found = (pattern: Pattern, ...some: ReadonlyArray<SetOperation | undefined>): Violation => ({
    pattern,
    operations: [...new Set(some.flatMap((each) => each === undefined ? [] : [each.id]))].sort((a, b) => a - b),
    path: []
  })
  const unread = new Map<Value, Span>()
  for (const add of operations) {
    if (add.input._tag !== "Add" || add.outcome === "fail") continue
    const { first = add, last } = unread.get(add.input.value) ?? {}
    unread.set(add.input.value, {
      first,
      last: add.outcome === "ok" && add.return < (last?.return ?? Infinity) ? add : last
    })
  }
  const reads = operations.flatMap((read) =>
    read.outcome === "ok" && read.input._tag === "Members" ? [{ read, size: membersOf(read.output)!.size }] : []
  ).sort((a, b) => a.size - b.size || a.read.call - b.read.call)

  /** The operation of the earlier layers that was called last, and a read that puts it there. */
  let latest: { readonly operation: SetOperation; readonly read: SetOperation | undefined } | undefined
  let before: { readonly read: SetOperation | undefined; readonly members: ReadonlySet<Value> } = {
    read: undefined,
    members: new Set()
  }
  const layer = (spans: ReadonlyArray<Span>, read: SetOperation | undefined): Violation | undefined => {
    const early = spans.find(({ last }) => last !== undefined && last.return < (latest?.operation.call ?? -1))?.last
    if (early !== undefined) return found("Stale", early, latest!.operation, latest!.read)
    for (const { first } of spans) if (first.call > (latest?.operation.call ?? -1)) latest = { operation: first, read }
    return undefined
  }
  // equal reads are in the order of their calls, so one of them cannot return before an earlier one is called
  for (const { read } of reads) {
    const members = membersOf(read.output)!
    const added = [...members].filter((member) => !before.members.has(member))
    if (members.size - added.length < before.members.size) return found("CyclicOrder", before.read, read)
    if (added.some((member) => !unread.has(member))) return found("ThinAirRead", read)
    const spans = added.map((member) => unread.get(member)!)
    const violation = layer(spans, read) ?? layer([{ first: read, last: read }], undefined)
    if (violation !== undefined) return violation
    for (const member of added) unread.delete(member)
    before = { read, members }
  }
  const lost = layer([...unread.values()], undefined)
  return lost && { ...lost, pattern: "Lost" }
}
