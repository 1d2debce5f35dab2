/** Intercepts the time, the chance and the I/O of a task. Each use becomes a question, or is refused. */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { constVoid } from "effect/Function"
import { Buffer } from "node:buffer"
import childProcess from "node:child_process"
import crypto from "node:crypto"
import fs from "node:fs"
import { syncBuiltinESMExports } from "node:module"
import { Socket } from "node:net"
import { types } from "node:util"
import { defectsOf } from "../../../../fibers/Causes.js"
import * as Clocks from "../../../../time/Clocks.js"
import * as Globals from "../../../testing/internal/Globals.js"
import { readers, temporal } from "../../../testing/internal/temporal.js"
import { type Application, startTime } from "../Application.js"
import { isPassedOn, type OutsideService } from "../Outside.js"
import { borrowForEffect, isReadOfEffect, withChance } from "./effectReads.js"
import { callers, type Findings, lineHere } from "./Findings.js"
import { Promises } from "./Promises.js"
import type { Sandbox } from "./Sandbox.js"

/** The check tries each of this many integers. */
const maxOutcomes = 16
/** Without the option `random`, these fractions may still find a violation. */
const someFractions = [0, 0.5, 1 - 2 ** -53]
/** Fewer random bytes are too few for an identifier. */
const minIdBytes = 8
const maxReads = 1_000
const yearMillis = 366 * 86_400_000

const stub = "Move that into a service, and give the check a stub of it"

/** Returns the bytes that stand for the answer to an `Id`. */
const bytesOfId = (id: string, length: number): Buffer =>
  crypto.createHash("shake256", { outputLength: length }).update(id).digest()

const uuidOf = ({ uuids }: Findings, id: string): string => {
  const uuid = bytesOfId(id, 15).toString("hex").replace(/^(.{8})(.{4})(.{3})(.{3})/, "$1-$2-4$3-8$4-")
  uuids.set(uuid, id)
  return uuid
}

