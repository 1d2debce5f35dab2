/**
 * Checks what the caches of a search rely on: that each function of the model depends only on the texts of its
 * arguments.
 *
 * A search calls a function with the first value of each text. The interners also keep the variants: values with the
 * same text and another form. The audit repeats each call with every combination of variants, which may produce more
 * variants, until none is left. If all results agree, the order cannot matter in any run, by induction on its length.
 * If one differs, the search must start again and keep the order. If there are too many calls, the audit repeats a
 * sample, and the verdicts name the assumption.
 */
import { encode } from "../../../../core/Canonical.js"
import { Refusal } from "../Refusal.js"
import { Encoder } from "./Encoder.js"
import { Thrown } from "./ModelError.js"

/** An `Interner`, as the audit, the checkpoints and the workers see it. */
interface Store {
  readonly values: ReadonlyArray<unknown>
  readonly low: ReadonlyArray<number>
  readonly high: ReadonlyArray<number>
  readonly forms: ReadonlyArray<number>
  readonly variants: ReadonlyMap<number, ReadonlyArray<{ readonly value: unknown }>>
  intern(value: unknown): number
  readonly formsOf: (component: number) => number
  readonly show: (component: number, index: number) => void
  readonly restore: () => void
  readonly isChanged: () => boolean
}

/** A component of a state. */
export type Part = readonly [store: Store, component: number]

/** A function whose result depends on the form of a value. */
export class Dependence extends Refusal {
  constructor(place: string) {
    super("unsound", place, `${place} depends on the order of a Set, a Map or a record`)
  }
}

/** A function of the model. Its arguments are numbers, so that a checkpoint can keep them. */
interface Definition<A> {
  readonly place: (args: ReadonlyArray<number>) => string
  readonly parts: (args: ReadonlyArray<number>) => ReadonlyArray<Part>
  readonly run: (args: ReadonlyArray<number>) => A
  /** Returns the part of a result that must not depend on the order. Defaults to all of it. */
  readonly essence?: (result: A) => unknown
}

interface Call {
  readonly args: ReadonlyArray<number>
  result: unknown
  isRepeated: boolean
  /** The number of combinations of variants, and how many of them are not yet tried. */
  total: number
  left: number
}

/** Maximum number of calls that are kept of all functions, and of one function at least. */
const mostCalls = 1 << 15
const fewCalls = 256

/** Number of calls with variants in one audit. */
const budget = 5_000

/** An audit repeats all calls without variants if there are at most `allRepeats`, and otherwise `repeats` of them. */
const allRepeats = 5_000
const repeats = 128

export const unchanged = "the model has not changed since the checkpoint"
export const notRandom = "no result depends on Math.random(), which the model calls"

/** A result of which a checkpoint has kept the text. */
class SavedResult {
  constructor(readonly text: string) {}
}

/** The calls of one function: all, or one in `stride`. */
export class Site<A> {
  calls: Array<Call> = []
  stride = 1
  private skipped = 0

  constructor(readonly definition: Definition<A>, private readonly audit: Audit) {}

  call(args: ReadonlyArray<number>): A {
    const result = this.definition.run(args)
    if (this.isDue()) this.keep(args, result)
    return result
  }

  /** Counts a call, and returns whether it must be kept. */
  isDue(): boolean {
    return !this.audit.isRunning && this.skipped++ % this.stride === 0
  }

  keep(args: ReadonlyArray<number>, result: A): void {
    if (this.calls.length >= Math.max(fewCalls, mostCalls / this.audit.sites.length)) {
      this.calls = this.calls.filter((_, at) => at % 2 === 0)
      this.stride *= 2
    }
    this.calls.push({ args, result, isRepeated: false, total: 1, left: 0 })
  }
}

/** The stride of each function, and its calls with the texts of their results. */
export type SavedCalls = ReadonlyArray<
  readonly [stride: number, calls: ReadonlyArray<readonly [args: ReadonlyArray<number>, result: string]>]
>

export class Audit {
  readonly encoder: Encoder
  readonly sites: Array<Site<unknown>> = []
  readonly stores: Array<Store> = []
  isRunning = false
  /** Whether some variants were not kept or not tried. */
  isSampled = false
  /** Whether a function has returned one of its arguments in another form. */
  isReordered = false
  /** The claim about steps, if the model has one. For it, a change of the order alone is a step. */
  stepClaim: string | undefined = undefined
  callsRandom = false
  variants = 0
  /** What the search has relied on for every claim. Each text continues "assuming that". */
  readonly assumed = new Set<string>()
  /** The first refusal of an access. The function that got it may have caught it. */
  refusal: Refusal | undefined = undefined
  private isOpen = false

  /** With `orderSeenBy`, the order is part of each state. */
  constructor(readonly orderSeenBy?: string | undefined) {
    this.encoder = new Encoder(orderSeenBy !== undefined, () => this.assumed.add("a state has NaN on purpose"))
  }

  site<A>(definition: Definition<A>): Site<A> {
    const site = new Site(definition, this)
    this.sites.push(site as Site<unknown>) // it gets back only its own results
    return site
  }

  /** Returns what the audit could not show. */
  assumptions(): ReadonlyArray<string> {
    const { hidden } = this.encoder
    const what = `the order of Sets, Maps and records${hidden === undefined ? "" : ` and the content of a ${hidden}`}`
    return [
      ...this.isSampled || this.isOpen ? [`no result depends on ${what}, which was only sampled`] : [],
      ...this.callsRandom ? [notRandom] : []
    ]
  }

