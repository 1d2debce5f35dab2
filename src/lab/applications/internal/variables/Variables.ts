/**
 * Watches the state that is in no actor and no table: the variables that the user's functions name, and all that these
 * lead to. It passes through the values of Effect and Synod, which hold such functions, but not into their modules.
 */
import * as Effect from "effect/Effect"
import * as Ref from "effect/Ref"
import { Buffer } from "node:buffer"
import { inspect, types } from "node:util"
import { shared } from "../../../testing/internal/Globals.js"
import { isTemporalDate } from "../../../testing/internal/temporal.js"
import { isOwnFile, shortPath } from "../tasks/Findings.js"
import { originals } from "../tasks/Sources.js"
import { Mirror, type Scope } from "./Mirror.js"

const maxValues = 100_000
const maxFunctions = 5_000
const maxHolders = 8

/** What the search does not enter. */
export const opaque = new WeakSet<object>([console])

const kindOfEffect = (names: string) => new RegExp(`\\beffect/(\\w+/)?(${names})\\b`)
const machinery = kindOfEffect("Fiber|Scope|Metric|Logger|MemoMap|ManagedRuntime")
/** These are immutable, but fill caches. A Schema does so in all its parts. */
const lazy = kindOfEffect("Chunk|DateTime|BigDecimal|Context|Cron")
const schema = kindOfEffect("Schema")

