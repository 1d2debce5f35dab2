/**
 * Replaces the process's clock, timers and randomness with those of the simulation while one runs.
 *
 * The globals are replaced once for all runs of a search, by functions that call the current simulation. To replace
 * them for each run increased the duration by half. While no simulation runs, and for all other code of the process,
 * the original functions are called.
 */
import type * as Cause from "effect/Cause"
import type * as Fiber from "effect/Fiber"
import { createHook } from "node:async_hooks"
import { createHash } from "node:crypto"
import { syncBuiltinESMExports } from "node:module"
import process from "node:process"
import * as v8 from "node:v8" // Deno has no `promiseHooks`, and would fail at an import by name
import type { Cell } from "../../../actor/internal/Cell.js"
import { CellImpl } from "../../../actor/internal/CellImpl.js"
import { Tasks } from "../../../durable/actors/internal/runtime/Tasks.js"
import { nextMillisecond } from "../../../network/codec/schema/defaults.js"
import { sockets } from "../../../network/internal/tcp/sockets.js"
import { Crash } from "../../../node/internal/Incarnation.js"
import { caught } from "../../../services/consensus/internal/replica/caught.js"
import { nodeFileSystem } from "../../../storage/internal/FileSystem.js"
import { replaceTimers } from "./nodeTimers.js"
import { replaceNow } from "./temporal.js"
import type { Cancellable } from "./Timers.js"

/** The functions that a simulation provides instead of the process's own. */
export interface World {
  /** Returns the virtual time of day in milliseconds. */
  readonly now: () => number
  /** Returns the milliseconds of a clock that is never set. */
  readonly monotonic: () => number
  /** Returns an integer in [0, 2^32). */
  readonly random: () => number
  /** `origin` is the callback of the program, or the fiber that sleeps. */
  readonly after: (millis: number, run: () => void, origin: unknown) => Cancellable
  /** Returns a microtask that belongs to the process that creates it. */
  readonly own: (run: () => void) => () => void
  /** Called when a promise is created, and before and after its reactions. */
  readonly onPromise: (promise: Promise<unknown>, parent: object | undefined) => void
  readonly onReaction: (promise: object | undefined) => void
  /** Called when a fiber fails, or logs a cause with a message. */
  readonly onCause: (fiber: Fiber.Fiber<unknown, unknown>, cause: Cause.Cause<unknown>, message: unknown) => void
  /** Called when a plain actor crashes, possibly twice. */
  readonly onCrash?: (cell: Cell, cause: Cause.Cause<unknown>) => void
  /** Called when `crash` of a node or a service runs. */
  readonly onCrashRequest?: (defect: unknown) => void
  /** Called when a cause arises or arrives in a fiber, which may still handle it. */
  readonly onRaise: (cause: Cause.Cause<unknown>) => void
  /** Called with an error or a cause that the runtime handles itself. */
  readonly onCaught: (thrown: unknown, source: string) => void
  /** Called by the handler of a promise that drops a failure, because the wait for it has ended. */
  readonly onLate: () => void
  readonly onSettled: (promise: Promise<unknown>) => void
  /** Called for each resource of `node:async_hooks`. */
  readonly onResource: (type: string, resource: object) => void
  /** Makes the run fail, because it is about to use a real resource. It throws. */
  readonly refuse: (resource: string) => never
}

/** The original `queueMicrotask`, which does not notify the simulation. */
export const microtask: (run: () => void) => void = globalThis.queueMicrotask

let world: World | undefined

/** Sets the current simulation. `undefined` restores the behaviour of the process. */
export const enter = (next: World | undefined): void => {
  numbered.clear()
  world = next
}

/** Returns the current simulation. */
export const current = (): World | undefined => world

/** The timers of this run that the program has converted to numbers. These lie above the numbers of real timers. */
const numbered = new Map<number, Handle>()
const firstTimerId = 2 ** 30

/** The result of `setTimeout` and similar functions. */
class Handle {
  private timer: Cancellable | undefined
  private id: number | undefined

  constructor(private readonly set: () => Cancellable | undefined) {
    this.timer = set()
  }

  refresh(): this {
    this.close()
    this.timer = this.set()
    return this
  }

  close(): this {
    this.timer?.cancel()
    return this
  }

  ref(): this {
    return this
  }

  unref(): this {
    return this
  }

  hasRef(): boolean {
    return true
  }