  /** Runs a search, and notes whether the model draws random numbers. Effect draws them for hashes of identities. */
  watching<A>(search: () => A): A {
    // oxlint-disable-next-line no-restricted-properties -- only the model draws from it
    const { random } = Math
    const watched = (): number => {
      this.callsRandom ||= !/at (\S+\.)?random\d* .*\n.*at (\S+\.)?hash\d* /.test(new Error("random").stack ?? "")
      return random()
    }
    return replacing(Math, "random", watched, search)
  }

  /** Throws a `Dependence`, or a `Refusal` for an impure function. */
  verify(): void {
    this.isRunning = true
    try {
      this.repeat()
      this.isOpen = this.variants > 0 && !this.vary()
    } finally {
      this.isRunning = false
    }
    if (this.refusal !== undefined) throw this.refusal
    if (this.isReordered && this.stepClaim !== undefined) throw new Dependence(this.stepClaim)
    if (this.encoder.keepsOrder && this.encoder.hidden !== undefined) this.refuseHidden(this.orderSeenBy!)
  }

  refuseHidden(place: string): never {
    const reason = `may depend on the content of a ${this.encoder.hidden}, which the checker cannot read`
    throw new Refusal("unsupported", place, `${place} ${reason}: keep that content as plain data`)
  }

  /** Repeats calls at another time of day, and with extreme random numbers. */
  private repeat(): void {
    // oxlint-disable-next-line no-restricted-properties -- only the model reads it
    const { now } = Date
    const isSmall = this.sites.reduce((sum, { calls }) => sum + calls.length, 0) <= allRepeats
    const most = this.callsRandom || isSmall ? mostCalls : Math.max(4, repeats / this.sites.length)
    for (const { calls, definition } of this.sites) {
      const stride = Math.ceil(calls.length / most)
      for (let at = 0; at < calls.length; at += stride) {
        const call = calls[at]!
        if (call.isRepeated) continue
        const run = () => replacing(Date, "now", () => now() + 1e11 + 1, () => this.resultOf(definition, call.args))
        const results = this.callsRandom
          ? [0, 1 - 2 ** -53].map((drawn) => replacing(Math, "random", () => drawn, run))
          : [run()]
        const expected = this.expected(definition, call)
        call.isRepeated = results.every((result) => result === expected)
        if (call.isRepeated) continue
        const place = definition.place(call.args)
        const reason = "it may not use Math.random(), a clock, or a variable outside of the state"
        throw new Refusal("impure", place, `${place} returns different results for the same arguments: ${reason}`)
      }
    }
  }

  /** Tries the variants, one for each call in turn. Returns true if all were tried. */
  private vary(): boolean {
    const all = this.sites.flatMap(({ calls, definition, stride }) =>
      calls.map((call) => ({ call, definition, stride, parts: definition.parts(call.args) }))
    )
    let left = budget
    for (;;) {
      for (const { call, parts } of all) {
        const total = parts.reduce((product, [store, component]) => product * store.formsOf(component), 1)
        if (total > call.total) [call.total, call.left] = [total, Math.min(total, 2 ** 52) - 1]
      }
      let open = all.filter(({ call }) => call.left > 0)
      if (open.length === 0) break
      for (; open.length > 0; open = open.filter(({ call }) => call.left > 0)) {
        for (let i = 0; i < open.length; i++) {
          if (left-- === 0) return false
          // steps of a prime spread a sample over all functions and depths
          const { call, definition, parts } = open[i * 1_000_003 % open.length]!
          this.compare(definition, call, parts, call.left--)
        }
      }
    }
    return !all.some(({ parts, stride }) => stride > 1 && parts.some(([store]) => store.variants.size > 0))
  }

  private compare(definition: Definition<unknown>, call: Call, parts: ReadonlyArray<Part>, combination: number): void {
    const expected = this.expected(definition, call)
    let rest = combination
    for (const [store, component] of parts) {
      const forms = store.formsOf(component)
      store.show(component, rest % forms)
      rest = Math.floor(rest / forms)
    }
    try {
      if (this.resultOf(definition, call.args) !== expected) throw new Dependence(definition.place(call.args))
    } finally {
      for (const [store] of parts) store.restore()
    }
  }

  private expected(definition: Definition<unknown>, { result }: Call): string {
    return result instanceof SavedResult ? result.text : textOf(definition, result)
  }

  private resultOf(definition: Definition<unknown>, args: ReadonlyArray<number>): string {
    try {
      return textOf(definition, definition.run(args))
    } catch (error) {
      if (error instanceof Thrown) return "thrown"
      throw error
    }
  }

  save(): SavedCalls {
    return this.sites.map((
      { calls, definition, stride }
    ) => [stride, calls.map((call) => [call.args, this.expected(definition, call)])])
  }

  /** Repeats the calls of a checkpoint. Returns the place of the first function that has another result now. */
  load(saved: SavedCalls): string | undefined {
    if (saved.length === 0 || saved.some(([stride]) => stride > 1)) {
      this.assumed.add(unchanged)
    }
    this.isRunning = true
    try {
      for (const [at, site] of this.sites.entries()) {
        const [stride, calls] = saved[at] ?? [1, []]
        site.stride = stride
        for (const [args, text] of calls) {
          if (this.resultOf(site.definition, args) !== text) return site.definition.place(args)
          site.calls.push({ args, result: new SavedResult(text), isRepeated: false, total: 1, left: 0 })
        }
      }
      return undefined
    } finally {
      this.isRunning = false
    }
  }
}

const textOf = ({ essence }: Definition<unknown>, result: unknown): string =>
  result instanceof Thrown ? "thrown" : encode(essence === undefined ? result : essence(result))

/** Replaces a global function while `run` runs. */
const replacing = <A>(owner: object, name: string, by: () => number, run: () => A): A => {
  const before: unknown = Reflect.get(owner, name)
  Reflect.set(owner, name, by)
  try {
    return run()
  } finally {
    Reflect.set(owner, name, before)
  }
}
