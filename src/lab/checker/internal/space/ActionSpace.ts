/**
 * The state space of a model with guarded actions. Values are stored once and referred to by number. An action runs
 * once for each combination of values that it reads, and later calls are table lookups.
 */
import { encodeAs } from "../../../../core/Canonical.js"
import { isSupported } from "../../../../core/internal/webAssembly.js"
import type { Action, ActionModel } from "../../../model/ActionModel.js"
import { actionTables } from "../kernel/ActionTables.js"
import { Kernel, largestPart } from "../kernel/Kernel.js"
import { Refusal } from "../Refusal.js"
import type { Entry } from "../search/Frontier.js"
import { Grid } from "../tables/Grid.js"
import { Tuples } from "../tables/Tuples.js"
import type { Part, Site } from "./Audit.js"
import { Audit } from "./Audit.js"
import { boundaryOf } from "./boundary.js"
import { declaredOnly } from "./DeclaredReads.js"
import { assertUnchanged, Interner, SlotKeys } from "./Interner.js"
import { guarded, refuseResult } from "./ModelError.js"
import { type Concern, premisesOfActions } from "./premises.js"
import { Purity } from "./Purity.js"
import type { Batch, Course, Occurrences, Parts, Readable, Reader, Say, Sink, Space, Store } from "./Space.js"
import { maxParts } from "./Space.js"

type Values = { readonly [name: string]: unknown }

/**
 * One assignment of an action: its event, its label, and for each variable the slot, the number of the new value, and
 * the two words of its key.
 */
type Outcome = Int32Array

/** The position in an outcome of the first variable. */
const head = 2

interface Member {
  readonly action: Action<Values>
  /** The position of the action in the model. */
  readonly label: number
  readonly reads: ReadonlyArray<number>
  /** Wraps the values that the action receives, so that reading another variable throws. */
  readonly declared: (values: Values) => Values
}

/**
 * The cached results of actions that follow each other in the model and read the same variables, so that one lookup is
 * enough for them.
 */
interface Compiled {
  readonly members: Array<Member>
  readonly reads: ReadonlyArray<number>
  /** The prefix for each value of the first variable that is read. */
  readonly first: Array<number | undefined>
  /** By the number of values read so far: (prefix, component) -> prefix. The last prefix is an index of `outcomes`. */
  readonly chain: ReadonlyArray<Grid>
  readonly prefixes: Array<number>
  /** Index 0 means that the actions are disabled. */
  readonly outcomes: Array<ReadonlyArray<Outcome>>
}

/**
 * Maximum number of instances of one action in one state. An event is the action plus its instance times the number of
 * actions. This is a small number, so the path to a state needs a byte or two per step.
 */
const maxInstances = 4_096

export class ActionSpace<V extends Values> implements Space, Parts, Readable<V, ReadonlyArray<string>> {
  readonly isInside: Space["isInside"]
  private readonly names: ReadonlyArray<string>
  private readonly components: ReadonlyArray<Interner<unknown>>
  private readonly keys: ReadonlyArray<SlotKeys>
  private readonly compiled: ReadonlyArray<Compiled>
  /** The actions that were enabled in some state. */
  private readonly enabled = new Set<string>()
  /** The actions that may have changed a state. */
  private readonly effective = new Set<string>()
  /** How often the running action has listed its variables, other than for a copy. */
  private listings = 0
  private readonly members: Array<Member> = []
  private readonly steps: Site<ReadonlyArray<Outcome>>
  private readonly tuples = new Tuples()
  /** The fair classes of each action. */
  private readonly fairClasses: ReadonlyArray<ReadonlyArray<number>>

