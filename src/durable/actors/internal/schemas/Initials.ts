/**
 * Finds the types whose `initial` does not always return the same, because it reads the clock or draws random numbers.
 *
 * An actor that has only been read usually stores nothing, and `initial` runs again at its next wake. A caller would then see
 * such a value change by itself. So the actors of these types store their state at their first step.
 */
import { Buffer } from "node:buffer"
import type { Tasks } from "../runtime/Tasks.js"
import { readable } from "../stores/listings.js"
import type { ActorType } from "./ActorType.js"

/** Calls whose results vary. A date may stay the same for hours, so running the function again would not show that in time. */
const varying = /new Date\b(?!\s*\(\s*[^\s)])|(?:\bnow|Now|[rR]andom|uuid|UUID|nanoid|ulid)\w*\s*\(/

/** The first such step of a type runs `initial` this often, which also shows a draw from few values. */
const firstRuns = 16
/** After that, one step in this time does. */
const recheckMillis = 1_000

interface Observed {
  isVarying: boolean
  checkedAt: number
  /** The first result that this node has seen. A value that follows the clock differs from it later. */
  readonly id: string
  readonly bytes: Uint8Array
}

export class Initials {
  private readonly observed = new Map<ActorType, Observed>()

  constructor(private readonly tasks: Tasks) {}

  /** True if `initial` may return another state for this actor next time. `bytes` is what it has returned. */
  isVarying(type: ActorType, id: string, bytes: Uint8Array): boolean {
    let seen = this.observed.get(type)
    if (seen === undefined) {
      const isVarying = varying.test(String(type.declared.initial))
      this.observed.set(type, seen = { isVarying, checkedAt: -Infinity, id, bytes })
    }
    if (seen.isVarying) return true
    const now = this.tasks.mode.readTime(this.tasks.now)
    if (now === undefined || now - seen.checkedAt < recheckMillis) return false
    const runs = seen.checkedAt === -Infinity ? firstRuns : 1
    seen.checkedAt = now
    if (runs > 1) seen.isVarying = readsClockOrChance(() => readable(() => type.declared.initial(id)))
    for (let run = 0; run < runs && !seen.isVarying; run++) seen.isVarying = differs(type, id, bytes)
    if (!seen.isVarying && !differs(type, seen.id, seen.bytes)) return false
    // with the first look, no caller has got a value of this node yet
    if (runs === 1) {
      this.tasks.log(
        `\`initial\` of ${type.name} has returned another state for the same id. Its actors now store their state when they ` +
          "are first read, but those that were read before may change. Let `initial` depend only on the id"
      )
    }
    return seen.isVarying = true
  }
}

/**
 * True if a function reads `Date.now`, `new Date()` or `Math.random`, also through other functions. They are watched only during
 * this one synchronous call, and give their usual results.
 */
const readsClockOrChance = (f: () => unknown): boolean => {
  // oxlint-disable-next-line no-restricted-properties -- it is only watched
  const [RealDate, random] = [Date, Math.random]
  let isRead = false
  const watched = new Proxy(RealDate, {
    get: (target, name) => (isRead ||= name === "now", Reflect.get(target, name)),
    construct: (target, args) => (isRead ||= args.length === 0, Reflect.construct(target, args))
  })
  // `Reflect.set` does nothing where an application has frozen the globals
  Reflect.set(globalThis, "Date", watched)
  Reflect.set(Math, "random", () => (isRead = true, random()))
  try {
    f()
  } finally {
    Reflect.set(globalThis, "Date", RealDate)
    Reflect.set(Math, "random", random)
  }
  return isRead
}

const differs = (type: ActorType, id: string, bytes: Uint8Array): boolean => {
  const [again] = readable(() => type.write("state", "", type.declared.initial(id)))
  return again === undefined || Buffer.compare(again.bytes, bytes) !== 0
}