  [Symbol.toPrimitive](): number {
    this.id ??= firstTimerId + numbered.size
    numbered.set(this.id, this)
    return this.id
  }

  [Symbol.dispose](): void {
    this.close()
  }
}

/** The longest delay of a JavaScript timer. An interval of this length only keeps a process alive, and never fires here. */
const never = 2 ** 31 - 1

type Callback = (...args: ReadonlyArray<unknown>) => void
type Start = (run: Callback, millis?: number, ...args: ReadonlyArray<unknown>) => unknown
type Stop = (handle: unknown) => void

const delay = (millis: number | undefined): number =>
  millis !== undefined && millis >= 1 && millis <= never ? Math.trunc(millis) : 1

const timeout = (real: Start): Start => (run, millis, ...args) => {
  const here = world
  if (here === undefined) return real(run, millis, ...args)
  return new Handle(() => here.after(delay(millis), () => run(...args), run))
}

const interval = (real: Start): Start => (run, millis, ...args) => {
  const here = world
  if (here === undefined) return real(run, millis, ...args)
  const handle: Handle = new Handle(() =>
    delay(millis) === never ? undefined : here.after(delay(millis), () => {
      handle.refresh()
      run(...args)
    }, run)
  )
  return handle
}

type Soon = (run: Callback, ...args: ReadonlyArray<unknown>) => unknown

const immediate = (real: Soon): Soon => (run, ...args) => {
  const here = world
  return here === undefined ? real(run, ...args) : new Handle(() => here.after(0, () => run(...args), run))
}

const clear = (real: Stop): Stop => (handle) => {
  const own = typeof handle === "number" || typeof handle === "string" ? numbered.get(Number(handle)) : handle
  if (own instanceof Handle) own.close()
  else real(handle)
}

/** A test of one actor has no simulation, and tells `Date` its time here. */
export const testTime = { read: (): number | undefined => undefined }

/** How far `Date` is ahead of the virtual time. */
let leadMillis = 0

const virtualTime = (): number | undefined => {
  const time = testTime.read() ?? world?.now()
  return time === undefined ? undefined : time + leadMillis
}

/** Virtual time does not pass while code waits for it, so the function sees a `Date` that is set ahead. */
const ahead = (real: typeof nextMillisecond.run): typeof nextMillisecond.run => (f) => {
  if (virtualTime() === undefined) return real(f)
  leadMillis++
  try {
    return f()
  } finally {
    leadMillis--
  }
}

/** `new Date()` returns the virtual time. Dates from numbers or text do not change. */
const dates = (Real: DateConstructor): DateConstructor =>
  new Proxy(Real, {
    construct: (target, args: ReadonlyArray<unknown>, made) => {
      const now = args.length === 0 ? virtualTime() : undefined
      return Reflect.construct(target, now === undefined ? args : [now], made) as object // the target creates a Date
    },
    apply: (target) => String(new target(virtualTime() ?? target.now()))
  })

const hrtime = (real: typeof process.hrtime): typeof process.hrtime => {
  const since = (before?: [number, number]): [number, number] => {
    if (world === undefined) return real(before)
    const nanos = (world.monotonic() - Math.trunc((before?.[0] ?? 0) * 1_000)) * 1e6 - (before?.[1] ?? 0)
    return [Math.floor(nanos / 1e9), nanos - Math.floor(nanos / 1e9) * 1e9]
  }
  return Object.assign(since, {
    bigint: () => world === undefined ? real.bigint() : BigInt(world.monotonic()) * 1_000_000n
  })
}

type Fill = (array: ArrayBufferView) => ArrayBufferView

const fill = (crypto: object) => (real: Fill): Fill => (array) => {
  if (world === undefined) return real.call(crypto, array)
  const bytes = new Uint8Array(array.buffer, array.byteOffset, array.byteLength)
  for (let i = 0; i < bytes.length; i++) bytes[i] = world.random()
  return array
}

/** Returns a UUID of version 4, as the original function. */
const uuid = (crypto: object) => (real: () => string) => (): string => {
  const here = world
  if (here === undefined) return real.call(crypto)
  const digits = Array.from({ length: 4 }, () => here.random().toString(16).padStart(8, "0")).join("")
  const variant = "89ab"[Number.parseInt(digits[16]!, 16) & 3]!
  return `${digits.slice(0, 8)}-${digits.slice(8, 12)}-4${digits.slice(13, 16)}-${variant}${digits.slice(17, 20)}-${
    digits.slice(20)
  }`
}