/** Replaces each generated UUID in a text by the one that its renamed owner generates. */
export const renameUuids = (findings: Findings, text: string, rename: (id: string) => string): string =>
  findings.uuids.size === 0 ? text : text.replace(/[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/g, (uuid) => {
    const id = findings.uuids.get(uuid)
    return id === undefined ? uuid : uuidOf(findings, rename(id))
  })

export class Sources implements Globals.World {
  /** The first defect that has ended a fiber. */
  defect: unknown = undefined
  /** `withOutside` finds the stubs of the task here. */
  outside: OutsideService | undefined = undefined
  private hashes = 0
  private reads = 0
  private readonly clock: Clock.Clock

  /** A `storedTime` is what the clock shows without a question. */
  constructor(
    readonly sandbox: Sandbox,
    private readonly application: Application,
    private readonly storedTime: number | undefined
  ) {
    const nanos = (millis: number) => BigInt(Math.round(millis)) * 1_000_000n
    const read = Effect.sync(() => this.read(true))
    this.clock = {
      ...Clocks.make(this.now, () => nanos(this.now()), (duration) => sandbox.sleep(duration, true)),
      currentTimeMillis: read,
      currentTimeNanos: Effect.map(read, nanos)
    }
  }

  /** Gives the user's code its Clock and its Random. */
  provide<A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return withChance(Effect.provideService(effect, Clock.Clock, this.clock), this)
  }

  private note(places: Set<string>): void {
    const { isHalted, place } = this.sandbox
    if (
      this.sandbox.findings.isReported && !isHalted &&
      ![...places].some((known) => known === place || known.startsWith(`${place} (`))
    ) {
      places.add(place + lineHere())
    }
  }

  private read(isEffect: boolean): number {
    const { sandbox } = this
    // a read of the user would have been a question, so this saves a stack trace
    const isKnown = this.storedTime === undefined && sandbox.repeatsWithoutQuestion
    if (isKnown || isReadOfEffect(isEffect)) return startTime + sandbox.elapsed
    this.note(sandbox.findings.uses.clock)
    if (++this.reads > maxReads) throw sandbox.refuse(`reads the clock again and again${lineHere()}. Sleep instead`)
    if (this.storedTime === undefined) return sandbox.lastTime = Number(sandbox.ask({ _tag: "Time" }))
    const { progress, readsAt, shift } = sandbox
    readsAt.add(progress)
    return sandbox.lastTime = this.storedTime + (progress < shift.from ? 0 : shift.millis)
  }

  /** A date before the start does not come from the clock. The model itself follows a `Cron`. */
  onCalendar(time: number): void {
    const { uses } = this.sandbox.findings
    if (uses.clock.size === 0 || time < startTime - yearMillis) return
    if (!callers(16).some(({ file }) => /[/\\]Cron\.js$/.test(file))) this.note(uses.calendar)
  }

  private draw(values: ReadonlyArray<number>, suffix = ""): number {
    return values[
      Number(this.sandbox.ask({ _tag: "Choice", texts: values.map((value) => `draws ${value}${suffix}`) }))
    ]!
  }

  bytes(length: number): Buffer {
    const { sandbox } = this
    if (length < minIdBytes && this.application.random !== "ids") return Buffer.alloc(length, this.below(256))
    this.note(sandbox.findings.uses.ids)
    return bytesOfId(String(sandbox.ask({ _tag: "Id" })), length)
  }

  uuid(): string {
    const { sandbox } = this
    this.note(sandbox.findings.uses.ids)
    return uuidOf(sandbox.findings, String(sandbox.ask({ _tag: "Id" })))
  }

  readonly now = (): number => this.read(false)
  readonly monotonic = this.now

  readonly fraction = (): number => {
    const { random = someFractions } = this.application
    const { sandbox } = this
    if (random !== "ids") this.note(sandbox.findings.uses.random)
    const drawn = random === "ids" ? this.bytes(minIdBytes).readUIntBE(0, 6) / 2 ** 48 : this.draw(random)
    return sandbox.draws++ === sandbox.redraw.at ? sandbox.redraw.fraction : drawn
  }

  readonly below = (count: number): number =>
    count >= 1 && count <= maxOutcomes
      ? this.draw(Array.from({ length: count }, (_, value) => value), ` of 0 to ${count - 1}`)
      : Math.floor(this.fraction() * count)

  /** Only `Math.random` gets here, which divides it again. */
  readonly random = (): number => this.fraction() * 2 ** 32
  readonly hash = (): number => this.hashes++
  readonly after: Globals.World["after"] = (millis, run) =>
    this.sandbox.after(millis, run, true, this.sandbox.promises !== undefined)

  readonly own = (run: () => void): () => void => {
    this.sandbox.scheduleTask(run)
    return constVoid
  }

  readonly onPromise: Globals.World["onPromise"] = (promise, parent) => {
    const { application: { followsPromises }, sandbox } = this
    if (followsPromises) (sandbox.promises ??= new Promises()).add(promise, parent)
    else Globals.microtask(() => void promise.catch(constVoid)) // its task has ended, so nobody else handles it
    if (sandbox.isHalted || (followsPromises && sandbox.ban === undefined)) return
    sandbox.refuse(`uses a promise${lineHere()}. ${stub} that returns an Effect`)
  }

  readonly onResource = (type: string, resource: object): void => {
    if (type === "Timeout") {
      this.sandbox.refuse(`sets a real timer${lineHere()}. Use Effect.sleep`)
      Globals.microtask(() => clearTimeout(resource as NodeJS.Timeout)) // it has that type
    } else if (type !== "PROMISE" && type === type.toUpperCase()) this.sandbox.refuse(`does I/O${lineHere()}. ${stub}`)
  }

  readonly refuse = (): never => {
    throw this.sandbox.refuse(`does I/O${lineHere()}. ${stub}`)
  }

  readonly onCause: Globals.World["onCause"] = (_, cause, logged) => {
    if (logged === undefined) this.defect ??= [...defectsOf(cause)].find((one) => !isPassedOn(one))
  }

  readonly onReaction = constVoid
  readonly onRaise = constVoid
  readonly onCaught = constVoid
  readonly onLate = constVoid
  readonly onSettled = constVoid
}

export interface Original {
  readonly kind: "time" | "chance" | "I/O"
  readonly name: string
  readonly target: object
  readonly key: string
}

const members = (kind: Original["kind"], prefix: string, target: object, keys: string) =>
  keys.split(" ").map((key) => [Reflect.get(target, key), { kind, name: prefix + key, target, key }] as const)