  constructor(
    private readonly model: ActionModel<V>,
    private readonly purity = new Purity(),
    readonly audit = new Audit()
  ) {
    const { boundary, name } = model
    this.isInside = boundary && boundaryOf(this, `boundary of ${name}`, boundary)
    this.steps = audit.site<ReadonlyArray<Outcome>>({
      place: ([label]) => `action ${model.actions[label!]!.name} of ${name}`,
      parts: ([label, ...read]) => this.members[label!]!.reads.map((slot, i) => [this.components[slot]!, read[i]!]),
      run: ([label, ...read]) => {
        const member = this.members[label!]!
        const values: Record<string, unknown> = {}
        for (const [i, slot] of member.reads.entries()) {
          values[this.names[slot]!] = this.components[slot]!.values[read[i]!]
        }
        const outcomes: Array<Outcome> = []
        this.addOutcomes(outcomes, member, values)
        return outcomes
      },
      // the instances are a set of successors
      essence: (outcomes) => outcomes.map((outcome) => outcome.subarray(head).join()).toSorted()
    })
    const [first] = model.initial
    if (first === undefined) throw new Refusal("invalid", model.name, `${model.name} has no initial state`)
    this.names = Object.keys(first)
    if (this.names.length > maxParts) {
      const count = this.names.length
      throw new Refusal("limit", model.name, `${model.name} has ${count} variables, more than ${maxParts}`)
    }
    this.components = this.names.map(() => new Interner<unknown>(purity.isOn, audit))
    this.keys = this.components.map((components, slot) => new SlotKeys(components, slot))
    const variables = new Set(this.names)
    const compiled: Array<Compiled> = []
    for (const [label, action] of model.actions.entries()) {
      const reads = action.reads.map((name) => this.slotOf(`action ${action.name}`, name))
      const member: Member = {
        action: action as unknown as Action<Values>, // it receives exactly the variables that it reads
        label,
        reads,
        declared: declaredOnly(variables, () => `action ${action.name} of ${name}`, audit, (n) => {
          this.listings += n
          if (n < 0) this.assumeCopy(member)
        })
      }
      this.members.push(member)
      const last = compiled.at(-1)
      // an impure action is named, so each has results of its own
      if (!purity.isOn && last?.reads.join() === reads.join()) last.members.push(member)
      else {
        compiled.push({
          members: [member],
          reads,
          first: [],
          chain: reads.map(() => new Grid()),
          prefixes: reads.map(() => 0),
          outcomes: [[]]
        })
      }
    }
    this.compiled = compiled
    this.fairClasses = model.actions.map(({ name }) =>
      model.fairness === undefined
        ? [0]
        : model.fairness.flatMap(({ actions }, fairClass) => actions.includes(name) ? [fairClass] : [])
    )
    for (const owed of (model.fairness ?? []).flatMap(({ actions }) => actions)) {
      if (model.actions.some(({ name }) => name === owed)) continue
      throw new Refusal("invalid", "fairness", `the fairness of ${model.name} names ${owed}, which is not an action`)
    }
  }

  slotOf(part: string, name: string): number {
    const slot = this.names.indexOf(name)
    if (slot >= 0) return slot
    throw new Refusal("invalid", part, `${part} of ${this.model.name} names ${name}, which is not a variable`)
  }

  begin(sink: Sink): void {
    for (const state of this.model.initial) {
      const numbers = this.names.map((name, slot) => this.components[slot]!.intern(state[name]))
      const { high, low } = this.fingerprintOf(Int32Array.from(numbers), numbers.length)
      if (!sink.edge(low, high, -1)) continue
      sink.vector.set(numbers)
      sink.commit(numbers.length)
    }
  }

  expand(state: Entry, sink: Sink): void {
    const { vector } = state
    const { compiled } = this
    for (let a = 0; a < compiled.length; a++) {
      const number = this.outcomesOf(compiled[a]!, vector)
      if (number === 0) continue
      const outcomes = compiled[a]!.outcomes[number]!
      for (let o = 0; o < outcomes.length; o++) this.follow(state, outcomes[o]!, sink)
    }
  }

  batch(course: Course): Batch | undefined {
    const { compiled, components, keys, purity } = this
    if (purity.isOn || !isSupported || components.some(({ size }) => size > largestPart)) return undefined
    return new Kernel(
      course,
      actionTables({
        slots: keys.map((keys, slot) => ({ keys, components: components[slot]! })),
        groups: compiled.map(({ reads }) => reads),
        outcomesOf: (group, vector) => compiled[group]!.outcomes[this.outcomesOf(compiled[group]!, vector)]!
      })
    )
  }

  private follow(state: Entry, outcome: Outcome, sink: Sink): void {
    const { vector } = state
    let low = state.low
    let high = state.high
    for (let i = head; i < outcome.length; i += 4) {
      const slot = outcome[i]!
      const before = vector[slot]!
      if (before === outcome[i + 1]) continue
      const keys = this.keys[slot]!
      low = (low - keys.low(before) + outcome[i + 2]!) | 0
      high = (high - keys.high(before) + outcome[i + 3]!) | 0
    }
    if (!sink.edge(low, high, outcome[0]!, outcome[1]!)) return
    const next = sink.vector
    for (let i = 0; i < state.length; i++) next[i] = vector[i]!
    for (let i = head; i < outcome.length; i += 4) next[outcome[i]!] = outcome[i + 1]!
    sink.commit(state.length)
  }