type Digest = (algorithm: string | { readonly name: string }, data: ArrayBuffer | Uint8Array) => Promise<ArrayBuffer>

/** The real one ends in a thread, and so at no defined moment. Effect computes the ids of workflows with it. */
const digest = (subtle: object) => (real: Digest): Digest => (algorithm, data) => {
  const name = world === undefined ? "" : typeof algorithm === "string" ? algorithm : algorithm.name
  if (!/^SHA-(1|256|384|512)$/i.test(name)) return real.call(subtle, algorithm, data)
  const bytes = ArrayBuffer.isView(data) ? data : new Uint8Array(data)
  return Promise.resolve(Uint8Array.from(createHash(name.replace("-", "")).update(bytes).digest()).buffer)
}

/** Notifies the current simulation of a microtask. */
const stirring = (real: typeof queueMicrotask): typeof queueMicrotask => (run) =>
  real(world === undefined ? run : world.own(run))

/**
 * Converts Node's ticks to microtasks. Node runs ticks only after all microtasks, which would be after the whole run.
 */
const tick = (soon: typeof queueMicrotask) => (real: Soon): Soon => (run, ...args) => {
  if (world === undefined) return real(run, ...args)
  soon(world.own(() => run(...args)))
}

/** Replaces a function by the result of `make`, and returns a function that restores it. */
export const replace = <F extends object>(target: object, key: string, make: (real: F) => F): () => void => {
  const before = Object.getOwnPropertyDescriptor(target, key)
  const real = Reflect.get(target, key) as F // each line of the table below declares the type of its function
  const value = make(real)
  for (const symbol of Object.getOwnPropertySymbols(real)) { // `util.promisify` uses these symbols for timers
    const own = Object.getOwnPropertyDescriptor(real, symbol)
    if (own !== undefined && !Object.hasOwn(value, symbol)) Object.defineProperty(value, symbol, own)
  }
  Object.defineProperty(target, key, {
    value,
    configurable: true,
    writable: true,
    enumerable: before?.enumerable ?? false
  })
  return () => {
    if (before === undefined) Reflect.deleteProperty(target, key)
    else Object.defineProperty(target, key, before)
  }
}

/** Durable actors run all steps and jobs as tasks, and turn their failures into retries, answers and dead letters. */
const watchedTasks = (real: Tasks["run"]): Tasks["run"] =>
  function(this: Tasks, effect, onExit) {
    return real.bind(this)(effect, (exit) => {
      if (exit._tag === "Failure") world?.onCaught(exit.cause, "a step or a job of a durable actor has failed")
      onExit?.(exit)
    })
  }

/** The log tells of a crash only when its actor restarts or has ended, which may be after the run. */
const watchCrashes = (): ReadonlyArray<() => void> => [
  replace<Cell["onExit"]>(CellImpl.prototype, "onExit", (real) =>
    function(this: Cell, exit) {
      if (exit._tag === "Failure") world?.onCrash?.(this, exit.cause)
      real.call(this, exit)
    }),
  replace<Cell["resumesAfter"]>(CellImpl.prototype, "resumesAfter", (real) =>
    function(this: Cell, cause) {
      world?.onCrash?.(this, cause)
      return real.call(this, cause)
    }),
  replace<typeof Crash.onRequest>(Crash, "onRequest", (real) => (defect) => {
    world?.onCrashRequest?.(defect)
    return real(defect)
  })
]

/** Replaces the result of a getter during runs, and returns a function that restores it. */
const replaceGetter = <A>(target: object, key: string, make: (real: A) => A): () => void => {
  const before = Object.getOwnPropertyDescriptor(target, key)
  const real = before?.get
  if (before === undefined || real === undefined) return () => {} // a test environment has its own object
  Object.defineProperty(target, key, {
    get(this: object) {
      return world === undefined ? real.call(this) : make(real.call(this))
    }
  })
  return () => void Object.defineProperty(target, key, before)
}

type Format = (this: unknown, date?: unknown) => unknown

/** Without a date, `Intl` formats the present time. */
const formatting = (real: Format): Format =>
  function(date = world?.now()) {
    return real.call(this, date)
  }

const refused = (resource: string) => (real: Callback): Callback => (...args) =>
  world === undefined ? real(...args) : world.refuse(resource)