/** V8 does not show the `this` of an arrow function. */
const hidesThis = (source: string): boolean =>
  /^(\(|[\w$]+\s*=>)/.test(source) && /\bthis\.[#\w]/.test(source) && !/\b(class|function)\b/.test(source)

/** The methods of a workflow hide it in that way. It never changes, and its layer leads to its functions. */
const workflows = /[/\\]effect[/\\]dist[/\\]workflow[/\\]Workflow\.js$/

const refPrototype: object = Object.getPrototypeOf(Effect.runSync(Ref.make(0)))

/** These members of a Schema do not decide a value. */
const isDescriptive = (key: string | symbol): boolean => typeof key === "symbol" || key === "annotations"

const semaphore = "the Semaphore in"

const libraryTexts = new Set<string>()

/**
 * Functions of libraries that lead to no variable. The names that a function can see never change, so later checks need
 * not ask the inspector about them, which is slow.
 */
const leaves = new WeakSet<object>()

interface Path {
  /** The last variable of the user on the way to a value. */
  readonly name: string
  /** The words of the function that has that variable. They select the members of a module. */
  readonly words?: ReadonlySet<string> | undefined
  readonly isCache?: boolean
  /** The values on the way from that variable, beginning with the nearest. */
  readonly holders?: ReadonlyArray<object>
}

const isObject = (value: unknown): value is object => Object(value) === value
const isLibrary = (file: string): boolean => isOwnFile(file) || /node_modules[/\\]@?effect[/\\]/.test(file)
/** Assertions count their calls, which decides nothing. The spies of Vitest do have a state. */
const isIgnored = (file: string): boolean =>
  /^node:|node_modules[/\\](vitest|chai|expect|@vitest(?!.spy))[/\\]/.test(file)
const sourceOf = (f: unknown): string => typeof f === "function" ? Function.prototype.toString.call(f) : ""
const ownValue = (object: object, key: PropertyKey): unknown => Object.getOwnPropertyDescriptor(object, key)?.value

/** It may also be true of code that only reads the variable. */
const mayAssign = (source: string, name: string): boolean => {
  const word = String.raw`(?<![\w$])${name.replaceAll("$", "\\$")}(?![\w$])`
  const operator = String.raw`[\s)]*(\+\+|--|([-+*/%&|^?]*|<<|>>>?)=[^=>]|(of|in)\b)`
  return new RegExp(String.raw`(\+\+|--)[\s(]*${word}|${word}(${operator}|[^;()]*[\]}]\s*=[^=>])`).test(source)
}

/** Returns the type ids of Effect that a value has. */
const brandsOf = (value: object | null): string =>
  value === null || value === Object.prototype || Array.isArray(value) || ArrayBuffer.isView(value)
    ? ""
    : Reflect.ownKeys(value).map(String).filter((key) => key.includes("effect/")).join(" ") +
      brandsOf(Object.getPrototypeOf(value)).replace(/^./, " $&")

/** Effect caches hashes under its symbols. */
const symbolsOf = (value: object): ReadonlyArray<unknown> =>
  Object.getOwnPropertySymbols(value).flatMap((key) =>
    key.description?.includes("effect/") ? [] : [key, ownValue(value, key)]
  )

/** Returns the dates in a constant, or in the text of a function. */
const datesIn = (value: unknown): ReadonlyArray<number> =>
  (typeof value === "string"
    ? Array.from(
      value.matchAll(/(?<=^|["'`])20\d\d-\d\d-\d\d(?:T[\d:.+Z-]+)?|(?:UTC|Date)\((20\d\d), ?(\d+)(?:, ?(\d+))?/g),
      ([text, year, month, day = 1]) =>
        year === undefined ? Date.parse(text) : Date.UTC(Number(year), Number(month), Number(day))
    )
    : types.isDate(value) || (typeof value === "number" && value % 1_000 === 0)
    ? [Number(value)]
    : !types.isProxy(value) && isTemporalDate(value)
    ? datesIn(String(value))
    : [])
    .filter((millis) => millis > 1.7e12 && millis < 3e12) // from 2024 to 2064

/** Returns a function that lists the content of a value. */
const readerOf = (value: object): () => ReadonlyArray<unknown> => {
  if (Array.isArray(value)) return () => Array.from(value)
  if (types.isMap(value) || types.isSet(value)) return () => [...value.keys(), ...value.values()]
  if (types.isDate(value)) return () => [value.getTime()]
  if (ArrayBuffer.isView(value)) {
    return () => [Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString("hex")]
  }
  if (types.isWeakMap(value) || types.isWeakSet(value)) return () => [inspect(value, { showHidden: true })]
  return Object.values(Object.getOwnPropertyDescriptors(value)).some(({ enumerable, get }) => enumerable && get)
    ? () => Object.keys(value).flatMap((key) => [key, ownValue(value, key)]).concat(symbolsOf(value))
    : () => Object.values(value).concat(Object.keys(value), symbolsOf(value))
}

const copyOf = ({ object }: Scope): Scope["object"] =>
  Object.fromEntries(
    Object.getOwnPropertyNames(object).map((name) => {
      try {
        return [name, object[name]]
      } catch { // it is not initialised
        return [name, undefined]
      }
    })
  )

/** Returns the variables that a function can see. Of a library, those of the module are left out. */
const variablesOf = (slots: Map<string, unknown>, isOfUser = true): Scope["object"] => {
  const scopes = Array.from(slots.get("[[Scopes]]") as ArrayLike<Scope> | undefined ?? []) // V8 defines it
    .filter(({ description }) => description !== "Global" && (isOfUser || description !== "Script"))
  // a loader such as that of Vite puts a module into a block of a function
  if (!isOfUser && scopes.pop()?.description !== "Module" && scopes.at(-1)?.description === "Block") scopes.pop()
  return Object.assign(Object.create(null), ...scopes.toReversed().map(copyOf))
}

const redirected: Array<() => void> = []
const borrowMembers = shared(() => [() => redirected.splice(0).forEach((undo) => undo())])

/** Lets a member such as that of `{ now: Date.now }` call the present global. Nobody can do that to a variable. */
const redirect = (holder: object, key: PropertyKey): void => {
  const real = ownValue(holder, key)
  const original = originals.get(real)
  if (original === undefined || original.key === "Date") return
  const { key: name, target } = original
  const present = (...args: Array<unknown>): unknown => Reflect.get(target, name).apply(target, args)
  opaque.add(present)
  if (Reflect.set(holder, key, present)) redirected.push(() => Reflect.set(holder, key, real))
}

export class Variables {
  /** What makes the check unknown. */
  readonly problems = new Set<string>()
  /** The fixed dates of the program, and where they are. */
  readonly dates = new Map<number, string>()
  hasChanged = false
  private readonly giveBack = borrowMembers()
  private mirror: Mirror | undefined
  private readonly seen = new Map<object, Path>()
  private readonly functions = new Map<object, ReturnType<Mirror["look"]>>()
  private readonly queue: Array<readonly [object, Path]> = []
  private readonly watches = new Set<
    { name: string; read: () => ReadonlyArray<unknown>; last: ReadonlyArray<unknown> }
  >()

  constructor(private readonly mayChange: boolean) {}

  close(): void {
    this.giveBack()
    this.mirror?.close()
  }

  /** Watches all that a value leads to. It requires the globals of `Sources.borrow`. */
  add(name: string, root: unknown): void {
    for (const { key, target } of originals.values()) {
      opaque.add(target).add(Object.getPrototypeOf(target)).add(Reflect.get(target, key))
    }
    try {
      this.reach(root, { name })
      for (const [value, path] of this.queue) this.visit(value, path)
      for (const [value, path] of this.queue) {
        const source = sourceOf(value)
        if (!hidesThis(source) || !this.isOfUser(value)) continue
        if ([...this.seen.keys()].map(sourceOf).some((outer) => outer !== source && outer.includes(source))) continue
        throw new Error(`${path.name} has an arrow function without its object. Call it through that`)
      }
    } catch (error) {
      if (this.mayChange) return
      this.problems.add(
        `the check cannot watch the variables: ${String(error)}. If none decides anything, add \`allow: ["variables"]\``
      )
    } finally {
      this.queue.length = 0
    }
  }

  /** Begins again, because the values have changed. */
  clear(): void {
    for (const known of [this.seen, this.functions, this.watches]) known.clear()
  }

  /** Blames a task for the changes since the last call. Without a place, they do not count. */
  compare(place?: string): void {
    for (const watch of this.watches) {
      const { last } = watch
      const now = watch.read()
      if (now.length === last.length && now.every((part, i) => Object.is(part, last[i]))) continue
      watch.last = now
      if (place === undefined) continue
      this.watches.delete(watch)
      this.hasChanged = true
      this.problems.add(
        watch.name.startsWith(semaphore) ?
          `${place} uses ${watch.name}. Set \`concurrency\` in \`jobOptions\`, or move it into the real service` :
          `${place} changes ${watch.name}. ${
            watch.name.includes("node_modules")
              ? "Give the check a stub of that package, or make ids with crypto.randomUUID"
              : "Keep state only in actors and in ActorCheck.table"
          }. For a log or a cache, add \`allow: ["variables"]\``
      )
    }
  }

  private look(value: object, names: RegExp): ReturnType<Mirror["look"]> {
    return (this.mirror ??= new Mirror()).look(value, names)
  }

  private lookAtFunction(f: object): ReturnType<Mirror["look"]> {
    if (!this.functions.has(f)) this.functions.set(f, this.look(f, /Scopes|Target|Bound/))
    return this.functions.get(f)!
  }

  /** A library makes many closures with one text. A long text is enough to know them again. */
  private isOfUser(f: unknown): boolean {
    const source = sourceOf(f)
    if (typeof f !== "function" || leaves.has(f) || libraryTexts.has(source)) return false
    const { file } = this.lookAtFunction(f)
    const isOfUser = file !== undefined && !isIgnored(file) && !isLibrary(file)
    if (!isOfUser && source.length > 40) libraryTexts.add(source)
    return isOfUser
  }

  private watch({ isCache, name }: Path, read: () => ReadonlyArray<unknown>): ReadonlyArray<unknown> {
    const last = read()
    if ((!this.mayChange || name.startsWith(semaphore)) && isCache !== true) this.watches.add({ name, read, last })
    return last
  }

  private noteDates(value: unknown, { isCache, name }: Path): void {
    if (isCache !== true && !name.includes("node_modules")) datesIn(value).forEach((date) => this.dates.set(date, name))
  }

  private reach(value: unknown, path: Path): void {
    const original = originals.get(value)
    if (original !== undefined) {
      if (original.key === "Date" && path.words === undefined) return // a Schema keeps the class
      return void this.problems.add(
        `${path.name} holds ${original.name} from before the check, which cannot intercept that. ` +
          `Write ${original.name} in each call, or give the check a stub of that code`
      )
    }
    this.noteDates(value, path)
    if (!isObject(value) || opaque.has(value)) return
    const known = this.seen.get(value)
    if (known !== undefined && (known.isCache !== true || path.isCache === true)) return
    if (this.seen.size > maxValues || this.functions.size > maxFunctions) {
      throw new RangeError(`${path.name} leads to too many values`)
    }
    if (ownValue(value, Symbol.toStringTag) !== "Module" && ownValue(value, "__esModule") !== true) {
      this.seen.set(value, path)
      return void this.queue.push([value, path])
    }
    const keys = Object.keys(value)
    const named = keys.filter((key) => path.words?.has(key))
    if (named.length === 0) this.seen.set(value, path)
    for (const key of named.length > 0 ? named : keys) {
      const member: unknown = Reflect.get(value, key)
      const name = path.name.replace(/`.*`/, `\`${key}\``)
      this.reach(member, { ...path, name, words: new Set([...path.words ?? []].filter((word) => word !== key)) })
    }
  }

  private visit(value: object, given: Path): void {
    const brands = types.isProxy(value) ? "" : brandsOf(value)
    if (machinery.test(brands)) return
    const isForeign = typeof value === "function" && !this.isOfUser(value)
    const isSemaphore = !types.isProxy(value) && "withPermits" in value && "taken" in value
    const path = {
      name: isSemaphore ? `${semaphore} ${given.name}` : given.name,
      isCache: given.isCache === true || schema.test(brands),
      holders: [value, ...given.holders?.slice(0, maxHolders) ?? []]
    }
    const reach = (parts: Iterable<unknown>) => {
      for (const part of parts) this.reach(part, path)
    }
    if (types.isProxy(value)) return reach(this.look(value, /Target|Handler/).slots.values())
    // the class of a Schema has its parts as members
    if (typeof value === "function" && !(isForeign && schema.test(brands))) this.visitFunction(value, path)
    if (isForeign && brands === "") return
    const isList = Array.isArray(value) || ArrayBuffer.isView(value)
    for (const key of isList ? [] : Reflect.ownKeys(value)) {
      if ((isForeign && key === "prototype") || (path.isCache && isDescriptive(key))) continue
      redirect(value, key)
      const { get, set, value: part } = Object.getOwnPropertyDescriptor(value, key)!
      if (!isForeign) reach([part, get, set])
      else if (!path.isCache || typeof part !== "function" || "ast" in part) reach([part])
    }
    const content = this.watch({ ...path, isCache: path.isCache || lazy.test(brands) }, readerOf(value))
    if (isList || types.isMap(value) || types.isSet(value)) reach(content)
    this.visitInternals(value, path, isForeign, brands !== "")
  }

  /** Follows the variables of a generator, and the methods and the private fields of the user's classes. */
  private visitInternals(value: object, path: Path, isForeign: boolean, isOfEffect: boolean): void {
    const reach = (parts: ReadonlyArray<unknown>) => parts.forEach((part) => this.reach(part, path))
    if (types.isGeneratorObject(value)) {
      reach(this.watch(path, () => {
        const { slots } = this.look(value, /GeneratorLocation|Scopes/)
        const [own] = Array.from(slots.get("[[Scopes]]") as ArrayLike<Scope> | undefined ?? []) // V8 defines it
        return [JSON.stringify(slots.get("[[GeneratorLocation]]")), ...Object.values(own ? copyOf(own) : {})]
      }))
    }
    const parent: object | null = Object.getPrototypeOf(value)
    if (parent === null) return
    const Class = ownValue(parent, "constructor")
    if (typeof value === "function" ? typeof parent === "function" : Class ? this.isOfUser(Class) : !isOfEffect) {
      reach([parent])
    }
    const fields = () => [...this.look(value, /^#/).slots.values()]
    const mayHaveFields = typeof value === "function"
      ? !isForeign && sourceOf(value).includes(".#")
      : this.isOfUser(Class)
    if (mayHaveFields && fields().length > 0) reach(this.watch(path, fields))
  }

  private visitFunction(f: object, path: Path): void {
    if (leaves.has(f)) return
    const { file, slots } = this.lookAtFunction(f)
    if (file === undefined || slots.has("[[TargetFunction]]")) {
      return slots.forEach((part, slot) => slot === "[[Scopes]]" || this.reach(part, path))
    }
    if (isIgnored(file)) return
    const [source, isOfUser] = [sourceOf(f), this.isOfUser(f)]
    if (isOfUser) this.noteDates(source, { name: shortPath(file) })
    else if (hidesThis(source) && !isOwnFile(file) && !workflows.test(file)) this.visitHiddenObject(source, path)
    const words = new Set(source.match(/[\p{ID_Continue}$]+/gu))
    const variables = variablesOf(slots, isOfUser)
    const named = [...new Set(source.match(/(?<![\p{ID_Continue}$]|[\w)\]]\.)[\p{ID_Continue}$]+/gu))]
      .filter((word) => word in variables)
    if (!isOfUser && named.length === 0 && !hidesThis(source)) leaves.add(f)
    for (const word of named) {
      const own = isOfUser ? { name: `\`${word}\` (${shortPath(file)})`, words } : path
      this.reach(variables[word], own)
      if (isOfUser && mayAssign(source, word)) this.watch(own, () => [variablesOf(this.look(f, /Scopes/).slots)[word]])
    }
    if (isOfUser) this.visitGlobals(source, words, [...words].map((word) => variables[word]))
  }

  /** An Effect such as `Queue.take(queue)` may have its object only as the `this` of an arrow function. */
  private visitHiddenObject(source: string, path: Path): void {
    if (/\bthis\.ref\b/.test(source)) {
      if (this.seen.has(refPrototype)) return
      this.seen.set(refPrototype, path)
      for (const ref of this.mirror!.instancesOf(refPrototype)) {
        this.watch({ name: "a Ref" }, readerOf(Object(ownValue(ref, "ref"))))
      }
      return
    }
    const members = source.match(/(?<=\bthis\.)\w+/g) ?? []
    if (this.mayChange || path.isCache || path.holders?.some((one) => members.every((key) => key in one))) return
    this.problems.add(
      `${path.name} has an Effect of a Queue, a Semaphore or a similar object, which the check cannot watch. ` +
        "Keep state only in actors and in ActorCheck.table, or build that Effect in each call"
    )
  }

  /** `named` has the values of the variables of a function. Each of them, and each word, may be the key of a global. */
  private visitGlobals(source: string, words: ReadonlySet<string>, named: ReadonlyArray<unknown>): void {
    if (words.has("env") && words.has("process")) this.reach(process.env, { name: "`process.env`" })
    if (!words.has("globalThis") && !words.has("global") && !named.includes(globalThis)) return
    const symbols = Array.from(source.matchAll(/Symbol\.for\((["'`])(.*?)\1/g), (match) => Symbol.for(match[2]!))
    for (const key of [...words, ...symbols, ...named]) {
      if (typeof key !== "string" && typeof key !== "symbol") continue
      if (typeof key === "string" && Object.getOwnPropertyDescriptor(globalThis, key)?.enumerable === false) continue
      const own = { name: `\`globalThis.${String(key)}\`` }
      this.reach(this.watch(own, () => [ownValue(globalThis, key)])[0], own)
    }
  }
}
