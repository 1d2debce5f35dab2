/** The state of an actor that is awake: its value, its bytes, and the fields of other releases that it carries. */
import { Buffer } from "node:buffer"
import { refusePromise } from "../../../../core/internal/promises.js"
import type { Value } from "../rows/records.js"
import type { Carried } from "../schemas/Carriers.js"
import { readable } from "../stores/listings.js"
import type { Input } from "./Input.js"
import type { Subject } from "./Subject.js"
import { mustStore } from "./unchangedStates.js"

/** What a step makes of the state. */
export interface Change {
  /** The next state as it is encoded and decoded, unless it is the present one. */
  readonly next?: readonly [Value, unknown] | undefined
  /** What the row gets, with the carried fields. Otherwise the stored state stays. */
  readonly stored?: { readonly value: Value; readonly carried: Carried | undefined } | undefined
}

export const unchanged: Change = {}

/** What decides, beside the returned value, whether a step stores the state. */
interface Circumstances {
  readonly input: Input
  readonly before: { readonly state: Value | undefined }
  readonly isDeleted: boolean
  readonly writesState: boolean
  readonly bytesWithState: number
}

const isSame = (a: Uint8Array, b: Uint8Array): boolean => Buffer.compare(a, b) === 0

const noBytes = new Uint8Array(0)

export class State {
  value: unknown = undefined
  /** Those of the initial state while the row has none. */
  private bytes: Uint8Array = noBytes
  carried: Carried | undefined = undefined
  private memoryBytes = 0

  constructor(private readonly subject: Subject, private readonly onResize: (bytes: number) => void) {}

  get own(): Value {
    return { format: this.subject.type.format, tag: "", bytes: this.bytes }
  }

  private set(bytes: Uint8Array, value: unknown): void {
    const memoryBytes = bytes.length + (this.carried?.mark(value) ?? 0)
    this.onResize(memoryBytes - this.memoryBytes)
    this.memoryBytes = memoryBytes
    this.bytes = bytes
    this.value = value
  }

  /** Reads a stored state, whose format this node has prepared. Throws if it cannot. */
  load(stored: Value | undefined): void {
    const { epoch: { env: { carriers, formats } }, id, type } = this.subject
    this.carried = undefined
    if (stored?.format === type.format) return this.set(stored.bytes, type.read("state", stored, undefined))
    const given = stored === undefined
      ? type.declared.initial(id)
      : type.read("state", stored, formats.of(type, stored), id)
    refusePromise(given, "`initial`", "Remove `async`, and load data in a handler")
    const [{ bytes }, value] = type.check("state", "", given)
    this.carried = stored && carriers.load(stored, bytes)
    this.set(bytes, value)
  }

  /** Whether a handler has returned the present state, and has not changed it in place. */
  equals(returned: unknown): boolean {
    return [...new Set([returned, this.value])].every((value) => {
      const bytes = this.subject.type.uncheckedBytes(value)
      return bytes !== undefined && (isSame(bytes, this.bytes) || differsOnlyInNaN(bytes, this.bytes))
    })
  }

  /** Checks the state that a handler has returned. Throws if it does not satisfy its Schema. */
  changeTo(returned: unknown, step: Circumstances): Change {
    const { before: { state: present }, input, isDeleted } = step
    const { bytes, subject, subject: { epoch, id, type } } = this
    if (isDeleted) return { next: type.check("state", "", type.declared.initial(id)) }
    // the handler may have changed the state in place
    const isPresent = Object.is(returned, this.value)
    const unchecked = isPresent ? type.uncheckedBytes(returned) : undefined
    const next = unchecked && isSame(unchecked, bytes) ? undefined : type.check("state", "", returned)
    if (next === undefined) type.assertNoExcess(returned)
    const carried = next === undefined ? this.carried : this.carried?.into(returned, next[0])
    const isDue = (next !== undefined && !isSame(next[0].bytes, bytes)) ||
      // its rows are a part of the state
      (step.writesState && (present === undefined || !epoch.env.carriers.isCurrent(type, present))) ||
      (present?.format !== type.format &&
        mustStore(subject, present, { input, state: returned, isPresent, bytes, movedBytes: step.bytesWithState }) &&
        // an index that throws for a stored state must not crash a step that leaves it as it is
        (present === undefined || readable(() => type.indexes.map((index) => index.keyOf(returned))).length > 0))
    if (isDue) return { next, stored: this.storing(next?.[0] ?? this.own, carried) }
    if (present === undefined) return { next, stored: this.fixed(present).stored }
    if (next === undefined || carried === undefined || !epoch.env.carriers.isCurrent(type, present)) return { next }
    // equal elements may have changed their places, and their carried fields with them
    const stored = this.storing(next[0], carried)
    return isSame(stored.value.bytes, present.bytes) && carried.lost.length === 0 ? { next } : { next, stored }
  }

  /** Returns the change of a step that leaves the state as it is. It stores an initial state that could be another next time. */
  fixed(present: Value | undefined): Change {
    const { epoch, id, type } = this.subject
    const isDue = present === undefined && epoch.env.initials.isVarying(type, id, this.bytes)
    return isDue ? { stored: this.storing(this.own, undefined) } : unchanged
  }

  /** Returns the change that stores the state in the format of this release. */
  converted(present: Value | undefined): Change {
    const { epoch, type } = this.subject
    const isCurrent = present === undefined || epoch.env.carriers.isCurrent(type, present)
    return isCurrent ? unchanged : { stored: this.storing(this.own, this.carried) }
  }

  private storing(own: Value, carried: Carried | undefined): NonNullable<Change["stored"]> {
    return { value: carried?.addTo(own) ?? own, carried }
  }

  /** Continues with the change of a step that has been submitted. */
  accept(step: { readonly change: Change; readonly isDeleted: boolean; readonly row: Circumstances["before"] }): void {
    const { change: { next, stored }, isDeleted, row: { state } } = step
    if (stored !== undefined || isDeleted) this.carried = state && stored?.carried?.storedAs(state)
    if (next !== undefined) this.set(next[0].bytes, next[1])
  }

  /** Forgets what a handler has done to the value in place. */
  restore(): void {
    this.set(this.bytes, this.subject.type.read("state", this.own, undefined))
  }

  release(): void {
    this.onResize(-this.memoryBytes)
  }
}

/** A NaN has a sign that no program can read, and V8 may drop it whenever it moves the number. */
const differsOnlyInNaN = (a: Uint8Array, b: Uint8Array): boolean => {
  const isNaNAt = (bytes: Uint8Array, at: number) =>
    at + 8 <= bytes.length && Number.isNaN(new DataView(bytes.buffer, bytes.byteOffset).getFloat64(at))
  return a.length === b.length && a.every((byte, at) => byte === b[at] || isNaNAt(a, at) && isNaNAt(b, at))
}