type Race = (this: PromiseConstructor, values: Iterable<unknown>) => Promise<unknown>

/** Takes the same microtasks as the original, and reports the rejections of the losers. */
const race = (real: Race): Race =>
  function(values) {
    if (world === undefined) return real.call(this, values)
    return new this((resolve, reject) => {
      let isDecided = false
      for (const value of values) {
        this.resolve(value).then((result) => {
          isDecided = true
          resolve(result)
        }, (error: unknown) => {
          if (isDecided) world?.onLate()
          isDecided = true
          reject(error)
        })
      }
    })
  }

const replaceAll = (): ReadonlyArray<() => void> => {
  if ("bun" in process.versions || "deno" in process.versions) {
    throw new Error("The simulations of synod/testing need Node.js, because Bun and Deno lack its hooks for promises")
  }
  const { crypto, performance, queueMicrotask } = globalThis
  const stopHooks = v8.promiseHooks.createHook({
    init: (promise, parent) => world?.onPromise(promise, parent),
    before: (promise) => world?.onReaction(promise),
    after: () => world?.onReaction(undefined),
    settled: (promise) => world?.onSettled(promise)
  })
  const resources = createHook({ init: (_id, type, _trigger, resource) => world?.onResource(type, resource) }).enable()
  return [
    () => stopHooks(),
    () => resources.disable(),
    replace(sockets, "listen", refused("TCPServerWrap")),
    ...["mkdir", "open"].map((name) => replace(nodeFileSystem, name, refused("FSReqPromise"))),
    replace<typeof caught.report>(
      caught,
      "report",
      () => (error, place) => world?.onCaught(error, `${place} has thrown`)
    ),
    replace(Tasks.prototype, "run", watchedTasks),
    ...watchCrashes(),
    replace(Promise, "race", race),
    borrowDate(),
    replaceGetter(Intl.DateTimeFormat.prototype, "format", formatting),
    replace(Intl.DateTimeFormat.prototype, "formatToParts", formatting),
    replaceGetter(Object.getPrototypeOf(performance), "timeOrigin", () => 0),
    replace(performance, "now", (real: () => number) => () => world?.monotonic() ?? real.call(performance)),
    replace(process, "hrtime", hrtime),
    replace(process, "uptime", (real: () => number) => () => world === undefined ? real() : world.monotonic() / 1_000),
    replace(process, "nextTick", tick(queueMicrotask)),
    replace(Math, "random", (real: () => number) => () => world === undefined ? real() : world.random() / 0x100000000),
    replace(crypto, "randomUUID", uuid(crypto)),
    replace(crypto, "getRandomValues", fill(crypto)),
    replace(crypto.subtle, "digest", digest(crypto.subtle)),
    replace(globalThis, "queueMicrotask", stirring),
    replace(globalThis, "setTimeout", timeout),
    replace(globalThis, "setInterval", interval),
    replace(globalThis, "setImmediate", immediate),
    replace(globalThis, "clearTimeout", clear),
    replace(globalThis, "clearInterval", clear),
    replace(globalThis, "clearImmediate", clear),
    ...replaceTimers(replace, () => world !== undefined)
  ]
}

/**
 * Returns a function that makes replacements until the function that it returns is called. If several callers have
 * made them, the last one undoes them.
 */
export const shared = (make: () => ReadonlyArray<() => void>): () => () => void => {
  let users = 0
  let restore: ReadonlyArray<() => void> = []
  return () => {
    if (users === 0) restore = make()
    users++
    let isBorrowed = true
    return () => {
      if (!isBorrowed) return
      isBorrowed = false
      if (--users === 0) { for (const undo of restore.toReversed()) undo() }
    }
  }
}

/** Replaces only `Date` and `Temporal.Now`, until the returned function is called. */
export const borrowDate: () => () => void = shared(() => [
  replace(Date, "now", (real: () => number) => () => virtualTime() ?? real.call(Date)),
  replace(globalThis, "Date", dates),
  replace(nextMillisecond, "run", ahead),
  replace(Date.prototype, "constructor", () => Date),
  ...replaceNow(replace, virtualTime)
])

/** Replaces the globals until the returned function is called. */
export const borrow: () => () => void = shared(() => {
  const restore = replaceAll()
  syncBuiltinESMExports() // updates the modules that imported a function of Node by name
  return [syncBuiltinESMExports, ...restore]
})