  /** Returns an index of the action's `outcomes`, or 0 if it is disabled. */
  private outcomesOf(compiled: Compiled, vector: Int32Array): number {
    const { chain, first, reads } = compiled
    // an action that reads nothing has a single entry
    const start = reads.length === 0 ? 0 : vector[reads[0]!]!
    let prefix = first[start] ?? this.extend(compiled, 0, 0, start, vector)
    for (let i = 1; i < reads.length; i++) {
      const component = vector[reads[i]!]!
      const known = chain[i]!.get(prefix, component)
      prefix = known >= 0 ? known : this.extend(compiled, i, prefix, component, vector)
    }
    if (this.purity.isOn && this.purity.isDue()) {
      this.purity.compare(
        () => this.locationOf(compiled.members[0]!),
        compiled.outcomes[prefix],
        this.run(compiled, vector)
      )
    }
    return prefix
  }

  private extend(compiled: Compiled, i: number, prefix: number, component: number, vector: Int32Array): number {
    const isLast = i >= compiled.reads.length - 1
    let next = 0
    if (isLast) {
      const outcomes = this.run(compiled, vector)
      if (outcomes.length > 0) next = compiled.outcomes.push(outcomes) - 1
    } else next = compiled.prefixes[i]!++
    if (i === 0) compiled.first[component] = next
    else compiled.chain[i]!.set(prefix, component, next)
    return next
  }

  private locationOf({ action }: Member): string {
    return `action ${action.name} of ${this.model.name}`
  }

  private run({ members, reads }: Compiled, vector: Int32Array): ReadonlyArray<Outcome> {
    const outcomes: Array<Outcome> = []
    for (const member of members) {
      const before = outcomes.length
      this.addOutcomes(outcomes, member, this.valuesOf(reads, vector))
      if (this.steps.isDue()) {
        this.steps.keep([member.label, ...reads.map((slot) => vector[slot]!)], outcomes.slice(before))
      }
    }
    return outcomes
  }

  private addOutcomes(outcomes: Array<Outcome>, member: Member, values: Values): void {
    const { action, label } = member
    const location = () => this.locationOf(member)
    // an action may assign to its argument and return it
    const given = { ...values }
    const instances = this.purity.call(location, values, () => {
      this.listings = 0
      try {
        return action.step(member.declared(given))
      } catch (error) {
        if ((error as Error | undefined)?.name !== "DataCloneError") throw error
        this.assumeCopy(member)
        return action.step(Object.assign(given, values)) // `structuredClone` throws for a guard
      }
    })
    if (this.listings > 0) {
      const reason = "it lists the variables, but its reads do not name all of them"
      throw new Refusal("impure", location(), `${location()} depends on more than it reads: ${reason}`)
    }
    if (!Array.isArray(instances as unknown)) refuseResult(location(), "a list of assignments", instances)
    if (instances.length > 0) this.enabled.add(action.name)
    if (instances.length > maxInstances) {
      throw new Refusal(
        "limit",
        location(),
        `${location()} has ${instances.length} instances in one state, more than ${maxInstances}`
      )
    }
    for (let instance = 0; instance < instances.length; instance++) {
      const assignment = instances[instance]!
      if (Object.prototype.toString.call(assignment) !== "[object Object]") {
        refuseResult(location(), "a record in each place of its list", assignment)
      }
      const names = Object.keys(assignment)
      const outcome = new Int32Array(head + 4 * names.length)
      outcome[0] = instance * this.model.actions.length + label
      outcome[1] = label
      for (let i = 0, at = head; i < names.length; i++) {
        const name = names[i]!
        const slot = outcome[at++] = this.slotOf(`action ${action.name}`, name)
        const component = outcome[at++] = guarded(location, () => this.components[slot]!.intern(assignment[name]))
        if (!(name in values) || !Object.is(this.components[slot]!.values[component], values[name])) {
          this.effective.add(action.name)
        }
        outcome[at++] = this.keys[slot]!.low(component)
        outcome[at++] = this.keys[slot]!.high(component)
      }
      outcomes.push(outcome)
    }
    if (instances.length === 0) return
    for (const name in given) {
      if (Object.is(given[name], values[name]) || instances.some((assignment) => name in assignment)) continue
      const reason = `assigns to ${name} of its argument, which has no effect: return the new value`
      throw new Refusal("impure", location(), `${location()} ${reason}`)
    }
  }

