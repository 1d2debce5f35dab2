/**
 * Finds the changes in place for which a frozen state does not throw: any write by code that is not in strict mode, and a write to a
 * byte array or to an instance of the user's own class, which cannot be frozen. `apply` first runs on a stand-in for the state, which
 * notes writes, and that result is dropped. Strict code with a state without such parts is rehearsed only until its first look at it.
 *
 * @internal
 */
import { Buffer } from "node:buffer"
import { bytesOf, Reader } from "../../../../../network/codec/bytes.js"
import { fieldsOf } from "../../../../../network/codec/conformance/freezing.js"
import { type Opaque, opaqueValues } from "../../../../../network/codec/conformance/instances.js"

/** A rehearsal of strict code ends when it has copied this many bytes, so that its cost does not grow with the state. */
const maxBytes = 262_144

/** What each other object counts against that limit. */
const objectBytes = 2_048

/** What each encoded byte of an instance counts against it, because a codec takes longer than a plain copy. */
const codecWeight = 8

/** Ends a rehearsal early. It is no `Error`, whose stack would take time. */
const enough = Symbol("the end of a rehearsal")

/** The rehearsals of one function. */
export class Rehearsals {
  /** Known once the function has looked at a state. */
  isStrict: boolean | undefined

  constructor(readonly hasMutableParts: boolean) {}

  get areNeeded(): boolean {
    return this.isStrict !== true || this.hasMutableParts
  }

  /** Throws if `run` writes to the state that it gets. */
  assertReadOnly<S>(state: S, run: (state: S) => unknown): void {
    const rehearsal = new Rehearsal(this)
    try {
      run(rehearsal.standIn(state) as S) // it behaves like the state
    } catch {
      // the real run reports the errors of `apply`
    }
    if (rehearsal.hasWritten) {
      throw new TypeError(
        "a replicated state is read only, also its byte arrays and instances of classes: change a copy"
      )
    }
  }
}

class Rehearsal {
  private readonly standIns = new Map<object, object>()
  private readonly originals = new Map<unknown, object>()
  /** For each copy of a byte array or an instance: whether it has changed. */
  private readonly comparisons: Array<() => boolean> = []
  private bytes = 0
  private hasSetField = false

  constructor(private readonly all: Rehearsals) {}

  get hasWritten(): boolean {
    return this.hasSetField || this.comparisons.some((hasChanged) => hasChanged())
  }

  readonly standIn = (part: unknown): unknown => {
    if (typeof part !== "object" || part === null || this.originals.has(part)) return part
    const known = this.standIns.get(part)
    if (known !== undefined) return known

    const made = this.copyOf(part)
    this.standIns.set(part, made)
    this.originals.set(made, part)
    return made
  }

  private copyOf(part: object): object {
    const opaque = opaqueValues.get(part)
    if (opaque !== undefined) return this.decodedCopyOf(part, opaque)
    this.spend(part instanceof Uint8Array ? part.length : 0)
    if (!(part instanceof Uint8Array)) return this.proxyOf(part)
    const copy = new Uint8Array(part)
    this.comparisons.push(() => Buffer.compare(part, copy) !== 0)
    return copy
  }

  private decodedCopyOf(part: object, opaque: Opaque): object {
    const encode = (value: unknown) => bytesOf((writer) => opaque.codec.encode(value, writer))
    opaque.length ??= encode(part).length
    this.spend(codecWeight * opaque.length)

    const copy = opaque.codec.decode(new Reader(encode(part)).stored()) as object // like the part
    const before = encode(copy)
    this.comparisons.push(() => Buffer.compare(before, encode(copy)) !== 0) // an error of the codec fails the command too
    return copy
  }

  private spend(bytes: number): void {
    this.bytes += Math.max(bytes, objectBytes)
    if (this.bytes > maxBytes && this.all.isStrict !== false) throw enough
  }

  /** The target is a copy, because a proxy of a frozen object must return its real members. */
  private proxyOf(part: object): object {
    const isArray = Array.isArray(part)
    const get = (copy: object, key: PropertyKey): unknown => {
      this.all.isStrict ??= isCallerStrict(get)
      if (!this.all.areNeeded) throw enough
      const member: unknown = Reflect.get(Object.hasOwn(copy, key) ? copy : part, key)
      if (typeof member !== "function" || isArray || key === "constructor") return this.standIn(member)
      if (fieldsOf(part).length > 0) return member // a method of the user's `Schema.Class` must not reach the real fields
      return (...given: Array<unknown>) => this.standIn(member.apply(part, given.map(this.argumentOf)))
    }
    // an instance of a class may have caches, which stay writable
    const noteWrite = (key: PropertyKey): void => {
      this.hasSetField ||= Object.isFrozen(part) || Object.getOwnPropertyDescriptor(part, key)?.writable === false
    }
    return new Proxy(isArray ? [...part] : Object.setPrototypeOf({ ...part }, Object.getPrototypeOf(part)), {
      get,
      set: (copy, key, value) => {
        noteWrite(key)
        return Reflect.set(copy, key, value)
      },
      deleteProperty: (copy, key) => {
        if (Object.hasOwn(copy, key)) noteWrite(key)
        return Reflect.deleteProperty(copy, key)
      }
    })
  }

  /** Any other method, such as one of a `Map`, runs on the real object. Its callbacks get stand-ins. */
  private readonly argumentOf = (given: unknown): unknown =>
    typeof given === "function"
      ? (...parts: Array<unknown>) => given(...parts.map(this.standIn))
      : this.originals.get(given) ?? given
}

/** V8 shows the function of a stack frame only if that is not in strict mode. */
const isCallerStrict = (callee: (...given: Array<never>) => unknown): boolean => {
  const { prepareStackTrace, stackTraceLimit } = Error
  const holder: { stack?: unknown } = {}
  try {
    Error.stackTraceLimit = 1
    Error.prepareStackTrace = (_, [frame]) => frame?.getFunction() === undefined
    Error.captureStackTrace(holder, callee)
    return holder.stack !== false
  } finally {
    Object.assign(Error, { prepareStackTrace, stackTraceLimit })
  }
}