/** The functions that no hook notices if a program has captured them before the check. */
export const originals: ReadonlyMap<unknown, Original> = new Map([
  ...members("time", "Date.", Date, "now"),
  ...members("time", "", globalThis, "Date"),
  ...temporal ? members("time", "Temporal.Now.", temporal.Now, Object.keys(readers).join(" ")) : [],
  ...members("time", "performance.", performance, "now"),
  ...members("time", "process.", process, "hrtime uptime"),
  ...members("chance", "Math.", Math, "random"),
  ...members("chance", "crypto.", globalThis.crypto, "randomUUID getRandomValues"),
  ...members("chance", "crypto.", crypto, "randomUUID randomFillSync randomBytes randomInt"),
  ...members("I/O", "fs.", fs, "openSync readFileSync writeFileSync appendFileSync existsSync accessSync statSync"),
  ...members("I/O", "fs.", fs, "lstatSync readdirSync mkdirSync renameSync copyFileSync rmSync unlinkSync readSync"),
  ...members("I/O", "child_process.", childProcess, "execSync execFileSync spawnSync")
])

type Method = (this: unknown, ...args: Array<never>) => unknown

const intercept = (target: object, key: string, use: (sources: Sources, ...args: Array<never>) => unknown) =>
  Globals.replace<Method>(target, key, (real) =>
    function(...args) {
      const world = Globals.current()
      if (!(world instanceof Sources)) return real.apply(this, args)
      return args.some((one) => typeof one === "function") ? world.refuse() : use(world, ...args)
    })

/** To format a stack may read source maps, and `callers` is then empty. */
const refuseFiles = ({ key, target }: Original) =>
  Globals.replace<Method>(target, key, (real) =>
    function(...args) {
      const world = Globals.current()
      return world instanceof Sources && callers(1).length > 0 ? world.refuse() : real.apply(this, args)
    })

const calendar = Object.getOwnPropertyNames(Date.prototype)
  .filter((key) => /^[gs]et(UTC)?(FullYear|Month|Date|Day|Hours|Minutes)$|^to(Locale\w*|Date)String$/.test(key))

/** An instant of `Temporal` has no fields of the calendar, and gets them only from these methods. */
const calendarOfInstant = ["toZonedDateTimeISO", "toLocaleString"]

/** The values of `Temporal` refuse a conversion to a number. */
const millisOf = (time: unknown): number =>
  Number(typeof time === "number" || types.isDate(time) ? time : Object(time).epochMilliseconds)

const watchCalendar = (target: object, key: string) =>
  Globals.replace<Method>(target, key, (real) =>
    function(...args) {
      const world = Globals.current()
      if (world instanceof Sources) world.onCalendar(millisOf(key === "formatToParts" ? args[0] : this))
      return real.apply(this, args)
    })

const uuid = (sources: Sources): string => sources.uuid()

const fill = (sources: Sources, array: ArrayBufferView, offset = 0, size = array.byteLength - offset) => {
  new Uint8Array(array.buffer, array.byteOffset + offset, size).set(sources.bytes(size))
  return array
}

/** Replaces the globals until the returned function is called. */
export const borrow = Globals.shared(() => {
  const refuse = (sources: Sources) => sources.refuse()
  const restore = [
    Globals.borrow(),
    ...borrowForEffect(() => {
      const world = Globals.current()
      return world instanceof Sources ? world.hash : undefined
    }),
    syncBuiltinESMExports,
    ...[...originals.values()].filter(({ kind }) => kind === "I/O").map(refuseFiles),
    ...calendar.map((key) => watchCalendar(Date.prototype, key)),
    ...calendarOfInstant.flatMap((key) => temporal ? [watchCalendar(temporal.Instant.prototype, key)] : []),
    watchCalendar(Intl.DateTimeFormat.prototype, "formatToParts"),
    intercept(globalThis, "fetch", refuse),
    intercept(Socket.prototype, "connect", refuse),
    intercept(globalThis.crypto, "randomUUID", uuid),
    intercept(globalThis.crypto, "getRandomValues", fill),
    intercept(crypto, "randomUUID", uuid),
    intercept(crypto, "randomFillSync", fill),
    intercept(crypto, "randomBytes", (sources, length: number) => sources.bytes(length)),
    intercept(
      crypto,
      "randomInt",
      (sources, first: number, end?: number) =>
        end === undefined ? sources.below(first) : first + sources.below(end - first)
    )
  ]
  syncBuiltinESMExports()
  return restore
})