  /** The guard cannot see what an action reads of a copy. */
  private assumeCopy({ action, reads }: Member): void {
    if (new Set(reads).size === this.names.length) return
    this.audit.assumed.add(`action ${action.name} needs only its reads from its copy of the state`)
  }

  reader(reads: ReadonlyArray<string>, of: string): Reader<V> {
    const slots = Int32Array.from(reads, (name) => this.slotOf(`property ${of}`, name))
    const declared = declaredOnly(new Set(this.names), () => `property ${of} of ${this.model.name}`, this.audit)
    return {
      slots: [...slots],
      key: (vector) => this.tuples.of(vector, slots),
      view: (vector) => declared(this.valuesOf(slots, vector)) as V // reading a missing variable throws
    }
  }

  private valuesOf(slots: ArrayLike<number>, vector: Int32Array): Values {
    const values: Record<string, unknown> = {}
    const { components, names } = this
    for (let i = 0; i < slots.length; i++) {
      const slot = slots[i]!
      values[names[slot]!] = components[slot]!.values[vector[slot]!]
    }
    return values
  }

  partsOf(vector: ReadonlyArray<number>, slots: ReadonlyArray<number> = [...vector.keys()]): ReadonlyArray<Part> {
    return slots.map((slot) => [this.components[slot]!, vector[slot]!])
  }

  /** Returns a whole state, in which reading an unknown variable throws. */
  whole(place: string, isPart: boolean): (state: V) => V {
    if (isPart) return (state) => state // its reader guards it
    const declared = declaredOnly(new Set(this.names), () => place, this.audit)
    return (state) => declared(state) as V
  }

  assertUnchanged(): void {
    for (const [slot, components] of this.components.entries()) {
      assertUnchanged(components, () => `variable ${this.names[slot]} of ${this.model.name}`)
    }
  }

  labelName(action: number): string {
    return this.model.actions[action]!.name
  }

  kindOf(action: number): string {
    return /^[^\s(]*/.exec(this.labelName(action))![0]
  }

  stores(): ReadonlyArray<Store> {
    return this.components
  }

  occurrences(): Occurrences {
    return new Map([
      ...this.model.actions.map(({ name }) => [name, this.enabled.has(name)] as const),
      ...[...this.enabled].toSorted().map((name) => [`a change by ${name}`, this.effective.has(name)] as const)
    ])
  }

  kinds(): Iterable<string> {
    return this.model.actions.map((_, action) => this.kindOf(action))
  }

  premises(concern: Concern): ReadonlyArray<string> {
    return premisesOfActions(this.model.fairness, concern)
  }

  classesOf(action: number): ReadonlyArray<number> {
    return this.fairClasses[action]!
  }

  isStrong(fairClass: number): boolean {
    return this.model.fairness?.[fairClass]?.kind === "strong"
  }

  decode(vector: Int32Array, length: number): V {
    const state: Record<string, unknown> = {}
    for (let slot = 0; slot < length; slot++) state[this.names[slot]!] = this.components[slot]!.values[vector[slot]!]
    return state as V // the slots are the variables of the model, in order
  }

  eventName(_state: Entry, event: number): string {
    const { actions } = this.model
    const { name } = actions[event % actions.length]!
    const instance = Math.floor(event / actions.length)
    return instance === 0 ? name : `${name} #${instance + 1}`
  }

  eachPart(vector: Int32Array, length: number, visit: (location: number, component: number) => void): void {
    for (let slot = 0; slot < length; slot++) visit(slot, vector[slot]!)
  }

  isCrowded(): boolean {
    return false // a variable has one value
  }

  /** The parts of a variable's name, which are separated by dots. */
  namesOf(slot: number): ReadonlyArray<string> {
    return this.names[slot]!.split(".")
  }

  textOf(slot: number, component: number): (say: Say) => string {
    const words = this.namesOf(slot)
    const value = this.components[slot]!.values[component]
    return (say) => `${words.map(say).join(".")}=${encodeAs(value, say)}`
  }

  fingerprintOf(vector: Int32Array, length: number): { readonly low: number; readonly high: number } {
    let low = 0
    let high = 0
    for (let slot = 0; slot < length; slot++) {
      low = (low + this.keys[slot]!.low(vector[slot]!)) | 0
      high = (high + this.keys[slot]!.high(vector[slot]!)) | 0
    }
    return { low, high }
  }
}
