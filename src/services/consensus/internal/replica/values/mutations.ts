/**
 * Finds changes in place of a state, by `apply` or by a reader. A simulation freezes the parts that a command has
 * produced. Production must not fail a command, so it compares a sample of them later, and warns.
 *
 * @internal
 */
import type { Warn } from "../../../../../network/codec/conformance/Walk.js"

/** The deterministic runtime sets this during its runs. */
export const mutations = { areRefused: false }

/** Receives a part of a state, which must never change again. */
export type Guard = (part: unknown) => void

const isPlain = (part: object): boolean => [Object.prototype, Array.prototype].includes(Object.getPrototypeOf(part))

/** The fields of a `Schema.Class`. Other properties of a class may be caches. */
const fieldsOf = (part: object): ReadonlyArray<string> =>
  Object.keys(
    Reflect.get(Object(part.constructor), "ast") === undefined ? {} : Reflect.get(part.constructor, "fields") ?? {}
  )

const membersOf = (part: object): ReadonlyArray<unknown> => {
  if (part instanceof Map || part instanceof Set) return [...part.values()]
  return isPlain(part) ? Object.values(part) : fieldsOf(part).map((name) => Reflect.get(part, name))
}

const refused = {
  value: () => {
    throw new TypeError("a replicated state is read only: change a copy")
  }
}

/** Ends at the parts that are frozen already. */
const freeze: Guard = (part) => {
  if (typeof part !== "object" || part === null || !Object.isExtensible(part)) return
  if (part instanceof Map || part instanceof Set) {
    Object.defineProperties(part, { [part instanceof Map ? "set" : "add"]: refused, delete: refused, clear: refused })
  } else if (!isPlain(part)) { // Effect stores its hash in an instance
    for (const name of fieldsOf(part)) {
      if (Object.getOwnPropertyDescriptor(part, name)?.writable !== true) continue
      freeze(Reflect.get(Object.defineProperty(part, name, { writable: false }), name))
    }
    return
  }
  for (const member of membersOf(Object.freeze(part))) freeze(member)
}

const maxParts = 64

/** The pause between two samples grows up to this number of commands. */
const maxPause = 1_024

export class Guards {
  private samples = 0
  private pause = 0
  /** The reference is weak, so that a sample keeps no earlier state in memory. */
  private last: WeakRef<Map<object, ReadonlyArray<unknown>>> | undefined

  constructor(private readonly warn: Warn) {}

  /** Returns the guard for the next command, if it has one. */
  next(): Guard | undefined {
    if (mutations.areRefused) return freeze
    if (this.pause-- > 0) return undefined
    for (const [part, before] of this.last?.deref() ?? []) {
      const now = membersOf(part)
      if (now.length === before.length && now.every((member, i) => Object.is(member, before[i]))) continue
      this.warn(
        "`apply` or a reader has changed it in place, so the replicas may differ; change a copy. A test with it.sim throws at that place",
        () => "state"
      )
    }
    const sample = new Map<object, ReadonlyArray<unknown>>()
    this.last = new WeakRef(sample)
    this.pause = Math.min(maxPause, Math.floor(2 ** (this.samples++ / 4)) - 1)
    const guard: Guard = (part) => {
      if (typeof part !== "object" || part === null || sample.size >= maxParts || sample.has(part)) return
      const members = membersOf(part)
      sample.set(part, members)
      this.pause += members.length >> 4 // the cost for each command does not grow with the state
      for (const member of members) guard(member)
    }
    return guard
  }
}
